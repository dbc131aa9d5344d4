#include "engine/sql/jobs/upkeep.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta.h"
#include "engine/planner/query/query.h"
#include "engine/planner/query/small.h"
#include "engine/sql/query/materialized.h"
#include "engine/sql/jobs/partition_life.h"
#include "engine/sql/session/query.h"
#include "engine/sql/jobs/trash.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/mem.h"

enum { LOOK_MS = 1000, REST_MS = 10000, TIMEOUT_MS = 600 * 1000, PARTITIONS_MS = 60 * 1000 };
enum { FREED_MS = 20 * 60 * 1000 }; /* from when a table is given up until its files are gone */

struct sql_upkeep {
	struct sql_server *server;
	pthread_t thread;
	atomic_bool stop;
	int64_t applied; /* by the catalog when it was looked at last */
};

struct due { /* a table that is worth it */
	char *db, *name;
	size_t pieces;
	bool newer, takes, small;
};

/* The pieces of the fullest tablet and partition, and whether the first of them is large beside the others. */
static void count_pieces(const struct meta_tablet *t, struct due *d)
{
	for (size_t i = 0; i < t->n_rowsets; i++) {
		size_t n = 0;
		uint64_t first = 0, rest = 0;
		for (size_t k = i; k < t->n_rowsets; k++) {
			if (t->rowsets[k].partition != t->rowsets[i].partition)
				continue;
			*(n++ ? &rest : &first) += t->rowsets[k].bytes;
		}
		if (n > d->pieces) {
			d->pieces = n;
			d->newer = first > PLAN_NEWER_SHARE * rest;
		}
	}
}

static void count_objects(const struct meta_table *t, struct due *d)
{
	size_t n = 0;
	for (size_t i = 0; i < t->n_objects; i++)
		n += i == 0 || t->objects[i].version != t->objects[i - 1].version;
	if (n > d->pieces)
		*d = (struct due){ .pieces = n };
}

static size_t small_rowsets(const struct meta_tablet *t)
{
	if (t->n_rowsets < PLAN_SMALL_LEAST)
		return 0;
	autofree struct plan_piece *v = xcalloc(t->n_rowsets + 1, sizeof(*v));
	for (size_t i = 0; i < t->n_rowsets; i++)
		v[i] = (struct plan_piece){ t->rowsets[i].partition, (int64_t)t->rowsets[i].bytes,
			                    i, false };
	return plan_small(v, t->n_rowsets);
}

/* Where rows only come: the most pieces of a tablet that are worth it. */
static void count_small(const struct meta_table *t, struct due *d)
{
	bool local = t->storage == META_LOCAL;
	for (size_t i = 0; i < (local ? t->n_tablets : 1); i++) {
		size_t small = local ? small_rowsets(&t->tablets[i])
		                     : plan_small_objects(t->objects, t->n_objects);
		if (small > d->pieces)
			*d = (struct due){ .pieces = small, .newer = true, .small = true };
	}
}

static void count(const struct meta_table *t, struct due *d)
{
	if (strcmp(t->keys_type, "DUPLICATE") == 0) {
		count_small(t, d);
		return;
	}
	for (size_t i = 0; i < t->n_tablets; i++)
		count_pieces(&t->tablets[i], d);
	count_objects(t, d);
}

/* The table with the most pieces; false: none has many. */
static bool choose(struct sql_upkeep *u, struct due *ret)
{
	struct meta *m = u->server->meta;
	size_t at = 0;
	*ret = (struct due){ .pieces = SQL_UPKEEP_PIECES - 1 };
	meta_rdlock(m);
	for (const struct meta_table *t = meta_next_table(m, NULL, &at); t;
	     t = meta_next_table(m, NULL, &at)) {
		struct due d = { .pieces = ret->pieces };
		if (t->view || sql_is_materialized(t)) /* bookmarks name its pieces */
			continue;
		count(t, &d);
		if (d.pieces == ret->pieces)
			continue;
		free(ret->db);
		free(ret->name);
		*ret = d;
		ret->db = xstrdup(t->db);
		ret->name = xstrdup(t->name);
		ret->takes = d.newer && strcmp(t->keys_type, "PRIMARY") == 0;
	}
	meta_rdunlock(m);
	return ret->name != NULL;
}

static bool is_stopping(void *arg)
{
	return atomic_load(&((struct sql_upkeep *)arg)->stop);
}

static bool put_together(struct sql_upkeep *u, const struct due *d)
{
	char id[33];
	struct err err = ERR_INIT;
	uint64_t rows = 0;
	_cleanup_buf_ struct buf text = BUF_INIT((size_t)64 * 1024);
	fd_random_hex(id, 16);
	const struct sql_query_context cx = { .server = u->server,
		                              .db = d->db,
		                              .user = "root",
		                              .query_id = id,
		                              .query_timeout_ms = TIMEOUT_MS,
		                              .pending_timeout_ms = TIMEOUT_MS };
	(void)buf_adds(&text, "SELECT * FROM `");
	for (const char *c = d->name; *c; c++)
		(void)buf_addf(&text, "%s%c", *c == '`' ? "`" : "", *c);
	(void)buf_addc(&text, '`');
	const struct sql_insert insert = { .db = d->db,
		                           .table = d->name,
		                           .query = { buf_cstr(&text), text.len },
		                           .replace = true,
		                           .whole = true,
		                           .newer = d->newer,
		                           .cancelled = is_stopping,
		                           .cancelled_arg = u,
		                           .takes = d->takes,
		                           .small = d->small };
	int64_t began = clock_mono_ms();
	int rc = sql_query_insert(&cx, &insert, &rows, &err);
	if (rc < 0)
		log_info("table=%s.%s its rowsets are not put together now: %s", d->db, d->name,
		         err.msg);
	else
		log_info("table=%s.%s pieces=%zu newer=%d rows=%llu ms=%lld put together", d->db,
		         d->name, d->pieces, d->newer, (unsigned long long)rows,
		         (long long)(clock_mono_ms() - began));
	return rc == 0;
}

static void *run(void *arg)
{
	struct sql_upkeep *u = arg;
	int64_t next = clock_mono_ms() + LOOK_MS, partitions = 0, hurry = 0;
	int64_t rest = REST_MS, again = 0; /* what fails each time must not hold the processors */
	while (!atomic_load(&u->stop)) {
		clock_sleep_ms(50);
		if (clock_mono_ms() < next)
			continue;
		next = clock_mono_ms() + LOOK_MS;
		int64_t applied = meta_last_applied(u->server->meta);
		if (applied != u->applied || clock_mono_ms() >= partitions) {
			partitions = clock_mono_ms() + PARTITIONS_MS;
			sql_partition_upkeep(u->server);
		}
		if (sql_trash_upkeep(u->server, clock_mono_ms() >= hurry))
			hurry = clock_mono_ms() + FREED_MS;
		struct due d = { 0 };
		if (applied == u->applied || clock_mono_ms() < again ||
		    !meta_leads(u->server->meta))
			continue;
		if (choose(u, &d) && !put_together(u, &d)) {
			again = clock_mono_ms() + rest;
			rest = rest < TIMEOUT_MS ? 2 * rest : rest;
		} else {
			u->applied = d.name ? 0 : applied;
			rest = REST_MS;
		}
		free(d.db);
		free(d.name);
	}
	return NULL;
}

struct sql_upkeep *sql_upkeep_start(struct sql_server *server)
{
	struct sql_upkeep *u = xcalloc(1, sizeof(*u));
	u->server = server;
	if (pthread_create(&u->thread, NULL, run, u) != 0)
		abort();
	return u;
}

void sql_upkeep_stop(struct sql_upkeep *u)
{
	if (!u)
		return;
	atomic_store(&u->stop, true);
	(void)pthread_join(u->thread, NULL);
	free(u);
}
