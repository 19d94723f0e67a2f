# Of Apache Kafka on ZooKeeper; only for a rolling migration.
api 7 ControlledShutdown

request 0-3 flexible 3+
    BrokerId int32
    BrokerEpoch int64 2+ default -1 ignorable

response 0-3 flexible 3+
    ErrorCode int16
    RemainingPartitions []struct
        TopicName string
        PartitionIndex int32
