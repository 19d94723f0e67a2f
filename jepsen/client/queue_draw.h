/* Which operations come: drawn as Jepsen's generator does. */
#ifndef JEPSEN_CLIENT_QUEUE_DRAW_H
#define JEPSEN_CLIENT_QUEUE_DRAW_H

#include "jepsen/client/queue.h"

/* Now and then, and first of all, the consumer is given other keys: that is an operation of its
 * own. False: not now. */
bool queue_draw_assignment(struct process *process);

/* A new value for the key. */
struct queue_step queue_draw_send(struct process *process, int key);

/* Draws the steps of the next operation; in a burst more sends may follow a last one. */
void queue_draw(struct process *process, int count);

/* After an impatient abort, gives the sends of that operation new values. False: the next
 * operation is to be drawn. */
bool queue_draw_again(struct process *process);

/* Does them. False: the clients must be replaced. */
bool queue_operate(struct process *process);

#endif
