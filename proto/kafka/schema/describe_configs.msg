api 32 DescribeConfigs

request 0-4 flexible 4+
    Resources []struct
        ResourceType int8
        ResourceName string
        ConfigurationKeys []string nullable
    IncludeSynonyms bool 1+
    IncludeDocumentation bool 3+

response 0-4 flexible 4+
    ThrottleTimeMs int32
    Results []struct
        ErrorCode int16
        ErrorMessage string nullable
        ResourceType int8
        ResourceName string
        Configs []struct
            Name string
            Value string nullable
            ReadOnly bool
            IsDefault bool 0
            ConfigSource int8 1+ default -1 ignorable
            IsSensitive bool
            Synonyms []struct 1+ ignorable
                Name string
                Value string nullable
                Source int8
            ConfigType int8 3+ ignorable
            Documentation string 3+ nullable ignorable
