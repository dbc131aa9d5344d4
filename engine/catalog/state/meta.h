/* The catalog: a deterministic state machine over a log, read by everybody in the FE, changed by commands only.
 *
 * Thread: safe. Readers hold meta_rdlock() while they look at what the getters return and copy what they keep; they
 * must not block meanwhile. meta_submit() takes the write lock itself: never call it under the read lock.
 * Ownership: getters return borrowed pointers, valid until meta_rdunlock().
 * Durability: meta_submit() returns 0 only when the command is in the log of a majority of the FEs (frontends.h) and
 * applied. Refusals carry MySQL's errno (engine/common/sqlerr.h SQL_ERR is the encoding: 1007, 1008, 1050, 1051, 1049…). */
#ifndef ROOST_ENGINE_META_META_H
#define ROOST_ENGINE_META_META_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/catalog/state/command.h"
#include "engine/catalog/state/keys_type.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

enum {
	META_NAME_MAX = 256,
	META_LOCATION_MAX = 128,
	META_BUCKETS_MAX = 1024,
	META_REPLICAS_MAX = 8,
	META_COLUMNS_MAX = 4096,
	META_VIEW_MAX = 1024 * 1024, /* bytes of its query */
	META_TXN_PARTS_MAX = 1000,   /* inserts of one transaction */
	META_PARTITIONS_MAX = 100000
};

struct meta;

struct meta_column {
	char *name;
	char *type;     /* DuckDB's spelling: BIGINT, VARCHAR, DECIMAL(10,2)… */
	char *declared; /* the user's, for DESC and SHOW CREATE TABLE: varchar(20) */
	bool nullable;
	bool key;
	char *default_text; /* NULL: none */
	char *comment;      /* NULL: none */
	char *aggregate; /* of AGGREGATE KEY tables: SUM, MIN, MAX, REPLACE, REPLACE_IF_NOT_NULL; else NULL */
	json_t *generated; /* command.h's EXPRESSION, or NULL */
	json_t *past;      /* how pieces of older schemas have it (form.c); NULL: as it is now */
};

struct meta_marks {        /* how a file takes part in stored delete vectors (vectors.h) */
	uint64_t id;       /* the same in a data file and in its vectors; 0: it has none */
	uint64_t deleted;  /* the rows that this vector hides, or all vectors of this data file */
	uint64_t resolved; /* files with the same one share no key that their vectors leave; or 0 */
	uint32_t number;   /* never stored: of a data file in the row ids of one statement; or 0 */
	bool vector;       /* the file is a delete vector, and has no rows */
};

struct meta_rowset {
	char id[33];
	int64_t version;   /* the table version that made it visible */
	int64_t schema;    /* the table's when it was written */
	int64_t partition; /* 0: the table has none */
	uint64_t rows, bytes;
	uint64_t origin; /* origin.h */
	uint32_t crc;
	uint32_t order; /* identifies the sort key that its writer obeyed; 0: not known */
	bool deletes;   /* some of its keys are gone, not there */
	struct meta_marks marks;
};

struct meta_tablet {
	int64_t id;
	int bucket;
	int64_t replicas[META_REPLICAS_MAX]; /* node ids */
	size_t n_replicas;
	struct meta_rowset
		*rowsets; /* where a key counts once: by version, which says whose rows win */
	size_t n_rowsets;
};

enum { META_OBJECT_ROWS = 1000000 }; /* after about so many a writer begins the next */
struct meta_object {
	char *key, *etag;
	int64_t version, schema, partition;
	uint64_t rows, bytes, origin;
	uint64_t write; /* objects with the same one share no key; 0: not known */
	bool deletes;
	uint16_t bucket; /* 1 + the bucket of all its rows; 0: a mixed object (buckets.h) */
	uint32_t order;  /* as of a rowset */
	struct meta_marks marks;
};

enum meta_storage {
	META_LOCAL /* tablets on BEs */,
	META_BUCKET /* Parquet objects, scanned by CNs */
};

struct meta_partition {
	int64_t id;
	char *name; /* behind it what the partition holds: partition_values.c */
	uint32_t hash, packed;
};

struct meta_partitions {
	json_t *by; /* {columns:[name…], unit?, auto:bool, list:bool}: see command.h */
	struct meta_partition *v;
	size_t n;
	struct meta_partition_index *index;
};

#define META_MATERIALIZED \
	"roost.mv_query" /* the property that makes a table a materialized view: its query */

struct meta_table {
	int64_t id;
	char *db, *name, *comment;
	struct meta_column *columns;
	size_t n_columns;
	enum meta_keys_type keys_type;
	char **distribution; /* column names */
	size_t n_distribution;
	json_t *sort_key; /* [column name…]; empty: rows are stored in any order */
	int buckets, replication_num;
	enum meta_storage storage;
	int64_t version;      /* raised by each load; starts at 1 */
	int64_t changed;      /* the version of the last write that had read the table; 0: none */
	int64_t schema;       /* raised by each change of its columns; starts at 0 */
	int64_t definition;   /* raised by each DDL statement on it */
	int64_t schema_least; /* what was written under an older one cannot be added any more */
	json_t *alters;       /* the last of them, for SHOW ALTER TABLE: [{id, ts}…]; NULL: none */
	int64_t discarded_ts; /* ms; 0: it is there. Else nothing but what cares for stored rows sees it */
	int64_t discarded_db; /* the database that it went with; 0: alone */
	uint64_t rows, bytes;
	struct meta_tablet *tablets; /* META_LOCAL: one a bucket, in bucket order */
	size_t n_tablets;
	struct meta_object *objects; /* META_BUCKET */
	size_t n_objects;
	json_t *properties;
	json_t *policies;                   /* access/policy.h; NULL: none */
	struct meta_partitions *partitions; /* NULL: none */
	struct meta_view
		*view; /* NULL: a table; of a view only names, columns and comment mean something */
};
struct meta_view {
	char *query, *db; /* its text, and the database that was in use where it was written */
	int64_t mode;     /* SQL_MODE_… there */
	bool own_names; /* its columns are called as its query's: of others that this gives later nothing is seen */
	bool invoker; /* who reads it needs the rights for what it reads, too */
};

enum meta_role { META_BE, META_CN };

struct meta_node {
	int64_t id;
	enum meta_role role;
	char *host;
	int heartbeat_port;
	bool decommissioned;
	char location[META_LOCATION_MAX]; /* labels.location, "key:value"; or "" */
	int64_t warehouse;                /* of a compute node; 0: default_warehouse */
	int64_t added_ts;                 /* ms since 1970 */
	int64_t blacklisted_ts;           /* likewise; 0: it is not blacklisted */
};

struct meta_load { /* what became of a label */
	int64_t txn;
	char *db, *label, *user, *state /* FINISHED | CANCELLED */, *reason;
	bool generated; /* the client gave no label */
	int64_t table, ts, version;
	uint64_t rows, bytes;
};

/* Opens or founds the catalog in dir (fe/meta). */
int meta_open(const char *dir, struct meta **ret, struct err *err);
struct meta_config { /* of one that others may join, or that joins; copied */
	const char *dir, *host, *listen_address, *token_file, *version;
	int edit_log_port, http_port, query_port, rpc_port;
	int64_t start_ts;
	int64_t election_timeout_ms;                            /* 0: the minimum */
	int64_t label_keep_ms, labels_max, prepared_timeout_ms; /* 0: no limit */
	int level_hold; /* the feature level rises no higher; 0: no hold */
	const char *
		helper; /* "host:edit_log_port" of a member, for a disk that has no catalog yet; NULL: it is founded */
	bool (*stop)(void *arg); /* asked while a new member waits to be taken; may be NULL */
	void *arg;
};
int meta_open_as(const struct meta_config *config, struct meta **ret, struct err *err);
void meta_close(struct meta *m);

/* Submits one command; payload is stolen; *ret_result (may be NULL) is owned by the caller. */
int meta_submit(struct meta *m, enum meta_command command, json_t *payload, json_t **ret_result,
                struct err *err);

int64_t meta_cluster_id(const struct meta *m);
int64_t meta_last_applied(struct meta *m); /* ReplayedJournalId */
/* The last command that changed more than the rows of tables: while it and a table's version are the same, so is all that a
 * query of that table depends on. */
int64_t meta_ddl_index(struct meta *m);

void meta_rdlock(struct meta *m);
void meta_rdunlock(struct meta *m);
#define _cleanup_meta_rdunlock_ __attribute__((cleanup(meta_rdunlockp)))
static inline void meta_rdunlockp(struct meta **m)
{
	if (*m)
		meta_rdunlock(*m);
}

/* Under the read lock. Names of databases and tables are compared as they are (case-sensitive), as StarRocks does. */
bool meta_has_db(struct meta *m, const char *db);
int64_t meta_db_id(struct meta *m, const char *db); /* 0: there is none */
const struct meta_table *meta_table(struct meta *m, const char *db, const char *name);
const struct meta_table *meta_table_by_id(struct meta *m, int64_t id);
/* Of discarded tables, too. */
const struct meta_tablet *meta_tablet_by_id(struct meta *m, int64_t id,
                                            const struct meta_table **ret_table);
const struct meta_column *meta_table_column(const struct meta_table *t,
                                            const char *name); /* case folded */
/* How its pieces become rows where a key counts once: rpc.h's "merge" without seen; NULL: as they are. */
json_t *meta_table_merge(const struct meta_table *t);
/* indexed.c. A property of this name and an index's: {columns, using, comment} as text, "" when it is dropped. */
#define META_INDEX "roost.index."
json_t *meta_table_indexed(const struct meta_table *t); /* [column…] */
json_t *meta_table_order(const struct meta_table *t);   /* the same, of its ORDER BY */
/* Which rows of the partition a comparison may be true for. */
struct meta_condition {
	size_t column;    /* of by */
	const char *type; /* its DuckDB type */
	const char *unit; /* its date_trunc() is compared; NULL: itself */
	enum meta_compare { META_EQUAL, META_LESS, META_AT_MOST, META_MORE, META_AT_LEAST } op;
	const char *text; /* NULL: not known */
	bool source; /* the column is not what partitions, but what its expression is made of */
};
enum meta_rows { META_NO_ROW, META_SOME_ROWS /* or not known */, META_ALL_ROWS };
enum meta_rows meta_partition_judge(const struct meta_partitions *p, size_t partition,
                                    const struct meta_condition *c);
/* Places among them, p->n: there is none. The last takes what a written piece says, and adds a partition, without an id, for values
 * that none holds. */
size_t meta_partition_at(const struct meta_partitions *p, int64_t id);
size_t meta_partition_called(const struct meta_partitions *p, struct str name);
size_t meta_partition_holding(struct meta_partitions *p, const json_t *value);
/* [least, greatest] that the first column of an expression has had in the partition; NULL: not known. */
const json_t *meta_partition_bounds(const struct meta_partitions *p, size_t partition,
                                    size_t column);
enum { META_VALUE_MAX = 1024 };
bool meta_value_normal(const char *type, const char *text, char out[META_VALUE_MAX]);
/* {from?, to?}, texts, to not included; or {in:[[text or null…]…]}, a value of each column. New. */
json_t *meta_partition_values(const struct meta_partition *p);
bool meta_partition_unit(const char *unit); /* one that date_trunc() of a partition knows */
json_t *
meta_partitions_encode(const struct meta_partitions *p); /* {by, list:[{id, name, values}…]} */
/* Copy-on-write: share() adds a reference; own() must precede any change, and returns the new *p. Both pass NULL through. */
struct meta_partitions *meta_partitions_share(struct meta_partitions *p);
struct meta_partitions *meta_partitions_own(struct meta_partitions **p);
void meta_partitions_free(struct meta_partitions *p);
/* create_table's payload but for the replicas. */
json_t *meta_table_definition(const struct meta_table *t);
const struct meta_node *meta_node_by_id(struct meta *m, int64_t id);
const struct meta_node *meta_node_at(struct meta *m, enum meta_role role, const char *host,
                                     int heartbeat_port);
const struct meta_load *meta_load_by_label(struct meta *m, const char *db, const char *label);
const char *meta_password_hash(struct meta *m,
                               const char *user); /* NULL: no such user; "" : none asked */
const char *meta_variable(struct meta *m, const char *name);
/* form.c, without a lock: how pieces that were written under these schemas give the columns as they are now, as rpc.h's
 * "forms"; NULL when all are read as they are. past: of meta_column. */
struct meta_form {
	const char *name, *type;
	const json_t *past;
};
json_t *meta_forms(const struct meta_form *columns, size_t n, const int64_t *schemas,
                   size_t n_schemas);
/* Walks: call with *at = 0; NULL at the end. */
const char *meta_next_db(struct meta *m, size_t *at);
const struct meta_table *meta_next_table(struct meta *m, const char *db,
                                         size_t *at); /* db NULL: all */
const struct meta_table *meta_next_materialized(struct meta *m, size_t *at);
/* Discarded ones, too: for what cares for rows, not for tables. */
const struct meta_table *meta_next_stored(struct meta *m, size_t *at);
const struct meta_node *meta_next_node(struct meta *m, size_t *at);
const struct meta_load *meta_next_load(struct meta *m, size_t *at);
size_t meta_tablets_on(struct meta *m, int64_t node); /* TabletNum */

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct meta, meta_close)

#endif
