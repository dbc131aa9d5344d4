#include <errno.h>
#include <poll.h>

#include <postgresql/libpq-fe.h>

#include "engine/common/jdbc/jdbc.h"
#include "lib/base/mem.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/net/resolve.h"

enum { POLL_MS = 200, STACK_BYTES = 1024 * 1024 };

DEFINE_CLEANUP(PGconn, PQfinish)
DEFINE_CLEANUP(PGresult, PQclear)

static int failure(const PGconn *c, int code, struct err *err)
{
	const char *message = PQerrorMessage(c);
	return err_set(err, code, "%.*s", (int)strcspn(message, "\n"), message);
}

static int await(const struct jdbc_query *q, const PGconn *c, short events, struct deadline by,
                 struct err *err)
{
	do {
		if (q->should_stop && q->should_stop(q->stop_arg))
			return err_set(err, -ECANCELED, "the query was cancelled");
		if (deadline_passed(by))
			return err_set(err, -ETIMEDOUT, "%s:%s did not respond in time", PQhost(c),
			               PQport(c));
	} while (poll(&(struct pollfd){ PQsocket(c), events, 0 }, 1, POLL_MS) <= 0);
	return 0;
}

/* libpq would fill an empty password or certificate from the node's environment and home directory. */
static int connect_to(const struct jdbc_query *q, const struct jdbc_uri *uri, const char *address,
                      struct deadline by, PGconn **ret, struct err *err)
{
	static const char *const modes[] = { "disable", "prefer", "require", "verify-ca",
		                             "verify-full" };
	static const char none[] = "/dev/null/none";
	autofree char *port = xasprintf("%d", uri->port);
	const char *password = data_text(q->source, "password");
	const char *const options[][2] = {
		{ "host", uri->host },
		{ "hostaddr", address },
		{ "port", port },
		{ "dbname", uri->database },
		{ "user", data_text(q->source, "user") },
		{ "password", *password ? password : " " },
		{ "sslmode", modes[uri->tls] },
		{ "sslrootcert", uri->tls >= JDBC_VERIFY_CA ? uri->ca_file : none },
		{ "sslcert", none },
		{ "gssencmode", "disable" },
		{ "client_encoding", "UTF8" },
		{ "application_name", "roost" },
		{ "keepalives_idle", "10" },
		{ "keepalives_interval", "3" },
		{ "tcp_user_timeout", "30000" }, /* also of a cancel request */
		{ NULL, NULL },
	};
	const char *keys[ARRAY_LEN(options)], *values[ARRAY_LEN(options)];
	for (size_t i = 0; i < ARRAY_LEN(options); i++) {
		keys[i] = options[i][0];
		values[i] = options[i][1];
	}
	_cleanup_(PQfinishp) PGconn *c = PQconnectStartParams(keys, values, 0);
	for (PostgresPollingStatusType s = PGRES_POLLING_WRITING; s != PGRES_POLLING_OK;
	     s = PQconnectPoll(c)) {
		if (s == PGRES_POLLING_FAILED || PQstatus(c) == CONNECTION_BAD)
			return failure(c, -ECONNREFUSED, err);
		if (await(q, c, s == PGRES_POLLING_READING ? POLLIN : POLLOUT, by, err) < 0)
			return err->code;
	}
	*ret = TAKE_PTR(c);
	return 0;
}

static int run(const struct jdbc_query *q, PGconn *c, const char *sql, struct err *err)
{
	autofree struct str *cells = xcalloc(q->columns, sizeof(*cells));
	if (PQsetnonblocking(c, 1) < 0 || !PQsendQuery(c, sql) || !PQsetSingleRowMode(c))
		return failure(c, -ECONNRESET, err);
	for (;;) {
		while (PQisBusy(c)) {
			if (await(q, c, PQflush(c) ? POLLIN | POLLOUT : POLLIN, q->by, err) < 0)
				return err->code;
			if (!PQconsumeInput(c))
				return failure(c, -ECONNRESET, err);
		}
		_cleanup_(PQclearp) PGresult *r = PQgetResult(c);
		if (!r)
			return 0;
		if (PQresultStatus(r) == PGRES_COMMAND_OK || PQresultStatus(r) == PGRES_TUPLES_OK)
			continue;
		if (PQresultStatus(r) != PGRES_SINGLE_TUPLE || (size_t)PQnfields(r) != q->columns)
			return failure(c, -EPROTO, err);
		for (int i = 0; i < PQnfields(r); i++)
			cells[i] = (struct str){ PQgetisnull(r, 0, i) ? NULL : PQgetvalue(r, 0, i),
				                 (size_t)PQgetlength(r, 0, i) };
		if (q->row(q->arg, cells, err) < 0)
			return err->code;
	}
}

/* The server notices a closed connection only when it sends a row. PQcancel() blocks. */
static void *cancel_and_close(void *connection)
{
	char ignored[ERR_MSG_MAX];
	PGcancel *request = PQgetCancel(connection);
	(void)PQcancel(request, ignored, sizeof(ignored));
	PQfreeCancel(request);
	PQfinish(connection);
	return NULL;
}

int jdbc_run_postgres(const struct jdbc_query *q, const struct jdbc_uri *uri, struct err *err)
{
	const struct deadline by = deadline_min(q->by, deadline_in(JDBC_CONNECT_MS));
	_cleanup_(PQfinishp) PGconn *c = NULL;
	struct http_addresses found;
	if (http_resolve(uri->host, by, q->should_stop, q->stop_arg, &found, err) < 0)
		return err->code;
	int rc = -ECONNREFUSED;
	for (size_t i = 0; i < found.n && rc == -ECONNREFUSED; i++)
		rc = connect_to(q, uri, found.text[i], by, &c, err);
	/* Local settings do not leak to other clients of a connection pooler. */
	autofree char *begin = xasprintf(
		"BEGIN READ ONLY; %sSET LOCAL extra_float_digits = 3; SET LOCAL statement_timeout "
		"= %lld",
		data_get_bool(q->source, "as_is", false)
			? ""
			: "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO'; SET LOCAL "
			  "standard_conforming_strings = on; ",
		(long long)deadline_left_ms(deadline_min(q->by, deadline_in(INT32_MAX - 1))) + 1);
	const char *const statements[] = { begin, q->sql, "COMMIT" };
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(statements); i++)
		rc = run(q, c, statements[i], err);
	if (rc < 0 && c && PQtransactionStatus(c) == PQTRANS_ACTIVE &&
	    thread_detached(cancel_and_close, c, STACK_BYTES) == 0)
		c = NULL;
	return rc;
}
