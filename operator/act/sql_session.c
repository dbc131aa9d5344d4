#include "operator/act/sql_session.h"

#include <errno.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/fe_priv.h"
#include "operator/act/grants.h"

enum { CONNECT_MS = 5000, STATEMENT_MS = 15000, STATEMENT_MAX = 16 * 1024, PASSWORD_POLICY = 1819 };
enum listing { DATABASES, ROLES, USERS, ROLE_GRANTS, USER_GRANTS, ROLE_EDGES, LISTINGS };

struct act_sql {
	struct ask ask;
	struct mysqlc *root;
	struct mysqlc_result lists[LISTINGS];
	bool broken; /* the connection failed */
};

static bool has_lost_lease(void *arg)
{
	const struct act_fe_config *config = ((const struct act_sql *)arg)->ask.config;
	return !config->may_write(config->arg);
}

int act_sql_open(struct kube_client *kube, const json_t *target, const struct act_fe_config *config,
                 struct act_sql **ret, struct err *err)
{
	static const char *const queries[LISTINGS] = {
		[DATABASES] = "SHOW DATABASES",
		[ROLES] = "SHOW ROLES",
		[USERS] = "SHOW USERS",
		[ROLE_GRANTS] = "SELECT * FROM sys.grants_to_roles",
		[USER_GRANTS] = "SELECT * FROM sys.grants_to_users",
		[ROLE_EDGES] = "SELECT * FROM sys.role_edges",
	};
	_cleanup_(act_sql_closep) struct act_sql *s = xcalloc(1, sizeof(*s));
	s->ask = (struct ask){ kube, target, config, deadline_in(CONNECT_MS), json_object() };
	if (act_open_root(&s->ask, &s->root, err) != 0)
		return -ENOTCONN;
	mysqlc_stop_when(s->root, has_lost_lease, s);
	for (size_t i = 0; i < LISTINGS; i++)
		if (mysqlc_query(s->root, queries[i], deadline_in(STATEMENT_MS), &s->lists[i],
		                 err) != 0)
			return -EIO;
	*ret = TAKE_PTR(s);
	return 0;
}

void act_sql_close(struct act_sql *s)
{
	if (!s)
		return;
	for (size_t i = 0; i < LISTINGS; i++)
		mysqlc_result_free(&s->lists[i]);
	mysqlc_close(s->root);
	json_decref(s->ask.answer);
	free(s);
}

static bool is_listed(const struct act_sql *s, enum listing which, const char *name)
{
	const struct mysqlc_result *list = &s->lists[which];
	for (size_t i = 0; i < list->n_rows; i++)
		if (str_eqs(str_of(list->cells[i * list->n_columns]), name))
			return true;
	return false;
}

bool act_sql_is_empty(const struct act_sql *s)
{
	return !act_lists_databases(&s->lists[DATABASES]);
}

static enum listing kind_of(const json_t *resource)
{
	return data_is(resource, "kind", "RoostUser")   ? USERS
	       : data_is(resource, "kind", "RoostRole") ? ROLES
	                                                : DATABASES;
}

/* As the FE lists it. */
static char *listed_name(const json_t *resource)
{
	const char *name = data_text(resource, "spec.name");
	return kind_of(resource) == USERS
	               ? xasprintf("'%s'@'%s'", name, data_text(resource, "spec.host"))
	               : xstrdup(name);
}

/* "DATABASE `d`", "ROLE 'r'" or "USER 'a'@'%'", with `clause` after the first word. */
static void add_object(const json_t *resource, const char *clause, struct buf *out)
{
	static const char *const words[] = {
		[DATABASES] = "DATABASE", [ROLES] = "ROLE", [USERS] = "USER"
	};
	enum listing kind = kind_of(resource);
	(void)buf_addf(out, "%s %s", words[kind], clause);
	(void)(kind == DATABASES ? mysqlc_quote_id
	                         : mysqlc_quote)(out, data_text(resource, "spec.name"));
	if (kind == USERS && buf_addc(out, '@') == 0)
		(void)mysqlc_quote(out, data_text(resource, "spec.host"));
}

static void fail(struct act_sql_result *result, const char *reason, const char *what,
                 const char *why)
{
	if (result->reason)
		return;
	result->reason = reason;
	(void)err_set(&result->err, -EINVAL, "%.200s: %s", what, why);
}

/* Returns the server's error number, 0 for success, or -1 if the statement was not answered. */
static int execute(struct act_sql *s, const struct buf *statement, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	if (statement->overflow || s->broken || has_lost_lease(s)) {
		(void)err_set(err, -EIO, "the statement could not be sent");
		return -1;
	}
	int rc = mysqlc_query(s->root, statement->p, deadline_in(STATEMENT_MS), &r, err);
	s->broken = rc < 0;
	return rc < 0 ? -1 : rc == 0 ? 0 : (int)r.server_errno;
}

static void log_change(const struct act_sql *s, const char *statement)
{
	log_info("cluster=%s/%s %s", data_text(s->ask.target, "ns"),
	         data_text(s->ask.target, "name"), statement);
}

/* For statements without secrets. refused: the reason to report if the FE rejects it. */
static void change(struct act_sql *s, const struct buf *statement, const char *refused,
                   struct act_sql_result *result)
{
	struct err err = ERR_INIT;
	int code = execute(s, statement, &err);
	if (code)
		fail(result, code < 0 ? "ClusterUnavailable" : refused, buf_cstr(statement),
		     err.msg);
	else
		log_change(s, buf_cstr(statement));
}

static bool logs_in(struct act_sql *s, const json_t *user, const char *password)
{
	_cleanup_(mysqlc_closep) struct mysqlc *sql = NULL;
	s->ask.by = deadline_in(CONNECT_MS);
	return observe_open_as(&s->ask, data_text(user, "spec.name"), password, &sql,
	                       &(struct err)ERR_INIT) == 0;
}

/* The server's message is passed on only for the password policy, because others may quote the statement. */
static void set_password(struct act_sql *s, const json_t *user, bool exists, const char *password,
                         struct act_sql_result *result)
{
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
	(void)buf_adds(&statement, exists ? "ALTER " : "CREATE ");
	add_object(user, "", &statement);
	autofree char *shown = xstrdup(buf_cstr(&statement));
	(void)buf_adds(&statement, " IDENTIFIED BY ");
	(void)mysqlc_quote(&statement, password);
	int code = execute(s, &statement, &err);
	explicit_bzero(statement.p, statement.len);
	autofree char *number = xasprintf("error %d", code);
	if (code == 0)
		log_change(s, shown);
	else if (code < 0)
		fail(result, "ClusterUnavailable", shown, err.msg);
	else if (code != PASSWORD_POLICY)
		fail(result, "Refused", shown, number);
	else if (!exists ||
	         !logs_in(s, user, password)) /* the policy can reject the current password */
		fail(result, "PasswordRefused", shown, err.msg);
}

static void set_locked(struct act_sql *s, const json_t *user, bool locked,
                       struct act_sql_result *result)
{
	_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
	(void)buf_adds(&statement, "ALTER ");
	add_object(user, "", &statement);
	(void)buf_adds(&statement, locked ? " ACCOUNT LOCK" : " ACCOUNT UNLOCK");
	change(s, &statement, "Refused", result);
}

static void create_user(struct act_sql *s, const json_t *user, bool exists,
                        struct act_sql_result *result)
{
	const char *name = data_text(user, "spec.passwordSecret.name"),
		   *key = data_text(user, "spec.passwordSecret.key");
	const struct kube_ref ref = { &KUBE_SECRET, data_text(user, "metadata.namespace"), name,
		                      NULL };
	_cleanup_json_ json_t *secret = NULL;
	struct err err = ERR_INIT;
	int rc = kube_get(s->ask.kube, &ref, &secret, &err);
	char *password = observe_secret_key(secret, key);
	autofree char *what = xasprintf("Secret %s", name),
		      *no_key = xasprintf("the key %s is missing or empty", key),
		      *version = xasprintf("%s/%s/%s/%s", data_text(s->ask.target, "uid"), name,
	                                   key, data_text(secret, "metadata.resourceVersion"));
	if (!password || !*password)
		fail(result, "SecretMissing", what, rc != 0 ? err.msg : no_key);
	else if (!exists || !data_is(user, "status.passwordVersion", version))
		set_password(s, user, exists, password, result);
	mem_free_secret(password);
	/* Only a new resource unlocks, so an administrator's lock of a declared user stays. */
	if (!result->reason && exists && !data_get(user, "status.passwordVersion"))
		set_locked(s, user, false, result);
	if (!result->reason)
		json_object_set_new(result->status, "passwordVersion", json_string(version));
}

void act_sql_create(struct act_sql *s, const json_t *resource, struct act_sql_result *result)
{
	autofree char *name = listed_name(resource);
	bool exists = is_listed(s, kind_of(resource), name);
	_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
	if (kind_of(resource) == USERS) {
		create_user(s, resource, exists, result);
	} else if (!exists) {
		(void)buf_adds(&statement, "CREATE ");
		add_object(resource, "IF NOT EXISTS ", &statement);
		change(s, &statement, "Refused", result);
	}
}

/* Grants or revokes the members of `these` that are not in `except`. */
static void change_grants(struct act_sql *s, json_t *these, const json_t *except, bool revoke,
                          const char *account, struct act_sql_result *result)
{
	for (void *at = json_object_iter(these); at; at = json_object_iter_next(these, at)) {
		_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
		if (json_object_get(except, json_object_iter_key(at)))
			continue;
		act_grant_statement(json_object_iter_value(at), revoke, account, &statement);
		change(s, &statement, revoke ? "Refused" : "InvalidGrant", result);
	}
}

static void set_grants(struct act_sql *s, const json_t *resource, json_t *declared,
                       struct act_sql_result *result)
{
	bool user = kind_of(resource) == USERS;
	autofree char *name = listed_name(resource);
	_cleanup_json_ json_t *held = json_object();
	_cleanup_buf_ struct buf account = BUF_INIT(STATEMENT_MAX);
	act_grants_held(&s->lists[user ? USER_GRANTS : ROLE_GRANTS], name, held);
	act_roles_held(&s->lists[ROLE_EDGES], user ? "TO_USER" : "TO_ROLE", name, held);
	add_object(resource, "", &account);
	change_grants(s, held, declared, true, buf_cstr(&account), result);
	change_grants(s, declared, held, false, buf_cstr(&account), result);
}

void act_sql_grant(struct act_sql *s, const json_t *resource, struct act_sql_result *result)
{
	enum listing kind = kind_of(resource);
	autofree char *name = listed_name(resource);
	_cleanup_json_ json_t *declared = json_object();
	struct err err = ERR_INIT;
	/* An existing user loses privileges even while its Secret is missing. */
	if (kind == DATABASES || (result->reason && !is_listed(s, kind, name)))
		return;
	if (act_grants_declared(data_get(resource, "spec"), declared, &err) < 0)
		fail(result, "InvalidGrant", "no privilege was changed", err.msg);
	else
		set_grants(s, resource, declared, result);
}

void act_sql_add_user(struct act_sql *s, const json_t *user, struct act_sql_result *result)
{
	autofree char *name = listed_name(user);
	if (!is_listed(s, USERS, name))
		create_user(s, user, false, result);
	if (result->reason)
		return;
	DATA_EACH(grant, data_get(user, "spec.grants")) {
		_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
		(void)buf_addf(&statement, "GRANT %s TO ", data_str(grant).p);
		add_object(user, "", &statement);
		change(s, &statement, "InvalidGrant", result);
	}
}

static bool is_custom_role(const struct act_sql *s, const char *name)
{
	const struct mysqlc_result *roles = &s->lists[ROLES];
	for (size_t i = 0; i < roles->n_rows; i++)
		if (str_eqs(str_of(mysqlc_cell(roles, i, "Name")), name))
			return str_eqs(str_of(mysqlc_cell(roles, i, "Builtin")), "false");
	return false;
}

/* Only DROP ROLE also ends the privileges that cannot be declared, and the memberships by which policies exempt users. */
static void recreate_role(struct act_sql *s, const json_t *role, struct act_sql_result *result)
{
	_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
	act_sql_drop(s, role, result);
	(void)buf_adds(&statement, "CREATE ");
	add_object(role, "IF NOT EXISTS ", &statement);
	change(s, &statement, "Refused", result);
}

void act_sql_end_access(struct act_sql *s, const json_t *resource, struct act_sql_result *result)
{
	autofree char *name = listed_name(resource);
	_cleanup_json_ json_t *none = json_object();
	if (kind_of(resource) == ROLES && is_custom_role(s, name))
		recreate_role(s, resource, result);
	else if (kind_of(resource) == ROLES)
		set_grants(s, resource, none, result);
	else if (is_listed(s, USERS, name))
		set_locked(s, resource, true, result);
}

void act_sql_drop(struct act_sql *s, const json_t *resource, struct act_sql_result *result)
{
	_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
	(void)buf_adds(&statement, "DROP ");
	add_object(resource, "IF EXISTS ", &statement);
	change(s, &statement, "Refused", result);
}
