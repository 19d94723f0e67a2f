# Of Apache Kafka on ZooKeeper; only for a rolling migration.
api 5 StopReplica

request 0-4 flexible 2+
    ControllerId int32
    IsKraftController bool 4+
    ControllerEpoch int32
    BrokerEpoch int64 1+ default -1 ignorable
    DeletePartitions bool 0-2
    UngroupedPartitions []struct 0
        TopicName string
        PartitionIndex int32
    Topics []struct 1-2
        Name string
        PartitionIndexes []int32
    TopicStates []struct 3+
        TopicName string
        PartitionStates []struct
            PartitionIndex int32
            LeaderEpoch int32 default -1
            DeletePartition bool

response 0-4 flexible 2+
    ErrorCode int16
    PartitionErrors []struct
        TopicName string
        PartitionIndex int32
        ErrorCode int16
