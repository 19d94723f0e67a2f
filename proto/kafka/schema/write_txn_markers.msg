api 27 WriteTxnMarkers

request 0-2 flexible 1+
    Markers []struct
        ProducerId int64
        ProducerEpoch int16
        TransactionResult bool
        Topics []struct
            Name string
            PartitionIndexes []int32
        CoordinatorEpoch int32
        TransactionVersion int8 2+ ignorable

response 0-2 flexible 1+
    Markers []struct
        ProducerId int64
        Topics []struct
            Name string
            Partitions []struct
                PartitionIndex int32
                ErrorCode int16
