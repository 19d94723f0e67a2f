api 91 AlterShareGroupOffsets

request 0 flexible 0+
    GroupId string
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            StartOffset int64
            Finished bytes tag 400 ignorable    # craft's own: proto/kafka/share_finished.h

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    Responses []struct
        TopicName string
        TopicId uuid
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            ErrorMessage string nullable default null
