/* Whether AddressSanitizer is on, and its marks for memory that an allocator of our own hands out. Thread: safe. */
#ifndef ROOST_BASE_SANITIZER_H
#define ROOST_BASE_SANITIZER_H

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZER_ADDRESS 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANITIZER_ADDRESS 1
#endif
#endif

#ifdef SANITIZER_ADDRESS
#include <sanitizer/asan_interface.h>
#define SANITIZER_FORBID(p, size) __asan_poison_memory_region(p, size)
#define SANITIZER_ALLOW(p, size) __asan_unpoison_memory_region(p, size)
#else
#define SANITIZER_ADDRESS 0
#define SANITIZER_FORBID(p, size) ((void)0)
#define SANITIZER_ALLOW(p, size) ((void)0)
#endif

#endif
