api 89 StreamsGroupDescribe

request 0-1 flexible 0+
    GroupIds []string
    IncludeAuthorizedOperations bool
    IncludeTopologyDescription bool 1+

response 0-1 flexible 0+
    ThrottleTimeMs int32
    Groups []struct
        ErrorCode int16
        ErrorMessage string nullable default null
        GroupId string
        GroupState string
        GroupEpoch int32
        AssignmentEpoch int32
        Topology struct nullable default null
            Epoch int32
            Subtopologies []struct nullable default null as StreamsDescribedSubtopology
                SubtopologyId string
                SourceTopics []string
                RepartitionSinkTopics []string
                StateChangelogTopics []struct as StreamsTopicInfo
                    Name string
                    Partitions int32
                    ReplicationFactor int16
                    TopicConfigs []struct as StreamsKeyValue
                        Key string
                        Value string
                RepartitionSourceTopics []struct as StreamsTopicInfo
                    Name string
                    Partitions int32
                    ReplicationFactor int16
                    TopicConfigs []struct as StreamsKeyValue
                        Key string
                        Value string
        Members []struct as StreamsDescribedMember
            MemberId string
            MemberEpoch int32
            InstanceId string nullable default null
            RackId string nullable default null
            ClientId string
            ClientHost string
            TopologyEpoch int32
            ProcessId string
            UserEndpoint struct nullable default null as StreamsEndpoint
                Host string
                Port uint16
            ClientTags []struct as StreamsKeyValue
                Key string
                Value string
            TaskOffsets []struct as StreamsTaskOffset
                SubtopologyId string
                Partition int32
                Offset int64
            TaskEndOffsets []struct as StreamsTaskOffset
                SubtopologyId string
                Partition int32
                Offset int64
            Assignment struct as StreamsAssignment
                ActiveTasks []struct as StreamsTasks
                    SubtopologyId string
                    Partitions []int32
                StandbyTasks []struct as StreamsTasks
                    SubtopologyId string
                    Partitions []int32
                WarmupTasks []struct as StreamsTasks
                    SubtopologyId string
                    Partitions []int32
            TargetAssignment struct as StreamsAssignment
                ActiveTasks []struct as StreamsTasks
                    SubtopologyId string
                    Partitions []int32
                StandbyTasks []struct as StreamsTasks
                    SubtopologyId string
                    Partitions []int32
                WarmupTasks []struct as StreamsTasks
                    SubtopologyId string
                    Partitions []int32
            IsClassic bool
        AuthorizedOperations int32 default -2147483648
        TopologyDescription struct 1+ nullable default null
            Subtopologies []struct
                SubtopologyId string
                Nodes []struct
                    Name string
                    NodeType int8
                    SourceTopics []string
                    SinkTopic string nullable default null
                    Stores []string
                    Successors []string
            GlobalStores []struct
                Source struct
                    Name string
                    NodeType int8
                    SourceTopics []string
                    SinkTopic string nullable default null
                    Stores []string
                    Successors []string
                Processor struct
                    Name string
                    NodeType int8
                    SourceTopics []string
                    SinkTopic string nullable default null
                    Stores []string
                    Successors []string
        TopologyDescriptionStatus int8 1+
        AssignorName string 1+ nullable default null ignorable
