#include "engine/sql/session/authorize.h"

#include "engine/parser/grammar/procedure.h"
#include "engine/sql/session/deny.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/temporary.h"
#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/state/history.h"
#include "lib/base/buf.h"
#include "lib/data/json.h"

enum { GRANT_TEXT = 16384 };

struct meta_who sql_who(const struct sql_session *s)
{
	return (struct meta_who){ s->user, s->roles, s->groups, s->id != 0 };
}

json_t *sql_stored_roles(const struct sql_session *s)
{
	const struct meta_who me = sql_who(s);
	if (!s->groups && !(me.client && auth_is_external_user(s->server->meta, s->user)))
		return json_deep_copy(s->roles);
	meta_rdlock(s->server->meta);
	json_t *active = meta_roles_of(s->server->meta, &me, true);
	meta_rdunlock(s->server->meta);
	return active;
}

static bool is_root(const struct sql_session *s)
{
	return strcmp(s->user, "root") == 0;
}

/* "SELECT, INSERT" */
static void add_privileges(struct buf *out, uint64_t any_of)
{
	for (unsigned i = 0; i < META_RIGHT_COUNT; i++)
		if (any_of & 1ULL << i)
			(void)buf_addf(out, "%s%s", out->len ? ", " : "",
			               meta_right_words((enum meta_right)i));
}

/* The roles of the user that are active, or those that are not. */
static void add_roles(const struct sql_session *s, bool active, struct buf *out)
{
	const struct meta_who me = sql_who(s);
	const size_t before = out->len;
	_cleanup_json_ json_t *granted = meta_roles_of(s->server->meta, &me, false),
			      *now = meta_roles_of(s->server->meta, &me, true);
	DATA_EACH(role, granted)
		if (data_has(now, data_str(role).p) == active)
			(void)buf_addf(out, "%s%s", out->len > before ? ", " : "",
			               json_string_value(role));
	(void)buf_adds(out, out->len > before ? "" : "NONE");
}

/* What a person calls it: a view is one also to him who may not read it, once he may know of it. */
static const char *words_for(struct sql_session *s, enum meta_on on, const char *db,
                             const char *name)
{
	const struct meta_table *t = db && name ? meta_table(s->server->meta, db, name) : NULL;
	return meta_on_words(t && sql_sees_table(s, t) ? meta_on_of(t) : on);
}

int sql_deny(struct sql_session *s, enum meta_on on, const char *db, const char *name,
             uint64_t any_of, struct err *err)
{
	struct meta *m = s->server->meta;
	_cleanup_buf_ struct buf rights = BUF_INIT(512), active = BUF_INIT(512),
				 idle = BUF_INIT(512);
	autofree char *catalog = str_dup(meta_catalog_name(db));
	autofree char *unqualified = name ? xstrndup(name, strcspn(name, META_IN)) : NULL;
	const char *what = name ? unqualified : on == META_ON_CATALOG ? catalog : db;
	add_privileges(&rights, any_of);
	meta_rdlock(m);
	add_roles(s, true, &active);
	add_roles(s, false, &idle);
	const char *kind = words_for(s, on, db, name);
	meta_rdunlock(m);
	return err_set(
		err, SQL_ERR(5203),
		"Access denied; you need (at least one of) the %s privilege(s) on %s%s%.200s for "
		"this operation. Please ask the admin to grant permission(s) or try activating "
		"existing roles using <set [default] role>. Current role(s): %s. Inactivated "
		"role(s): %s.",
		buf_cstr(&rights), kind, what ? " " : "", what ? what : "", buf_cstr(&active),
		buf_cstr(&idle));
}

int sql_may(struct sql_session *s, enum meta_on on, const char *db, const char *name,
            uint64_t any_of, struct err *err)
{
	const struct meta_who me = sql_who(s);
	if (meta_is_history(db))
		return err_set(
			err, SQL_ERR(1044),
			"Access denied to database '%s'; use information_schema.query_history", db);
	if (is_root(s))
		return 0;
	if (meta_is_hidden(name) && on == META_ON_ANY
	            ? !sql_temporary_is_own(s, name)
	            : !meta_may(s->server->meta, &me, on, db, name, any_of))
		return sql_deny(s, on, db, name, any_of, err);
	/* The privilege may have come with a promotion after the statement began. */
	return s->impersonated_by_role ? meta_check_no_administrator(s->server->meta, s->user, err)
	                               : 0;
}

int sql_may_read(void *arg, const char *db, const char *name, struct err *err)
{
	struct sql_session *s = arg;
	if (s->changes_table && strcmp(s->changes_table, name) == 0 &&
	    strcmp(s->changes_db, db) == 0)
		return 0;
	return sql_may(s, META_ON_ANY, db, name, META_MAY(SELECT), err);
}

char *sql_active_roles(const struct sql_session *s)
{
	struct buf out = BUF_INIT(GRANT_TEXT);
	if (is_root(s))
		return xstrdup("root");
	meta_rdlock(s->server->meta);
	add_roles(s, true, &out);
	meta_rdunlock(s->server->meta);
	return buf_take(&out);
}

bool sql_is_operator(const struct sql_session *s)
{
	const struct meta_who me = sql_who(s);
	return meta_may(s->server->meta, &me, META_ON_SYSTEM, NULL, NULL,
	                META_MAY(OPERATE) | META_MAY(NODE));
}

/* == what is seen ============================================================================================ */
bool sql_sees_table(struct sql_session *s, const struct meta_table *t)
{
	const struct meta_who me = sql_who(s);
	const struct meta_table *owner = meta_staging_owner(s->server->meta, t);
	t = owner ? owner : t;
	if (meta_is_history(t->db))
		return false;
	return is_root(s) || (meta_is_hidden(t->name) ? sql_temporary_is_own(s, t->name)
	                                              : meta_sees_table(s->server->meta, &me, t));
}

bool sql_sees_sizes(struct sql_session *s, const struct meta_table *t)
{
	const struct meta_who me = sql_who(s);
	const struct meta_table *owner = meta_staging_owner(s->server->meta, t);
	t = owner ? owner : t;
	return is_root(s) || meta_controls_policies(s->server->meta, &me, t->db, t->name);
}

bool sql_reads_table(struct sql_session *s, const struct meta_table *t)
{
	const struct meta_who me = sql_who(s);
	const struct meta_table *owner = meta_staging_owner(s->server->meta, t);
	t = owner ? owner : t;
	if (!sql_sees_sizes(s, t))
		return false;
	return meta_is_hidden(t->name) ? sql_sees_table(s, t)
	                               : meta_may(s->server->meta, &me, META_ON_ANY, t->db, t->name,
	                                          META_MAY(SELECT));
}

/* Declared partitions belong to the definition, and a period of time is no row's value. */
bool sql_sees_partition_values(struct sql_session *s, const struct meta_table *t)
{
	if (!t->partitions || !data_get_bool(t->partitions->by, "auto", false))
		return true;
	DATA_EACH(column, json_object_get(t->partitions->by, "columns"))
		if (!data_get_str(column, "unit"))
			return sql_reads_table(s, t);
	return true;
}

bool sql_reads_blindly(struct sql_session *s)
{
	if (!s->changes_table)
		return false;
	if (meta_is_external(s->changes_db))
		return sql_may(s, META_ON_ANY, s->changes_db, s->changes_table, META_MAY(SELECT),
		               NULL) < 0;
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, s->changes_db, s->changes_table);
	return t && !sql_reads_table(s, t);
}

bool sql_sees_load(struct sql_session *s, const struct meta_load *l)
{
	const struct meta_table *t = meta_table_by_id(s->server->meta, l->table);
	const bool own = strcmp(l->user, s->user) == 0;
	if (strcmp(l->state, "FINISHED") != 0)
		return is_root(s) || own;
	return is_root(s) || (t && sql_sees_table(s, t) && (own || sql_sees_sizes(s, t)));
}

bool sql_sees_errors_of(const struct sql_session *s, const char *user)
{
	return strcmp(user, s->user) == 0 || sql_is_operator(s);
}

bool sql_sees_db(struct sql_session *s, const char *db)
{
	const struct meta_who me = sql_who(s);
	return !meta_is_history(db) && (is_root(s) || meta_sees_db(s->server->meta, &me, db));
}

const char *sql_next_db(struct sql_session *s, size_t *at)
{
	const char *db = meta_next_db(s->server->meta, at);
	while (db && !sql_sees_db(s, db))
		db = meta_next_db(s->server->meta, at);
	return db;
}

const struct meta_table *sql_next_table(struct sql_session *s, const char *db, size_t *at)
{
	const struct meta_table *t = meta_next_table(s->server->meta, db, at);
	while (t && (meta_is_hidden(t->name) || !sql_sees_table(s, t)))
		t = meta_next_table(s->server->meta, db, at);
	return t;
}

/* == statements ============================================================================================== */
/* DROP … IF EXISTS of what is not there does nothing, which he may who sees the database. */
static bool is_nothing(struct sql_session *s, const struct sql_statement *st, const char *db)
{
	struct meta *m = s->server->meta;
	if (!st->if_exists ||
	    (st->kind != SQL_STATEMENT_DROP_TABLE && st->kind != SQL_STATEMENT_DROP_VIEW))
		return false;
	meta_rdlock(m);
	bool nothing = meta_has_db(m, db) && sql_sees_db(s, db) && !meta_table(m, db, st->name);
	meta_rdunlock(m);
	return nothing;
}

static int may_make(struct sql_session *s, const struct sql_statement *st, const char *db,
                    struct err *err)
{
	struct meta *m = s->server->meta;
	bool view = st->kind == SQL_STATEMENT_CREATE_VIEW;
	uint64_t right = view                                ? META_MAY(CREATE_VIEW)
	                 : st->create && st->create->refresh ? META_MAY(CREATE_MATERIALIZED)
	                                                     : META_MAY(CREATE_TABLE);
	if (st->replace != SQL_REPLACE_MUST) {
		int rc = sql_may(s, META_ON_DATABASE, db, NULL, right, err);
		if (rc < 0)
			return rc;
	}
	if (st->other)
		return sql_may(s, META_ON_ANY, st->other_db ? st->other_db : s->db, st->other,
		               META_MAY(SELECT), err);
	meta_rdlock(m);
	bool there = meta_has_db(m, db) && meta_table(m, db, st->name);
	meta_rdunlock(m);
	if (st->replace == SQL_REPLACE_MUST || (st->replace == SQL_REPLACE_MAY && there))
		return sql_may(s, META_ON_ANY, db, st->name, META_MAY(ALTER), err);
	return 0;
}

/* Statements about a table, and the rights of which one is needed on it. */
static uint64_t right_on_table(const struct sql_statement *st)
{
	switch (st->kind) {
	case SQL_STATEMENT_INSERT:
		return META_MAY(INSERT);
	case SQL_STATEMENT_UPDATE:
		return META_MAY(UPDATE);
	case SQL_STATEMENT_MERGE: /* its handler checks each clause */
		return META_MAY(INSERT) | META_MAY(UPDATE) | META_MAY(DELETE);
	case SQL_STATEMENT_DELETE:
	case SQL_STATEMENT_TRUNCATE_TABLE:
		return META_MAY(DELETE);
	case SQL_STATEMENT_ALTER_TABLE:
	case SQL_STATEMENT_REORGANIZE:
	case SQL_STATEMENT_TABLE_POLICIES:
	case SQL_STATEMENT_PROCEDURE:
		return META_MAY(ALTER);
	case SQL_STATEMENT_DROP_TABLE:
	case SQL_STATEMENT_DROP_VIEW:
		return META_MAY(DROP);
	case SQL_STATEMENT_REFRESH:
		return META_MAY(REFRESH);
	case SQL_STATEMENT_ANALYZE:
		return META_MAY(SELECT);
	default:
		return 0;
	}
}

static int may_set(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < st->sets.n; i++) {
		const struct sql_assignment *a = &st->sets.v[i];
		bool other =
			a->kind == SQL_SET_PASSWORD && a->name && strcmp(a->name, s->user) != 0;
		if (other && strcmp(a->name, "root") == 0)
			rc = err_set(err, SQL_ERR(5203),
			             "Access denied; only root can change the user root");
		else if (other || (a->kind == SQL_SET_PASSWORD &&
		                   (s->impersonated_by_role ||
		                    auth_is_external_user(s->server->meta, s->user))))
			rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(GRANT), err);
		else if (a->kind == SQL_SET_VARIABLE && a->scope == SQL_SCOPE_GLOBAL)
			rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(OPERATE), err);
	}
	return rc;
}

/* SHOW of nodes and what is told of the FE. */
static int may_show(struct sql_session *s, const struct sql_show *q, struct err *err)
{
	static const char *const words[] = { "FRONTENDS", "BACKENDS",        "COMPUTE NODES",
		                             "PROC",      "FRONTEND CONFIG", "TRANSACTIONS" };
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (q->kind == sql_show_kind(words[i]))
			return sql_may(s, META_ON_SYSTEM, NULL, NULL,
			               META_MAY(OPERATE) | META_MAY(NODE), err);
	if (q->kind == sql_show_kind("BACKEND BLACKLIST") ||
	    q->kind == sql_show_kind("COMPUTE NODE BLACKLIST"))
		return sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(BLACKLIST), err);
	return 0;
}

/* root's password, and how far roles go, are the business of who may grant. */
int sql_may_run(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	const char *db = st->db ? st->db : s->db;
	uint64_t right = right_on_table(st);
	if (is_root(s))
		return 0;
	switch (st->kind) {
	case SQL_STATEMENT_CREATE_DATABASE:
		return sql_may(s, META_ON_CATALOG, meta_is_external(st->name) ? st->name : NULL,
		               NULL, META_MAY(CREATE_DATABASE), err);
	case SQL_STATEMENT_RECOVER:
		if (st->other)
			return sql_may(s, META_ON_TABLE, db, st->name, META_MAY(ALTER), err);
		return st->name
		               ? sql_may(s, META_ON_DATABASE, db, NULL, META_MAY(CREATE_TABLE), err)
		               : sql_may(s, META_ON_CATALOG, NULL, NULL, META_MAY(CREATE_DATABASE),
		                         err);
	case SQL_STATEMENT_RENAME_DATABASE:
		return sql_may(s, META_ON_DATABASE, st->name, NULL, META_MAY(ALTER), err);
	case SQL_STATEMENT_DROP_DATABASE:
		return sql_may(s, META_ON_DATABASE, st->name, NULL, META_MAY(DROP), err);
	case SQL_STATEMENT_ALTER_SYSTEM:
		return sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(NODE), err);
	case SQL_STATEMENT_BLACKLIST:
		return sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(BLACKLIST), err);
	case SQL_STATEMENT_SET:
		return may_set(s, st, err);
	case SQL_STATEMENT_SHOW:
		return may_show(s, &st->show, err);
	case SQL_STATEMENT_CREATE_TABLE:
	case SQL_STATEMENT_CREATE_VIEW:
		return *db ? may_make(s, st, db, err) : 0;
	default:
		break;
	}
	if (!right || !*db || !st->name || is_nothing(s, st, db))
		return 0;
	int rc = sql_may(s, META_ON_ANY, db, st->name, right, err);
	if (rc == 0 && st->swap)
		rc = sql_may(s, META_ON_ANY, db, st->other, right, err);
	if (rc == 0 && st->procedure && st->procedure->deletes_rows)
		rc = sql_may(s, META_ON_ANY, db, st->name, META_MAY(DELETE), err);
	if (st->kind == SQL_STATEMENT_UPDATE || st->kind == SQL_STATEMENT_DELETE || st->compact ||
	    st->where.p || (st->procedure && st->procedure->takes_where)) {
		s->changes_db = db;
		s->changes_table = st->name;
	}
	return rc;
}
