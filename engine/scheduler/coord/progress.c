/* A run's finished tasks and scanned rows. Workers are polled (common/exec/progress.h), but not for short queries, and a failed poll
 * has no effect. */
#include <sys/param.h>

#include "engine/common/exec/progress.h"
#include "engine/common/rpc.h"
#include "engine/scheduler/coord/coord_priv.h"
#include "engine/scheduler/profile/profile.h"
#include "lib/data/json.h"

enum { POLL_MS = 1000, POLL_TIMEOUT_MS = 5000, LAST_POLL_MS = 200, REPLY_MAX = 256 * 1024 };
#define TASK_ROWS_MAX (INT64_C(1) << 40)

struct coord_poll {
	size_t node;
	char *url;
	struct http_call call;
	struct http_reply reply;
	struct coord_poll *next;
};

static void remove_poll(struct coord_poll **at)
{
	struct coord_poll *p = *at;
	*at = p->next;
	http_reply_free(&p->reply);
	free(p->url);
	free(p);
}

void coord_polls_free(struct run *r)
{
	while (r->polls)
		remove_poll(&r->polls);
	for (size_t i = 0; i < r->n_tasks; i++)
		json_decref(TAKE_PTR(r->tasks[i].report));
}

static void poll_node(struct run *r, const struct run_task *t)
{
	for (const struct coord_poll *p = r->polls; p; p = p->next)
		if (p->node == t->node)
			return;
	struct coord_poll *p = xmalloc(sizeof(*p));
	*p = (struct coord_poll){ .node = t->node, .reply = HTTP_REPLY_INIT, .next = r->polls };
	p->url = xasprintf("http://%s/rpc/v1/queries/%s", r->d->nodes[t->node].rpc,
	                   r->job->query_id);
	p->call = (struct http_call){ .url = p->url,
		                      .bearer = t->call.bearer,
		                      .by = deadline_in(POLL_TIMEOUT_MS),
		                      .body_max = REPLY_MAX };
	r->polls = p;
	if (http_batch_add(r->batch, &p->call, &p->reply, p, &(struct err)ERR_INIT) < 0)
		remove_poll(&r->polls);
}

static int64_t rows_at(const json_t *j, const char *path)
{
	const int64_t rows = data_get_int(j, path, 0);
	return rows < 0 ? 0 : MIN(rows, TASK_ROWS_MAX);
}

bool coord_take_progress(struct run *r, const struct http_done *done)
{
	_cleanup_json_ json_t *answer = NULL;
	struct coord_poll **at = &r->polls;
	while (*at && *at != done->tag)
		at = &(*at)->next;
	if (!*at)
		return false;
	if (done->rc == 0 && done->reply->status == 200)
		(void)data_json_parse(buf_str(&done->reply->body), &answer, NULL);
	remove_poll(at);
	DATA_EACH(one, json_object_get(answer, "tasks")) {
		const size_t stage = (size_t)data_get_int(one, "of.stage", -1),
			     task = (size_t)data_get_int(one, "of.task", -1);
		if (stage >= r->d->n_stages || task >= r->d->stages[stage].n_tasks)
			continue;
		struct run_task *t = &r->tasks[r->first[stage] + task];
		if (data_get_int(one, "of.attempt", -1) != t->attempts - 1)
			continue;
		json_decref(t->report);
		t->report = json_incref(one);
	}
	return true;
}

/* A task that has not reported counts as the average of its stage. */
static void count_rows(const struct run *r, struct profile_scan *to)
{
	int64_t scanned = 0, total = 0;
	for (size_t s = 0; s < r->d->n_stages; s++) {
		int64_t rows = 0, known = 0;
		for (size_t i = 0; i < r->d->stages[s].n_tasks; i++) {
			const struct run_task *t = &r->tasks[r->first[s] + i];
			const bool done = t->state == TASK_DONE;
			const int64_t all = done ? rows_at(t->answer, "stats.scan.rows")
			                         : rows_at(t->report, "rows");
			scanned += done ? all : rows_at(t->report, "scanned");
			rows += all;
			known += done || all;
		}
		if (known)
			total += rows + rows / known * ((int64_t)r->d->stages[s].n_tasks - known);
	}
	to->total = total;
	to->rows = scanned;
}

void coord_tell_progress(struct run *r)
{
	size_t done[RPC_STAGES_MAX] = { 0 };
	int64_t now = r->job->progress ? clock_mono_ms() : 0;
	if (now < r->tell_ms || !r->job->progress)
		return;
	bool first = r->tell_ms == 0; /* most queries end before anybody could look */
	r->tell_ms = now + COORD_TICK_MS;
	if (first)
		return;
	for (size_t s = 0; s < r->d->n_stages; s++) {
		for (size_t i = 0; i < r->d->stages[s].n_tasks; i++)
			done[s] += r->tasks[r->first[s] + i].state == TASK_DONE;
	}
	r->job->progress(r->job->progress_arg, done, r->d->n_stages);
	if (r->job->scan)
		count_rows(r, r->job->scan);
	if (now - r->began_ms < r->poll_ms + POLL_MS)
		return;
	r->poll_ms = now - r->began_ms;
	for (size_t i = 0; i < r->n_tasks; i++)
		if (r->tasks[i].state == TASK_RUNNING)
			poll_node(r, &r->tasks[i]);
}

void coord_collect_progress(struct run *r)
{
	if (!r->job->progress || clock_mono_ms() - r->began_ms < EXEC_PROGRESS_MS)
		return;
	for (size_t i = 0; i < r->n_tasks; i++)
		if (r->tasks[i].attempts && r->tasks[i].state != TASK_DONE)
			poll_node(r, &r->tasks[i]);
	const struct deadline by = deadline_in(LAST_POLL_MS);
	struct http_done done;
	while (r->polls && http_batch_next(r->batch, by, &done, &(struct err)ERR_INIT) == 0)
		(void)coord_take_progress(r, &done);
}
