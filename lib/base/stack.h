/* The one check against stack overflow, for every recursion whose depth a client chooses.
 *
 * A recursion stops at half of the stack. The other half is for what it calls, and for unchecked walks of the tree that it built,
 * such as copying and freeing. Thread: safe. */
#ifndef ROOST_BASE_STACK_H
#define ROOST_BASE_STACK_H

#include <stdbool.h>

#include "lib/base/sanitizer.h"

/* For threads that parse, plan or run statements. Below 2 MiB, so that a stack never becomes a huge page. */
enum { STACK_STATEMENT_BYTES = (SANITIZER_ADDRESS ? 8 : 2) * 1024 * 1024 - 64 * 1024 };

bool stack_is_low(void);

#endif
