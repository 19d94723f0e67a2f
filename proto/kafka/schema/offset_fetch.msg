api 9 OffsetFetch

request 0-10 flexible 6+
    GroupId string 0-7
    Topics []struct 0-7 nullable 2-7
        Name string
        PartitionIndexes []int32
    Groups []struct 8+
        GroupId string
        MemberId string 9+ nullable default null ignorable
        MemberEpoch int32 9+ default -1 ignorable
        Topics []struct nullable
            Name string 8-9 ignorable
            TopicId uuid 10+ ignorable
            PartitionIndexes []int32
        # craft's own, if Topics is null: no offset that Apache Kafka would have expired.
        OmitOverdue bool tag 350 ignorable
    RequireStable bool 7+

response 0-10 flexible 6+
    ThrottleTimeMs int32 3+ ignorable
    Topics []struct 0-7
        Name string
        Partitions []struct
            PartitionIndex int32
            CommittedOffset int64
            CommittedLeaderEpoch int32 5-7 default -1 ignorable
            Metadata string nullable
            ErrorCode int16
    ErrorCode int16 2-7 ignorable
    Groups []struct 8+
        GroupId string
        Topics []struct
            Name string 8-9 ignorable
            TopicId uuid 10+ ignorable
            Partitions []struct
                PartitionIndex int32
                CommittedOffset int64
                CommittedLeaderEpoch int32 default -1 ignorable
                Metadata string nullable
                ErrorCode int16
        ErrorCode int16
