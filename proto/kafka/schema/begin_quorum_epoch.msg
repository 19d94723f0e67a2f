api 53 BeginQuorumEpoch

request 0-1 flexible 1+
    ClusterId string nullable default null
    VoterId int32 1+ default -1 ignorable
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            VoterDirectoryId uuid 1+ ignorable
            LeaderId int32
            LeaderEpoch int32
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
