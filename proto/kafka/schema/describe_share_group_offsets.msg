api 90 DescribeShareGroupOffsets

request 0-1 flexible 0+
    Groups []struct
        GroupId string
        Topics []struct nullable
            TopicName string
            Partitions []int32
    WantsFinished bool tag 400 ignorable    # craft's own

response 0-1 flexible 0+
    ThrottleTimeMs int32
    Groups []struct
        GroupId string
        Topics []struct
            TopicName string
            TopicId uuid
            Partitions []struct
                PartitionIndex int32
                StartOffset int64
                LeaderEpoch int32
                Lag int64 1+ default -1 ignorable
                ErrorCode int16
                ErrorMessage string nullable default null
                Finished bytes tag 400 ignorable    # craft's own: proto/kafka/share_finished.h
        ErrorCode int16
        ErrorMessage string nullable default null
