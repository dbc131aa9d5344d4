/* SHOW WARNINGS, SHOW TEMPORARY TABLES and SHOW FUNCTIONS. */
#include <ctype.h>

#include "engine/common/types/types.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/temporary.h"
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

static void add_details(struct sql_rows *rows, const struct plan_function *f)
{
	const char *result = f->types ? strchr(f->types, '>') : NULL;
	char type[32] = "";
	if (result && types_letter(result[1]) != TYPES_UNKNOWN)
		types_show(types_of(types_letter(result[1])), type, sizeof(type));
	sql_rows_add(rows, *type ? type : NULL);
	sql_rows_add(rows,
	             f->flags & PLAN_FN_TABLE ? "Table"
	             : f->flags & (PLAN_FN_AGGREGATE | PLAN_FN_WINDOW) || f->rewrite == PLAN_RW_SET
	                     ? "Aggregate"
	                     : "Scalar");
	sql_rows_addn(rows, 2, NULL);
}

/* Without BUILTIN it lists user-defined functions, of which there are none. */
int sql_show_functions(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	const struct plan_function *f;
	bool builtin = q->kind == sql_show_kind("BUILTIN FUNCTIONS");
	(void)s, (void)err;
	sql_rows_init(rows,
	              q->full ? "Signature,Return Type,Function Type,Intermediate Type,Properties"
	                      : "Function Name");
	for (size_t i = 0; builtin && (f = plan_function_at(i)); i++) {
		if (plan_function(f->name) != f || !isalpha((unsigned char)*f->name) ||
		    str_starts(str_of(f->name), PLAN_FN_DUCK) ||
		    str_starts(str_of(f->name), "trino_"))
			continue;
		sql_rows_add(rows, f->name);
		if (q->full)
			add_details(rows, f);
	}
	sql_rows_sort(rows, 0, false);
	return 0;
}
