api 78 ShareFetch

request 1-2 flexible 0+
    GroupId string nullable default null
    MemberId string nullable
    ShareSessionEpoch int32
    MaxWaitMs int32
    MinBytes int32
    MaxBytes int32 default 0x7fffffff
    MaxRecords int32
    BatchSize int32
    ShareAcquireMode int8 2+ ignorable
    IsRenewAck bool 2+
    Topics []struct as ShareTopic
        TopicId uuid
        Partitions []struct as SharePartition
            PartitionIndex int32
            AcknowledgementBatches []struct as ShareAcknowledgement
                FirstOffset int64
                LastOffset int64
                AcknowledgeTypes []int8
    ForgottenTopicsData []struct
        TopicId uuid
        Partitions []int32

response 1-2 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    AcquisitionLockTimeoutMs int32
    Responses []struct
        TopicId uuid
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            ErrorMessage string nullable default null
            AcknowledgeErrorCode int16
            AcknowledgeErrorMessage string nullable default null
            CurrentLeader struct as LeaderHint
                LeaderId int32
                LeaderEpoch int32
            Records records
            AcquiredRecords []struct
                FirstOffset int64
                LastOffset int64
                DeliveryCount int16
    NodeEndpoints []struct as LeaderEndpoint
        NodeId int32
        Host string
        Port int32
        Rack string nullable default null
