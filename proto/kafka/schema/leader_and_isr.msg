# Of Apache Kafka on ZooKeeper; only for a rolling migration.
api 4 LeaderAndIsr

request 0-7 flexible 4+
    ControllerId int32
    IsKraftController bool 7+
    ControllerEpoch int32
    BrokerEpoch int64 2+ default -1 ignorable
    Type int8 5+
    UngroupedPartitionStates []struct 0-1
        TopicName string
        PartitionIndex int32
        ControllerEpoch int32
        Leader int32
        LeaderEpoch int32
        Isr []int32
        PartitionEpoch int32
        Replicas []int32
        IsNew bool 1
    TopicStates []struct 2+
        TopicName string
        TopicId uuid 5+ ignorable
        PartitionStates []struct
            PartitionIndex int32
            ControllerEpoch int32
            Leader int32
            LeaderEpoch int32
            Isr []int32
            PartitionEpoch int32
            Replicas []int32
            AddingReplicas []int32 3+ ignorable
            RemovingReplicas []int32 3+ ignorable
            IsNew bool
            LeaderRecoveryState int8 6+
    LiveLeaders []struct
        BrokerId int32
        HostName string
        Port int32

response 0-7 flexible 4+
    ErrorCode int16
    PartitionErrors []struct 0-4
        TopicName string
        PartitionIndex int32
        ErrorCode int16
    Topics []struct 5+
        TopicId uuid
        PartitionErrors []struct
            PartitionIndex int32
            ErrorCode int16
