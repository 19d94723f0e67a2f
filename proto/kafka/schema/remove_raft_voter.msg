api 81 RemoveRaftVoter

request 0 flexible 0+
    ClusterId string nullable
    VoterId int32
    VoterDirectoryId uuid

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable ignorable
