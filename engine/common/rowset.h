/* A rowset's id encodes its file format, so the catalog, backups and replication need no field for it.
 *
 * Thread: pure functions. */
#ifndef ROOST_ENGINE_ROWSET_H
#define ROOST_ENGINE_ROWSET_H

#include <stdbool.h>
#include <string.h>

/* Ids of older rowsets, which are DuckDB files, are random: one in 2^56 would begin like this. 72 random bits follow. */
#define RPC_SEGMENT_ID "5e65e65e65e612"

static inline bool rpc_is_segment(const char *rowset_id)
{
	return strncmp(rowset_id, RPC_SEGMENT_ID, sizeof(RPC_SEGMENT_ID) - 1) == 0;
}

static inline void rpc_mark_segment(char *rowset_id)
{
	for (size_t i = 0; i < sizeof(RPC_SEGMENT_ID) - 1; i++)
		rowset_id[i] = RPC_SEGMENT_ID[i];
}

#endif
