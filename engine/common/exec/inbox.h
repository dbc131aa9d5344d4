/* Memory that a worker shares with its executors, for the exchange parts that it fetches from peers.
 *
 * It is one sparse memory file for the process. Executors inherit it read-only, because their sandbox lets them open no such file.
 * Among the files of an exchange input (request.h), such a part is {inbox: at, bytes}.
 * Thread: any; a part is written by one thread. */
#ifndef ROOST_ENGINE_EXEC_INBOX_H
#define ROOST_ENGINE_EXEC_INBOX_H

#include "engine/common/exchange/format.h"

enum { EXEC_INBOX_FD = 4, EXEC_INBOX_PART_BYTES = 1 << 30 };

struct exec_inbox_part { /* zero: empty */
	int64_t at, bytes;
};

/* What an executor gets as EXEC_INBOX_FD; negative if this system has no inbox. */
int exec_inbox_fd(void);
/* False, and nothing is added: all parts together would exceed `capacity` bytes, or there is no inbox. */
bool exec_inbox_add(struct exec_inbox_part *p, const void *data, size_t len, int64_t capacity);
/* Writes the part to a new file, and returns that file's descriptor. */
int exec_inbox_save(const struct exec_inbox_part *p, const char *path, struct err *err);
void exec_inbox_free(struct exec_inbox_part *p);
/* In the worker or one of its executors. p is borrowed until the reader is freed. */
int exec_inbox_open(const struct exec_inbox_part *p, struct xchg_reader **ret, struct err *err);

#endif
