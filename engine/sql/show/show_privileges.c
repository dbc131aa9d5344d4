/* SHOW GRANTS, USERS, ROLES, AUTHENTICATION. */
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/infoschema.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/data/json.h"

enum { GRANT_TEXT = 16384 };

/* 'u'@'%' as people write it, or a role's name in quotes. */
static char *identity(const char *name, bool is_role)
{
	return is_role ? xasprintf("'%s'", name) : xasprintf(META_USER, META_USER_ARG(name));
}

static void add_words(struct buf *out, uint64_t may)
{
	const char *comma = "";
	for (unsigned i = 0; i < META_RIGHT_COUNT; i++) {
		if (!(may & 1ULL << i))
			continue;
		(void)buf_addf(out, "%s%s", comma, meta_right_words((enum meta_right)i));
		comma = ", ";
	}
}

static const char *db_called(struct meta *m, int64_t id)
{
	size_t at = 0;
	const char *db = meta_next_db(m, &at);
	while (db && meta_db_id(m, db) != id)
		db = meta_next_db(m, &at);
	return db ? db : "?";
}

static void add_external(struct buf *out, const struct meta_grant *g, const char *catalog)
{
	const char *words = meta_on_words(g->on);
	bool rows = g->on > META_ON_DATABASE;
	struct str db = meta_catalog_name(g->name); /* what stands before META_IN */
	if (g->on == META_ON_CATALOG)
		(void)buf_addf(out, "%s %s", words, catalog);
	else if (!g->name)
		(void)buf_addf(out, "ALL %sS%s", words, rows ? " IN ALL DATABASES" : "");
	else if (*meta_db_name(g->name) || !rows)
		(void)buf_addf(out, "%s %.*s%s%s", words, STR_ARG(db), rows ? "." : "",
		               meta_db_name(g->name));
	else
		(void)buf_addf(out, "ALL %sS IN DATABASE %.*s", words, STR_ARG(db));
}

static void add_policy(struct meta *m, struct buf *out, const struct meta_grant *g)
{
	const char *kind = g->on == META_ON_ROW_POLICY ? "ROW ACCESS" : "MASKING";
	if (g->name)
		(void)buf_addf(out, "%s POLICY %s.%s", kind, db_called(m, g->db), g->name);
	else if (g->db)
		(void)buf_addf(out, "ALL %s POLICIES IN DATABASE %s", kind, db_called(m, g->db));
	else
		(void)buf_addf(out, "ALL %s POLICIES IN ALL DATABASES", kind);
}

static void add_role(struct buf *out, struct str role)
{
	const bool group = str_starts(role, META_GROUP_ROLE);
	(void)buf_adds(out, group ? "EXTERNAL GROUP '" : "ROLE '");
	for (const char *c = role.p + (group ? strlen(META_GROUP_ROLE) : 0); *c; c++) {
		if (*c == '\'' || *c == '\\')
			(void)buf_addc(out, *c);
		(void)buf_addc(out, *c);
	}
	(void)buf_addc(out, '\'');
}

static void add_place(struct meta *m, struct buf *out, const struct meta_grant *g)
{
	const char *words = meta_on_words(g->on);
	const struct meta_table *t = g->id ? meta_table_by_id(m, g->id) : NULL;
	bool rows = (META_ON_ROWS | META_ON(FUNCTION)) & (1U << g->on);
	if (meta_catalog_called(m, g->db))
		add_external(out, g, meta_catalog_called(m, g->db));
	else if (META_ON_POLICIES & 1U << g->on)
		add_policy(m, out, g);
	else if (g->on == META_ON_SYSTEM)
		(void)buf_adds(out, words);
	else if (g->on == META_ON_CATALOG)
		(void)buf_addf(out, "%s default_catalog", words);
	else if (t)
		(void)buf_addf(out, "%s %s.%s", words, t->db, t->name);
	else if (rows && g->db)
		(void)buf_addf(out, "ALL %sS IN DATABASE %s", words, db_called(m, g->db));
	else if (rows)
		(void)buf_addf(out, "ALL %sS IN ALL DATABASES", words);
	else if (g->on == META_ON_USER && g->name)
		(void)buf_addf(out, "%s " META_USER, words, META_USER_ARG(g->name));
	else if (g->on == META_ON_ROLE)
		add_role(out, str_of(g->name));
	else if (g->name)
		(void)buf_addf(out, "%s %s", words, g->name);
	else if (g->db)
		(void)buf_addf(out, "%s %s", words, db_called(m, g->db));
	else
		(void)buf_addf(out, "ALL %sS", words);
}

static void add_grant(struct meta *m, struct sql_rows *rows, const struct meta_account *a,
                      const struct meta_grant *g, uint64_t may, bool option)
{
	_cleanup_buf_ struct buf text = BUF_INIT(GRANT_TEXT);
	autofree char *to = identity(a->name, a->is_role);
	bool gone = (g->id && !meta_table_by_id(m, g->id)) ||
	            (g->db && *db_called(m, g->db) == '?'); /* dropped, and may be recovered */
	const char *catalog = meta_catalog_called(m, g->db);
	if (!may || (gone && !catalog))
		return;
	sql_rows_add(rows, a->is_role ? a->name : to);
	sql_rows_add(rows,
	             catalog || (META_ON(SYSTEM) | META_ON(USER) | META_ON(ROLE)) & 1U << g->on
	                     ? catalog
	                     : "default_catalog");
	(void)buf_adds(&text, "GRANT ");
	add_words(&text, may);
	(void)buf_adds(&text, " ON ");
	add_place(m, &text, g);
	(void)buf_addf(&text, " TO %s %s%s", a->is_role ? "ROLE" : "USER", to,
	               option ? " WITH GRANT OPTION" : "");
	sql_rows_add(rows, buf_cstr(&text));
}

static void add_account(struct meta *m, struct sql_rows *rows, const struct meta_account *a)
{
	size_t i;
	json_t *role;
	autofree char *to = identity(a->name, a->is_role);
	_cleanup_buf_ struct buf roles = BUF_INIT(GRANT_TEXT);
	json_array_foreach(a->roles, i, role)
	{
		(void)buf_addf(&roles, "%s'%s'", i ? ", " : "", json_string_value(role));
	}
	if (roles.len) {
		sql_rows_add(rows, a->is_role ? a->name : to);
		sql_rows_add(rows, NULL);
		sql_rows_addf(rows, "GRANT %s TO %s %s", buf_cstr(&roles),
		              a->is_role ? "ROLE" : "USER", to);
	}
	for (size_t k = 0; k < a->grants.n; k++) {
		const struct meta_grant *g = &a->grants.v[k];
		add_grant(m, rows, a, g, g->may & ~g->option, false);
		add_grant(m, rows, a, g, g->option, true);
	}
}

static void add_root(struct sql_rows *rows)
{
	sql_rows_add(rows, "'root'@'%'");
	sql_rows_add(rows, "default_catalog");
	sql_rows_add(rows, "GRANT ALL ON *.* TO 'root'@'%'");
}

/* Others' rights are for who may change or audit them. */
static int authorize_show(struct sql_session *s, const struct sql_show *q, struct err *err)
{
	if (!q->all && !q->role && (!q->name || strcmp(q->name, s->user) == 0))
		return 0;
	return sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, err);
}

int sql_show_grants(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                    struct err *err)
{
	struct meta *m = s->server->meta;
	const char *name = q->name ? q->name : s->user;
	bool root = !q->role && strcmp(name, "root") == 0;
	size_t at = 0;
	int rc = authorize_show(s, q, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows, q->role ? "RoleName,Catalog,Grants" : "UserIdentity,Catalog,Grants");
	if (root || q->all)
		add_root(rows);
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	for (const struct meta_account *a; q->all && (a = meta_next_account(m, &at));)
		if (!a->is_role)
			add_account(m, rows, a);
	const struct meta_account *a = meta_account(m, name, q->role);
	if (!q->all && a)
		add_account(m, rows, a);
	if (q->all || a || root || (q->role && meta_role_is_built_in(name)))
		return 0;
	return err_set(err, SQL_ERR(1141), "There is no such grant defined for %s '%s'",
	               q->role ? "role" : "user", name);
}

static void add_grants_on(struct sql_rows *rows, const struct meta_account *a,
                          const struct meta_table *t)
{
	autofree char *name =
		strstr(a->name, META_AT) ? identity(a->name, a->is_role) : xstrdup(a->name);
	for (size_t k = 0; k < a->grants.n; k++) {
		const struct meta_grant *g = &a->grants.v[k];
		for (unsigned i = 0; g->id == t->id && i < META_RIGHT_COUNT; i++)
			if (g->may & 1ULL << i)
				SQL_ROWS_ADD(rows, name, meta_right_words((enum meta_right)i),
				             a->is_role ? "ROLE" : "USER",
				             g->option & 1ULL << i ? "YES" : "NO");
	}
}

/* Only grants on the object itself: dbt revokes each row that its configuration lacks. */
int sql_show_grants_on(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	size_t at = 0;
	const char *db = NULL;
	if (sql_session_resolve(s, q->db, &db, err) < 0)
		return err->code;
	const struct meta_who who = sql_who(s);
	_cleanup_json_ json_t *right =
		json_pack("{s:s, s:s, s:[s]}", "db", db, "name", q->name, "may", "SELECT");
	if (!(right && meta_may_pass_on(s->server->meta, &who, right)) &&
	    sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, err) < 0)
		return err->code;
	if (meta_is_external(db))
		return err_set(err, SQL_ERR(1235),
		               "SHOW GRANTS ON an external table is not supported; query "
		               "sys.grants_to_users and sys.grants_to_roles");
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, db, q->name);
	if (!t) /* the privilege above suffices to know of the table */
		t = sql_show_find(s, q->db, q->name, err);
	if (!t)
		return err->code;
	sql_rows_init(rows, "grantee,privilege_type,grantee_type,is_grantable");
	for (const struct meta_account *a; (a = meta_next_account(m, &at));)
		add_grants_on(rows, a, t);
	sql_rows_sort(rows, 0, false);
	return 0;
}

static void add_sys_grant(struct meta *m, struct sql_rows *rows, const char *to,
                          const struct meta_grant *g, bool option)
{
	const struct meta_table *t = meta_table_by_id(m, g->id);
	const char *catalog = meta_catalog_called(m, g->db);
	_cleanup_buf_ struct buf words = BUF_INIT(GRANT_TEXT);
	add_words(&words, option ? g->option : g->may & ~g->option);
	if (!words.len || (g->id && !t))
		return;
	autofree char *name = g->name ? meta_shown(xstrdup(g->name)) : NULL;
	const char *const cells[] = { to,
		                      catalog || !g->db ? catalog : META_DEFAULT_CATALOG,
		                      t                   ? t->db
		                      : g->db && !catalog ? db_called(m, g->db)
		                                          : NULL,
		                      t ? t->name : name,
		                      meta_on_words(g->on),
		                      buf_cstr(&words),
		                      option ? "YES" : "NO" };
	for (size_t i = 0; i < ARRAY_LEN(cells); i++)
		sql_rows_add(rows, cells[i]);
}

enum listing { USER_GRANTS, ROLE_GRANTS, ROLE_EDGES };

/* Without GRANT or AUDIT, users see only their own. */
static void list_accounts(struct sql_session *s, enum listing what, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	bool all = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, NULL) == 0;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_account *a; (a = meta_next_account(m, &at));) {
		if (!all && (a->is_role || strcmp(a->name, s->user) != 0))
			continue;
		autofree char *to = a->is_role ? xstrdup(a->name) : identity(a->name, false);
		for (size_t i = 0;
		     what == (a->is_role ? ROLE_GRANTS : USER_GRANTS) && i < a->grants.n; i++) {
			add_sys_grant(m, rows, to, &a->grants.v[i], false);
			add_sys_grant(m, rows, to, &a->grants.v[i], true);
		}
		DATA_EACH(role, what == ROLE_EDGES ? a->roles : NULL) {
			sql_rows_add(rows, json_string_value(role));
			sql_rows_add(rows, a->is_role ? to : NULL);
			sql_rows_add(rows, a->is_role ? NULL : to);
		}
	}
	meta_rdunlock(m);
}

void sql_infoschema_user_grants(struct sql_session *s, struct sql_rows *rows)
{
	list_accounts(s, USER_GRANTS, rows);
}

void sql_infoschema_role_grants(struct sql_session *s, struct sql_rows *rows)
{
	list_accounts(s, ROLE_GRANTS, rows);
}

void sql_infoschema_role_edges(struct sql_session *s, struct sql_rows *rows)
{
	list_accounts(s, ROLE_EDGES, rows);
}

int sql_show_users(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                   struct err *err)
{
	size_t at = 0;
	int rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, err);
	if (rc < 0)
		return rc;
	(void)q;
	sql_rows_init(rows, "User");
	sql_rows_add(rows, "'root'@'%'");
	meta_rdlock(s->server->meta);
	for (const struct meta_account *a; (a = meta_next_account(s->server->meta, &at));)
		if (!a->is_role)
			sql_rows_addf(rows, META_USER, META_USER_ARG(a->name));
	meta_rdunlock(s->server->meta);
	sql_rows_sort(rows, 0, false);
	return 0;
}

int sql_show_roles(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                   struct err *err)
{
	size_t at = 0;
	int rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, err);
	if (rc < 0)
		return rc;
	(void)q;
	sql_rows_init(rows, "Name,Builtin,Comment");
	for (size_t i = 0; meta_built_in_role(i); i++) {
		sql_rows_add(rows, meta_built_in_role(i));
		sql_rows_add(rows, "true");
		sql_rows_add(rows, NULL);
	}
	meta_rdlock(s->server->meta);
	for (const struct meta_account *a; (a = meta_next_account(s->server->meta, &at));) {
		if (!a->is_role || meta_role_is_built_in(a->name))
			continue;
		sql_rows_add(rows, a->name);
		sql_rows_add(rows, "false");
		sql_rows_add(rows, a->comment);
	}
	meta_rdunlock(s->server->meta);
	sql_rows_sort(rows, 0, false);
	return 0;
}

static void add_login(struct sql_session *s, struct sql_rows *rows, const char *name)
{
	const char *hash = meta_password_hash(s->server->meta, name);
	sql_rows_addf(rows, META_USER, META_USER_ARG(name));
	sql_rows_add(rows, hash && *hash == '*' ? "Yes" : "No");
	if (str_starts(str_of(hash), META_BY_INTEGRATION)) {
		sql_rows_add(rows, "SECURITY_INTEGRATION");
		sql_rows_add(rows, hash + strlen(META_BY_INTEGRATION));
		return;
	}
	bool jwt = str_starts(str_of(hash), META_BY_JWT);
	sql_rows_add(rows, jwt ? "AUTHENTICATION_JWT"
	                   : str_eqs(str_of(hash), META_BY_CERTIFICATE)
	                           ? "AUTHENTICATION_CERTIFICATE"
	                           : "MYSQL_NATIVE_PASSWORD");
	sql_rows_add(rows, jwt ? hash + strlen(META_BY_JWT) : NULL);
}

int sql_show_authentication(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err)
{
	struct meta *m = s->server->meta;
	const char *name = q->name ? q->name : s->user;
	size_t at = 0;
	int rc = authorize_show(s, q, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows, "UserIdentity,Password,AuthPlugin,UserForAuthPlugin");
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	if (!q->all && !meta_password_hash(m, name))
		return err_set(err, SQL_ERR(1133), "cannot find user " META_USER "!",
		               META_USER_ARG(name));
	add_login(s, rows, q->all ? "root" : name);
	for (const struct meta_account *a; q->all && (a = meta_next_account(m, &at));)
		if (!a->is_role)
			add_login(s, rows, a->name);
	return 0;
}
