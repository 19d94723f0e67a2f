/* One machine's part in `craft migrate run` and in its rollback, as a pure state machine.
 *
 *     struct migrate_member member = {.id = 1, .command = MIGRATE_COMMAND_RUN, …};
 *     do {
 *         … fill the view from ZooKeeper and from the log directories …
 *         action = migrate_member_next(&member, &view);
 *         view.result = … perform it …;
 *     } while (action != MIGRATE_EXIT);
 *
 * The phase of the agreement chooses a track, and a track is a list of steps (tracks.c). A member
 * stores nothing, and every action can be repeated, so a command that was killed continues when it
 * is run again. tests/unit/migrate/test_protocol.c searches the interleavings. */
#ifndef MIGRATE_PROTOCOL_MEMBER_H
#define MIGRATE_PROTOCOL_MEMBER_H

#include "migrate/protocol/agreement.h"

enum migrate_command { MIGRATE_COMMAND_RUN, MIGRATE_COMMAND_ROLLBACK, MIGRATE_COMMAND_CANCEL };

enum migrate_track {
    MIGRATE_TRACK_NONE,
    MIGRATE_TRACK_GATHER,      /* the checks and the barrier of `run` */
    MIGRATE_TRACK_PREPARE,     /* from the stop of Apache Kafka to the decision */
    MIGRATE_TRACK_WATCH,       /* the others have begun without this machine */
    MIGRATE_TRACK_SERVE,       /* the last one; it needs no ZooKeeper, and keeps its first view */
    MIGRATE_TRACK_GATHER_BACK, /* the checks and the barrier of `rollback` */
    MIGRATE_TRACK_LEAVE,       /* from the stop of craft until ZooKeeper is written */
    MIGRATE_TRACK_RETURN,      /* the last one, too: Apache Kafka is started */
};

enum migrate_action {
    MIGRATE_NOTHING, /* never returned */
    MIGRATE_EXIT,    /* with success, unless the member has a `problem` */
    MIGRATE_PROPOSE, /* compare and set of the view's agreement, which has been changed */

    /* A short pause. The view's `awaited` has the brokers, if it is for other machines. */
    MIGRATE_AWAIT_READY,
    MIGRATE_AWAIT_STOPPED,
    MIGRATE_AWAIT_PREPARED,
    MIGRATE_AWAIT_WRITER,
    MIGRATE_AWAIT_RETURNED,
    MIGRATE_AWAIT_DECISION,
    MIGRATE_AWAIT_KAFKA_EXIT,
    MIGRATE_AWAIT_LAUNCH,

    /* On this machine. */
    MIGRATE_CHECK_SETTINGS,
    MIGRATE_MARK,
    MIGRATE_DISABLE_KAFKA,
    MIGRATE_STOP_KAFKA,  /* it may still run afterwards */
    MIGRATE_START_CRAFT, /* it may not run yet afterwards */
    MIGRATE_ENABLE_CRAFT,
    MIGRATE_STOP_CRAFT, /* until it has exited */
    MIGRATE_DISABLE_CRAFT,
    MIGRATE_FINISH_STOP, /* of Apache Kafka; no failure if it keeps running */
    MIGRATE_RESTORE_DIRS,
    MIGRATE_START_KAFKA,
    MIGRATE_ENABLE_KAFKA,
    MIGRATE_CONFIRM_KAFKA, /* until it has registered */
    MIGRATE_UNMARK,

    /* With ZooKeeper and the controllers. The version of the view's agreement is the fencing token
     * of CLOSE_LOG, REOPEN_LOG and WRITE_BACK. */
    MIGRATE_CHECK_CLUSTER, /* sets `wanted` */
    MIGRATE_CHECK_TREE,
    MIGRATE_STORE_COPY,
    MIGRATE_START_QUORUM,   /* AGAIN until this broker serves */
    MIGRATE_TRY_WRITE_BACK, /* on a copy of the tree; sets `wanted` */
    MIGRATE_CLOSE_LOG,
    MIGRATE_REOPEN_LOG,
    MIGRATE_WRITE_BACK, /* sets `registered` and `may_elect_unclean` */
    MIGRATE_RESET_QUORUM,
    MIGRATE_ACTIONS,
};

/* A proposal that was not applied, or whose response was lost, is AGAIN. */
enum migrate_result { MIGRATE_RESULT_DONE, MIGRATE_RESULT_AGAIN, MIGRATE_RESULT_FAILED };

/* Why a member gives up the phase, or exits with a failure. */
enum migrate_problem {
    MIGRATE_PROBLEM_NONE,
    MIGRATE_PROBLEM_ACTION, /* one has failed */
    MIGRATE_PROBLEM_INTERRUPTED,
    MIGRATE_PROBLEM_TIMEOUT,
    MIGRATE_PROBLEM_SILENCE,
    MIGRATE_PROBLEM_NO_CRAFT,
    MIGRATE_PROBLEM_NO_KAFKA,
    MIGRATE_PROBLEM_NO_GUARD,
    MIGRATE_PROBLEM_OPERATOR,  /* this command asks for the opposite direction */
    MIGRATE_PROBLEM_ABORTED,   /* `run` has ended with Apache Kafka */
    MIGRATE_PROBLEM_CANCELLED, /* `rollback` has ended with craft */
    MIGRATE_PROBLEM_LEAVING,
    MIGRATE_PROBLEM_STEPWISE,
    MIGRATE_PROBLEM_FINALIZED,
    MIGRATE_PROBLEM_NO_ROLLBACK, /* that could be cancelled */
    MIGRATE_PROBLEM_OVERTAKEN,   /* by the next attempt */
};

/* What a machine knows before each action. */
struct migrate_view {
    struct migrate_agreement *agreed;
    struct arena *arena; /* of its sets */
    bool has_guard;
    bool is_rolling_back;      /* by the guard */
    bool is_stepwise;          /* a rollback has retired controllers */
    bool is_finalized;         /* by the guard */
    bool was_cancelled;        /* a rollback of this attempt, so the log may be closed */
    struct migrate_ids silent; /* brokers whose commands have stopped their heartbeats */

    bool kafka_runs;
    bool craft_runs;
    bool is_marked;
    bool has_stale_mark; /* the settings have changed since */
    bool is_interrupted;
    int64_t now_ms;
    int64_t timeout_ms;
    struct migrate_ids absent;

    /* From earlier actions. */
    enum migrate_result result;
    struct migrate_ids wanted;     /* at the barrier */
    struct migrate_ids registered; /* with the quorum */
    bool may_elect_unclean;

    struct migrate_ids awaited; /* set by migrate_member_next() */
};

/* The caller sets the first two fields, zeroes the rest, and may read it. */
struct migrate_member {
    int32_t id; /* of the broker */
    enum migrate_command command;
    enum migrate_track track;
    int step;
    enum migrate_action action; /* the last one */
    enum migrate_problem problem;
    bool has_joined; /* the barrier of this track */
    int64_t track_since_ms;
    int64_t step_since_ms;
};

enum migrate_action migrate_member_next(struct migrate_member *member, struct migrate_view *view);

#endif
