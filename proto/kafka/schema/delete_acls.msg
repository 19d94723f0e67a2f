api 31 DeleteAcls

request 0-3 flexible 2+
    Filters []struct
        ResourceTypeFilter int8
        ResourceNameFilter string nullable
        PatternTypeFilter int8 1+ default 3
        PrincipalFilter string nullable
        HostFilter string nullable
        Operation int8
        PermissionType int8

response 0-3 flexible 2+
    ThrottleTimeMs int32
    FilterResults []struct
        ErrorCode int16
        ErrorMessage string nullable
        MatchingAcls []struct
            ErrorCode int16
            ErrorMessage string nullable
            ResourceType int8
            ResourceName string
            PatternType int8 1+ default 3
            Principal string
            Host string
            Operation int8
            PermissionType int8
