api 73 AssignReplicasToDirs

request 0 flexible 0+
    BrokerId int32
    BrokerEpoch int64 default -1
    Directories []struct
        Id uuid
        Topics []struct
            TopicId uuid
            Partitions []struct
                PartitionIndex int32
                # craft's own: a move has changed the directory, and the log is the one that the
                # broker had before. Otherwise it may be a new log in place of a lost one.
                Moved bool tag 100 ignorable

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    Directories []struct
        Id uuid
        Topics []struct
            TopicId uuid
            Partitions []struct
                PartitionIndex int32
                ErrorCode int16
