#include <errno.h>

#include "engine/common/jdbc/jdbc.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/mysql/client.h"
#include "lib/net/socket_owner.h"

enum { CA_BYTES_MAX = 4 * 1024 * 1024, KILL_MS = 3000 };

struct rows {
	const struct jdbc_query *q;
	struct str *cells;
	struct err *err;
};

static int take(void *arg, char *const *cells, const unsigned long *lengths, size_t n)
{
	struct rows *r = arg;
	if (n != r->q->columns)
		return err_set(r->err, -EPROTO, "the server returned %zu columns", n);
	for (size_t i = 0; i < n; i++)
		r->cells[i] = (struct str){ cells[i], lengths[i] };
	return r->q->row(r->q->arg, r->cells, r->err);
}

/* The server notices a closed connection only when it sends a row. */
static void kill_query(struct mysqlc_address address, const char *id)
{
	const struct deadline by = deadline_in(KILL_MS);
	_cleanup_(mysqlc_closep) struct mysqlc *c = NULL;
	_cleanup_mysqlc_result_ struct mysqlc_result result = { 0 };
	struct err ignored = ERR_INIT;
	uint64_t n = 0;
	address.should_stop = NULL;
	if (str_to_u64(str_of(id), &n) < 0 || mysqlc_open(&address, by, &c, &ignored) != 0)
		return;
	autofree char *sql = xasprintf("KILL QUERY %llu", (unsigned long long)n);
	(void)mysqlc_query(c, sql, by, &result, &ignored);
}

int jdbc_run_mysql(const struct jdbc_query *q, const struct jdbc_uri *uri, struct err *err)
{
	_cleanup_buf_ struct buf ca = BUF_INIT(CA_BYTES_MAX);
	_cleanup_(mysqlc_closep) struct mysqlc *c = NULL;
	autofree struct str *cells = xcalloc(q->columns, sizeof(*cells));
	struct rows rows = { q, cells, err };
	const bool verifies = uri->tls >= JDBC_VERIFY_CA;
	if (verifies && fd_read_file(uri->ca_file, &ca, err) < 0)
		return err->code = -EINVAL;
	const struct mysqlc_address address = {
		/* The library takes this name for its Unix socket. */
		.host = verifies && strcmp(uri->host, "localhost") == 0 ? "127.0.0.1" : uri->host,
		.port = uri->port,
		.user = data_text(q->source, "user"),
		.password = data_text(q->source, "password"),
		.tls_ca = verifies ? buf_cstr(&ca) : NULL,
		.should_stop = q->should_stop,
		.arg = q->stop_arg,
		.attribute = HTTP_OTHER_USER,
		.tls = uri->tls == JDBC_DISABLE  ? MYSQLC_TLS_DEFAULT
		       : uri->tls == JDBC_PREFER ? MYSQLC_TLS_PREFERRED
		                                 : MYSQLC_TLS_REQUIRED,
	};
	int rc = mysqlc_open(&address, deadline_min(q->by, deadline_in(JDBC_CONNECT_MS)), &c, err);
	_cleanup_mysqlc_result_ struct mysqlc_result id = { 0 };
	autofree char *settings =
		xasprintf("SET NAMES utf8mb4, sql_select_limit = 9223372036854775807%s",
	                  data_get_bool(q->source, "as_is", false)
	                          ? ""
	                          : ", time_zone = '+00:00', sql_mode = 'NO_BACKSLASH_ESCAPES'");
	if (rc == 0)
		rc = mysqlc_stream(c, settings, q->by, take, &rows, err);
	if (rc == 0)
		rc = mysqlc_query(c, "SELECT CONNECTION_ID() AS id", q->by, &id, err);
	if (rc == 0 && (rc = mysqlc_stream(c, q->sql, q->by, take, &rows, err)) < 0 && id.n_rows)
		kill_query(address, mysqlc_cell(&id, 0, "id"));
	return rc == MYSQLC_REFUSED ? err->code : rc;
}
