/* Tests alone: the program whose children they start.
 *
 * Thread: one, before any child is started. */
#ifndef ROOST_ENGINE_EXEC_PROGRAM_TEST_H
#define ROOST_ENGINE_EXEC_PROGRAM_TEST_H

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/mem.h"

/* The program as shipped: build/roost-duck, six folders above this test. */
static inline void exec_name_program(void)
{
	char self[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
	if (n <= 0)
		return;
	self[n] = '\0';
	for (int i = 0; i < 7; i++) {
		char *slash = strrchr(self, '/');
		if (slash)
			*slash = '\0';
	}
	autofree char *path = xasprintf("%s/roost-duck", self);
	(void)setenv("ROOST_DUCK", path, 0);
}

#endif
