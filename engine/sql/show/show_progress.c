/* SHOW QUERY PROGRESS: the queue position, finished tasks and scanned rows of each connection's query. */
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/profile/profile.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/show.h"

enum { CONNECTIONS_MAX = 65536 };

static void add_fraction(struct sql_rows *rows, size_t part, size_t whole)
{
	if (whole) {
		sql_rows_addf(rows, "%zu", part);
		sql_rows_addf(rows, "%zu", whole);
	} else {
		sql_rows_add(rows, NULL);
		sql_rows_add(rows, NULL);
	}
}

/* In order of arrival within the warehouse. Fair scheduling may admit queries in another order. */
static void add_position(struct sql_rows *rows, const char *id, const struct admit_query *queue,
                         size_t n)
{
	size_t at = 0, position = 0, length = 0;
	while (at < n && !(queue[at].pending && strcmp(queue[at].query_id, id) == 0))
		at++;
	for (size_t i = 0; at < n && i < n; i++) {
		length += queue[i].pending && queue[i].warehouse == queue[at].warehouse;
		position = i == at ? length : position;
	}
	add_fraction(rows, position, length);
}

int sql_show_query_progress(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err)
{
	(void)q, (void)err;
	sql_rows_init(rows, "ConnectionId:l,QueryId,State,QueuePosition:l,QueueLength:l,TasksDone:"
	                    "l,Tasks:l,RowsScanned:l,RowsToScan:l");
	if (!s->server->connections)
		return 0;
	autofree struct sql_connection *all = xcalloc(CONNECTIONS_MAX, sizeof(*all));
	size_t n = sql_connections_list(s->server->connections, all, CONNECTIONS_MAX);
	autofree struct profile_row *live = xcalloc(ADMIT_PENDING_MAX, sizeof(*live));
	autofree struct admit_query *queue = xcalloc(ADMIT_PENDING_MAX, sizeof(*queue));
	size_t n_live = profile_list(s->server->profiles, PROFILE_LIVE, live, ADMIT_PENDING_MAX);
	size_t n_queue = admit_queries(s->server->admit, queue, ADMIT_PENDING_MAX);
	bool others = sql_is_operator(s);
	for (const struct sql_connection *c = all; c < all + n; c++) {
		if (!c->running || (!others && strcmp(c->user, s->user) != 0))
			continue;
		for (const struct profile_row *p = live; p < live + n_live; p++) {
			if (strcmp(p->query_id, c->query_id) != 0)
				continue;
			sql_rows_addf(rows, "%u", c->id);
			sql_rows_add(rows, p->query_id);
			sql_rows_add(rows, p->state);
			add_position(rows, p->query_id, queue, n_queue);
			add_fraction(rows, p->done, p->tasks);
			add_fraction(rows, (size_t)p->scanned, (size_t)p->to_scan);
		}
	}
	return 0;
}
