/* Memory for tables of many megabytes that are looked at here and there.
 *
 * It comes in large pages where the system has them: most of such a look is else the search for the
 * page. What is not touched takes no memory, as a rule. */
#ifndef BASE_PAGES_H
#define BASE_PAGES_H

#include "base/base.h"

enum { PAGES_PART = 2 << 20 };

/* `size` zeroed bytes, more than 0. Ends the process when there is no memory, like base/mem.h. */
void *pages_map(size_t size);

/* Gives them back with the same size; or in parts, from the first byte on, of which all but the
 * last are PAGES_PART. */
void pages_unmap(void *ptr, size_t size);

#endif
