#include "lib/base/trim.h"

#include <malloc.h>
#include <pthread.h>

#include "lib/base/mem.h"

int mallctl(const char *name, void *old, size_t *old_len, void *fresh, size_t fresh_len)
	__attribute__((weak));
void *mallocx(size_t size, int flags) __attribute__((weak));

static int apart_flags; /* The flags that select the separate arena, or 0 if there is none. */

static void create_arena(void)
{
	enum { ZERO = 0x40, NO_THREAD_CACHE = 0x100, ARENA_SHIFT = 20 }; /* jemalloc's MALLOCX_… */
	unsigned arena = 0;
	size_t len = sizeof(arena);
	if (mallctl && mallocx && mallctl("arenas.create", &arena, &len, NULL, 0) == 0)
		apart_flags = ZERO | NO_THREAD_CACHE | (int)((arena + 1) << ARENA_SHIFT);
}

void *mem_calloc_apart(size_t n, size_t size)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	size_t bytes = 0;
	(void)pthread_once(&once, create_arena);
	void *p = apart_flags && !__builtin_mul_overflow(n, size, &bytes) && bytes
	                  ? mallocx(bytes, apart_flags)
	                  : NULL;
	return p ? p : xcalloc(n, size);
}

void mem_trim(void)
{
	if (mallctl)
		(void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096: all arenas */
	else
		(void)malloc_trim(0);
}
