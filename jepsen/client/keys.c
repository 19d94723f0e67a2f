/* Which keys are written, and what is known of them. */
#include "jepsen/client/keys.h"

#include <stdlib.h>

void keys_init(struct keys *keys, int64_t writes_max, int64_t value_first, int64_t value_step)
{
    pthread_mutex_init(&keys->lock, NULL);
    keys->writes_max = writes_max;
    keys->value_first = value_first;
    keys->value_step = value_step;
    keys->count = ACTIVE_KEYS;
    for (int i = 0; i < ACTIVE_KEYS; i++) {
        keys->active[i] = i;
    }
    for (int i = 0; i < KEYS_MAX; i++) {
        keys->states[i] = (struct key_state){0, -1, -1};
    }
}

void key_topic(int key, char name[TOPIC_NAME_MAX])
{
    name_format(name, "t%d", key / PARTITIONS_PER_TOPIC);
}

int key_of(const char *topic, int32_t partition)
{
    return key_of_partition(name_without_prefix(topic), partition);
}

int keys_draw(struct keys *keys, struct prng *random, bool *due)
{
    int back = 1; /* half of all operations are for the newest, a quarter for the one before, … */
    while (back < ACTIVE_KEYS && prng_chance(random, 1, 2)) {
        back++;
    }
    pthread_mutex_lock(&keys->lock);
    int key = keys->active[ACTIVE_KEYS - back];
    *due = keys->states[key].written >= keys->writes_max;
    pthread_mutex_unlock(&keys->lock);
    return key;
}

int keys_active(struct keys *keys, int index)
{
    ASSERT(index >= 0 && index < ACTIVE_KEYS);
    pthread_mutex_lock(&keys->lock);
    int key = keys->active[index];
    pthread_mutex_unlock(&keys->lock);
    return key;
}

int64_t keys_next_value(struct keys *keys, int key)
{
    pthread_mutex_lock(&keys->lock);
    int64_t value = keys->value_first + keys->states[key].written++ * keys->value_step;
    pthread_mutex_unlock(&keys->lock);
    return value;
}

bool keys_exists(struct keys *keys, int key)
{
    pthread_mutex_lock(&keys->lock);
    const struct key_state *state = &keys->states[key];
    bool exists = state->written > 0 || state->sent >= 0 || state->polled >= 0;
    for (int i = 0; i < ACTIVE_KEYS; i++) {
        exists = exists || keys->active[i] == key;
    }
    pthread_mutex_unlock(&keys->lock);
    return exists;
}

int keys_next(struct keys *keys)
{
    pthread_mutex_lock(&keys->lock);
    int next = keys->count < PROBE_KEY ? keys->count : -1;
    pthread_mutex_unlock(&keys->lock);
    return next;
}

void keys_renew(struct keys *keys, int old, int next)
{
    pthread_mutex_lock(&keys->lock);
    for (int i = 0; i < ACTIVE_KEYS && next == keys->count; i++) {
        if (keys->active[i] == old) {
            memmove(&keys->active[i], &keys->active[i + 1],
                    (size_t)(ACTIVE_KEYS - 1 - i) * sizeof keys->active[0]);
            keys->active[ACTIVE_KEYS - 1] = next;
            keys->count = next + 1;
        }
    }
    pthread_mutex_unlock(&keys->lock);
}

void keys_saw(struct keys *keys, int key, int64_t offset, bool sent)
{
    pthread_mutex_lock(&keys->lock);
    struct key_state *state = &keys->states[key];
    int64_t *highest = sent ? &state->sent : &state->polled;
    *highest = max_i64(*highest, offset);
    if (key >= keys->count) { /* another program is ahead of this one */
        keys->count = key + 1;
    }
    pthread_mutex_unlock(&keys->lock);
}

int64_t keys_forget(struct keys *keys, int key)
{
    pthread_mutex_lock(&keys->lock);
    struct key_state *state = &keys->states[key];
    int64_t highest = max_i64(state->sent, state->polled);
    state->sent = state->polled = -1;
    pthread_mutex_unlock(&keys->lock);
    return highest;
}

int keys_unread(struct keys *keys, int *out, int max)
{
    int found = 0;
    pthread_mutex_lock(&keys->lock);
    for (int key = keys->count - 1; key >= 0 && found < max; key--) {
        if (keys->states[key].sent > keys->states[key].polled) {
            out[found++] = key;
        }
    }
    pthread_mutex_unlock(&keys->lock);
    return found;
}

int keys_targets(struct keys *keys, int64_t targets[KEYS_MAX])
{
    pthread_mutex_lock(&keys->lock);
    int count = keys->count;
    for (int key = 0; key < count; key++) {
        targets[key] = max_i64(keys->states[key].sent, keys->states[key].polled);
    }
    pthread_mutex_unlock(&keys->lock);
    return count;
}

int64_t keys_polled(struct keys *keys, int key)
{
    pthread_mutex_lock(&keys->lock);
    int64_t polled = keys->states[key].polled;
    pthread_mutex_unlock(&keys->lock);
    return polled;
}
