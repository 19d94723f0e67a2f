# Ours, not Kafka's: the state of the cluster's archive in the object store, as the active controller
# sees it, and on request all archives of the store. Times are milliseconds since 1970; -1: none.
api 10005 DescribeArchives

request 0 flexible 0+
    ListStore bool                           # fill Archives, which asks the store
    BackupsOf uuid 0+ tag 210 ignorable      # with ListStore: fill Backups instead, for this archive

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    Store string nullable default null       # null: the active controller has no store
    ArchiveId uuid                           # zero: the cluster has no archive yet
    Generation int32
    Superseded bool
    BackupAgeMs int64 default -1             # since a backup was confirmed, or this controller became active
    BackupIntervalMs int64 default -1
    CopiedUpToMs int64 default -1            # the records acknowledged before this time are in the backup
    Problem string nullable default null     # why the last backup has failed
    ForeignKeys int64                        # that the last purge has found and left
    Archives []struct
        ArchiveId uuid
        Generation int32                     # the highest that has claimed it
        ClusterId string nullable default null   # null: it has no readable backup
        BackupTimeMs int64 default -1
        CopiedUpToMs int64 default -1
        Topics int32
        Encrypted bool
    Hold int32 tag 200                       # enum metadata_hold
    HasHolds bool tag 201                    # always true
    DeleteDelayMs int64 tag 202
    DamagedPartitions int32 tag 203
    Damage []struct tag 204                  # the first 1,000 of them
        Topic string
        PartitionIndex int32
        FirstOffset int64
        LastOffset int64
    Unconfirmed bool tag 205                 # this controller has confirmed no backup yet
    PurgeProblem string nullable default null tag 206  # why the last purge has failed
    Backups []struct 0+ nullable tag 210 default null ignorable  # newest first; null from aac41f76
        Name string
        Generation int32
        BackupTimeMs int64 default -1        # -1: it cannot be read
        CopiedUpToMs int64 default -1
        Topics int32
