/* CREATE, ALTER and DROP of row access policies and masking policies. */
#include "engine/catalog/state/function.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/query/policy/pin.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

enum { POLICY_NAME_MAX = 200, COMMENT_MAX = 4096 };

int sql_policy_may(struct sql_session *s, const json_t *reference, uint64_t any_of, struct err *err)
{
	return sql_may(s, meta_on_called(data_text(reference, "kind")), data_text(reference, "db"),
	               data_text(reference, "name"), any_of, err);
}

static char *find_table(struct sql_session *s, const json_t *pattern, enum meta_policy_search among)
{
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	return meta_policy_find_table(m, pattern, among);
}

int sql_policy_may_create(struct sql_session *s, const json_t *reference, struct err *err)
{
	/* A table that has outlived its policy gets the new one. */
	autofree char *table = find_table(s, reference, META_DROPPED_TOO);
	if (table && sql_policy_may(s, reference, META_MAY(ALTER), err) < 0)
		return err->code;
	return sql_may(s, META_ON_DATABASE, data_text(reference, "db"), NULL,
	               data_is(reference, "kind", META_ROW_POLICY)
	                       ? META_MAY(CREATE_ROW_POLICY)
	                       : META_MAY(CREATE_MASKING_POLICY),
	               err);
}

json_t *sql_policy_get(struct sql_session *s, const json_t *reference)
{
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	return json_deep_copy(meta_policy(m, reference));
}

int sql_policies_allow_drop(struct sql_session *s, const char *db, struct err *err)
{
	_cleanup_json_ json_t *pattern = json_pack("{s:s}", "db", db);
	autofree char *table = pattern && meta_function_scope(s->server->meta, db) > 0
	                               ? find_table(s, pattern, META_OTHER_DATABASES)
	                               : NULL;
	return table ? err_set(err, SQL_ERR(1064),
	                       "Cannot drop database '%.100s': table %.200s has one of its "
	                       "policies; "
	                       "detach it, or use FORCE to leave that table unreadable",
	                       db, table)
	             : 0;
}

static int check_signature(const char *kind, const json_t *is, struct err *err)
{
	const char *returns = data_text(is, "returns.type");
	DATA_EACH(p, json_object_get(is, "parameters"))
		if (types_sketch_named(data_text(p, "declared")))
			return err_set(err, SQL_ERR(1235),
			               "A policy cannot have a parameter of type %s",
			               data_text(p, "declared"));
	if (strcmp(kind, META_ROW_POLICY) == 0)
		return types_parse(returns).kind == TYPES_BOOLEAN
		               ? 0
		               : err_set(err, SQL_ERR(1064),
		                         "A row access policy must return BOOLEAN");
	return meta_policy_types_fit(returns, data_text(is, "parameters.0.type"))
	               ? 0
	               : err_set(err, SQL_ERR(1064),
	                         "A masking policy must return the type of its first parameter");
}

/* Readers control their variables, and FILES() would store credentials. */
static int check_tokens(const char *body, struct err *err)
{
	struct sql_parser p;
	for (sql_parser_init(&p, str_of(body), err); p.t.kind != SQL_TOK_END; sql_advance(&p))
		if (p.t.kind == SQL_TOK_SYSVAR || p.t.kind == SQL_TOK_USERVAR ||
		    p.t.kind == SQL_TOK_PARAM || sql_at_all(&p, "FILES ("))
			return err_set(
				err, SQL_ERR(1351),
				"A policy cannot contain variables, placeholders or FILES()");
	return p.rc;
}

static void add_null(struct buf *b, const json_t *typed)
{
	autofree char *type =
		types_declared_sql(data_text(typed, "type"), data_text(typed, "declared"));
	(void)buf_addf(b, "CAST(NULL AS %s)", type);
}

/* Binds it with the author's privileges. The coalesce gives NULL a type, and the WHERE rejects aggregates and windows. */
static int check_body(const struct sql_query_context *cx, const json_t *is, struct err *err)
{
	const char *body = data_text(is, "body"), *returns = data_text(is, "returns.type");
	_cleanup_buf_ struct buf query = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *columns = NULL;
	(void)buf_addf(&query, "SELECT coalesce((%s\n), ", body);
	add_null(&query, json_object_get(is, "returns"));
	(void)buf_adds(&query, ") AS result FROM (SELECT 1");
	DATA_EACH(p, json_object_get(is, "parameters")) {
		(void)buf_adds(&query, ", ");
		add_null(&query, p);
		sql_add_name(&query, " AS ", data_text(p, "name"));
	}
	(void)buf_addf(&query, ") __parameters WHERE (%s\n) IS NULL", body);
	if (check_tokens(body, err) < 0 ||
	    sql_query_describe(cx, buf_str(&query), "", "", &columns, NULL, err) < 0)
		return err->code;
	const struct types_type found = types_parse(data_text(columns, "0.type")),
				wanted = types_parse(returns);
	if (meta_policy_types_fit(data_text(columns, "0.type"), returns) ||
	    (types_is_time(wanted) && types_is_text(found)))
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "The policy's body has the type %.200s, but must return %.200s",
	               data_text(columns, "0.declared"), data_text(is, "returns.declared"));
}

static int complete(struct sql_session *s, const json_t *reference, int64_t db, json_t *is,
                    struct err *err)
{
	struct sql_query_context cx = sql_session_context(s);
	cx.db = data_text(reference, "db");
	if (sql_session_speaks_trino(s))
		return err_set(err, SQL_ERR(1235),
		               "A policy cannot be written in the Trino dialect; SET sql_dialect = "
		               "'StarRocks'");
	if (strlen(data_text(is, "comment")) > COMMENT_MAX)
		return err_set(err, SQL_ERR(1064), "The comment is too long; the limit is %d bytes",
		               COMMENT_MAX);
	json_object_update_new(is, json_pack("{s:s, s:I, s:i}", "name",
	                                     data_text(reference, "name"), "db_id", (json_int_t)db,
	                                     "mode", (int)sql_mode_stored(cx.modes)));
	if (check_signature(data_text(reference, "kind"), is, err) < 0 ||
	    check_body(&cx, is, err) < 0)
		return err->code;
	if (sql_policy_pin(&cx, is, err) < 0)
		return err_wrap(err, "Cannot distinguish the policy's parameters from columns");
	return sql_policy_check_names(&cx, is, err);
}

static void warn_of_heirs(struct sql_session *s, const json_t *reference)
{
	autofree char *table = find_table(s, reference, META_LIVE_TABLES);
	if (table)
		sql_warn(s, 1105,
		         "Table %.200s has inherited the " META_POLICY
		         ", and denies access until it is created again or detached",
		         table, META_POLICY_ARG(reference));
}

static int change(struct sql_session *s, const struct sql_statement *st, const json_t *reference,
                  struct err *err)
{
	const char *kind = data_text(reference, "kind");
	const int64_t db = meta_function_scope(s->server->meta, data_text(reference, "db"));
	autofree char *key = meta_policy_key(db, st->name);
	_cleanup_json_ json_t *old = meta_definition(s->server->meta, kind, str_of(key));
	json_t *is = json_object_get(st->payload, "is");
	const bool creates = st->replace != SQL_REPLACE_MUST;
	int rc = creates ? sql_policy_may_create(s, reference, err) : 0;
	if (rc == 0 && (!creates || (old && st->replace == SQL_REPLACE_MAY)))
		rc = sql_policy_may(s, reference, is ? META_MAY(ALTER) : META_MAY(DROP), err);
	if (rc < 0 || (st->if_exists && creates == (old != NULL)))
		return rc;
	if (db < 0)
		return err_set(err, SQL_ERR(1049), "Unknown database '%.200s'",
		               data_text(reference, "db"));
	if (old ? st->replace == SQL_REPLACE_NEVER : !creates)
		return err_set(err, SQL_ERR(1064), "The " META_POLICY " %s",
		               META_POLICY_ARG(reference),
		               old ? "already exists" : "does not exist");
	(void)json_object_update_missing(is, json_object_get(old, "is"));
	if (is && complete(s, reference, db, is, err) < 0)
		return err->code;
	if (!is && sql_policies_find_recreated(s, reference, err) < 0)
		return err->code;
	rc = sql_session_submit(s, old ? META_REDEFINE : META_DEFINE,
	                        json_pack("{s:s, s:s, s:O*, s:O*, s:b}", "kind", kind, "name", key,
	                                  "id", json_object_get(old, "id"), "is", is,
	                                  old ? "if_exists" : "if_not_exists", st->if_exists),
	                        err);
	if (rc == 0 && !is)
		warn_of_heirs(s, reference);
	return rc;
}

int sql_run_policy(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	const char *db = NULL;
	if (meta_is_external(st->db ? st->db : s->db))
		return err_set(err, SQL_ERR(1235),
		               "Policies are stored in the internal catalog; write "
		               "default_catalog.database.policy");
	if (sql_session_resolve(s, st->db, &db, err) < 0)
		return err->code;
	_cleanup_json_ json_t *reference =
		json_pack("{s:s, s:s, s:s}", "kind", data_text(st->payload, "kind"), "db", db,
	                  "name", st->name);
	if (!reference || strlen(st->name) > POLICY_NAME_MAX)
		return err_set(err, SQL_ERR(1059),
		               "A policy's name must be UTF-8 of at most %d bytes",
		               POLICY_NAME_MAX);
	return change(s, st, reference, err) < 0 ? err->code : sink->ok(sink, 0, NULL, err);
}
