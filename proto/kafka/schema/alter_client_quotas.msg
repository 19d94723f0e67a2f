api 49 AlterClientQuotas

request 0-1 flexible 1+
    Entries []struct
        Entity []struct
            EntityType string
            EntityName string nullable
        Ops []struct
            Key string
            Value float64
            Remove bool
    ValidateOnly bool

response 0-1 flexible 1+
    ThrottleTimeMs int32
    Entries []struct
        ErrorCode int16
        ErrorMessage string nullable
        Entity []struct
            EntityType string
            EntityName string nullable
