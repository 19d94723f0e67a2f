api 47 OffsetDelete

request 0
    GroupId string
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32

response 0
    ErrorCode int16
    ThrottleTimeMs int32 ignorable
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
