/* A bound query: what bind/ makes of a statement and plan/ splits into stages.
 *
 * Every reference to a column is [relation, column]: relation "__s<n>" is scan n, "__q<n>" a derived table, "__c<n>" a
 * common table expression; columns of derived tables are c0, c1… So equal meanings have equal trees whatever the
 * user's aliases were.
 * Thread: built by one, then read only. Ownership: a query owns its copies of the catalog. */
#ifndef ROOST_ENGINE_PLAN_QUERY_H
#define ROOST_ENGINE_PLAN_QUERY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/catalog/state/meta.h"
#include "engine/catalog/state/state.h"
#include "engine/common/types/types.h"
#include "lib/base/map.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"

struct plan_column {
	char *name, *type;
	json_t *past; /* as meta_column's */
	bool key;
	char *own; /* StarRocks' name of a type that DuckDB has no word for: json, bitmap, hll; types_marked() of one with JSON inside; else NULL */
	double distinct; /* of an external table: values at most; 0: not known */
	json_t *path;    /* rpc.h's PATH, of a column that plan_push_paths() has added; else NULL */
};

char *plan_own_type(const char *type, const char *declared); /* malloc'd */

struct plan_tablet {
	int64_t id;
	int64_t replicas[META_REPLICAS_MAX];
	size_t n_replicas;
	VEC(struct meta_rowset) rowsets;
	int64_t bytes;
	bool skipped; /* no scan needs a row of it */
};

struct plan_object {
	char *key, *etag;
	int64_t bytes, rows, schema, partition;
	bool deletes;
	json_t *lake; /* rpc.h's LAKE, or NULL */
	uint64_t origin, write;
	size_t bucket; /* 1 + the bucket of all its rows; 0: it is mixed */
	struct meta_marks marks;
	json_t *description; /* of an external table's file; unless NULL, it owns key, etag, lake and text */
	struct str text; /* rpc.h's OBJECT, or empty; only of a file without deletes */
};
void plan_object_release(struct plan_object *o);

struct plan_vector { /* a stored delete vector */
	uint64_t id;
	int64_t partition, bytes;
	char *name, *etag; /* etag: NULL for a rowset */
	uint32_t crc;
};

struct plan_table { /* a table as it was when the query was bound */
	int64_t id, version, schema;
	json_t *merge; /* rpc.h's, without seen: a key counts once and more than one piece may have it; NULL: read as it lies */
	int64_t *schemas; /* that its pieces were written under */
	size_t n_schemas;
	char *db, *name;
	enum meta_storage storage;
	struct plan_column *columns;
	size_t n_columns;
	struct plan_tablet *tablets;
	size_t n_tablets;
	struct plan_object *objects;
	size_t n_objects;
	size_t buckets;             /* that its objects are divided into; 0: they are not */
	struct plan_shards *shards; /* placement/shards.h, one allocation; NULL: placed by object */
	char **distribution;        /* columns by whose hash rows lie in tablets */
	size_t n_distribution;
	json_t *indexed; /* meta_table_indexed() */
	int64_t rows, bytes;
	size_t n_skipped;                   /* of the tablets */
	int64_t read_bytes;                 /* without tablets that are skipped */
	struct meta_partitions *partitions; /* or NULL */
	bool partial; /* it lacks the files of partitions that no scan reads; rows and bytes count them */
	struct meta_view *view; /* or NULL */
	json_t *s3;             /* rpc.h's S3 of its objects; NULL: the FE's own bucket */
	bool unique;            /* no two rows agree in all key columns */
	bool uncached;          /* datacache.enable is false */
	json_t *lake; /* of an external table: its input's, with all fields and what EXPLAIN is `told` */
	VEC(struct plan_vector) vectors; /* sorted; tablets and objects list only data files */
	bool derives;  /* of a key table: scans do not use its stored delete vectors */
	bool inverted; /* scans return only the rows that delete vectors hide */
	/* By partition column: another plan_row_digest() of its expression (bind/unfolded.h), or 0. */
	int64_t folded_digests[META_PARTITION_COLUMNS_MAX];
};
struct plan_table *plan_table_copy(const struct meta_table *t);
/* The part of a copy that loads change: version, size, partitions and files. */
void plan_table_add_files(struct plan_table *c, const struct meta_table *t);
void plan_table_drop_files(struct plan_table *t);
/* The delete vectors of a data file: their number, and the first. */
size_t plan_vectors_of(const struct plan_table *t, const struct meta_marks *marks,
                       int64_t partition, const struct plan_vector **ret);
void plan_add_vector_names(const struct plan_table *t, const struct meta_marks *marks,
                           int64_t partition, json_t *names);
/* "": no such column. */
const char *plan_column_type(const struct plan_table *t, const char *column);
json_t *plan_column_path(const struct plan_table *t, const char *column); /* borrowed, or NULL */
/* [id of a rowset or key of an object…], of the data files and their delete vectors. */
json_t *plan_file_names(const struct plan_table *t);
void plan_keep_named(struct plan_table *t, const json_t *names); /* {name: true} */
void plan_table_free(struct plan_table *t);

struct plan_scan { /* one reference to a base table */
	char name[24];
	struct plan_table *table; /* borrowed from the query */
	bool *used;               /* by column: whether anything reads it */
	json_t *filters;          /* conjuncts that need this scan alone and may run in it */
	/* Conditions that are used only for pruning. Rows that fail one do not affect the result. */
	json_t *conditions;
	/* True if no row of the scan affects the result, so that all its files are pruned. */
	bool empty;
	char *note; /* The text that EXPLAIN shows about the scan's pruning, or NULL. */
	int64_t *
		remaining; /* ids of the partitions that pruning leaves, sorted; only if n_pruned */
	size_t n_pruned;
	json_t *keys;    /* by distribution column: the texts that rows may have there; NULL: any */
	json_t *needles; /* rpc.h's, of an indexed column; NULL: none */
	const json_t *parameters; /* of a run of a cached plan: their texts, borrowed; else NULL */
};

struct plan_query {
	json_t *node; /* SELECT_NODE, SET_OPERATION_NODE… */
	struct plan_table **tables;
	size_t n_tables;
	struct plan_table *target; /* among them: the one whose files a write replaces; or NULL */
	struct plan_scan *scans;
	size_t n_scans;
	char **names; /* of the result's columns, as the user sees them */
	size_t n_names;
	struct types_type *types; /* of the same, in StarRocks' terms */
	int level; /* the feature level that kernels.h lowers it for; 0: it stays as it is bound */
	json_t *warnings;       /* [message…], or NULL */
	size_t n_advice;        /* how many of them hold for all values, and so can be cached */
	bool may_wrap;          /* after an overflow, it would run again with other arithmetic */
	bool has_narrow_column; /* BIND_WIDENS_CASTS or a later flag would change a type */
	/* normalize_query() sets the next five fields. */
	bool merged; /* A derived table or CTE was merged into its reader. */
	/* Merging may have moved a condition that can fail ahead of a filter. */
	bool may_fail_early;
	bool holds_rows;         /* No row may be sent before the query has succeeded. */
	json_t *unmerged;        /* The tree before merging, which has the same scans, or NULL. */
	json_t *marks;           /* Copies of the parameters as they were bound, or NULL. */
	unsigned disabled_rules; /* A mask of enum plan_rule (rules.h). */
	struct map *texts;       /* of those that hold others, each to itself */
	json_t *folded; /* while it is bound: the expressions that literals have replaced, or NULL */
};
struct plan_query *plan_query_new(void);
void plan_query_free(struct plan_query *q);
/* table: of q->tables. */
struct plan_scan *plan_query_scan(struct plan_query *q, struct plan_table *table);
/* The scan of that name; NULL: another relation. */
struct plan_scan *plan_query_find(const struct plan_query *q, const char *relation);
/* prune/partition.c: plan_prune_by() narrows `remaining` by one more condition. plan_is_pruned() returns true if a partition's files are
 * pruned. */
void plan_prune_by(struct plan_scan *s, const json_t *condition);
bool plan_is_pruned(const struct plan_scan *s, int64_t partition);
/* Whether a condition is surely true for each row of that partition. */
bool plan_holds_for(const struct plan_scan *s, const json_t *condition, int64_t partition);
enum meta_rows *plan_judge_partitions(const struct plan_scan *s,
                                      const json_t *condition); /* for each; malloc'd */
/* A copy that names the scan's columns alone, which are added to `of`; and a number that equal ones have in common. */
json_t *plan_row_expression(const struct plan_scan *s, const json_t *node, json_t *of);
int64_t plan_row_digest(const struct plan_scan *s, const json_t *node);
/* Whether an expression with that digest gives the values of this partition column. */
bool plan_is_partition_digest(const struct plan_table *t, size_t column, int64_t digest);
/* Whether it is what partitions, or the first column of that, or the date_trunc() of either. */
bool plan_partition_column(const struct plan_scan *s, const json_t *node,
                           struct meta_condition *ret);
/* Returns the malloc'd partition counts, such as "2/12", or NULL if the table has no partitions. */
char *plan_pruned_text(const struct plan_scan *s);
/* The text of a constant that a column may be compared with, whatever it is cast to; NULL: it is none. */
const char *plan_constant_text(const json_t *node);
/* The same in a condition of this scan, where it may be a parameter. */
const char *plan_scan_constant(const struct plan_scan *s, const json_t *node);
/* prune/bucket.c: plan_find_keys() fills `keys` from the conjuncts that hold for each row of the scan. Once that is done for all scans,
 * plan_skip_tablets() marks tablets as skipped. */
void plan_find_keys(struct plan_scan *s, const json_t *conjuncts); /* and needles */
void plan_skip_tablets(struct plan_query *q);
/* For each bucket of a shared-data table, whether the scan needs it; malloc'd. NULL: it needs all. */
bool *plan_wanted_buckets(const struct plan_scan *s);
/* For each tablet of t, whether a scan needs it; malloc'd. */
bool *plan_wanted_tablets(const struct plan_query *q, const struct plan_table *t);
/* Returns the malloc'd tablet counts, such as "1/6", or NULL if no tablet is skipped. */
char *plan_skipped_text(const struct plan_table *t);
/* Whether it is the only text of its value in a column of that type, so that its hash is known. */
bool plan_key_text(const char *type, struct str text);
/* [[name of a scan, conjuncts that hold for each row that it must give]…] */
json_t *plan_scan_conjuncts(const struct plan_query *q);
/* Sets `used` for the columns that a tree refers to. */
void plan_mark_used(struct plan_query *q, json_t *tree);
/* Whether it is deterministic and reads only that scan's row. */
bool plan_is_scan_filter(const char *scan, json_t *conjunct);
/* Fills `used`, `filters`, `conditions`, `remaining` and `keys` of all scans from the tree, and marks skipped tablets. */
void plan_query_collect(struct plan_query *q);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct plan_table, plan_table_free)
DEFINE_CLEANUP(struct plan_query, plan_query_free)

/* plan_name_json() of each column of q's result, in the query node that gives it. */
void plan_show_json(const struct plan_query *q, json_t *node);

#endif
