api 51 AlterUserScramCredentials

request 0 flexible 0+
    Deletions []struct
        Name string
        Mechanism int8
    Upsertions []struct
        Name string
        Mechanism int8
        Iterations int32
        Salt bytes secret
        SaltedPassword bytes secret

response 0 flexible 0+
    ThrottleTimeMs int32
    Results []struct
        User string
        ErrorCode int16
        ErrorMessage string nullable
