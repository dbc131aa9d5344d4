/* From a user's name to a session: both methods of proving a password, a certificate, a JWT and the authentication chain. */
#include <errno.h>
#include <sys/socket.h>

#include "engine/catalog/state/access/login.h"
#include "engine/sql/session/audit.h"
#include "engine/server/mysql/conn.h"
#include "engine/server/mysql/handshake.h"
#include "engine/server/mysql/sha2.h"
#include "engine/server/mysql/tls.h"
#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/auth/chain.h"
#include "engine/catalog/auth/throttle.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/data/json.h"
#include "lib/net/address.h"

enum { FAST_GOOD = 3, ASK_ALL = 4, WANTS_KEY = 2 }; /* bytes of caching_sha2_password */

/* The killer's thread: the connection's own thread then reads the end of the stream. */
static void on_kill(void *arg)
{
	struct wire_conn *c = arg;
	(void)shutdown(c->io.fd, SHUT_RD);
}

/* Sends the packet that was begun, and reads the client's answer: *ret lies in c->in. */
static int exchange(struct wire_conn *c, struct deadline by, struct str *ret, struct err *err)
{
	int rc = wire_end(&c->io, err);
	if (rc == 0)
		rc = wire_flush(&c->io, err);
	if (rc == 0)
		rc = wire_read(&c->io, by, true, &c->in, err);
	if (rc == WIRE_CLOSED)
		return err_set(err, -ECONNRESET, "the client went away during the login");
	if (rc < 0)
		return rc;
	*ret = (struct str){ buf_cstr(&c->in), c->in.len };
	return 0;
}

/* The greeting's scramble again, as MySQL does: some clients answer a change of user with no other. */
static int ask(struct wire_conn *c, const char *method, struct deadline by, struct str *ret,
               struct err *err)
{
	wire_begin(&c->io);
	wire_put_auth_switch(&c->io.out, method, c->scramble);
	return exchange(c, by, ret, err);
}

static char *address_of(const struct wire_conn *c)
{
	const char *colon = strrchr(c->peer, ':');
	return xstrndup(c->peer, colon ? (size_t)(colon - c->peer) : strlen(c->peer));
}

/* Makes c->session of who has proved it, or 1045. The turn is waited for whatever the answer is, or its time would tell. */
static int enter(struct wire_conn *c, const char *name, bool good, bool password, struct err *err)
{
	autofree char *address = address_of(c);
	struct auth_turn turn = { .name = name, .address = address };
	const bool throttled = password && auth_turn_begin(&turn, true, err) < 0;
	if (password && !throttled)
		auth_turn_end(&turn, good ? AUTH_RIGHT : AUTH_WRONG);
	if (!good || throttled)
		sql_audit_refused(c->server, name, c->peer);
	if (throttled)
		return err->code = SQL_ERR(1129);
	if (!good)
		return err_set(err, SQL_ERR(1045),
		               "Access denied for user '%s'@'%s' (using password: %s)", name,
		               address, password ? "YES" : "NO");
	if (meta_check_unlocked(c->server->meta, c->user, err) < 0) {
		sql_audit_refused(c->server, name, c->peer);
		return err->code;
	}
	_cleanup_(sql_session_freep) struct sql_session *session = NULL;
	int rc = sql_session_new(c->server, c->id, c->user, c->peer, &session, err);
	if (rc < 0)
		return rc;
	sql_session_on_kill(session, on_kill, c);
	sql_session_free(c->session);
	c->session = TAKE_PTR(session);
	return 0;
}

/* The reason is the same for every name, so it does not show which accounts lack a password. */
static int enter_without_password(struct wire_conn *c, const char *name, bool good, struct err *err)
{
	const bool admitted = auth_admits_without_password(c->user, c->own_user);
	const int rc = enter(c, name, good && admitted, false, err);
	return admitted ? rc : err_set(err, rc, "%s; " AUTH_NEEDS_PASSWORD, err->msg);
}

/* The password itself, sealed by the client with our key. */
static int ask_password(struct wire_conn *c, struct deadline by, char **ret, struct err *err)
{
	struct str answer;
	wire_begin(&c->io);
	(void)buf_addle(&c->io.out, 1 | ASK_ALL << 8, 2);
	int rc = exchange(c, by, &answer, err);
	if (rc == 0 && answer.len == 1 && answer.p[0] == WANTS_KEY) {
		autofree char *key = NULL;
		rc = wire_sha2_key(wire_sha2_of(c->wire), &key, err);
		if (rc < 0)
			return rc;
		wire_begin(&c->io);
		(void)buf_addle(&c->io.out, 1, 1);
		(void)buf_adds(&c->io.out, key);
		rc = exchange(c, by, &answer, err);
	}
	if (rc < 0)
		return rc;
	/* TLS has sealed it already. */
	if (c->io.ssl) {
		*ret = str_dup(answer);
		return 0;
	}
	/* What is not sealed proves nothing. */
	if (wire_sha2_open(wire_sha2_of(c->wire), c->scramble, answer, ret, err) < 0)
		*ret = xstrdup("");
	return 0;
}

static int login_sha2(struct wire_conn *c, const char *user, const char *hash, bool known,
                      struct str response, struct deadline by, struct err *err)
{
	/* MySQL's library keeps silent until it has a scramble of this method. */
	int rc = response.len != WIRE_SHA2_LEN ? ask(c, WIRE_SHA2, by, &response, err) : 0;
	if (rc < 0)
		return rc;
	if (response.len == 0 || (response.len == 1 && !response.p[0]))
		return enter_without_password(c, user, known && !hash[0], err);
	/* That it has failed would be told at once, and uncounted: a source that is slowed says the password itself. */
	autofree char *address = address_of(c);
	const struct auth_turn turn = { .name = user, .address = address };
	const bool throttled = auth_turn_is_needed(&turn);
	if (known && !throttled &&
	    wire_sha2_check(wire_sha2_of(c->wire), user, hash, c->scramble, response)) {
		wire_begin(&c->io);
		(void)buf_addle(&c->io.out, 1 | FAST_GOOD << 8, 2);
		rc = wire_end(&c->io, err);
		return rc < 0 ? rc : enter(c, user, true, true, err);
	}
	autofree char *password = NULL;
	rc = ask_password(c, by, &password, err);
	if (rc < 0) {
		/* Without the fast check, a client that leaves has learned nothing, and must not use up its colleagues' turns. */
		if (!throttled)
			auth_turn_end(&turn, AUTH_WRONG);
		return rc;
	}
	char mine[SQL_PASSWORD_HASH_MAX];
	sql_password_hash(password, mine);
	bool good = known && hash[0] && str_eq_secret(str_of(mine), str_of(hash));
	if (good)
		wire_sha2_learn(wire_sha2_of(c->wire), user, hash, password);
	mem_free_secret(TAKE_PTR(password));
	return enter(c, user, good, true, err);
}

/* From authentication_openid_connect_client (a capability byte, then a length-encoded string) or mysql_clear_password (a C string). */
static struct str token_in(struct str response)
{
	struct wire_cursor cursor = wire_cursor_of(response);
	struct str token =
		wire_get_int(&cursor, 1) == 1
			? wire_get_lenstr(&cursor)
			: (struct str){ response.p,
		                        response.len ? strnlen(response.p, response.len) : 0 };
	return !cursor.bad && str_starts(token, "eyJ") ? token : STR_LIT("");
}

static int login_jwt(struct wire_conn *c, const char *user, struct str response, struct deadline by,
                     struct err *err)
{
	int rc = token_in(response).len
	                 ? 0
	                 : ask(c, "authentication_openid_connect_client", by, &response, err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *groups = NULL;
	rc = auth_verify_login_jwt(c->server->meta, c->user, token_in(response), c->peer, true,
	                           &groups, err);
	if (enter(c, user, rc == 0, false, err) < 0)
		return err->code;
	sql_session_set_groups(c->session, groups);
	return 0;
}

/* Under TLS, caching_sha2_password yields the password too, and clients need no option to allow it. */
static int ask_secret(struct wire_conn *c, enum auth_chain_method method, struct deadline by,
                      char **ret, struct err *err)
{
	const bool token = method == AUTH_CHAIN_TOKEN && !c->opened_clear;
	const bool sha2 = !token && c->io.ssl && !c->opened_clear;
	struct str answer = STR_LIT("");
	int rc = ask(c,
	             token  ? "authentication_openid_connect_client"
	             : sha2 ? WIRE_SHA2
	                    : "mysql_clear_password",
	             by, &answer, err);
	if (rc < 0)
		return rc;
	if (sha2 && answer.len == WIRE_SHA2_LEN)
		return ask_password(c, by, ret, err);
	*ret = str_dup(token ? token_in(answer) : answer);
	return 0;
}

static int login_chain(struct wire_conn *c, struct auth_credentials *given,
                       enum auth_chain_method method, struct str response, struct deadline by,
                       struct err *err)
{
	_cleanup_json_ json_t *groups = NULL;
	char *secret = NULL;
	/* Without TLS the client is not even asked for its password. */
	if (token_in(response).len || method == AUTH_CHAIN_INSECURE)
		secret = str_dup(token_in(response));
	else if (ask_secret(c, method, by, &secret, err) < 0)
		return err->code;
	given->secret = secret;
	const int rc = auth_chain_login(c->server->meta, given, c->user, &groups, err);
	mem_free_secret(secret);
	if (rc < 0) {
		sql_audit_refused(c->server, given->name, c->peer);
		return err->code = SQL_ERR(rc == -EAGAIN ? 1129 : rc == -EBUSY ? 1105 : 1045);
	}
	if (enter(c, given->name, true, false, err) < 0)
		return err->code;
	sql_session_set_groups(c->session, groups);
	return 0;
}

int wire_login(struct wire_conn *c, const char *user, struct str response, bool asked,
               struct deadline by, struct err *err)
{
	char hash[SQL_PASSWORD_HASH_MAX] = "";
	autofree char *address = address_of(c);
	if (!c->io.ssl && wire_tls_forced(c->wire) && !http_is_localhost(address)) {
		sql_audit_refused(c->server, user, c->peer);
		return err_set(
			err, SQL_ERR(5205),
			"Connections using insecure transport are prohibited: connect with TLS");
	}
	struct auth_credentials given = { user,    NULL,
		                          address, c->io.ssl || http_is_localhost(address),
		                          true,    c->own_user };
	const enum auth_chain_method method =
		auth_chain_method(c->server->meta, user, given.secure);
	if (method != AUTH_CHAIN_NONE)
		return login_chain(c, &given, method, response, by, err);
	meta_login_user(c->server->meta, user, address, c->user);
	bool known = sql_server_password(c->server, c->user, hash);
	if (str_starts(str_of(hash), META_BY_JWT))
		return login_jwt(c, user, response, by, err);
	known &= !str_starts(str_of(hash), META_BY_INTEGRATION);
	if (strcmp(hash, META_BY_CERTIFICATE) == 0) {
		if (wire_tls_proves(&c->io, user))
			return enter(c, user, true, false, err);
		known = false;
	}
	/* The same work for a user that does not exist. */
	if (!known)
		(void)snprintf(hash, sizeof(hash), "*%040d", 0);
	if (c->only_sha2)
		return login_sha2(c, user, hash, known, response, by, err);
	/* A client without attributes that sends nothing means that there is no password, whatever its method. */
	bool none = !response.len && known && !hash[0] && !(c->caps & WIRE_CAP_CONNECT_ATTRS);
	int rc = asked || none ? 0 : ask(c, WIRE_NATIVE, by, &response, err);
	if (rc < 0)
		return rc;
	bool good = wire_auth_check(hash, c->scramble, response);
	return response.len ? enter(c, user, good && known, true, err)
	                    : enter_without_password(c, user, good && known, err);
}
