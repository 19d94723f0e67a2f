api 57 UpdateFeatures

request 0-2 flexible 0+
    timeoutMs int32 default 60000
    FeatureUpdates []struct
        Feature string
        MaxVersionLevel int16
        AllowDowngrade bool 0
        UpgradeType int8 1+ default 1
    ValidateOnly bool 1+

response 0-2 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable
    Results []struct 0-1 ignorable
        Feature string
        ErrorCode int16
        ErrorMessage string nullable
