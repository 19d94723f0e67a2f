api 20 DeleteTopics

request 0-6 flexible 4+
    Topics []struct 6+
        Name string nullable default null
        TopicId uuid
    TopicNames []string 0-5 ignorable
    TimeoutMs int32

response 0-6 flexible 4+
    ThrottleTimeMs int32 1+ ignorable
    Responses []struct
        Name string nullable 6+
        TopicId uuid 6+ ignorable
        ErrorCode int16
        ErrorMessage string 5+ nullable default null ignorable
