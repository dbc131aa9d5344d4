/* Collects each stage's resource use from its tasks' responses. */
#include "engine/scheduler/coord/coord_priv.h"
#include "engine/common/rpc.h"
#include "lib/data/json.h"

/* A task that failed or was interrupted counts with its last report. */
static int64_t used_by(const struct run_task *t, const char *path)
{
	return data_get_int(t->answer ? t->answer : t->report, path, 0);
}

/* The sums of the tasks' counters under a path; NULL if none has any. */
static json_t *sum_counters(const struct run *r, size_t stage, const char *path)
{
	json_t *sums = NULL, *rows;
	const char *key;
	for (size_t i = 0; i < r->d->stages[stage].n_tasks; i++) {
		json_t *counters = data_get(r->tasks[r->first[stage] + i].answer, path);
		json_object_foreach(counters, key, rows)
		{
			sums = sums ? sums : json_object();
			json_object_set_new(
				sums, key,
				json_integer(json_integer_value(json_object_get(sums, key)) +
			                     json_integer_value(rows)));
		}
	}
	return sums;
}

/* The sums of the tasks' stats.preagg, and the first reason for not using it; NULL without the hint. */
static json_t *preagg_stats(const struct run *r, size_t stage)
{
	json_int_t rows = 0, groups = 0, tasks = 0;
	json_t *why = NULL;
	for (size_t i = 0; i < r->d->stages[stage].n_tasks; i++) {
		const json_t *one = data_get(r->tasks[r->first[stage] + i].answer, "stats.preagg");
		why = why ? why : json_object_get(one, "why");
		tasks += json_object_get(one, "rows") != NULL;
		rows += data_get_int(one, "rows", 0);
		groups += data_get_int(one, "groups", 0);
	}
	return tasks || why ? json_pack("{s:I, s:I, s:I, s:O*, s:o*}", "tasks", tasks, "rows", rows,
	                                "groups", groups, "why", why, "summaries",
	                                sum_counters(r, stage, "stats.preagg.summaries"))
	                    : NULL;
}

static bool is_same_plan(const json_t *a, const json_t *b)
{
	DATA_EACH(one, a)
		if (!data_is(json_array_get(b, one_at), "name", data_text(one, "name")) ||
		    !data_is(json_array_get(b, one_at), "detail", data_text(one, "detail")))
			return false;
	return json_array_size(a) == json_array_size(b);
}

static void add_plan(json_t *plans, const json_t *plan)
{
	static const char *const sums[] = { "rows", "time_us" };
	DATA_EACH(known, plans) {
		if (!is_same_plan(known, plan))
			continue;
		DATA_EACH(one, known)
			for (size_t k = 0; k < ARRAY_LEN(sums); k++)
				json_object_set_new(
					one, sums[k],
					json_integer(data_get_int(one, sums[k], 0) +
				                     data_get_int(json_array_get(plan, one_at),
				                                  sums[k], 0)));
		return;
	}
	(void)json_array_append_new(plans, json_deep_copy(plan));
}

/* Each executor optimizes its own task, so a stage may have several trees. */
static json_t *operators(const struct run *r, size_t stage)
{
	_cleanup_json_ json_t *plans = json_array(), *all = json_array();
	for (size_t i = 0; i < r->d->stages[stage].n_tasks; i++)
		add_plan(plans, data_get(r->tasks[r->first[stage] + i].answer, "stats.operators"));
	DATA_EACH(plan, plans)
		(void)json_array_extend(all, plan);
	return json_array_size(all) ? TAKE_PTR(all) : NULL;
}

static void add_measurements(const struct run *r, size_t stage, json_t *to)
{
	const char *const sums[][2] = { { "task_ms", "stats.wall_ms" },
		                        { "spill_bytes", "stats.spill_bytes" },
		                        { "remote_bytes", s3_count_names[S3_BYTES_READ] } };
	const struct run_task *tasks = &r->tasks[r->first[stage]];
	const size_t n = r->d->stages[stage].n_tasks;
	json_int_t measured = 0;
	for (size_t k = 0; k < ARRAY_LEN(sums); k++) {
		int64_t sum = 0;
		for (size_t i = 0; i < n; i++)
			sum += used_by(&tasks[i], sums[k][1]);
		if (sum)
			json_object_set_new(to, sums[k][0], json_integer(sum));
	}
	for (size_t i = 0; i < n; i++)
		measured += data_get(tasks[i].answer, "stats.operators") != NULL;
	if (!measured)
		return;
	json_object_set_new(to, "operator_tasks", json_integer(measured));
	json_object_set_new(to, "operators", operators(r, stage));
}

json_t *coord_profile(const struct run *r)
{
	json_t *stages = json_array();
	for (size_t s = 0; s < r->d->n_stages; s++) {
		int64_t rows = 0, bytes = 0, input = 0, wall = 0, cpu = 0, retries = 0, done = 0;
		int64_t most = 0, memory = 0, out_of_memory = 0, stored = 0;
		for (size_t i = 0; i < r->d->stages[s].n_tasks; i++) {
			const struct run_task *t = &r->tasks[r->first[s] + i];
			int64_t ms = data_get_int(t->answer, "stats.wall_ms", 0);
			int64_t made = data_get_int(t->answer, "rows", 0);
			int64_t held = used_by(t, "stats.mem");
			memory = held > memory ? held : memory;
			out_of_memory += t->out_of_memory;
			rows += made;
			stored += coord_is_stored(t);
			most = made > most ? made : most;
			bytes += data_get_int(t->answer, "bytes", 0);
			input += used_by(t, "stats.input_bytes");
			cpu += used_by(t, "stats.cpu_ms");
			wall = ms > wall ? ms : wall;
			retries += t->attempts > 1 ? t->attempts - 1 : 0;
			done += t->state == TASK_DONE;
		}
		json_array_append_new(
			stages,
			json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o*}",
		                  "stored", (json_int_t)stored, "done", (json_int_t)done,
		                  "task_rows", (json_int_t)most, "retries", (json_int_t)retries,
		                  "rows", (json_int_t)rows, "bytes", (json_int_t)bytes,
		                  "input_bytes", (json_int_t)input, "wall_ms", (json_int_t)wall,
		                  "cpu_ms", (json_int_t)cpu, "mem_bytes", (json_int_t)memory,
		                  "out_of_memory", (json_int_t)out_of_memory, "scan",
		                  sum_counters(r, s, "stats.scan")));
		(void)json_object_set_new(json_array_get(stages, s), "losses",
		                          sum_counters(r, s, "stats.losses"));
		(void)json_object_set_new(json_array_get(stages, s), "preagg", preagg_stats(r, s));
		add_measurements(r, s, json_array_get(stages, s));
	}
	return stages;
}

void coord_count_begin(struct run *r, const struct run_task *t)
{
	if (r->busy[t->node].tasks++ == 0)
		r->busy[t->node].since_us = clock_mono_us();
}

void coord_count_end(struct run *r, const struct run_task *t)
{
	struct coord_usage *u = r->job->usage;
	if (--r->busy[t->node].tasks == 0 && u)
		u->node_us += clock_mono_us() - r->busy[t->node].since_us;
	for (size_t i = 0; u && i < S3_COUNTS; i++)
		u->of[i] += json_integer_value(json_object_get(t->answer, s3_count_names[i]));
}

json_t *coord_cost_json(const struct coord_usage *u, const struct coord_prices *p)
{
	double requests = (double)u->of[S3_GETS] * p->get + (double)u->of[S3_PUTS] * p->put;
	double bytes = (double)(u->of[S3_BYTES_READ] + u->of[S3_BYTES_WRITTEN]) * p->byte;
	double nodes = (double)u->node_us / 1000 * p->node_ms;
	json_t *j = json_pack("{s:f, s:{s:f, s:f, s:f, s:f}}", "node_seconds",
	                      (double)u->node_us / 1e6, "money", "requests", requests, "bytes",
	                      bytes, "nodes", nodes, "total", requests + bytes + nodes);
	for (size_t i = 0; i < S3_COUNTS; i++)
		json_object_set_new(j, s3_count_names[i], json_integer(u->of[i]));
	return j;
}
