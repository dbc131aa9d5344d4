#include "engine/scheduler/admit/demand.h"

#include "engine/common/sqlerr.h"
#include "engine/scheduler/admit/admit_priv.h"
#include "lib/base/fd.h"

enum { RECHECK_MS = 100, ID_BYTES = 16 };

struct waiter {
	const struct admit *admit;
	const struct admit_demand *demand;
};

static bool is_cancelled(const struct waiter *w)
{
	return (w->admit && w->admit->demand_ended) ||
	       (w->demand->cancelled && w->demand->cancelled(w->demand->arg));
}

static bool leaves_queue(void *arg)
{
	const struct waiter *w = arg;
	return is_cancelled(w) || w->demand->ready(w->demand->arg);
}

int admit_await_worker(struct admit *a, const struct admit_demand *d, struct err *err)
{
	struct waiter own = { a, d };
	bool refused = false;
	for (bool first = true; !d->ready(d->arg); first = false) {
		if (is_cancelled(&own))
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		if (!a || refused || deadline_passed(d->by))
			return err_set(err, SQL_ERR(5905),
			               "No alive backend or compute node in warehouse %s.",
			               d->warehouse ? "of this session" : "default_warehouse");
		if (!first) /* the leader can know of a node before this FE does */
			clock_sleep_ms(RECHECK_MS);
		char id[2 * ID_BYTES + 1];
		fd_random_hex(id, ID_BYTES);
		const struct admit_request rq = { .query_id = id,
			                          .user = d->user,
			                          .sql = d->what,
			                          .slots_cn = 1,
			                          .limits = { .warehouse = d->warehouse,
			                                      .unqueued = 1 },
			                          .by = d->by,
			                          .cancelled = leaves_queue,
			                          .arg = &own };
		struct admit_ticket *ticket = NULL;
		int rc = admit_enter(a, &rq, &ticket, &(struct err)ERR_INIT);
		admit_leave(ticket);
		refused = rc < 0 && rc != SQL_ERR(1317);
	}
	if (!d->warehouse)
		admit_keep_worker(a, ADMIT_KEEP_MS);
	return 0;
}

void admit_end_demand(struct admit *a)
{
	if (a)
		a->demand_ended = true;
}

void admit_keep_worker(struct admit *a, int64_t ms)
{
	if (!a)
		return;
	int64_t until = clock_mono_ms() + ms;
	pthread_mutex_lock(&a->lock);
	if (until > a->keep_worker_ms)
		a->keep_worker_ms = until;
	pthread_mutex_unlock(&a->lock);
}
