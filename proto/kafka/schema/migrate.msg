# Ours, not Kafka's: `craft migrate` hands the copy of ZooKeeper to a controller, and moves the
# migration from stage to stage. lib/daemon/migration.h has the actions and the stages.
api 10002 Migrate

request 0 flexible 0+
    Action int8
    ClusterId string
    Attempt string
    Position int64                           # of Data in the copy
    Size int64                               # of the whole copy
    Data bytes
    BrokerId int32 tag 190 default -1        # of RESERVE

response 0 flexible 0+
    ErrorCode int16
    ErrorMessage string nullable default null
    NodeId int32 default -1
    Stage int8
    Attempt string                           # empty: none
    # Of a rolling migration:
    Offset int64 tag 190 default -1          # the log up to here has all that ZooKeeper had
    KafkaControllerId int32 tag 191 default -1
    NextBrokerId int32 tag 192 default -1
    Problems []string tag 193
    Brokers []struct tag 194
        BrokerId int32
        IsKafka bool
        IsUp bool
        Replicas int32
        OutOfSync int32                      # its replicas outside their ISRs
