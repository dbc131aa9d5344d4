#include "engine/sql/query/policy/policy.h"

#include "engine/catalog/state/access/identity.h"
#include "engine/catalog/state/access/policy.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/query/external/identity.h"
#include "engine/planner/bind/policy.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/policy/body.h"
#include "engine/sql/query/policy/fit.h"
#include "engine/sql/query/policy/fold.h"
#include "engine/sql/query/policy/pin.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/vars.h"
#include "engine/planner/bind/scan_columns.h"
#include "lib/data/json.h"

enum { BOTH_KINDS = SQL_POLICY_ROWS | SQL_POLICY_MASKS, LOOKUP_MS = 300000 };

/* == bodies ================================================================================================== */
static int resolve(struct sql_query *q, json_t *policy)
{
	json_t *is = json_object_get(policy, "is");
	const struct sql_query_context cx =
		sql_body_context(q->cx, data_text(policy, "db"), data_get_int(is, "mode", 0));
	_cleanup_json_ json_t *named = json_deep_copy(json_object_get(is, "parameters"));
	struct err ambiguous = ERR_INIT;
	/* The leader may not have pinned a restored policy yet. */
	(void)sql_policy_pin(&cx, is, &(struct err)ERR_INIT);
	sql_policy_use_pin(is);
	const struct sql_fold f = { q, &cx, json_object_get(is, "parameters"), .err = q->err };
	const bool masks = json_object_get(policy, "column");
	_cleanup_json_ json_t *body = NULL;
	int rc = sql_body_parse(q, &cx, data_text(is, "body"), &body);
	if (rc == 0) {
		(void)sql_policy_cut_ambiguous(body, named, &ambiguous);
		rc = (masks ? sql_fold_value : sql_fold_condition)(&f, body);
	}
	if (rc < 0)
		return rc == SQL_ERR(1317) || rc == SQL_ERR(1142)
		               ? rc
		               : bind_policy_failed(policy, q->err);
	const bool open = masks ? !data_get(body, "column_names.1") &&
	                                  str_caseeqs(str_of(data_text(is, "parameters.0.name")),
	                                              data_text(body, "column_names.0"))
	                        : sql_condition_is(body, true);
	if (!open && ambiguous.code) {
		*q->err = ambiguous;
		return bind_policy_failed(policy, q->err);
	}
	return open ? 0 : json_object_set(policy, "body", body);
}

static int resolve_and_record(struct sql_query *q, const char *attachment, json_t *policy)
{
	const struct sql_query_context *around = q->cx;
	_cleanup_(sql_dependencies_clear) struct sql_dependencies own = { 0 };
	_cleanup_json_ json_t *known = sql_depend_on_known_policy(around, attachment);
	if (known) {
		q->is_volatile |= plan_tree_is_volatile(known);
		return json_object_update(policy, known);
	}
	struct sql_query_context cx = *around;
	cx.dependencies = &own;
	sql_depend_on_part(&cx, META_PART_GLOBAL); /* A body has the global time zone. */
	q->cx = &cx;
	const int rc = resolve(q, policy);
	q->cx = around;
	own.unknown |= rc < 0;
	sql_depend_on_tree(around, (struct sql_dependency){ SQL_ON_POLICY, .text = attachment },
	                   policy, &own);
	return rc;
}

int sql_policy_resolve(struct sql_query *q, json_t *policy)
{
	q->bind.reads_entitlements = true;
	if (!q->cx->dependencies)
		return resolve(q, policy);
	autofree char *attachment = data_json_text(policy);
	const int rc = resolve_and_record(q, attachment, policy);
	/* A policy that is the same for all accounts has no dependency of its own, and its constants do not become parameters. */
	if (rc == 0 && q->bind.wants_outlines && q->bind.has_parameters &&
	    sql_dependencies_find(q->cx->dependencies,
	                          &(struct sql_dependency){ SQL_ON_POLICY, .text = attachment }))
		sql_marker_add_policy(&q->bind.marker, attachment, policy);
	return rc;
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
		    sql_policy_resolve(q, policy) < 0)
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
	_cleanup_json_ json_t *all = json_array(), *policies = NULL;
	meta_rdlock(m);
	meta_policies_of_rows(m, db, name, all);
	const size_t own = json_array_size(meta_policies_on(m, db, name));
	int rc = meta_policies_resolve(m, all, &policies, q->err);
	meta_rdunlock(m);
	if (rc == 0)
		rc = keep_restrictions(q, name, json_array_size(all) > own ? BOTH_KINDS : what,
		                       policies);
	if (rc == 0)
		*ret = json_array_size(policies) ? TAKE_PTR(policies) : NULL;
	return rc;
}

static int dropped(const struct plan_table *t, struct err *err)
{
	return err_set(err, SQL_ERR(1146), "Table '%.200s.%.200s' doesn't exist", t->db, t->name);
}

json_t *sql_policies_of_names(struct meta *m, const char *db, const char *name,
                              const json_t *aliases)
{
	json_t *all = json_array();
	meta_policies_add(all, meta_policies_on(m, db, name));
	DATA_EACH(alias, aliases)
		meta_policies_add(
			all, meta_policies_on(m, data_text(alias, "db"), data_text(alias, "name")));
	if (!json_array_size(all))
		json_decref(TAKE_PTR(all));
	return all;
}

json_t *sql_policies_of_external(struct meta *m, const struct plan_table *t)
{
	return sql_policies_of_names(m, t->db, t->name, json_object_get(t->lake, SQL_LAKE_ALIASES));
}

static int attached_to(struct meta *m, const struct plan_table *t, json_t **ret, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	if (t->lake) {
		_cleanup_json_ json_t *all = sql_policies_of_external(m, t);
		return meta_policies_resolve(m, all, ret, err);
	}
	const struct meta_table *stored = meta_table_by_id(m, t->id);
	if (!stored)
		return dropped(t, err);
	if (meta_policies_resolve(m, meta_table_policies(m, stored), ret, err) < 0)
		return err->code;
	sql_policies_fit_table(*ret, stored);
	return 0;
}

static const struct lake_table *lake_table_of(const struct sql_query *q, const struct plan_table *t)
{
	for (size_t i = 0; i < q->attempt.externals.n; i++)
		if (q->attempt.externals.v[i]->bound == t)
			return q->attempt.externals.v[i]->table;
	return NULL;
}

/* Only the policies that restrict the user must fit the table. */
static int check_fit(const struct sql_query *q, const struct plan_table *t, json_t *policies,
                     struct err *err)
{
	if (t->lake) {
		const struct lake_table *lake = lake_table_of(q, t);
		sql_policies_fit_external(policies, json_object_get(t->lake, "fields"),
		                          lake ? lake->metadata : NULL);
	}
	DATA_EACH(policy, policies) {
		const char *column = data_get_str(policy, "column"),
			   *why = data_get_str(policy, SQL_POLICY_MISFIT);
		if (why)
			(void)err_set(err, SQL_ERR(1142), "%s", why);
		else if (column && meta_mask_of(policies, column) != policy)
			(void)err_set(err, SQL_ERR(1142),
			              "the column '%.200s' has another mask too", column);
		else
			continue;
		return bind_policy_failed(policy, err);
	}
	return 0;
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
	/* All names of a table count. If the statement writes a resource link, `in` has its target. */
	const json_t *link = json_object_get(t->lake, SQL_LAKE_TARGET);
	autofree char *source = link ? meta_external_policies_key(data_text(link, "db"),
	                                                          data_text(link, "name"))
	                             : meta_external_policies_key(t->db, t->name),
		      *target = meta_external_policies_key(in->db, in->table);
	return t->lake && strcmp(source, target) == 0;
}

/* A change can name the UTC copies of its target (lake_target.h). */
static void mask_copies(const struct plan_table *t, json_t *policies)
{
	DATA_EACH(field, json_object_get(t->lake, "fields")) {
		const char *original = data_get_str(field, "copy_of");
		json_t *mask = original ? json_deep_copy(meta_mask_of(policies, original)) : NULL;
		(void)json_object_set(mask, "column", json_object_get(field, "name"));
		(void)json_array_append_new(policies, mask);
	}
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
	if (check_fit(q, t, policies, err) < 0)
		return err->code;
	mask_copies(t, policies);
	for (size_t i = json_array_size(policies); i-- > 0;) {
		json_t *policy = json_array_get(policies, i);
		const struct sql_query_context body = sql_body_context(q->cx, "", 0);
		json_object_set_new(policy, BIND_POLICY_ZONE,
		                    json_string(*body.zone ? body.zone : "UTC"));
		if (!json_object_get(policy, "column"))
			q->retry.policies.may_read_hidden |= !q->retry.barriers;
		else if (target && mode == SQL_POLICIES_FILTER_TARGET)
			/* A changed row keeps its stored values. */
			json_array_remove(policies, i);
		else if (written)
			json_object_set_new(policy, BIND_UNREADABLE, json_true());
	}
	*ret = TAKE_PTR(policies);
	return 0;
}

static bool has_policy(const json_t *attachments, const json_t *policy)
{
	DATA_EACH(a, attachments)
		if (meta_policy_matches(a, policy))
			return true;
	return false;
}

/* Returns the first of the policies that one of the tables lacks, or NULL. */
static const json_t *first_unapplied(struct meta *m, const struct plan_query *bound,
                                     const json_t *policies)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	for (size_t i = 0; i < bound->n_tables; i++) {
		const struct plan_table *t = bound->tables[i];
		_cleanup_json_ json_t *all =
			t->lake ? sql_policies_of_external(m, t) : json_array();
		if (!t->lake)
			meta_policies_of_rows(m, t->db, t->name, all);
		DATA_EACH(policy, policies)
			if (!has_policy(all, policy))
				return policy;
	}
	return bound->n_tables ? NULL : json_array_get(policies, 0);
}

/* Policies are enforced at scans. So a view that has inherited one admits a restricted user only if all its tables have it too. */
static int check_view(struct sql_query *q, const struct plan_table *t, struct err *err)
{
	struct meta *m = q->cx->server->meta;
	_cleanup_json_ json_t *policies = NULL;
	if (attached_to(m, t, &policies, err) < 0 ||
	    keep_restrictions(q, t->name, BOTH_KINDS, policies) < 0)
		return err->code;
	if (!json_array_size(policies))
		return 0;
	const struct sql_query_context cx = sql_body_context(q->cx, t->view->db, t->view->mode);
	_cleanup_(sql_query_free) struct sql_query own = { .cx = &cx, .stored = true, .err = err };
	const struct bind_catalog catalog = sql_body_catalog(&own);
	if (sql_body_parse_query(&own, &cx, t->view->query, &own.ast) < 0 ||
	    bind_query(&catalog, cx.db, t->view->query, json_incref(own.ast), &own.attempt.bound,
	               err) < 0)
		return bind_policy_failed(json_array_get(policies, 0), err);
	const json_t *policy = first_unapplied(m, own.attempt.bound, policies);
	if (!policy)
		return 0;
	(void)err_set(err, SQL_ERR(1142),
	              "view '%.100s' has inherited it with its name, but reads a table without it",
	              t->name);
	return bind_policy_failed(policy, err);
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
	_cleanup_json_ json_t *external = t->lake ? sql_policies_of_external(m, t) : NULL;
	const bool has_policies = stored ? meta_table_policies(m, stored) : external,
		   materialized = stored && json_object_get(stored->properties, META_MATERIALIZED);
	meta_rdunlock(m);
	if (!stored && !t->lake)
		return dropped(t, err);
	if (materialized && !t->view && open_materialized(q, t, err) < 0)
		return err->code;
	return !has_policies ? 0 : t->view ? check_view(q, t, err) : BIND_HAS_POLICIES;
}

/* Returns the table's latest committed state, ignoring the transaction's snapshot. */
static int committed_table(void *query, const char *db, const char *name, struct plan_table **ret,
                           struct err *err)
{
	const struct sql_query *q = query;
	const struct sql_query_context cx = { .server = q->cx->server };
	const struct bind_catalog committed = sql_query_catalog(&(struct sql_query){ .cx = &cx });
	const int rc = committed.table(committed.arg, db, name, ret, err);
	/* The snapshot adds the files, unless it is a transaction's and so may be older. */
	if (rc == 0 && q->bind.wants_outlines && !q->cx->txn)
		plan_table_drop_files(*ret);
	return rc;
}

static void for_policy(struct bind_catalog *catalog)
{
	catalog->table = committed_table;
	catalog->arg = catalog->view_arg;
	catalog->view = sql_body_view;
}

void sql_policy_catalog(const struct sql_query *q, struct bind_catalog *catalog)
{
	catalog->policies = policies_of;
	catalog->protect = protect;
	catalog->for_policy = for_policy;
	catalog->barriers = q->retry.barriers;
}

static void fold_view(struct sql_query *q, const char *db, json_t *select)
{
	const struct sql_query_context *of = q->cx;
	json_t *where = json_object_get(select, "where_clause");
	if (!json_is_object(where) || data_get(select, "cte_map.map.0") || !of->session ||
	    of->txn || of->binding || of->policies != SQL_POLICIES_APPLY || q->stored ||
	    q->cx->lookup_depth)
		return;
	struct sql_query_context cx = sql_body_context(of, db, 0);
	cx.modes = of->modes;
	memcpy(cx.zone, of->zone, sizeof(cx.zone));
	/* The query itself reports a failure. */
	(void)sql_fold_condition(
		&(struct sql_fold){ q, &cx, .optional = true, .err = &(struct err)ERR_INIT },
		where);
}

/* No optimizer moves an expression below a LIMIT. */
void sql_policy_guard_view(struct sql_query *q, const char *db, json_t *select)
{
	json_t *modifiers = json_object_get(select, "modifiers");
	bool limited = false;
	fold_view(q, db, select);
	DATA_EACH(modifier, modifiers)
		limited |= data_is(modifier, "type", "LIMIT_MODIFIER");
	if (limited || q->stored)
		return;
	if (q->retry.barriers)
		json_array_append_new(modifiers,
		                      ast_new_limit(ast_new_int(BIND_BARRIER_ROWS), NULL));
	else
		q->retry.policies.may_read_hidden = true;
}

/* == for statements ========================================================================================== */
struct sql_query_context sql_policy_context(struct sql_session *s)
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

int sql_policy_external_restrictions(const struct sql_query_context *cx,
                                     const struct sql_external *x, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *names = sql_external_aliases(x), *all = json_array();
	json_array_insert_new(names, 0, json_pack("{s:s, s:s}", "db", x->db, "name", x->name));
	DATA_EACH(name, names) {
		_cleanup_json_ json_t *policies = NULL;
		if (sql_policy_restrictions(cx, data_text(name, "db"), data_text(name, "name"),
		                            &policies, err) < 0)
			return err->code;
		meta_policies_add(all, policies);
	}
	sql_policies_fit_external(all, x->table->fields, x->table->metadata);
	*ret = json_array_size(all) ? TAKE_PTR(all) : NULL;
	return 0;
}

static int check_paths(const struct sql_query_context *cx, const json_t *paths, struct err *err)
{
	_cleanup_json_ json_t *names = meta_names_protecting_files(cx->server->meta, paths);
	DATA_EACH(name, names) {
		_cleanup_json_ json_t *policies = NULL;
		if (sql_policy_restrictions(cx, data_text(name, "db"), data_text(name, "name"),
		                            &policies, err) < 0)
			return err->code;
		if (policies)
			return sql_policy_deny(json_array_get(policies, 0), "read the files of",
			                       data_text(name, "name"), err);
	}
	return 0;
}

int sql_policy_check_files(const struct sql_query *q, const struct plan_table *t)
{
	if (mode_of(q) == SQL_POLICIES_BYPASS)
		return 0;
	_cleanup_json_ json_t *files = json_array();
	for (size_t i = 0; i < t->n_objects; i++)
		json_array_append_new(files, json_sprintf("%s/%s", data_text(t->s3, "bucket"),
		                                          t->objects[i].key));
	return check_paths(q->cx, files, q->err);
}

int sql_policy_check_listing(const struct sql_query_context *cx, const json_t *listing,
                             struct err *err)
{
	_cleanup_json_ json_t *files = json_array();
	DATA_EACH(object, json_object_get(listing, "objects"))
		json_array_append_new(files, json_sprintf("%s/%s", data_text(listing, "s3.bucket"),
		                                          data_text(object, "key")));
	return check_paths(cx, files, err);
}

int sql_policy_unrestricted(struct sql_session *s, const char *db, const char *name, unsigned what,
                            struct err *err)
{
	const struct sql_query_context cx = sql_policy_context(s);
	_cleanup_json_ json_t *policies = NULL;
	if (by_name(&(struct sql_query){ .cx = &cx, .err = err }, db, name, what, &policies) < 0)
		return err->code;
	return policies ? sql_policy_deny(json_array_get(policies, 0), "use this operation on",
	                                  name, err)
	                : 0;
}
