api 60 DescribeCluster

request 0-2 flexible 0+
    IncludeClusterAuthorizedOperations bool
    EndpointType int8 1+ default 1
    IncludeFencedBrokers bool 2+

response 0-2 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    EndpointType int8 1+ default 1
    ClusterId string
    ControllerId int32 default -1
    Brokers []struct
        BrokerId int32
        Host string
        Port int32
        Rack string nullable default null
        IsFenced bool 2+
    ClusterAuthorizedOperations int32 default -2147483648
