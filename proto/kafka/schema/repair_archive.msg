# craft's own: the active controller verifies or repairs tiered partitions, or releases the
# archive's hold (docs/operators/archive.md).
api 10020 RepairArchive

request 0 flexible 0+
    # 0: verify, and record damage; 1: also replace lost lists; 2: also give up what is lost;
    # 3: release the hold, without Partitions.
    Action int8
    Partitions []struct                      # at most 16
        TopicId uuid
        PartitionIndex int32
        ReadFrom int64 default -1            # check the CRCs of some segments from here on; -1: none

response 0 flexible 0+
    ThrottleTimeMs int32
    ErrorCode int16
    ErrorMessage string nullable default null
    Partitions []struct                      # in the order of the request
        ErrorCode int16                      # INVALID_UPDATE_VERSION: it has changed; try again
        Segments int64                       # 0: it has no remote part
        ReadFrom int64 default -1            # for the next request; -1: nothing is left to read
        Damaged bool
        Unproven bool                        # the segments that were found may not be the listed ones
        Repaired bool                        # the damage is gone, and Lost was given up
        Lost []struct
            FirstOffset int64
            LastOffset int64
