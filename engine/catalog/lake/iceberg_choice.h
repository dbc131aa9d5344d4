/* The entries of a snapshot's manifests that may pass a test: the pruning of "Scan Planning" in the specification.
 *
 * Manifests are loaded in batches, and stay in the cache while it has room. They evict others only after a choice that succeeded and whose
 * manifests fit the cache. Thread: one. Ownership: a choice pins its manifests. */
#ifndef ROOST_ENGINE_LAKE_ICEBERG_CHOICE_H
#define ROOST_ENGINE_LAKE_ICEBERG_CHOICE_H

#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/lake/metrics.h"

enum { LAKE_DELETE_FILES_MAX = 1000 * 1000 };

struct lake_chosen {
	const json_t *listed;
	struct lake_item *manifest;
	VEC(uint32_t) entries;
};

struct lake_choice {
	/* The caller sets the next four fields. */
	const struct lake_table *table;
	const struct lake_test *test;
	size_t enough; /* The choice may stop after this many data files; 0 means no limit. */
	bool *prunes;  /* The `prunes` array of struct lake_files, or NULL. */

	VEC(struct lake_chosen) manifests; /* The chosen manifests, with delete manifests first. */
	size_t n_data, n_deletes;
	int64_t all; /* The number of data files before pruning. */
	bool partial;
	json_t *list;
	size_t bytes; /* The total size of the loaded manifests. */
	bool complete;
};
int lake_choose(struct lake_choice *c);
void lake_choice_release(struct lake_choice *c);

struct lake_column {
	int64_t id;
	struct types_type type;
	bool nanos;
};
struct lake_column lake_column_of(const json_t *field);
struct datum lake_bound(const struct lake_column *c, struct str bytes);

struct lake_part { /* a field of a partition spec */
	int64_t source;
	struct datum_transform transform;
	struct lake_range range;
};
struct lake_parts {
	const json_t *spec;
	VEC(struct lake_part) of;
};
/* Switches to a manifest's partition spec, and returns whether the spec has changed. */
bool lake_parts_enter(struct lake_parts *p, const struct lake_table *t, const json_t *listed);
/* Sets the ranges to the partition values of a file. */
void lake_parts_read(struct lake_parts *p, const struct lake_entry *e);
void lake_parts_release(struct lake_parts *p);

#endif
