/* The container of the FE's plan cache and result cache. It returns only entries whose dependencies hold.
 *
 * A key has one entry for each combination of the answers that vary, such as the date and a user's entitlements. As with HTTP's Vary,
 * the key then leads to the questions, and their answers lead to the entry. The least recently used entries are evicted.
 * Thread: safe. An entry does not change once it is stored. A NULL store holds nothing. */
#pragma once

#include <stdatomic.h>

#include "engine/sql/plancache/dependencies.h"
#include "lib/base/mem.h"

struct sql_entry;
struct sql_entry_type {
	size_t size;
	/* This optional callback frees the type's own members. */
	void (*clear)(struct sql_entry *e);
	/* Notes have no dependencies, and get a further quarter of the capacity so that they evict only each other. */
	bool is_note;
};

struct sql_entry { /* This header is the first member of each entry type. */
	const struct sql_entry_type *type;
	atomic_int users;
	struct sql_dependencies dependencies;
	int64_t made_ms;
};
/* Returns a zeroed entry with one user. The dependencies are copied, and are NULL if the key alone determines the entry. */
void *sql_entry_new(const struct sql_entry_type *type, const struct sql_dependencies *dependencies);
void sql_entry_drop(struct sql_entry *e); /* e may be NULL. */
DEFINE_CLEANUP(struct sql_entry, sql_entry_drop)

struct sql_store;
/* Creates a store of `units` units of `unit` bytes. An entry occupies whole units. With max_age_ms 0, entries do not expire. */
struct sql_store *sql_store_new(size_t units, size_t unit, int64_t max_age_ms);
void sql_store_free(struct sql_store *s);
DEFINE_CLEANUP(struct sql_store, sql_store_free)
size_t sql_store_bytes(struct sql_store *s);

/* The caller becomes a user of the entry. The resolver runs without a lock, and may use the store. */
void *sql_store_get(struct sql_store *s, const char *key, const struct sql_entry_type *type,
                    struct sql_resolver resolver);
/* Takes over the caller's use of e. bytes: the size of the type's own members. */
void sql_store_put(struct sql_store *s, const char *key, struct sql_entry *e, size_t bytes);
/* Returns whether an earlier call had the same key and variant. Entries of statements that never recur would displace useful ones. */
bool sql_store_recurs(struct sql_store *s, const char *key,
                      const struct sql_dependencies *dependencies);
/* Returns whether sql_store_recurs() has recorded the key without dependencies. It records nothing. */
bool sql_store_has_seen(struct sql_store *s, const char *key);

/* An entry of plain bytes, which are followed by a zero. */
struct sql_blob {
	struct sql_entry entry;
	struct str bytes;
};
struct sql_blob *sql_blob_get(struct sql_store *s, const char *key, struct sql_resolver resolver);
void sql_blob_put(struct sql_store *s, const char *key, struct str bytes,
                  const struct sql_dependencies *dependencies);
void sql_blob_drop(struct sql_blob *b);
DEFINE_CLEANUP(struct sql_blob, sql_blob_drop)
