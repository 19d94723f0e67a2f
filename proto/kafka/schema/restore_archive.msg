# Ours, not Kafka's: a new cluster adopts an archive of the object store, or a cluster brings back one
# topic of its own archive: a deleted one or, with Backup, a copy of one in that backup. Release
# 27660609 ignores a Backup beside Topic, and its response then names none.
# Times are milliseconds since 1970; -1: none.
api 10006 RestoreArchive

request 0 flexible 0+
    ArchiveId uuid
    Topic string nullable default null       # in place of ArchiveId: a topic's name or id
    ValidateOnly bool                        # only tell what would come back
    TimeoutMs int32                          # how long the response waits for the new leaders
    # Release aac41f76 ignores these; Backups of DescribeArchives tells whether a controller knows them.
    Backup string 0+ tag 210 ignorable       # a name from that list; empty: the newest
    NewName string 0+ tag 211 ignorable      # of the topic; empty: the one that it had
    AcceptLoss bool 0+ tag 212 ignorable     # restore although some records cannot be read
    NewestOffsets bool 0+ tag 213 ignorable  # also those that groups committed after CopiedUpToMs
    KeepRecords bool 0+ tag 214 ignorable    # tiered topics get no limit of age or size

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
    Backup string 0+ tag 210 ignorable
    ShareGroups int32 0+ tag 211 ignorable
    Losses []struct 0+ tag 212 ignorable     # offsets that the metadata promise and the store lacks
        Topic string
        PartitionIndex int32
        StartOffset int64
        EndOffset int64
    Transactions []struct 0+ tag 213 ignorable   # the producer's in this range may be incomplete
        Topic string
        PartitionIndex int32
        ProducerId int64                     # -1: any
        StartOffset int64
        EndOffset int64
        IsCut bool                           # the last one may also lack records of this partition
