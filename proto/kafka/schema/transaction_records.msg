# Records of __transaction_state, each preceded by its int16 version.

records transaction

message TransactionLogKey 0
    TransactionalId string

message TransactionLogValue 0-1 flexible 1+
    ProducerId int64
    PreviousProducerId int64 1+ tag 0 default -1
    NextProducerId int64 1+ tag 1 default -1
    ProducerEpoch int16
    TransactionTimeoutMs int32
    TransactionStatus int8
    TransactionPartitions []struct nullable
        Topic string
        PartitionIds []int32
    TransactionLastUpdateTimestampMs int64
    TransactionStartTimestampMs int64
    ClientTransactionVersion int16 1+ tag 2
    LastProducerEpoch int16 1+ tag 4 default -1
