api 75 DescribeTopicPartitions

request 0 flexible 0+
    Topics []struct
        Name string
    ResponsePartitionLimit int32 default 2000
    Cursor struct nullable default null
        TopicName string
        PartitionIndex int32

response 0 flexible 0+
    ThrottleTimeMs int32 ignorable
    Topics []struct
        ErrorCode int16
        Name string nullable
        TopicId uuid ignorable
        IsInternal bool ignorable
        Partitions []struct
            ErrorCode int16
            PartitionIndex int32
            LeaderId int32
            LeaderEpoch int32 default -1 ignorable
            ReplicaNodes []int32
            IsrNodes []int32
            EligibleLeaderReplicas []int32 nullable default null
            LastKnownElr []int32 nullable default null
            OfflineReplicas []int32 ignorable
        TopicAuthorizedOperations int32 default -2147483648
    NextCursor struct nullable default null
        TopicName string
        PartitionIndex int32
