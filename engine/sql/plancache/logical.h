/* Makes DuckDB's logical plan of a bound statement independent of the values that reports vary.
 *
 * A constant that a scan's filter compares with a column becomes a parameter of the column's type, so DuckDB optimizes without
 * knowing it. The outermost LIMIT and OFFSET are left out. Each run puts its values into a copy of the plan, before the estimates,
 * join order and distribution that depend on them.
 * Thread: plain values. Limits: SQL_LOGICAL_VALUES parameters; further constants stay. */
#ifndef ROOST_ENGINE_SQL_LOGICAL_H
#define ROOST_ENGINE_SQL_LOGICAL_H

#include <stdint.h>

#include <jansson.h>

enum { SQL_LOGICAL_VALUES = 64 };

struct sql_logical {
	json_t *statement;
	json_t *values;        /* of $1, $2…, as a plan has them */
	int64_t limit, offset; /* limit 0: the statement has kept its own */
};

extern _Atomic uint64_t sql_logical_used; /* plans that needed no call of DuckDB */

/* ddl and ast as for exec_plan(). */
struct sql_logical sql_logical_of(const json_t *ddl, const json_t *ast);
void sql_logical_clear(struct sql_logical *l);
/* Turns the plan of l->statement into one of the original statement. */
void sql_logical_apply(const struct sql_logical *l, json_t *plan);

#endif
