# What consumers of the classic group protocol put into the opaque bytes of JoinGroup and SyncGroup,
# preceded by an int16 version. A reader takes a higher version as its own highest and ignores the rest.

message ConsumerProtocolSubscription 0-3
    Topics []string
    UserData bytes nullable default null
    OwnedPartitions []struct 1+ ignorable
        Topic string
        Partitions []int32
    GenerationId int32 2+ default -1 ignorable
    RackId string 3+ nullable default null ignorable

message ConsumerProtocolAssignment 0-3
    AssignedPartitions []struct
        Topic string
        Partitions []int32
    UserData bytes nullable default null
