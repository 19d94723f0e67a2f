api 3 Metadata

request 0-13 flexible 9+
    Topics []struct nullable 1+
        TopicId uuid 10+ ignorable
        Name string nullable 10+
    AllowAutoTopicCreation bool 4+ default true
    IncludeClusterAuthorizedOperations bool 8-10
    IncludeTopicAuthorizedOperations bool 8+

response 0-13 flexible 9+
    ThrottleTimeMs int32 3+ ignorable
    Brokers []struct
        NodeId int32
        Host string
        Port int32
        Rack string 1+ nullable default null ignorable
    ClusterId string 2+ nullable default null ignorable
    ControllerId int32 1+ default -1 ignorable
    Topics []struct
        ErrorCode int16
        Name string nullable 12+
        TopicId uuid 10+ ignorable
        IsInternal bool 1+ ignorable
        Partitions []struct
            ErrorCode int16
            PartitionIndex int32
            LeaderId int32
            LeaderEpoch int32 7+ default -1 ignorable
            ReplicaNodes []int32
            IsrNodes []int32
            OfflineReplicas []int32 5+ ignorable
        TopicAuthorizedOperations int32 8+ default -2147483648
    ClusterAuthorizedOperations int32 8-10 default -2147483648
    ErrorCode int16 13+ ignorable
