api 30 CreateAcls

request 0-3 flexible 2+
    Creations []struct
        ResourceType int8
        ResourceName string
        ResourcePatternType int8 1+ default 3
        Principal string
        Host string
        Operation int8
        PermissionType int8

response 0-3 flexible 2+
    ThrottleTimeMs int32
    Results []struct
        ErrorCode int16
        ErrorMessage string nullable
