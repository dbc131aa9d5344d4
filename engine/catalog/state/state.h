/* The catalog's state and the functions that change it: shared by the files of engine/catalog only.
 *
 * Thread: the owner's lock (struct meta): write lock for what changes, read lock for what looks.
 * Rule of every apply: check all of the payload first, then change; a refusal leaves the state as it was. */
#ifndef ROOST_ENGINE_META_STATE_H
#define ROOST_ENGINE_META_STATE_H

#include "engine/catalog/state/meta.h"
#include "engine/catalog/state/files/retired.h"
#include "engine/catalog/state/access/workload.h"
#include "engine/common/sqlerr.h"
#include "lib/base/buf.h"
#include "lib/base/map.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"

enum {
	META_STATE_VERSION = 21,  /* of snapshots: docs/design/storage.md lists them */
	META_LOADS_MAX = 20000,   /* the load history; older labels are in old_labels */
	META_FIRST_ID = 10001,    /* as StarRocks: ids look like ids */
	META_PIECES_MAX = 200000, /* that a commit adds, and as many that it removes */
	META_PIECES_MAX_11 = 100000,
	META_PARTITIONS_MAX_11 = 4096, /* up to format 11 */
	META_PARTITION_COLUMNS_MAX = 8,
};

struct meta_db {
	int64_t id;
	char *name;
};

struct meta_stored_group {
	struct meta_group is;
	json_t *classifiers;
	bool stored; /* false: built in, and as it came */
};

struct meta_state {
	int64_t command_version; /* "v" of the command being applied; not stored */
	int level;               /* level.h; stored as the snapshot's version */
	bool resealed; /* a snapshot is due, because the files still hold the old secrets; not stored */
	int64_t cluster_id; /* 0: not founded */
	int64_t applied;    /* index of the last command */
	int64_t next_id, next_txn;
	VEC(struct meta_db) dbs;         /* sorted by name */
	VEC(struct meta_table *) tables; /* sorted by id */
	struct map *table_names;         /* "db\001name" -> struct meta_table (borrowed) */
	VEC(struct meta_node) nodes;     /* sorted by id */
	VEC(struct meta_load *) loads;   /* oldest first */
	struct map *labels;              /* "db\001label" -> the last load of it (borrowed) */
	VEC(char *) users;               /* name, hash, name, hash …; sorted by name */
	struct map *variables;           /* name -> char * */
	struct map *accounts;            /* "user\001name", "role\001name" -> struct meta_account */
	VEC(struct meta_stored_group) groups;
	VEC(struct meta_warehouse) warehouses; /* without default_warehouse */
	json_t *definitions;                   /* by kind, by name (external.h) */
	json_t *transactions;                  /* open ones, by id (open_txn.h) */
	json_t *old_labels;                    /* "db/label" -> commit time; oldest first */
	meta_retired_list retired[2];          /* by enum meta_storage */
	struct meta_journal *journal; /* files.h; set during a command if a read view needs it */
	json_t *quorum;               /* the last command of that name; NULL: one FE, always */
};

void meta_state_init(struct meta_state *s);
void meta_state_free(struct meta_state *s);

struct meta_db *meta_state_db(struct meta_state *s, const char *name);
void meta_state_add_db(struct meta_state *s, int64_t id, const char *name);
struct meta_table *meta_state_table(struct meta_state *s, const char *db, const char *name);
struct meta_table *meta_state_table_by_id(struct meta_state *s,
                                          int64_t id); /* discarded ones, too */
void meta_state_add_table(struct meta_state *s, struct meta_table *t /* taken over */);
void meta_state_drop_table(struct meta_state *s, struct meta_table *t);
void meta_state_drop_db(struct meta_state *s, const char *name); /* without its tables */
/* Takes a table's name away and keeps the rest; db: the id of its database when that goes, else 0. And back: the name must be free. */
void meta_state_hide_table(struct meta_state *s, struct meta_table *t, int64_t ts, int64_t db);
void meta_state_show_table(struct meta_state *s, struct meta_table *t);
/* The name must be free. */
void meta_state_rename_table(struct meta_state *s, struct meta_table *t, const char *name);
struct meta_tablet *meta_state_tablet(struct meta_state *s, int64_t id, struct meta_table **ret);
struct meta_node *meta_state_node(struct meta_state *s, int64_t id);
struct meta_node *meta_state_node_at(struct meta_state *s, enum meta_role role, const char *host,
                                     int heartbeat_port);
struct meta_load *meta_state_load(struct meta_state *s, const char *db, const char *label);
struct meta_load *meta_state_load_by_txn(struct meta_state *s, int64_t txn);
void meta_state_add_load(struct meta_state *s, struct meta_load *l /* taken over */);
const char *meta_state_user(const struct meta_state *s, const char *name);
void meta_state_set_user(struct meta_state *s, const char *name, const char *hash);
void meta_state_drop_user(struct meta_state *s, const char *name);
bool meta_is_hash(const char *hash); /* "" or "*" and 40 hexadecimal digits */

/* apply/apply_privileges.c, access/privileges.c */
struct meta_account *meta_state_account(const struct meta_state *s, const char *name, bool is_role);
bool meta_state_has_role(const struct meta_state *s, const struct meta_account *a,
                         const char *role);
void meta_account_free(void *account);
/* What was granted on a thing goes with it, or is granted on what took its place. */
void meta_grants_forget_table(struct meta_state *s, int64_t id);
void meta_grants_forget_name(struct meta_state *s, enum meta_on on, int64_t db /* or 0 */,
                             const char *name);
void meta_grants_forget_db(struct meta_state *s, int64_t id);
void meta_grants_move(struct meta_state *s, int64_t from, int64_t to);
void meta_accounts_encode(const struct meta_state *s, struct buf *out);
int meta_account_decode(struct meta_state *s, const json_t *j, struct err *err);

/* apply_group.c, apply_warehouse.c, classifier.c */
void meta_groups_init(struct meta_state *s);
json_t *meta_group_encode(const struct meta_stored_group *g);
int meta_group_decode(struct meta_state *s, const json_t *j, struct err *err);
int meta_classifier_check(json_t *classifier /* without an id */, struct err *err);
int meta_workload_name(const json_t *p, char ret[META_WORKLOAD_NAME], struct err *err);
/* Its id, or the error. */
int64_t meta_state_warehouse(const struct meta_state *s, const char *name, struct err *err);
int meta_warehouse_decode(struct meta_state *s, const json_t *j, struct err *err);

/* external.c. A grant in an external catalog has that one's id as its db, and this name: NULL of all its databases. */
char *meta_external_grant_name(const struct meta_state *s, const char *db,
                               const char *name /* NULL: all its tables, or itself */);
/* Returns false for a JDBC catalog, in which t$x is a table of its own. */
bool meta_has_metadata_tables(const struct meta_state *s, const char *db);
int64_t meta_state_catalog(const struct meta_state *s, const char *db); /* -1: there is none */
json_t *meta_state_definitions(const struct meta_state *s, const char *kind /* NULL: all */);
int meta_definition_decode(struct meta_state *s, const json_t *j, struct err *err);
/* Drops the functions and policies of a database that cannot be recovered. */
void meta_definitions_forget_db(struct meta_state *s, int64_t db);

void meta_table_free(struct meta_table *t);
void meta_load_free(struct meta_load *l);
DEFINE_CLEANUP(struct meta_table, meta_table_free)
DEFINE_CLEANUP(struct meta_load, meta_load_free)

/* The definition of a table (columns, keys, buckets, …; not id, tablets, data) from create_table's payload, all
 * checked: SQL_ERR(1064) or a better one names the field. And back, for the snapshot. */
int meta_table_decode(const json_t *p, struct meta_table **ret, struct err *err);
json_t *meta_table_encode(const struct meta_table *t);
int meta_stored_decode(const json_t *j, int64_t last_id, struct meta_table **ret,
                       struct err *err); /* stored.h */
/* The table, not a view, that a payload's db and name mean: 1049, 1051, 1347. */
int meta_find_table(struct meta_state *s, const json_t *p, struct meta_table **ret,
                    struct err *err);
/* What drop_table's payload means; *ret NULL: nothing, which if_exists allows. */
int meta_find_dropped(struct meta_state *s, const json_t *p, struct meta_table **ret,
                      struct err *err);
/* partition.c. The definition of create_table's "partitions" into t, which has its columns. */
int meta_partitions_decode(const json_t *from, struct meta_table *t, struct err *err);
/* One more, {name, values}: 1517 for a name that is there, 1064 for values that another has. */
int meta_partition_add(const struct meta_table *t, struct meta_partitions *p, const json_t *from,
                       int64_t id, struct err *err);
int meta_partitions_fit(const struct meta_state *s, const struct meta_table *t, size_t n,
                        struct err *err);
/* A piece names its partition by id, or by the values of a new one: whether all can be accepted, and the id for one. */
int meta_partitions_check(const struct meta_state *s, const struct meta_table *t,
                          const json_t *data_files, struct err *err);
int64_t meta_partition_of(struct meta_state *s, struct meta_table *t, const json_t *value);
/* Widens its bounds by those of a piece; forgets them, when its rows are gone. */
void meta_partition_widen(struct meta_table *t, int64_t id, const json_t *bounds);
void meta_partition_emptied(struct meta_partitions *p, int64_t id);
/* An EXPRESSION over columns that are stored as they come. */
int meta_expression_check(const struct meta_table *t, const json_t *expression, struct err *err);
json_t *meta_partition_encode(const struct meta_partition *p);
/* One that is whole, unless anything is wrong with it: then it stays the caller's. types: of the table's partition columns. */
bool meta_partition_put(const char *const *types, struct meta_partitions *p,
                        struct meta_partition made);
size_t meta_partition_types(const struct meta_table *t,
                            const char *ret[META_PARTITION_COLUMNS_MAX]);
/* partition_text.c, for a table's line of a snapshot. What is between the brackets of its list of partitions; rest: the line without
 * it. Nothing: it has none. */
struct str meta_partitions_cut(struct str line, struct buf *rest);
int meta_partitions_read(struct str list, struct meta_table *t, struct err *err);
/* The line, of a table without a partition, with all of them. */
void meta_partitions_fill(const struct meta_partitions *p, struct str line, struct buf *out);
/* partition/partition_compare.c. */
bool meta_value_is_integer(const char *type);
int meta_value_compare(const char *type, const char *a, const char *b);
void meta_value_truncate(const char *unit, char text[META_VALUE_MAX]);
/* partition_values.c. */
struct meta_partition meta_partition_make(int64_t id, const char *name, const json_t *values);
struct meta_partition meta_partition_pack(int64_t id, struct str name, struct str packed);
void meta_partition_pack_text(struct str text /* p NULL: absent */, struct buf *out);
struct meta_partition meta_partition_copy(const struct meta_partition *p);
uint32_t meta_partition_hash(struct str name); /* letters of either case are the same */
/* Where its values begin and end, each read by meta_partition_next(): tuples of so many columns, 0: the two ends of a range. */
const char *meta_partition_packed(const struct meta_partition *p, size_t *ret_columns,
                                  const char **ret_end);
const char *meta_partition_next(const char **at); /* NULL: absent */
void meta_partition_pack_tuple(const json_t *tuple, struct buf *out);
/* [id…] into out; distinct, at least min. */
int meta_replicas_decode(const json_t *p, size_t min, int64_t out[META_REPLICAS_MAX], size_t *ret_n,
                         struct err *err);
/* Reads one rowset or object as rpc.h has it (the version is the caller's). */
int meta_rowset_decode(const json_t *p, struct meta_rowset *ret, struct err *err);
int meta_object_decode(const json_t *p, struct meta_object *ret, struct err *err);
/* A string of 1 to META_NAME_MAX - 1 bytes without control characters; NULL and err otherwise. */
const char *meta_name(const json_t *p, const char *field, struct err *err);
/* An integer within the range, or err. */
int meta_int(const json_t *p, const char *field, int64_t min, int64_t max, int64_t *ret,
             struct err *err);

#define X(NAME, name)                                                                     \
	int meta_apply_##name(struct meta_state *s, const json_t *p, json_t **ret_result, \
	                      struct err *err);
META_COMMANDS(X)
#undef X

const char *meta_command_name(enum meta_command command);

/* One command as the log has it: {"c":name,"p":payload}. A refusal is an SQL_ERR code; -EBADMSG is a record that no
 * version of this program wrote. */
int meta_apply(struct meta_state *s, const json_t *command, json_t **ret_result, struct err *err);
int meta_apply_record(struct meta_state *s, struct str bytes, struct err *err);

/* The state as lines of JSON: one object a line, so that no size of catalog passes a limit of the parser. */
void meta_snapshot_encode(const struct meta_state *s, struct buf *out);
int meta_snapshot_decode(struct str bytes, struct meta_state *s, struct err *err);

#endif
