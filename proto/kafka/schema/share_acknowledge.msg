api 79 ShareAcknowledge

request 1-2 flexible 0+
    GroupId string nullable default null
    MemberId string nullable
    ShareSessionEpoch int32
    IsRenewAck bool 2+
    Topics []struct as ShareTopic
        TopicId uuid
        Partitions []struct as SharePartition
            PartitionIndex int32
            AcknowledgementBatches []struct as ShareAcknowledgement
                FirstOffset int64
                LastOffset int64
                AcknowledgeTypes []int8

response 1-2 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    AcquisitionLockTimeoutMs int32 2+ ignorable
    Responses []struct
        TopicId uuid
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            ErrorMessage string nullable default null
            CurrentLeader struct as LeaderHint
                LeaderId int32
                LeaderEpoch int32
    NodeEndpoints []struct as LeaderEndpoint
        NodeId int32
        Host string
        Port int32
        Rack string nullable default null
