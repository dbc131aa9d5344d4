#include "engine/sql/show/infoschema_policies.h"

#include "engine/catalog/state/access/protected_name.h"
#include "engine/catalog/state/hidden.h"
#include "engine/sql/query/policy/fit.h"
#include "engine/sql/query/policy/pin.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

/* Returns a copy in which each attachment has its policy's "is", if that exists. */
static json_t *resolved(struct meta *m, const json_t *attachments)
{
	json_t *all = json_deep_copy(attachments);
	DATA_EACH(a, all)
		(void)json_object_set_new(a, "is", json_deep_copy(meta_policy(m, a)));
	return all;
}

static char *problem_of(struct sql_session *s, const json_t *a)
{
	struct sql_query_context cx = {
		.server = s->server, .session = s, .user = s->user, .db = data_text(a, "db")
	};
	struct err err = ERR_INIT;
	if (!json_object_get(a, "is"))
		return xstrdup("the policy does not exist");
	if (json_object_get(a, SQL_POLICY_MISFIT))
		return xstrdup(data_text(a, SQL_POLICY_MISFIT));
	return sql_policy_check_names(&cx, json_object_get(a, "is"), &err) < 0 ? xstrdup(err.msg)
	                                                                       : NULL;
}

/* The catalog must not be locked. */
static void add_rows(struct sql_session *s, struct sql_rows *rows, const char *db, const char *name,
                     const char *type, const json_t *policies)
{
	autofree char *catalog = str_dup(meta_catalog_name(db));
	DATA_EACH(a, policies) {
		_cleanup_buf_ struct buf arguments = BUF_INIT(SQL_TEXT_MAX);
		const char *column = data_get_str(a, "column");
		autofree char *problem = problem_of(s, a);
		DATA_EACH(one, json_object_get(a, "columns"))
			(void)buf_addf(&arguments, "%s%.*s", one_at ? ", " : "",
			               STR_ARG(data_str(one)));
		SQL_ROWS_ADD(rows, data_text(a, "db"), data_text(a, "name"),
		             column ? "MASKING" : "ROW ACCESS", catalog, meta_db_name(db), name,
		             type, column, buf_cstr(&arguments),
		             meta_attachment_is_inherited(a) ? "YES" : "NO", problem);
	}
}

static void add_tables(struct sql_session *s, bool sees_all, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	_cleanup_json_ json_t *tables = json_array();
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));) {
		if (!t->policies || meta_is_hidden(t->name) || !(sees_all || sql_sees_table(s, t)))
			continue;
		_cleanup_json_ json_t *policies = resolved(m, t->policies);
		if (!t->view)
			sql_policies_fit_table(policies, t);
		json_array_append_new(
			tables,
			json_pack("{s:s, s:s, s:s, s:O}", "db", t->db, "name", t->name, "type",
		                  t->discarded_ts ? "RECYCLE BIN" : meta_on_words(meta_on_of(t)),
		                  "policies", policies));
	}
	meta_rdunlock(m);
	DATA_EACH(t, tables)
		add_rows(s, rows, data_text(t, "db"), data_text(t, "name"), data_text(t, "type"),
		         json_object_get(t, "policies"));
}

static void add_names(struct sql_session *s, const char *kind, bool sees_all, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	const struct meta_who me = sql_who(s);
	_cleanup_json_ json_t *all = meta_definitions(m, kind);
	DATA_EACH(d, all) {
		const char *db = data_text(d, "is.database"), *name = data_text(d, "is.table");
		if (!sees_all && !meta_may(m, &me, META_ON_ANY, db, name, META_MAY_ALL))
			continue;
		meta_rdlock(m);
		_cleanup_json_ json_t *policies = resolved(m, data_get(d, "is.policies"));
		meta_rdunlock(m);
		const bool exists = meta_is_external(db) && !data_get_bool(d, "is.dropped", false);
		add_rows(s, rows, db, name, exists ? "TABLE" : "NAME", policies);
	}
}

void sql_infoschema_policy_references(struct sql_session *s, struct sql_rows *rows)
{
	const struct meta_who me = sql_who(s);
	const bool sees_all =
		meta_may(s->server->meta, &me, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS);
	add_tables(s, sees_all, rows);
	add_names(s, META_PROTECTED_NAME, sees_all, rows);
	add_names(s, META_EXTERNAL_POLICIES, sees_all, rows);
}
