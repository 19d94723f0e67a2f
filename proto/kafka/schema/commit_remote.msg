# craft's own: leaders commit the pointers of tiered partitions (metadata/remote.h).
api 10004 CommitRemote

request 0 flexible 0+
    BrokerId int32
    BrokerEpoch int64 default -1
    # Wall time. All stable records from before it, of the tiered partitions that the broker leads,
    # are in the object store and committed. -1: not known.
    CopiedUpToMs int64 default -1
    MetadataOffset int64 default -1          # of the image that this refers to
    Partitions []struct
        TopicId uuid
        PartitionIndex int32
        LeaderEpoch int32
        Version int64                        # one more than that of the pointer that it replaces
        ManifestGeneration int32             # 0: no manifest
        ManifestLeaderEpoch int32
        ManifestRandom int64
        StartOffset int64
        EndOffset int64
        EndEpoch int32
        CleanedOffset int64
        Bytes int64
        Segments int64
        DamageFrom int64 tag 200             # these four from craft.remote.version 2 on
        DamageTo int64 tag 201
        DamageCorrupt bool tag 202
        Repairs int32 tag 203
    # What applies on this broker to a topic without settings of its own (metadata/retention.h).
    Retention []struct 0+ tag 210 ignorable
        Name string
        Value string
    # The time of its newest backup of committed offsets.
    OffsetsTakenMs int64 0+ tag 211 default -1 ignorable

response 0 flexible 0+
    ErrorCode int16
    Partitions []struct                      # in the order of the request
        ErrorCode int16
        ErrorMessage string nullable default null
