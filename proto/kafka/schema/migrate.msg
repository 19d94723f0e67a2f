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

response 0 flexible 0+
    ErrorCode int16
    ErrorMessage string nullable default null
    NodeId int32 default -1
    Stage int8
    Attempt string                           # empty: none
