api 43 ElectLeaders

request 0-2 flexible 2+
    ElectionType int8 1+
    TopicPartitions []struct nullable
        Topic string
        Partitions []int32
        # craft's own, for ElectionType 100: the replica to elect, and the leader epoch to end.
        DesignatedLeader int32 2+ tag 300
        LeaderEpoch int32 2+ tag 301
    TimeoutMs int32 default 60000

response 0-2 flexible 2+
    ThrottleTimeMs int32
    ErrorCode int16 1+
    ReplicaElectionResults []struct
        Topic string
        PartitionResult []struct
            PartitionId int32
            ErrorCode int16
            ErrorMessage string nullable
