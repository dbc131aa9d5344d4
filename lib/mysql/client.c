#include "lib/mysql/client.h"

#include <errno.h>
#include <mariadb/errmsg.h>
#include <mariadb/mysql.h>
#include <mariadb/mysqld_error.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/fd_bundle.h"
#include "lib/base/vec.h"
#include "lib/net/resolve.h"
#include "lib/mysql/greeting.h"

/* libmariadb's own timeouts count whole seconds for each read, so that a server which drips a byte a second
 * never times out. Its non-blocking calls are used instead: every wait is ours and ends at the deadline. */

enum { RESULT_BYTES_MAX = 64 * 1024 * 1024, ASK_EVERY_MS = 200 };

struct mysqlc {
	MYSQL *m;
	int ca;      /* a file in memory; -1: plain */
	bool broken; /* a call was given up half-way: the stream can no longer be trusted */
	bool (*should_stop)(void *arg);
	void *arg;
};

/* ---- waiting ---- */
static bool stopped(const struct mysqlc *c)
{
	return c->should_stop && c->should_stop(c->arg);
}

/* poll() until then; 0: it passed, or we are to stop. */
static int poll_by(const struct mysqlc *c, struct pollfd *p, struct deadline by)
{
	int rc = 0;
	while (!stopped(c)) {
		int64_t left = deadline_left_ms(by),
			most = c->should_stop ? ASK_EVERY_MS : INT32_MAX;
		rc = poll(p, 1, (int)(left > most ? most : left));
		if (rc > 0 || (rc < 0 && errno != EINTR) || deadline_passed(by))
			break;
	}
	return rc;
}

/* Waits for what libmariadb wants; returns the events, or 0 when the deadline passed. */
static int wait_for(const struct mysqlc *c, int wanted, struct deadline by)
{
	struct pollfd p = { .fd = mysql_get_socket(c->m), .events = 0 };
	if (wanted & MYSQL_WAIT_READ)
		p.events |= POLLIN;
	if (wanted & MYSQL_WAIT_WRITE)
		p.events |= POLLOUT;
	if (wanted & MYSQL_WAIT_EXCEPT)
		p.events |= POLLPRI;
	if (poll_by(c, &p, by) <= 0)
		return 0;
	int got = 0;
	if (p.revents & (POLLIN | POLLHUP | POLLERR))
		got |= MYSQL_WAIT_READ;
	if (p.revents & (POLLOUT | POLLHUP | POLLERR))
		got |= MYSQL_WAIT_WRITE;
	if (p.revents & POLLPRI)
		got |= MYSQL_WAIT_EXCEPT;
	return got & wanted ? got & wanted : wanted & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE);
}

static int late(struct mysqlc *c, const char *what, struct err *err)
{
	c->broken = true;
	if (stopped(c))
		return err_set(err, -ECANCELED, "%s: given up", what);
	return err_set(err, -ETIMEDOUT, "%s: no answer before the deadline", what);
}

#define DRIVE(c, by, wanted, again, what, err)                    \
	do {                                                      \
		while (wanted) {                                  \
			int got_ = wait_for((c), (wanted), (by)); \
			if (!got_)                                \
				return late((c), (what), (err));  \
			(wanted) = (again);                       \
		}                                                 \
	} while (0)

/* ---- failures ---- */
static int failure(struct mysqlc *c, const char *what, unsigned *ret_errno, struct err *err)
{
	unsigned n = mysql_errno(c->m);
	int code = -EPROTO;
	if (n == ER_ACCESS_DENIED_ERROR)
		code = -EACCES;
	else if (n == CR_CONNECTION_ERROR || n == CR_CONN_HOST_ERROR || n == CR_UNKNOWN_HOST)
		code = -ECONNREFUSED;
	else if (n == CR_SSL_CONNECTION_ERROR)
		code = -EKEYREJECTED;
	else if (n == CR_SERVER_GONE_ERROR || n == CR_SERVER_LOST)
		code = -ECONNRESET;
	err_set(err, code, "%s: %.400s (%u)", what, mysql_error(c->m), n);
	if (n >= CR_MIN_ERROR && n <= CR_MAX_ERROR) {
		c->broken = true;
		return code;
	}
	if (ret_errno)
		*ret_errno = n;
	return n == ER_ACCESS_DENIED_ERROR ? code : MYSQLC_REFUSED;
}

/* ---- connections ---- */
static void set_options(MYSQL *m)
{
	unsigned off = 0;
	unsigned long packet = 16UL * 1024 * 1024;
	mysql_options(m, MYSQL_OPT_NONBLOCK, NULL);
	mysql_options(m, MYSQL_SET_CHARSET_NAME, "utf8mb4");
	const char *plugins = fd_bundle_mysql_plugins();
	if (plugins)
		mysql_options(m, MYSQL_PLUGIN_DIR, plugins);
	/* Else a hostile server could ask for any file that this process may read. */
	mysql_options(m, MYSQL_OPT_LOCAL_INFILE, &off);
	mysql_options(m, MYSQL_OPT_MAX_ALLOWED_PACKET, &packet);
}

enum { INSECURE_TRANSPORT = 5205 };
static enum { DISABLED, PREFERRED, REQUIRED, ON_DEMAND } ssl_mode = ON_DEMAND;

bool mysqlc_set_ssl_mode(const char *name)
{
	static const char *const names[] = { "DISABLED", "PREFERRED", "REQUIRED" };
	for (ssl_mode = DISABLED; ssl_mode < ON_DEMAND; ssl_mode++)
		if (strcasecmp(name, names[ssl_mode]) == 0)
			return true;
	return false;
}

static void encrypt_unverified(struct mysqlc *c, struct deadline by)
{
	my_bool yes = 1;
	unsigned seconds = (unsigned)(deadline_left_ms(by) / 1000 + 1);
	mysql_options(c->m, MYSQL_OPT_SSL_ENFORCE, &yes);
	/* The handshake blocks in the library: these bound each of its reads and writes. */
	mysql_options(c->m, MYSQL_OPT_CONNECT_TIMEOUT, &seconds);
	mysql_options(c->m, MYSQL_OPT_READ_TIMEOUT, &seconds);
	mysql_options(c->m, MYSQL_OPT_WRITE_TIMEOUT, &seconds);
}

/* The library takes the CA by a file's name only: a file without one elsewhere. */
static int set_tls(struct mysqlc *c, const char *pem, struct err *err)
{
	my_bool yes = 1;
	char path[64];
	size_t n = strlen(pem);
	c->ca = memfd_create("ca", MFD_CLOEXEC);
	if (c->ca < 0 || write(c->ca, pem, n) != (ssize_t)n)
		return err_errno(err, "the CA");
	snprintf(path, sizeof(path), "/proc/self/fd/%d", c->ca);
	mysql_options(c->m, MYSQL_OPT_SSL_CA, path);
	mysql_options(c->m, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &yes);
	return 0;
}

/* The library sends the login in clear text to a server without TLS, unless it is to verify the certificate. So verification stays on
 * until the greeting, which the library has not read yet, is seen to offer TLS. False: the deadline passed. */
static bool await_greeting(struct mysqlc *c, struct deadline by)
{
	enum { PAUSE_MS = 5 };
	char bytes[MYSQLC_GREETING_MAX];
	struct pollfd p = { .fd = mysql_get_socket(c->m), .events = POLLIN | POLLRDHUP };
	for (; poll_by(c, &p, by) > 0 && !deadline_passed(by); clock_sleep_ms(PAUSE_MS)) {
		if (p.revents != POLLIN) /* the library reports why it closed */
			return true;
		const ssize_t n = recv(p.fd, bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT);
		const enum mysqlc_greeting seen =
			mysqlc_greeting_of((struct str){ bytes, n > 0 ? (size_t)n : 0 });
		if (seen == MYSQLC_GREETING_TLS)
			mysql_options(c->m, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &(my_bool){ 0 });
		if (seen != MYSQLC_GREETING_PARTIAL)
			return true;
	}
	return false;
}

static void library_init(void)
{
	mysql_server_init(0, NULL, NULL);
}

/* at: what the library connects to. */
static int open_at(const struct mysqlc_address *a, const char *at, bool tls, struct deadline by,
                   struct mysqlc **ret, struct err *err)
{
	_cleanup_(mysqlc_closep) struct mysqlc *c = xcalloc(1, sizeof(*c));
	autofree char *what = xasprintf("%s:%d", a->host, a->port);
	MYSQL *done = NULL;
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, library_init);
	c->ca = -1;
	c->should_stop = a->should_stop;
	c->arg = a->arg;
	c->m = mysql_init(NULL);
	if (!c->m)
		return err_set(err, -ENOMEM, "%s: out of memory", what);
	set_options(c->m);
	if (a->attribute && mysql_options4(c->m, MYSQL_OPT_CONNECT_ATTR_ADD, a->attribute, "1"))
		return err_set(err, -ENOMEM, "%s: out of memory", what);
	if (tls)
		encrypt_unverified(c, by);
	if (a->tls_ca && set_tls(c, a->tls_ca, err) < 0)
		return -EKEYREJECTED;
	const bool required = ssl_mode == REQUIRED || a->tls == MYSQLC_TLS_REQUIRED;
	if (required)
		mysql_options(c->m, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &(my_bool){ 1 });
	int wanted =
		mysql_real_connect_start(&done, c->m, at, a->user, a->password ? a->password : "",
	                                 NULL, (unsigned)a->port, NULL, 0);
	if (wanted && required && !a->tls_ca && !await_greeting(c, by))
		return late(c, what, err);
	DRIVE(c, by, wanted, mysql_real_connect_cont(&done, c->m, got_), what, err);
	if (!done && !tls && ssl_mode == ON_DEMAND && mysql_errno(c->m) == INSECURE_TRANSPORT)
		return open_at(a, at, true, by, ret, err);
	if (done && required && !mysql_get_ssl_cipher(c->m))
		return err_set(err, -EKEYREJECTED, "%s: the server does not support TLS", what);
	if (!done) {
		int rc = failure(c, what, NULL, err);
		/* The handshake was refused by number ("too many connections"): no session either way. */
		return rc < 0 ? rc : -ECONNREFUSED;
	}
	*ret = TAKE_PTR(c);
	return 0;
}

int mysqlc_open(const struct mysqlc_address *a, struct deadline by, struct mysqlc **ret,
                struct err *err)
{
	struct http_addresses found;
	int rc = http_resolve(a->host, by, a->should_stop, a->arg, &found, err);
	if (rc == -ENOENT || rc == -EHOSTUNREACH)
		return err_set(err, -ECONNREFUSED, "%s: the name does not resolve", a->host);
	if (rc < 0)
		return rc;
	/* A certificate is for a name, and the library takes that only as what it connects to: it resolves it once more, now
	 * that the resolver is known to answer. */
	if (a->tls_ca)
		return open_at(a, a->host, true, by, ret, err);
	rc = -ECONNREFUSED;
	for (size_t i = 0; i < found.n && rc == -ECONNREFUSED; i++)
		rc = open_at(a, found.text[i],
		             a->tls || ssl_mode == PREFERRED || ssl_mode == REQUIRED, by, ret, err);
	return rc;
}

void mysqlc_stop_when(struct mysqlc *c, bool (*should_stop)(void *arg), void *arg)
{
	c->should_stop = should_stop;
	c->arg = arg;
}

void mysqlc_close(struct mysqlc *c)
{
	if (!c)
		return;
	if (c->m) {
		/* COM_QUIT is a courtesy: it must not wait for a peer that hangs. */
		if (c->broken && mysql_get_socket(c->m) != MARIADB_INVALID_SOCKET)
			shutdown((int)mysql_get_socket(c->m), SHUT_RDWR);
		mysql_close(c->m);
	}
	fd_closep(&c->ca);
	free(c);
}

/* ---- results ---- */
void mysqlc_result_free(struct mysqlc_result *r)
{
	for (size_t i = 0; i < r->n_columns && r->columns; i++)
		free(r->columns[i]);
	for (size_t i = 0; i < r->n_columns * r->n_rows && r->cells; i++)
		free(r->cells[i]);
	free(r->columns);
	free(r->cells);
	*r = (struct mysqlc_result){ 0 };
}

struct reading {
	mysqlc_row_fn take; /* NULL: the rows are kept */
	void *arg;
	MYSQL_RES *res;
	VEC(char *) cells;
	size_t bytes, n_columns, n_rows;
};

static void reading_free(struct reading *r)
{
	for (size_t i = 0; i < r->cells.n; i++)
		free(r->cells.v[i]);
	vec_free(&r->cells);
}

static int keep_row(struct reading *r, MYSQL_ROW row, const char *what, struct err *err)
{
	const unsigned long *lengths = mysql_fetch_lengths(r->res);
	if (r->take)
		return r->take(r->arg, row, lengths, r->n_columns);
	if (r->n_rows == MYSQLC_ROWS_MAX)
		return err_set(err, -E2BIG, "%s: more than %d rows", what, MYSQLC_ROWS_MAX);
	for (size_t i = 0; i < r->n_columns; i++) {
		r->bytes += lengths[i];
		if (lengths[i] > MYSQLC_CELL_MAX || r->bytes > RESULT_BYTES_MAX)
			return err_set(err, -E2BIG, "%s: a cell or the result is too large", what);
		vec_push(&r->cells, row[i] ? xstrndup(row[i], lengths[i]) : NULL);
	}
	r->n_rows++;
	return 0;
}

static int read_rows(struct mysqlc *c, struct reading *r, struct deadline by, const char *what,
                     unsigned *ret_errno, struct err *err)
{
	for (;;) {
		MYSQL_ROW row = NULL;
		int wanted = mysql_fetch_row_start(&row, r->res);
		DRIVE(c, by, wanted, mysql_fetch_row_cont(&row, r->res, got_), what, err);
		if (!row)
			return mysql_errno(c->m) ? failure(c, what, ret_errno, err) : 0;
		int rc = keep_row(r, row, what, err);
		if (rc < 0) {
			c->broken = true;
			return rc;
		}
	}
}

static void hand_over(struct reading *r, struct mysqlc_result *ret)
{
	const MYSQL_FIELD *fields = mysql_fetch_fields(r->res);
	*ret = (struct mysqlc_result){ .n_columns = r->n_columns, .n_rows = r->n_rows };
	ret->columns = xcalloc(r->n_columns + 1, sizeof(*ret->columns));
	for (size_t i = 0; i < r->n_columns; i++)
		ret->columns[i] = xstrdup(fields[i].name ? fields[i].name : "");
	ret->cells = TAKE_PTR(r->cells.v);
	r->cells.n = r->cells.cap = 0;
}

static int run(struct mysqlc *c, const char *sql, struct deadline by, mysqlc_row_fn take, void *arg,
               struct mysqlc_result *ret, struct err *err)
{
	_cleanup_(reading_free) struct reading r = { .take = take, .arg = arg };
	char what[64];
	int failed = 0;
	/* The first words only: a statement may carry a password. */
	snprintf(what, sizeof(what), "%.24s…", sql);
	*ret = (struct mysqlc_result){ 0 };
	if (c->broken)
		return err_set(err, -ECONNRESET, "the connection was given up earlier");
	int wanted = mysql_real_query_start(&failed, c->m, sql, strlen(sql));
	DRIVE(c, by, wanted, mysql_real_query_cont(&failed, c->m, got_), what, err);
	if (failed)
		return failure(c, what, &ret->server_errno, err);
	if (mysql_field_count(c->m) == 0)
		return 0;
	r.res = mysql_use_result(c->m);
	if (!r.res)
		return failure(c, what, &ret->server_errno, err);
	r.n_columns = mysql_num_fields(r.res);
	int rc = read_rows(c, &r, by, what, &ret->server_errno, err);
	if (rc == 0)
		hand_over(&r, ret);
	/* Freeing an unfinished result reads on to its end: cut the line first. */
	if (c->broken)
		shutdown((int)mysql_get_socket(c->m), SHUT_RDWR);
	mysql_free_result(r.res);
	return rc;
}

int mysqlc_query(struct mysqlc *c, const char *sql, struct deadline by, struct mysqlc_result *ret,
                 struct err *err)
{
	return run(c, sql, by, NULL, NULL, ret, err);
}

int mysqlc_stream(struct mysqlc *c, const char *sql, struct deadline by, mysqlc_row_fn take,
                  void *arg, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result columns = { 0 };
	return run(c, sql, by, take, arg, &columns, err);
}

const char *mysqlc_cell(const struct mysqlc_result *r, size_t row, const char *column)
{
	for (size_t i = 0; i < r->n_columns; i++)
		if (row < r->n_rows && strcasecmp(r->columns[i], column) == 0)
			return r->cells[row * r->n_columns + i];
	return NULL;
}

/* ---- quoting ---- */
int mysqlc_quote(struct buf *out, const char *text)
{
	buf_addc(out, '\'');
	for (const char *p = text; *p; p++) {
		if (*p == '\'' || *p == '\\')
			buf_addc(out, '\\');
		buf_addc(out, *p);
	}
	return buf_addc(out, '\'');
}

int mysqlc_quote_id(struct buf *out, const char *name)
{
	buf_addc(out, '`');
	for (const char *p = name; *p; p++) {
		if (*p == '`')
			buf_addc(out, '`');
		buf_addc(out, *p);
	}
	return buf_addc(out, '`');
}
