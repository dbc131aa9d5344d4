/* The same run of partitions of many files as one file, block by block as they are stored: a combining task of a shuffle. */
#ifndef ROOST_ENGINE_EXCHANGE_COMBINE_H
#define ROOST_ENGINE_EXCHANGE_COMBINE_H

#include "engine/common/exchange/format.h"

struct xchg_run {
	int fd;
	uint32_t first; /* which of its partitions is `from` */
};
/* Partitions [from, to) of `partitions` get rows. The caller finishes the writer. */
int xchg_combine(const struct xchg_run *runs, size_t n, uint32_t from, uint32_t to,
                 uint32_t partitions, int fd, struct xchg_writer **ret, struct err *err);

#endif
