/* The threads of this process, from /proc. Thread: safe. */
#ifndef ROOST_ENGINE_COMMON_EXEC_THREADS_H
#define ROOST_ENGINE_COMMON_EXEC_THREADS_H

#include <jansson.h>

json_t *exec_threads(void); /* [{tid, name, state, idle, cpu_ms, user_ms, cpus}…] */

#endif
