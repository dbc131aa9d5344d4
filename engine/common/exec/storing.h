/* Whether a task writes its output to object storage. The coordinator sets the terms, and the worker applies them. Thread: any. */
#ifndef ROOST_ENGINE_EXEC_STORING_H
#define ROOST_ENGINE_EXEC_STORING_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

/* The terms are the "bucket" of rpc.h. With worth:{ms, bytes_per_ms, until_ms}, a task that ends before until_ms stores its output only
 * if it has taken longer than ms and the transfer together. */
bool exec_is_worth_storing(const json_t *terms, int64_t took_ms, int64_t bytes);

#endif
