/* Makes memory that we manage ourselves visible to AddressSanitizer. Other builds are unaffected.
 *
 * An allocator poisons the bytes that it has not handed out, so that any access to them is
 * reported. Poisoned memory may be freed. */
#ifndef BASE_SANITIZER_H
#define BASE_SANITIZER_H

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZER_IS_ON 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANITIZER_IS_ON 1
#endif
#endif

#ifdef SANITIZER_IS_ON
#include <sanitizer/asan_interface.h>
#define SANITIZER_POISON(at, size) __asan_poison_memory_region(at, size)
#define SANITIZER_UNPOISON(at, size) __asan_unpoison_memory_region(at, size)
#else
#define SANITIZER_IS_ON 0
#define SANITIZER_POISON(at, size) ((void)(at), (void)(size))
#define SANITIZER_UNPOISON(at, size) ((void)(at), (void)(size))
#endif

#endif
