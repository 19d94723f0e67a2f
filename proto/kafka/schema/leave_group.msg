api 13 LeaveGroup

request 0-5 flexible 4+
    GroupId string
    MemberId string 0-2
    Members []struct 3+
        MemberId string
        GroupInstanceId string nullable default null
        Reason string 5+ nullable default null ignorable

response 0-5 flexible 4+
    ThrottleTimeMs int32 1+ ignorable
    ErrorCode int16
    Members []struct 3+
        MemberId string
        GroupInstanceId string nullable
        ErrorCode int16
