# Records of __cluster_metadata as Apache Kafka writes them, behind frame version, type and version of the
# record. What we write ourselves is in proto/ (metadata/record/record.h). Tag 100 is
# ours; Kafka skips it.

records metadata

message RegisterBrokerRecord 0-4 flexible 0+ type 0
    BrokerId int32
    IsMigratingZkBroker bool 2+
    IncarnationId uuid
    BrokerEpoch int64
    EndPoints []struct
        Name string
        Host string
        Port uint16
        SecurityProtocol int16
    Features []struct
        Name string
        MinSupportedVersion int16
        MaxSupportedVersion int16
    Rack string nullable
    Fenced bool default true
    InControlledShutdown bool 1+
    LogDirs []uuid 3+ tag 0
    CordonedLogDirs []uuid 4+ nullable tag 1 default null

message UnregisterBrokerRecord 0 flexible 0+ type 1
    BrokerId int32
    BrokerEpoch int64

message TopicRecord 0 flexible 0+ type 2
    Name string
    TopicId uuid

message PartitionRecord 0-2 flexible 0+ type 3
    PartitionId int32 default -1
    TopicId uuid
    Replicas []int32
    Isr []int32
    RemovingReplicas []int32
    AddingReplicas []int32
    Leader int32 default -1
    LeaderRecoveryState int8 tag 0
    LeaderEpoch int32 default -1
    PartitionEpoch int32 default -1
    Directories []uuid 1+
    EligibleLeaderReplicas []int32 2+ nullable tag 1 default null
    LastKnownElr []int32 2+ nullable tag 2 default null
    FormerElr []int32 2+ nullable tag 100 default null
    Loss int8 0+ tag 101
    LossEpoch int32 0+ tag 102
    CrashEpoch int32 0+ tag 103

message ConfigRecord 0 flexible 0+ type 4
    ResourceType int8
    ResourceName string
    Name string
    Value string nullable

message PartitionChangeRecord 0-2 flexible 0+ type 5
    PartitionId int32 default -1
    TopicId uuid
    Isr []int32 nullable tag 0 default null
    Leader int32 tag 1 default -2
    Replicas []int32 nullable tag 2 default null
    RemovingReplicas []int32 nullable tag 3 default null
    AddingReplicas []int32 nullable tag 4 default null
    LeaderRecoveryState int8 tag 5 default -1
    Directories []uuid 1+ nullable tag 8 default null
    EligibleLeaderReplicas []int32 2+ nullable tag 6 default null
    LastKnownElr []int32 2+ nullable tag 7 default null
    FormerElr []int32 2+ nullable tag 100 default null
    Loss int8 0+ tag 101
    LossEpoch int32 0+ tag 102
    CrashEpoch int32 0+ tag 103

message FenceBrokerRecord 0 flexible 0+ type 7
    Id int32
    Epoch int64

message UnfenceBrokerRecord 0 flexible 0+ type 8
    Id int32
    Epoch int64

message RemoveTopicRecord 0 flexible 0+ type 9
    TopicId uuid

message DelegationTokenRecord 0 flexible 0+ type 10
    Owner string
    Requester string
    Renewers []string
    IssueTimestamp int64
    MaxTimestamp int64
    ExpirationTimestamp int64
    TokenId string

message UserScramCredentialRecord 0 flexible 0+ type 11
    Name string
    Mechanism int8
    Salt bytes secret
    StoredKey bytes secret
    ServerKey bytes secret
    Iterations int32

message FeatureLevelRecord 0 flexible 0+ type 12
    Name string
    FeatureLevel int16

message ClientQuotaRecord 0 flexible 0+ type 14
    Entity []struct
        EntityType string
        EntityName string nullable
    Key string
    Value float64
    Remove bool

message ProducerIdsRecord 0 flexible 0+ type 15
    BrokerId int32
    BrokerEpoch int64 default -1
    NextProducerId int64

message BrokerRegistrationChangeRecord 0-3 flexible 0+ type 17
    BrokerId int32
    BrokerEpoch int64
    Fenced int8 tag 0
    InControlledShutdown int8 1+ tag 1
    LogDirs []uuid 2+ tag 2
    CordonedLogDirs []uuid 3+ nullable tag 3 default null

message AccessControlEntryRecord 0 flexible 0+ type 18
    Id uuid
    ResourceType int8
    ResourceName string
    PatternType int8
    Principal string
    Host string
    Operation int8
    PermissionType int8

message RemoveAccessControlEntryRecord 0 flexible 0+ type 19
    Id uuid

message NoOpRecord 0 flexible 0+ type 20

message ZkMigrationStateRecord 0 flexible 0+ type 21
    ZkMigrationState int8

message RemoveUserScramCredentialRecord 0 flexible 0+ type 22
    Name string
    Mechanism int8

message BeginTransactionRecord 0 flexible 0+ type 23
    Name string nullable tag 0 default null

message EndTransactionRecord 0 flexible 0+ type 24

message AbortTransactionRecord 0 flexible 0+ type 25
    Reason string nullable tag 0 default null

message RemoveDelegationTokenRecord 0 flexible 0+ type 26
    TokenId string

message RegisterControllerRecord 0 flexible 0+ type 27
    ControllerId int32
    IncarnationId uuid
    ZkMigrationReady bool
    EndPoints []struct
        Name string
        Host string
        Port uint16
        SecurityProtocol int16
    Features []struct
        Name string
        MinSupportedVersion int16
        MaxSupportedVersion int16

message ClearElrRecord 0 flexible 0+ type 28
    TopicName string

message UnregisterControllerRecord 0 flexible 0+ type 29
    ControllerId int32
