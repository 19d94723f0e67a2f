api 29 DescribeAcls

request 0-3 flexible 2+
    ResourceTypeFilter int8
    ResourceNameFilter string nullable
    PatternTypeFilter int8 1+ default 3
    PrincipalFilter string nullable
    HostFilter string nullable
    Operation int8
    PermissionType int8

response 0-3 flexible 2+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable
    Resources []struct
        ResourceType int8
        ResourceName string
        PatternType int8 1+ default 3
        Acls []struct
            Principal string
            Host string
            Operation int8
            PermissionType int8
