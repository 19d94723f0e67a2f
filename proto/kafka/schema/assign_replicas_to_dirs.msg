api 73 AssignReplicasToDirs

request 0 flexible 0+
    BrokerId int32
    BrokerEpoch int64 default -1
    Directories []struct
        Id uuid
        Topics []struct
            TopicId uuid
            Partitions []struct
                PartitionIndex int32

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    Directories []struct
        Id uuid
        Topics []struct
            TopicId uuid
            Partitions []struct
                PartitionIndex int32
                ErrorCode int16
