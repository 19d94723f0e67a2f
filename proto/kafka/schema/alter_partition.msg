api 56 AlterPartition

request 0-3 flexible 0+
    BrokerId int32
    BrokerEpoch int64 default -1
    Topics []struct
        TopicName string 0-1 ignorable
        TopicId uuid 2+ ignorable
        Partitions []struct
            PartitionIndex int32
            LeaderEpoch int32
            NewIsr []int32 0-2
            NewIsrWithEpochs []struct 3+
                BrokerId int32
                BrokerEpoch int64 default -1
            LeaderRecoveryState int8 1+
            PartitionEpoch int32

response 0-3 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    Topics []struct
        TopicName string 0-1 ignorable
        TopicId uuid 2+ ignorable
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            LeaderId int32
            LeaderEpoch int32
            Isr []int32
            LeaderRecoveryState int8 1+ ignorable
            PartitionEpoch int32
