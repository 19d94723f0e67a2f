api 88 StreamsGroupHeartbeat

request 0-1 flexible 0+
    GroupId string
    MemberId string
    MemberEpoch int32
    EndpointInformationEpoch int32
    InstanceId string nullable default null
    RackId string nullable default null
    RebalanceTimeoutMs int32 default -1
    Topology struct nullable default null
        Epoch int32
        Subtopologies []struct as StreamsSubtopology
            SubtopologyId string
            SourceTopics []string
            SourceTopicRegex []string
            StateChangelogTopics []struct as StreamsTopicInfo
                Name string
                Partitions int32
                ReplicationFactor int16
                TopicConfigs []struct as StreamsKeyValue
                    Key string
                    Value string
            RepartitionSinkTopics []string
            RepartitionSourceTopics []struct as StreamsTopicInfo
                Name string
                Partitions int32
                ReplicationFactor int16
                TopicConfigs []struct as StreamsKeyValue
                    Key string
                    Value string
            CopartitionGroups []struct as StreamsCopartitionGroup
                SourceTopics []int16
                SourceTopicRegex []int16
                RepartitionSourceTopics []int16
    ActiveTasks []struct nullable default null as StreamsTasks
        SubtopologyId string
        Partitions []int32
    StandbyTasks []struct nullable default null as StreamsTasks
        SubtopologyId string
        Partitions []int32
    WarmupTasks []struct nullable default null as StreamsTasks
        SubtopologyId string
        Partitions []int32
    ProcessId string nullable default null
    UserEndpoint struct nullable default null as StreamsEndpoint
        Host string
        Port uint16
    ClientTags []struct nullable default null as StreamsKeyValue
        Key string
        Value string
    TaskOffsets []struct nullable default null as StreamsTaskOffset
        SubtopologyId string
        Partition int32
        Offset int64
    TaskEndOffsets []struct nullable default null as StreamsTaskOffset
        SubtopologyId string
        Partition int32
        Offset int64
    ShutdownApplication bool

response 0-1 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    MemberId string
    MemberEpoch int32
    HeartbeatIntervalMs int32
    AcceptableRecoveryLagLegacy int32 0
    TaskOffsetIntervalMs int32
    AcceptableRecoveryLag int64 1+ default -1 ignorable
    Status []struct nullable as StreamsStatus
        StatusCode int8
        StatusDetail string
    ActiveTasks []struct nullable default null as StreamsTasks
        SubtopologyId string
        Partitions []int32
    StandbyTasks []struct nullable default null as StreamsTasks
        SubtopologyId string
        Partitions []int32
    WarmupTasks []struct nullable default null as StreamsTasks
        SubtopologyId string
        Partitions []int32
    TopologyDescriptionRequired bool 1+
    EndpointInformationEpoch int32
    PartitionsByUserEndpoint []struct nullable default null as StreamsEndpointPartitions
        UserEndpoint struct as StreamsEndpoint
            Host string
            Port uint16
        ActivePartitions []struct as StreamsTopicPartitions
            Topic string
            Partitions []int32
        StandbyPartitions []struct as StreamsTopicPartitions
            Topic string
            Partitions []int32
