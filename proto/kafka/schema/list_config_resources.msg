api 74 ListConfigResources

request 0-1 flexible 0+
    ResourceTypes []int8 1+

response 0-1 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ConfigResources []struct
        ResourceName string
        ResourceType int8 1+ default 16 ignorable
