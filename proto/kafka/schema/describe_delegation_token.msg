api 41 DescribeDelegationToken

request 0-3 flexible 2+
    Owners []struct nullable
        PrincipalType string
        PrincipalName string

response 0-3 flexible 2+
    ErrorCode int16
    Tokens []struct
        PrincipalType string
        PrincipalName string
        TokenRequesterPrincipalType string 3+
        TokenRequesterPrincipalName string 3+
        IssueTimestamp int64
        ExpiryTimestamp int64
        MaxTimestamp int64
        TokenId string
        Hmac bytes secret
        Renewers []struct
            PrincipalType string
            PrincipalName string
    ThrottleTimeMs int32
