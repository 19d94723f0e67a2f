api 18 ApiVersions

request 0-5 flexible 3+
    ClientSoftwareName string 3+ ignorable
    ClientSoftwareVersion string 3+ ignorable
    ClusterId string 5+ nullable default null ignorable
    NodeId int32 5+ default -1 ignorable

response 0-5 flexible 3+
    ErrorCode int16
    ApiKeys []struct
        ApiKey int16
        MinVersion int16
        MaxVersion int16
    ThrottleTimeMs int32 1+ ignorable
    SupportedFeatures []struct 3+ tag 0 ignorable
        Name string
        MinVersion int16
        MaxVersion int16
    FinalizedFeaturesEpoch int64 3+ tag 1 default -1 ignorable
    FinalizedFeatures []struct 3+ tag 2 ignorable
        Name string
        MaxVersionLevel int16
        MinVersionLevel int16
    ZkMigrationReady bool 3+ tag 3 ignorable
