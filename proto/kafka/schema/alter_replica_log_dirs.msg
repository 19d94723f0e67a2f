api 34 AlterReplicaLogDirs

request 0-2 flexible 2+
    Dirs []struct
        Path string
        Topics []struct
            Name string
            Partitions []int32

response 0-2 flexible 2+
    ThrottleTimeMs int32
    Results []struct
        TopicName string
        Partitions []struct
            PartitionIndex int32
            ErrorCode int16
