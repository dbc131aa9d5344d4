#include "engine/sql/write/protected.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/access/protected_name.h"
#include "engine/sql/query/external/identity.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/background.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/query/policy/pin.h"
#include "engine/sql/query/policy/new_rows.h"
#include "engine/sql/query/policy/policy.h"
#include "lib/data/json.h"

static int check(struct sql_session *s, const char *db, const char *name, unsigned what,
                 struct err *err)
{
	const struct meta_who me = sql_who(s);
	meta_rdlock(s->server->meta);
	const bool controls = meta_controls_policies(s->server->meta, &me, db, name);
	meta_rdunlock(s->server->meta);
	return controls ? 0 : sql_policy_unrestricted(s, db, name, what, err);
}

int sql_protected_read(struct sql_session *s, const char *db, const char *name, struct err *err)
{
	return check(s, db, name, SQL_POLICY_ROWS | SQL_POLICY_MASKS, err);
}

int sql_protected_aliases(struct sql_session *s, const struct sql_external *x, struct err *err)
{
	_cleanup_json_ json_t *aliases = sql_external_aliases(x);
	DATA_EACH(alias, aliases)
		if (sql_protected_read(s, data_text(alias, "db"), data_text(alias, "name"), err) <
		    0)
			return err->code;
	return 0;
}

static int check_show(struct sql_session *s, const struct sql_show *q, struct err *err)
{
	static const char *const words[] = { "PARTITIONS", "TEMPORARY PARTITIONS", "TABLET",
		                             "TABLETS" };
	const char *db = q->db ? q->db : s->db;
	/* To a user without privileges, the table does not exist. */
	for (size_t i = 0; q->name && i < ARRAY_LEN(words); i++)
		if (q->kind == sql_show_kind(words[i]) &&
		    sql_may(s, META_ON_ANY, db, q->name, META_MAY_ALL, NULL) == 0)
			return sql_protected_read(s, db, q->name, err);
	return 0;
}

/* Tables that return from the recycle bin, or arrive with their database, take protected names with rows that nothing has checked.
 * A NULL name means all names in the database. */
static int check_vacant_names(struct sql_session *s, const char *db, const char *name,
                              struct err *err)
{
	struct meta *m = s->server->meta;
	const struct meta_who me = sql_who(s);
	meta_rdlock(m);
	_cleanup_json_ json_t *attachments = meta_names_heritage(m, db, name);
	const bool controls = meta_may_apply(m, &me, attachments);
	meta_rdunlock(m);
	if (controls)
		return 0;
	const struct sql_query_context cx = sql_policy_context(s);
	_cleanup_json_ json_t *restricting = NULL;
	if (sql_policy_gains(&cx, attachments, NULL, &restricting, err) < 0)
		return err->code;
	return restricting ? sql_policy_deny(json_array_get(restricting, 0),
	                                     "move unchecked rows to", name ? name : db, err)
	                   : 0;
}

static bool may_change_columns(enum sql_statement_kind kind)
{
	return (kind >= SQL_STATEMENT_DROP_DATABASE && kind <= SQL_STATEMENT_RENAME_DATABASE) ||
	       kind == SQL_STATEMENT_RESTORE;
}

int sql_protected_statement(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	const char *db = st->db ? st->db : s->db;
	if (may_change_columns(st->kind))
		sql_policies_pin_earlier(s->server);
	switch (st->kind) {
	case SQL_STATEMENT_SHOW:
		return check_show(s, &st->show, err);
	case SQL_STATEMENT_INSERT: /* even an administrator's query may read the table through its policies */
		return st->overwrite && st->name
		               ? sql_policy_unrestricted(s, db, st->name,
		                                         SQL_POLICY_ROWS | SQL_POLICY_MASKS, err)
		               : 0;
	case SQL_STATEMENT_TRUNCATE_TABLE:
	case SQL_STATEMENT_PROCEDURE:
		return check(s, db, st->name, SQL_POLICY_ROWS, err);
	case SQL_STATEMENT_RECOVER: /* A RENAME or SWAP does not check the rows of a dropped partition. */
		return st->other ? check(s, db, st->name, SQL_POLICY_ROWS, err)
		                 : check_vacant_names(s, db, st->name, err);
	case SQL_STATEMENT_RENAME_DATABASE:
		return check_vacant_names(s, st->other, NULL, err);
	case SQL_STATEMENT_ALTER_TABLE: /* conversions quote values, and properties can expire partitions */
		if (!st->steps && !st->names.n && !st->where.p)
			return 0;
		return sql_protected_read(s, db, st->name, err);
	case SQL_STATEMENT_REORGANIZE:
		return sql_protected_read(s, db, st->name, err);
	default:
		return 0;
	}
}

/* Returns a new array [{name, type, declared}…], or NULL if the table has no policies. */
static json_t *protected_columns(struct meta *m, const char *db, const char *name, bool *ret_keyed)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table(m, db, name);
	if (!t || !meta_table_policies(m, t))
		return NULL;
	json_t *columns = json_array();
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++)
		json_array_append_new(columns, json_pack("{s:s, s:s, s:s}", "name", c->name, "type",
		                                         c->type, "declared", c->declared));
	*ret_keyed = t->keys_type != META_KEYS_DUPLICATE;
	return columns;
}

int sql_protected_load(struct sql_session *s, const char *db, const char *name, json_t **ret_checks,
                       struct err *err)
{
	bool keyed = false;
	_cleanup_json_ json_t *columns = protected_columns(s->server->meta, db, name, &keyed),
			      *policies = NULL;
	if (!columns)
		return 0;
	if (keyed) /* As with INSERT, not even an administrator may change a hidden row. */
		return sql_policy_unrestricted(s, db, name, SQL_POLICY_ROWS, err) < 0
		               ? err->code
		               : sql_protected_read(s, db, name, err);
	const struct sql_query_context cx = sql_policy_context(s);
	return sql_policy_restrictions(&cx, db, name, &policies, err) < 0
	               ? err->code
	               : sql_policy_row_checks(&cx, policies, name, columns, ret_checks, err);
}

int sql_protected_stream_load(struct sql_server *server, const json_t *request, json_t **ret_checks,
                              struct err *err)
{
	const char *db = data_text(request, "db"), *name = data_text(request, "table");
	meta_rdlock(server->meta);
	const bool has_policies = meta_policies_on(server->meta, db, name);
	meta_rdunlock(server->meta);
	if (!has_policies)
		return 0;
	_cleanup_(sql_session_freep) struct sql_session *s = sql_background_session(
		server, data_text(request, "user"), data_text(request, "peer"));
	sql_session_set_groups(s, json_object_get(request, "groups"));
	return sql_protected_load(s, db, name, ret_checks, err);
}
