/* Compaction of an Iceberg table. Each batch of data files is read with its deletes applied, and replaced in one snapshot.
 *
 * The new files keep the sequence number of the snapshot that was read, so later equality deletes apply to them. The snapshot also loses
 * the delete files that no longer apply to any data file. Thread: the statement's. Errors: as in lake.h. */
#pragma once

#include "engine/catalog/lake/change.h"

/* The table property that turns on background compaction and snapshot expiry. */
#define LAKE_MAINTENANCE "roost.maintenance.enabled"
bool lake_is_maintained(const struct lake_table *t);

struct lake_compaction_options {
	int64_t small_bytes, batch_bytes; /* 0 means the default. */
	bool rewrites_all;
	/* A background run waits for several files, and skips a large file with few deletes. */
	bool is_background;
};
struct lake_compaction_totals {
	int64_t rewritten, added, deletes; /* The numbers of files. */
};

struct lake_compaction;
struct lake_compaction *lake_compaction_new(struct lake_compaction_options options);
void lake_compaction_free(struct lake_compaction *c); /* c may be NULL. */
DEFINE_CLEANUP(struct lake_compaction, lake_compaction_free)
struct lake_compaction_totals lake_compaction_totals(const struct lake_compaction *c);

/* Builds the OUTPUT (rpc.h). Fails with -ENOTSUP if Roost cannot rewrite the table exactly. */
int lake_compaction_output(struct lake_table *t, json_t **ret);
/* Limits the compaction to the partitions of these data files, {path: true}. */
int lake_compaction_limit(struct lake_compaction *c, const struct lake_table *t,
                          const json_t *paths);

enum { LAKE_COMPACTED = 2 };
/* Chooses the next batch, and sets t->only to its data files. A batch without any only removes delete files.
 * Returns LAKE_COMPACTED if nothing is left. Files that were committed after the first batch began wait for the next compaction. */
int lake_compaction_choose(struct lake_compaction *c, struct lake_table *t);
/* Replaces the batch with the objects. The outcomes are those of lake_change_commit(). */
int lake_compaction_commit(struct lake_compaction *c, const struct lake_table *t,
                           const json_t *output, const json_t *objects);
