/* What the files of the room share. */
#ifndef ROOST_ENGINE_LAKE_LAKE_PRIV_H
#define ROOST_ENGINE_LAKE_LAKE_PRIV_H

#include <errno.h>
#include <stdatomic.h>

#include "engine/common/formats/avro.h"
#include "engine/common/formats/field.h"
#include "engine/catalog/lake/lake.h"
#include "lib/data/json.h"

enum { LAKE_DATA, LAKE_POSITIONS, LAKE_EQUALITY };

struct lake_entry { /* of a manifest: a file that is part of the table */
	int64_t content, sequence /* -1: the manifest's */, rows, bytes;
	/* The snapshot that added the file. Without has_snapshot, the manifest's snapshot applies. */
	int64_t snapshot;
	bool has_snapshot;
	struct str path, format;
	struct avro_value partition, equality;
	struct str referenced; /* the one data file that these deletes apply to, or empty */
	int64_t offset;        /* of a deletion vector in its file */
};

struct lake_limits {
	size_t index_bytes;       /* The cache size for manifests. */
	size_t other_bytes;       /* The cache size for tables, manifest lists and listings. */
	size_t description_bytes; /* The cache size for descriptions (descriptions.h). */
	size_t files;             /* The maximum number of files in a query. */
};
struct lake_limits lake_limits_for(int64_t memory);
struct lake *lake_new_with(struct lake_limits limits);
const struct lake_limits *lake_limits(const struct lake *l);

/* == cache.c: read only once it is put ======================================================================== */
struct lake_item {
	atomic_uint users;
	int64_t serial;
	/* The load and expiry times. A reload of an unchanged Iceberg table renews them. */
	_Atomic int64_t made_ms, until_ms;
	/* When the last request for a table was sent. Its response serves all statements that began earlier. */
	_Atomic int64_t sent_us;
	_Atomic int64_t loaded_ms; /* The time of the last request that was not just a probe. */
	_Atomic uint64_t digest;   /* The state of the metastore's probe(). */
	json_t *properties;        /* The catalog's properties, for an Iceberg table or a view. */
	int64_t previous;          /* of a refreshed table: the serial that it replaced */
	/* For a table, the value of lake_name.changed when it was loaded. */
	_Atomic int64_t changed;
	_Atomic int64_t asked_ms; /* when a query last needed it */
	atomic_size_t requests;   /* of a table: about what its listings have cost */
	atomic_bool refreshing;
	json_t *job; /* that made a Hive listing */
	json_t *json;
	json_t *_Atomic fields; /* The FIELDs of an Iceberg table's current schema. */
	/* The index of a manifest: */
	struct avro *avro; /* The manifest's Avro types, and its rows if it was read whole. */
	VEC(struct lake_entry) entries;
	/* The Avro row of each entry, if the manifest was read whole. */
	VEC(struct avro_value) rows;
	struct buf texts; /* The entries' strings, unless the manifest was read whole. */
	struct lake_metrics *metrics;
	struct lake_descriptions *_Atomic descriptions;
	char *key;
	/* The size that the cache has counted, or 0 if the item is not cached. */
	atomic_size_t counted;
};
struct lake_item *lake_item_new(json_t *json /* stolen */);
void lake_item_drop(struct lake_item *i);
DEFINE_CLEANUP(struct lake_item, lake_item_drop)
struct lake_item *lake_cache(struct lake *l, const char *key);
void lake_keep(struct lake *l, const char *key, struct lake_item *i /* NULL: none */);
/* Gives a manifest its key. lake_cache() then finds it while anybody uses it, even if the cache has no room. */
void lake_share_index(struct lake_item *manifest, const char *key);
size_t lake_index_bytes(const struct lake_item *manifest);
/* Caches a manifest that has a key, or counts its growth. Unless it `evicts` others, it stays only if there is room. */
void lake_keep_index(struct lake *l, struct lake_item *manifest, bool evicts);
void lake_evict(struct lake *l, const char *key); /* of an item that is still valid */
/* Waits until no other thread is fetching the key, so that concurrent misses share one fetch. Look into the cache again after it. */
int lake_claim(struct lake *l, const char *key, struct metastore *m);
enum { LAKE_UNCLAIMED = 1 };
/* Claims the key if it is free. Otherwise waits a while for that, and returns LAKE_UNCLAIMED. */
int lake_try_claim(struct lake *l, const char *key, struct metastore *m);
bool lake_is_claimed(struct lake *l, const char *key);
void lake_release(struct lake *l, const char *key);
int64_t lake_removals(struct lake *l);
/* Expires the entries of an Iceberg table under other names: those of resource links and of other catalogs. */
void lake_expire_aliases(struct lake *l, const struct lake_item *table);
/* lake_keep(), unless the key no longer has `old`. */
void lake_replace(struct lake *l, const char *key, const struct lake_item *old,
                  struct lake_item *i);
/* Copies of the jobs of the table's listings that queries have needed since then. Evicts the listings of its previous version. */
json_t *lake_recent_jobs(struct lake *l, const struct lake_item *table, int64_t since_ms);
/* Runs it on a thread that lake_free() waits for. False: too many are running. */
bool lake_background(struct lake *l, void (*run)(void *arg), void *arg);
bool lake_is_closing(void *lake);

/* == refresh.c =============================================================================================== */
int64_t lake_fresh_ms(const struct metastore *m);
/* The time for which an Iceberg table or a view is cached. It is 0 unless the catalog sets an interval. */
int64_t lake_interval_ms(const struct metastore *m);
#define LAKE_INTERVAL "iceberg_table_cache_refresh_interval_sec"
/* Whether queries may still use the expired table `old`; if so, its refresh has begun or waits for a thread. */
bool lake_refresh_later(const struct lake_table *t, const char *key, struct lake_item *old);
/* Refreshes an Iceberg table that is about to expire, so that no query waits for that. */
void lake_refresh_early(const struct lake_table *t, const char *key, struct lake_item *old);

/* == load.c ================================================================================================== */
int lake_load(struct metastore *m, const char *db, const char *name, json_t **ret);
/* Loads t's TABLE again. Its metadata may be shared with other threads, and must not be changed. */
int lake_load_again(const struct lake_table *t, json_t **ret);
/* Loads the table into t->item. An unchanged Iceberg table reuses `old`, which may be NULL. */
int lake_load_item(struct lake_table *t, const char *db, const char *name, struct lake_item *old);
void lake_take_keys(const struct lake_table *t); /* that the catalog lends for it */
/* Enables write credentials; every write calls this function first. It also ensures that the statement reads no older snapshot of the table
 * under another name. */
int lake_take_write_keys(const struct lake_table *t);
/* Sets t->item to the table, from the cache if that is fresh enough for the statement. */
int lake_get_table(struct lake_table *t, const struct lake_name *name);
/* Records that `id`, an earlier version or a metadata table, is current for as long as `table` is. */
void lake_link(struct lake *l, int64_t id, int64_t table);
/* Adds the TABLE's likely cause to an -EACCES. */
int lake_explain_denial(struct metastore *m, const json_t *table, int rc);

/* == lake.c ================================================================================================== */
/* lake_get_all() returns for each job the item cached under its "key", or else builds it with make(), in parallel. A job with "once"
 * bypasses the cache, and a manifest is cached only if there is room. */
typedef VEC(struct lake_item *) lake_items;
typedef int (*lake_maker)(struct metastore *m, const json_t *job, struct lake_item *to);
int lake_get_all(const struct lake_table *t, const json_t *jobs, lake_maker make, lake_items *ret);
void lake_items_clear(lake_items *all);
#define _cleanup_lake_items_ __attribute__((cleanup(lake_items_clear)))
/* Sets the error for a query that exceeds the file limit. */
int lake_refuse_files(const struct lake_table *t);
/* {key, bytes, rows, etag, lake:{bucket}}, appended; *ret_lake is borrowed. */
int lake_add_object(const struct lake_table *t, struct str path, int64_t bytes, int64_t rows,
                    const char *etag, json_t *objects, json_t **ret_lake);

/* == test.c ================================================================================================== */
struct lake_range {
	struct datum low, high;
	bool nulls, values; /* may be there */
};
bool lake_may_pass(const struct lake_test *t, bool (*leaf)(const struct lake_test *leaf, void *arg),
                   void *arg);
/* r: of the column's values, or with `through` of what a transform made of them. */
bool lake_overlaps(const struct lake_test *leaf, const struct datum_transform *through,
                   const struct lake_range *r);

/* == view.c ================================================================================================== */
int lake_view_open(struct lake_table *t);

/* == Hive ==================================================================================================== */
/* Returns a property of the table or of the storage's SerDe. The result's p is NULL if neither has it. */
struct str lake_hive_option(const struct lake_table *t, const json_t *storage, const char *name);
/* rpc.h's FORMAT; *ret stays NULL for Parquet. */
int lake_hive_format(const struct lake_table *t, const json_t *storage, json_t **ret);
/* Returns whether a partition may pass the test. `values` has an item for each partition column: a value, a range [low, high], or false or
 * nothing for any value. */
bool lake_hive_may_pass(const struct lake_table *t, const struct lake_test *test,
                        const json_t *values);
/* Conditions for a metastore, each weaker than the one before; the last is "". */
json_t *lake_hive_filters(const struct lake_table *t, const struct lake_test *test);
/* Appends the PARTITIONs of Athena's partition projection that may pass. */
int lake_hive_project(const struct lake_table *t, const struct lake_test *test, json_t *list);
/* Returns the listings of t's version, and adds a cache key to each job. `jobs` is [{name, location | common | root | of}…]. */
int lake_hive_list(const struct lake_table *t, json_t *jobs, lake_items *ret);
int lake_hive_open(struct lake_table *t);
int lake_hive_files(struct lake_table *t, const struct lake_wanted *wanted, struct lake_files *ret);

/* == Iceberg ================================================================================================= */
int lake_iceberg_load(struct metastore *m, json_t *table);
int lake_iceberg_open(struct lake_table *t, const struct lake_name *name);
int lake_iceberg_files(struct lake_table *t, const struct lake_wanted *wanted,
                       struct lake_files *ret);
int lake_inspect(struct lake_table *t, const char *what);
/* Returns the schema's FIELDs as a new array, or NULL. */
json_t *lake_schema_fields(const json_t *metadata, const json_t *schema);
/* The member of list ("schemas") whose key is the metadata's `current`. */
json_t *lake_current(const json_t *metadata, const char *list, const char *key,
                     const char *current);
const json_t *lake_spec(const struct lake_table *t, int64_t id);
json_t *lake_any_field(const struct lake_table *t,
                       int64_t id); /* also a dropped column; new, or NULL */

/* Rows of a manifest list, as avro_json() gives them. */
#define LIST_PATH "500"
#define LIST_BYTES "501"
#define LIST_SPEC "502"
#define LIST_SNAPSHOT "503"
#define LIST_ADDED "504"
#define LIST_EXISTING "505"
#define LIST_PARTITIONS "507"
#define LIST_HAS_NULL "509"
#define LIST_LOWER "510"
#define LIST_UPPER "511"
#define LIST_ADDED_ROWS "512"
#define LIST_SEQUENCE "515"
#define LIST_LEAST_SEQUENCE "516"
#define LIST_CONTENT "517"
int lake_manifest_list(const struct lake_table *t, const json_t *snapshot, json_t **ret);
int lake_manifests(const struct lake_table *t, const json_t *listed, lake_items *ret);
/* Reads manifests with their Avro rows, and does not cache them. */
int lake_whole_manifests(const struct lake_table *t, const json_t *listed, lake_items *ret);
/* files: [{path, bytes (-1: a manifest list)}…], which are read from storage and not cached. optional: a missing file is empty. */
int lake_read_once(const struct lake_table *t, const json_t *files, bool optional, lake_items *ret);
int lake_manifest_read(struct str file, bool whole, struct lake_item *to, struct err *err);
/* Entries of a manifest, as avro_write() takes them. A new one has the table's current partition spec. */
enum lake_status { LAKE_EXISTING, LAKE_ADDED, LAKE_DELETED };
json_t *lake_entry_new(const struct lake_table *t, int64_t snapshot, const char *bucket,
                       const json_t *object);
json_t *lake_entry_copy(const struct lake_table *t, const json_t *listed,
                        const struct lake_item *whole, size_t at,
                        int64_t deleted_by /* a snapshot, or 0 */);
/* Builds the entry of a position delete file, which applies to one data file in the spec. */
json_t *lake_delete_entry_new(const struct lake_table *t, int64_t snapshot, const json_t *spec,
                              const struct lake_entry *data, const char *bucket,
                              const json_t *object);
/* All entries of a manifest have the same partition spec, and are all data files or all delete files. */
struct lake_manifest_kind {
	int64_t spec;
	bool deletes;
};
struct lake_manifest_kind lake_manifest_kind_of(const json_t *listed);
int lake_manifest_write(const struct lake_table *t, int64_t snapshot,
                        struct lake_manifest_kind kind, const json_t *entries, json_t **ret_listed);
/* The path of an object that a worker has written. */
json_t *lake_object_path(const struct lake_table *t, const char *bucket, const json_t *object);

/* iceberg_order.c. Builds the fields of a sort order by these columns of the schema. */
int lake_sort_fields(const json_t *schema, const json_t *names, json_t **ret, struct err *err);

/* Validates the name of a new or renamed table. */
int lake_check_name(const char *table, struct err *err);
/* Marks a table's directory before a rename, so that later tables of the old name do not use it. */
int lake_reserve_location(const struct lake_table *t);

/* iceberg_commit.c */
enum { LAKE_COMMIT_TRIES = 20 };
/* Loads t's TABLE again. -ESTALE: it is another table now; *ret is then set too. */
int lake_reload(const struct lake_table *t, json_t **ret);
/* Does the same with a new deadline, and replaces *table. *ret_view is t with the metadata and current snapshot of *table. */
int lake_reload_view(const struct lake_table *t, json_t **table, struct lake_table *ret_view);
int64_t lake_commit_time(const json_t *metadata); /* after the last commit, whatever the clocks */
/* Replaces the list by a longer copy, and returns that. */
json_t *lake_add_to(json_t *metadata, const char *list, json_t *item /* stolen */);
/* Returns a CHANGE (metastore.h) that requires only that the table is the same. The following functions add to it. */
json_t *lake_request_new(const json_t *metadata);
void lake_request_require(json_t *change, const char *type, const char *key, json_t *value);
void lake_request_require_ref(json_t *change, const char *ref,
                              json_t *snapshot_id /* NULL: absent */);
void lake_request_update(json_t *change, json_t *update /* stolen */);
/* The CHANGE that makes the last snapshot of `next` the head of the main branch. */
json_t *lake_request_of_snapshot(const json_t *next);
/* Commits next, a copy of the TABLE's metadata with that CHANGE. -EFBIG: it would be too large to read. */
int lake_publish(const struct lake_table *t, const json_t *table, json_t *next,
                 json_t *change /* stolen */, int64_t now);
bool lake_commit_is_refused(int rc); /* nothing was committed, and a retry cannot help */
void lake_commit_pause(unsigned attempt);

/* iceberg_purge.c. The metadata file, current or in its log, that may have been copied from another table; borrowed, or NULL. */
const char *lake_copied_file(struct metastore *m, const char *current, const json_t *metadata);
/* t has the metadata after the expiry of these snapshots. Adds to *ret_files. */
int lake_purge(const struct lake_table *t, const json_t *before, const json_t *expired,
               size_t *ret_files);

/* iceberg_rewrite.c: the manifests that a new snapshot takes over from its parent. */
struct lake_totals {
	int64_t files, rows, bytes;
};
struct lake_rewrite {
	const struct lake_table *t;
	int64_t snapshot, sequence;
	const json_t *metadata;  /* The table's latest metadata, which has the parent. */
	const json_t *replacing; /* the new objects of an overwrite, or NULL */
	const json_t *named;     /* The partitions that it replaces (named_partition.h), or NULL. */
	/* The data and delete files to remove, as {path: true}, or NULL. Their partition specs must be writable. */
	const json_t *removed;
	struct lake_totals
		gone[LAKE_EQUALITY + 1]; /* The totals of the removed files, by content. */
};
int lake_rewrite(struct lake_rewrite *r, const json_t *parent, json_t *list /* appended to */);
/* Rewrites the parent's manifests for a snapshot that removes all files. */
int lake_rewrite_as_empty(struct lake_rewrite *r, const json_t *parent, json_t *list);
const char *lake_property(const struct lake_table *t, const char *name); /* "": absent */
int64_t lake_number(const struct lake_table *t, const char *name,
                    int64_t absent /* also if it is not positive */);
const json_t *lake_default_spec(const struct lake_table *t);
/* Returns whether Roost knows all transforms of the spec, and so can write its manifests. */
bool lake_spec_is_writable(const struct lake_table *t, int64_t id);
int lake_manifest_list_write(const struct lake_table *t, const json_t *list,
                             json_t **ret); /* *ret has LIST_PATH */
struct datum lake_datum(struct types_type type, struct avro_value v);
/* {name: text or null}: equal for equal partitions. */
json_t *lake_partition(const struct lake_table *t, const json_t *spec, struct avro_value values);
struct datum_transform lake_transform(const struct lake_table *t, const json_t *of_spec);

#endif
