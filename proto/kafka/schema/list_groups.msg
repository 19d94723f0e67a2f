api 16 ListGroups

request 0-5 flexible 3+
    StatesFilter []string 4+
    TypesFilter []string 5+
    OmitOverdue bool 3+ tag 350 ignorable    # craft's own: no group that has only overdue offsets

response 0-5 flexible 3+
    ThrottleTimeMs int32 1+ ignorable
    ErrorCode int16
    Groups []struct
        GroupId string
        ProtocolType string
        GroupState string 4+ ignorable
        GroupType string 5+ ignorable
