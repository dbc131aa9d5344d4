/* The life of one query: which task runs when, what its end means, and what is done again. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "engine/scheduler/admit/handover.h"
#include "engine/scheduler/coord/coord_priv.h"
#include "engine/common/exchange/format.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "lib/base/log.h"
#include "engine/common/exec/chunks.h"
#include "lib/data/json.h"

enum { SPARE_CONNECTIONS = 12 };
enum { TOKEN_MAX = 4096, SLACK_MS = 2000 /* a worker's own timeout comes first */ };

static void run_init(struct run *r)
{
	size_t at = 0;
	const struct coord_dag *d = r->d;
	for (size_t i = 0; i < d->n_stages; i++)
		r->n_tasks += d->stages[i].n_tasks;
	r->mostly_ms = xcalloc(d->n_stages, sizeof(*r->mostly_ms));
	r->busy = xcalloc(d->n_nodes + 1, sizeof(*r->busy));
	r->last_stage = d->n_stages - 1;
	r->began_ms = clock_mono_ms();
	coord_bucket_begin(r);
	r->tasks = xcalloc(r->n_tasks + 1, sizeof(*r->tasks));
	r->first = xcalloc(d->n_stages + 1, sizeof(*r->first));
	r->gone = xcalloc(d->n_nodes + 1, sizeof(bool));
	r->closed = xcalloc(d->n_nodes + 1, sizeof(bool));
	r->used = xcalloc(d->n_nodes + 1, sizeof(bool));
	for (size_t s = 0; s < d->n_stages; s++) {
		r->first[s] = at;
		for (size_t i = 0; i < d->stages[s].n_tasks; i++)
			r->tasks[at++] = (struct run_task){ .stage = s,
				                            .task = i,
				                            .node = d->stages[s].tasks[i].node,
				                            .reply = HTTP_REPLY_INIT };
	}
}

static void tasks_free(struct run_task *tasks, size_t n)
{
	for (size_t i = 0; tasks && i < n; i++) {
		json_decref(tasks[i].answer);
		free(tasks[i].url);
		free(tasks[i].body);
		coord_chunked_release(&tasks[i].chunked);
		http_reply_free(&tasks[i].reply);
	}
	free(tasks);
}

static void run_free(struct run *r)
{
	coord_bucket_end(r);
	coord_probe_free(r->probe);
	coord_polls_free(r);
	tasks_free(r->tasks, r->n_tasks);
	tasks_free(r->aheads, r->n_tasks);
	free(r->mostly_ms);
	free(r->busy);
	free(r->first);
	free(r->gone);
	free(r->closed);
	free(r->used);
	free(r->grown.nodes);
	buf_free(&r->token);
}

static bool stage_done(const struct run *r, size_t stage)
{
	for (size_t i = 0; i < r->d->stages[stage].n_tasks; i++) {
		if (r->tasks[r->first[stage] + i].state != TASK_DONE)
			return false;
	}
	return true;
}

static bool stage_ready(const struct run *r, size_t stage)
{
	const struct coord_stage *s = &r->d->stages[stage];
	for (size_t i = 0; i < s->n_links; i++) {
		if (!stage_done(r, s->links[i].stage))
			return false;
	}
	return true;
}

/* Whether somebody still has to read what the stage made. */
static bool stage_needed(const struct run *r, size_t stage)
{
	if (stage + 1 == r->d->n_stages)
		return true;
	for (size_t s = stage + 1; s < r->d->n_stages; s++) {
		for (size_t i = 0; i < r->d->stages[s].n_links; i++) {
			if (r->d->stages[s].links[i].stage == stage && !stage_done(r, s))
				return true;
		}
	}
	return false;
}

static void wait_again(struct run_task *t)
{
	t->state = TASK_WAITING;
	json_decref(t->answer);
	t->answer = NULL;
}

/* Whether its output is on its node and nowhere else. */
static bool is_held(const struct run *r, const struct run_task *t)
{
	bool unread = t->stage + 1 < r->d->n_stages && json_object_get(t->answer, "partitions") &&
	              data_get_int(t->answer, "rows", -1) == 0;
	return t->state == TASK_DONE && !unread && !coord_is_stored(t) &&
	       !json_object_get(t->answer, "data") && !json_object_get(t->answer, "objects");
}

/* What it held is lost: its tasks that somebody still needs run again, later stages first. */
static void node_gone(struct run *r, size_t node)
{
	if (r->gone[node])
		return;
	r->gone[node] = true;
	coord_suspect(r->c, &r->d->nodes[node]);
	for (size_t s = r->d->n_stages; s-- > 0;) {
		for (size_t i = 0; i < r->d->stages[s].n_tasks; i++) {
			struct run_task *t = &r->tasks[r->first[s] + i];
			if (t->node == node && is_held(r, t) && stage_needed(r, s))
				wait_again(t);
		}
	}
}

static bool reads_from(const struct run *r, const struct run_task *t, size_t stage)
{
	const struct coord_stage *s = &r->d->stages[t->stage];
	for (size_t i = 0; i < s->n_links; i++) {
		if (s->links[i].stage == stage)
			return true;
	}
	return false;
}

static void recall(struct run *r, struct run_task *t)
{
	if (t->state != TASK_RUNNING || t->recalled)
		return;
	t->recalled = true;
	http_batch_cancel(r->batch, t);
}

/* What runs on the node, and what elsewhere reads from it: neither's connection breaks. */
static void lose_silent(struct run *r, size_t node)
{
	size_t n = r->n_tasks;
	log_warn("query=%s node=%lld address=%s event=silent", r->job->query_id,
	         (long long)r->d->nodes[node].id, r->d->nodes[node].rpc);
	for (size_t i = 0; i < n; i++) {
		if (r->tasks[i].node != node)
			continue;
		recall(r, &r->tasks[i]);
		for (size_t k = 0; k < n && is_held(r, &r->tasks[i]); k++) {
			if (reads_from(r, &r->tasks[k], r->tasks[i].stage))
				recall(r, &r->tasks[k]);
		}
	}
	node_gone(r, node);
}

static void look_at_nodes(struct run *r)
{
	int64_t now = clock_mono_ms();
	if (now < r->look_ms)
		return;
	r->look_ms = now + COORD_LOOK_MS;
	if (r->waits)
		coord_add_nodes(r);
	for (size_t i = 0; i < r->d->n_nodes; i++) {
		if (r->used[i] && !r->gone[i] &&
		    (coord_is_silent(r->c, &r->d->nodes[i]) ||
		     coord_is_cut_off(r->c, &r->d->nodes[i])))
			lose_silent(r, i);
	}
}

static int send_task(struct run *r, struct run_task *t)
{
	coord_count_begin(r, t);
	t->attempts++;
	free(t->url);
	free(t->body);
	t->url = xasprintf("http://%s/rpc/v1/tasks", r->d->nodes[t->node].rpc);
	t->body = coord_request(r, t);
	http_reply_free(&t->reply);
	t->reply = (struct http_reply)HTTP_REPLY_INIT;
	t->state = TASK_RUNNING;
	r->used[t->node] = true;
	if (!t->body)
		return r->err->code;
	t->call = (struct http_call){
		.method = "POST",
		.url = t->url,
		.bearer = r->token.len ? buf_cstr(&r->token) : NULL,
		.body = str_of(t->body),
		.content_type = "application/json",
		.by = { r->job->by.at_ms + SLACK_MS },
		.body_max = RPC_BODY_MAX,
	};
	if (t->attempts > 1)
		log_info("query=%s task=%zu.%zu attempt=%d node=%s event=retry reason=\"%s\"",
		         r->job->query_id, t->stage, t->task, t->attempts - 1,
		         r->d->nodes[t->node].rpc, t->last.msg);
	if (t->call.body.len > RPC_BODY_MAX)
		return err_cause(
			r->err, RPC_CAUSE_LIMIT,
			err_set(r->err, SQL_ERR(1105),
		                "A task's statement and list of files exceed %d MiB; read fewer "
		                "partitions, compact the table or add nodes",
		                RPC_BODY_MAX >> 20));
	return http_batch_add(r->batch, &t->call, &t->reply, t, r->err);
}

/* A repeated producer may route its rows differently, so writers must not mix its attempts. */
static void restart_writers(struct run *r)
{
	size_t last = r->d->n_stages - 1, n = r->d->stages[last].n_tasks;
	for (size_t i = 0; n > 1 && i < n; i++) {
		struct run_task *t = &r->tasks[r->first[last] + i];
		recall(r, t);
		if (t->state == TASK_DONE)
			wait_again(t);
	}
}

static int launch(struct run *r, struct run_task *t)
{
	if (t->attempts >= RPC_ATTEMPTS_MAX)
		return err_cause(r->err, t->last.cause,
		                 err_set(r->err, SQL_ERR(1105),
		                         "task %zu.%zu failed %d times: %.400s", t->stage, t->task,
		                         t->attempts, t->last.msg));
	enum coord_choice choice = coord_choose_node(r, t);
	if (choice == COORD_NO_SLOT) {
		r->waits = true;
		return 0;
	}
	if (choice == COORD_NOBODY) {
		*r->err = t->last;
		return COORD_REPLAN;
	}
	if (t->attempts && t->stage + 1 < r->d->n_stages)
		restart_writers(r);
	return send_task(r, t);
}

/* Pipelining: the stage's nodes read what is there while the last producers work. Not at once: those are often right behind. */
static int read_ahead(struct run *r, size_t stage)
{
	int64_t now = clock_mono_ms();
	if (!r->prefix || !r->job->settings.pipelining || !coord_is_mostly_ready(r, stage))
		return 0;
	if (!r->mostly_ms[stage])
		r->mostly_ms[stage] = now;
	if (now - r->mostly_ms[stage] < S3_LINK_LATENCY_MS) {
		r->tick_ms = S3_LINK_LATENCY_MS;
		return 0;
	}
	if (!r->aheads)
		r->aheads = xcalloc(r->n_tasks, sizeof(*r->aheads));
	int rc = 0;
	for (size_t i = 0, at = r->first[stage]; rc == 0 && i < r->d->stages[stage].n_tasks;
	     i++, at++) {
		if (r->aheads[at].attempts || r->tasks[at].attempts ||
		    !coord_is_usable(r, r->tasks[at].node))
			continue;
		r->aheads[at] = (struct run_task){
			.stage = stage, .task = i, .node = r->tasks[at].node, .ahead = true
		};
		rc = send_task(r, &r->aheads[at]);
	}
	return rc;
}

static int launch_ready(struct run *r)
{
	int rc = 0;
	r->waits = false;
	r->tick_ms = COORD_TICK_MS;
	for (size_t s = 0; rc == 0 && s <= r->last_stage; s++) {
		if (!stage_ready(r, s)) {
			rc = read_ahead(r, s);
			continue;
		}
		for (size_t i = 0; rc == 0 && i < r->d->stages[s].n_tasks; i++) {
			struct run_task *t = &r->tasks[r->first[s] + i];
			rc = t->state == TASK_WAITING ? launch(r, t) : 0;
		}
		for (size_t i = 0; rc == 0 && r->waits && i < r->d->n_nodes; i++) {
			struct run_task *t = coord_steal(r, s, i);
			rc = t ? send_task(r, t) : 0;
		}
	}
	return rc;
}

/* The task that the worker misses is run again, unless a newer attempt of it is there already. */
static void input_lost(struct run *r, const json_t *input, const char *why)
{
	int64_t stage = data_get_int(input, "stage", -1), task = data_get_int(input, "task", -1);
	const char *node = data_get_str(input, "node");
	if (stage < 0 || (size_t)stage >= r->d->n_stages || task < 0 ||
	    (size_t)task >= r->d->stages[stage].n_tasks)
		return;
	struct run_task *t = &r->tasks[r->first[stage] + (size_t)task];
	if (t->state == TASK_DONE && (!node || strcmp(node, r->d->nodes[t->node].rpc) == 0)) {
		err_set(&t->last, SQL_ERR(1105), "its output was lost: %s", why);
		r->bucket_failed |= coord_is_stored(t);
		t->avoid = true; /* perhaps only workers cannot reach that node */
		wait_again(t);
	}
}

static int fail(struct run *r, int mysql_errno, const char *message)
{
	return err_set(r->err, SQL_ERR(mysql_errno), "%s", message);
}

/* A newer worker may send a detail that this FE does not know. */
static int cause_of(const json_t *error)
{
	const int cause = (int)data_get_int(error, "cause", RPC_CAUSE_NONE),
		  detail = (int)data_get_int(error, "detail", cause);
	return (int)rpc_general_cause((enum rpc_cause)detail) == cause ? detail : cause;
}

/* An answer that is not 200: 0 when the task is to be tried again. */
static int task_refused(struct run *r, struct run_task *t)
{
	_cleanup_json_ json_t *answer = NULL;
	struct err err = ERR_INIT;
	struct str body = { buf_cstr(&t->reply.body), t->reply.body.len };
	if (data_json_parse(body, &answer, &err) < 0) {
		/* Not one of ours, or cut: as good as a broken connection. */
		err_set(&t->last, -EPROTO, "%s answered with status %d", r->d->nodes[t->node].rpc,
		        t->reply.status);
		return 0;
	}
	const json_t *e = json_object_get(answer, "error");
	const char *code = data_get_str(e, "code"), *message = data_get_str(e, "message");
	code = code ? code : RPC_E_INTERNAL;
	message = message ? message : "no message";
	err_set(&t->last, SQL_ERR(1105), "%s: %s", r->d->nodes[t->node].rpc, message);
	const bool missed = strcmp(code, EXEC_E_CHUNK) == 0;
	if (t->chunked.bytes && missed) {
		coord_chunks_forget(coord_chunks(r->c), r->d->nodes[t->node].rpc);
		t->plain = true;
		t->attempts--; /* it has not begun */
		return 0;
	}
	if (data_get_int(e, "cause", 0) == RPC_CAUSE_LAKE) /* a damaged file is no outage */
		t->last.cause = RPC_CAUSE_LAKE;
	if (strcmp(code, RPC_E_SQL) == 0)
		return err_cause(r->err, cause_of(e), fail(r, 1064, message));
	if (strcmp(code, RPC_E_TIMEOUT) == 0)
		return err_cause(r->err, RPC_CAUSE_TIMEOUT, fail(r, 3024, message));
	bool oom = strcmp(code, RPC_E_OOM) == 0;
	t->out_of_memory += oom;
	if (oom || strcmp(code, RPC_E_CRASHED) == 0)
		/* Perhaps another task was to blame: once more, alone, and there, where the executor is new. */
		return t->crashes++ || (oom && r->job->isolated)
		               ? err_cause(r->err, RPC_CAUSE_LIMIT,
		                           fail(r, oom ? 1064 : 1105, message))
		               : 0;
	t->avoid = strcmp(code, RPC_E_INPUT_LOST) != 0;
	if (strcmp(code, RPC_E_DRAINING) == 0) {
		r->closed[t->node] = true;
	} else if (strcmp(code, RPC_E_INPUT_LOST) == 0) {
		input_lost(r, json_object_get(answer, "input"), message);
	} else if (strcmp(code, RPC_E_CANCELLED) != 0 && !data_get_bool(e, "retryable", false)) {
		return err_cause(r->err, t->last.cause, fail(r, 1105, t->last.msg));
	}
	return 0;
}

static int task_ended(struct run *r, struct run_task *t, const struct http_done *done)
{
	t->state = TASK_WAITING;
	admit_task_end(r->job->ticket, r->d->nodes[t->node].id);
	if (t->recalled) {
		t->recalled = false;
		err_set(&t->last, SQL_ERR(1105),
		        "%s or a node that holds its input is not responding",
		        r->d->nodes[t->node].rpc);
		return 0;
	}
	if (done->rc < 0) {
		err_set(&t->last, SQL_ERR(1105), "connection to %s: %s", r->d->nodes[t->node].rpc,
		        done->err.msg);
		if (done->rc == -ETIMEDOUT && deadline_passed(r->job->by))
			return 0; /* the loop says so */
		if (done->rc == -E2BIG)
			return err_cause(r->err, RPC_CAUSE_LIMIT, fail(r, 1105, t->last.msg));
		node_gone(r, t->node);
		return 0;
	}
	if (t->reply.status != 200)
		return task_refused(r, t);
	struct str body = { buf_cstr(&t->reply.body), t->reply.body.len };
	int rc = data_json_parse(body, &t->answer, &t->last);
	if (rc < 0)
		return 0;
	t->state = TASK_DONE;
	coord_chunks_answered(coord_chunks(r->c), r->d->nodes[t->node].rpc, &t->chunked, t->answer);
	r->bucket_failed |= json_object_get(t->answer, "stored") && !coord_is_stored(t);
	return 0;
}

/* What went wrong in reading ahead is found again by the task itself. */
static int call_ended(struct run *r, struct run_task *t, const struct http_done *done)
{
	int rc = t->ahead ? 0 : task_ended(r, t, done);
	if (t->ahead) {
		t->state = TASK_DONE;
		(void)data_json_parse(str_of(buf_cstr(&t->reply.body)), &t->answer, NULL);
	}
	coord_count_end(r, t);
	return rc;
}

/* Tasks that have not ended are taken to make as many as those that have. */
static bool is_outgrown(const struct run *r, size_t stage)
{
	const struct coord_stage *s = &r->d->stages[stage];
	int64_t rows = 0, done = 0;
	for (size_t i = 0; r->job->oversized && s->most.rows && i < s->n_tasks; i++) {
		const struct run_task *t = &r->tasks[r->first[stage] + i];
		done += t->state == TASK_DONE;
		rows += data_get_int(t->answer, "rows", 0);
	}
	if (!done || rows <= s->most.rows)
		return false;
	*r->job->oversized =
		(struct coord_side){ s->most.number, rows * (int64_t)s->n_tasks / done };
	return true;
}

static int check_time(struct run *r)
{
	if (r->job->cancelled && r->job->cancelled(r->job->arg))
		return fail(r, 1317, "Query execution was interrupted");
	if (deadline_passed(r->job->by))
		return err_cause(r->err, RPC_CAUSE_TIMEOUT,
		                 fail(r, 3024, "Query exceeded its time limit (query_timeout)"));
	return 0;
}

/* Until the last stage is done. */
static int run_stages(struct run *r)
{
	for (int64_t pause_ms = 2; !stage_done(r, r->last_stage);) {
		look_at_nodes(r);
		int rc = check_time(r);
		if (rc == 0)
			rc = coord_streaming_step(r);
		if (rc == 0)
			rc = launch_ready(r);
		if (rc != 0)
			return rc;
		struct http_done done;
		coord_tell_progress(r);
		const int64_t tick_ms = admit_handover_poll(r->job->ticket, r->tick_ms);
		rc = http_batch_next(r->batch, deadline_in(tick_ms), &done, r->err);
		if (rc < 0)
			return rc;
		if (rc == HTTP_BATCH_IDLE && !r->waits)
			return err_set(r->err, -EIO, "a query with nothing left to run");
		if (rc == HTTP_BATCH_IDLE) /* A slot that it is owed stays idle meanwhile. */
			clock_sleep_ms(pause_ms = MIN(2 * pause_ms, COORD_TICK_MS));
		if (rc != 0 || coord_take_progress(r, &done))
			continue;
		struct run_task *t = done.tag == r->probe ? NULL : done.tag;
		rc = t ? call_ended(r, t, &done) : coord_streaming_probed(r, &done);
		if (rc < 0)
			return rc;
		if (t && is_outgrown(r, t->stage))
			return COORD_OVERSIZED;
	}
	return 0;
}

static int run_result(struct run *r, json_t **ret_answer, struct xchg_reader **ret_rows)
{
	const struct coord_stage *last = &r->d->stages[r->d->n_stages - 1];
	struct run_task *t = &r->tasks[r->first[r->d->n_stages - 1]];
	bool rows =
		strcmp(json_string_value(json_object_get(last->output, "kind")), "exchange") == 0;
	r->wants_rows = rows && ret_rows;
	for (;;) {
		int rc = run_stages(r);
		if (r->feed)
			return coord_streaming_end(r, rc);
		if (rc != 0)
			return rc;
		bool again = false;
		if (r->wants_rows)
			rc = coord_fetch(r, t, ret_rows, &again);
		if (rc == 0)
			break;
		if (!again)
			return rc;
		t->last = *r->err;
		if (rc != -EIO && rc != -EBADMSG)
			node_gone(r, t->node);
		wait_again(t);
	}
	if (ret_answer)
		*ret_answer = coord_answer(r);
	return 0;
}

/* Gives back the slots of what still runs; true when nothing does. */
static bool all_quiet(struct run *r)
{
	bool quiet = !r->probe && !r->polls;
	for (size_t i = 0; i < r->n_tasks; i++) {
		if (r->aheads && r->aheads[i].state == TASK_RUNNING) {
			quiet = false;
			coord_count_end(r, &r->aheads[i]);
		}
		if (r->tasks[i].state != TASK_RUNNING)
			continue;
		quiet = false;
		coord_count_end(r, &r->tasks[i]);
		admit_task_end(r->job->ticket, r->d->nodes[r->tasks[i].node].id);
	}
	return quiet;
}

/* Workers have nothing left of tasks whose answers held their outputs. */
static bool left_nothing(const struct run *r)
{
	for (size_t i = 0; i < r->n_tasks; i++)
		if (r->tasks[i].attempts != 1 || !json_object_get(r->tasks[i].answer, "data"))
			return false;
	return true;
}

int coord_run(struct coord *c, const struct coord_dag *d, const struct coord_job *job,
              json_t **ret_answer, struct xchg_reader **ret_rows, struct err *err)
{
	struct err own = ERR_INIT;
	struct run r = {
		.c = c, .d = d, .job = job, .err = err ? err : &own, .token = BUF_INIT(TOKEN_MAX)
	};
	if (ret_rows)
		*ret_rows = NULL;
	if (d->n_stages == 0)
		return err_set(r.err, -EINVAL, "a plan without stages");
	int rc = coord_dag_verify(d, r.err);
	if (rc == 0)
		rc = coord_token(c, &r.token, r.err);
	if (rc == 0)
		rc = coord_take_batch(c, &r.batch, r.err);
	if (rc < 0) {
		buf_free(&r.token);
		return rc;
	}
	/* By default curl closes all but four connections when the last call ends. */
	http_batch_keep(r.batch, SPARE_CONNECTIONS + d->n_nodes);
	run_init(&r);
	rc = run_result(&r, ret_answer, ret_rows);
	if (rc == 0)
		coord_keep(&r);
	else
		coord_collect_progress(&r);
	if (job->profile) {
		json_decref(*job->profile);
		*job->profile = coord_profile(&r);
	}
	/* What still runs is broken off; the DELETE that follows ends it on the worker as well. */
	bool quiet = all_quiet(&r);
	if (rc == 0 && quiet)
		coord_give_batch(c, r.batch);
	else
		http_batch_free(r.batch);
	if (rc != 0 || !left_nothing(&r))
		coord_forget(c, job->query_id, r.d, r.used);
	run_free(&r);
	return rc;
}
