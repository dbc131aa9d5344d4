#include "engine/sql/session/audit.h"

#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

#include "engine/parser/dialect/lex_rows.h"
#include "engine/parser/dialect/redact.h"
#include "engine/catalog/meta/load_outcome.h"
#include "engine/catalog/state/access/login.h"
#include "engine/sql/session/session_priv.h"
#include "engine/common/background/background.h"
#include "engine/common/exchange/format.h"
#include "engine/sql/history/spool.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum { REPORT_MS = 60 * 1000, NAME_BYTES = 4096, PENDING_MS = 100, PENDING_BYTES = 64 * 1024 };

struct sql_audit {
	pthread_mutex_t lock;
	char *dir, *path, *host;
	struct meta *meta;
	struct rolling_limits limits;
	struct rolling *file; /* NULL: it could not be opened yet */
	bool batches;
	struct sql_spool *spool;
	struct buf pending;
	struct deadline pending_due;
	uint64_t pending_lines, lost;
	struct deadline report_due;
	bool failing; /* as last reported */
};

struct entry {
	const char *user, *peer, *db, *query_id;
	const char *impersonator; /* NULL or "": none */
	int64_t made;             /* of the account; 0: unknown */
	struct str sql;
	int64_t took_ms;
	const struct profile_record *record; /* NULL: it ran no query */
	struct str comment;                  /* that precedes sql */
	uint64_t rows;
	bool query, defines;
	bool continues; /* the previous line */
	bool in_doubt;  /* it failed, but may have committed */
	int error;      /* MySQL's number; 0: none */
};

/* == the file ================================================================================================ */
static int open_file(struct sql_audit *a, struct err *err)
{
	int rc = fd_mkdir_p(a->dir, 0750, err);
	return rc < 0 ? rc : rolling_open(a->path, &a->limits, &a->file, err);
}

static void on_load_end(void *audit, const json_t *txn);

int sql_audit_open(const struct sql_audit_config *config, struct sql_audit **ret, struct err *err)
{
	_cleanup_(sql_audit_closep) struct sql_audit *a = xmalloc(sizeof(*a));
	*a = (struct sql_audit){
		.dir = xstrdup(config->dir),
		.spool = config->history_dir ? sql_spool_open(config->history_dir) : NULL,
		.path = config->history_only ? NULL : xasprintf("%s/fe.audit.log", config->dir),
		.host = xstrdup(config->host),
		.meta = config->meta,
		.batches = config->batches,
		.pending = BUF_INIT((size_t)16 * SQL_AUDIT_TEXT),
		.limits = config->limits
	};
	a->limits.mode = 0640;
	pthread_mutex_init(&a->lock, NULL);
	if (a->path && open_file(a, err) < 0 && config->required)
		return err_wrap(err, "audit_log_dir");
	if (a->meta)
		meta_watch_loads(a->meta, on_load_end, a);
	*ret = TAKE_PTR(a);
	return 0;
}

void sql_audit_close(struct sql_audit *a)
{
	if (!a)
		return;
	if (a->meta)
		meta_watch_loads(a->meta, NULL, NULL);
	sql_audit_flush(a);
	buf_free(&a->pending);
	rolling_close(a->file);
	sql_spool_close(a->spool);
	pthread_mutex_destroy(&a->lock);
	free(a->dir);
	free(a->path);
	free(a->host);
	free(a);
}

void sql_audit_expire(struct sql_audit *a)
{
	if (!a)
		return;
	pthread_mutex_lock(&a->lock);
	if (a->file)
		rolling_expire(a->file);
	pthread_mutex_unlock(&a->lock);
}

/* Under the lock. */
static void write_pending(struct sql_audit *a)
{
	struct err err = ERR_INIT;
	int rc = a->file ? 0 : open_file(a, &err);
	if (rc == 0)
		rc = rolling_write(a->file, buf_str(&a->pending), &err);
	if (a->file && rolling_take_evicted(a->file))
		log_warn("the audit log %s has reached its size limit; lines younger than "
		         "audit_log_delete_age were deleted",
		         a->path);
	a->lost += rc < 0 ? a->pending_lines : 0;
	a->pending_lines = 0;
	buf_reset(&a->pending);
	if (rc < 0 && deadline_passed(a->report_due)) {
		a->report_due = deadline_in(REPORT_MS);
		a->failing = true;
		(void)err_wrap(&err, "%llu lines are lost so far", (unsigned long long)a->lost);
		background_report(BACKGROUND_AUDIT_LOG, &err, "%s", a->path);
	} else if (rc == 0 && a->failing) {
		a->failing = false;
		background_report(BACKGROUND_AUDIT_LOG, NULL, "%s", a->path);
	}
}

void sql_audit_flush(struct sql_audit *a)
{
	if (!a)
		return;
	pthread_mutex_lock(&a->lock);
	if (a->pending_lines)
		write_pending(a);
	pthread_mutex_unlock(&a->lock);
}

static void write_line(struct sql_audit *a, const struct buf *line, bool may_wait)
{
	pthread_mutex_lock(&a->lock);
	if (!a->pending_lines++)
		a->pending_due = deadline_in(PENDING_MS);
	(void)buf_add(&a->pending, line->p, line->len);
	if (!may_wait || a->pending.len >= PENDING_BYTES || deadline_passed(a->pending_due))
		write_pending(a);
	pthread_mutex_unlock(&a->lock);
}

/* == a line ================================================================================================== */
/* A text that was cut within a character, or never was one. */
static json_t *text_of(struct str s)
{
	const size_t n = s.len;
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

static void put_name(struct buf *line, const char *name)
{
	(void)buf_adds(line, line->len ? ",\"" : "{\"");
	(void)buf_adds(line, name);
	(void)buf_adds(line, "\":");
}

static void put_text(struct buf *line, const char *name, struct str text)
{
	unsigned bits = 0;
	text.len = MIN(text.len, (size_t)SQL_AUDIT_TEXT + NAME_BYTES); /* with room for a comment */
	for (size_t i = 0; i < text.len; i++)
		bits |= (unsigned char)text.p[i];
	_cleanup_json_ json_t *valid = bits >= 0x80 ? text_of(text) : NULL;
	put_name(line, name);
	data_json_add_string(line, valid ? data_str(valid) : text);
}

static void put_number(struct buf *line, const char *name, int64_t number)
{
	put_name(line, name);
	data_json_add_int(line, number);
}

static const struct profile_record no_record;

static void put_record(struct buf *line, const struct profile_record *r)
{
	if (*r->group) {
		put_number(line, "PendingTimeMs", r->wait_us / 1000);
		put_number(line, "CpuCostNs", r->cpu_ms * 1000000);
		put_number(line, "MemCostBytes", r->mem_bytes);
		put_number(line, "PlanCpuCost", r->cpu_cost);
		put_number(line, "PlanMemCost", r->mem_cost);
		put_number(line, "ScanBytes", r->scan_bytes);
	}
	if (r->wait != ADMIT_WAIT_NONE)
		put_text(line, "PendingReason", str_of(admit_wait_name(r->wait)));
	if (r->spill_bytes)
		put_number(line, "SpilledBytes", r->spill_bytes);
	if (*r->tables)
		put_text(line, "Tables", str_of(r->tables));
}

/* Without a JSON tree, which would cost as much as a short query. */
static void add_line(struct sql_audit *a, const struct sql_history_row *e)
{
	const struct profile_record *r = e->record;
	_cleanup_buf_ struct buf line = BUF_INIT((size_t)8 * SQL_AUDIT_TEXT);
	(void)buf_reserve(&line, 1000); /* spares four reallocations */
	put_text(&line, "Timestamp", str_of(e->end));
	put_text(&line, "Client", str_of(e->client));
	put_text(&line, "User", e->user);
	put_text(&line, "AuthorizedUser", str_of(e->account));
	if (e->account_id)
		put_number(&line, "AuthorizedUserId", e->account_id);
	put_text(&line, "ResourceGroup", str_of(*r->group ? r->group : META_DEFAULT_GROUP));
	put_text(&line, "Catalog", e->catalog);
	put_text(&line, "Db", str_of(e->db));
	put_text(&line, "State", str_of(e->state));
	put_number(&line, "ErrorCode", e->error);
	put_number(&line, "Time", e->took_ms);
	put_number(&line, "ReturnRows", e->rows);
	put_text(&line, "QueryId", str_of(e->query_id));
	put_name(&line, "IsQuery");
	(void)buf_adds(&line, e->query ? "true" : "false");
	put_text(&line, "feIp", str_of(e->fe));
	put_record(&line, r);
	_cleanup_buf_ struct buf commented = BUF_INIT((size_t)2 * SQL_AUDIT_TEXT);
	if (e->comment.len) {
		put_text(&line, "StmtComment", e->comment);
		/* Programs classify statements by their first word. */
		(void)buf_add(&commented, e->sql.p, e->sql.len);
		(void)buf_addc(&commented, '\n');
		(void)buf_add(&commented, e->comment.p, e->comment.len);
	}
	put_text(&line, "Stmt", commented.len ? buf_str(&commented) : e->sql);
	if (buf_adds(&line, "}\n") == 0 && !line.overflow)
		write_line(a, &line, a->batches && e->query && !e->error);
}

static void add(struct sql_audit *a, const struct entry *e)
{
	char end[CLOCK_RFC3339_MAX];
	autofree char *account = xasprintf(META_USER, META_USER_ARG(e->user));
	struct sql_history_row row = {
		.end_ts = clock_real_ms(),
		.end = end,
		.account = account,
		.account_id = e->made,
		.user = meta_user_name(str_of(e->impersonator).len ? e->impersonator : e->user),
		.client = e->peer,
		.fe = a->host,
		.query_id = e->query_id,
		.catalog = meta_catalog_name(e->db),
		.db = meta_db_name(e->db),
		.state = e->in_doubt ? "UNKNOWN"
		         : e->error  ? "ERR"
		         : e->query  ? "EOF"
		                     : "OK",
		.error = e->error,
		.took_ms = e->took_ms,
		.rows = (int64_t)e->rows,
		.comment = str_trim(e->comment),
		.sql = e->sql,
		.query = e->query,
		.class = e->defines ? SQL_HISTORY_DEFINITIONS : SQL_HISTORY_ACTIVITY,
		.record = e->record ? e->record : &no_record,
	};
	clock_sql(row.end_ts, end);
	if (a->path)
		add_line(a, &row);
	if (!a->spool || e->continues)
		return;
	row.digest = row.record->digest ? row.record->digest : sql_statement_digest(e->db, e->sql);
	sql_spool_add(a->spool, &row);
}

static void on_load_end(void *audit, const json_t *txn)
{
	autofree char *text = xasprintf(
		"%sLOAD INTO `%s`.`%s` WITH LABEL `%s`", *data_text(txn, "worker") ? "STREAM " : "",
		data_text(txn, "db"), data_text(txn, "name"), data_text(txn, "label"));
	add(audit, &(struct entry){ .user = data_text(txn, "user"),
	                            .peer = data_text(txn, "client"),
	                            .db = data_text(txn, "db"),
	                            .query_id = "",
	                            .sql = str_of(text),
	                            .took_ms = clock_real_ms() - data_get_int(txn, "ts", 0),
	                            .rows = (uint64_t)data_get_int(txn, "rows", 0),
	                            .error = json_object_get(txn, "rows") ? 0 : 1105 });
}

void sql_audit_rollback(const struct sql_session *s, const char *why)
{
	if (s->txn.parts.n)
		sql_audit_work(
			s->server,
			&(struct sql_audit_work){
				.user = s->user, .peer = s->peer, .db = s->db, .session = s },
			"ROLLBACK /* %s */", why);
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
		add(server->audit, &e);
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
		sql_lex_skip_rows(lx, t);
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
	e.record = NULL;
	e.continues = true;
	e.comment.len = 0;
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
				add(server->audit, &e);
				line.len = 0;
			}
		}
	}
	e.sql = buf_str(&line);
	if (line.len)
		add(server->audit, &e);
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
		                 .impersonator = w->session ? w->session->impersonator : NULL,
		                 .made = w->session ? w->session->made : 0,
		                 .peer = w->peer,
		                 .db = w->db,
		                 .query_id = str_of(w->query_id).p,
		                 .sql = sql_redact_logged(w->rc >= 0, str_of(given), &text),
		                 .rows = w->rows,
		                 .in_doubt = w->rc == -ETIMEDOUT,
		                 .error = w->rc < 0 ? sql_err_no(w->rc) : 0 };
	add(server->audit, &e);
	if (w->rc >= 0 && e.sql.len == SQL_AUDIT_TEXT)
		add_names(server, e, str_of(given));
}

const char *sql_audit_path(const struct sql_audit *a)
{
	return a ? a->path : NULL;
}

struct sql_spool *sql_audit_spool(const struct sql_audit *a)
{
	return a ? a->spool : NULL;
}

/* == a statement ============================================================================================= */
struct counter { /* passes everything on */
	struct sql_sink sink;
	struct sql_sink *to;
	uint64_t rows;
	bool query;
	bool succeeded; /* even if the client is gone before the reply */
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
	c->succeeded = true;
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
	    str_eq(sql_redact_logged(ran, original, out), original))
		return original;
	out->len = 0;
	return sql_redact_logged(ran, sql, out);
}

void sql_audit_comment(struct sql_session *s, const char *from, struct str statement)
{
	static const char cut[] = "... */\n";
	*s->comment = '\0';
	while (from < statement.p && strchr("; \t\r\n", *from))
		from++;
	if (from >= statement.p)
		return;
	_cleanup_buf_ struct buf text = BUF_INIT(sizeof(s->comment) - sizeof(cut));
	(void)sql_redact_logged(true, (struct str){ from, (size_t)(statement.p - from) }, &text);
	_cleanup_json_ json_t *valid = text_of(buf_str(&text));
	(void)snprintf(s->comment, sizeof(s->comment), "%s%s", json_string_value(valid),
	               text.len == text.max || strlen(buf_cstr(&text)) < text.len ? cut : "");
}

char *sql_audit_take_comment(struct sql_session *s)
{
	char *comment = xstrdup(s->comment);
	*s->comment = '\0';
	return comment;
}

void sql_audit_restore_comment(struct sql_session *s, const char *comment)
{
	(void)snprintf(s->comment, sizeof(s->comment), "%s", comment);
}

int sql_audit_run(struct sql_session *s, struct str original, struct str sql, struct sql_sink *sink,
                  sql_run_fn run, struct err *err)
{
	struct counter c = { { .columns = on_columns,
		               .row = on_row,
		               .done = on_done,
		               .ok = on_ok,
		               .cancelled = on_cancelled,
		               .compacts = sink->compacts,
		               .stream = sink->stream ? on_stream : NULL,
		               .computed = on_computed,
		               .blocks = sink->blocks ? on_blocks : NULL },
		             .to = sink };
	int64_t from = clock_mono_ms();
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_AUDIT_TEXT);
	char before[sizeof(s->query_id)], user[sizeof(s->user)];
	memcpy(user, s->user, sizeof(user)); /* EXECUTE AS changes it */
	const int64_t made = s->made;
	memcpy(before, s->query_id, sizeof(before));
	s->record = (struct profile_record){ 0 };
	s->defines = false;
	const bool trino = sql_session_speaks_trino(s);
	int rc = run(s, sql, &c.sink, err);
	/* A statement that ran must not be able to hide its tables. */
	const bool failed = rc < 0 && !c.succeeded, ran = !failed || c.query;
	/* ANSI_QUOTES may have turned a secret into an unknown name, which masking would keep. */
	_cleanup_buf_ struct buf opened = BUF_INIT(SQL_TEXT_MAX);
	if (!ran && !trino)
		sql = sql_open_comments(original, &opened) ? str_trim(buf_str(&opened)) : original;
	const struct entry e = { .user = user,
		                 .impersonator = s->impersonator,
		                 .made = made,
		                 .peer = s->peer,
		                 .db = s->db,
		                 .query_id = strcmp(before, s->query_id) != 0 ? s->query_id : "",
		                 .sql = shown(ran, original, sql, &text),
		                 .took_ms = clock_mono_ms() - from,
		                 .record = &s->record,
		                 .comment = str_of(s->comment),
		                 .rows = c.rows,
		                 .query = c.query,
		                 .defines = s->defines && !c.query && (!failed || rc == -ETIMEDOUT),
		                 .in_doubt = failed && !c.query && rc == -ETIMEDOUT,
		                 .error = failed ? sql_err_no(rc) : 0 };
	add(s->server->audit, &e);
	if (ran && e.sql.len == SQL_AUDIT_TEXT)
		add_names(s->server, e, sql);
	*s->comment = '\0';
	return rc;
}
