/* Logins, and the sessions that their bearer tokens stand for. */
#include <errno.h>

#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/auth/web_session.h"
#include "engine/server/flight/flight_priv.h"
#include "engine/server/mysql/tls.h"
#include "engine/sql/session/audit.h"
#include "engine/catalog/state/access/account_status.h"
#include "lib/base/fd.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"
#include "lib/net/address.h"
#include "lib/net/socket_owner.h"

#define BEARER "Bearer flight-"

static void session_free(struct flight_session *s)
{
	if (!s)
		return;
	for (size_t i = 0; i < ARRAY_LEN(s->results); i++)
		flight_result_release(&s->results[i]);
	while (s->prepared.n)
		flight_prepared_close(s, s->prepared.v);
	vec_free(&s->prepared);
	sql_session_free(s->sql);
	free(s);
}
DEFINE_CLEANUP(struct flight_session, session_free)

static int64_t idle_ms(const struct flight_session *s)
{
	return 1000 * sql_session_int(s->sql, "wait_timeout", 28800);
}

static int authenticate(struct flight_request *r, char user[META_USER_MAX], json_t **ret_groups)
{
	const struct flight_client *c = r->client;
	struct sql_server *server = c->server->config.server;
	const struct str header = str_of(r->call->authorization);
	struct buf basic = BUF_INIT(header.len);
	const char *name = "", *credential = str_starts(header, "Bearer ") ? header.p + 7 : NULL;
	char *colon = NULL, hash[SQL_PASSWORD_HASH_MAX];
	if (str_starts(header, "Basic ") && data_base64_decode(str_of(header.p + 6), &basic) == 0 &&
	    (colon = strchr(buf_cstr(&basic), ':'))) {
		*colon = '\0';
		name = basic.p;
		credential = colon + 1;
	}
	/* A session opened with the web UI's token would outlive its sign-out and expiry. */
	autofree char *web_session =
		credential && !*name ? auth_web_session_name(credential) : NULL;
	if (web_session)
		credential = NULL;
	meta_login_user(server->meta, name, c->address, user);
	bool certified = sql_server_password(server, user, hash) &&
	                 strcmp(hash, META_BY_CERTIFICATE) == 0 && wire_tls_proves(&c->io, name);
	const struct auth_credentials given = {
		name,       credential,
		c->address, c->io.ssl || http_is_localhost(c->address),
		false,      http_peer_is_own_user(c->io.fd)
	};
	int rc = certified    ? meta_check_unlocked(server->meta, user, r->err)
	         : credential ? auth_verify_login(server->meta, &given, user, ret_groups, r->err)
	                      : err_set(r->err, -EACCES,
	                                "Access denied: send a user name and password, or a JWT");
	if (rc < 0)
		sql_audit_refused(server, name, c->peer);
	if (basic.p)
		explicit_bzero(basic.p, basic.len);
	buf_free(&basic);
	return rc;
}

/* At the limit, it replaces the disconnected session that would expire first. */
static bool add(struct flight *f, struct flight_session *s)
{
	_cleanup_(session_freep) struct flight_session *evicted = NULL;
	struct flight_session **slot = NULL;
	pthread_mutex_lock(&f->lock);
	const bool full = f->sessions.n >= f->config.max_connections;
	for (size_t i = 0; full && i < f->sessions.n; i++) {
		struct flight_session *other = f->sessions.v[i];
		if (!other->client && !other->calls &&
		    (!evicted || other->until.at_ms < evicted->until.at_ms)) {
			evicted = other;
			slot = &f->sessions.v[i];
		}
	}
	slot = full ? slot : vec_more(&f->sessions);
	if (slot)
		*slot = s;
	pthread_mutex_unlock(&f->lock);
	return slot;
}

static int log_in(struct flight_request *r, const char login[SQL_PASSWORD_HASH_MAX])
{
	const struct flight_client *c = r->client;
	struct flight *f = c->server;
	_cleanup_(session_freep) struct flight_session *s = xmalloc(sizeof(*s));
	*s = (struct flight_session){ .client = c,
		                      .calls = 1,
		                      .lock = PTHREAD_MUTEX_INITIALIZER,
		                      .computed = PTHREAD_COND_INITIALIZER };
	_cleanup_json_ json_t *groups = NULL;
	if (authenticate(r, s->user, &groups) < 0 ||
	    sql_session_new(f->config.server, wire_next_id(f->wire), s->user, c->peer, &s->sql,
	                    r->err) < 0)
		return r->err->code;
	sql_session_set_groups(s->sql, groups);
	s->stamp = meta_login_stamp(f->config.server->meta, s->user);
	fd_random_hex(s->token, FLIGHT_ID / 2);
	memcpy(s->login, login, sizeof(s->login));
	memcpy(s->address, c->address, sizeof(s->address));
	if (!add(f, s))
		return err_set(r->err, -EAGAIN, "Too many connections");
	r->call->bearer = xasprintf(BEARER "%s", s->token);
	r->session = TAKE_PTR(s);
	return 0;
}

/* A client that repeats its credentials on a connection keeps its session. On a new connection, a token is valid only from the same
 * address and while the password is unchanged. */
static struct flight_session *find(const struct flight_client *c, struct str token,
                                   const char *login)
{
	struct flight *f = c->server;
	struct flight_session *found = NULL;
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; !found && i < f->sessions.n; i++) {
		struct flight_session *s = f->sessions.v[i];
		bool named =
			token.p ? str_eq_secret(token, str_of(s->token))
				: s->client == c && str_eq_secret(str_of(login), str_of(s->login));
		if (named && (s->client == c ||
		              (strcmp(s->address, c->address) == 0 &&
		               s->stamp == meta_login_stamp(f->config.server->meta, s->user)))) {
			s->client = c;
			s->calls++;
			found = s;
		}
	}
	pthread_mutex_unlock(&f->lock);
	return found;
}

int flight_session_enter(struct flight_request *r, bool handshake)
{
	const struct flight_client *c = r->client;
	const struct str header = str_of(r->call->authorization);
	const struct str token = str_starts(header, BEARER)
	                                 ? str_of(r->call->authorization + strlen(BEARER))
	                                 : (struct str){ 0 };
	char login[SQL_PASSWORD_HASH_MAX] = "";
	if (!c->io.ssl && c->server->config.tls_forced && !http_is_localhost(c->address)) {
		sql_audit_refused(c->server->config.server, "", c->peer);
		return err_set(
			r->err, -EACCES,
			"Connections using insecure transport are prohibited: connect with TLS");
	}
	sql_password_hash(header.p, login);
	r->session = handshake && !token.p ? NULL : find(c, token, login);
	if (!r->session && !token.p && log_in(r, login) < 0)
		return r->err->code;
	struct flight_session *s = r->session;
	if (s)
		pthread_mutex_lock(&s->lock);
	if (!s || sql_session_killed(s->sql, true))
		return err_set(r->err, -EACCES,
		               "The session has ended or belongs to another FE; connect again");
	if (sql_session_check_user(s->sql, r->err) < 0) {
		sql_session_kill(s->sql, true);
		return r->err->code;
	}
	/* After a reconnection, such a client would continue in a new session, which commits each statement. */
	if (!token.p && sql_session_in_transaction(s->sql)) {
		sql_session_kill(s->sql, true);
		return err_set(r->err, -EINVAL,
		               "The transaction was rolled back; its calls must send the bearer "
		               "token that the login returned");
	}
	flight_call_trust(r->call, idle_ms(s));
	r->call->write_ms = 1000 * sql_session_int(s->sql, "net_write_timeout", 60);
	return 0;
}

int flight_session_await(struct flight_request *r)
{
	struct flight_session *s = r->session;
	while (s->computing) {
		enum { POLL_MS = 100 };
		const struct timespec by = clock_timespec(deadline_in(POLL_MS).at_ms);
		(void)pthread_cond_clockwait(&s->computed, &s->lock, CLOCK_MONOTONIC, &by);
		if (flight_call_cancelled(r->call))
			return err_set(r->err, -ECANCELED, "The call was cancelled");
	}
	if (sql_session_killed(s->sql, true))
		return err_set(r->err, -EACCES, "The session has ended; connect again");
	return r->call->database && !*sql_session_db(s->sql)
	               ? sql_session_use(s->sql, r->call->database, r->err)
	               : 0;
}

void flight_session_leave(struct flight_request *r)
{
	struct flight_session *s = r->session;
	if (!s)
		return;
	const struct deadline until = deadline_in(idle_ms(s));
	const bool ended = sql_session_killed(s->sql, true);
	pthread_mutex_unlock(&s->lock);
	pthread_mutex_lock(&r->client->server->lock);
	s->until = until;
	s->calls--;
	pthread_mutex_unlock(&r->client->server->lock);
	if (ended)
		flight_sessions_expire(r->client->server, false);
}

void flight_sessions_disconnect(const struct flight_client *c)
{
	struct flight *f = c->server;
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->sessions.n; i++) {
		struct flight_session *s = f->sessions.v[i];
		if (s->client != c)
			continue;
		s->client = NULL;
		if (s->calls)
			continue;
		for (size_t k = 0; k < ARRAY_LEN(s->results); k++)
			flight_result_release(&s->results[k]);
		if (sql_session_in_transaction(s->sql))
			sql_session_kill(s->sql, true);
	}
	pthread_mutex_unlock(&f->lock);
}

void flight_sessions_expire(struct flight *f, bool all)
{
	VEC(struct flight_session *) ended = { 0 };
	pthread_mutex_lock(&f->lock);
	for (size_t i = f->sessions.n; i--;) {
		struct flight_session *s = f->sessions.v[i];
		if (!s->calls &&
		    (all || deadline_passed(s->until) || sql_session_killed(s->sql, true))) {
			vec_push(&ended, s);
			f->sessions.v[i] = f->sessions.v[--f->sessions.n];
		} else if (!s->calls) {
			flight_results_expire(s);
		}
	}
	pthread_mutex_unlock(&f->lock);
	for (size_t i = 0; i < ended.n; i++)
		session_free(ended.v[i]);
	vec_free(&ended);
}
