#include "engine/sql/jobs/lake_upkeep.h"

#include <sys/param.h>

#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/sql/jobs/lake_compaction.h"
#include "engine/sql/query/external/lake_written.h"
#include "engine/sql/session/audit.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum {
	TICK_MS = 500,
	WATCH_MS = 100,
	SETTLE_MS = 3000, /* More writes may follow the first. */
	POLL_MS = 60 * 1000,
	REST_MS =
		10 * 60 * 1000, /* A rewritten file stays in storage until its snapshots expire. */
	EXPIRY_MS = 60 * 60 * 1000,
	PENDING_MS = 1000,
	BATCH_BYTES = 512 << 20, /* An interrupted compaction loses only its last batch. */
};

struct table {
	char *db, *name;
	/* These times are on the monotonic clock. No write starts a compaction before rests_ms. */
	int64_t compact_ms, rests_ms, expire_ms;
};

struct sql_lake_upkeep {
	struct sql_server *server;
	struct background_group group;
	VEC(struct table) tables;
	size_t turn;
	atomic_bool compacts, yields;
};

static bool has_idle_nodes(const struct sql_lake_upkeep *u)
{
	struct admit_load load;
	admit_get_load_of(u->server->admit, 0, NULL, &load);
	return load.slots_cn && !load.pending && !load.running_slots_cn;
}

static int64_t watch_queue(void *upkeep)
{
	struct sql_lake_upkeep *u = upkeep;
	struct admit_load load;
	if (!u->compacts)
		return TICK_MS;
	admit_get_load_of(u->server->admit, 0, NULL, &load);
	if (load.pending || !load.slots_cn)
		u->yields = true;
	return WATCH_MS;
}

static bool is_stopping(void *upkeep)
{
	return ((const struct sql_lake_upkeep *)upkeep)->group.stop;
}

static bool should_yield(void *upkeep)
{
	return is_stopping(upkeep) || ((const struct sql_lake_upkeep *)upkeep)->yields;
}

/* Runs that found nothing to do are not audited. */
static void report(const struct sql_lake_upkeep *u, const struct table *t, const char *work,
                   uint64_t count, const struct err *failure)
{
	autofree char *db = meta_shown(xstrdup(t->db));
	if (is_stopping((void *)u))
		return;
	background_report(BACKGROUND_COMPACTION, failure, "%s.%s: %s", db, t->name, work);
	if (count)
		sql_audit_work(u->server,
		               &(struct sql_audit_work){
				       .user = "root", .peer = "", .db = t->db, .rows = count },
		               "ALTER TABLE %s.%s EXECUTE %s()", db, t->name, work);
}

static void compact(struct sql_lake_upkeep *u, struct table *t, struct sql_external *x)
{
	char id[SQL_QUERY_ID];
	fd_random_hex(id, SQL_QUERY_ID / 2);
	const struct sql_query_context cx = { .server = u->server,
		                              .user = "root",
		                              .query_id = id,
		                              .pending_timeout_ms = PENDING_MS };
	const struct sql_lake_compaction asked = { .options = { .batch_bytes = BATCH_BYTES,
		                                                .is_background = true },
		                                   .cancelled = should_yield,
		                                   .cancelled_arg = u };
	struct lake_compaction_totals totals = { 0 };
	u->yields = false;
	u->compacts = true;
	const int rc = sql_lake_compact(&cx, x, &asked, &totals, x->m.err);
	u->compacts = false;
	const bool failed = rc < 0 && !u->yields;
	if (failed || (rc == 0 && totals.rewritten))
		t->compact_ms = t->rests_ms = clock_mono_ms() + REST_MS;
	report(u, t, "rewrite_data_files", (uint64_t)totals.rewritten, failed ? x->m.err : NULL);
}

static void expire(const struct sql_lake_upkeep *u, const struct table *t, struct sql_external *x)
{
	struct lake_expiry e = { .keeps_time_travel = true };
	const int rc = lake_expire(x->table, &e);
	if (rc < 0)
		(void)sql_external_result(x, rc);
	report(u, t, "expire_snapshots", e.snapshots, rc != 0 ? x->m.err : NULL);
}

/* Unlike sql_external_reopen(), this keeps the cached plans and results of an unchanged table. */
static int open_table(struct sql_lake_upkeep *u, struct sql_external *x)
{
	struct lake_name name = sql_external_name(x);
	name.began_us = clock_mono_us();
	x->m.wait.should_stop = is_stopping;
	x->m.wait.arg = u;
	return sql_external_result(x, lake_open(u->server->lake, &x->m, &name, &x->table));
}

/* Runs one compaction or expiry that is due. Returns whether the table still needs maintenance. */
static bool visit(struct sql_lake_upkeep *u, struct table *t, bool compacts)
{
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	_cleanup_json_ json_t *catalog =
		meta_definition(u->server->meta, META_CATALOG, meta_catalog_name(t->db));
	struct err err = ERR_INIT;
	*(compacts ? &t->compact_ms : &t->expire_ms) =
		clock_mono_ms() + (compacts ? POLL_MS : EXPIRY_MS);
	int rc = sql_external_visit(u->server, t->db, t->name, &x, &err);
	if (rc == 0)
		rc = open_table(u, x);
	if (!catalog || rc == SQL_ERR(1146) || (rc == 0 && !lake_is_maintained(x->table)))
		return false;
	if (rc < 0)
		report(u, t, compacts ? "rewrite_data_files" : "expire_snapshots", 0, &err);
	else if (compacts)
		compact(u, t, x);
	else
		expire(u, t, x);
	return true;
}

static void note_write(struct sql_lake_upkeep *u, const json_t *written)
{
	const int64_t soon = clock_mono_ms() + SETTLE_MS;
	for (struct table *t = u->tables.v; t && t < u->tables.v + u->tables.n; t++) {
		if (!data_is(written, "db", t->db) || !data_is(written, "name", t->name))
			continue;
		t->compact_ms = MAX(MIN(t->compact_ms, soon), t->rests_ms);
		return;
	}
	vec_push(&u->tables, (struct table){ xstrdup(data_text(written, "db")),
	                                     xstrdup(data_text(written, "name")),
	                                     .compact_ms = soon, .expire_ms = soon });
}

static void remove_table(struct sql_lake_upkeep *u, struct table *t)
{
	free(t->db);
	free(t->name);
	*t = u->tables.v[--u->tables.n];
}

/* Tables take turns, one at a time. */
static int64_t tick(void *upkeep)
{
	struct sql_lake_upkeep *u = upkeep;
	_cleanup_json_ json_t *written = sql_lake_take_written();
	DATA_EACH(one, written)
		note_write(u, one);
	const bool idle = u->tables.n && has_idle_nodes(u);
	for (size_t left = u->tables.n; left; left--) {
		struct table *t = &u->tables.v[u->turn++ % u->tables.n];
		const bool compacts = idle && clock_mono_ms() >= t->compact_ms;
		if (!compacts && clock_mono_ms() < t->expire_ms)
			continue;
		if (!visit(u, t, compacts))
			remove_table(u, t);
		return 0;
	}
	return TICK_MS;
}

struct sql_lake_upkeep *sql_lake_upkeep_start(struct sql_server *server)
{
	struct sql_lake_upkeep *u = xcalloc(1, sizeof(*u));
	u->server = server;
	background_timer(&u->group, TICK_MS, tick, u);
	background_timer(&u->group, TICK_MS, watch_queue, u);
	return u;
}

void sql_lake_upkeep_stop(struct sql_lake_upkeep *u)
{
	background_stop(&u->group);
	while (u->tables.n)
		remove_table(u, u->tables.v);
	vec_free(&u->tables);
	free(u);
}
