api 50 DescribeUserScramCredentials

request 0 flexible 0+
    Users []struct nullable
        Name string

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable
    Results []struct
        User string
        ErrorCode int16
        ErrorMessage string nullable
        CredentialInfos []struct
            Mechanism int8
            Iterations int32
