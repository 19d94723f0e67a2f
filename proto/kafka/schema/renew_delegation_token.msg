api 39 RenewDelegationToken

request 0-2 flexible 2+
    Hmac bytes secret
    RenewPeriodMs int64

response 0-2 flexible 2+
    ErrorCode int16
    ExpiryTimestampMs int64
    ThrottleTimeMs int32
