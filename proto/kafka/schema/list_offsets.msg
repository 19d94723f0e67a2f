api 2 ListOffsets

request 0-11 flexible 6+
    ReplicaId int32
    IsolationLevel int8 2+
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            CurrentLeaderEpoch int32 4+ default -1 ignorable
            Timestamp int64
            MaxNumOffsets int32 0 default 1
    TimeoutMs int32 10+ ignorable

response 0-11 flexible 6+
    ThrottleTimeMs int32 2+ ignorable
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            OldStyleOffsets []int64 0
            Timestamp int64 1+ default -1
            Offset int64 1+ default -1
            LeaderEpoch int32 4+ default -1
