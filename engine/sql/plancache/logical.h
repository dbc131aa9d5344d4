/* Makes DuckDB's logical plan of a bound statement independent of the values that reports vary.
 *
 * A constant that a scan's filter compares with a column becomes a parameter of the column's type, so DuckDB optimizes without
 * knowing it. The outermost LIMIT and OFFSET are left out. Each run puts its values into a copy of the plan, before the estimates,
 * join order and distribution that depend on them.
 * Thread: plain values. Limits: SQL_LOGICAL_VALUES parameters; further constants stay. A longer IN list takes two. */
#ifndef ROOST_ENGINE_SQL_LOGICAL_H
#define ROOST_ENGINE_SQL_LOGICAL_H

#include <stdint.h>

#include <jansson.h>

enum { SQL_LOGICAL_VALUES = 64 };

struct sql_logical {
	json_t *statement;
	json_t *values; /* of $1, $2…, as a plan has them; an array for the rest of an IN list */
	json_t *origins; /* of each value: {constant, type} if that has a parameter of a generic plan, else null */
	int64_t limit, offset; /* limit 0: the statement has kept its own */
};

extern _Atomic uint64_t sql_logical_used; /* plans that needed no call of DuckDB */

/* ddl and ast as for exec_plan(). */
struct sql_logical sql_logical_of(const json_t *ddl, const json_t *ast);
void sql_logical_clear(struct sql_logical *l);
/* With this and sql_logical_instance(), the plan of l->statement becomes one of the original statement. */
void sql_logical_put_limit(const struct sql_logical *l, json_t *plan);

/* For a statement with the parameters of a generic plan: l->values for other texts of those. NULL: a type cannot hold its value. */
json_t *sql_logical_values(const struct sql_logical *l, const json_t *parameters);
/* A plan with these values. It shares all other nodes with `plan`. NULL: DuckDB has taken such an IN list apart. */
json_t *sql_logical_instance(json_t *plan, const json_t *values);

#endif
