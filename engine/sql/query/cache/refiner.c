#include "engine/sql/query/cache/refiner.h"

#include <pthread.h>

#include "engine/common/background/pool.h"
#include "engine/scheduler/cache/cache.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/background.h"
#include "engine/sql/session/session_priv.h"

#define PEER "query cache"

enum { JOBS_MAX = 64 };

struct job {
	struct sql_session *session;
	struct buf sql;
	char family[CACHE_DIGEST_LEN + 1];
};

struct sql_refiner {
	struct sql_sink sink; /* first, for is_stopping() */
	struct background_group group;
	pthread_mutex_t lock;
	struct job jobs[JOBS_MAX]; /* a ring; the first may be running */
	size_t first, end;
};

static bool is_stopping(struct sql_sink *sink)
{
	return ((struct sql_refiner *)sink)->group.stop;
}

static void refine(struct sql_refiner *r, const struct job *j)
{
	struct err err = ERR_INIT;
	struct sql_query_context cx = sql_session_context(j->session);
	cx.rewrites = sql_session_rewrites(j->session);
	cx.cache.defers = false;
	cx.cache.scan_rows = 0;                 /* it has been found worth its entries */
	cache_see(cx.server->cache, j->family); /* so they are by partition */
	int rc = sql_session_check_user(j->session, &err);
	if (rc == 0)
		rc = sql_query_run(&cx, buf_str(&j->sql), SQL_QUERY_DISCARD, &r->sink, &err);
	if (rc < 0)
		cache_stop_deferring(cx.server->cache, j->family);
	sql_audit_work(
		cx.server,
		&(struct sql_audit_work){ cx.user, PEER, cx.db, cx.query_id, 0, rc, j->session },
		"%.*s", (int)j->sql.len, j->sql.p);
}

static void run_first(void *arg)
{
	struct sql_refiner *r = arg;
	struct job *j = &r->jobs[r->first % JOBS_MAX];
	if (!r->group.stop)
		refine(r, j);
	sql_session_free(j->session);
	buf_free(&j->sql);
	pthread_mutex_lock(&r->lock);
	if (++r->first < r->end)
		background_run(&r->group, run_first, r);
	pthread_mutex_unlock(&r->lock);
}

void sql_refiner_offer(const struct sql_query_context *cx, struct str sql, const char *family)
{
	struct sql_refiner *r = cx->server->refiner;
	pthread_mutex_lock(&r->lock);
	bool wanted = r->end - r->first < JOBS_MAX;
	for (size_t i = r->first; wanted && i < r->end; i++)
		wanted = strcmp(r->jobs[i % JOBS_MAX].family, family) != 0;
	if (wanted) {
		struct job *j = &r->jobs[r->end++ % JOBS_MAX];
		j->session = sql_background_copy(cx->session, PEER);
		j->sql = (struct buf)BUF_INIT(sql.len + 1);
		(void)buf_add(&j->sql, sql.p, sql.len);
		memcpy(j->family, family, sizeof(j->family));
		if (r->end - r->first == 1)
			background_run(&r->group, run_first, r);
	}
	pthread_mutex_unlock(&r->lock);
}

struct sql_refiner *sql_refiner_start(void)
{
	struct sql_refiner *r = xcalloc(1, sizeof(*r));
	r->sink.cancelled = is_stopping;
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void sql_refiner_stop(struct sql_refiner *r)
{
	if (!r)
		return;
	background_stop(&r->group);
	free(r);
}
