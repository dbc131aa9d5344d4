#include "engine/catalog/auth/web_session.h"

#include <openssl/sha.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/records.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

#define PREFIX "roost-session-"

enum { TOKEN_BYTES = 32, NAME_BYTES = 20, PER_USER = 32, CLOSED_AT_ONCE = 4 };

char *auth_web_session_name(const char *token)
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	struct buf name = BUF_INIT((size_t)2 * NAME_BYTES);
	if (!str_starts(str_of(token), PREFIX) ||
	    strlen(token) != strlen(PREFIX) + (size_t)2 * TOKEN_BYTES)
		return NULL;
	SHA256((const unsigned char *)token, strlen(token), digest);
	for (size_t i = 0; i < NAME_BYTES; i++)
		(void)buf_addf(&name, "%02x", digest[i]);
	return buf_take(&name);
}

static bool is_live(struct meta *m, const json_t *d)
{
	return data_get_int(d, "is.expires", 0) > clock_real_ms() &&
	       meta_login_stamp(m, data_text(d, "is.user")) ==
	               (uint64_t)data_get_int(d, "is.stamp", -1);
}

char *auth_web_session_user(struct meta *m, const char *name, json_t **ret_groups)
{
	_cleanup_json_ json_t *d = meta_definition(m, META_WEB_SESSION, str_of(name));
	*ret_groups = json_deep_copy(data_get(d, "is.groups"));
	return is_live(m, d) ? xstrdup(data_text(d, "is.user")) : NULL;
}

static int forget(struct meta *m, const char *name, struct err *err)
{
	return meta_submit(m, META_REDEFINE,
	                   json_pack("{s:s, s:s, s:b}", "kind", META_WEB_SESSION, "name", name,
	                             "if_exists", 1),
	                   NULL, err);
}

int auth_web_session_close(struct meta *m, const char *name, struct err *err)
{
	/* A follower may not have the session yet. An unknown token must not grow the log. */
	int rc = meta_catch_up(m, deadline_in(META_PATIENCE_MS), err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *d = meta_definition(m, META_WEB_SESSION, str_of(name));
	return d || rc == META_CATCH_ELSEWHERE ? forget(m, name, err) : 0;
}

static int evict(struct meta *m, const char *user, struct err *err)
{
	_cleanup_json_ json_t *all = meta_definitions(m, META_WEB_SESSION);
	size_t own = 0, closed = 0;
	DATA_EACH(d, all)
		own += data_is(d, "is.user", user);
	DATA_EACH(d, all) {
		bool is_own = data_is(d, "is.user", user);
		if (!(is_own && own >= PER_USER) && (closed >= CLOSED_AT_ONCE || is_live(m, d)))
			continue;
		own -= is_own;
		closed++;
		if (forget(m, data_text(d, "name"), err) < 0)
			return err->code;
	}
	return 0;
}

int auth_web_session_open(struct meta *m, const char *user, const json_t *groups, int64_t life_ms,
                          char **ret_token, struct err *err)
{
	char random[2 * TOKEN_BYTES + 1];
	json_int_t stamp = (json_int_t)meta_login_stamp(m, user);
	fd_random_hex(random, TOKEN_BYTES);
	autofree char *token = xasprintf(PREFIX "%s", random), *name = auth_web_session_name(token);
	if (evict(m, user, err) < 0 ||
	    meta_submit(m, META_DEFINE,
	                json_pack("{s:s, s:s, s:{s:s, s:I, s:I, s:o*}}", "kind", META_WEB_SESSION,
	                          "name", name, "is", "user", user, "stamp", stamp, "expires",
	                          (json_int_t)clock_real_ms() + life_ms, "groups",
	                          json_deep_copy(groups)),
	                NULL, err) < 0)
		return err->code;
	*ret_token = TAKE_PTR(token);
	return 0;
}
