api 69 ConsumerGroupDescribe

request 0-1 flexible 0+
    GroupIds []string
    IncludeAuthorizedOperations bool

response 0-1 flexible 0+
    ThrottleTimeMs int32
    Groups []struct
        ErrorCode int16
        ErrorMessage string nullable default null
        GroupId string
        GroupState string
        GroupEpoch int32
        AssignmentEpoch int32
        AssignorName string
        Members []struct
            MemberId string
            InstanceId string nullable default null
            RackId string nullable default null
            MemberEpoch int32
            ClientId string
            ClientHost string
            SubscribedTopicNames []string
            SubscribedTopicRegex string nullable default null
            Assignment struct
                TopicPartitions []struct
                    TopicId uuid
                    TopicName string
                    Partitions []int32
            TargetAssignment struct
                TopicPartitions []struct
                    TopicId uuid
                    TopicName string
                    Partitions []int32
            MemberType int8 1+ default -1 ignorable
        AuthorizedOperations int32 default -2147483648
