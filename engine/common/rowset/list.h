/* The rowsets of a tablet in a task's input: a JSON array of rpc.h's ROWSET, or one packed string.
 *
 * A table with daily partitions has thousands, and a JSON object for each took longer than scanning them.
 * Packed: for each segment, its id without the common prefix, then ",crc,bytes,partition,schema,deletes;" in hexadecimal.
 * ",deleted,write,number,vector" precede the semicolon if any of them is set. Older workers reject such a list.
 * Thread: pure functions. */
#ifndef ROOST_ENGINE_ROWSET_LIST_H
#define ROOST_ENGINE_ROWSET_LIST_H

#include "engine/common/rowset.h"
#include "engine/common/rpc.h"
#include "lib/data/json.h"

struct rowset_ref {
	char id[RPC_ID_LEN + 1];
	bool deletes;
	uint32_t crc;
	int64_t bytes, partition, schema;
	int64_t deleted, write, number;
	bool vector; /* of the last data file before it */
};

void rowset_pack(const struct rowset_ref *r, struct buf *out); /* a segment */
json_t *rowset_json(const struct rowset_ref *r);
size_t rowset_count(const json_t *list);
/* *at starts at 0. False at the end, or at a malformed entry of a packed list: then *at is short of its length.
 * The caller has validated an array. */
bool rowset_next(const json_t *list, size_t *at, struct rowset_ref *ret);

#endif
