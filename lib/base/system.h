/* What base/ asks of the operating system. A file of its own, so that a simulated system
 * (tests/sim/net) can take its place at link time. Not for pure code. */
#ifndef BASE_SYSTEM_H
#define BASE_SYSTEM_H

#include "base/base.h"

/* Bytes from the operating system's generator. */
void system_random(void *out, size_t len);

/* Milliseconds since 1970, for those who have no loop to ask (net_wall_ms()). */
int64_t system_wall_ms(void);

/* Milliseconds on a clock that nobody sets, for the same. */
int64_t system_now_ms(void);

/* The CPU time that the calling thread has used. */
int64_t system_thread_cpu_us(void);

/* The number of this process, for people. */
int system_process_id(void);

/* How many cores the process can keep busy: by its affinity mask and its cgroup's CPU quota. */
int system_cores(void);

/* The memory limit of the process's cgroup; INT64_MAX if it has none. */
int64_t system_memory_limit_bytes(void);

/* Returns the whole pages within the range to the kernel. Their contents are lost. */
void system_drop_pages(uint8_t *bytes, size_t len);

/* From now on the calling thread gets little CPU time while others want it. */
void system_lower_thread_priority(void);

/* What others in its network call this machine, as far as it knows. May ask a name server. */
enum { SYSTEM_HOST_BYTES = 256 };
void system_host_name(char out[SYSTEM_HOST_BYTES]);

#endif
