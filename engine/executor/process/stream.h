/* The executor's side of engine/common/exec/stream.h. DuckDB's C API cannot register a file system, so roost-duck replaces pread().
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_EXECUTOR_PROCESS_STREAM_H
#define ROOST_ENGINE_EXECUTOR_PROCESS_STREAM_H

#include <stdatomic.h>
#include <sys/types.h>

#include <jansson.h>

/* NULL if the request has no stream. Both arguments are borrowed. */
struct duck_stream *duck_stream_open(const json_t *request, const atomic_bool *cancelled);
void duck_stream_close(struct duck_stream *s); /* after the task's last statement */

/* pread() for any file; a stub gives the bytes of its object, or EIO. */
ssize_t duck_stream_pread(int fd, void *to, size_t len, off_t at);

#endif
