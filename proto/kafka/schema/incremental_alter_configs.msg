api 44 IncrementalAlterConfigs

request 0-1 flexible 1+
    Resources []struct
        ResourceType int8
        ResourceName string
        Configs []struct
            Name string
            ConfigOperation int8
            Value string nullable secret
    ValidateOnly bool

response 0-1 flexible 1+
    ThrottleTimeMs int32
    Responses []struct
        ErrorCode int16
        ErrorMessage string nullable
        ResourceType int8
        ResourceName string
