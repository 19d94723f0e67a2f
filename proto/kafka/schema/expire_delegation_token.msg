api 40 ExpireDelegationToken

request 0-2 flexible 2+
    Hmac bytes secret
    ExpiryTimePeriodMs int64

response 0-2 flexible 2+
    ErrorCode int16
    ExpiryTimestampMs int64
    ThrottleTimeMs int32
