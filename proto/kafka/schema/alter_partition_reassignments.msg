api 45 AlterPartitionReassignments

request 0-1 flexible 0+
    TimeoutMs int32 default 60000
    AllowReplicationFactorChange bool 1+ default true
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            Replicas []int32 nullable default null

response 0-1 flexible 0+
    ThrottleTimeMs int32
    AllowReplicationFactorChange bool 1+ default true ignorable
    ErrorCode int16
    ErrorMessage string nullable
    Responses []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            ErrorMessage string nullable
