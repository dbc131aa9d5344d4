/* Outputs that are read while they are written.
 *
 * Until it is finished, the file of xchg_writer_new_held() has a header without rows, and blocks are only appended. Thread: one owner. */
#ifndef ROOST_ENGINE_COMMON_EXCHANGE_GROWING_H
#define ROOST_ENGINE_COMMON_EXCHANGE_GROWING_H

#include "engine/common/exchange/block.h"

/* The output of a task that may need another attempt has this suffix until it is finished, so that none of its rows is sent early. */
#define XCHG_WITHHELD ".withheld"

/* An output's checksum is the sum of these, of all its blocks. */
static inline uint32_t xchg_frame_checksum(const uint8_t head[XCHG_FRAME_HEAD])
{
	return (uint32_t)xchg_get_le(head + XCHG_FRAME_HEAD - 4, 4);
}
uint32_t xchg_writer_checksum(const struct xchg_writer *w); /* of xchg_writer_block()'s */

struct xchg_producer {
	int (*next)(void *arg, struct xchg_block *ret, struct err *err);
	void (*release)(void *arg);
	void *arg;
};
/* A reader that has only columns and next blocks. It takes the columns over. */
struct xchg_reader *xchg_reader_of(struct xchg_producer producer, struct xchg_column *columns,
                                   size_t n);

#endif
