#include "engine/executor/input/prepared.h"

#include <string.h>

#include "engine/executor/db/lent.h"
#include "engine/executor/db/scan.h"
#include "engine/executor/input/preagg.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/preagg/table.h"
#include "engine/executor/scan/deletes.h"
#include "lib/base/clock.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

struct duck_statement {
	char *sql;                  /* as the request has it */
	uint64_t hash;              /* of that and of the source */
	struct scan_source *source; /* of the task that prepared it */
	struct preagg_table
		groups; /* that it is bound to in place of a source; each run lends it rows */
	struct duck_lent lent; /* The rows of a statement of duck_prepared_emit(). */
	duckdb_connection con;
	duckdb_prepared_statement prepared; /* NULL: it cannot be, and is not tried again */
	duckdb_type types[DUCK_PREPARED_VALUES];
	size_t n;
	bool busy;
	int64_t used_us;
};

enum { SEEN_SLOTS = 1024 };
enum { LISTED_BYTES_MAX = 1 << 20 }; /* A prepared statement holds its whole result. */

struct duck_prepared {
	_Atomic uint64_t seen[SEEN_SLOTS]; /* The hashes that recurs() has seen. */
	pthread_mutex_t lock;
	VEC(struct duck_statement *) all;
};

static void statement_free(struct duck_statement *s)
{
	duckdb_destroy_prepare(&s->prepared);
	duck_disconnect(&s->con);
	if (s->source)
		scan_source_release(s->source);
	preagg_table_close(&s->groups);
	free(s->sql);
	free(s);
}

struct duck_prepared *duck_prepared_new(void)
{
	struct duck_prepared *r = xcalloc(1, sizeof(*r));
	(void)pthread_mutex_init(&r->lock, NULL);
	return r;
}

void duck_prepared_free(struct duck_prepared *r)
{
	if (!r)
		return;
	for (size_t i = 0; i < r->all.n; i++)
		statement_free(r->all.v[i]);
	vec_free(&r->all);
	(void)pthread_mutex_destroy(&r->lock);
	free(r);
}

static struct duck_statement *take_out(struct duck_prepared *r, size_t at)
{
	struct duck_statement *s = r->all.v[at];
	r->all.v[at] = r->all.v[--r->all.n];
	return s;
}

size_t duck_prepared_count(struct duck_prepared *r)
{
	(void)pthread_mutex_lock(&r->lock);
	size_t n = r->all.n;
	(void)pthread_mutex_unlock(&r->lock);
	return n;
}

/* == making ================================================================================================== */
static bool without_optimizer(duckdb_connection con)
{
	duckdb_result result;
	bool good =
		duckdb_query(con, "SET SESSION enable_optimizer = false", &result) == DuckDBSuccess;
	duckdb_destroy_result(&result);
	return good;
}

static void prepare(struct duck *d, struct duck_statement *s, const char *sql)
{
	bool good = sql && duck_connect(d, &s->con, NULL) == 0 && without_optimizer(s->con) &&
	            duckdb_prepare(s->con, sql, &s->prepared) == DuckDBSuccess;
	s->n = good ? duckdb_nparams(s->prepared) : 0;
	good = good && s->n <= DUCK_PREPARED_VALUES &&
	       duckdb_prepared_statement_type(s->prepared) == DUCKDB_STATEMENT_TYPE_SELECT;
	for (size_t i = 0; good && i < s->n; i++)
		s->types[i] = duckdb_param_type(s->prepared, i + 1);
	if (good)
		return;
	duckdb_destroy_prepare(&s->prepared);
	duck_disconnect(&s->con);
}

/* == turns =================================================================================================== */
/* One that nobody uses; NULL: none. *ret_odd: such a statement cannot be prepared. */
static struct duck_statement *find(struct duck_prepared *r, const char *sql, uint64_t hash,
                                   bool *ret_unsupported)
{
	for (size_t i = 0; i < r->all.n; i++) {
		struct duck_statement *s = r->all.v[i];
		if (s->hash != hash || s->busy || strcmp(s->sql, sql) != 0)
			continue;
		*ret_unsupported = !s->prepared;
		s->used_us = clock_mono_us();
		return s;
	}
	return NULL;
}

/* Each write to a table leaves statements over its former files, which pin those and hold a connection. The same text may also serve
 * other tablets, so only idle statements are dropped. */
static void drop_superseded(struct duck_prepared *r, const char *sql)
{
	enum { IDLE_US = 10 * 1000 * 1000 };
	const int64_t idle_us = clock_mono_us() - IDLE_US;
	for (size_t i = r->all.n; i-- > 0;) {
		const struct duck_statement *s = r->all.v[i];
		if (!s->busy && s->used_us < idle_us && strcmp(s->sql, sql) == 0)
			statement_free(take_out(r, i));
	}
}

/* Makes room for one more: false when all are in use. */
static bool evict(struct duck_prepared *r)
{
	size_t oldest = r->all.n;
	if (r->all.n < DUCK_PREPARED_MAX)
		return true;
	for (size_t i = 0; i < r->all.n; i++)
		if (!r->all.v[i]->busy &&
		    (oldest == r->all.n || r->all.v[i]->used_us < r->all.v[oldest]->used_us))
			oldest = i;
	if (oldest == r->all.n)
		return false;
	statement_free(take_out(r, oldest));
	return true;
}

static uint64_t origin_hash(const struct scan_origin *o, enum segment_kind kind)
{
	autofree char *name = o->kind > SCAN_PATH ? scan_origin_name(o, kind) : NULL;
	return name ? segment_hash_bytes(str_of(name)) : (uint64_t)o->column;
}

/* Equal for sources that give the same rows and columns. */
static uint64_t source_hash(const struct scan_source *s)
{
	uint64_t hash = s->filters.n;
	for (size_t i = 0; i < s->parts.n; i++) {
		const struct scan_part *p = &s->parts.v[i];
		const struct scan_deletes *d = p->deletes ? p->deletes->data : NULL;
		hash = segment_hash_int((int64_t)hash) + p->file->id + (d ? 1 + d->stored : 0);
		for (size_t k = 0; k < s->columns.n; k++)
			hash = segment_hash_int((int64_t)hash) +
			       origin_hash(&p->map[k], s->columns.v[k].type.kind);
	}
	for (size_t i = 0; i < s->columns.n; i++)
		hash = segment_hash_int((int64_t)hash) +
		       str_hash(str_of(s->columns.v[i].type_name), 0) +
		       segment_hash_bytes(str_of(s->columns.v[i].name));
	return hash;
}

/* A statement for the caller alone; NULL: none. *ret_made: the caller is to prepare it. */
static struct duck_statement *acquire(struct duck_prepared *r, const char *sql, uint64_t hash,
                                      bool *ret_made)
{
	bool unsupported = false;
	(void)pthread_mutex_lock(&r->lock);
	struct duck_statement *s = find(r, sql, hash, &unsupported);
	if (!s)
		drop_superseded(r, sql);
	*ret_made = !s && evict(r);
	if (*ret_made) {
		s = xcalloc(1, sizeof(*s));
		*s = (struct duck_statement){ .sql = xstrdup(sql),
			                      .hash = hash,
			                      .used_us = clock_mono_us() };
		vec_push(&r->all, s);
	}
	if (s && !unsupported)
		s->busy = true;
	(void)pthread_mutex_unlock(&r->lock);
	return unsupported ? NULL : s;
}

static void release(struct duck_prepared *r, struct duck_statement *s)
{
	(void)pthread_mutex_lock(&r->lock);
	s->busy = false;
	(void)pthread_mutex_unlock(&r->lock);
}

static bool take_cached(struct duck_task *t, struct scan_source *source, int rows)
{
	const char *sql = data_get_str(t->kept, "sql");
	bool made = false;
	if (!sql || !source || !t->is_direct || source->rows > DUCK_PREPARED_ROWS ||
	    source->parts.n > DUCK_PREPARED_FILES)
		return false;
	struct duck_statement *s = t->statement = acquire(
		t->session.duck->ready, sql, str_hash(str_of(sql), 0) ^ source_hash(source), &made);
	if (made) {
		/* A limit costs, and a plain SELECT gives no more rows than it reads. */
		autofree char *fragment =
			duck_fragment_limited(t, sql, source->rows < (uint64_t)rows ? 0 : rows);
		/* The source outlives the task, whose own plan must add no filter to it. */
		source->cancelled = NULL;
		source->task = NULL;
		source->readers++;
		s->source = scan_source_find(source->token);
		prepare(t->session.duck, s, fragment);
	}
	return s != NULL;
}

void duck_prepared_give(struct duck_task *t)
{
	if (t->statement)
		release(t->session.duck->ready, TAKE_PTR(t->statement));
}

/* == running ================================================================================================= */
static bool bind_integer(duckdb_prepared_statement p, idx_t at, duckdb_type type, int64_t n)
{
	switch (type) {
	case DUCKDB_TYPE_TINYINT:
		return n >= INT8_MIN && n <= INT8_MAX && !duckdb_bind_int8(p, at, (int8_t)n);
	case DUCKDB_TYPE_SMALLINT:
		return n >= INT16_MIN && n <= INT16_MAX && !duckdb_bind_int16(p, at, (int16_t)n);
	case DUCKDB_TYPE_INTEGER:
		return n >= INT32_MIN && n <= INT32_MAX && !duckdb_bind_int32(p, at, (int32_t)n);
	case DUCKDB_TYPE_BIGINT:
		return !duckdb_bind_int64(p, at, n);
	default:
		return false;
	}
}

/* Only where the value is of the kind that it is compared with: a literal of another kind would be compared by other rules than
 * a parameter. */
static bool bind_all(const struct duck_statement *s, const json_t *values)
{
	bool good = s->prepared && json_array_size(values) == s->n;
	for (size_t i = 0; good && i < s->n; i++) {
		const json_t *v = json_array_get(values, i);
		if (json_is_integer(v))
			good = bind_integer(s->prepared, i + 1, s->types[i], json_integer_value(v));
		else
			good = json_is_string(v) && s->types[i] == DUCKDB_TYPE_VARCHAR &&
			       !duckdb_bind_varchar_length(s->prepared, i + 1, json_string_value(v),
			                                   json_string_length(v));
	}
	return good;
}

bool duck_prepared_select(struct duck_task *t, int rows, duckdb_result *ret)
{
	if (t->inputs.n != 1 || !take_cached(t, t->inputs.v->source, rows))
		return false;
	const struct duck_statement *s = t->statement;
	if (!bind_all(s, json_object_get(t->kept, "values")))
		return false;
	atomic_store(&t->session.other, s->con); /* from here on a cancel reaches it */
	if (!atomic_load(&t->session.cancelled) &&
	    duckdb_execute_prepared(s->prepared, ret) == DuckDBSuccess)
		return true;
	duckdb_destroy_result(ret);
	return false;
}

static uint64_t groups_hash(const char *sql, const struct preagg_table *groups)
{
	_cleanup_buf_ struct buf types = BUF_INIT(DUCK_SQL_MAX);
	for (size_t i = 0; i < groups->columns.n; i++) {
		(void)xchg_type_name(&groups->columns.v[i], &types);
		(void)buf_addc(&types, ',');
	}
	return str_hash(buf_str(&types), str_hash(str_of(sql), 0));
}

/* duckdb_execute_prepared() would wait for other threads without a pause. */
static bool execute(const struct duck_statement *s, duckdb_result *ret)
{
	duckdb_pending_result pending = NULL;
	const bool good = duckdb_pending_prepared(s->prepared, &pending) == DuckDBSuccess &&
	                  duck_wait(pending) &&
	                  duckdb_execute_pending(pending, ret) == DuckDBSuccess;
	duckdb_destroy_pending(&pending);
	if (!good)
		duckdb_destroy_result(ret);
	return good;
}

/* A statement that runs once is not worth a connection of its own. */
static bool recurs(struct duck_prepared *r, uint64_t hash)
{
	return atomic_exchange(&r->seen[hash % SEEN_SLOTS], hash) == hash;
}

bool duck_prepared_groups(struct duck_task *t, duckdb_result *ret)
{
	struct duck_prepared *r = t->session.duck->ready;
	const char *name = NULL;
	const struct preagg_table *groups = duck_preagg_groups(t, &name);
	bool made = false;
	if (!groups || groups->rows > DUCK_PREPARED_ROWS || t->statement)
		return false;
	const uint64_t hash = groups_hash(t->fragment, groups);
	if (!recurs(r, hash))
		return false;
	struct duck_statement *s = t->statement = acquire(r, t->fragment, hash, &made);
	if (!s)
		return false;
	for (size_t i = 0; made && i < groups->columns.n; i++) {
		vec_push(&s->groups.columns, groups->columns.v[i]);
		s->groups.columns.v[i].name = NULL;
	}
	s->groups.rows = groups->rows;
	s->groups.fill = groups->fill;
	s->groups.arg = groups->arg;
	json_object_set_new(t->row_tables, name,
	                    json_string(made ? preagg_table_open(&s->groups) : s->groups.token));
	if (made)
		prepare(t->session.duck, s, t->fragment);
	atomic_store(&t->session.other, s->con); /* from here on a cancel reaches it */
	return s->prepared && !atomic_load(&t->session.cancelled) && execute(s, ret);
}

/* The comment makes the column types a part of the statement's key. */
static void add_types(struct buf *sql, const struct xchg_reader *rows)
{
	size_t n = 0;
	const struct xchg_column *columns = xchg_reader_columns(rows, &n);
	(void)buf_adds(sql, "\n--");
	for (size_t i = 0; i < n; i++)
		(void)buf_addf(sql, " %d,%d,%d", (int)columns[i].type, (int)columns[i].precision,
		               (int)columns[i].scale);
}

/* Returns NULL unless the task's only input is one small exchange file. */
static struct xchg_reader *open_small_input(const struct duck_task *t)
{
	struct xchg_reader *rows = NULL;
	if (t->inputs.n == 1 && t->inputs.v->token && !t->statement &&
	    t->input_bytes <= LISTED_BYTES_MAX)
		(void)duck_scan_open(t->inputs.v->token, &rows, &(struct err)ERR_INIT);
	return rows;
}

/* Runs a statement in which `lent`, a SELECT of roost_lent(), replaces the task's only input. */
static bool run_on_rows(struct duck_task *t, struct buf *sql, char *lent, struct xchg_reader *rows,
                        duckdb_result *ret)
{
	struct duck_input *in = t->inputs.v;
	bool made = false;
	add_types(sql, rows);
	if (sql->overflow)
		return false;
	struct duck_statement *s = t->statement =
		acquire(t->session.duck->ready, sql->p, str_hash(buf_str(sql), 0), &made);
	if (!s)
		return false;
	const struct duck_input own = *in;
	in->select = lent;
	in->direct = false;
	s->lent.rows = rows;
	duck_lent_use(&s->lent);
	if (made)
		prepare(t->session.duck, s, sql->p);
	atomic_store(&t->session.other, s->con); /* from here on a cancel reaches it */
	const bool good = s->prepared && !atomic_load(&t->session.cancelled) && execute(s, ret);
	duck_lent_use(NULL);
	s->lent.rows = NULL;
	*in = own;
	return good;
}

bool duck_prepared_merge(struct duck_task *t, duckdb_result *ret)
{
	if (!data_get_bool(t->form, "merges", false) ||
	    !recurs(t->session.duck->ready, str_hash(str_of(t->fragment), 0)))
		return false;
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = open_small_input(t);
	if (!rows || xchg_reader_rows(rows) > DUCK_PREPARED_ROWS)
		return false;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_PREPARED_BYTES), lent = BUF_INIT(DUCK_SQL_MAX);
	size_t n = 0;
	const struct xchg_column *columns = xchg_reader_columns(rows, &n);
	(void)buf_adds(&lent, DUCK_LENT_SELECT " AS lent(");
	for (size_t i = 0; i < n; i++) {
		if (columns[i].type == XCHG_NULL || columns[i].type == XCHG_NESTED)
			return false; /* roost_lent() returns these as strings. */
		duck_ident(&lent, columns[i].name);
		(void)buf_adds(&lent, i + 1 < n ? ", " : ")");
	}
	(void)buf_adds(&sql, t->fragment);
	return run_on_rows(t, &sql, lent.p, rows, ret);
}

static bool run_listed(struct duck_task *t, const char *select, duckdb_result *ret)
{
	static char lent[] = DUCK_LENT_SELECT;
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows =
		data_get_bool(t->form, "listed", false) ? open_small_input(t) : NULL;
	if (!rows)
		return false;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_PREPARED_BYTES);
	(void)buf_addf(&sql, "SELECT __roost_rows FROM (%s\n) AS __roost_rows", select);
	return run_on_rows(t, &sql, lent, rows, ret);
}

int duck_prepared_emit(struct duck_task *t, const char *select, struct duck_emit *e,
                       struct err *err)
{
	duckdb_result result = { 0 };
	if (!run_listed(t, select, &result))
		return duck_emit(&t->session, select, e, err);
	void *arg = e->for_source ? e->for_source(e->arg) : e->arg;
	int rc = 0;
	for (duckdb_data_chunk chunk; rc == 0 && (chunk = duckdb_fetch_chunk(result));) {
		rc = e->take_vector(arg, duckdb_data_chunk_get_vector(chunk, 0),
		                    duckdb_data_chunk_get_size(chunk), err);
		duckdb_destroy_data_chunk(&chunk);
	}
	if (rc == 0 && duckdb_result_error(&result))
		rc = duck_fail(&t->session, duckdb_result_error_type(&result),
		               duckdb_result_error(&result), err);
	duckdb_destroy_result(&result);
	return rc;
}

char *duck_prepared_call(struct duck *d, const char *sql, struct str text)
{
	bool made = false;
	struct duck_statement *s =
		text.len > DUCK_PREPARED_BYTES ? NULL : acquire(d->ready, sql, 0, &made);
	duckdb_result result = { 0 };
	char *value = NULL;
	if (!s)
		return NULL;
	if (made)
		prepare(d, s, sql);
	if (s->prepared && !duckdb_bind_varchar_length(s->prepared, 1, text.p, text.len) &&
	    !duckdb_execute_prepared(s->prepared, &result))
		value = duckdb_value_varchar(&result, 0, 0);
	char *copy = value ? xstrdup(value) : NULL;
	duckdb_free(value);
	duckdb_destroy_result(&result);
	release(d->ready, s);
	return copy;
}
