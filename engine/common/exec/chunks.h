/* Lists of objects in chunks, which a worker receives, parses and validates once.
 *
 * The planner ends a chunk after about every EXEC_CHUNK_FILES objects, chosen by their keys. So an append or another filter leaves
 * most chunks as they were. A chunk's ID is a digest of its text, which includes each object's deletes. Credentials are not part of it.
 *
 * A worker's answer to a task with objects has chunk_cache: how many bytes of text it caches. From then on, an input (rpc.h) may have
 * chunks:[CHUNK…] in place of its objects. CHUNK is {id, bytes, objects:[OBJECT…]}, or just the ID of one that the worker has had.
 * A worker that lacks it rejects the task with EXEC_E_CHUNK before it starts; one before 0.4.2 rejects it for having no objects. */
#ifndef ROOST_ENGINE_COMMON_EXEC_CHUNKS_H
#define ROOST_ENGINE_COMMON_EXEC_CHUNKS_H

#include "lib/base/mem.h"
#include "lib/data/json.h"

#define EXEC_CHUNKS "chunks"
#define EXEC_CHUNK_CACHE "chunk_cache"
#define EXEC_E_CHUNK "unknown_chunk"

enum {
	EXEC_CHUNK_FILES = 16,
	EXEC_CHUNK_END = '\n', /* before a comma in a plan's text of objects */
	EXEC_CHUNK_ID_LEN = 32,
	EXEC_CHUNK_IDLE_MS = 30 * 60 * 1000,
};

/* The malloc'd cache key of an input's chunks, of which the caller replaces the first EXEC_CHUNK_ID_LEN bytes by an ID. The rest is
 * what else identifies an object in the data cache, so that catalogs share nothing. */
static inline char *exec_chunk_key(const json_t *input)
{
	return xasprintf("%*s%s\n%s\n%s", EXEC_CHUNK_ID_LEN, "", data_text(input, "kind"),
	                 data_text(input, "lake.owner"), data_text(input, "s3.endpoint"));
}

#endif
