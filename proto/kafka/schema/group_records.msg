# Records of __consumer_offsets. The version of a key is its record type and stands as an int16 before
# the key; values are preceded by their int16 version.

records group

message OffsetCommitKey 0-1
    group string
    topic string
    partition int32

message OffsetCommitValue 0-4 flexible 4+
    offset int64
    leaderEpoch int32 3+ default -1 ignorable
    metadata string
    commitTimestamp int64
    expireTimestamp int64 1 default -1 ignorable
    TopicId uuid 4+ tag 0 ignorable

message GroupMetadataKey 2
    group string

message GroupMetadataValue 0-4 flexible 4+
    protocolType string
    generation int32
    protocol string nullable
    leader string nullable
    currentStateTimestamp int64 2+ default -1 ignorable
    members []struct
        memberId string
        groupInstanceId string 3+ nullable default null ignorable
        clientId string
        clientHost string
        rebalanceTimeout int32 1+ default -1 ignorable
        sessionTimeout int32
        subscription bytes
        assignment bytes

message ConsumerGroupMetadataKey 3
    GroupId string

message ConsumerGroupMetadataValue 0 flexible 0+
    Epoch int32
    MetadataHash int64 tag 0

message ConsumerGroupPartitionMetadataKey 4
    GroupId string

message ConsumerGroupPartitionMetadataValue 0 flexible 0+
    Topics []struct
        TopicId uuid
        TopicName string
        NumPartitions int32
        PartitionMetadata []struct
            Partition int32
            Racks []string

message ConsumerGroupMemberMetadataKey 5
    GroupId string
    MemberId string

message ConsumerGroupMemberMetadataValue 0 flexible 0+
    InstanceId string nullable
    RackId string nullable
    ClientId string
    ClientHost string
    SubscribedTopicNames []string
    SubscribedTopicRegex string nullable
    RebalanceTimeoutMs int32 default -1
    ServerAssignor string nullable
    ClassicMemberMetadata struct nullable tag 0
        SessionTimeoutMs int32
        SupportedProtocols []struct
            Name string
            Metadata bytes

message ConsumerGroupTargetAssignmentMetadataKey 6
    GroupId string

message ConsumerGroupTargetAssignmentMetadataValue 0 flexible 0+
    AssignmentEpoch int32
    AssignmentTimestamp int64 tag 0 ignorable

message ConsumerGroupTargetAssignmentMemberKey 7
    GroupId string
    MemberId string

message ConsumerGroupTargetAssignmentMemberValue 0 flexible 0+
    TopicPartitions []struct
        TopicId uuid
        Partitions []int32

message ConsumerGroupCurrentMemberAssignmentKey 8
    GroupId string
    MemberId string

message ConsumerGroupCurrentMemberAssignmentValue 0 flexible 0+
    MemberEpoch int32
    PreviousMemberEpoch int32
    State int8
    AssignedPartitions []struct
        TopicId uuid
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0
    PartitionsPendingRevocation []struct
        TopicId uuid
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0

message ConsumerGroupRegularExpressionKey 16
    GroupId string
    RegularExpression string

message ConsumerGroupRegularExpressionValue 0 flexible 0+
    Topics []string
    Version int64
    Timestamp int64

message ShareGroupMemberMetadataKey 10
    GroupId string
    MemberId string

message ShareGroupMemberMetadataValue 0 flexible 0+
    RackId string nullable
    ClientId string
    ClientHost string
    SubscribedTopicNames []string

message ShareGroupMetadataKey 11
    GroupId string

message ShareGroupMetadataValue 0 flexible 0+
    Epoch int32
    MetadataHash int64

message ShareGroupTargetAssignmentMetadataKey 12
    GroupId string

message ShareGroupTargetAssignmentMetadataValue 0 flexible 0+
    AssignmentEpoch int32
    AssignmentTimestamp int64 tag 0 ignorable

message ShareGroupTargetAssignmentMemberKey 13
    GroupId string
    MemberId string

message ShareGroupTargetAssignmentMemberValue 0 flexible 0+
    TopicPartitions []struct
        TopicId uuid
        Partitions []int32

message ShareGroupCurrentMemberAssignmentKey 14
    GroupId string
    MemberId string

message ShareGroupCurrentMemberAssignmentValue 0 flexible 0+
    MemberEpoch int32
    PreviousMemberEpoch int32
    State int8
    AssignedPartitions []struct
        TopicId uuid
        Partitions []int32

message ShareGroupStatePartitionMetadataKey 15
    GroupId string

message ShareGroupStatePartitionMetadataValue 0 flexible 0+
    InitializingTopics []struct
        TopicId uuid
        TopicName string
        Partitions []int32
    InitializedTopics []struct
        TopicId uuid
        TopicName string
        Partitions []int32
    DeletingTopics []struct
        TopicId uuid
        TopicName string

message StreamsGroupMetadataKey 17
    GroupId string

message StreamsGroupMetadataValue 0 flexible 0+
    Epoch int32
    MetadataHash int64
    ValidatedTopologyEpoch int32 tag 0 default -1
    LastAssignmentConfigs []struct nullable tag 1 as StreamsKeyValue
        Key string
        Value string
    StoredDescriptionTopologyEpoch int32 tag 2 default -1
    FailedDescriptionTopologyEpoch int32 tag 3 default -1

message StreamsGroupMemberMetadataKey 19
    GroupId string
    MemberId string

message StreamsGroupMemberMetadataValue 0 flexible 0+
    InstanceId string nullable
    RackId string nullable
    ClientId string
    ClientHost string
    RebalanceTimeoutMs int32 default -1
    TopologyEpoch int32
    ProcessId string
    UserEndpoint struct nullable default null as StreamsEndpoint
        Host string
        Port uint16
    ClientTags []struct as StreamsKeyValue
        Key string
        Value string

message StreamsGroupTargetAssignmentMetadataKey 20
    GroupId string

message StreamsGroupTargetAssignmentMetadataValue 0 flexible 0+
    AssignmentEpoch int32
    AssignmentTimestamp int64 tag 0 ignorable

message StreamsGroupTargetAssignmentMemberKey 21
    GroupId string
    MemberId string

message StreamsGroupTargetAssignmentMemberValue 0 flexible 0+
    ActiveTasks []struct as StreamsTasks
        SubtopologyId string
        Partitions []int32
    StandbyTasks []struct as StreamsTasks
        SubtopologyId string
        Partitions []int32
    WarmupTasks []struct as StreamsTasks
        SubtopologyId string
        Partitions []int32

message StreamsGroupCurrentMemberAssignmentKey 22
    GroupId string
    MemberId string

message StreamsGroupCurrentMemberAssignmentValue 0 flexible 0+
    MemberEpoch int32
    PreviousMemberEpoch int32
    State int8
    ActiveTasks []struct as StreamsHeldTasks
        SubtopologyId string
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0
    StandbyTasks []struct as StreamsHeldTasks
        SubtopologyId string
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0
    WarmupTasks []struct as StreamsHeldTasks
        SubtopologyId string
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0
    ActiveTasksPendingRevocation []struct as StreamsHeldTasks
        SubtopologyId string
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0
    StandbyTasksPendingRevocation []struct as StreamsHeldTasks
        SubtopologyId string
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0
    WarmupTasksPendingRevocation []struct as StreamsHeldTasks
        SubtopologyId string
        Partitions []int32
        AssignmentEpochs []int32 nullable tag 0

message StreamsGroupTopologyKey 23
    GroupId string

message StreamsGroupTopologyValue 0 flexible 0+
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
                key string
                value string
        RepartitionSinkTopics []string
        RepartitionSourceTopics []struct as StreamsTopicInfo
            Name string
            Partitions int32
            ReplicationFactor int16
            TopicConfigs []struct as StreamsKeyValue
                key string
                value string
        CopartitionGroups []struct as StreamsCopartitionGroup
            SourceTopics []int16
            SourceTopicRegex []int16
            RepartitionSourceTopics []int16
