api 83 InitializeShareGroupState

request 0 flexible 0+
    GroupId string
    Topics []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            StateEpoch int32
            StartOffset int64
            # craft's own: the records behind it that are finished.
            StateBatches []struct tag 400 ignorable as StateBatch
                FirstOffset int64
                LastOffset int64
                DeliveryState int8
                DeliveryCount int16

response 0 flexible 0+
    Results []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            ErrorCode int16
            ErrorMessage string nullable default null
