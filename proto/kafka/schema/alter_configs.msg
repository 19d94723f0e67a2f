api 33 AlterConfigs

request 0-2 flexible 2+
    Resources []struct
        ResourceType int8
        ResourceName string
        Configs []struct
            Name string
            Value string nullable secret
    ValidateOnly bool

response 0-2 flexible 2+
    ThrottleTimeMs int32
    Responses []struct
        ErrorCode int16
        ErrorMessage string nullable
        ResourceType int8
        ResourceName string
