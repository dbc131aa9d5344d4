#include "engine/sql/session/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/redact.h"
#include "engine/catalog/state/login.h"
#include "engine/sql/session/session_priv.h"
#include "engine/common/exchange/format.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum { REPORT_MS = 60 * 1000, NAME_BYTES = 4096 };

struct sql_audit {
	pthread_mutex_t lock;
	char *path;
	int fd, kept;
	int64_t bytes, file_bytes;
	uint64_t lost;
	int64_t reported_ms;
};

struct entry {
	const char *user, *peer, *db, *query_id;
	struct str sql;
	int64_t took_ms;
	struct sql_spent spent;
	uint64_t rows;
	bool query;
	int error; /* MySQL's number; 0: none */
};

/* == the file ================================================================================================ */
static int open_file(struct sql_audit *a, struct err *err)
{
	struct stat st;
	a->fd = open(a->path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
	if (a->fd < 0 || fstat(a->fd, &st) < 0)
		return err_errno(err, "%s", a->path);
	a->bytes = st.st_size;
	return 0;
}

int sql_audit_open(const char *dir, int64_t file_bytes, int kept, struct sql_audit **ret,
                   struct err *err)
{
	struct sql_audit *a = xcalloc(1, sizeof(*a));
	pthread_mutex_init(&a->lock, NULL);
	a->path = xasprintf("%s/fe.audit.log", dir);
	a->fd = -1;
	a->kept = kept ? kept : SQL_AUDIT_RETAINED;
	a->file_bytes = file_bytes ? file_bytes : SQL_AUDIT_FILE;
	int rc = fd_mkdir_p(dir, 0750, err);
	if (rc == 0)
		rc = open_file(a, err);
	if (rc < 0)
		sql_audit_close(a);
	else
		*ret = a;
	return rc < 0 ? err_wrap(err, "audit_log_dir") : 0;
}

void sql_audit_close(struct sql_audit *a)
{
	if (!a)
		return;
	fd_closep(&a->fd);
	pthread_mutex_destroy(&a->lock);
	free(a->path);
	free(a);
}

/* fe.audit.log becomes .1, .1 becomes .2; the oldest goes. */
static void rotate(struct sql_audit *a)
{
	struct err err = ERR_INIT;
	fd_closep(&a->fd);
	for (int i = a->kept - 1; i >= 1; i--) {
		autofree char *to = xasprintf("%s.%d", a->path, i);
		autofree char *from = i > 1 ? xasprintf("%s.%d", a->path, i - 1) : xstrdup(a->path);
		(void)rename(from, to);
	}
	if (a->kept == 1)
		(void)unlink(a->path);
	if (open_file(a, &err) < 0)
		log_warn("the audit log cannot go on: %s", err.msg);
}

static void write_line(struct sql_audit *a, const struct buf *line)
{
	struct err err = ERR_INIT;
	pthread_mutex_lock(&a->lock);
	if (a->fd < 0 || a->bytes + (int64_t)line->len > a->file_bytes)
		rotate(a);
	if (a->fd >= 0 && fd_write_all(a->fd, line->p, line->len, &err) == 0) {
		a->bytes += (int64_t)line->len;
	} else if (++a->lost && clock_mono_ms() - a->reported_ms > REPORT_MS) {
		a->reported_ms = clock_mono_ms();
		log_warn("%s: %llu lines are lost so far: %s", a->path, (unsigned long long)a->lost,
		         err.msg);
	}
	pthread_mutex_unlock(&a->lock);
}

/* == a line ================================================================================================== */
/* A text that was cut within a character, or never was one. */
static json_t *text_of(struct str s)
{
	size_t n = s.len < SQL_AUDIT_TEXT ? s.len : SQL_AUDIT_TEXT;
	json_t *j = json_stringn(n ? s.p : "", n);
	for (int cut = 1; !j && cut < 4 && (size_t)cut < n; cut++)
		j = json_stringn(s.p, n - (size_t)cut);
	if (j)
		return j;
	autofree char *ascii = xmalloc(n + 1);
	for (size_t i = 0; i < n; i++)
		ascii[i] = (char)((unsigned char)s.p[i] < 0x80 ? s.p[i] : '?');
	return json_stringn(ascii, n);
}

static void add(struct sql_server *server, const struct entry *e)
{
	char now[CLOCK_RFC3339_MAX];
	_cleanup_buf_ struct buf line = BUF_INIT((size_t)8 * SQL_AUDIT_TEXT);
	clock_sql(clock_real_ms(), now);
	_cleanup_json_ json_t *j = json_pack(
		"{s:s, s:s, s:o, s:s, s:o, s:o, s:s, s:i, s:I, s:I, s:s, s:b, s:s, s:o}",
		"Timestamp", now, "Client", e->peer, "User", text_of(meta_user_name(e->user)),
		"ResourceGroup", *e->spent.group ? e->spent.group : META_DEFAULT_GROUP, "Catalog",
		text_of(meta_catalog_name(e->db)), "Db", text_of(str_of(meta_db_name(e->db))),
		"State",
		e->error   ? "ERR"
		: e->query ? "EOF"
			   : "OK",
		"ErrorCode", e->error, "Time", (json_int_t)e->took_ms, "ReturnRows",
		(json_int_t)e->rows, "QueryId", e->query_id, "IsQuery", e->query, "feIp",
		server->fe_host ? server->fe_host : "", "Stmt", text_of(e->sql));
	json_object_set_new(j, "AuthorizedUser", json_sprintf(META_USER, META_USER_ARG(e->user)));
	if (*e->spent.group)
		json_object_update_new(j, json_pack("{s:I, s:I, s:I, s:I, s:I}", "PendingTimeMs",
		                                    (json_int_t)e->spent.pending_ms, "CpuCostNs",
		                                    (json_int_t)e->spent.cpu_ms * 1000000,
		                                    "MemCostBytes", (json_int_t)e->spent.mem_bytes,
		                                    "PlanCpuCost", (json_int_t)e->spent.cpu_cost,
		                                    "PlanMemCost", (json_int_t)e->spent.mem_cost));
	if (j && data_json_dump(j, &line) == 0 && buf_addc(&line, '\n') == 0)
		write_line(server->audit, &line);
}

void sql_audit_refused(struct sql_server *server, const char *user, const char *peer)
{
	const struct entry e = { .user = user,
		                 .peer = peer,
		                 .db = "",
		                 .query_id = "",
		                 .sql = STR_LIT("(login)"),
		                 .error = 1045 };
	if (server->audit)
		add(server, &e);
}

/* A statement that ran must not be able to hide its tables. */
static struct str redacted(bool ran, struct str sql, struct buf *out)
{
	return ran ? sql_redact_valid(sql, out) : sql_redact(sql, out);
}

/* Moves past the next word or qualified name; false at the end. t is the current token. */
static bool next_name(struct sql_lexer *lx, struct sql_token *t, struct buf *name)
{
	name->len = 0;
	for (bool dot = false; t->kind != SQL_TOK_END;) {
		bool part = t->kind == SQL_TOK_WORD || t->kind == SQL_TOK_QUOTED;
		if (name->len && (dot ? !part : !str_eqs(t->text, ".")))
			break;
		size_t room = name->max - name->len;
		if (part || name->len)
			(void)buf_add(name, t->text.p, t->text.len < room ? t->text.len : room);
		dot = !part;
		if (sql_lex_next(lx, t, NULL) < 0)
			t->kind = SQL_TOK_END;
	}
	return name->len > 0;
}

/* Logs the names that a truncated line lacks, so that padding cannot hide a table. */
static void add_names(struct sql_server *server, struct entry e, struct str sql)
{
	const struct str texts[] = { e.sql, sql };
	_cleanup_buf_ struct buf name = BUF_INIT(NAME_BYTES);
	_cleanup_buf_ struct buf line = BUF_INIT(SQL_AUDIT_TEXT);
	struct map *seen = map_new(NULL);
	e.rows = 0;
	e.took_ms = 0;
	e.spent = (struct sql_spent){ 0 };
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		struct sql_lexer lx;
		struct sql_token t = { .kind = SQL_TOK_OP, .text = STR_LIT("") };
		for (sql_lex_init(&lx, texts[i]); next_name(&lx, &t, &name);) {
			autofree char *key = str_dup(buf_str(&name));
			if (map_get(seen, key))
				continue;
			map_put(seen, key, seen);
			if (i > 0)
				(void)buf_addf(&line, "%s %s", line.len ? "" : "(continued)", key);
			if (line.len > SQL_AUDIT_TEXT - 2 * NAME_BYTES) {
				e.sql = buf_str(&line);
				add(server, &e);
				line.len = 0;
			}
		}
	}
	e.sql = buf_str(&line);
	if (line.len)
		add(server, &e);
	map_free(seen);
}

void sql_audit_work(struct sql_server *server, const struct sql_audit_work *w, const char *format,
                    ...)
{
	if (!server->audit)
		return;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_AUDIT_TEXT);
	autofree char *given = NULL;
	va_list ap;
	va_start(ap, format);
	if (vasprintf(&given, format, ap) < 0)
		given = NULL;
	va_end(ap);
	const struct entry e = { .user = w->user,
		                 .peer = w->peer,
		                 .db = w->db,
		                 .query_id = str_of(w->query_id).p,
		                 .sql = redacted(w->rc >= 0, str_of(given), &text),
		                 .rows = w->rows,
		                 .error = w->rc < 0 ? sql_err_no(w->rc) : 0 };
	add(server, &e);
	if (w->rc >= 0 && e.sql.len == SQL_AUDIT_TEXT)
		add_names(server, e, str_of(given));
}

const char *sql_audit_path(const struct sql_audit *a)
{
	return a->path;
}

/* == a statement ============================================================================================= */
struct counter { /* passes everything on */
	struct sql_sink sink;
	struct sql_sink *to;
	uint64_t rows;
	bool query;
};

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	struct counter *c = (struct counter *)sink;
	c->query = true;
	return c->to->columns(c->to, columns, n, err);
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct counter *c = (struct counter *)sink;
	c->rows++;
	return c->to->row(c->to, cells, n, err);
}

static int on_blocks(struct sql_sink *sink, const struct xchg_block *first,
                     struct xchg_reader *rest, struct err *err)
{
	struct counter *c = (struct counter *)sink;
	c->rows = xchg_reader_rows(rest);
	return c->to->blocks(c->to, first, rest, err);
}

static int on_stream(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                     struct xchg_reader *rows, struct err *err)
{
	struct counter *c = (struct counter *)sink;
	c->query = true;
	return c->to->stream(c->to, columns, n, rows, err);
}

static void on_computed(struct sql_sink *sink, uint64_t rows)
{
	struct counter *c = (struct counter *)sink;
	c->rows = rows;
	if (c->to->computed)
		c->to->computed(c->to, rows);
}

static int on_done(struct sql_sink *sink, struct err *err)
{
	struct counter *c = (struct counter *)sink;
	return c->to->done(c->to, err);
}

static int on_ok(struct sql_sink *sink, uint64_t affected_rows, const char *info, struct err *err)
{
	struct counter *c = (struct counter *)sink;
	c->rows = affected_rows;
	c->to->insert_id = sink->insert_id;
	return c->to->ok(c->to, affected_rows, info, err);
}

static bool on_cancelled(struct sql_sink *sink)
{
	struct counter *c = (struct counter *)sink;
	return c->to->cancelled && c->to->cancelled(c->to);
}

/* Masking reads StarRocks' dialect, so the client's text is shown only if masking cannot misread it. */
static struct str shown(bool ran, struct str original, struct str sql, struct buf *out)
{
	if (!str_eq(original, sql) && original.len && !memchr(original.p, '\\', original.len) &&
	    str_eq(redacted(ran, original, out), original))
		return original;
	out->len = 0;
	return redacted(ran, sql, out);
}

int sql_audit_run(struct sql_session *s, struct str original, struct str sql, struct sql_sink *sink,
                  sql_run_fn run, struct err *err)
{
	struct counter c = { { .columns = on_columns,
		               .row = on_row,
		               .done = on_done,
		               .ok = on_ok,
		               .cancelled = on_cancelled,
		               .stream = sink->stream ? on_stream : NULL,
		               .computed = on_computed,
		               .blocks = sink->blocks ? on_blocks : NULL },
		             sink,
		             0,
		             false };
	int64_t from = clock_mono_ms();
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_AUDIT_TEXT);
	char before[sizeof(s->query_id)];
	memcpy(before, s->query_id, sizeof(before));
	s->last = (struct sql_spent){ 0 };
	int rc = run(s, sql, &c.sink, err);
	const bool ran = rc >= 0 || c.query;
	const struct entry e = { .user = s->user,
		                 .peer = s->peer,
		                 .db = s->db,
		                 .query_id = strcmp(before, s->query_id) != 0 ? s->query_id : "",
		                 .sql = shown(ran, original, sql, &text),
		                 .took_ms = clock_mono_ms() - from,
		                 .spent = s->last,
		                 .rows = c.rows,
		                 .query = c.query,
		                 .error = rc < 0 ? sql_err_no(rc) : 0 };
	add(s->server, &e);
	if (ran && e.sql.len == SQL_AUDIT_TEXT)
		add_names(s->server, e, sql);
	return rc;
}
