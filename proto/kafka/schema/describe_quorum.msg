api 55 DescribeQuorum

request 0-2 flexible 0+
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32

response 0-2 flexible 0+
    ErrorCode int16
    ErrorMessage string 2+ nullable ignorable
    Topics []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
            ErrorMessage string 2+ nullable ignorable
            LeaderId int32
            LeaderEpoch int32
            HighWatermark int64
            CurrentVoters []struct
                ReplicaId int32
                ReplicaDirectoryId uuid 2+
                LogEndOffset int64
                LastFetchTimestamp int64 1+ default -1 ignorable
                LastCaughtUpTimestamp int64 1+ default -1 ignorable
            Observers []struct
                ReplicaId int32
                ReplicaDirectoryId uuid 2+
                LogEndOffset int64
                LastFetchTimestamp int64 1+ default -1 ignorable
                LastCaughtUpTimestamp int64 1+ default -1 ignorable
            # craft's own: members whose metadata log is on a full disk.
            FullDisks []int32 0+ tag 100 ignorable
            # craft's own: members whose copy of the metadata log is damaged.
            DamagedLogs []int32 0+ tag 134 ignorable
    Nodes []struct 2+
        NodeId int32
        Listeners []struct
            Name string
            Host string
            Port uint16
