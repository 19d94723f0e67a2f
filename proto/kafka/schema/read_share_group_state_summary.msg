api 87 ReadShareGroupStateSummary

request 0-1 flexible 0+
    GroupId string
    Topics []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            LeaderEpoch int32
            WantsStateBatches bool tag 400 ignorable    # craft's own

response 0-1 flexible 0+
    Results []struct
        TopicId uuid
        Partitions []struct
            Partition int32
            ErrorCode int16
            ErrorMessage string nullable default null
            StateEpoch int32
            LeaderEpoch int32
            StartOffset int64
            DeliveryCompleteCount int32 1+ default -1 ignorable
            # craft's own: if they are wanted.
            StateBatches []struct tag 400 ignorable as StateBatch
                FirstOffset int64
                LastOffset int64
                DeliveryState int8
                DeliveryCount int16
