/* SHOW WARNINGS, SHOW TEMPORARY TABLES and SHOW FUNCTIONS. */
#include <ctype.h>

#include "engine/common/types/types.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/temporary.h"
#include "engine/parser/functions/standard_calls.h"
#include "engine/catalog/state/function.h"
#include "engine/sql/session/authorize.h"
#include "lib/data/json.h"

int sql_show_warnings(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                      struct err *err)
{
	(void)q, (void)err;
	sql_rows_init(rows, "Level,Code:l,Message");
	DATA_EACH(warning, s->warnings) {
		sql_rows_add(rows, "Warning");
		sql_rows_addf(rows, "%d", (int)data_get_int(warning, "code", 0));
		sql_rows_add(rows, data_text(warning, "message"));
	}
	return 0;
}

int sql_show_temporary_tables(struct sql_session *s, const struct sql_show *q,
                              struct sql_rows *rows, struct err *err)
{
	const char *db = NULL;
	size_t at = 0;
	if (sql_session_resolve(s, q->db, &db, err) < 0)
		return err->code;
	sql_show_tables_head(rows, db, false);
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = meta_next_table(s->server->meta, db, &at));)
		if (sql_temporary_is_own(s, t->name))
			sql_rows_add(rows, sql_temporary_shown(t->name));
	meta_rdunlock(s->server->meta);
	sql_rows_sort(rows, 0, false);
	return 0;
}

static bool is_listed(const struct sql_show *q, const char *name)
{
	return !q->like || sql_like(str_of(name), str_of(q->like));
}

static void add_details(struct sql_rows *rows, const struct plan_function *f)
{
	const struct plan_defined *defined = plan_defined(f);
	unsigned flags = defined->definition->flags;
	sql_rows_addf(rows, "%.*s",
	              STR_ARG(defined->definition->about ? defined->call : str_of(f->name)));
	sql_rows_addf(rows, "%.*s", STR_ARG(defined->returns));
	sql_rows_add(rows,
	             flags & PLAN_FN_TABLE ? "Table"
	             : flags & (PLAN_FN_AGGREGATE | PLAN_FN_WINDOW) || f->rewrite == PLAN_RW_SET
	                     ? "Aggregate"
	                     : "Scalar");
	sql_rows_addn(rows, 2, NULL);
}

static void add_defined(struct sql_rows *rows, const json_t *function)
{
	_cleanup_buf_ struct buf list = BUF_INIT(SQL_TEXT_MAX);
	DATA_EACH(p, json_object_get(function, "parameters"))
		(void)buf_addf(&list, "%s%s %s", p_at ? ", " : "", data_text(p, "name"),
		               data_text(p, "declared"));
	sql_rows_addf(rows, "%s(%s)", data_text(function, "name"), buf_cstr(&list));
	sql_rows_add(rows, NULL);
	sql_rows_add(rows, "SQL");
	sql_rows_add(rows, NULL);
	sql_rows_add(rows, data_text(function, "body"));
}

static void add_user_defined(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows)
{
	const char *db = q->global ? NULL : q->db ? q->db : s->db;
	int64_t scope = meta_function_scope(s->server->meta, db);
	if (sql_may(s, db ? META_ON_FUNCTION : META_ON_GLOBAL_FUNCTION, db, NULL,
	            META_MAY(USAGE) | META_MAY(DROP), &(struct err)ERR_INIT) < 0)
		return;
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, META_FUNCTION);
	DATA_EACH(d, all) {
		if (data_get_int(d, "is.db_id", 0) != scope ||
		    !is_listed(q, data_text(d, "is.name")))
			continue;
		if (q->full)
			add_defined(rows, json_object_get(d, "is"));
		else
			sql_rows_add(rows, data_text(d, "is.name"));
	}
}

int sql_show_functions(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	const struct plan_function *f;
	bool builtin = q->kind == sql_show_kind("BUILTIN FUNCTIONS");
	(void)err;
	sql_rows_init(rows,
	              q->full ? "Signature,Return Type,Function Type,Intermediate Type,Properties"
	                      : "Function Name");
	if (!builtin)
		add_user_defined(s, q, rows);
	for (size_t i = 0; builtin && (f = plan_function_at(i)); i++) {
		if (plan_function(f->name) != f || !isalpha((unsigned char)*f->name) ||
		    str_starts(str_of(f->name), PLAN_FN_DUCK) ||
		    str_starts(str_of(f->name), PLAN_FN_STANDARD) ||
		    str_starts(str_of(f->name), "trino_") || !is_listed(q, f->name))
			continue;
		if (q->full)
			add_details(rows, f);
		else
			sql_rows_add(rows, f->name);
	}
	sql_rows_sort(rows, 0, false);
	return 0;
}
