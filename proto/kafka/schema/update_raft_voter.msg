api 82 UpdateRaftVoter

request 0 flexible 0+
    ClusterId string nullable
    CurrentLeaderEpoch int32
    VoterId int32
    VoterDirectoryId uuid
    Listeners []struct
        Name string
        Host string
        Port uint16
    KRaftVersionFeature struct
        MinSupportedVersion int16
        MaxSupportedVersion int16

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    CurrentLeader struct tag 0
        LeaderId int32 default -1
        LeaderEpoch int32 default -1
        Host string
        Port int32
