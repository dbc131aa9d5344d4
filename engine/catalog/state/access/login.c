#include "engine/catalog/state/access/login.h"

#include <fnmatch.h>

#include <openssl/sha.h>

#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/data/json.h"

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
