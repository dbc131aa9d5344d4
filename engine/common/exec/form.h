/* The form of a task's statement: its properties and its parts, as fields, so that no program reads the SQL text.
 *
 *   {order: "none", "sorted" or "inner" (only a subquery sorts),
 *    plain: bool (a SELECT without WITH and set operations), limit: bool (it has LIMIT, OFFSET or a sample), star: bool (it has *),
 *    listed: bool? (it returns its only input, the rows of INSERT … VALUES, and no key repeats),
 *    merges: true? (it aggregates its only input, the partial rows of the query cache, and joins nothing),
 *    wide: true? (a query block has many columns), many_distinct: true? (it has many DISTINCT aggregates),
 *    inputs: {name: {from: SPAN? (the input and its aliases), end: int? (of the WHERE after it),
 *                    where: [{at: SPAN, filter: FILTER?}…]? (the conjuncts there that read only this input),
 *                    join: SPAN? (the INNER or SEMI JOIN with it, up to the end of its ON)}}?,
 *    filters: text? (a shorter statement with the same filters on the inputs, which is only planned),
 *    literals: [LITERAL…]? (constants of a write that parameters may replace),
 *    partials: {name: [role…]}? (an exchange input of partial aggregates that may be merged first: exchange/partials.h),
 *    top: {input, key (a column's alias), descending, nulls_first, rows}? (the statement returns the first rows of one scan)}
 *   SPAN: [first byte, end) of sql.
 *   LITERAL: {kind, text (as in the tree), at: [SPAN…]}.
 *   FILTER: {op: "and" or "or", args: [FILTER…]}, or of the input's column at a position:
 *    {op: "null" or "not null", column}, {op: "in" or "not in", column, type, values: [text…]},
 *    {op: "like" or "not like", column, parts: [the text before, between and after the % signs; at least two, and no inner one empty]},
 *    {op: "has", column (an array), type, value: text},
 *    {op: "=", "<>", "<", ">", "<=" or ">=", column, type, value: text}, or the same with `other`, a column, instead of type and value.
 *
 * Only the distributed planner sends inputs, partials and top. sql is complete without its form, so a worker may ignore it.
 * Thread: any. */
#ifndef ROOST_ENGINE_EXEC_FORM_H
#define ROOST_ENGINE_EXEC_FORM_H

#include <jansson.h>

/* The form of a tree of json_serialize_sql(), owned by the caller. NULL unless it is one statement. */
json_t *exec_form(const json_t *ast);
/* Sets `wide` and `many_distinct` if they apply to a statement with so many columns in its widest block and so many DISTINCT aggregates. */
void exec_form_note_size(json_t *form, size_t columns, size_t distinct_aggregates);

#endif
