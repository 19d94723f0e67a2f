api 11 JoinGroup

request 0-9 flexible 6+
    GroupId string
    SessionTimeoutMs int32
    RebalanceTimeoutMs int32 1+ default -1 ignorable
    MemberId string
    GroupInstanceId string 5+ nullable default null
    ProtocolType string
    Protocols []struct
        Name string
        Metadata bytes
    Reason string 8+ nullable default null ignorable

response 0-9 flexible 6+
    ThrottleTimeMs int32 2+ ignorable
    ErrorCode int16
    GenerationId int32 default -1
    ProtocolType string 7+ nullable default null ignorable
    ProtocolName string nullable 7+
    Leader string
    SkipAssignment bool 9+
    MemberId string
    Members []struct
        MemberId string
        GroupInstanceId string 5+ nullable default null ignorable
        Metadata bytes
