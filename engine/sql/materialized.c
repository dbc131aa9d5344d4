#include "engine/sql/materialized.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "engine/lake/lake.h"
#include "engine/meta/external.h"
#include "engine/meta/frontends.h"
#include "engine/meta/meta.h"
#include "engine/sql/may.h"
#include "engine/sql/query.h"
#include "engine/sql/run.h"
#include "engine/sql/show.h"
#include "engine/sql/task_runs.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

#define QUERY "roost\\.mv_query"
#define REFRESH "roost\\.mv_refresh"
#define READS "roost\\.mv_reads"
#define IN_DB "roost\\.mv_db"

enum { LOOK_MS = 1000, AGAIN_MS = 10 * 1000, TIMEOUT_MS = 3600 * 1000, TRIES = 3 };

/* == in the catalog ========================================================================================== */
bool sql_is_materialized(const struct meta_table *t)
{
	return json_object_get(t->properties, META_MATERIALIZED) != NULL;
}

void sql_materialized_describe(const struct sql_create_table *c, const char *db,
                               const json_t *reads, json_t *properties)
{
	_cleanup_buf_ struct buf names = BUF_INIT(SQL_TEXT_MAX);
	size_t i;
	json_t *name;
	json_array_foreach((json_t *)(uintptr_t)reads, i, name)(void)
		buf_addf(&names, "%s%s", i ? "\n" : "", json_string_value(name));
	json_object_set_new(properties, META_MATERIALIZED, json_stringn(c->query.p, c->query.len));
	json_object_set_new(properties, "roost.mv_refresh", json_string(c->refresh));
	json_object_set_new(properties, "roost.mv_reads", json_string(buf_cstr(&names)));
	json_object_set_new(properties, "roost.mv_db", json_string(db));
}

int sql_check_materialized(struct sql_server *server, const char *db, const char *name, bool wanted,
                           struct err *err)
{
	meta_rdlock(server->meta);
	const struct meta_table *t =
		meta_has_db(server->meta, db) ? meta_table(server->meta, db, name) : NULL;
	bool is = t && sql_is_materialized(t), there = t != NULL;
	meta_rdunlock(server->meta);
	if (!there || is == wanted)
		return 0;
	return err_set(
		err, SQL_ERR(1064),
		wanted ? "'%s.%s' is no materialized view"
		       : "'%s.%s' is a materialized view: REFRESH changes its rows, and DROP "
			 "MATERIALIZED VIEW drops it",
		db, name);
}

void sql_materialized_ddl(struct buf *b, const struct meta_table *t)
{
	const char *when = data_get_str(t->properties, REFRESH);
	(void)buf_addf(b, "CREATE MATERIALIZED VIEW `%s` (", t->name);
	for (size_t i = 0; i < t->n_columns; i++)
		(void)buf_addf(b, "%s`%s`", i ? ", " : "", t->columns[i].name);
	(void)buf_adds(b, ")");
	if (t->comment && *t->comment) {
		(void)buf_adds(b, "\nCOMMENT ");
		sql_add_quoted(b, t->comment);
	}
	if (t->n_distribution)
		(void)buf_adds(b, "\nDISTRIBUTED BY HASH(");
	for (size_t i = 0; i < t->n_distribution; i++)
		(void)buf_addf(b, "%s`%s`", i ? ", " : "", t->distribution[i]);
	(void)buf_addf(b, "%s BUCKETS %d", t->n_distribution ? ")" : "\nDISTRIBUTED BY RANDOM",
	               t->buckets);
	if (strncmp(when, "EVERY ", 6) == 0)
		(void)buf_addf(b, "\nREFRESH ASYNC EVERY(INTERVAL %s SECOND)", when + 6);
	else
		(void)buf_addf(b, "\nREFRESH %s", when);
	(void)buf_addf(b, "\nPROPERTIES (\n\"replication_num\" = \"%d\"\n)\nAS %s;",
	               t->replication_num, data_get_str(t->properties, QUERY));
}

/* Which tables it reads, as they are now: ids and versions. Under meta's lock. */
static char *state_of(struct meta *m, const struct meta_table *view)
{
	struct str rest = str_of(data_get_str(view->properties, READS)), name;
	_cleanup_buf_ struct buf state = BUF_INIT(SQL_TEXT_MAX);
	while (rest.len && str_split(&rest, '\n', &name)) {
		const char *dot = memchr(name.p, '.', name.len);
		if (!dot)
			continue;
		autofree char *db = xstrndup(name.p, (size_t)(dot - name.p));
		autofree char *table = xstrndup(dot + 1, name.len - (size_t)(dot - name.p) - 1);
		if (meta_is_external(db)) { /* nobody tells of its changes: time stands for them */
			bool timed = str_starts(str_of(data_get_str(view->properties, REFRESH)),
			                        "EVERY ");
			(void)buf_addf(
				&state, "%lld ",
				(long long)(clock_mono_ms() / 1000 / (timed ? 1 : LAKE_FRESH_S)));
			continue;
		}
		const struct meta_table *t = meta_has_db(m, db) ? meta_table(m, db, table) : NULL;
		if (!t)
			return NULL;
		(void)buf_addf(&state, "%lld:%lld ", (long long)t->id, (long long)t->version);
	}
	return buf_take(&state);
}

int sql_show_materialized_views(struct sql_session *s, const struct sql_show *q,
                                struct sql_rows *rows, struct err *err)
{
	struct meta *m = s->server->meta;
	const char *db = NULL;
	size_t at = 0;
	int rc = sql_session_resolve(s, q->db, &db, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows, "id,database_name,name,refresh_type,is_active,rows,text");
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, db, &at); t;
	     t = sql_next_table(s, db, &at)) {
		if (!sql_is_materialized(t))
			continue;
		autofree char *state = state_of(m, t);
		_cleanup_buf_ struct buf ddl = BUF_INIT(SQL_TEXT_MAX);
		sql_materialized_ddl(&ddl, t);
		sql_rows_addf(rows, "%lld", (long long)t->id);
		sql_rows_add(rows, t->db);
		sql_rows_add(rows, t->name);
		sql_rows_add(rows, strcmp(data_get_str(t->properties, REFRESH), "MANUAL") == 0
		                           ? "MANUAL"
		                           : "ASYNC");
		sql_rows_add(rows, state ? "true" : "false");
		sql_rows_addf(rows, "%llu", (unsigned long long)t->rows);
		sql_rows_add(rows, buf_cstr(&ddl));
	}
	meta_rdunlock(m);
	return 0;
}

/* == a refresh =============================================================================================== */
struct view { /* as it was in the catalog */
	int64_t id;
	char *db, *name, *in_db, *query, *state;
};

static void view_clear(struct view *v)
{
	free(v->db);
	free(v->name);
	free(v->in_db);
	free(v->query);
	free(v->state);
	*v = (struct view){ 0 };
}

/* Under meta's lock. */
static struct view view_of(struct meta *m, const struct meta_table *t)
{
	return (struct view){ .id = t->id,
		              .db = xstrdup(t->db),
		              .name = xstrdup(t->name),
		              .in_db = xstrdup(data_get_str(t->properties, IN_DB)),
		              .query = xstrdup(data_get_str(t->properties, QUERY)),
		              .state = state_of(m, t) };
}

static int fill(struct sql_server *server, const struct view *v, bool (*cancelled)(void *arg),
                void *arg, struct err *err)
{
	char id[33];
	uint64_t rows = 0;
	const struct sql_query_context cx = {
		.server = server,
		.db = v->in_db,
		.group = META_MV_GROUP,
		.cached = true, /* so that an aggregate reads what is new alone */
		.cache = { server->cache, .least_rows = SQL_CACHE_LEAST_ROWS,
		           .entry_rows = SQL_CACHE_ENTRY_ROWS,
		           .entry_bytes = SQL_CACHE_ENTRY_BYTES },
		.user = "root",
		.query_id = id,
		.query_timeout_ms = TIMEOUT_MS,
		.pending_timeout_ms = TIMEOUT_MS
	};
	const struct sql_insert insert = { .db = v->db,
		                           .table = v->name,
		                           .query = str_of(v->query),
		                           .replace = true,
		                           .cancelled = cancelled,
		                           .cancelled_arg = arg };
	int64_t began = clock_mono_ms();
	int rc = 0;
	for (int i = 0; i < TRIES; i++) {
		fd_random_hex(id, 16);
		uint64_t run = sql_task_run_begin(server->task_runs, id, v->id);
		rc = sql_query_insert(&cx, &insert, &rows, err);
		sql_task_run_end(server->task_runs, run, rows, rc < 0 ? err : NULL);
		if (rc != SQL_ERR(1213)) /* two refreshes at once */
			break;
	}
	log_info("view=%s.%s rows=%llu ms=%lld refreshed%s%s", v->db, v->name,
	         (unsigned long long)rows, (long long)(clock_mono_ms() - began),
	         rc < 0 ? " not: " : "", rc < 0 ? err->msg : "");
	return rc;
}

int sql_materialized_refresh(struct sql_server *server, const char *db, const char *name,
                             struct err *err)
{
	__attribute__((cleanup(view_clear))) struct view v = { 0 };
	meta_rdlock(server->meta);
	const struct meta_table *t =
		meta_has_db(server->meta, db) ? meta_table(server->meta, db, name) : NULL;
	if (t && sql_is_materialized(t))
		v = view_of(server->meta, t);
	meta_rdunlock(server->meta);
	if (!v.name)
		return err_set(err, SQL_ERR(1064), "Can not find materialized view '%s.%s'", db,
		               name);
	return fill(server, &v, NULL, NULL, err);
}

int sql_run_refresh(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	const char *db = NULL;
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc == 0)
		rc = sql_materialized_refresh(s->server, db, st->name, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

/* == the refresher =========================================================================================== */
struct last {        /* refresh of a view */
	char *state; /* of its tables; NULL: it failed */
	int64_t at_ms;
};

struct sql_refresher {
	struct sql_server *server;
	pthread_t thread;
	atomic_bool stop;
	struct map *views; /* by "id" */
};

static void last_free(void *p)
{
	struct last *l = p;
	free(l->state);
	free(l);
}

static bool is_stopping(void *arg)
{
	return atomic_load(&((struct sql_refresher *)arg)->stop);
}

/* Whether time has come for it, its tables aside. */
static bool is_time(const struct meta_table *t, const struct last *l)
{
	const char *when = data_get_str(t->properties, REFRESH);
	if (!when || strcmp(when, "MANUAL") == 0)
		return false;
	int64_t every = 0;
	if (strncmp(when, "EVERY ", 6) == 0)
		(void)str_to_i64(str_of(when + 6), &every);
	int64_t wait = l && !l->state ? AGAIN_MS : every * 1000;
	return !l || clock_mono_ms() - l->at_ms >= wait;
}

/* The first view that is older than its tables. False: none is. */
static bool choose(struct sql_refresher *r, struct view *ret)
{
	struct meta *m = r->server->meta;
	size_t at = 0;
	bool found = false;
	meta_rdlock(m);
	for (const struct meta_table *t = meta_next_table(m, NULL, &at); t && !found;
	     t = meta_next_table(m, NULL, &at)) {
		if (!sql_is_materialized(t))
			continue;
		autofree char *key = xasprintf("%lld", (long long)t->id);
		const struct last *l = map_get(r->views, key);
		if (!is_time(t, l))
			continue;
		autofree char *state = state_of(m, t);
		if (!state || (l && l->state && strcmp(l->state, state) == 0))
			continue;
		*ret = view_of(m, t);
		found = true;
	}
	meta_rdunlock(m);
	return found;
}

static void *run(void *arg)
{
	struct sql_refresher *r = arg;
	int64_t next = clock_mono_ms() + LOOK_MS;
	while (!atomic_load(&r->stop)) {
		__attribute__((cleanup(view_clear))) struct view v = { 0 };
		struct err err = ERR_INIT;
		clock_sleep_ms(50);
		if (clock_mono_ms() < next)
			continue;
		next = clock_mono_ms() + LOOK_MS;
		if (!meta_leads(r->server->meta) || !choose(r, &v))
			continue;
		autofree char *key = xasprintf("%lld", (long long)v.id);
		struct last *l = xcalloc(1, sizeof(*l));
		int rc = fill(r->server, &v, is_stopping, r, &err);
		*l = (struct last){ rc < 0 ? NULL : TAKE_PTR(v.state), clock_mono_ms() };
		map_put(r->views, key, l);
		next = 0; /* another may wait */
	}
	return NULL;
}

struct sql_refresher *sql_refresher_start(struct sql_server *server)
{
	struct sql_refresher *r = xcalloc(1, sizeof(*r));
	r->server = server;
	r->views = map_new(last_free);
	if (pthread_create(&r->thread, NULL, run, r) != 0)
		abort();
	return r;
}

void sql_refresher_stop(struct sql_refresher *r)
{
	if (!r)
		return;
	atomic_store(&r->stop, true);
	(void)pthread_join(r->thread, NULL);
	map_free(r->views);
	free(r);
}
