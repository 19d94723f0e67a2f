/* When returning free heap memory to the kernel is worth its pause. */
#ifndef BASE_MEM_TRIM_H
#define BASE_MEM_TRIM_H

#include <stdbool.h>

/* Has the sum of all allocations (mem.h) fallen from its peak by a sixteenth, and by at least
 * 4 MiB? Then a new peak begins. It takes no lock, unlike mallinfo() and malloc_trim(). */
bool mem_take_trim_request(void);

#endif
