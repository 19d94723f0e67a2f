api 93 StreamsGroupTopologyDescriptionUpdate

request 0 flexible 0+
    GroupId string
    MemberId string
    TopologyEpoch int32
    TopologyDescription struct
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

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
