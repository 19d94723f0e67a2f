# craft's own: starts a scrub of one broker's logs, or reports how far it is.
api 10007 ScrubLogs

request 0 flexible 0+
    ScrubId uuid                             # zero: start one
    Topic string nullable default null       # at the start; null: all topics
    # Not -1: scrub nothing, but give up what no replica has of this partition's damaged ranges.
    AcceptLossOf int32 default -1 tag 0

response 0 flexible 0+
    ErrorCode int16
    ErrorMessage string nullable default null
    ScrubId uuid
    Done bool                                # all is read, and each repair was tried
    Replicas int32                           # verified so far
    OfflineReplicas int32                    # could not be verified
    Bytes int64
    Damage []struct as DamagedRange
        Topic string
        Partition int32
        FirstOffset int64
        EndOffset int64                      # behind the last
        Reason string
        Repaired bool
    AcceptsLoss bool tag 0                   # AcceptLossOf was understood
    Lost []struct tag 1 as LostRange         # what was given up
        FirstOffset int64
        EndOffset int64
