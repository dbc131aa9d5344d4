/* The hint "preagg" of a task's input: another statement with the same result, in which scans join and aggregate on dictionary codes.
 * An executor that cannot use it, for any reason, runs the task's own statement. docs/design/aggregation.md has the design.
 *
 * {sql, order (as in form.h), scans:[SCAN…], groups_only?}   sql reads the task's inputs and each SCAN's name as tables; with groups_only, one SCAN and no join
 *   Without scans, sql is only a cheaper form of the task's statement.
 * SCAN: {name, input, table:id, keys:[KEY…], columns:[name…], filters:[FILTER…], prune:[FILTER…], steps:[STEP…], where:step?, measures:[MEASURE…],
 *        regrouped:bool, least_rows, summaries:enum preagg_summaries?}
 *   Its columns o0, o1… are the attributes of each key in turn, then the measures; it has a row for each combination that occurs.
 *   filters: of the input's rows. prune: conditions that a key's sql applies, too, and that may skip row groups.
 *   FILTER: of form.h, over `columns`.
 *   where: a condition. regrouped: sql aggregates the result again. least_rows: fewer are left to DuckDB.
 * With first:{rows, column, descending, nulls_first} there is no such table. Instead the input loses each row that is behind so many
 *   others of its combination, in the order of that column. The window that makes this safe may be in the next stage.
 *   With `values` in place of `rows`, it loses each row that is behind so many different values. With first:{passing:true}, it loses
 *   only the rows that its filters, lookups and condition drop.
 *   With top:{rows, measure?, descending, nulls_first, ties} only the first rows by that measure are needed, and perhaps those that tie.
 * KEY: {id, column, seconds?, sql?, inputs:[name…]?, attributes:n, operands:n}; or with step, a condition or a small integer, instead of column
 *   unnests:true: the column is an array, and a row counts once for each element, which is the key's value. One key at most.
 *   seconds: whole minutes that divide a day, to which a TIMESTAMP is truncated. operands: further columns of sql, which steps read.
 *   sql reads the table PREAGG_DICTIONARY(value, code) and inputs that nothing else reads, and returns the code and n attributes for each value that stays.
 *   matches, values (both optional): estimates of the column's values that a selective join keeps, and of all.
 *   form?: a number that is equal for lookups that differ only in literals. grouping?:{sql, inputs, attributes}: a lookup that tells
 *   apart the values that sql would for any literals. Both only guide which summaries are built (docs/design/summaries.md).
 *   inputs: those, if sql is deterministic. Without sql the value is the only attribute.
 *   A compound key has match:MATCH instead of column, as has its grouping. Its sql reads no dictionary. In place of the code it returns 1,
 *   a value for each equality, and the period's bounds. A row that starts with NULL is the result for facts that match no other.
 *   component:"value"|"period": only one compound key reads this key's attribute, so the result omits it. "period" has no sql or seconds.
 * MATCH: {components:[{key:id of an earlier one, attribute:position, type, nulls:NULL equals NULL}…], lower:BOUND?, upper:BOUND?, semi:bool}
 *   With bounds, the last component lies between them. semi: a fact counts once. BOUND: {open:bool, optional:a NULL bound always passes}
 * MEASURE: {op:"rows"} or {op:"sum"|"min"|"max"|"count", step, type} or {op:"distinct", column, step:condition?}
 *   A sum with wide:true may have values beyond 64 bits, because sql does not multiply it, or notices if the product of a row overflows.
 *   or {op:"total_rows"}: as "rows", and the result, which has no attributes, has a row even for no input
 *   or, of DOUBLEs, {op:"mean"|"other_mean"|"comoment", step, other:step, type}; the last sums the products of their deviations
 *   or {op:"at_max"|"at_min", step, of:column, type}: that column in a row with the step's greatest or least value
 * STEP: {op, type, args:[earlier step…]}; types are DuckDB's
 *   op: "column" or "presence" (only whether it is NULL) with column; "constant" with value (text; absent: NULL); "compare" with orders (bits: 1 less, 2 equal, 4 greater);
 *   "operand" with key (its id) and position; "cast" (rounds half away from zero), "/" (NULL for a zero divisor),
 *   "round" with places, and "single" (to the precision of a FLOAT), of a DOUBLE; a FLOAT column is read only by a cast to DOUBLE;
 *   "summand" (from 0.4.5 on): a DOUBLE as it is; the scan gives up if it is finite, but so large that a sum might not be;
 *   "floor", "ceil", "//", "%", "negate", "abs", "+", "-", "*", "coalesce", "if", "and", "or", "not", "is_null"
 * The answer's stats.preagg is {rows, groups, summaries:{files, rows, read, built}?} or {why}. */
#ifndef ROOST_ENGINE_EXEC_PREAGG_H
#define ROOST_ENGINE_EXEC_PREAGG_H

#include "engine/common/exchange/format.h"

#define PREAGG_DICTIONARY "dictionary"

enum {
	PREAGG_KEYS_MAX = 32,
	PREAGG_COMPONENTS_MAX = 8,
	PREAGG_STEPS_MAX = 512,
	PREAGG_MEASURES_MAX = 256,
	PREAGG_TOP_MAX = 1 << 16,
	PREAGG_FIRST_MAX = 100
};

enum preagg_summaries {
	PREAGG_SUMMARIES_OFF,
	PREAGG_SUMMARIES_AUTO,
	PREAGG_SUMMARIES_FORCE,
	PREAGG_SUMMARIES_READ, /* The scan uses those that exist, and builds none. */
};
/* From a value of roost_scan_summaries; -1 for any other text. */
int exec_summaries_named(const char *text);
/* Returns true if the period of a MATCH may have this type. */
bool exec_is_period_type(enum xchg_type type);

#endif
