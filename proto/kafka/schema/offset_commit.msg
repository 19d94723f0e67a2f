api 8 OffsetCommit

request 0-10 flexible 8+
    GroupId string
    GenerationIdOrMemberEpoch int32 1+ default -1 ignorable
    MemberId string 1+ ignorable
    GroupInstanceId string 7+ nullable default null
    RetentionTimeMs int64 2-4 default -1 ignorable
    Topics []struct
        Name string 0-9 ignorable
        TopicId uuid 10+ ignorable
        Partitions []struct
            PartitionIndex int32
            CommittedOffset int64
            CommittedLeaderEpoch int32 6+ default -1 ignorable
            CommitTimestamp int64 1 default -1
            CommittedMetadata string nullable

response 0-10 flexible 8+
    ThrottleTimeMs int32 3+ ignorable
    Topics []struct
        Name string 0-9 ignorable
        TopicId uuid 10+ ignorable
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
