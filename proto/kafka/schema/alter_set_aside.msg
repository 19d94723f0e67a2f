# craft's own: deletes files that one broker has set aside, or accepts the loss of their records.
api 10008 AlterSetAside

request 0 flexible 0+
    Action int8                              # proto/kafka/set_aside.h
    ValidateOnly bool
    Paths []string                           # exactly as DescribeBrokerStats lists them

response 0 flexible 0+
    ErrorCode int16
    ErrorMessage string nullable default null
    Results []struct                         # in the order of Paths
        ErrorCode int16
        ErrorMessage string nullable default null
        Bytes int64
