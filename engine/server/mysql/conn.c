#include "engine/server/mysql/conn.h"

#include <errno.h>
#include <poll.h>

#include "engine/server/mysql/command.h"
#include "engine/server/mysql/handshake.h"
#include "engine/server/mysql/result.h"
#include "engine/server/mysql/tls.h"
#include "lib/base/log.h"

int wire_send_ok(struct wire_conn *c)
{
	wire_begin(&c->io);
	wire_put_ok(&c->io.out, 0, 0, 0, wire_status(c->session), NULL);
	return wire_end(&c->io, NULL) < 0 ? -EPIPE : wire_flush(&c->io, NULL);
}

int wire_send_failure(struct wire_conn *c, const struct err *err)
{
	wire_begin(&c->io);
	wire_put_failure(&c->io.out, err);
	return wire_end(&c->io, NULL) < 0 ? -EPIPE : wire_flush(&c->io, NULL);
}

/* Starts TLS when the client asks for it; its answer then comes again, inside. */
static int secure(struct wire_conn *c, struct deadline by, struct err *err)
{
	struct wire_tls *tls = wire_tls_of(c->wire);
	if (!tls || !wire_asks_tls((struct str){ buf_cstr(&c->in), c->in.len }))
		return 0;
	int rc = wire_tls_start(tls, &c->io, by, err);
	if (rc == 0)
		rc = wire_read(&c->io, by, true, &c->in, err);
	return rc <= 0 ? rc : err_set(err, -ECONNRESET, "closed before the login");
}

/* Greeting to OK. A failure that the client may hear of is left in err with *ret_tell. */
static int handshake(struct wire_conn *c, bool *ret_tell, struct err *err)
{
	struct deadline by = deadline_in(WIRE_HANDSHAKE_MS);
	wire_scramble(c->scramble);
	wire_begin(&c->io);
	wire_put_greeting(&c->io.out, c->version, c->id, c->scramble, wire_tls_of(c->wire) != NULL);
	int rc = wire_end(&c->io, err);
	if (rc == 0)
		rc = wire_flush(&c->io, err);
	if (rc == 0)
		rc = wire_read(&c->io, by, true, &c->in, err);
	if (rc)
		return rc < 0 ? rc : err_set(err, -ECONNRESET, "closed before the login");
	rc = secure(c, by, err);
	if (rc < 0)
		return rc;
	*ret_tell = true;
	struct wire_hello hello;
	rc = wire_parse_hello((struct str){ buf_cstr(&c->in), c->in.len }, &hello, err);
	if (rc < 0)
		return err_set(err, SQL_ERR(1043), "%s", err->msg);
	c->caps = hello.caps;
	c->collation = hello.collation;
	autofree char *user = str_dup(hello.user);
	autofree char *db = str_dup(hello.db);
	c->only_sha2 = hello.only_sha2;
	c->own_user &= !hello.other_user;
	c->opened_clear = str_eqs(hello.plugin, "mysql_clear_password");
	bool native = !(hello.caps & WIRE_CAP_PLUGIN_AUTH) || !hello.plugin.len ||
	              str_eqs(hello.plugin, WIRE_NATIVE);
	rc = wire_login(c, user, hello.auth, native, by, err);
	if (rc == 0 && db[0])
		rc = sql_session_use(c->session, db, err);
	return rc;
}

static struct deadline idle_deadline(struct wire_conn *c)
{
	enum { WAIT_TIMEOUT_S = 28800 };
	return deadline_in(1000 * sql_session_int(c->session, "wait_timeout", WAIT_TIMEOUT_S));
}

static bool is_idle(struct wire_conn *c)
{
	enum { PARK_MS = 1000 };
	struct pollfd pfd = { .fd = c->io.fd, .events = POLLIN };
	c->idle_until = idle_deadline(c);
	if (wire_tls_has_more(&c->io) || poll(&pfd, 1, PARK_MS) != 0)
		return false;
	buf_free(&c->in);
	buf_free(&c->io.out);
	return true;
}

static bool serve(struct wire_conn *c)
{
	struct err err = ERR_INIT;
	for (;;) {
		if (is_idle(c))
			return true;
		c->io.seq = 0;
		c->io.write_ms = 1000 * sql_session_int(c->session, "net_write_timeout",
		                                        WIRE_NET_TIMEOUT_MS / 1000);
		int rc = wire_read(&c->io, c->idle_until, false, &c->in, &err);
		if (rc == -E2BIG || rc == -EPROTO) {
			(void)err_set(&err, SQL_ERR(rc == -E2BIG ? 1153 : 1156), "%s", err.msg);
			(void)wire_send_failure(c, &err);
		}
		if (rc || sql_session_killed(c->session, true) || !wire_conn_begin(c))
			return false;
		rc = sql_session_check_user(c->session, &err);
		if (rc < 0)
			(void)wire_send_failure(c, &err);
		else
			rc = wire_dispatch(c, (struct str){ buf_cstr(&c->in), c->in.len });
		wire_conn_end(c);
		if (rc < 0 || sql_session_killed(c->session, true))
			return false;
		if (c->in.cap > 4 * (size_t)WIRE_FLUSH)
			buf_free(&c->in);
	}
}

void wire_conn_drop_stmts(struct wire_conn *c)
{
	for (size_t i = 0; i < c->stmts.n; i++)
		wire_stmt_free(c->stmts.v[i]);
	vec_free(&c->stmts);
	c->stmt_bytes = 0;
}

static bool greet(struct wire_conn *c)
{
	struct err err = ERR_INIT;
	bool tell = false;
	c->in = (struct buf)BUF_INIT(WIRE_HANDSHAKE_MAX);
	int rc = handshake(c, &tell, &err);
	if (rc < 0) {
		log_debug("peer=%s connection=%u login failed: %s", c->peer, c->id, err.msg);
		if (tell)
			(void)wire_send_failure(c, &err);
	}
	c->in.max = WIRE_PACKET_MAX;
	return rc == 0 && wire_send_ok(c) == 0;
}

bool wire_conn_run(struct wire_conn *c)
{
	if ((c->session || greet(c)) && serve(c))
		return true;
	wire_conn_drop_stmts(c);
	sql_session_free(c->session);
	c->session = NULL;
	buf_free(&c->in);
	wire_io_free(&c->io);
	return false;
}
