api 70 ControllerRegistration

request 0 flexible 0+
    ControllerId int32
    IncarnationId uuid
    ZkMigrationReady bool
    Listeners []struct
        Name string
        Host string
        Port uint16
        SecurityProtocol int16
    Features []struct
        Name string
        MinSupportedVersion int16
        MaxSupportedVersion int16

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable
