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
            # craft's own: offsets for whose records it wants the timestamps (list_offsets.h).
            TimesOf []int64 6+ nullable tag 170 default null ignorable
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
            # craft's own, for the first of TimesOf, as many as could be read in time: the first
            # timestamp of the next batch with records at or after that offset.
            Times []int64 6+ tag 170 ignorable
            LogStartOffset int64 6+ tag 171 default -1 ignorable    # if TimesOf is not null
