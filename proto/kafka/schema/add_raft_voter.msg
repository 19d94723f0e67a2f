api 80 AddRaftVoter

request 0-1 flexible 0+
    ClusterId string nullable
    TimeoutMs int32
    VoterId int32
    VoterDirectoryId uuid
    Listeners []struct
        Name string
        Host string
        Port uint16
    AckWhenCommitted bool 1+ default true

response 0-1 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable ignorable
