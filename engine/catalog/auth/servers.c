#include "engine/catalog/auth/servers.h"

#include <errno.h>
#include <pthread.h>

#include "lib/base/log.h"
#include "lib/base/lru.h"
#include "lib/data/json.h"

enum { REMEMBERED_MAX = 1000 };

struct auth_servers {
	struct auth_ldap_config config;
	json_t *urls; /* the servers that have not failed this handle */
	size_t current;
	struct auth_ldap *ldap;
};

static pthread_mutex_t failures_lock = PTHREAD_MUTEX_INITIALIZER;
static struct lru *failures; /* the time of each URL's last failure */

struct auth_servers *auth_servers_new(json_t *urls, const struct auth_ldap_config *config)
{
	struct auth_servers *s = xmalloc(sizeof(*s));
	*s = (struct auth_servers){ .config = *config, .urls = urls };
	return s;
}

void auth_servers_free(struct auth_servers *s)
{
	if (!s)
		return;
	auth_ldap_close(s->ldap);
	json_decref(s->urls);
	free(s);
}

static int64_t failed_us(const char *url)
{
	pthread_mutex_lock(&failures_lock);
	const int64_t *known = failures ? lru_get(failures, url) : NULL, at = known ? *known : 0;
	pthread_mutex_unlock(&failures_lock);
	return at;
}

static void note_failure(const char *url)
{
	int64_t *at = xmalloc(sizeof(*at));
	*at = clock_mono_us();
	pthread_mutex_lock(&failures_lock);
	if (!failures)
		failures = lru_new(REMEMBERED_MAX, free);
	lru_put(failures, url, at, 1);
	pthread_mutex_unlock(&failures_lock);
}

static const char *url_at(const struct auth_servers *s, size_t i)
{
	return data_str(json_array_get(s->urls, i)).p;
}

static int connect_best(struct auth_servers *s, struct err *err)
{
	if (s->ldap)
		return 0;
	s->current = 0;
	for (size_t i = 1; i < json_array_size(s->urls); i++)
		if (failed_us(url_at(s, i)) < failed_us(url_at(s, s->current)))
			s->current = i;
	return auth_ldap_open(url_at(s, s->current), &s->config, &s->ldap, err);
}

/* Returns whether another server gets the request. A request that a working server has rejected would fail on its replicas too. */
static bool fails_over(struct auth_servers *s, int rc, const struct err *err)
{
	if (rc >= 0 || (s->ldap && rc == -EPROTO))
		return false;
	note_failure(url_at(s, s->current));
	if (json_array_size(s->urls) <= 1 || deadline_passed(s->config.by))
		return false;
	log_warn("trying another LDAP server: failed=%s reason=\"%s\"", url_at(s, s->current),
	         err->msg);
	auth_ldap_close(TAKE_PTR(s->ldap));
	json_array_remove(s->urls, s->current);
	return true;
}

int auth_servers_search(struct auth_servers *s, const struct auth_ldap_search *q, json_t *entries,
                        struct err *err)
{
	int rc;
	do {
		rc = connect_best(s, err);
		if (rc == 0)
			rc = auth_ldap_search(s->ldap, q, entries, err);
	} while (fails_over(s, rc, err));
	return rc;
}

int auth_servers_bind(struct auth_servers *s, const char *dn, const char *password, struct err *err)
{
	int rc;
	do {
		rc = connect_best(s, err);
		if (rc == 0)
			rc = auth_ldap_bind(s->ldap, dn, password, err);
	} while (fails_over(s, rc, err));
	return rc;
}
