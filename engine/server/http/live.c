/* The web UI's data over a WebSocket, built once a second for all watchers.
 *
 * A script cannot send credentials with a WebSocket, and another site's page could open one in a user's name. So the script presents
 * a key from GET /api/roost/ui, whose response no other site can read. The key is the watcher's identity with a signature, and the
 * identity is checked again before each message. */
#include <openssl/hmac.h>

#include "engine/server/http/front_priv.h"
#include "engine/catalog/auth/web_session.h"
#include "engine/catalog/state/frontends.h"
#include "engine/cluster/nodes/standing.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { KEY_MS = 60000, KEY_MAX = 1024, SIGNATURE_LEN = 64 };

static char *text(void *arg, unsigned kind)
{
	_cleanup_json_ json_t *j = front_document(arg, kind, NULL);
	return data_json_text(j);
}

/* identity: {user, stamp, session?, groups?}, or {} for an anonymous watcher. */
static enum front_who who_is(struct front *f, const char *identity)
{
	_cleanup_json_ json_t *j = json_loads(identity, 0, NULL);
	const char *user = data_get_str(j, "user");
	if (meta_unfit(f->config.meta) ||
	    cluster_check_current(f->config.cluster, &(struct err)ERR_INIT) < 0)
		return FRONT_REFUSED;
	if (!user)
		return j && meta_password_ok(f->config.meta, "root", "") ? FRONT_ANYBODY
		                                                         : FRONT_REFUSED;
	const char *session = data_get_str(j, "session");
	_cleanup_json_ json_t *groups = session ? NULL : json_incref(data_get(j, "groups"));
	autofree char *owner =
		session ? auth_web_session_user(f->config.meta, session, &groups) : NULL;
	bool same = (!session || owner) && meta_login_stamp(f->config.meta, user) ==
	                                           (uint64_t)data_get_int(j, "stamp", -1);
	return same && front_is_operator(f, user, groups) ? FRONT_SIGNED_IN : FRONT_REFUSED;
}

static bool is_allowed(void *arg, const char *identity)
{
	return who_is(arg, identity) != FRONT_REFUSED;
}

int front_live_start(struct front *f, struct err *err)
{
	const struct http_push_config config = { .text = text, .allowed = is_allowed, .arg = f };
	pthread_mutex_init(&f->keys.lock, NULL);
	return http_push_start(&config, &f->push, err);
}

/* Under the lock. */
static void renew(struct front_keys *k)
{
	int64_t now = clock_mono_ms();
	bool all = !k->made_ms || now - k->made_ms >= (int64_t)2 * KEY_MS;
	if (!all && now - k->made_ms < KEY_MS)
		return;
	for (int i = all ? 2 : 1; i > 0; i--) {
		memcpy(k->text[1], k->text[0], sizeof(k->text[0]));
		fd_random_hex(k->text[0], FRONT_KEY_BYTES);
	}
	k->made_ms = now;
}

static char *key_of(struct front *f, size_t generation, const char *identity)
{
	unsigned char signature[SIGNATURE_LEN / 2] = { 0 };
	struct buf key = BUF_INIT(KEY_MAX);
	pthread_mutex_lock(&f->keys.lock);
	renew(&f->keys);
	(void)HMAC(EVP_sha256(), f->keys.text[generation], 2 * FRONT_KEY_BYTES,
	           (const unsigned char *)identity, strlen(identity), signature, NULL);
	pthread_mutex_unlock(&f->keys.lock);
	for (size_t i = 0; i < sizeof(signature); i++)
		(void)buf_addf(&key, "%02x", signature[i]);
	for (const char *c = identity; *c; c++)
		(void)buf_addf(&key, "%02x", (unsigned char)*c);
	return buf_take(&key);
}

char *front_live_key(struct front *f, const struct http_req *r, const json_t *groups,
                     const char *user)
{
	autofree char *session = front_session_of(r);
	_cleanup_json_ json_t *j =
		user ? json_pack("{s:s, s:s*, s:o*, s:I}", "user", user, "session", session,
	                         "groups", session ? NULL : json_deep_copy(groups), "stamp",
	                         (json_int_t)meta_login_stamp(f->config.meta, user))
		     : json_object();
	autofree char *identity = data_json_text(j);
	return key_of(f, 0, identity);
}

/* NULL unless the key is valid; malloc'd. */
static char *identity_in(struct front *f, struct str key)
{
	if (key.len <= SIGNATURE_LEN || key.len > KEY_MAX)
		return NULL;
	long n = 0;
	unsigned char *bytes = OPENSSL_hexstr2buf(key.p + SIGNATURE_LEN, &n);
	autofree char *identity = bytes ? xstrndup((const char *)bytes, (size_t)n) : NULL;
	OPENSSL_free(bytes);
	for (size_t i = 0; identity && i < ARRAY_LEN(f->keys.text); i++) {
		autofree char *expected = key_of(f, i, identity);
		if (str_eq_secret(key, str_of(expected)))
			return TAKE_PTR(identity);
	}
	return NULL;
}

void front_live(void *front, struct http_req *r)
{
	struct front *f = front;
	autofree char *identity = identity_in(f, str_of(http_req_query(r, "key")));
	enum front_who who = identity ? who_is(f, identity) : FRONT_REFUSED;
	if (who == FRONT_REFUSED)
		http_answer_error(r, 403, "the key of GET /api/roost/ui is missing or too old");
	else
		http_push_take(f->push, r, who, identity);
}
