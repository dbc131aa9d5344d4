#include "engine/sql/query/policy/policy.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/query/policy/fold.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

enum { BOTH_KINDS = SQL_POLICY_ROWS | SQL_POLICY_MASKS, LOOKUP_MS = 300000 };

/* == bodies ================================================================================================== */
/* Of the session, only the identity counts: not its transaction, database, sql_mode or time zone. */
static struct sql_query_context body_context(const struct sql_query_context *of, const char *db,
                                             int64_t mode)
{
	struct sql_query_context cx = { .server = of->server,
		                        .session = of->session,
		                        .db = db,
		                        .user = of->user,
		                        .scope = "",
		                        .modes = sql_mode_stored((unsigned)mode),
		                        .now_ms = of->now_ms,
		                        .query_timeout_ms = of->query_timeout_ms,
		                        .pending_timeout_ms = of->pending_timeout_ms };
	autofree char *zone = NULL;
	enum sql_var_type type;
	if (sql_var_get(of->session, "time_zone", SQL_SCOPE_GLOBAL, &zone, &type, NULL) == 0)
		(void)snprintf(cx.zone, sizeof(cx.zone), "%s", zone);
	memcpy(cx.warehouse, of->warehouse, sizeof(cx.warehouse));
	return cx;
}

static int parse_stored(struct sql_query *q, const struct sql_query_context *cx, const char *text,
                        json_t **ret)
{
	struct sql_query own = { .cx = cx, .stored = true, .in_view = true, .err = q->err };
	const int rc = sql_query_parse_text(&own, cx->db, cx->modes, str_of(text), ret);
	q->momentary |= own.momentary;
	q->is_volatile |= own.is_volatile;
	return rc;
}

static int parse_body(struct sql_query *q, const struct sql_query_context *cx, const json_t *is,
                      json_t **ret)
{
	autofree char *text = xasprintf("SELECT (%s\n)", data_text(is, "body"));
	_cleanup_json_ json_t *select = NULL;
	if (parse_stored(q, cx, text, &select) < 0)
		return q->err->code;
	json_t *items = json_object_get(select, "select_list");
	if (json_array_size(items) != 1 || !data_is(select, "from_table.type", "EMPTY"))
		return err_set(q->err, SQL_ERR(1064),
		               "The body of a policy must be one expression");
	ast_canonical(items);
	*ret = json_incref(json_array_get(items, 0));
	(void)json_object_del(*ret, "query_name");
	return 0;
}

/* Adds the folded "body", unless it hides nothing. */
static int resolve(struct sql_query *q, json_t *policy)
{
	const json_t *is = json_object_get(policy, "is");
	const struct sql_query_context cx =
		body_context(q->cx, data_text(policy, "db"), data_get_int(is, "mode", 0));
	const struct sql_fold f = { q, &cx, json_object_get(is, "parameters"), .err = q->err };
	const bool masks = json_object_get(policy, "column");
	_cleanup_json_ json_t *body = NULL;
	int rc = parse_body(q, &cx, is, &body);
	if (rc == 0)
		rc = (masks ? sql_fold_value : sql_fold_condition)(&f, body);
	if (rc < 0)
		return rc == SQL_ERR(1317) || rc == SQL_ERR(1142)
		               ? rc
		               : bind_policy_failed(policy, q->err);
	const bool open = masks ? !data_get(body, "column_names.1") &&
	                                  str_caseeqs(str_of(data_text(is, "parameters.0.name")),
	                                              data_text(body, "column_names.0"))
	                        : sql_fold_is(body, true);
	return open ? 0 : json_object_set(policy, "body", body);
}

/* Removes the policies that hide nothing, and those of other kinds. */
static int keep_restrictions(struct sql_query *q, const char *table, unsigned what,
                             json_t *policies)
{
	if (json_array_size(policies) && !q->cx->session)
		return err_set(
			q->err, SQL_ERR(1142),
			"Access denied: this operation cannot apply the policies of table '%.200s'",
			table);
	if (json_array_size(policies) && q->cx->lookup_depth > BIND_POLICIES_DEEP)
		return err_set(q->err, SQL_ERR(1142), BIND_POLICY_CYCLE, table);
	for (size_t i = json_array_size(policies); i-- > 0;) {
		json_t *policy = json_array_get(policies, i);
		if (what & (json_object_get(policy, "column") ? SQL_POLICY_MASKS
		                                              : SQL_POLICY_ROWS) &&
		    resolve(q, policy) < 0)
			return q->err->code;
		if (!json_object_get(policy, "body"))
			json_array_remove(policies, i);
	}
	return 0;
}

/* == attachments ============================================================================================= */

static int by_name(struct sql_query *q, const char *db, const char *name, unsigned what,
                   json_t **ret)
{
	struct meta *m = q->cx->server->meta;
	_cleanup_json_ json_t *inherited = json_array(), *policies = NULL;
	meta_rdlock(m);
	const json_t *own = meta_policies_on(m, db, name);
	meta_policies_of_sources(m, meta_has_db(m, db) ? meta_table(m, db, name) : NULL, inherited);
	int rc = meta_policies_resolve(m, own ? own : inherited, &policies, q->err);
	meta_rdunlock(m);
	if (rc == 0)
		rc = keep_restrictions(q, name, own ? what : BOTH_KINDS, policies);
	if (rc == 0)
		*ret = json_array_size(policies) ? TAKE_PTR(policies) : NULL;
	return rc;
}

static int dropped(const struct plan_table *t, struct err *err)
{
	return err_set(err, SQL_ERR(1146), "Table '%.200s.%.200s' doesn't exist", t->db, t->name);
}

static int attached_to(struct meta *m, const struct plan_table *t, json_t **ret, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	if (t->lake)
		return meta_policies_resolve(m, meta_policies_on(m, t->db, t->name), ret, err);
	const struct meta_table *stored = meta_table_by_id(m, t->id);
	return stored ? meta_policies_resolve(m, meta_table_policies(m, stored), ret, err)
	              : dropped(t, err);
}

int sql_policy_deny(const json_t *policy, const char *action, const char *table, struct err *err)
{
	return err_set(err, SQL_ERR(1142),
	               "Access denied: cannot %s table '%.*s', because %s '%s.%s' restricts you",
	               action, (int)strcspn(table, META_IN), table, data_text(policy, "kind"),
	               data_text(policy, "db"), data_text(policy, "name"));
}

/* == the binder's callbacks ================================================================================== */
/* The only definition that is bound with policies is that of a new materialized view, which is checked as its refreshes will be. */
static enum sql_policy_mode mode_of(const struct sql_query *q)
{
	if (!q->stored)
		return q->cx->policies;
	return strcmp(q->cx->user, "root") == 0 ? SQL_POLICIES_BYPASS : SQL_POLICIES_REFUSE;
}

static bool is_written(const struct sql_query *q, const struct plan_table *t)
{
	const struct sql_insert *in = q->external_insert;
	if (!in)
		return t->id == data_get_int(q->output, "table", -1);
	autofree char *source = meta_external_policies_key(t->db, t->name),
		      *target = meta_external_policies_key(in->db, in->table);
	return t->lake && strcmp(source, target) == 0;
}

static int policies_of(void *query, const struct plan_table *t, bool target, json_t **ret,
                       struct err *err)
{
	struct sql_query *q = query;
	const enum sql_policy_mode mode = mode_of(q);
	_cleanup_json_ json_t *policies = NULL;
	if (attached_to(q->cx->server->meta, t, &policies, err) < 0 ||
	    keep_restrictions(q, t->name, BOTH_KINDS, policies) < 0)
		return err->code;
	const json_t *first = json_array_get(policies, 0);
	q->retry.policies.restricted |= first != NULL;
	const bool written = target || is_written(q, t);
	if (first && t->lake && strchr(t->name, '$'))
		return sql_policy_deny(first, "read the metadata", t->name, err);
	if (first && mode == SQL_POLICIES_REFUSE)
		return sql_policy_deny(first, "materialize", t->name, err);
	if (first && mode == SQL_POLICIES_APPLY &&
	    (target || (written && json_is_object(json_object_get(q->output, "merge")))))
		return sql_policy_deny(first, "rewrite rows of", t->name, err);
	for (size_t i = json_array_size(policies); i-- > 0;) {
		json_t *policy = json_array_get(policies, i);
		if (!json_object_get(policy, "column"))
			q->retry.policies.may_read_hidden |= !q->retry.barriers;
		else if (
			target &&
			mode == SQL_POLICIES_FILTER_TARGET) /* a changed row keeps its stored values */
			json_array_remove(policies, i);
		else if (written)
			json_object_set_new(policy, BIND_UNREADABLE, json_true());
	}
	*ret = TAKE_PTR(policies);
	return 0;
}

static int open_materialized(struct sql_query *q, struct plan_table *t, struct err *err)
{
	struct meta *m = q->cx->server->meta;
	_cleanup_json_ json_t *inherited = json_array(), *policies = NULL;
	meta_rdlock(m);
	const struct meta_table *stored = meta_table_by_id(m, t->id);
	meta_policies_of_sources(m, stored, inherited);
	const int rc =
		stored ? meta_policies_resolve(m, inherited, &policies, err) : dropped(t, err);
	meta_rdunlock(m);
	if (rc < 0 || keep_restrictions(q, t->name, BOTH_KINDS, policies) < 0)
		return err->code;
	if (!json_array_size(policies))
		return 0;
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	stored = meta_table_by_id(m, t->id);
	if (!stored)
		return dropped(t, err);
	t->view = sql_synchronous_view(stored);
	t->view->invoker = false;
	return 0;
}

static int protect(void *query, struct plan_table *t, struct err *err)
{
	struct sql_query *q = query;
	struct meta *m = q->cx->server->meta;
	if (mode_of(q) == SQL_POLICIES_BYPASS || (!t->lake && t->id & SQL_SOURCE_ID))
		return 0;
	meta_rdlock(m);
	const struct meta_table *stored = t->lake ? NULL : meta_table_by_id(m, t->id);
	const bool has_policies = stored ? meta_table_policies(m, stored)
	                                 : meta_policies_on(m, t->db, t->name),
		   materialized = stored && json_object_get(stored->properties, META_MATERIALIZED);
	meta_rdunlock(m);
	if (!stored && !t->lake)
		return dropped(t, err);
	return has_policies ? BIND_HAS_POLICIES : materialized ? open_materialized(q, t, err) : 0;
}

static int view_in_policy(void *query, const struct meta_view *v, json_t **ret_node,
                          char **ret_text, struct err *err)
{
	struct sql_query *q = query;
	const struct sql_query_context cx = body_context(q->cx, v->db, v->mode);
	if (parse_stored(q, &cx, v->query, ret_node) < 0)
		return err->code;
	*ret_text = xstrdup(v->query);
	return 0;
}

/* The tables as they are committed now, whatever the transaction's snapshot. */
static void for_policy(struct bind_catalog *catalog)
{
	const struct sql_query *q = catalog->view_arg;
	const struct sql_query_context cx = { .server = q->cx->server };
	const struct bind_catalog committed = sql_query_catalog(&(struct sql_query){ .cx = &cx });
	catalog->table = committed.table;
	catalog->arg = committed.arg;
	catalog->view = view_in_policy;
}

void sql_policy_catalog(const struct sql_query *q, struct bind_catalog *catalog)
{
	catalog->policies = policies_of;
	catalog->protect = protect;
	catalog->for_policy = for_policy;
	catalog->barriers = q->retry.barriers;
}

void sql_policy_fold_view(struct sql_query *q, const char *db, json_t *select)
{
	const struct sql_query_context *of = q->cx;
	json_t *where = json_object_get(select, "where_clause");
	if (!json_is_object(where) || data_get(select, "cte_map.map.0") || !of->session ||
	    of->txn || of->binding || of->policies != SQL_POLICIES_APPLY || q->stored ||
	    q->cx->lookup_depth)
		return;
	struct sql_query_context cx = body_context(of, db, 0);
	cx.modes = of->modes;
	memcpy(cx.zone, of->zone, sizeof(cx.zone));
	/* The query itself reports a failure. */
	(void)sql_fold_condition(
		&(struct sql_fold){ q, &cx, .optional = true, .err = &(struct err)ERR_INIT },
		where);
}

/* == for statements ========================================================================================== */
/* sql_session_context() would give the session another query ID. */
static struct sql_query_context context_of(struct sql_session *s)
{
	struct sql_query_context cx = { .server = s->server,
		                        .session = s,
		                        .user = s->user,
		                        .query_timeout_ms = LOOKUP_MS,
		                        .pending_timeout_ms = LOOKUP_MS };
	autofree char *warehouse = sql_session_text(s, "warehouse");
	(void)snprintf(cx.warehouse, sizeof(cx.warehouse), "%s", warehouse ? warehouse : "");
	return cx;
}

int sql_policy_restrictions(const struct sql_query_context *cx, const char *db, const char *name,
                            json_t **ret, struct err *err)
{
	return by_name(&(struct sql_query){ .cx = cx, .err = err }, db, name, BOTH_KINDS, ret);
}

int sql_policy_unrestricted(struct sql_session *s, const char *db, const char *name, unsigned what,
                            struct err *err)
{
	const struct sql_query_context cx = context_of(s);
	_cleanup_json_ json_t *policies = NULL;
	if (by_name(&(struct sql_query){ .cx = &cx, .err = err }, db, name, what, &policies) < 0)
		return err->code;
	return policies ? sql_policy_deny(json_array_get(policies, 0), "use this operation on",
	                                  name, err)
	                : 0;
}
