api 65 DescribeTransactions

request 0 flexible 0+
    TransactionalIds []string

response 0 flexible 0+
    ThrottleTimeMs int32
    TransactionStates []struct
        ErrorCode int16
        TransactionalId string
        TransactionState string
        TransactionTimeoutMs int32
        TransactionStartTimeMs int64
        ProducerId int64
        ProducerEpoch int16
        Topics []struct
            Topic string
            Partitions []int32
