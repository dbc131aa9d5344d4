/* CREATE TABLE: columns, keys, distribution, properties.
 *
 * Thread: plain values. Ownership: the struct owns everything in it. */
#ifndef ROOST_ENGINE_GRAMMAR_CREATE_TABLE_H
#define ROOST_ENGINE_GRAMMAR_CREATE_TABLE_H

#include <jansson.h>

#include "engine/catalog/state/keys_type.h"
#include "engine/parser/dialect/syntax.h"
#include "lib/base/vec.h"

enum { SQL_TYPE_MAX = 1000 };
struct sql_type_name {
	char type[SQL_TYPE_MAX];     /* DuckDB's spelling */
	char declared[SQL_TYPE_MAX]; /* as DESC shows it */
	bool can_be_key;
	bool is_text; /* a default key ends with it */
};
/* At the type's first word. Known types that are not built are error 1235. */
int sql_parse_type(struct sql_parser *p, struct sql_type_name *ret);
/* The same for ARRAY<…>, MAP<…, …> and STRUCT<…>, level of them deep; 1: it is none of these. */
int sql_parse_nested_type(struct sql_parser *p, int level, struct sql_type_name *ret);
bool sql_nested_type_of(const char *duck, struct sql_type_name *ret);
/* The other way: the first that has DuckDB's type; false: none has. */
bool sql_type_of(const char *duck, struct sql_type_name *ret);

/* The widest type of its kind, for a DECIMAL with the function SUM; false for anything else. */
bool sql_type_of_sum(const char *aggregate, const char *duck, struct sql_type_name *ret);

/* [DEFAULT] CHARSET or COLLATE with its name; false: there is none. */
bool sql_accept_charset(struct sql_parser *p);
/* Tables with unique keys mark deleted rows in a hidden column, whose name they cannot use. */
int sql_check_reserved(enum meta_keys_type keys_type, const char *column, struct err *err);

struct sql_column_def {
	char *name, *default_text /* the value, without quotes; NULL: none */,
		*comment /* NULL: none */;
	struct sql_type_name type;
	struct str generated; /* p NULL: it is not */
	bool nullable;
	bool names_null, names_default; /* the definition specifies these */
	bool key;                       /* said so at the column */
	const char *aggregate;          /* as meta_column's */
};
/* name type and what follows it, up to a comma, a bracket, FIRST or AFTER. */
int sql_parse_column(struct sql_parser *p, struct sql_column_def *ret);
void sql_column_def_clear(struct sql_column_def *d);
/* As create_table's payload has it. */
json_t *sql_column_json(const struct sql_column_def *d, bool key);
typedef VEC(char *) sql_names;

#define SQL_AUTO_BUCKETS \
	"roost.auto_buckets" /* property of a table that was created without BUCKETS */

struct sql_create_table {
	VEC(struct sql_column_def) columns;
	enum meta_keys_type keys_type;
	sql_names keys, distribution, order_by;
	bool random, default_key;
	int64_t buckets; /* 0: ours to choose */
	char *comment;
	json_t *properties; /* name -> text */
	json_t *indexes;    /* the same of its indexes */
	json_t *partitions; /* create_table's (catalog/state/command.h); NULL: none */
	json_t *policies;   /* policy.h's steps; NULL: none */
	bool external;
	json_t *transforms; /* in their place, of an external table: [{column, transform}…] */
	char *refresh; /* of a materialized view: SYNC, MANUAL, ASYNC or EVERY seconds; NULL: a table */
	bool deferred; /* its first rows come with the first refresh */
	/* AS query; its columns are then known by sql_create_table_columns() only, and names may rename them. */
	struct str query;
	sql_names names;
};

void sql_names_free(sql_names *names);
json_t *sql_names_json(const sql_names *names);
/* At "(": ("name" = "value", …) into properties. */
int sql_parse_properties(struct sql_parser *p, json_t *properties);
/* index.c: after INDEX; of CREATE INDEX; and of one that goes. Each becomes a property (META_INDEX). */
bool sql_accept_index(struct sql_parser *p); /* the keyword, but not a column of that name */
int sql_parse_index(struct sql_parser *p, json_t *properties);
int sql_parse_index_on(struct sql_parser *p, char **ret_db, char **ret_table, json_t *properties);
int sql_parse_no_index(struct sql_parser *p, json_t *properties);
/* At the "(" after the table's name. Checks that keys and distribution name columns. */
int sql_parse_create_table(struct sql_parser *p, struct sql_create_table **ret);
int sql_parse_external_table(struct sql_parser *p, struct sql_create_table **ret);
int sql_parse_transforms(struct sql_parser *p,
                         json_t **ret); /* catalog.c, after its PARTITION BY */
/* The same of a materialized view. */
int sql_parse_materialized(struct sql_parser *p, struct sql_create_table **ret);
int sql_parse_schedule(struct sql_parser *p, struct sql_create_table *c); /* behind REFRESH */
#define SQL_MV_REFRESH \
	"roost.mv_refresh" /* properties: c->refresh; not "" after ALTER … INACTIVE */
#define SQL_MV_INACTIVE "roost.mv_inactive"
/* columns: as sql_query_describe() gives them. Checks what could not be checked before. */
int sql_create_table_columns(struct sql_create_table *c, const json_t *columns, struct err *err);
/* Of the columns and the clauses that name them. Parsing includes it. */
int sql_create_table_check(const struct sql_create_table *c, struct err *err);
void sql_create_table_free(struct sql_create_table *c);
DEFINE_CLEANUP(struct sql_create_table, sql_create_table_free)

#endif
