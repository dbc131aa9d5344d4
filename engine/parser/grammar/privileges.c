#include "engine/parser/grammar/privileges.h"

#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/base/mem.h"

void sql_rights_free(struct sql_rights *r)
{
	if (!r)
		return;
	sql_names_free(&r->names);
	sql_names_free(&r->roles);
	mem_free_secret(r->password);
	free(r->comment);
	json_decref(r->rights);
	free(r);
}

static const struct {
	const char *words;
	enum sql_rights_do does;
	bool take;
} firsts[] = {
	{ "CREATE USER", SQL_CREATE_USER, false },
	{ "CREATE ROLE", SQL_CREATE_ROLE, false },
	{ "ALTER USER", SQL_ALTER_USER, false },
	{ "DROP USER", SQL_DROP_USER, false },
	{ "DROP ROLE", SQL_DROP_ROLE, false },
	{ "GRANT", SQL_GRANT, false },
	{ "REVOKE", SQL_GRANT, true },
	{ "SET DEFAULT ROLE", SQL_DEFAULT_ROLE, false },
	{ "SET ROLE", SQL_SET_ROLE, false },
	{ "EXECUTE AS", SQL_EXECUTE_AS, false },
};

bool sql_at_rights(const struct sql_parser *p)
{
	for (size_t i = 0; i < ARRAY_LEN(firsts); i++)
		if (sql_at_all(p, firsts[i].words))
			return true;
	return false;
}

/* A name, with or without quotes of any kind. */
static int parse_name(struct sql_parser *p, const char *what, char **ret)
{
	return p->t.kind == SQL_TOK_STRING ? sql_expect_string(p, what, ret)
	                                   : sql_expect_name(p, what, ret);
}

int sql_parse_user(struct sql_parser *p, char **ret)
{
	if (parse_name(p, "a user", ret) < 0)
		return p->rc;
	if (p->t.kind != SQL_TOK_USERVAR)
		return 0;
	autofree char *host = sql_token_value(&p->t);
	if (strcmp(host, "localhost") != 0 &&
	    (!*host ||
	     host[strspn(host, strchr(host, ':') ? "0123456789abcdefABCDEF:%_" : "0123456789.%_")]))
		return sql_not_built(p,
		                     "hosts by name or mask (write addresses, such as '10.1.%')");
	if (strcmp(host, "%") != 0) {
		autofree char *name = *ret;
		*ret = xasprintf("%s" META_AT "%s", name, host);
	}
	sql_advance(p);
	return p->rc;
}

static int parse_names(struct sql_parser *p, bool users, sql_names *ret)
{
	do {
		char *name = NULL;
		int rc = users ? sql_parse_user(p, &name) : parse_name(p, "a role", &name);
		if (name)
			vec_push(ret, name);
		if (rc < 0)
			return rc;
	} while (sql_accept(p, ","));
	return 0;
}

/* == users =================================================================================================== */
static int parse_integration(struct sql_parser *p, struct sql_rights *r, const char *method)
{
	if (strcasecmp(method, META_INTEGRATION_LDAP) == 0 || sql_at(p, "BY") || sql_at(p, "AS"))
		return sql_not_built(p, "Authentication other than by password, certificate, JWT "
		                        "or the name of a security integration");
	r->hashed = true;
	r->password = xasprintf(META_BY_INTEGRATION "%s", method);
	return 0;
}

/* BY 'text' | BY PASSWORD 'hash' | WITH method [BY 'text' | AS 'hash'] */
static int parse_identified(struct sql_parser *p, struct sql_rights *r)
{
	if (!sql_accept(p, "IDENTIFIED"))
		return 0;
	if (sql_accept(p, "WITH")) {
		autofree char *method = NULL;
		if (parse_name(p, "a method", &method) < 0)
			return p->rc;
		if (strcasecmp(method, "authentication_certificate") == 0) {
			r->hashed = true;
			r->password = xstrdup(META_BY_CERTIFICATE);
			return 0;
		}
		if (strcasecmp(method, "authentication_jwt") == 0) {
			autofree char *settings = NULL;
			if (sql_accept(p, "AS"))
				(void)sql_expect_string(p, "JSON in quotes", &settings);
			r->hashed = true;
			r->password = xasprintf(META_BY_JWT "%s", settings ? settings : "{}");
			return p->rc;
		}
		if (strcasecmp(method, "mysql_native_password") != 0 &&
		    strcasecmp(method, "caching_sha2_password") != 0)
			return parse_integration(p, r, method);
		r->hashed = sql_accept(p, "AS");
		if (!r->hashed && !sql_at(p, "BY")) {
			r->password = xstrdup("");
			return 0;
		}
	}
	if (!r->hashed) {
		(void)sql_expect(p, "BY");
		r->hashed = sql_accept(p, "PASSWORD");
	}
	return sql_expect_string(p, "a password in quotes", &r->password);
}

static int parse_which(struct sql_parser *p, struct sql_rights *r)
{
	r->which = sql_accept(p, "ALL")       ? SQL_ROLES_ALL
	           : sql_accept(p, "NONE")    ? SQL_ROLES_NONE
	           : sql_accept(p, "DEFAULT") ? SQL_ROLES_DEFAULT
	                                      : SQL_ROLES_THESE;
	if (r->does == SQL_SET_ROLE && r->which == SQL_ROLES_ALL && sql_accept(p, "EXCEPT"))
		return parse_names(p, false, &r->roles);
	return r->which == SQL_ROLES_THESE ? parse_names(p, false, &r->roles) : p->rc;
}

static int parse_account(struct sql_parser *p, struct sql_rights *r)
{
	bool user = r->does <= SQL_DROP_USER;
	r->exists = sql_accept(p, "IF EXISTS") || sql_accept(p, "IF NOT EXISTS");
	if (parse_names(p, user, &r->names) < 0)
		return p->rc;
	if (r->does == SQL_CREATE_ROLE && sql_accept(p, "COMMENT"))
		return sql_expect_string(p, "a comment in quotes", &r->comment);
	if (r->does != SQL_CREATE_USER && r->does != SQL_ALTER_USER)
		return 0;
	(void)parse_identified(p, r);
	r->lock = sql_accept(p, "ACCOUNT LOCK");
	r->unlock = !r->lock && sql_accept(p, "ACCOUNT UNLOCK");
	if (r->lock && r->does == SQL_CREATE_USER)
		return sql_not_built(p, "ACCOUNT LOCK in CREATE USER (use ALTER USER)");
	if (sql_at(p, "PROPERTIES") || sql_at(p, "SET"))
		return sql_not_built(p, "properties of a user");
	if (sql_accept(p, "DEFAULT ROLE"))
		return parse_which(p, r);
	r->which = SQL_ROLES_DEFAULT; /* none were said */
	return p->rc;
}

/* == grants ================================================================================================== */
static void add_place(struct sql_rights *r, const char *on, const char *db, const char *name)
{
	json_array_append_new(r->rights,
	                      json_pack("{s:s*, s:s*, s:s*}", "on", on, "db", db, "name", name));
}

/* All of the session's catalog. */
static void add_all(const struct sql_parser *p, struct sql_rights *r, const char *on)
{
	autofree char *catalog = meta_db_in(NULL, "", p->db);
	bool inside = (META_ON_ROWS | META_ON(DATABASE)) & 1U << meta_on_called(on);
	add_place(r, on, inside && *catalog ? catalog : NULL, NULL);
}

/* IN ALL DATABASES, IN DATABASE d, … */
static int parse_all(struct sql_parser *p, struct sql_rights *r, const char *on)
{
	if (sql_accept(p, "IN ALL DATABASES")) {
		add_all(p, r, on);
		return p->rc;
	}
	(void)sql_expect(p, "IN DATABASE");
	do {
		autofree char *db = NULL;
		if (sql_expect_database(p, &db) < 0)
			return p->rc;
		add_place(r, on, db, NULL);
	} while (sql_accept(p, ","));
	return p->rc;
}

/* The rest of db.*, *.* or a name; on NULL: whatever is called so. */
static int parse_place(struct sql_parser *p, struct sql_rights *r, const char *on)
{
	autofree char *db = NULL, *name = NULL;
	if (sql_accept(p, "* . *") || sql_accept(p, "*")) {
		add_all(p, r, on ? on : "TABLE");
		return p->rc;
	}
	struct sql_parser ahead = *p;
	ahead.err = NULL;
	if (sql_expect_name(&ahead, "", &db) == 0 && sql_accept(&ahead, ". *")) {
		ahead.err = p->err;
		*p = ahead;
		autofree char *in = meta_db_in(NULL, db, p->db);
		add_place(r, on ? on : "TABLE", in, NULL);
		return 0;
	}
	free(TAKE_PTR(db));
	if (sql_expect_qualified(p, "a table", &db, &name) < 0)
		return p->rc;
	/* Everybody reads it. */
	if (!db || strcasecmp(db, "information_schema") != 0)
		add_place(r, on, db, name);
	return 0;
}

static int parse_named(struct sql_parser *p, struct sql_rights *r, enum meta_on on)
{
	do {
		autofree char *name = NULL;
		if (on == META_ON_USER ? sql_parse_user(p, &name) < 0
		                       : parse_name(p, "a name", &name) < 0)
			return p->rc;
		autofree char *db = on == META_ON_CATALOG ? meta_db_in(name, "", NULL)
		                                          : meta_db_in(NULL, name, p->db);
		add_place(r, meta_on_words(on),
		          on == META_ON_DATABASE || (on == META_ON_CATALOG && *db) ? db : NULL,
		          on >= META_ON_USER ? name : NULL);
	} while (sql_accept(p, ","));
	return p->rc;
}

/* ROLE is not reserved: without a name after it, it is a table or a database. */
static bool accept_role(struct sql_parser *p)
{
	return !sql_at_all(p, "ROLE .") && !sql_at_all(p, "ROLE ,") && !sql_at_all(p, "ROLE TO") &&
	       !sql_at_all(p, "ROLE FROM") && sql_accept(p, "ROLE");
}

static int parse_on_groups(struct sql_parser *p, struct sql_rights *r)
{
	do {
		autofree char *name = NULL;
		if (parse_name(p, "a group", &name) < 0)
			return p->rc;
		autofree char *role = xasprintf(META_GROUP_ROLE "%s", name);
		add_place(r, meta_on_words(META_ON_ROLE), NULL, role);
	} while (sql_accept(p, ","));
	return p->rc;
}

static int parse_on(struct sql_parser *p, struct sql_rights *r)
{
	static const struct {
		const char *words, *all;
		enum meta_on on;
	} kinds[] = { { "TABLE", "ALL TABLES", META_ON_TABLE },
		      { "VIEW", "ALL VIEWS", META_ON_VIEW },
		      { "MATERIALIZED VIEW", "ALL MATERIALIZED VIEWS", META_ON_MATERIALIZED },
		      { "DATABASE", "ALL DATABASES", META_ON_DATABASE },
		      { "CATALOG", "ALL CATALOGS", META_ON_CATALOG },
		      { "USER", "ALL USERS", META_ON_USER },
		      { "RESOURCE GROUP", "ALL RESOURCE GROUPS", META_ON_GROUP },
		      { "STORAGE VOLUME", "ALL STORAGE VOLUMES", META_ON_VOLUME },
		      { "FUNCTION", "ALL FUNCTIONS", META_ON_FUNCTION },
		      { "GLOBAL FUNCTION", "ALL GLOBAL FUNCTIONS", META_ON_GLOBAL_FUNCTION },
		      { "ROW ACCESS POLICY", "ALL ROW ACCESS POLICIES", META_ON_ROW_POLICY },
		      { "MASKING POLICY", "ALL MASKING POLICIES", META_ON_MASKING_POLICY } };
	static const char *const not_built[] = { "RESOURCE", "PIPE", "WAREHOUSE", "ALL" };
	const char *on = NULL;
	if (sql_accept(p, "SYSTEM")) {
		add_place(r, "SYSTEM", NULL, NULL);
		return p->rc;
	}
	if (accept_role(p))
		return parse_named(p, r, META_ON_ROLE);
	if (sql_accept(p, "EXTERNAL GROUP"))
		return parse_on_groups(p, r);
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		bool in_db = (META_ON_ROWS | META_ON_POLICIES) & 1U << kinds[i].on;
		if (sql_accept(p, kinds[i].all)) {
			if (in_db || kinds[i].on == META_ON_FUNCTION)
				return parse_all(p, r, kinds[i].words);
			add_all(p, r, kinds[i].words);
			return p->rc;
		}
		if (!sql_accept(p, kinds[i].words))
			continue;
		if (META_ON_FUNCTIONS & 1U << kinds[i].on)
			return sql_not_built(
				p, "A privilege on a single function (use ALL FUNCTIONS)");
		if (!in_db)
			return parse_named(p, r, kinds[i].on);
		on = kinds[i].words;
		break;
	}
	for (size_t i = 0; !on && i < ARRAY_LEN(not_built); i++)
		if (sql_at(p, not_built[i]))
			return sql_not_built(p, "GRANT on this object type");
	do {
		if (parse_place(p, r, on) < 0)
			return p->rc;
	} while (sql_accept(p, ","));
	return p->rc;
}

/* "CREATE TABLE", "SELECT", a role's name: the words up to the next comma, ON, TO or FROM. */
static int parse_item(struct sql_parser *p, char **ret)
{
	if (p->t.kind != SQL_TOK_WORD)
		return parse_name(p, "a privilege or a role", ret);
	struct buf words = BUF_INIT(256);
	while (p->t.kind == SQL_TOK_WORD && !sql_at(p, "ON") && !sql_at(p, "TO") &&
	       !sql_at(p, "FROM")) {
		(void)buf_addf(&words, "%s%.*s", words.len ? " " : "", STR_ARG(p->t.text));
		sql_advance(p);
	}
	if (!words.len)
		return sql_unexpected(p, "a privilege or a role");
	*ret = buf_take(&words);
	return p->rc;
}

/* Each place gets the words of its rights; ALL: those that it can have. */
static int add_words(struct sql_parser *p, struct sql_rights *r, bool option)
{
	size_t i;
	json_t *place;
	json_array_foreach(r->rights, i, place)
	{
		const char *on = json_string_value(json_object_get(place, "on"));
		json_t *may = json_array();
		bool all = r->roles.n == 1 && (strcasecmp(r->roles.v[0], "ALL") == 0 ||
		                               strcasecmp(r->roles.v[0], "ALL PRIVILEGES") == 0);
		uint64_t rights = meta_rights_on(on ? meta_on_called(on) : META_ON_TABLE) &
		                  ~META_MAY_SINCE_18;
		if (all && r->take)
			json_object_set_new(place, "revoke_all", json_true());
		for (unsigned k = 0; all && k < META_RIGHT_COUNT; k++)
			if (rights & 1ULL << k)
				json_array_append_new(
					may, json_string(meta_right_words((enum meta_right)k)));
		for (size_t k = 0; !all && k < r->roles.n; k++) {
			/* As StarRocks 2 wrote them. */
			size_t n = strlen(r->roles.v[k]);
			if (n > 5 && strcasecmp(r->roles.v[k] + n - 5, "_PRIV") == 0)
				r->roles.v[k][n - 5] = '\0';
			if (meta_right_called(r->roles.v[k]) == META_RIGHT_COUNT) {
				json_decref(may);
				autofree char *what = xasprintf(
					"The privilege %s; see SHOW PRIVILEGES", r->roles.v[k]);
				return sql_not_built(p, what);
			}
			json_array_append_new(may, json_string(r->roles.v[k]));
		}
		json_object_set_new(place, "may", may);
		json_object_set_new(place, "option", json_boolean(option));
	}
	return p->rc;
}

/* An external group is a role that tokens and directories grant and revoke. */
static int parse_group(struct sql_parser *p, struct sql_rights *r)
{
	autofree char *name = NULL;
	r->to_roles = true;
	if (parse_name(p, "a group", &name) == 0)
		vec_push(&r->names, xasprintf(META_GROUP_ROLE "%s", name));
	return p->rc;
}

static int parse_grant(struct sql_parser *p, struct sql_rights *r)
{
	do {
		char *item = NULL;
		if (parse_item(p, &item) < 0)
			return p->rc;
		vec_push(&r->roles, item);
	} while (sql_accept(p, ","));
	bool roles = !sql_accept(p, "ON");
	r->does = roles ? SQL_GRANT_ROLES : SQL_GRANT;
	r->rights = json_array();
	if (!roles && parse_on(p, r) < 0)
		return p->rc;
	(void)sql_expect(p, r->take ? "FROM" : "TO");
	if (roles && sql_accept(p, "EXTERNAL GROUP"))
		return parse_group(p, r);
	r->to_roles = sql_accept(p, "ROLE");
	if (!r->to_roles)
		(void)sql_accept(p, "USER");
	if (parse_names(p, !r->to_roles, &r->names) < 0)
		return p->rc;
	bool option = sql_accept(p, "WITH GRANT OPTION");
	return roles ? p->rc : add_words(p, r, option);
}

int sql_parse_rights(struct sql_parser *p, struct sql_rights **ret)
{
	struct sql_rights *r = *ret = xcalloc(1, sizeof(*r));
	for (size_t i = 0; i < ARRAY_LEN(firsts); i++) {
		if (!sql_accept(p, firsts[i].words))
			continue;
		r->does = firsts[i].does;
		r->take = firsts[i].take;
		break;
	}
	if (r->does == SQL_GRANT) {
		(void)parse_grant(p, r);
	} else if (r->does == SQL_SET_ROLE || r->does == SQL_DEFAULT_ROLE) {
		(void)parse_which(p, r);
		if (r->does == SQL_DEFAULT_ROLE && sql_expect(p, "TO") == 0)
			(void)parse_names(p, true, &r->names);
	} else if (r->does == SQL_EXECUTE_AS) {
		(void)parse_names(p, true, &r->names);
		(void)sql_expect(p, "WITH NO REVERT");
	} else {
		(void)parse_account(p, r);
	}
	return sql_expect_end(p);
}
