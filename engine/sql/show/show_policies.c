/* SHOW of row access policies and masking policies. */
#include "engine/common/types/parts.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

/* A body may hold a salt, so the readers of its tables do not see it. */
static int may_see(struct sql_session *s, const json_t *reference, struct err *err)
{
	if (sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, err) == 0)
		return 0;
	return sql_policy_may(s, reference, META_MAY(APPLY) | META_MAY(ALTER) | META_MAY(DROP),
	                      err);
}

/* [{name, id}…] of one database, or with "" of all. */
static json_t *databases(struct meta *m, const char *only)
{
	json_t *all = json_array();
	size_t at = 0;
	meta_rdlock(m);
	for (const char *db; (db = meta_next_db(m, &at));)
		if (!*only || strcmp(db, only) == 0)
			json_array_append_new(all, json_pack("{s:s, s:I}", "name", db, "id",
			                                     (json_int_t)meta_db_id(m, db)));
	meta_rdunlock(m);
	return all;
}

int sql_show_policies(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                      struct err *err)
{
	const bool masks = q->kind == sql_show_kind("MASKING POLICIES");
	const char *kind = masks ? META_MASKING_POLICY : META_ROW_POLICY;
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, kind),
			      *dbs = databases(s->server->meta, q->db    ? q->db
	                                                        : q->all ? ""
	                                                                 : s->db);
	if (q->db && !json_array_size(dbs))
		return err_set(err, SQL_ERR(1049), "Unknown database '%.200s'", q->db);
	sql_rows_init(rows, "Name,Type,Catalog,Database");
	DATA_EACH(d, all) {
		const char *db = data_get_str(
			data_find_int(dbs, "id", data_get_int(d, "is.db_id", 0)), "name");
		const char *name = data_text(d, "is.name");
		_cleanup_json_ json_t *reference =
			json_pack("{s:s, s:s*, s:s}", "kind", kind, "db", db, "name", name);
		if (db && may_see(s, reference, &(struct err)ERR_INIT) == 0)
			SQL_ROWS_ADD(rows, name, masks ? "MASKING" : "ROW ACCESS",
			             META_DEFAULT_CATALOG, db);
	}
	sql_rows_sort(rows, 0, false);
	return 0;
}

static void add_type(struct buf *b, const char *before, const json_t *typed)
{
	autofree char *type =
		types_declared_sql(data_text(typed, "type"), data_text(typed, "declared"));
	(void)buf_addf(b, "%s%s", before, type);
}

int sql_show_create_policy(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err)
{
	const bool masks = q->kind == sql_show_kind("CREATE MASKING POLICY");
	const char *db = NULL;
	if (sql_session_resolve(s, q->db, &db, err) < 0)
		return err->code;
	_cleanup_json_ json_t *reference =
		json_pack("{s:s, s:s, s:s}", "kind", masks ? META_MASKING_POLICY : META_ROW_POLICY,
	                  "db", db, "name", q->name);
	if (may_see(s, reference, err) < 0)
		return err->code;
	_cleanup_json_ json_t *is = sql_policy_get(s, reference);
	if (!is)
		return err_set(err, SQL_ERR(1064), "The " META_POLICY " does not exist",
		               META_POLICY_ARG(reference));
	_cleanup_buf_ struct buf b = BUF_INIT(SQL_TEXT_MAX);
	sql_add_name(&b, masks ? "CREATE MASKING POLICY " : "CREATE ROW ACCESS POLICY ", q->name);
	(void)buf_adds(&b, " AS (");
	DATA_EACH(p, json_object_get(is, "parameters")) {
		sql_add_name(&b, p_at ? ", " : "", data_text(p, "name"));
		add_type(&b, " ", p);
	}
	add_type(&b, ") RETURNS ", json_object_get(is, "returns"));
	(void)buf_addf(&b, " -> %s", data_text(is, "body"));
	if (*data_text(is, "comment") && buf_adds(&b, "\nCOMMENT ") == 0)
		sql_add_quoted(&b, data_text(is, "comment"));
	sql_rows_init(rows, "Policy,Create Policy");
	SQL_ROWS_ADD(rows, q->name, buf_cstr(&b));
	return 0;
}
