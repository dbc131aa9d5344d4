/* Users, roles and grants: their changes, and how a snapshot has them. */
#include <errno.h>

#include "engine/catalog/state/access/renamed_grants.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/state.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/base/buf.h"
#include "lib/data/json.h"

enum {
	ACCOUNTS_MAX = 10000,
	GRANTS_MAX = 10000,
	ROLES_MAX = 64,
	USER_MAX = META_USER_MAX - 1,
	COMMENT_MAX = 4096
};

/* A role cannot have a user's name in its place: names hold no control characters. */
static char *key_of(const char *name, bool is_role)
{
	return xasprintf("%s\001%s", is_role ? "role" : "user", name);
}

static void free_grant(struct meta_grant *g)
{
	free(g->name);
}

void meta_account_free(void *account)
{
	struct meta_account *a = account;
	for (size_t i = 0; i < a->grants.n; i++)
		free_grant(&a->grants.v[i]);
	vec_free(&a->grants);
	free(a->name);
	free(a->comment);
	json_decref(a->roles);
	json_decref(a->defaults);
	free(a);
}

struct meta_account *meta_state_account(const struct meta_state *s, const char *name, bool is_role)
{
	autofree char *key = key_of(name, is_role);
	return map_get(s->accounts, key);
}

static struct meta_account *add_account(struct meta_state *s, const char *name, bool is_role)
{
	struct meta_account *a = xcalloc(1, sizeof(*a));
	autofree char *key = key_of(name, is_role);
	a->name = xstrdup(name);
	a->is_role = is_role;
	a->roles = json_array();
	map_put(s->accounts, key, a);
	return a;
}

/* fn: whether the grant goes. */
static void each_grant(struct meta_state *s, bool (*fn)(struct meta_grant *g, const void *arg),
                       const void *arg)
{
	size_t at = 0;
	const char *key;
	void *value;
	while (map_next(s->accounts, &at, &key, &value)) {
		struct meta_account *a = value;
		size_t kept = 0;
		for (size_t i = 0; i < a->grants.n; i++) {
			if (fn(&a->grants.v[i], arg))
				free_grant(&a->grants.v[i]);
			else
				a->grants.v[kept++] = a->grants.v[i];
		}
		a->grants.n = kept;
	}
}

static bool is_of_table(struct meta_grant *g, const void *id)
{
	return g->id == *(const int64_t *)id;
}

static bool is_of_db(struct meta_grant *g, const void *id)
{
	return g->db == *(const int64_t *)id;
}

static bool follow(struct meta_grant *g, const void *arg)
{
	const int64_t *ids = arg;
	if (g->id == ids[0])
		g->id = ids[1];
	return false;
}

static bool is_of_name(struct meta_grant *g, const void *arg)
{
	const struct meta_grant *like = arg;
	return g->on == like->on && (!like->db || g->db == like->db) && g->name &&
	       strcmp(g->name, like->name) == 0;
}

void meta_grants_forget_name(struct meta_state *s, enum meta_on on, int64_t db, const char *name)
{
	each_grant(s, is_of_name,
	           &(struct meta_grant){ .on = on, .db = db, .name = (char *)(uintptr_t)name });
}

void meta_grants_forget_table(struct meta_state *s, int64_t id)
{
	each_grant(s, is_of_table, &id);
}

void meta_grants_forget_db(struct meta_state *s, int64_t id)
{
	each_grant(s, is_of_db, &id);
}

void meta_grants_move(struct meta_state *s, int64_t from, int64_t to)
{
	each_grant(s, follow, (const int64_t[]){ from, to });
}

/* == users and roles ========================================================================================= */
static int unknown(bool is_role, const char *name, struct err *err)
{
	return is_role ? err_set(err, SQL_ERR(3530), "cannot find role %s!", name)
	               : err_set(err, SQL_ERR(1133), "cannot find user " META_USER "!",
	                         META_USER_ARG(name));
}

static bool role_exists(const struct meta_state *s, const char *name)
{
	return meta_role_is_built_in(name) || meta_state_account(s, name, true);
}

/* Names of roles that are there. */
static int check_roles(const struct meta_state *s, const json_t *roles, struct err *err)
{
	size_t i;
	json_t *role;
	if (!json_is_array(roles) || json_array_size(roles) > ROLES_MAX)
		return err_set(err, SQL_ERR(1064), "at most %d roles", ROLES_MAX);
	json_array_foreach((json_t *)(uintptr_t)roles, i, role)
	{
		const char *name = json_is_string(role) ? json_string_value(role) : "?";
		if (!role_exists(s, name))
			return unknown(true, name, err);
	}
	return 0;
}

static int check_new(const struct meta_state *s, const char *name, bool is_role, struct err *err)
{
	if (!is_role && strlen(name) > USER_MAX)
		return err_set(err, SQL_ERR(1470),
		               "User name '%.70s' is too long: at most %d bytes, with its hosts",
		               name, USER_MAX);
	if (map_count(s->accounts) >= ACCOUNTS_MAX)
		return err_set(
			err, SQL_ERR(1064),
			"Cannot create the user or role: a cluster has at most %d users and roles",
			ACCOUNTS_MAX);
	return 0;
}

int meta_apply_create_user(struct meta_state *s, const json_t *p, json_t **ret_result,
                           struct err *err)
{
	const char *name = meta_name(p, "user", err), *hash = data_get_str(p, "hash");
	if (!name)
		return SQL_ERR(1064);
	bool there = meta_state_user(s, name) != NULL;
	if (there && !data_get_bool(p, "if_not_exists", false))
		return err_set(err, SQL_ERR(1396),
		               "Operation CREATE USER failed for " META_USER
		               " : user already exists",
		               META_USER_ARG(name));
	int rc = there ? 0 : check_new(s, name, false, err);
	if (rc == 0 && !there)
		rc = check_roles(s, json_object_get(p, "roles"), err);
	if (rc == 0 && !meta_is_hash(hash))
		rc = err_set(err, SQL_ERR(1372),
		             "Password hash should be a 41-digit hexadecimal number");
	if (rc < 0)
		return rc;
	*ret_result = json_object();
	if (there)
		return 0;
	meta_state_set_user(s, name, hash);
	meta_state_forget_status(s, name); /* a lock may have raced with DROP USER */
	struct meta_account *a = add_account(s, name, false);
	json_array_extend(a->roles, json_object_get(p, "roles"));
	a->made = data_get_int(p, "made", 0);
	return 0;
}

int meta_apply_create_role(struct meta_state *s, const json_t *p, json_t **ret_result,
                           struct err *err)
{
	const char *name = meta_name(p, "role", err), *comment = data_get_str(p, "comment");
	if (!name)
		return SQL_ERR(1064);
	bool there = role_exists(s, name);
	if (there && !data_get_bool(p, "if_not_exists", false))
		return err_set(err, SQL_ERR(1396), "Role %s already exists!", name);
	int rc = there ? 0 : check_new(s, name, true, err);
	if (rc == 0 && comment && strlen(comment) > COMMENT_MAX)
		rc = err_set(err, SQL_ERR(1064), "The comment is too long; the limit is %d bytes",
		             COMMENT_MAX);
	if (rc < 0)
		return rc;
	*ret_result = json_object();
	if (!there) {
		struct meta_account *a = add_account(s, name, true);
		a->comment = comment && *comment ? xstrdup(comment) : NULL;
	}
	return 0;
}

static void remove_name(json_t *names, const char *name)
{
	for (size_t i = json_array_size(names); i > 0; i--)
		if (strcmp(json_string_value(json_array_get(names, i - 1)), name) == 0)
			(void)json_array_remove(names, i - 1);
}

/* Nobody has the role any more. */
static void forget_role(struct meta_state *s, const char *name)
{
	size_t at = 0;
	const char *key;
	void *value;
	while (map_next(s->accounts, &at, &key, &value)) {
		struct meta_account *a = value;
		remove_name(a->roles, name);
		remove_name(a->defaults, name);
	}
	meta_grants_forget_name(s, META_ON_ROLE, 0, name);
}

int meta_apply_drop_account(struct meta_state *s, const json_t *p, json_t **ret_result,
                            struct err *err)
{
	const char *name = meta_name(p, "name", err);
	bool is_role = data_get_bool(p, "is_role", false);
	if (!name)
		return SQL_ERR(1064);
	bool fixed = is_role ? meta_role_is_built_in(name) : strcmp(name, "root") == 0;
	if (fixed)
		return err_set(err, SQL_ERR(1396), "%s %s is built in and cannot be dropped",
		               is_role ? "Role" : "User", name);
	bool there = meta_state_account(s, name, is_role);
	if (!there && !data_get_bool(p, "if_exists", false))
		return unknown(is_role, name, err);
	autofree char *key = key_of(name, is_role);
	(void)map_del(s->accounts, key);
	if (there && is_role)
		forget_role(s, name);
	if (there && !is_role) {
		meta_state_drop_user(s, name);
		meta_state_forget_status(s, name);
		meta_grants_forget_name(s, META_ON_USER, 0, name);
	}
	*ret_result = json_object();
	return 0;
}

int meta_apply_default_roles(struct meta_state *s, const json_t *p, json_t **ret_result,
                             struct err *err)
{
	const char *name = meta_name(p, "user", err);
	const json_t *roles = json_object_get(p, "roles");
	struct meta_account *a = name ? meta_state_account(s, name, false) : NULL;
	size_t i;
	json_t *role;
	if (!name)
		return SQL_ERR(1064);
	if (!a)
		return unknown(false, name, err);
	json_array_foreach((json_t *)(uintptr_t)roles, i, role)
	{
		const char *one = json_is_string(role) ? json_string_value(role) : "?";
		if (!meta_state_has_role(s, a, one))
			return err_set(err, SQL_ERR(3530),
			               "Role %.200s is not granted to " META_USER, one,
			               META_USER_ARG(name));
	}
	json_decref(a->defaults);
	a->defaults = json_is_array(roles) ? json_copy((json_t *)(uintptr_t)roles) : NULL;
	*ret_result = json_object();
	return 0;
}

/* == grants ================================================================================================== */
static int read_words(const json_t *words, enum meta_on on, uint64_t *ret, struct err *err)
{
	size_t i;
	json_t *one;
	json_array_foreach((json_t *)(uintptr_t)words, i, one)
	{
		const char *text = json_is_string(one) ? json_string_value(one) : "?";
		enum meta_right r = meta_right_called(text);
		if (r == META_RIGHT_COUNT || !(meta_rights_on(on) & 1ULL << r))
			return err_set(err, SQL_ERR(1064), "%.60s cannot be granted on %s; %s",
			               text, meta_on_words(on),
			               on == META_ON_DATABASE
			                       ? "for its tables, use ON ALL TABLES IN DATABASE"
			                       : "see SHOW PRIVILEGES");
		*ret |= 1ULL << r;
	}
	return 0;
}

/* The thing that a right of the payload is on. */
static int read_place(struct meta_state *s, const json_t *p, struct meta_grant *g, struct err *err)
{
	const char *words = data_get_str(p, "on"), *db = data_get_str(p, "db");
	const char *name = data_get_str(p, "name");
	const struct meta_db *d = db ? meta_state_db(s, db) : NULL;
	const struct meta_table *t = d && name ? meta_state_table(s, db, name) : NULL;
	g->on = words ? meta_on_called(words) : t ? meta_on_of(t) : META_ON_TABLE;
	if (g->on == META_ON_COUNT)
		return err_set(err, SQL_ERR(1064),
		               "Privileges cannot be granted on objects of type %.60s", words);
	if (meta_is_external(db) && meta_state_catalog(s, db) > 0) {
		/* An FE of the previous release rejects each name with a dollar sign. */
		const bool allows_dollar =
			s->level >= META_LEVEL_21 && !meta_has_metadata_tables(s, db);
		if (name && (!*meta_db_name(db) || !*name ||
		             strpbrk(name, allows_dollar ? META_IN : "$" META_IN)))
			return err_set(err, SQL_ERR(1064),
			               "Grant the privilege on a table in a database; it also "
			               "covers that table's metadata tables");
		g->db = meta_state_catalog(s, db);
		g->name = meta_external_grant_name(s, db, name);
		return 0;
	}
	if (db && !d)
		return err_set(err, SQL_ERR(1049), "Unknown database '%s'", db);
	const bool by_name = !db || META_ON_POLICIES & 1U << g->on;
	if (!by_name && name && (!t || meta_on_of(t) != g->on))
		return err_set(err, SQL_ERR(1146), "cannot find %s %s.%s", meta_on_words(g->on), db,
		               name);
	if (!db && name && g->on == META_ON_USER && !meta_state_user(s, name))
		return unknown(false, name, err);
	if (g->on == META_ON_ROLE && !role_exists(s, str_of(name).p))
		return unknown(true, str_of(name).p, err);
	g->db = d ? d->id : 0;
	g->id = t && !by_name ? t->id : 0;
	g->name = by_name && name ? xstrdup(name) : NULL;
	return 0;
}

typedef VEC(struct meta_grant) meta_grants;

static int read_grants(struct meta_state *s, const json_t *list, meta_grants *ret, struct err *err)
{
	size_t i;
	json_t *p;
	json_array_foreach((json_t *)(uintptr_t)list, i, p)
	{
		struct meta_grant *g = vec_more(ret);
		*g = (struct meta_grant){ 0 };
		int rc = read_place(s, p, g, err);
		if (rc == 0)
			rc = read_words(json_object_get(p, "may"), g->on, &g->may, err);
		if (rc < 0)
			return rc;
		if (data_get_bool(p, "revoke_all", false))
			g->may |= META_MAY_SINCE_18;
		g->option = data_get_bool(p, "option", false) ? g->may : 0;
	}
	return 0;
}

static struct meta_grant *same_place(struct meta_account *a, const struct meta_grant *g)
{
	for (size_t i = 0; i < a->grants.n; i++) {
		struct meta_grant *have = &a->grants.v[i];
		bool same_name = g->name && have->name ? strcmp(g->name, have->name) == 0
		                                       : g->name == have->name;
		if (have->on == g->on && have->db == g->db && have->id == g->id && same_name)
			return have;
	}
	return NULL;
}

static void give(struct meta_account *a, struct meta_grant *g)
{
	struct meta_grant *have = same_place(a, g);
	if (have) {
		have->may |= g->may;
		have->option |= g->option;
		return;
	}
	vec_push(&a->grants, *g);
	g->name = NULL;
}

static void take(struct meta_account *a, const struct meta_grant *g)
{
	struct meta_grant *have = same_place(a, g);
	if (!have)
		return;
	have->may &= ~g->may;
	have->option &= ~g->may;
	if (have->may)
		return;
	free_grant(have);
	*have = a->grants.v[--a->grants.n];
}

/* Who a grant is to. public is made when it gets its first. */
static int find_grantee(struct meta_state *s, const json_t *p, struct meta_account **ret,
                        struct err *err)
{
	const char *name = meta_name(p, "to", err);
	bool is_role = data_get_bool(p, "is_role", false);
	if (!name)
		return SQL_ERR(1064);
	*ret = meta_state_account(s, name, is_role);
	if (*ret)
		return 0;
	if (is_role && strcmp(name, "public") == 0) {
		*ret = NULL;
		return 0;
	}
	if (is_role ? meta_role_is_built_in(name) : strcmp(name, "root") == 0)
		return err_set(err, SQL_ERR(1064), "The privileges of %s cannot be changed", name);
	return unknown(is_role, name, err);
}

/* From feature level 21, the payload may be {renamed} instead. */
int meta_apply_grant(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	if (json_object_get(p, "renamed")) {
		meta_grants_follow_rename(s, json_object_get(p, "renamed"));
		*ret_result = json_object();
		return 0;
	}
	struct meta_account *a = NULL;
	meta_grants grants = { 0 };
	int rc = find_grantee(s, p, &a, err);
	if (rc == 0)
		rc = read_grants(s, json_object_get(p, "rights"), &grants, err);
	if (rc == 0 && a && a->grants.n + grants.n > GRANTS_MAX)
		rc = err_set(err, SQL_ERR(1064),
		             "Cannot grant the privilege: a user or role has at most %d grants; "
		             "grant on all tables of a database instead",
		             GRANTS_MAX);
	if (rc == 0 && !a)
		a = add_account(s, "public", true);
	for (size_t i = 0; i < grants.n; i++) {
		if (rc == 0 && data_get_bool(p, "take", false))
			take(a, &grants.v[i]);
		else if (rc == 0)
			give(a, &grants.v[i]);
		free_grant(&grants.v[i]);
	}
	vec_free(&grants);
	if (rc == 0)
		*ret_result = json_object();
	return rc;
}

int meta_apply_grant_roles(struct meta_state *s, const json_t *p, json_t **ret_result,
                           struct err *err)
{
	struct meta_account *a = NULL;
	const json_t *roles = json_object_get(p, "roles");
	size_t i;
	json_t *role;
	int rc = find_grantee(s, p, &a, err);
	if (rc == 0 && !a)
		rc = err_set(err, SQL_ERR(1064), "Cannot grant a role to the role 'public'");
	if (rc == 0)
		rc = check_roles(s, roles, err);
	json_array_foreach((json_t *)(uintptr_t)roles, i, role)
	{
		const struct meta_account *r =
			rc == 0 ? meta_state_account(s, json_string_value(role), true) : NULL;
		if (a && a->is_role && r && (r == a || meta_state_has_role(s, r, a->name)))
			rc = err_set(err, SQL_ERR(1064),
			             "Cannot grant the role: role %s already has role %s, which "
			             "would create a cycle",
			             r->name, a->name);
	}
	if (rc == 0 && json_array_size(a->roles) + json_array_size(roles) > (size_t)2 * ROLES_MAX)
		rc = err_set(err, SQL_ERR(1064), "at most %d roles", ROLES_MAX);
	if (rc < 0)
		return rc;
	json_array_foreach((json_t *)(uintptr_t)roles, i, role)
	{
		remove_name(a->roles, json_string_value(role));
		if (data_get_bool(p, "take", false))
			remove_name(a->defaults, json_string_value(role));
		else
			json_array_append(a->roles, role);
	}
	*ret_result = json_object();
	return 0;
}

/* == in a snapshot =========================================================================================== */
static json_t *words_of(uint64_t may)
{
	json_t *words = json_array();
	for (unsigned i = 0; i < META_RIGHT_COUNT; i++)
		if (may & 1ULL << i)
			json_array_append_new(words,
			                      json_string(meta_right_words((enum meta_right)i)));
	return words;
}

static json_t *encode(const struct meta_account *a)
{
	json_t *grants = json_array();
	for (size_t i = 0; i < a->grants.n; i++) {
		const struct meta_grant *g = &a->grants.v[i];
		json_array_append_new(grants,
		                      json_pack("{s:s, s:I, s:I, s:s*, s:o, s:o}", "on",
		                                meta_on_words(g->on), "db", (json_int_t)g->db, "id",
		                                (json_int_t)g->id, "name", g->name, "may",
		                                words_of(g->may), "option", words_of(g->option)));
	}
	return json_pack("{s:s, s:s, s:b, s:s*, s:o, s:O, s:O*, s:o*}", "k", "account", "name",
	                 a->name, "is_role", a->is_role, "comment", a->comment, "grants", grants,
	                 "roles", a->roles, "defaults", a->defaults, "made",
	                 a->made ? json_integer(a->made) : NULL);
}

void meta_accounts_encode(const struct meta_state *s, struct buf *out)
{
	size_t at = 0;
	const char *key;
	void *value;
	while (map_next(s->accounts, &at, &key, &value)) {
		_cleanup_json_ json_t *j = encode(value);
		(void)data_json_dump(j, out);
		(void)buf_addc(out, '\n');
	}
}

static bool are_names(const json_t *names)
{
	for (size_t i = 0; i < json_array_size(names); i++)
		if (!json_is_string(json_array_get(names, i)))
			return false;
	return json_is_array(names);
}

static int decode_grant(const json_t *p, struct meta_grant *g, struct err *err)
{
	const char *on = data_get_str(p, "on"), *name = data_get_str(p, "name");
	g->on = on ? meta_on_called(on) : META_ON_COUNT;
	if (g->on == META_ON_COUNT)
		return err_set(err, -EBADMSG, "a grant on %.60s", on ? on : "nothing");
	int rc = meta_int(p, "db", 0, INT64_MAX, &g->db, err);
	if (rc == 0)
		rc = meta_int(p, "id", 0, INT64_MAX, &g->id, err);
	if (rc == 0)
		rc = read_words(json_object_get(p, "may"), g->on, &g->may, err);
	if (rc == 0)
		rc = read_words(json_object_get(p, "option"), g->on, &g->option, err);
	g->name = rc == 0 && name ? xstrdup(name) : NULL;
	return rc;
}

int meta_account_decode(struct meta_state *s, const json_t *j, struct err *err)
{
	const char *name = meta_name(j, "name", err), *comment = data_get_str(j, "comment");
	const json_t *roles = json_object_get(j, "roles"),
		     *defaults = json_object_get(j, "defaults");
	bool is_role = data_get_bool(j, "is_role", false);
	if (!name || !are_names(roles) || (defaults && !are_names(defaults)))
		return err_set(err, -EBADMSG, "an account without a name or with other roles");
	if (meta_state_account(s, name, is_role))
		return err_set(err, -EBADMSG, "account %s twice", name);
	struct meta_account *a = add_account(s, name, is_role);
	a->comment = comment ? xstrdup(comment) : NULL;
	a->made = data_get_int(j, "made", 0);
	json_array_extend(a->roles, (json_t *)(uintptr_t)roles);
	a->defaults = defaults ? json_copy((json_t *)(uintptr_t)defaults) : NULL;
	const json_t *grants = json_object_get(j, "grants");
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < json_array_size(grants); i++) {
		struct meta_grant *g = vec_more(&a->grants);
		*g = (struct meta_grant){ 0 };
		rc = decode_grant(json_array_get(grants, i), g, err);
	}
	return rc;
}
