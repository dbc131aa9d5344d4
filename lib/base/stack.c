#include "lib/base/stack.h"

#include <pthread.h>
#include <stdint.h>

/* Stacks grow downward on all supported platforms. Their size includes thread-local storage, which lies above the first frame. */
static uintptr_t middle_of_stack(uintptr_t here)
{
	pthread_attr_t attr;
	void *lowest = NULL;
	size_t size = 0;
	if (pthread_getattr_np(pthread_self(), &attr) != 0) /* the main thread, without /proc */
		return here - STACK_STATEMENT_BYTES / 2;
	(void)pthread_attr_getstack(&attr, &lowest, &size);
	(void)pthread_attr_destroy(&attr);
	return (uintptr_t)lowest + (here - (uintptr_t)lowest) / 2;
}

bool stack_is_low(void)
{
	static _Thread_local uintptr_t limit;
	uintptr_t here = (uintptr_t)__builtin_frame_address(0);
	if (!limit)
		limit = middle_of_stack(here);
	return here < limit;
}
