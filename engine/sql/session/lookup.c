/* Catalog lookups that several kinds of statement share. */
#include "engine/parser/grammar/create_table.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/infoschema.h"

const struct meta_table *sql_show_find(struct sql_session *s, const char *db, const char *name,
                                       struct err *err)
{
	struct meta *m = s->server->meta;
	if (sql_session_resolve(s, db, &db, err) < 0)
		return NULL;
	if (!meta_has_db(m, db) || !sql_sees_db(s, db)) {
		(void)err_set(err, SQL_ERR(1049), "Unknown database '%s'", db);
		return NULL;
	}
	const struct meta_table *t = meta_table(m, db, name);
	if (t && !sql_sees_table(s, t))
		t = NULL;
	if (!t)
		(void)err_set(err, SQL_ERR(1146), "Table '%s.%s' doesn't exist", db, name);
	return t;
}

void sql_layout_ddl(struct buf *b, const struct meta_table *t)
{
	(void)buf_adds(b, "\nDISTRIBUTED BY ");
	for (size_t i = 0; i < t->n_distribution; i++)
		sql_add_name(b, i ? ", " : "HASH(", t->distribution[i]);
	(void)buf_adds(b, t->n_distribution ? ")" : "RANDOM");
	const char *automatic = json_string_value(json_object_get(t->properties, SQL_AUTO_BUCKETS));
	/* Releases before 0.4.1 stored "true", and showed a view's number. Its definition must not change. */
	const bool is_older_view = automatic && str_eqs(str_of(automatic), "true") &&
	                           json_object_get(t->properties, SQL_MV_REFRESH);
	/* A dump must recreate all tables of a colocation group with the same number. */
	if (!automatic || is_older_view || json_object_get(t->properties, "colocate_with"))
		(void)buf_addf(b, " BUCKETS %d", t->buckets);
	const char *order = json_string_value(json_object_get(t->properties, "roost.order_by"));
	if (order && *order)
		(void)buf_addf(b, "\nORDER BY(%s)", order);
}

void sql_properties_ddl(struct buf *b, const struct meta_table *t)
{
	const char *name;
	json_t *value;
	(void)buf_addf(b, "\nPROPERTIES (\n\"replication_num\" = \"%d\"", t->replication_num);
	json_object_foreach(t->properties, name, value)
	{
		if (strcmp(name, "replication_num") == 0 || strncmp(name, "roost.", 6) == 0)
			continue;
		(void)buf_adds(b, ",\n");
		sql_add_quoted(b, name);
		(void)buf_adds(b, " = ");
		sql_add_quoted(b, json_string_value(value));
	}
	(void)buf_adds(b, "\n)");
}

int sql_refuse_system(const char *db, struct err *err)
{
	if (!str_caseeqs(str_of(db), "information_schema"))
		return 0;
	return err_set(err, SQL_ERR(1044), "Access denied: system database '%s' is read-only", db);
}

bool sql_infoschema_reads(const char *db, struct str sql)
{
	struct sql_lexer lx;
	struct sql_token t;
	if (strcasecmp(db, "information_schema") == 0)
		return true;
	sql_lex_init(&lx, sql);
	while (sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END) {
		struct str name = t.kind == SQL_TOK_QUOTED
		                          ? (struct str){ t.text.p + 1, t.text.len - 2 }
		                          : t.text;
		if (str_caseeqs(name, "information_schema") || str_caseeqs(name, "_statistics_") ||
		    str_caseeqs(name, "sys"))
			return true;
	}
	return false;
}
