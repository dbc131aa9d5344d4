/* Finds the definitions of the derived tables and CTEs of a bound tree, in which names are unique. Thread: the binder's. */
#pragma once

#include <jansson.h>

/* Returns the query of the relation with that alias, or NULL unless the tree defines it. */
json_t *bind_derived_query(json_t *tree, const char *alias);
/* Returns the select item that defines its column, or NULL, as for a set operation. */
json_t *bind_derived_item(json_t *tree, const char *alias, const char *column);
/* Appends the query's select item at that position, or that of each part that supplies rows to a set operation or a recursive CTE. */
void bind_derived_outputs(const json_t *query, size_t at, json_t *values);
/* A packed VALUES list becomes a SELECT (typed_values.c). Appends the templates among which its item chooses. */
void bind_derived_templates(json_t *item, json_t *values);
/* Appends the expressions from which the relation's column takes its values: those outputs, or one for each row of
 * VALUES or, if that is packed, for each template, or the items of an array that is written out in unnest(). */
void bind_derived_values(json_t *tree, const char *alias, const char *column, json_t *values);
/* Whether an outer join or a grouping set may replace the values of the relation with NULL. */
bool bind_derived_is_optional(json_t *tree, const char *alias);
/* Whether the query surely returns a row, because it only projects a row of constants or VALUES. */
bool bind_derived_has_row(json_t *tree, const json_t *query);
