api 36 SaslAuthenticate

request 0-2 flexible 2+
    AuthBytes bytes secret

response 0-2 flexible 2+
    ErrorCode int16
    ErrorMessage string nullable
    AuthBytes bytes secret
    SessionLifetimeMs int64 1+ ignorable
