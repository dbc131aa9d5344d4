#include "engine/catalog/state/access/login.h"

#include <errno.h>
#include <fnmatch.h>

#include <openssl/sha.h>

#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { FORGET_MS = 60000, SOURCES_MAX = 20000 };

struct source {
	int wrong;
	int64_t wrong_ms, turn_ms;
};

struct str meta_user_name(const char *user)
{
	const char *at = strstr(user, META_AT);
	return at ? (struct str){ user, (size_t)(at - user) } : str_of(user);
}

const char *meta_user_hosts(const char *user)
{
	const char *at = strstr(user, META_AT);
	return at ? at + strlen(META_AT) : "%";
}

/* How much of the address the pattern spells out; -1: it is of others. */
static int weigh(const char *hosts, const char *address)
{
	if (strcmp(hosts, "localhost") == 0)
		hosts = strchr(address, ':') ? "::1" : "127.0.0.1";
	autofree char *glob = xstrdup(hosts);
	int weight = !strchr(hosts, '%');
	for (char *c = glob; *c; c++) {
		weight += *c == '%' || *c == '_' ? 0 : 2;
		*c = (char)(*c == '%' ? '*' : *c == '_' ? '?' : *c);
	}
	return fnmatch(glob, address, FNM_CASEFOLD) == 0 ? weight : -1;
}

void meta_login_user(struct meta *m, const char *name, const char *address, char out[META_USER_MAX])
{
	int best = -1;
	size_t len = strlen(name);
	*out = '\0';
	address += strncmp(address, "::ffff:", 7) == 0 ? 7 : 0;
	meta_rdlock(m);
	for (size_t i = 0; i < m->state.users.n; i += 2) {
		const char *user = m->state.users.v[i];
		int weight = strncmp(user, name, len) == 0 && meta_user_name(user).len == len
		                     ? weigh(meta_user_hosts(user), address)
		                     : -1;
		if (weight > best) {
			best = weight;
			(void)snprintf(out, META_USER_MAX, "%s", user);
		}
	}
	meta_rdunlock(m);
}

int64_t meta_login_turn(struct meta *m, const char *name, const char *address, int64_t patience_ms)
{
	autofree char *pair = xasprintf("%s %s", address, name);
	int64_t now = clock_mono_ms(), wait = 0;
	pthread_mutex_lock(&m->logins_lock);
	struct source *s = map_get(m->logins, address);
	if (s && s->wrong >= META_LOGIN_TRIES && now - s->wrong_ms < FORGET_MS &&
	    !map_get(m->logins, pair)) {
		wait = s->turn_ms > now ? s->turn_ms - now : 0;
		if (wait <= patience_ms)
			s->turn_ms = now + wait + META_LOGIN_TURN_MS;
	}
	pthread_mutex_unlock(&m->logins_lock);
	return wait <= patience_ms ? wait : -1;
}

void meta_login_tried(struct meta *m, const char *name, const char *address, bool good)
{
	autofree char *pair = xasprintf("%s %s", address, name);
	int64_t now = clock_mono_ms();
	pthread_mutex_lock(&m->logins_lock);
	if (map_count(m->logins) >= SOURCES_MAX) {
		map_free(m->logins);
		m->logins = map_new(free);
	}
	struct source *s = map_get(m->logins, good ? pair : address);
	if (!s) {
		s = xcalloc(1, sizeof(*s));
		map_put(m->logins, good ? pair : address, s);
	}
	if (!good) {
		s->wrong = now - s->wrong_ms < FORGET_MS ? s->wrong + (s->wrong < META_LOGIN_TRIES)
		                                         : 1;
		s->wrong_ms = now;
		(void)map_del(m->logins, pair);
	}
	pthread_mutex_unlock(&m->logins_lock);
}

int meta_login(struct meta *m, const char *name, const char *password, const char *address,
               char out[META_USER_MAX], struct err *err)
{
	/* No password is no guess: programs ask so whether root has one yet. */
	if (*password && meta_login_turn(m, name, address, 0) < 0)
		return err_set(err, -EAGAIN, META_LOGIN_SLOWED);
	meta_login_user(m, name, address, out);
	bool good = meta_password_ok(m, out, password);
	if (*password)
		meta_login_tried(m, name, address, good);
	return good ? 0 : err_set(err, -EACCES, "Access denied: wrong user or password");
}

uint64_t meta_login_stamp(struct meta *m, const char *user)
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	uint64_t stamp = 0;
	meta_rdlock(m);
	const struct meta_account *a = meta_account(m, user, false);
	const char *hash = meta_password_hash(m, user);
	const long long epoch =
		(a ? a->made : 0) ^ data_get_int(meta_state_status(&m->state, user), "since", 0);
	autofree char *text = hash ? xasprintf("%lld %s", epoch, hash) : NULL;
	meta_rdunlock(m);
	if (!text)
		return 0;
	SHA256((const unsigned char *)text, strlen(text), digest);
	memcpy(&stamp, digest, sizeof(stamp));
	return stamp >> 1 | 1;
}
