api 19 CreateTopics

request 0-7 flexible 5+
    Topics []struct
        Name string
        NumPartitions int32
        ReplicationFactor int16
        Assignments []struct
            PartitionIndex int32
            BrokerIds []int32
        Configs []struct
            Name string
            Value string nullable
    timeoutMs int32 default 60000
    validateOnly bool 1+
    # craft's own: as in Envelope, for the topics that a broker creates in its own name.
    ExpectedBrokers int16 5+ tag 100 ignorable
    ExpectedCause int8 5+ tag 101 ignorable

response 0-7 flexible 5+
    ThrottleTimeMs int32 2+ ignorable
    Topics []struct
        Name string
        TopicId uuid 7+ ignorable
        ErrorCode int16
        ErrorMessage string 1+ nullable ignorable
        TopicConfigErrorCode int16 5+ tag 0 ignorable
        NumPartitions int32 5+ default -1 ignorable
        ReplicationFactor int16 5+ default -1 ignorable
        Configs []struct 5+ nullable ignorable
            Name string
            Value string nullable
            ReadOnly bool
            ConfigSource int8 default -1 ignorable
            IsSensitive bool
