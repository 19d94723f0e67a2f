# Ours, not Kafka's: a new cluster adopts an archive of the object store, or a cluster brings back one
# deleted topic of its own archive. Times are milliseconds since 1970; -1: none.
api 10006 RestoreArchive

request 0 flexible 0+
    ArchiveId uuid
    Topic string nullable default null       # in place of ArchiveId: a deleted topic's name or id
    ValidateOnly bool                        # only tell what would come back
    TimeoutMs int32                          # how long the response waits for the new leaders

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    AlreadyRestored bool                     # the cluster has this archive; nothing else is set
    ClusterId string nullable default null   # that wrote the backup
    BackupTimeMs int64 default -1
    CopiedUpToMs int64 default -1            # the records acknowledged before this time come back
    Settings int32
    Users int32
    Tokens int32
    Acls int32
    Quotas int32
    Groups int32
    DeletedTopics int32                      # that can still be restored one by one
    Warnings []string
    Topics []struct
        Name string
        TopicId uuid
        ReplicationFactor int16
        Coverage int8                        # 0 not tiered, 1 up to CopiedUpToMs, 2 copying had stopped
        Bytes int64
        DeletedAtMs int64 default -1
        Partitions []struct
            StartOffset int64
            EndOffset int64
