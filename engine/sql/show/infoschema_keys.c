#include "engine/sql/show/infoschema_keys.h"

#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"

static void add_key_columns(struct sql_rows *rows, const struct meta_table *t, const char *column,
                            size_t position)
{
	SQL_ROWS_ADD(rows, "def", t->db, "PRIMARY", "def", t->db, t->name, column);
	sql_rows_addf(rows, "%zu", position);
	sql_rows_addn(rows, 4, NULL);
}

static void add_indexes(struct sql_rows *rows, const struct meta_table *t, const char *column,
                        size_t position)
{
	SQL_ROWS_ADD(rows, "def", t->db, t->name, "0", t->db, "PRIMARY");
	sql_rows_addf(rows, "%zu", position);
	SQL_ROWS_ADD(rows, column, "A", NULL, NULL, NULL, "", "", "", "");
}

static void add_constraints(struct sql_rows *rows, const struct meta_table *t, const char *column,
                            size_t position)
{
	(void)column;
	if (position == 1)
		SQL_ROWS_ADD(rows, "def", t->db, "PRIMARY", t->db, t->name, "PRIMARY KEY");
}

static void each_key_column(struct sql_session *s, struct sql_rows *rows, typeof(add_indexes) *add)
{
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));)
		for (size_t i = 0, position = 0; i < t->n_columns; i++)
			if (t->columns[i].key && t->keys_type == META_KEYS_PRIMARY)
				add(rows, t, t->columns[i].name, ++position);
	meta_rdunlock(s->server->meta);
}

void sql_infoschema_key_columns(struct sql_session *s, struct sql_rows *rows)
{
	each_key_column(s, rows, add_key_columns);
}

void sql_infoschema_indexes(struct sql_session *s, struct sql_rows *rows)
{
	each_key_column(s, rows, add_indexes);
}

void sql_infoschema_constraints(struct sql_session *s, struct sql_rows *rows)
{
	each_key_column(s, rows, add_constraints);
}
