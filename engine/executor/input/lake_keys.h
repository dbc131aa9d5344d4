/* Finds the rows of Parquet files that have one of a few keys, in time that is proportional to the keys.
 *
 * The keys are those of new equality delete files. A much larger data file gets an index from a key's hash to its rows, which takes 4.5 bytes
 * for each row in the block cache. Only the rows that the index names are read, and their keys are compared exactly. NULL equals NULL.
 * Thread: open keys are read-only. Limits: DUCK_KEYS_FILES_MAX files with DUCK_KEYS_MAX rows in all. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LAKE_KEYS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LAKE_KEYS_H

#include <stdatomic.h>

#include <jansson.h>

#include "engine/executor/scan/cache.h"

enum { DUCK_KEYS_FILES_MAX = 256, DUCK_KEYS_MAX = 1 << 18 };

/* Reads the keys of delete files. `fields` are the compared FIELDs, and must outlive the result. Returns NULL if a limit is exceeded, or
 * if a file cannot be read or needs a conversion. */
struct duck_keys *duck_keys_open(const json_t *fields, const char *const *paths, size_t n);
void duck_keys_close(struct duck_keys *k);
DEFINE_CLEANUP(struct duck_keys, duck_keys_close)

struct duck_keyed_file {
	struct scan_file *file;
	const json_t *fields; /* The file's FIELDs. */
};
/* Returns whether the file stores its keys as the delete files do, which the next two functions require. */
bool duck_keys_suit(const struct duck_keys *k, struct duck_keyed_file f);
/* Starts the first download that a search of the file needs. */
void duck_keys_announce(const struct duck_keys *k, struct duck_keyed_file f);

struct duck_key_search {
	/* This callback gets each matching row, and the index of the last delete file that has its key. */
	void (*found)(void *arg, uint64_t position, size_t newest);
	void *arg;
	/* The row count of all searched files, which decides how much is cached. */
	uint64_t all_rows;
	const atomic_bool *cancelled;
	uint64_t hashed; /* Each search adds the number of rows whose keys it has read. */
};
int duck_keys_search(const struct duck_keys *k, struct duck_keyed_file f, struct duck_key_search *s,
                     struct err *err);

#endif
