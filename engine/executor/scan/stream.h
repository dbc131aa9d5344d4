/* The executor's side of engine/common/exec/stream.h; stream.c also implements object.h.
 *
 * DuckDB's C API cannot register a file system, so roost-duck replaces pread(). DuckDB's threads do not know their task, so a read
 * may be served by any running task that has the object.
 * Thread: safe. A stream is opened and closed by its task's thread. */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_STREAM_H
#define ROOST_ENGINE_EXECUTOR_SCAN_STREAM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

/* NULL if the request has no stream. Without stream.dir, only cached blocks can be read. Both arguments are borrowed. */
struct scan_stream *scan_stream_open(const json_t *request, const atomic_bool *cancelled);
void scan_stream_close(struct scan_stream *s); /* after the task's last statement */

/* pread() for any file; a stub gives the bytes of its object, or EIO. */
ssize_t scan_stream_pread(int fd, void *to, size_t len, off_t at);

/* Hands a complete file to the worker, and returns its number for the answer. Waits while the worker is behind.
 * `cancelled` identifies the task, and `directory` is a part of an unloaded file's key.
 * SCAN_STREAM_KEPT: that has no stream for uploads. */
enum { SCAN_STREAM_KEPT = 1 };
int scan_stream_upload(const atomic_bool *cancelled, const char *path, struct str directory,
                       int64_t *ret, struct err *err);

#endif
