api 62 BrokerRegistration

request 0-4 flexible 0+
    BrokerId int32
    ClusterId string
    IncarnationId uuid
    Listeners []struct
        Name string
        Host string
        Port uint16
        SecurityProtocol int16
    Features []struct
        Name string
        MinSupportedVersion int16
        MaxSupportedVersion int16
    Rack string nullable
    IsMigratingZkBroker bool 1+
    LogDirs []uuid 2+ ignorable
    PreviousBrokerEpoch int64 3+ default -1 ignorable
    # craft's own: what the broker's file says (0: nothing), for a cluster that has no number yet.
    MinInsyncReplicas int32 0+ tag 100 ignorable

response 0-4 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    BrokerEpoch int64 default -1
