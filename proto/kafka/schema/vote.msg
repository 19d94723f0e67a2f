api 52 Vote

request 0-2 flexible 0+
    ClusterId string nullable default null
    VoterId int32 1+ default -1 ignorable
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            ReplicaEpoch int32
            ReplicaId int32
            ReplicaDirectoryId uuid 1+ ignorable
            VoterDirectoryId uuid 1+ ignorable
            LastOffsetEpoch int32
            LastOffset int64
            PreVote bool 2+

response 0-2 flexible 0+
    ErrorCode int16
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            LeaderId int32
            LeaderEpoch int32
            VoteGranted bool
    NodeEndpoints []struct 1+ tag 0
        NodeId int32
        Host string
        Port uint16
