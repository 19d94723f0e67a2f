api 37 CreatePartitions

request 0-3 flexible 2+
    Topics []struct
        Name string
        Count int32
        Assignments []struct nullable
            BrokerIds []int32
    TimeoutMs int32
    ValidateOnly bool

response 0-3 flexible 2+
    ThrottleTimeMs int32
    Results []struct
        Name string
        ErrorCode int16
        ErrorMessage string nullable default null
