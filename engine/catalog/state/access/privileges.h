/* Users, roles and privileges.
 *
 * root has all privileges. Other users have their own grants, those of their active and inherited roles, and those of the role
 * public. A grant on a table, view or database follows it through a rename, and ends when it is dropped.
 * Thread: meta_may() takes the read lock; all other functions need it. */
#ifndef ROOST_ENGINE_CATALOG_STATE_PRIVILEGES_H
#define ROOST_ENGINE_CATALOG_STATE_PRIVILEGES_H

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/meta.h"
#include "lib/base/vec.h"

/* X(NAME, words): what a grant can be on. */
#define META_ONS(X)                           \
	X(SYSTEM, "SYSTEM")                   \
	X(CATALOG, "CATALOG")                 \
	X(DATABASE, "DATABASE")               \
	X(TABLE, "TABLE")                     \
	X(VIEW, "VIEW")                       \
	X(MATERIALIZED, "MATERIALIZED VIEW")  \
	X(USER, "USER")                       \
	X(GROUP, "RESOURCE GROUP")            \
	X(VOLUME, "STORAGE VOLUME")           \
	X(FUNCTION, "FUNCTION")               \
	X(GLOBAL_FUNCTION, "GLOBAL FUNCTION") \
	X(ROW_POLICY, "ROW ACCESS POLICY")    \
	X(MASKING_POLICY, "MASKING POLICY")   \
	X(ROLE, "ROLE")

enum meta_on {
#define X(NAME, words) META_ON_##NAME,
	META_ONS(X)
#undef X
		META_ON_COUNT,
	META_ON_ANY = META_ON_COUNT /* meta_may(): whatever is called so in the database */
};

#define META_ON(NAME) (1U << META_ON_##NAME)
#define META_ON_FUNCTIONS (META_ON(FUNCTION) | META_ON(GLOBAL_FUNCTION))
#define META_ON_POLICIES (META_ON(ROW_POLICY) | META_ON(MASKING_POLICY))
#define META_ON_NAMED (META_ON(GROUP) | META_ON(VOLUME))
#define META_ON_ROWS (META_ON(TABLE) | META_ON(VIEW) | META_ON(MATERIALIZED))

/* X(NAME, words, on): StarRocks' privileges. Some are of things that Roost has not; scripts that grant them run. */
#define META_RIGHTS(X)                                                                         \
	X(SELECT, "SELECT", META_ON_ROWS)                                                      \
	X(INSERT, "INSERT", META_ON(TABLE))                                                    \
	X(UPDATE, "UPDATE", META_ON(TABLE))                                                    \
	X(DELETE, "DELETE", META_ON(TABLE))                                                    \
	X(EXPORT, "EXPORT", META_ON(TABLE))                                                    \
	X(ALTER, "ALTER", META_ON_ROWS | META_ON_NAMED | META_ON_POLICIES | META_ON(DATABASE)) \
	X(DROP, "DROP",                                                                        \
	  META_ON_ROWS | META_ON_NAMED | META_ON_POLICIES | META_ON_FUNCTIONS |                \
	          META_ON(DATABASE) | META_ON(CATALOG))                                        \
	X(REFRESH, "REFRESH", META_ON(TABLE) | META_ON(MATERIALIZED))                          \
	X(USAGE, "USAGE", META_ON(CATALOG) | META_ON(VOLUME) | META_ON_FUNCTIONS)              \
	X(CREATE_DATABASE, "CREATE DATABASE", META_ON(CATALOG))                                \
	X(CREATE_TABLE, "CREATE TABLE", META_ON(DATABASE))                                     \
	X(CREATE_VIEW, "CREATE VIEW", META_ON(DATABASE))                                       \
	X(CREATE_MATERIALIZED, "CREATE MATERIALIZED VIEW", META_ON(DATABASE))                  \
	X(CREATE_FUNCTION, "CREATE FUNCTION", META_ON(DATABASE))                               \
	X(NODE, "NODE", META_ON(SYSTEM))                                                       \
	X(GRANT, "GRANT", META_ON(SYSTEM))                                                     \
	X(OPERATE, "OPERATE", META_ON(SYSTEM))                                                 \
	X(SECURITY, "SECURITY", META_ON(SYSTEM))                                               \
	X(PLUGIN, "PLUGIN", META_ON(SYSTEM))                                                   \
	X(FILE, "FILE", META_ON(SYSTEM))                                                       \
	X(BLACKLIST, "BLACKLIST", META_ON(SYSTEM))                                             \
	X(REPOSITORY, "REPOSITORY", META_ON(SYSTEM))                                           \
	X(CREATE_RESOURCE, "CREATE RESOURCE", META_ON(SYSTEM))                                 \
	X(CREATE_RESOURCE_GROUP, "CREATE RESOURCE GROUP", META_ON(SYSTEM))                     \
	X(CREATE_EXTERNAL_CATALOG, "CREATE EXTERNAL CATALOG", META_ON(SYSTEM))                 \
	X(CREATE_GLOBAL_FUNCTION, "CREATE GLOBAL FUNCTION", META_ON(SYSTEM))                   \
	X(CREATE_STORAGE_VOLUME, "CREATE STORAGE VOLUME", META_ON(SYSTEM))                     \
	X(IMPERSONATE, "IMPERSONATE", META_ON(USER) | META_ON(ROLE))                           \
	X(APPLY, "APPLY", META_ON_POLICIES)                                                    \
	X(CREATE_ROW_POLICY, "CREATE ROW ACCESS POLICY", META_ON(DATABASE))                    \
	X(CREATE_MASKING_POLICY, "CREATE MASKING POLICY", META_ON(DATABASE))                   \
	X(AUDIT, "AUDIT", META_ON(SYSTEM))

enum meta_right {
#define X(NAME, words, on) META_RIGHT_##NAME,
	META_RIGHTS(X)
#undef X
		META_RIGHT_COUNT
};
#define META_MAY(NAME) (1ULL << META_RIGHT_##NAME)
#define META_MAY_ALL UINT64_MAX
/* GRANT ALL leaves these out, so that it means the same at every feature level. */
#define META_MAY_SINCE_18 \
	(META_MAY(CREATE_ROW_POLICY) | META_MAY(CREATE_MASKING_POLICY) | META_MAY(AUDIT))
#define META_MAY_SEE_GRANTS (META_MAY(GRANT) | META_MAY(AUDIT))

const char *meta_on_words(enum meta_on on);
/* A table, a view or a materialized view. */
enum meta_on meta_on_of(const struct meta_table *t);
/* META_ON_COUNT, META_RIGHT_COUNT: there is none of these words. */
enum meta_on meta_on_called(const char *words);
enum meta_right meta_right_called(const char *words);
const char *meta_right_words(enum meta_right right);
/* Those that can be granted on it. */
uint64_t meta_rights_on(enum meta_on on);

struct meta_grant {
	enum meta_on on;
	int64_t db, id;       /* 0: all of them; a grant on a database has it in db */
	char *name;           /* The name of a user, role, group or volume; NULL means all. */
	uint64_t may, option; /* option: those that it may pass on */
};
struct meta_account { /* a user but root, or a role but those of StarRocks */
	char *name, *comment;
	bool is_role;
	int64_t made; /* tells a user from one of his name before him */
	VEC(struct meta_grant) grants;
	json_t *roles;    /* that it was granted: [name…] */
	json_t *defaults; /* of a user: active after the login; NULL: all */
};
const struct meta_account *meta_account(struct meta *m, const char *name, bool is_role);
/* All, in no order: *at 0 at first; NULL at the end. */
const struct meta_account *meta_next_account(struct meta *m, size_t *at);
/* One of those that are always there: root, db_admin, cluster_admin, user_admin, security_admin, public. */
bool meta_role_is_built_in(const char *name);
const char *meta_built_in_role(size_t i); /* NULL at the end */

struct meta_who {
	const char *user;
	const json_t *roles; /* active: [name…]; NULL: as after the login */
	/* The group roles of the session's token, which replace those of the account; NULL: there is no token. */
	const json_t *groups;
	bool client; /* not background work, which has the groups of the account's newest token */
};
/* The roles that are granted directly or through the token: all, or only the active ones. A new array. Under the read lock. */
json_t *meta_roles_of(struct meta *m, const struct meta_who *who, bool only_active);
/* Whether the role is granted to the user, also through other roles. */
bool meta_has_role(struct meta *m, const struct meta_who *who, const char *role);
/* Whether it is one of his active roles, or one that these have. Under the read lock. */
bool meta_role_is_active(struct meta *m, const struct meta_who *who, const char *role);
/* Whether who has one of these rights on db.name (name NULL: on the database, db NULL: on the system, the catalog or, with name, the
 * user). Of what is not there: whether he has it on all of that place. A table's kind need not be said: META_ON_ANY. option: whether
 * he may pass all of them on. */
bool meta_may(struct meta *m, const struct meta_who *who, enum meta_on on, const char *db,
              const char *name, uint64_t any_of);
bool meta_may_pass_on(struct meta *m, const struct meta_who *who, const json_t *right);
/* Whether he may know that it is there: any right on it, or of a database on anything in it. Under the read lock. */
bool meta_sees_table(struct meta *m, const struct meta_who *who, const struct meta_table *t);
bool meta_sees_db(struct meta *m, const struct meta_who *who, const char *db);
/* Whether the table has no policy that the user could not detach. Under the read lock. */
bool meta_controls_policies(struct meta *m, const struct meta_who *who, const char *db,
                            const char *name);
/* Whether the user has APPLY on the policies of all these attachments. */
bool meta_may_apply(struct meta *m, const struct meta_who *who, const json_t *attachments);

/* IMPERSONATE on a role covers its members, except administrators. These functions take the read lock.
 * A scope is a new array of the roles on which a user has that privilege. Inherited and inactive roles make a member too. */
json_t *meta_impersonation_scope(struct meta *m, const struct meta_who *who);
bool meta_roles_in_scope(struct meta *m, const json_t *roles, const json_t *scope);
bool meta_user_in_scope(struct meta *m, const char *user, const json_t *scope);
/* Fails with error 5203 if the user has a built-in role, a privilege on SYSTEM or IMPERSONATE, other than through public. */
int meta_check_no_administrator(struct meta *m, const char *user, struct err *err);

#endif
