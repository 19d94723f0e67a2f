api 46 ListPartitionReassignments

request 0 flexible 0+
    TimeoutMs int32 default 60000
    Topics []struct nullable default null
        Name string
        PartitionIndexes []int32

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            Replicas []int32
            AddingReplicas []int32
            RemovingReplicas []int32
