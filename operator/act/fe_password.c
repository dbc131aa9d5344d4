/* Connects to an FE as root with the Secret's password. If the FE still has an earlier password, it logs in with that one and changes it. */
#include <errno.h>
#include <pthread.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"
#include "operator/act/fe_priv.h"
#include "operator/observe/metrics.h"

enum { PASSWORD_MAX = 4096, STATEMENT_MAX = 2 * PASSWORD_MAX + 64 };
#define PREVIOUS_KEY "previous"

/* ---- by cluster UID: the password of the last login, and the Secret's last value ---- */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map *known, *stored;

static void free_secret(void *p)
{
	mem_free_secret(p);
}

static void remember(struct map **passwords, const char *uid, const char *password)
{
	pthread_mutex_lock(&lock);
	if (!*passwords)
		*passwords = map_new(free_secret);
	map_put(*passwords, uid, xstrdup(password));
	pthread_mutex_unlock(&lock);
}

static char *remembered(struct map *const *passwords, const char *uid)
{
	pthread_mutex_lock(&lock);
	const char *password = *passwords ? map_get(*passwords, uid) : NULL;
	char *copy = password ? xstrdup(password) : NULL;
	pthread_mutex_unlock(&lock);
	return copy;
}

void act_note_root_secret(const char *uid, const json_t *secret, const char *key)
{
	char *password = observe_secret_key(secret, key);
	if (password && *password)
		remember(&stored, uid, password);
	mem_free_secret(password);
}

char *act_root_password(const char *uid)
{
	char *password = remembered(&known, uid);
	return password ? password : remembered(&stored, uid);
}

static int open_with(struct ask *a, const char *password, struct mysqlc **ret, struct err *err)
{
	return observe_open_as(a, "root", password, ret, err);
}

/* The statement contains the password, so neither it nor the server's message is reported or logged. */
static int set_password(struct ask *a, struct mysqlc *sql, const char *password, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(STATEMENT_MAX);
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	struct err quiet = ERR_INIT;
	if (!a->config->may_write(a->config->arg))
		return err_set(err, -EACCES, "another operator leads: it changes the password");
	buf_adds(&text, "SET PASSWORD = PASSWORD(");
	if (mysqlc_quote(&text, password) < 0 || buf_addc(&text, ')') < 0)
		return err_set(err, -E2BIG, "the root password is too long");
	int rc = mysqlc_query(sql, text.p, a->by, &r, &quiet);
	explicit_bzero(text.p, text.len);
	observe_count(OBSERVE_SQL, "SET PASSWORD", rc == 0 ? "ok" : "refused");
	if (rc == 0)
		return 0;
	return err_set(err, -EACCES, "the FE refused the new root password (error %u)",
	               r.server_errno);
}

static int change(struct ask *a, const char *old, const char *fresh, struct mysqlc **ret,
                  struct err *err)
{
	_cleanup_(mysqlc_closep) struct mysqlc *sql = NULL;
	int rc = open_with(a, old, &sql, err);
	if (rc == 0)
		rc = set_password(a, sql, fresh, err);
	if (rc != 0)
		return rc;
	log_info("cluster=%s/%s root password changed to the Secret's",
	         data_get_str(a->target, "ns"), data_get_str(a->target, "name"));
	json_object_set_new(a->answer, "rotated", json_true());
	return open_with(a, fresh, ret, err);
}

static int open_by_secret(struct ask *a, struct mysqlc **ret, struct err *err)
{
	const char *uid = data_get_str(a->target, "uid");
	const char *name = data_get_str(a->target, "root_secret.name");
	struct err why = ERR_INIT;
	_cleanup_json_ json_t *secret = observe_read_secret(a, name, &why);
	char *fresh = observe_secret_key(secret, data_get_str(a->target, "root_secret.key"));
	if (!fresh || !*fresh) {
		mem_free_secret(fresh);
		return secret ? err_set(err, -EACCES,
		                        "spec.rootPasswordSecret: Secret %s has nothing under the "
		                        "key %s",
		                        name, data_get_str(a->target, "root_secret.key"))
		              : err_set(err, -EACCES,
		                        "spec.rootPasswordSecret: Secret %s cannot be read: %s",
		                        name, why.msg);
	}
	int rc = open_with(a, fresh, ret, err);
	char *before[] = { remembered(&known, uid), observe_secret_key(secret, PREVIOUS_KEY),
		           xstrdup("") };
	for (size_t i = 0; i < ARRAY_LEN(before); i++) {
		if (rc == -EACCES && before[i] && strcmp(before[i], fresh) != 0)
			rc = change(a, before[i], fresh, ret, err);
		mem_free_secret(before[i]);
	}
	if (rc == 0)
		remember(&known, uid, fresh);
	else if (rc == -EACCES)
		err_set(err, -EACCES,
		        "root is refused by the FE with the password of Secret %s; put the one it "
		        "had before under the key " PREVIOUS_KEY,
		        name);
	mem_free_secret(fresh);
	return rc;
}

int act_rotate_root(struct ask *a, struct err *err)
{
	_cleanup_(mysqlc_closep) struct mysqlc *root = NULL;
	const char *name = data_get_str(a->target, "root_secret.name");
	if (!name)
		return 0;
	char *now = observe_secret(a, name, data_get_str(a->target, "root_secret.key"));
	char *last = remembered(&known, data_get_str(a->target, "uid"));
	bool same = now && last && strcmp(now, last) == 0;
	mem_free_secret(now);
	mem_free_secret(last);
	return same ? 0 : act_open_root(a, &root, err);
}

int act_open_root(struct ask *a, struct mysqlc **ret, struct err *err)
{
	if (!data_get_str(a->target, "root_secret.name"))
		return observe_open_root(a, ret, err);
	int rc = open_by_secret(a, ret, err);
	if (rc == -EACCES)
		json_object_set_new(a->answer, "denied", json_true());
	return rc;
}

int act_open(struct ask *a, struct mysqlc **ret, struct err *err)
{
	const char *user = data_get_str(a->target, "sql_user.name");
	return user ? act_open_user(a, user, ret, err) : act_open_root(a, ret, err);
}
