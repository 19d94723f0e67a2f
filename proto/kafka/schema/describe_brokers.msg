# Ours, not Kafka's: what the active controller knows of each broker, for `craft broker list`.
api 10001 DescribeBrokers

request 0 flexible 0+
    BrokerIds []int32 nullable default null  # null: all that are registered

response 0 flexible 0+
    ErrorCode int16
    ErrorMessage string nullable default null
    ControllerId int32 default -1
    MetadataOffset int64 default -1         # the last one that is committed
    Brokers []struct
        BrokerId int32
        BrokerEpoch int64 default -1
        Rack string nullable default null
        Endpoints []struct
            Name string
            Host string
            Port uint16
        State int8                           # 0 fenced, 1 serving, 2 in controlled shutdown
        SinceMs int64 default -1             # wall clock; -1: not known
        Cause bytes nullable default null    # of the state: message Cause of proto/metadata.proto
        HeartbeatAgeMs int64 default -1      # since the last heartbeat to this controller; -1: none yet
        MetadataOffset int64 default -1      # the last one it has applied, by its heartbeat
        BehindMs int64 default -1            # since it last had all that was committed; -1: not known
