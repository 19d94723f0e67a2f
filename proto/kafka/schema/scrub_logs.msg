# craft's own: starts a scrub of one broker's logs, or reports how far it is.
api 10007 ScrubLogs

request 0 flexible 0+
    ScrubId uuid                             # zero: start one
    Topic string nullable default null       # at the start; null: all topics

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
