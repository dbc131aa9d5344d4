/* The spill limit of a running executor. Thread: any. */
#ifndef ROOST_ENGINE_EXEC_SPILL_H
#define ROOST_ENGINE_EXEC_SPILL_H

#include "engine/common/exec/exec.h"

/* Lets its spill files grow by `more` bytes, up to temp_limit. A change of less than `slack` bytes may be ignored. */
void exec_limit_spill(struct exec *e, int64_t more, int64_t slack);

#endif
