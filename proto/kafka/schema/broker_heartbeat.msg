api 63 BrokerHeartbeat

request 0-2 flexible 0+
    BrokerId int32
    BrokerEpoch int64 default -1
    CurrentMetadataOffset int64
    WantFence bool
    WantShutDown bool
    OfflineLogDirs []uuid 1+ tag 0
    CordonedLogDirs []uuid 2+ nullable tag 1 default null
    # craft's own: how far its logs of partitions without a leader go, as the controller asked; null
    # from brokers that do not answer that.
    ReplicaLogs []struct 0+ nullable tag 100 default null ignorable
        TopicId uuid
        PartitionIndex int32
        LeaderEpoch int32                   # in which nobody leads
        LastEpoch int32 default -1          # of the last record; -1: there is none
        LogEndOffset int64
        HighWatermark int64
        Epochs []struct 0+ tag 0 ignorable  # the newest that have records, the oldest first
            Epoch int32
            StartOffset int64
        Intact bool 0+ tag 1 ignorable      # it has lost nothing since it was last in the ISR
        Unconfirmed bool 0+ tag 2 ignorable # it has not been in sync since the broker started
    # craft's own: it may report some of them as Intact.
    HasIntactLogs bool 0+ tag 104 ignorable
    # craft's own: likewise as Unconfirmed.
    HasUnconfirmedLogs bool 0+ tag 300 ignorable
    # craft's own: followers that ask to lead, because they have all that their leader has
    # committed, and more. It holds for one partition epoch, in which the ISR can commit nothing.
    Takeovers []struct 0+ tag 301 ignorable
        TopicId uuid
        PartitionIndex int32
        PartitionEpoch int32
    # craft's own: log directories that take no records for lack of space.
    FullLogDirs []uuid 0+ tag 101 ignorable
    # craft's own, in the heartbeat after WantsUsage: the online log directories, and the local
    # size of each replica.
    Disks []struct 0+ tag 102 ignorable
        DirectoryId uuid
        TotalBytes int64
        FreeBytes int64
    LogSizes []struct 0+ tag 103 ignorable
        TopicId uuid
        PartitionIndex int32
        Bytes int64
    # craft's own: replicas whose logs have damage that is not repaired yet.
    DamagedReplicas []struct 0+ tag 120 ignorable
        TopicId uuid
        PartitionIndex int32
    # craft's own: the broker's wall clock (cluster_time.h).
    TimeMs int64 0+ tag 130 default -1 ignorable
    # craft's own: which active brokers it reaches; null from brokers that do not check that.
    Links []struct 0+ nullable tag 140 default null ignorable
        BrokerId int32
        BrokerEpoch int64
        State int8                          # link_state.h
    # craft's own: a disk operation takes so long that the disk may soon count as hung.
    DiskStalls bool 0+ tag 171 ignorable
    # craft's own: which disk hangs; empty: none. With it, WantFence of an unfenced broker binds only
    # controllers before 0.4.0.
    FenceReason string 0+ tag 170 ignorable
    # craft's own: of its slowest log directory (disk_speed.h), and the last long sync there.
    DiskSpeed int8 0+ tag 172 ignorable
    SlowSyncMs int32 0+ tag 173 ignorable
    # craft's own, in the heartbeat after WantedTails: up to where it now copies them.
    Tails []struct 0+ tag 210 ignorable
        TopicId uuid
        PartitionIndex int32
        EndOffset int64

response 0-2 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    IsCaughtUp bool
    IsFenced bool default true
    ShouldShutDown bool
    # craft's own: the partitions that it asks for.
    WantedLogs []struct 0+ tag 100 ignorable
        TopicId uuid
        PartitionIndex int32
        LeaderEpoch int32
    # craft's own: the controller records losses, and serves Takeovers and designated elections.
    ResolvesConflicts bool 0+ tag 300 ignorable
    # craft's own: the balancer asks for Disks and LogSizes.
    WantsUsage bool 0+ tag 101 ignorable
    # craft's own: the median of the other nodes' wall clocks (cluster_time.h).
    ClusterTimeMs int64 0+ tag 130 default -1 ignorable
    # The slowest and the fastest of those clocks, if they are enough to outvote the broker's.
    SlowestTimeMs int64 0+ tag 340 default -1 ignorable
    FastestTimeMs int64 0+ tag 341 default -1 ignorable
    # craft's own: no other broker has reported that it reaches this one.
    IsUnreached bool 0+ tag 140 ignorable
    # craft's own: brokers that keep failing. Leaders add them only to an ISR that needs them.
    HeldDown []int32 0+ tag 141 ignorable
    # craft's own: another broker's disk stalls. This one is to try its own, which may only be idle.
    WantsDiskProbe bool 0+ tag 142 ignorable
    # craft's own: tiered partitions that it leads, and is to copy at once because they will be deleted.
    WantedTails []struct 0+ tag 210 ignorable
        TopicId uuid
        PartitionIndex int32
