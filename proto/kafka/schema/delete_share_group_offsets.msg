api 92 DeleteShareGroupOffsets

request 0 flexible 0+
    GroupId string
    Topics []struct
        TopicName string

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    Responses []struct
        TopicName string
        TopicId uuid
        ErrorCode int16
        ErrorMessage string nullable default null
