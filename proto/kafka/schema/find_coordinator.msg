api 10 FindCoordinator

request 0-6 flexible 3+
    Key string 0-3
    KeyType int8 1+
    CoordinatorKeys []string 4+

response 0-6 flexible 3+
    ThrottleTimeMs int32 1+ ignorable
    ErrorCode int16 0-3
    ErrorMessage string 1-3 nullable ignorable
    NodeId int32 0-3
    Host string 0-3
    Port int32 0-3
    Coordinators []struct 4+
        Key string
        NodeId int32
        Host string
        Port int32
        ErrorCode int16
        ErrorMessage string nullable ignorable
