api 14 SyncGroup

request 0-5 flexible 4+
    GroupId string
    GenerationId int32
    MemberId string
    GroupInstanceId string 3+ nullable default null
    ProtocolType string 5+ nullable default null ignorable
    ProtocolName string 5+ nullable default null ignorable
    Assignments []struct
        MemberId string
        Assignment bytes

response 0-5 flexible 4+
    ThrottleTimeMs int32 1+ ignorable
    ErrorCode int16
    ProtocolType string 5+ nullable default null ignorable
    ProtocolName string 5+ nullable default null ignorable
    Assignment bytes
