/* The query that carries out an INSERT, built as a tree from the user's.
 *
 * DEFAULT in a VALUES list becomes the column's default, and DEFAULT or NULL in an AUTO_INCREMENT column a number. Omitted columns whose
 * value is no constant are appended: AUTO_INCREMENT, CURRENT_TIMESTAMP, and the stored values that a partial update of a Primary Key table
 * preserves. Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_DML_INSERT_H
#define ROOST_ENGINE_SQL_DML_INSERT_H

#include "engine/sql/dml/ids.h"
#include "lib/base/vec.h"

struct sql_insert_source {
	const struct sql_query_context *cx;
	const struct sql_insert *asked; /* with the user's columns, and his query as a tree */
	const struct meta_table *table; /* its id, columns and keys_type */
	struct sql_ids *ids;
};

/* insert_values.c. The query with values for DEFAULT, and for NULL in an AUTO_INCREMENT column; a new reference. */
int sql_insert_fill(const struct sql_insert_source *s, json_t **ret, struct err *err);
/* The number of rows if the query is a VALUES list; else 0. */
int64_t sql_insert_listed_rows(const json_t *query);

/* insert_omitted.c */
typedef VEC(const char *) sql_insert_columns;
bool sql_insert_omits(const struct sql_insert *in, const struct meta_column *c);
bool sql_insert_is_partial(const struct meta_table *t, const struct sql_insert *in);
/* Replaces *query by one that has further columns, and appends their names, which are the table's. */
int sql_insert_complete(const struct sql_insert_source *s, json_t **query,
                        sql_insert_columns *columns, struct err *err);

#endif
