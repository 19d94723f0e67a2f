api 38 CreateDelegationToken

request 0-3 flexible 2+
    OwnerPrincipalType string 3+ nullable
    OwnerPrincipalName string 3+ nullable
    Renewers []struct
        PrincipalType string
        PrincipalName string
    MaxLifetimeMs int64

response 0-3 flexible 2+
    ErrorCode int16
    PrincipalType string
    PrincipalName string
    TokenRequesterPrincipalType string 3+
    TokenRequesterPrincipalName string 3+
    IssueTimestampMs int64
    ExpiryTimestampMs int64
    MaxTimestampMs int64
    TokenId string
    Hmac bytes secret
    ThrottleTimeMs int32
