# Of Apache Kafka on ZooKeeper; only for a rolling migration.
api 6 UpdateMetadata

request 0-8 flexible 6+
    ControllerId int32
    IsKraftController bool 8+
    ControllerEpoch int32
    BrokerEpoch int64 5+ default -1 ignorable
    UngroupedPartitionStates []struct 0-4
        TopicName string
        PartitionIndex int32
        ControllerEpoch int32
        Leader int32
        LeaderEpoch int32
        Isr []int32
        PartitionEpoch int32
        Replicas []int32
        OfflineReplicas []int32 4
    TopicStates []struct 5+
        TopicName string
        TopicId uuid 7+ ignorable
        PartitionStates []struct
            PartitionIndex int32
            ControllerEpoch int32
            Leader int32
            LeaderEpoch int32
            Isr []int32
            PartitionEpoch int32
            Replicas []int32
            OfflineReplicas []int32
    LiveBrokers []struct
        Id int32
        Host string 0 ignorable
        Port int32 0 ignorable
        Endpoints []struct 1+ ignorable
            Port int32
            Host string
            Listener string 3+ ignorable
            SecurityProtocol int16
        Rack string 2+ nullable ignorable
    Type int8 8+ tag 0

response 0-8 flexible 6+
    ErrorCode int16
