#include "engine/catalog/state/access/privileges.h"

#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/access/account_status.h"
#include "engine/catalog/state/external_case.h"
#include "engine/catalog/state/history.h"
#include "lib/data/json.h"

/* The levels of roles that catalog commands follow. Fixed, because every version must apply the log alike. */
enum { APPLIED_LEVELS = 17 };

static const char *const on_words[] = {
#define X(NAME, words) words,
	META_ONS(X)
#undef X
};
static const struct {
	const char *words;
	unsigned on;
} rights[] = {
#define X(NAME, words, on) { words, on },
	META_RIGHTS(X)
#undef X
};

const char *meta_on_words(enum meta_on on)
{
	return on < META_ON_COUNT ? on_words[on] : "TABLE";
}

enum meta_on meta_on_called(const char *words)
{
	unsigned i = 0;
	while (i < META_ON_COUNT && strcasecmp(on_words[i], words) != 0)
		i++;
	return (enum meta_on)i;
}

enum meta_right meta_right_called(const char *words)
{
	unsigned i = 0;
	while (i < META_RIGHT_COUNT && strcasecmp(rights[i].words, words) != 0)
		i++;
	return (enum meta_right)i;
}

const char *meta_right_words(enum meta_right right)
{
	return rights[right].words;
}

uint64_t meta_rights_on(enum meta_on on)
{
	uint64_t all = 0;
	for (unsigned i = 0; i < META_RIGHT_COUNT; i++)
		all |= rights[i].on & (1U << on) ? 1ULL << i : 0;
	return all;
}

/* == built in ================================================================================================ */
static const struct {
	const char *name;
	unsigned on; /* everything on these */
	uint64_t system;
} built_in[] = {
	{ "root", ~0U, META_MAY_ALL },
	{ "db_admin",
	  META_ON_ROWS | META_ON(DATABASE) | META_ON(CATALOG) | META_ON_NAMED | META_ON_FUNCTIONS |
	          META_ON_POLICIES,
	  0 },
	{ "cluster_admin", 0, META_MAY(NODE) },
	{ "user_admin", META_ON(USER), META_MAY(GRANT) },
	{ "security_admin", 0, META_MAY(SECURITY) | META_MAY(OPERATE) },
	{ "public", 0, 0 },
};

const char *meta_built_in_role(size_t i)
{
	return i < ARRAY_LEN(built_in) ? built_in[i].name : NULL;
}

bool meta_role_is_built_in(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(built_in); i++)
		if (strcmp(built_in[i].name, name) == 0)
			return true;
	return false;
}

/* == what somebody may ======================================================================================= */
struct target {
	enum meta_on on; /* META_ON_ANY: anything in the database */
	int64_t db, id;
	const char *name;
	const char *
		external; /* its database, when that is in another catalog: db is then the catalog */
	const char *own,
		*all;  /* then the names of grants on it and on its database; set by sum_of() */
	bool any_case; /* True if the external catalog ignores the case of names. */
};
struct sum {
	uint64_t may, option;
};

static uint64_t built_in_privileges(const char *role, const struct target *t)
{
	for (size_t i = 0; i < ARRAY_LEN(built_in); i++) {
		if (strcmp(built_in[i].name, role) != 0)
			continue;
		unsigned on = t->on == META_ON_ANY ? META_ON_ROWS | META_ON(DATABASE) : 1U << t->on;
		return built_in[i].on & on       ? META_MAY_ALL
		       : t->on == META_ON_SYSTEM ? built_in[i].system
		                                 : 0;
	}
	return 0;
}

/* By name, since nobody tells us when such a table is dropped. */
static bool covers_external(const struct meta_grant *g, const struct target *t)
{
	bool (*const equals)(struct str, const char *) = t->any_case ? str_caseeqs : str_eqs;
	if (g->db != t->db)
		return false;
	if (t->on == META_ON_ANY)
		return !t->all ||
		       (g->on != META_ON_CATALOG &&
		        (!g->name ||
		         equals((struct str){ g->name, strnlen(g->name, strlen(t->all)) },
		                t->all)));
	return g->on == t->on && (!g->name || (t->all && (equals(str_of(g->name), t->own) ||
	                                                  equals(str_of(g->name), t->all))));
}

static bool covers(const struct meta_grant *g, const struct target *t)
{
	if (t->external)
		return covers_external(g, t);
	if (t->on == META_ON_ANY)
		return (META_ON_ROWS | META_ON(DATABASE)) & (1U << g->on) &&
		       (!g->db || g->db == t->db);
	return g->on == t->on && (!g->db || g->db == t->db) && (!g->id || g->id == t->id) &&
	       (!g->name || (t->name && strcmp(g->name, t->name) == 0));
}

/* A set of roles, in the order of their discovery. It borrows the names. */
struct role_set {
	VEC(const char *) names;
	struct map *seen;
};

static void role_set_clear(struct role_set *set)
{
	vec_free(&set->names);
	map_freep(&set->seen);
}

static void role_set_add(struct role_set *set, const char *name)
{
	set->seen = set->seen ? set->seen : map_new(NULL);
	if (map_get(set->seen, name))
		return;
	map_put(set->seen, name, set);
	vec_push(&set->names, name);
}

/* Breadth first, so that each role is visited once however many paths lead to it. */
static void add_inherited(const struct meta_state *s, struct role_set *set, size_t levels)
{
	for (size_t i = 0; i < set->names.n && --levels;) {
		for (const size_t end = set->names.n; i < end; i++) {
			const struct meta_account *a = meta_state_account(s, set->names.v[i], true);
			DATA_EACH(role, a ? a->roles : NULL)
				role_set_add(set, json_string_value(role));
		}
	}
}

static bool leads_to(const struct meta_state *s, const json_t *roles, const char *role,
                     size_t levels)
{
	_cleanup_(role_set_clear) struct role_set set = { 0 };
	if (data_has(roles, role))
		return true;
	DATA_EACH(one, roles)
		role_set_add(&set, json_string_value(one));
	add_inherited(s, &set, levels);
	return set.seen && map_get(set.seen, role);
}

static void add_grants(const struct meta_account *a, const struct target *t, struct sum *sum)
{
	for (size_t k = 0; a && k < a->grants.n; k++) {
		if (!covers(&a->grants.v[k], t))
			continue;
		sum->may |= a->grants.v[k].may;
		sum->option |= a->grants.v[k].option;
	}
}

static void add_account(const struct meta_state *s, const struct meta_account *a,
                        const json_t *roles, const struct target *t, struct sum *sum)
{
	_cleanup_(role_set_clear) struct role_set set = { 0 };
	add_grants(a, t, sum);
	DATA_EACH(role, roles) {
		/* One that was chosen may have been revoked since. */
		if (roles == a->roles || leads_to(s, a->roles, data_str(role).p, SIZE_MAX))
			role_set_add(&set, data_str(role).p);
	}
	add_inherited(s, &set, SIZE_MAX);
	for (size_t i = 0; i < set.names.n; i++) {
		const uint64_t all = built_in_privileges(set.names.v[i], t);
		sum->may |= all;
		sum->option |= strcmp(set.names.v[i], "root") == 0 ? all : 0;
		add_grants(meta_state_account(s, set.names.v[i], true), t, sum);
	}
}

static json_t *only_groups(const json_t *roles)
{
	json_t *groups = json_array();
	DATA_EACH(role, roles)
		if (str_starts(data_str(role), META_GROUP_ROLE))
			json_array_append_new(groups, json_copy(role));
	return groups;
}

/* The group roles that replace those of the account, as a new array; NULL: those apply. */
static json_t *groups_of(const struct meta_state *s, const struct meta_who *who,
                         const struct meta_account *a)
{
	bool any = false;
	DATA_EACH(role, a->roles)
		any |= str_starts(data_str(role), META_GROUP_ROLE);
	if (!who->groups && !any)
		return NULL;
	const enum meta_group_source source = meta_state_group_source(s, who->user);
	if (source == META_GROUPS_DIRECTORY)
		return only_groups(a->roles);
	if (who->groups)
		return json_deep_copy(who->groups);
	if (source == META_GROUPS_TOKEN)
		return who->client ? json_array() : NULL;
	/* Below feature level 17 an account kept its token's groups when it got a password. */
	return json_object_get(json_object_get(s->definitions, META_TOKEN_TIME), who->user)
	               ? json_array()
	               : NULL;
}

static json_t *with_groups(const json_t *roles, const json_t *groups)
{
	json_t *all = groups ? json_deep_copy(groups) : json_array();
	DATA_EACH(role, roles)
		if (!groups || !str_starts(data_str(role), META_GROUP_ROLE))
			json_array_append_new(all, json_copy(role));
	return all;
}

static struct sum sum_of(const struct meta_state *s, const struct meta_who *who,
                         const struct target *t)
{
	struct sum sum = { 0 };
	if (strcmp(who->user, "root") == 0)
		return (struct sum){ META_MAY_ALL, META_MAY_ALL };
	const struct meta_account *a = meta_state_account(s, who->user, false);
	if (!a)
		return sum; /* dropped while he is here */
	_cleanup_json_ json_t *granted = NULL, *defaults = NULL, *groups = groups_of(s, who, a);
	struct meta_account own = *a;
	if (groups) {
		own.roles = granted = with_groups(a->roles, groups);
		own.defaults = defaults = a->defaults ? with_groups(a->defaults, groups) : NULL;
	}
	autofree char *name =
		t->external ? meta_external_grant_name(s, t->external, t->name) : NULL;
	autofree char *all = t->external ? meta_external_grant_name(s, t->external, NULL) : NULL;
	struct target named = *t;
	named.own = name;
	named.all = all;
	add_account(s, &own,
	            who->roles     ? who->roles
	            : own.defaults ? own.defaults
	                           : own.roles,
	            &named, &sum);
	const struct meta_account *everyone = meta_state_account(s, "public", true);
	if (everyone)
		add_account(s, everyone, everyone->roles, &named, &sum);
	return sum;
}

/* The id of what is not there: only a grant of all covers it. */
enum { NOT_THERE = -1 };

static bool ignores_case(const struct meta_state *s, const char *db)
{
	const struct str name = meta_catalog_name(db);
	return meta_catalog_ignores_case(
		json_object_getn(json_object_get(s->definitions, META_CATALOG), name.p, name.len));
}

static struct target target_of(struct meta_state *s, enum meta_on on, const char *db,
                               const char *name)
{
	if (meta_is_external(db))
		return (struct target){ .on = name ? META_ON_TABLE : on,
			                .db = meta_state_catalog(s, db),
			                .name = name,
			                .external = db,
			                .any_case = ignores_case(s, db) };
	struct target t = { .on = on, .name = db ? NULL : name };
	const struct meta_db *d = db ? meta_state_db(s, db) : NULL;
	const struct meta_table *table = d && name ? meta_state_table(s, db, name) : NULL;
	if (db)
		t.db = d ? d->id : NOT_THERE;
	if (META_ON_POLICIES & 1U << on)
		return (struct target){ .on = on, .db = t.db, .name = name };
	if (db && name)
		t.id = table ? table->id : NOT_THERE;
	if (table)
		t.on = meta_on_of(table);
	else if (db && name && on == META_ON_ANY)
		t.on = META_ON_TABLE;
	return t;
}

enum meta_on meta_on_of(const struct meta_table *t)
{
	return t->view                                             ? META_ON_VIEW
	       : json_object_get(t->properties, META_MATERIALIZED) ? META_ON_MATERIALIZED
	                                                           : META_ON_TABLE;
}

bool meta_may(struct meta *m, const struct meta_who *who, enum meta_on on, const char *db,
              const char *name, uint64_t any_of)
{
	meta_rdlock(m);
	struct target t = target_of(&m->state, on, db, name);
	bool may = sum_of(&m->state, who, &t).may & any_of;
	meta_rdunlock(m);
	return may && !meta_is_history(db);
}

bool meta_may_pass_on(struct meta *m, const struct meta_who *who, const json_t *right)
{
	const char *words = data_get_str(right, "on");
	uint64_t may = 0;
	size_t i;
	json_t *one;
	json_array_foreach(json_object_get(right, "may"), i, one)
	{
		enum meta_right r = meta_right_called(json_string_value(one));
		may |= r < META_RIGHT_COUNT ? 1ULL << r : 0;
	}
	meta_rdlock(m);
	struct target t = target_of(&m->state, words ? meta_on_called(words) : META_ON_ANY,
	                            data_get_str(right, "db"), data_get_str(right, "name"));
	bool all = (sum_of(&m->state, who, &t).option & may) == may;
	meta_rdunlock(m);
	return all;
}

bool meta_sees_table(struct meta *m, const struct meta_who *who, const struct meta_table *t)
{
	const struct meta_db *db = meta_state_db(&m->state, t->db);
	const int64_t in = t->discarded_db ? t->discarded_db : db ? db->id : 0;
	const struct target target = { .on = meta_on_of(t), .db = in, .id = t->id };
	return sum_of(&m->state, who, &target).may;
}

bool meta_sees_db(struct meta *m, const struct meta_who *who, const char *db)
{
	const struct meta_db *d = meta_state_db(&m->state, db);
	const struct target target = { .on = META_ON_ANY, .db = d ? d->id : NOT_THERE };
	return sum_of(&m->state, who, &target).may;
}

bool meta_may_apply(struct meta *m, const struct meta_who *who, const json_t *attachments)
{
	DATA_EACH(a, attachments) {
		const struct target policy =
			target_of(&m->state, meta_on_called(data_text(a, "kind")),
		                  data_text(a, "db"), data_text(a, "name"));
		if (!(sum_of(&m->state, who, &policy).may & META_MAY(APPLY)))
			return false;
	}
	return true;
}

bool meta_controls_policies(struct meta *m, const struct meta_who *who, const char *db,
                            const char *name)
{
	_cleanup_json_ json_t *attachments = json_array();
	meta_policies_of_rows(m, db, name, attachments);
	if (!json_array_size(attachments))
		return true;
	if (!meta_may_apply(m, who, attachments))
		return false;
	const struct target table = target_of(&m->state, META_ON_ANY, db, name);
	return sum_of(&m->state, who, &table).may & META_MAY(ALTER);
}

/* == what there is =========================================================================================== */
const struct meta_account *meta_account(struct meta *m, const char *name, bool is_role)
{
	return meta_state_account(&m->state, name, is_role);
}

const struct meta_account *meta_next_account(struct meta *m, size_t *at)
{
	const char *key;
	void *value;
	return map_next(m->state.accounts, at, &key, &value) ? value : NULL;
}

bool meta_state_has_role(const struct meta_state *s, const struct meta_account *a, const char *role)
{
	return a && leads_to(s, a->roles, role, APPLIED_LEVELS);
}

json_t *meta_roles_of(struct meta *m, const struct meta_who *who, bool only_active)
{
	const struct meta_account *a = meta_account(m, who->user, false);
	if (!a)
		return json_array();
	_cleanup_json_ json_t *groups = groups_of(&m->state, who, a),
			      *granted = with_groups(a->roles, groups);
	if (!only_active || (!who->roles && !a->defaults))
		return TAKE_PTR(granted);
	json_t *active = who->roles ? json_deep_copy(who->roles) : with_groups(a->defaults, groups);
	for (size_t i = json_array_size(active); i--;)
		if (!leads_to(&m->state, granted, data_str(json_array_get(active, i)).p, SIZE_MAX))
			json_array_remove(active, i);
	return active;
}

bool meta_has_role(struct meta *m, const struct meta_who *who, const char *role)
{
	_cleanup_json_ json_t *granted = meta_roles_of(m, who, false);
	return leads_to(&m->state, granted, role, SIZE_MAX);
}

bool meta_role_is_active(struct meta *m, const struct meta_who *who, const char *role)
{
	if (strcmp(role, "public") == 0)
		return true;
	if (!meta_account(m, who->user, false))
		return strcmp(who->user, "root") == 0 && strcmp(role, "root") == 0;
	_cleanup_json_ json_t *active = meta_roles_of(m, who, true);
	return leads_to(&m->state, active, role, SIZE_MAX);
}

/* == impersonation by role =================================================================================== */
static void add_with_inherited(const struct meta_state *s, struct role_set *set,
                               const json_t *roles)
{
	DATA_EACH(role, roles)
		role_set_add(set, data_str(role).p);
	add_inherited(s, set, SIZE_MAX);
}

static void add_scope(const struct meta_account *a, json_t *scope)
{
	for (size_t i = 0; a && i < a->grants.n; i++) {
		const struct meta_grant *g = &a->grants.v[i];
		if (g->on == META_ON_ROLE && g->name && g->may & META_MAY(IMPERSONATE))
			json_array_append_new(scope, json_string(g->name));
	}
}

json_t *meta_impersonation_scope(struct meta *m, const struct meta_who *who)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	_cleanup_json_ json_t *active = meta_roles_of(m, who, true);
	_cleanup_(role_set_clear) struct role_set set = { 0 };
	json_t *scope = json_array();
	role_set_add(&set, "public");
	add_with_inherited(&m->state, &set, active);
	add_scope(meta_account(m, who->user, false), scope);
	for (size_t i = 0; i < set.names.n; i++)
		add_scope(meta_account(m, set.names.v[i], true), scope);
	return scope;
}

static bool is_in_scope(const struct meta_state *s, const json_t *roles, const json_t *scope)
{
	DATA_EACH(role, scope)
		if (str_eqs(data_str(role), "public") ||
		    leads_to(s, roles, data_str(role).p, SIZE_MAX))
			return true;
	return false;
}

bool meta_roles_in_scope(struct meta *m, const json_t *roles, const json_t *scope)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	return is_in_scope(&m->state, roles, scope);
}

bool meta_user_in_scope(struct meta *m, const char *user, const json_t *scope)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	_cleanup_json_ json_t *roles = meta_roles_of(m, &(struct meta_who){ .user = user }, false);
	return meta_state_user(&m->state, user) && is_in_scope(&m->state, roles, scope);
}

/* IMPERSONATE counts, because a second EXECUTE AS could reach an administrator. */
static bool administers(const struct meta_account *a)
{
	for (size_t i = 0; a && i < a->grants.n; i++)
		if (a->grants.v[i].on == META_ON_SYSTEM ||
		    a->grants.v[i].may & META_MAY(IMPERSONATE))
			return true;
	return false;
}

int meta_check_no_administrator(struct meta *m, const char *user, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_account *a = meta_account(m, user, false);
	_cleanup_(role_set_clear) struct role_set set = { 0 };
	add_with_inherited(&m->state, &set, a ? a->roles : NULL);
	bool is = strcmp(user, "root") == 0 || administers(a);
	for (size_t i = 0; !is && i < set.names.n; i++) {
		const char *role = set.names.v[i];
		is = strcmp(role, "public") != 0 &&
		     (meta_role_is_built_in(role) || administers(meta_account(m, role, true)));
	}
	return is ? err_set(err, SQL_ERR(5203),
	                    "Access denied; user " META_USER
	                    " is an administrator, and IMPERSONATE on a role or group excludes "
	                    "administrators",
	                    META_USER_ARG(user))
	          : 0;
}
