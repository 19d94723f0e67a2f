/* The life of a delta, and what all replay functions need of it; the replay is in replay.c. */
#include "metadata/image/delta.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/mem.h"
#include "metadata/image/private.h"

static struct metadata_delta *delta_new(const struct metadata_image *take_base,
                                        struct metadata_image *take_image)
{
    struct metadata_delta *delta = MEM_NEW(struct metadata_delta);
    delta->base = take_base;
    delta->image = take_image;
    delta->is_kafka = take_image->is_kafka;
    delta->now.timestamp_ms = -1;
    delta->now.cause = metadata_cause_of(METADATA_EVENT_UNKNOWN, -1);
    return delta;
}

struct metadata_delta *metadata_delta_begin(const struct metadata_image *base)
{
    return delta_new(metadata_image_ref(base), metadata_image_copy(base));
}

struct metadata_delta *metadata_delta_begin_in_place(struct metadata_image *image)
{
    ASSERT(!ref_shared(&image->refs));
    return delta_new(NULL, metadata_image_ref(image));
}

struct metadata_recent *metadata_recent(struct metadata_delta *delta)
{
    if (delta->recent == NULL) {
        delta->recent = MEM_NEW(struct metadata_recent);
    }
    return delta->recent;
}

void metadata_recent_forget(struct metadata_delta *delta)
{
    mem_free(delta->recent);
    delta->recent = NULL;
}

void metadata_delta_drop(struct metadata_delta *delta)
{
    if (delta != NULL) {
        metadata_image_unref(delta->base);
        metadata_image_unref(delta->image);
        metadata_recent_forget(delta);
        mem_free(delta);
    }
}

struct metadata_image *metadata_delta_finish(struct metadata_delta *delta)
{
    ASSERT(!delta->failed);
    struct metadata_image *image = metadata_image_ref(delta->image);
    metadata_delta_drop(delta);
    return image;
}

const struct metadata_image *metadata_delta_image(const struct metadata_delta *delta)
{
    return delta->image;
}

const char *metadata_delta_error(const struct metadata_delta *delta)
{
    return delta->error;
}

enum err metadata_delta_fail(struct metadata_delta *delta, enum err err, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(delta->error, sizeof delta->error, fmt, args);
    va_end(args);
    delta->failed = true;
    return err;
}

void metadata_delta_batch(struct metadata_delta *delta, int64_t timestamp_ms,
                          const struct metadata_cause *cause)
{
    delta->now = (struct metadata_since){timestamp_ms, *cause};
}

void metadata_delta_advance(struct metadata_delta *delta, int64_t offset, int32_t epoch,
                            int64_t timestamp_ms)
{
    struct metadata_image *image = delta->image;
    ASSERT(offset >= image->offset);
    ASSERT(epoch >= image->epoch);
    image->offset = offset;
    image->epoch = epoch;
    image->timestamp_ms = max_i64(image->timestamp_ms, timestamp_ms);
}
