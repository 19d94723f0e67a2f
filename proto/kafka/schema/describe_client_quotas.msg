api 48 DescribeClientQuotas

request 0-1 flexible 1+
    Components []struct
        EntityType string
        MatchType int8
        Match string nullable
    Strict bool

response 0-1 flexible 1+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable
    Entries []struct nullable
        Entity []struct
            EntityType string
            EntityName string nullable
        Values []struct
            Key string
            Value float64
