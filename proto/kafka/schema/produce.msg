api 0 Produce

request 0-13 flexible 9+
    TransactionalId string 3+ nullable default null
    Acks int16
    TimeoutMs int32
    TopicData []struct
        Name string 0-12 ignorable
        TopicId uuid 13+ ignorable
        PartitionData []struct
            Index int32
            Records records nullable

response 0-13 flexible 9+
    Responses []struct
        Name string 0-12 ignorable
        TopicId uuid 13+ ignorable
        PartitionResponses []struct
            Index int32
            ErrorCode int16
            BaseOffset int64
            LogAppendTimeMs int64 2+ default -1 ignorable
            LogStartOffset int64 5+ default -1 ignorable
            RecordErrors []struct 8+ ignorable
                BatchIndex int32
                BatchIndexErrorMessage string nullable default null
            ErrorMessage string 8+ nullable default null ignorable
            CurrentLeader struct 10+ tag 0 as LeaderHint
                LeaderId int32 default -1
                LeaderEpoch int32 default -1
    ThrottleTimeMs int32 1+ ignorable
    NodeEndpoints []struct 10+ tag 0 as LeaderEndpoint
        NodeId int32
        Host string
        Port int32
        Rack string nullable default null
