/* StarRocks does not report why a query waits, so this file compares its concurrency limits with the running queries. */
#include <sys/param.h>

#include "lib/mysql/cells.h"
#include "scaler/source/starrocks.h"

enum { GROUPS_MAX = 1000 };

/* A reading can fall between the end of some queries and the start of the next ones. */
static bool is_reached(int64_t limit, int64_t running)
{
	return limit > 0 && running + MAX(1, limit / 4) >= limit;
}

/* Counts the queries in that state and group, or in all groups if `group` is NULL. */
static int64_t count(const struct mysqlc_result *queries, const char *state, const char *group)
{
	int64_t n = 0;
	for (size_t i = 0; i < queries->n_rows; i++)
		n += str_caseeqs(str_of(mysqlc_cell(queries, i, "State")), state) &&
		     (!group || str_eqs(str_of(mysqlc_cell(queries, i, "ResourceGroupId")), group));
	return n;
}

static int64_t held_by_groups(const struct mysqlc_result *queries,
                              const struct mysqlc_result *groups)
{
	int64_t held = 0;
	const char *last = NULL; /* A group has a row for each classifier. */
	for (size_t i = 0; i < groups->n_rows && i < GROUPS_MAX; i++) {
		const char *id = mysqlc_cell(groups, i, "id");
		int64_t limit = 0;
		if (!id || (last && str_eqs(str_of(id), last)))
			continue;
		last = id;
		if (str_to_i64(str_of(mysqlc_cell(groups, i, "concurrency_limit")), &limit) == 0 &&
		    limit > 0 && is_reached(limit, count(queries, "RUNNING", id)))
			held += count(queries, "PENDING", id);
	}
	return held;
}

void source_starrocks_hold_back(const struct mysqlc_result *queries, int64_t limit,
                                const struct mysqlc_result *groups, struct source_snapshot *s)
{
	if (s->pending <= 0)
		return;
	const int64_t listed = count(queries, "PENDING", NULL);
	int64_t held = held_by_groups(queries, groups);
	/* Queries that only the later metric counts wait for the same reason as all the listed ones. */
	if (is_reached(limit, count(queries, "RUNNING", NULL)) || (held > 0 && held >= listed))
		held = s->pending;
	held = MIN(held, s->pending);
	const double slots_each = (double)s->slots_asked / (double)(s->pending + s->running);
	s->held.pending = held;
	s->held.slots = (int64_t)(slots_each * (double)held);
	s->held.oldest_wait_s = held ? s->oldest_wait_s : 0;
	s->slots_asked -= s->held.slots;
	s->pending -= held;
	if (!s->pending)
		s->oldest_wait_s = 0;
}
