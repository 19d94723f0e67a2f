api 15 DescribeGroups

request 0-6 flexible 5+
    Groups []string
    IncludeAuthorizedOperations bool 3+

response 0-6 flexible 5+
    ThrottleTimeMs int32 1+ ignorable
    Groups []struct
        ErrorCode int16
        ErrorMessage string 6+ nullable default null
        GroupId string
        GroupState string
        ProtocolType string
        ProtocolData string
        Members []struct
            MemberId string
            GroupInstanceId string 4+ nullable default null ignorable
            ClientId string
            ClientHost string
            MemberMetadata bytes
            MemberAssignment bytes
        AuthorizedOperations int32 3+ default -2147483648
