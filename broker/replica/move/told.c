/* What happens to the log of a replica that moves: noted here, followed in the next step. */
#include "broker/replica/move/move.h"
#include "broker/replica/move/private.h"

void replica_move_appended(struct replica *r)
{
    if (r->move != NULL && r->move->state != MOVE_WAITING && !r->move->busy) {
        move_step_soon(r->move);
    }
}

void replica_move_changed(struct replica *r)
{
    replica_move_appended(r);
}

void replica_move_cut(struct replica *r)
{
    if (r->move != NULL) {
        r->move->cut_to = min_i64(r->move->cut_to, r->part.log_end_offset);
        replica_move_appended(r);
    }
}
