#include "engine/sql/admin/continuous.h"

#include <errno.h>

#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/backup/points.h"
#include "engine/sql/admin/copier.h"
#include "engine/sql/admin/repository.h"
#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "lib/data/json.h"

enum { TICK_MS = 100, ROUND_MS = 86400 * 1000, WORKER_MS = 300 * 1000, EXPORT_SHARE = 10 };

static _Atomic int64_t current_at_ms;

struct loop {
	struct sql_continuous *all;
	json_t *repository;
	char *target; /* see target_of() */
	int64_t began_ms;
};

struct sql_continuous {
	struct sql_server *server;
	struct background_group group;
	atomic_bool damaged;
	struct loop writing, expiring;
	struct backup_writer writer;
};

/* Identifies the term, lineage and repository; work starts over when it changes. Empty: there is nothing to do. */
static char *target_of(struct meta *m, const json_t *repository)
{
	if (!repository || !meta_leads(m))
		return xstrdup("");
	autofree char *lineage = meta_lineage(m);
	return xasprintf("%llu %s %lld", (unsigned long long)meta_term(m), lineage,
	                 (long long)data_get_int(repository, "id", 0));
}

static bool should_stop(void *arg)
{
	const struct loop *l = arg;
	_cleanup_json_ json_t *repository = sql_repository_continuous(l->all->server->meta);
	autofree char *target = target_of(l->all->server->meta, repository);
	return l->all->group.stop || strcmp(target, l->target) != 0;
}

/* Returns whether the target has changed. */
static bool refresh(struct loop *l)
{
	autofree char *before = l->target;
	json_decref(l->repository);
	l->repository = sql_repository_continuous(l->all->server->meta);
	l->target = target_of(l->all->server->meta, l->repository);
	return !str_eqs(str_of(before), l->target);
}

static int run_round(struct loop *l, struct err *err)
{
	struct sql_continuous *c = l->all;
	_cleanup_(sql_repository_clear) struct sql_repository r = { 0 };
	struct sql_copier copier = { .server = c->server,
		                     .user = "root",
		                     .what = "continuous backup",
		                     .by = deadline_in(ROUND_MS),
		                     .pending_ms = WORKER_MS,
		                     .should_stop = should_stop,
		                     .arg = l };
	l->began_ms = clock_mono_ms();
	if (sql_repository_locate(c->server, l->repository, &r, err) < 0)
		return err->code;
	r.place.stop = &c->group.stop;
	const struct backup_job job = sql_copier_job(&copier, r.place, copier.what);
	return l == &c->writing ? backup_write_point(&job, &c->writer, err)
	                        : backup_expire_points(&job, err);
}

/* In the catalog, for SHOW REPOSITORIES on any FE and for the next leader; only when failures begin or end. */
static void report(const struct loop *l, const struct err *failure)
{
	const char *error = failure ? failure->msg : "";
	background_report(BACKGROUND_CONTINUOUS_BACKUP, failure, "%s",
	                  data_text(l->repository, "name"));
	if (!*error != !*data_text(l->repository, "is.continuous.error"))
		(void)meta_submit(l->all->server->meta, META_REDEFINE,
		                  json_pack("{s:s, s:s, s:I, s:{s:I, s:{s:o}}}", "kind",
		                            META_REPOSITORY, "name",
		                            data_text(l->repository, "name"), "id",
		                            (json_int_t)data_get_int(l->repository, "id", 0), "is",
		                            "current_at", (json_int_t)current_at_ms, "continuous",
		                            "error", data_json_string(error, "?")),
		                  NULL, &(struct err)ERR_INIT);
}

/* A new leader may be unable to read that time from the repository. */
static int64_t last_current(const json_t *repository)
{
	int64_t now = clock_real_ms();
	return *data_text(repository, "is.continuous.error")
	               ? data_get_int(repository, "is.current_at", now)
	               : now;
}

static int64_t write_point(void *arg)
{
	struct loop *l = arg;
	struct backup_writer *w = &l->all->writer;
	struct err err = ERR_INIT;
	int64_t passed = clock_mono_ms() - l->began_ms;
	if (refresh(l)) {
		backup_writer_release(w);
		current_at_ms = *l->target ? last_current(l->repository) : 0;
		passed = INT64_MAX;
	}
	/* The export holds the catalog's read lock, so it gets a bounded share of the time. */
	if (!*l->target || passed < EXPORT_SHARE * w->export_ms ||
	    passed < 1000 * data_get_int(l->repository, "is.continuous.interval_s", 0))
		return TICK_MS;
	w->retention_s = data_get_int(l->repository, "is.continuous.retention_s", INT32_MAX);
	w->recheck |= atomic_exchange(&l->all->damaged, false);
	int rc = run_round(l, &err);
	if (w->until)
		current_at_ms = w->until;
	if (!should_stop(l))
		report(l, rc < 0 ? &err : NULL);
	return TICK_MS;
}

static int64_t expire_points(void *arg)
{
	struct loop *l = arg;
	struct err err = ERR_INIT;
	bool changed = refresh(l);
	int64_t period = backup_full_period_ms(
		data_get_int(l->repository, "is.continuous.retention_s", INT32_MAX));
	if (!*l->target || (!changed && clock_mono_ms() - l->began_ms < period))
		return TICK_MS;
	int rc = run_round(l, &err);
	if (rc > 0) {
		l->all->damaged = true;
		(void)err_set(&err, -EAGAIN,
		              "The newest recovery point is incomplete, and is written again");
	}
	if (!should_stop(l))
		background_report(BACKGROUND_CONTINUOUS_BACKUP, rc ? &err : NULL, "%s: expiry",
		                  data_text(l->repository, "name"));
	return TICK_MS;
}

struct sql_continuous *sql_continuous_start(struct sql_server *server)
{
	struct sql_continuous *c = xcalloc(1, sizeof(*c));
	c->server = server;
	c->writing.all = c->expiring.all = c;
	background_timer(&c->group, 0, write_point, &c->writing);
	background_timer(&c->group, 0, expire_points, &c->expiring);
	return c;
}

static void release(struct loop *l)
{
	json_decref(l->repository);
	free(l->target);
}

void sql_continuous_stop(struct sql_continuous *c)
{
	if (!c)
		return;
	background_stop(&c->group);
	backup_writer_release(&c->writer);
	release(&c->writing);
	release(&c->expiring);
	free(c);
}

int64_t sql_continuous_age_ms(void)
{
	int64_t at = current_at_ms;
	return at ? clock_real_ms() - at : 0;
}
