api 54 EndQuorumEpoch

request 0-1 flexible 1+
    ClusterId string nullable default null
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            LeaderId int32
            LeaderEpoch int32
            PreferredSuccessors []int32 0 ignorable
            PreferredCandidates []struct 1+ ignorable
                CandidateId int32
                CandidateDirectoryId uuid
    LeaderEndpoints []struct 1+ ignorable
        Name string
        Host string
        Port uint16

response 0-1 flexible 1+
    ErrorCode int16
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            LeaderId int32
            LeaderEpoch int32
    NodeEndpoints []struct 1+ tag 0
        NodeId int32
        Host string
        Port uint16
