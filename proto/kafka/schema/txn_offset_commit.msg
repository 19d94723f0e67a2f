api 28 TxnOffsetCommit

request 0-6 flexible 3+
    TransactionalId string
    GroupId string
    ProducerId int64
    ProducerEpoch int16
    GenerationId int32 3+ default -1
    MemberId string 3+
    GroupInstanceId string 3+ nullable default null
    Topics []struct
        Name string 0-5 ignorable
        TopicId uuid 6+ ignorable
        Partitions []struct
            PartitionIndex int32
            CommittedOffset int64
            CommittedLeaderEpoch int32 2+ default -1 ignorable
            CommittedMetadata string nullable

response 0-6 flexible 3+
    ThrottleTimeMs int32
    Topics []struct
        Name string 0-5 ignorable
        TopicId uuid 6+ ignorable
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
