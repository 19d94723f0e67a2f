api 21 DeleteRecords

request 0-2 flexible 2+
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            Offset int64
    TimeoutMs int32

response 0-2 flexible 2+
    ThrottleTimeMs int32
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            LowWatermark int64
            ErrorCode int16
