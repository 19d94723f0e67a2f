# Values of the control records of the quorum (KIP-595, KIP-630, KIP-853). Their keys: proto/kafka/batch.h.

message LeaderChangeMessage 0-1 flexible 0+
    Version int16
    LeaderId int32
    Voters []struct
        VoterId int32
        VoterDirectoryId uuid 1+
    GrantingVoters []struct
        VoterId int32
        VoterDirectoryId uuid 1+

message SnapshotHeaderRecord 0 flexible 0+
    Version int16
    LastContainedLogTimestamp int64
    # craft's own: the first batch of each of the newest epochs, the oldest first.
    Epochs []struct 0+ tag 100 ignorable
        Epoch int32
        StartOffset int64
        Timestamp int64                     # 0: unknown, and the epoch may have begun earlier

message SnapshotFooterRecord 0 flexible 0+
    Version int16

message KRaftVersionRecord 0 flexible 0+
    Version int16
    KRaftVersion int16

message VotersRecord 0 flexible 0+
    Version int16
    Voters []struct
        VoterId int32
        VoterDirectoryId uuid
        Endpoints []struct
            Name string
            Host string
            Port uint16
        KRaftVersionFeature struct
            MinSupportedVersion int16
            MaxSupportedVersion int16
