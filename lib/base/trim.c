#include "lib/base/trim.h"

#include <malloc.h>

int mallctl(const char *name, void *old, size_t *old_len, void *fresh, size_t fresh_len)
	__attribute__((weak));

void mem_trim(void)
{
	if (mallctl)
		(void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096: all arenas */
	else
		(void)malloc_trim(0);
}
