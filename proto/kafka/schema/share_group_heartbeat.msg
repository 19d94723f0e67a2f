api 76 ShareGroupHeartbeat

request 1 flexible 0+
    GroupId string
    MemberId string
    MemberEpoch int32
    RackId string nullable default null
    SubscribedTopicNames []string nullable default null

response 1 flexible 0+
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
