api 59 FetchSnapshot

request 0-1 flexible 0+
    ClusterId string nullable tag 0 default null
    ReplicaId int32 default -1
    MaxBytes int32 default 0x7fffffff
    Topics []struct
        Name string
        Partitions []struct
            Partition int32
            CurrentLeaderEpoch int32
            SnapshotId struct
                EndOffset int64
                Epoch int32
            Position int64
            ReplicaDirectoryId uuid 1+ tag 0 ignorable

response 0-1 flexible 0+
    ThrottleTimeMs int32 ignorable
    ErrorCode int16
    Topics []struct
        Name string
        Partitions []struct
            Index int32
            ErrorCode int16
            SnapshotId struct
                EndOffset int64
                Epoch int32
            CurrentLeader struct tag 0
                LeaderId int32
                LeaderEpoch int32
            Size int64
            Position int64
            UnalignedRecords records
    NodeEndpoints []struct 1+ tag 0
        NodeId int32
        Host string
        Port uint16
