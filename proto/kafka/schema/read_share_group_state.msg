api 84 ReadShareGroupState

request 0 flexible 0+
    GroupId string
    Topics []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            LeaderEpoch int32

response 0 flexible 0+
    Results []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            ErrorCode int16
            ErrorMessage string nullable default null
            StateEpoch int32
            StartOffset int64
            StateBatches []struct as StateBatch
                FirstOffset int64
                LastOffset int64
                DeliveryState int8
                DeliveryCount int16
