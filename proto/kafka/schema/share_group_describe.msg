api 77 ShareGroupDescribe

request 1 flexible 0+
    GroupIds []string
    IncludeAuthorizedOperations bool

response 1 flexible 0+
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
            RackId string nullable default null
            MemberEpoch int32
            ClientId string
            ClientHost string
            SubscribedTopicNames []string
            Assignment struct
                TopicPartitions []struct
                    TopicId uuid
                    TopicName string
                    Partitions []int32
        AuthorizedOperations int32 default -2147483648
