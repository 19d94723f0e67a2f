api 86 DeleteShareGroupState

request 0 flexible 0+
    GroupId string
    Topics []struct
        TopicId uuid
        Partitions []struct
            Partition int32

response 0 flexible 0+
    Results []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            ErrorCode int16
            ErrorMessage string nullable default null
