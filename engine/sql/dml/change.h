/* The queries that carry out an UPDATE, DELETE or MERGE, built as trees from the parsed statement.
 *
 * Primary Key and Unique Key tables get the new rows and tombstones, and Duplicate Key tables the new rows and delete vectors. In
 * Aggregate tables, and where delete vectors cannot be used, the files that may have a matching row are rewritten.
 * The query `rows` has the target's columns as they were, the row's action, and each new value. An action is NULL for a row that stays,
 * SQL_CHANGE_DELETE, or the number of its clause from 1 on. sql_change_shape() makes the table's columns of those.
 * Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_DML_CHANGE_H
#define ROOST_ENGINE_SQL_DML_CHANGE_H

#include "engine/catalog/state/meta.h"
#include "engine/planner/query/query.h"
#include "engine/sql/dml/ids.h"
#include "engine/sql/query/fileset/subset.h"
#include "lib/base/vec.h"

enum { SQL_CHANGE_DELETE = -1 };
/* This key in a column's `generated` names another column. The column repeats that stored value, or is NULL where a clause assigns it,
 * unless the caller fills it. */
#define SQL_CHANGE_COPY_OF "copy_of"

struct sql_change_value {
	int action;
	size_t column;
};

struct sql_change { /* starts zeroed */
	json_t *rows;
	json_t *matches; /* counts the matches of the target's rows; NULL by key */
	json_t *affected; /* counts the changed rows; NULL: `matches` does, or else the rows that are written */
	/* Only if it assigns a key that counts once, so that a row may replace another: */
	json_t *total;              /* counts the target's rows */
	json_t *inserted, *deleted; /* count these rows of a MERGE; NULL: it has no such clause */
	/* Only before a MERGE has its AUTO_INCREMENT values: */
	json_t *numbered;    /* counts the rows that take one */
	json_t *stated;      /* table references, each with explicit values as SQL_ID_COLUMN */
	json_t *expressions; /* only for a restricted user: selects the statement's own expressions */
	VEC(struct sql_change_value) values;
	bool by_key, tombstones;
	enum sql_marking marking; /* unless it is NONE, the last column of `rows` is the row id */
	bool direct;      /* `rows` has the table's columns already, which only need converting */
	bool single_node; /* `rows` numbers the target's rows and reads them twice */
	bool ordered;     /* two of its rows may have the same key, and the changed one must win */
	bool inserts, moves_partitions;
	/* If each row of `rows` gets the values of a clause, the number of clauses; otherwise 0. */
	size_t assigning_clauses;
	/* Set by the caller, for sql_change_shape(): */
	const struct sql_session *session;
	bool lenient;
};
void sql_change_clear(struct sql_change *c);
/* change_columns.c. Whether every row gets a new value in the column, so that the old one is not needed. */
bool sql_change_overwrites(const struct sql_change *c, size_t column);

struct sql_change_source {
	const json_t *statement; /* of qp_parse_change() */
	const struct meta_table *table;
	const char *alias;   /* of the target, or NULL */
	const json_t *extra; /* a further condition, or NULL */
	const struct sql_ids
		*ids;    /* for the AUTO_INCREMENT column of inserted rows; NULL: they need none */
	bool marks;      /* it writes delete vectors, so the target has RPC_ROW_ID */
	bool restricted; /* by a policy of the target */
};
/* These are called under the catalog's read lock. */
bool sql_change_is_by_key(const struct meta_table *t);
int sql_change_build(const struct sql_change_source *s, struct sql_change *ret, struct err *err);

/* run_change.c: sends the plan of the query `rows`. It needs the privileges of the statement, and changes nothing. */
int sql_change_explain(struct sql_session *s, struct str sql, struct sql_sink *sink,
                       struct err *err);

/* change_values.c. One clause's value for each column: an expression, or JSON null where the column stays. */
int sql_change_values(const struct sql_change_source *s, const json_t *clause, json_t **ret,
                      struct err *err);
/* The clause's explicit value for the AUTO_INCREMENT column, or NULL; borrowed. */
const json_t *sql_change_stated_id(const json_t *clause, const struct meta_table *t);
/* Whether an INSERT clause leaves the AUTO_INCREMENT column to the table. */
bool sql_change_needs_ids(const json_t *statement, const struct meta_table *t);
/* Gives each policy "inputs": its arguments, and the columns from which they are generated. */
void sql_change_expand_arguments(const struct meta_table *t, json_t *policies);

/* change_policy.c: refuses a change that could lose hidden rows, or store or reveal masked values. policies: of
 * sql_policy_restrictions(). The catalog must not be locked. */
int sql_change_check_policies(const struct sql_change *c, const json_t *statement,
                              const char *table, const json_t *policies, struct err *err);
/* Makes the output check its rows against each row access policy whose arguments the change can set. */
int sql_change_guard_output(const struct sql_change *c, const struct sql_query_context *cx,
                            const json_t *statement, const char *table, const json_t *policies,
                            json_t *output, struct err *err);
/* Checks the change's expressions against the target's masks. `subset` is NULL except for an Iceberg target, whose extra columns are checked
 * too. */
int sql_change_check_masks(const struct sql_change *c, const struct sql_query_context *cx,
                           const struct sql_subset *subset, struct str text, struct err *err);

/* change_columns.c. columns: of meta_txn_begun. */
int sql_change_shape(const struct sql_change *c, struct plan_query *q, const json_t *columns,
                     struct err *err);

#endif
