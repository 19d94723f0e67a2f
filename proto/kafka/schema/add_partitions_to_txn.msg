api 24 AddPartitionsToTxn

request 0-5 flexible 3+
    Transactions []struct 4+
        TransactionalId string
        ProducerId int64
        ProducerEpoch int16
        VerifyOnly bool
        Topics []struct as TxnTopic
            Name string
            Partitions []int32
    V3AndBelowTransactionalId string 0-3
    V3AndBelowProducerId int64 0-3
    V3AndBelowProducerEpoch int16 0-3
    V3AndBelowTopics []struct 0-3 as TxnTopic
        Name string
        Partitions []int32

response 0-5 flexible 3+
    ThrottleTimeMs int32
    ErrorCode int16 4+ ignorable
    ResultsByTransaction []struct 4+
        TransactionalId string
        TopicResults []struct as TxnTopicResult
            Name string
            ResultsByPartition []struct as TxnPartitionResult
                PartitionIndex int32
                PartitionErrorCode int16
    ResultsByTopicV3AndBelow []struct 0-3 as TxnTopicResult
        Name string
        ResultsByPartition []struct as TxnPartitionResult
            PartitionIndex int32
            PartitionErrorCode int16
