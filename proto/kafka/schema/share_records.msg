# Records of __share_group_state. The version of a key is its record type, as in group_records.msg.

records share

message ShareSnapshotKey 0
    GroupId string
    TopicId uuid
    Partition int32

message ShareSnapshotValue 0 flexible 0+
    SnapshotEpoch int32
    StateEpoch int32
    LeaderEpoch int32
    StartOffset int64
    DeliveryCompleteCount int32 tag 0 default -1
    CreateTimestamp int64
    WriteTimestamp int64
    StateBatches []struct as StateBatch
        FirstOffset int64
        LastOffset int64
        DeliveryState int8
        DeliveryCount int16

message ShareUpdateKey 1
    GroupId string
    TopicId uuid
    Partition int32

message ShareUpdateValue 0 flexible 0+
    SnapshotEpoch int32
    LeaderEpoch int32
    StartOffset int64
    DeliveryCompleteCount int32 tag 0 default -1
    StateBatches []struct as StateBatch
        FirstOffset int64
        LastOffset int64
        DeliveryState int8
        DeliveryCount int16
