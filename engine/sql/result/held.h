/* An exchange file that is embedded in a message. Thread: the writer's. */
#pragma once

#include "engine/common/exchange/format.h"

/* The writer fails with -E2BIG beyond max bytes. */
int sql_held_begin(const struct xchg_column *columns, size_t n, size_t max,
                   struct xchg_writer **ret, struct err *err);
/* Finishes the file. *ret is malloc'd. */
int sql_held_base64(struct xchg_writer *w, char **ret, struct err *err);
