api 35 DescribeLogDirs

request 0-5 flexible 2+
    Topics []struct nullable
        Topic string
        Partitions []int32

response 0-5 flexible 2+
    ThrottleTimeMs int32
    ErrorCode int16 3+ ignorable
    Results []struct
        ErrorCode int16
        LogDir string
        Topics []struct
            Name string
            Partitions []struct
                PartitionIndex int32
                PartitionSize int64
                OffsetLag int64
                IsFutureKey bool
        TotalBytes int64 4+ default -1 ignorable
        UsableBytes int64 4+ default -1 ignorable
        IsCordoned bool 5+ ignorable
