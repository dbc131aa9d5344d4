#include "engine/sql/write/new_name.h"

#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/access/identity.h"
#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/apply/guard.h"
#include "engine/catalog/state/hidden.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/planner/bind/policy.h"
#include "engine/sql/query/external/identity.h"
#include "engine/sql/query/policy/new_rows.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/write/probe.h"
#include "lib/data/json.h"
#include "lib/data/member.h"

/* The probe reads an internal table under this name, because a temporary table could hide its own. */
#define ROWS "__roost_renamed"

struct change {
	const struct sql_query_context *cx;
	const char *db, *table;           /* The probe reads this table. */
	const struct sql_source *sources; /* NULL for an external table. */
	const char *name;
};

static int count_violations(const struct change *c, const json_t *policy, int64_t *ret,
                            struct err *err)
{
	struct sql_query_context cx;
	_cleanup_json_ json_t *condition = NULL;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	autofree char *catalog = meta_is_external(c->db) ? str_dup(meta_catalog_name(c->db))
	                                                 : xstrdup("default_catalog");
	sql_add_name(&text, "SELECT count(*) FROM ", catalog);
	sql_add_name(&text, ".", meta_db_name(c->db));
	sql_add_name(&text, ".", c->table);
	if (sql_policy_violation(c->cx, policy, &cx, &condition, err) < 0)
		return err->code;
	const struct sql_probe probe = { .text = buf_str(&text),
		                         .sources = c->sources,
		                         .where = condition };
	return sql_probe_count(&cx, &probe, ret, err);
}

/* If the table already restricts the user, the outcome would depend on hidden rows. */
static int check_rows(const struct change *c, const json_t *gained, const json_t *restrictions,
                      struct err *err)
{
	if (restrictions)
		return sql_policy_deny(json_array_get(gained, 0), "move hidden rows to", c->name,
		                       err);
	DATA_EACH(policy, gained) {
		int64_t violations = 0;
		if (count_violations(c, policy, &violations, err) < 0)
			return bind_policy_failed(policy, err);
		if (violations)
			return sql_policy_deny(policy, "move these rows to", c->name, err);
	}
	return 0;
}

static struct plan_table *all_rows(const struct meta_table *t, const void *arg)
{
	(void)arg;
	return plan_table_copy(t);
}

static bool has_uncommitted_writes(struct meta *m, int64_t table)
{
	_cleanup_json_ json_t *open = meta_txn_list(m);
	DATA_EACH(txn, open)
		if (data_get_int(txn, "table", 0) == table &&
		    meta_txn_kind_named(data_text(txn, "kind")) != META_TXN_COMPACTION)
			return true;
	return false;
}

int sql_new_name_check(struct sql_session *s, const char *db, const char *table, const char *name,
                       json_t *payload, struct err *err)
{
	const struct sql_query_context cx = sql_policy_context(s);
	_cleanup_json_ json_t *gained = NULL, *restrictions = NULL;
	if (sql_policy_heritage(&cx, db, table, name, &gained, err) < 0)
		return err->code;
	if (!gained)
		return 0;
	if (sql_policy_restrictions(&cx, db, table, &restrictions, err) < 0)
		return err->code;
	meta_rdlock(s->server->meta);
	const struct meta_table *t = meta_table(s->server->meta, db, table);
	const int64_t id = t ? t->id : 0;
	const bool staged = t && meta_has_temporary_partitions(s->server->meta, t);
	if (t)
		json_array_append_new(data_member(payload, "unwritten", JSON_ARRAY),
		                      meta_guard_unwritten(t));
	meta_rdunlock(s->server->meta);
	/* The probe cannot read uncommitted rows or temporary partitions, which would follow the table to the new name. */
	if (has_uncommitted_writes(s->server->meta, id))
		return sql_policy_deny(json_array_get(gained, 0), "move uncommitted rows to", name,
		                       err);
	if (staged)
		return sql_policy_deny(json_array_get(gained, 0), "move temporary partitions to",
		                       name, err);
	const struct sql_source sources[] = { { ROWS, id, all_rows, NULL }, { 0 } };
	s->changes_db = db;
	s->changes_table = ROWS;
	const int rc = check_rows(&(struct change){ &cx, db, ROWS, sources, name }, gained,
	                          restrictions, err);
	s->changes_db = s->changes_table = NULL;
	return rc;
}

/* Returns the attachments of the name, and of its aliases, which are stolen. */
static json_t *attachments_of(struct meta *m, const char *db, const char *name, json_t *aliases)
{
	meta_rdlock(m);
	json_t *all = sql_policies_of_names(m, db, name, aliases);
	meta_rdunlock(m);
	json_decref(aliases);
	return all;
}

int sql_new_name_check_external(struct sql_session *s, const struct sql_external *x,
                                const char *name, bool *ret_checked, struct err *err)
{
	struct meta *m = s->server->meta;
	const struct sql_query_context cx = sql_policy_context(s);
	_cleanup_json_ json_t *own = attachments_of(m, x->db, x->name, sql_external_aliases(x));
	_cleanup_json_ json_t *next =
		attachments_of(m, x->db, name, meta_names_awaiting(m, x->db, name));
	_cleanup_json_ json_t *gained = NULL, *restrictions = NULL;
	if (sql_policy_gains(&cx, next, own, &gained, err) < 0)
		return err->code;
	if (!gained)
		return 0;
	*ret_checked = true;
	return sql_policy_external_restrictions(&cx, x, &restrictions, err) < 0
	               ? err->code
	               : check_rows(&(struct change){ &cx, x->db, x->name, NULL, name }, gained,
	                            restrictions, err);
}
