api 61 DescribeProducers

request 0 flexible 0+
    Topics []struct
        Name string
        PartitionIndexes []int32

response 0 flexible 0+
    ThrottleTimeMs int32
    Topics []struct
        Name string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            ErrorMessage string nullable default null
            ActiveProducers []struct
                ProducerId int64
                ProducerEpoch int32
                LastSequence int32 default -1
                LastTimestamp int64 default -1
                CoordinatorEpoch int32
                CurrentTxnStartOffset int64 default -1
