/* SHOW: each of the table's (grammar/show.h) fills rows, which are then filtered and sent.
 *
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SHOW_H
#define ROOST_ENGINE_SQL_SHOW_H

#include "engine/parser/grammar/show.h"
#include "engine/sql/result/rows.h"
#include "engine/sql/session/session_priv.h"

#define X(name, words, follows)                                              \
	int sql_show_##name(struct sql_session *s, const struct sql_show *q, \
	                    struct sql_rows *rows, struct err *err);
SQL_SHOWS(X)
#undef X

/* A table in a database ("" or NULL: the session's) for the rows; NULL with 1046, 1049 or 1146. Under meta's lock. */
const struct meta_table *sql_show_find(struct sql_session *s, const char *db, const char *name,
                                       struct err *err);

void sql_show_tables_head(struct sql_rows *rows, const char *db, bool full);
void sql_show_columns_of(struct sql_rows *rows,
                         const struct meta_table *t /* NULL: the head alone */, bool full);
/* "1.234 GB", as StarRocks shows sizes; and "12.34 %". */
void sql_rows_add_bytes(struct sql_rows *rows, int64_t bytes);
void sql_rows_add_percent(struct sql_rows *rows, int64_t part, int64_t whole);

void sql_properties_ddl(struct buf *b, const struct meta_table *t);
void sql_layout_ddl(struct buf *b, const struct meta_table *t); /* DISTRIBUTED BY and ORDER BY */

#endif
