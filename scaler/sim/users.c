/* Closed-loop arrivals: a user opens a dashboard, waits for all its queries, thinks, and opens the next. */
#include <math.h>

#include "lib/base/vec.h"
#include "scaler/sim/world_priv.h"

enum { PURPOSE_USERS = 1 << 20 };

struct sim_user {
	struct sim_rng rng; /* its own, so that every scaler gets the same requests */
	int64_t first;      /* the first query of its last dashboard; -1: none */
	int64_t unanswered;
};

/* One more user asks once at the start. That wakes an empty pool, so its scaler has seen a boot. The scripts follow it. */
void sim_users_begin(struct sim_world *w)
{
	const struct sim_users *of = &w->trace->users;
	w->asked = *w->trace;
	w->trace = &w->asked;
	w->users = xcalloc((size_t)(of->n + 1 + of->scripts), sizeof(*w->users));
	for (uint32_t i = 0; i <= of->n + of->scripts; i++) {
		struct sim_user *u = &w->users[i];
		sim_rng_init(&u->rng, w->seed, PURPOSE_USERS + i);
		u->first = -1;
		double at_s = (i < of->early ? 0 : (double)SIM_USERS_FROM_S) +
		              sim_rng_between(&u->rng, 0, of->ramp_s);
		sim_heap_push(w, i >= of->n ? 0 : (int64_t)(at_s * 1000), SIM_EV_ASK, i, 0);
	}
}

/* Each query of a dashboard has its own session. */
static uint64_t session_of(const struct sim_world *w, uint32_t query)
{
	const uint32_t user = w->queries[query].user;
	return (uint64_t)((user * w->asked.users.dashboard) + query - w->users[user].first);
}

void sim_users_ask(struct sim_world *w, uint32_t user)
{
	const struct sim_users *of = &w->asked.users;
	struct sim_user *u = &w->users[user];
	const int64_t previous = u->first;
	const double median_ms = 1000 * of->report_s * exp(-of->spread * of->spread / 2);
	if (w->now >= w->asked.length_ms)
		return;
	u->first = (int64_t)w->asked.n;
	u->unanswered = user > of->n ? 1 : of->dashboard;
	for (int64_t i = 0; i < u->unanswered; i++) {
		const size_t cap = w->asked.cap;
		const double ms = fmax(1, sim_rng_lognormal(&u->rng, median_ms, of->spread));
		vec_push(&w->asked, (struct sim_arrival){ w->now, (int64_t)ms, 1 });
		if (w->asked.cap != cap)
			w->queries = xreallocarray(w->queries, w->asked.cap, sizeof(*w->queries));
		w->queries[w->arrived] = (struct sim_query){ .user = user };
		think_time_ask(&w->think, session_of(w, (uint32_t)w->arrived), w->now,
		               previous < 0 ? 0 : w->now - w->queries[previous + i].end_ms,
		               previous < 0 ? 0 : w->now - w->asked.v[previous].at_ms);
		sim_queries_arrive(w);
	}
}

void sim_users_answered(struct sim_world *w, uint32_t query)
{
	const uint32_t user = w->queries[query].user;
	if (!w->users)
		return;
	think_time_answer(&w->think, session_of(w, query), w->now,
	                  w->now - w->queries[query].start_ms);
	if (user == w->asked.users.n || --w->users[user].unanswered)
		return;
	const double think_s = user > w->asked.users.n
	                               ? 0
	                               : sim_rng_exp(&w->users[user].rng, w->asked.users.think_s);
	sim_heap_push(w, w->now + (int64_t)(think_s * 1000), SIM_EV_ASK, user, 0);
}
