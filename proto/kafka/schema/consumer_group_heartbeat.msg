api 68 ConsumerGroupHeartbeat

request 0-1 flexible 0+
    GroupId string
    MemberId string
    MemberEpoch int32
    InstanceId string nullable default null
    RackId string nullable default null
    RebalanceTimeoutMs int32 default -1
    SubscribedTopicNames []string nullable default null
    SubscribedTopicRegex string 1+ nullable default null
    ServerAssignor string nullable default null
    TopicPartitions []struct nullable default null
        TopicId uuid
        Partitions []int32

response 0-1 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    MemberId string nullable default null
    MemberEpoch int32
    HeartbeatIntervalMs int32
    Assignment struct nullable default null
        TopicPartitions []struct
            TopicId uuid
            Partitions []int32
