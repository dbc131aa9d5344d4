#include "engine/scheduler/admit/wait.h"

#include <string.h>

#include "lib/base/mem.h"

#define X(id, name) name,
static const char *const names[] = { ADMIT_WAIT_LIST(X) };
#undef X

const char *admit_wait_name(enum admit_wait wait)
{
	return names[wait];
}

enum admit_wait admit_wait_named(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (strcmp(names[i], name) == 0)
			return (enum admit_wait)i;
	return ADMIT_WAIT_NONE;
}
