#include <string.h>

#include "engine/scheduler/coord/coord_priv.h"
#include "engine/common/rpc.h"
#include "engine/common/exec/delete_lists.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"

/* The partitions of an output of `from`'s task that the task is to read. */
static void range(const struct run *r, const struct run_task *to, const struct coord_link *link,
                  const struct run_task *from, int *ret_from, int *ret_to)
{
	const struct coord_task *planned = &r->d->stages[to->stage].tasks[to->task];
	const struct coord_task *maker = &r->d->stages[from->stage].tasks[from->task];
	*ret_from = 0;
	*ret_to = (int)data_get_int(r->d->stages[from->stage].output, "partitions", 1);
	if (link->flow == COORD_SPLIT) {
		*ret_from = planned->part < 0 ? 0 : planned->part;
		*ret_to = planned->part < 0 ? 0 : planned->part + 1;
	} else if (link->flow == COORD_COMBINED) {
		bool its =
			from->task >= planned->combines.first && from->task < planned->combines.end;
		*ret_from = planned->combines.from;
		*ret_to = its ? planned->combines.to : *ret_from;
	} else if (link->flow == COORD_OWN && maker->node != planned->node) {
		*ret_to = 0;
	}
}

static json_t *part_of(const struct run *r, const struct run_task *t, int from, int to)
{
	json_t *data = json_object_get(t->answer, "data");
	if (data)
		return json_pack("{s:O}", "data", data);
	json_t *part = json_pack("{s:s, s:I, s:I, s:i, s:i, s:i}", "addr", r->d->nodes[t->node].rpc,
	                         "stage", (json_int_t)t->stage, "task", (json_int_t)t->task,
	                         "attempt", t->attempts - 1, "from", from, "to", to);
	if (coord_is_stored(t))
		coord_name_stored(t, from, to, part);
	return part;
}

/* Outputs of an earlier stage under one name. */
static json_t *exchange_input(const struct run *r, const struct run_task *to,
                              const struct coord_link *link)
{
	const struct coord_stage *from = &r->d->stages[link->stage];
	json_t *parts = json_array();
	json_int_t rows = 0;
	json_t *columns = NULL;
	int first = 0, end = 0;
	if (link->flow == COORD_BALANCED)
		coord_balance(r, to, link->stage, &first, &end);
	for (size_t i = 0; i < from->n_tasks; i++) {
		const struct run_task *t = &r->tasks[r->first[link->stage] + i];
		if (to->ahead && !coord_is_stored(t))
			continue;
		if (link->flow != COORD_BALANCED)
			range(r, to, link, t, &first, &end);
		columns = json_object_get(t->answer, "columns");
		if (first == end)
			continue;
		const json_t *sizes = json_object_get(t->answer, "partitions");
		json_int_t some = 0;
		for (int k = first; k < end; k++)
			some += data_get_int(json_array_get(sizes, (size_t)k), "rows", 0);
		rows += some;
		if (sizes && !some)
			continue; /* nobody need ask for it */
		json_array_append_new(parts, part_of(r, t, first, end));
	}
	return json_pack("{s:s, s:s, s:o, s:I, s:o}", "name", link->name, "kind", "exchange",
	                 "columns", columns ? json_incref(columns) : json_array(), "rows", rows,
	                 "parts", parts);
}

/* Fragments carry no distinct counts: aggregates stay above joins, and where two exchanged inputs meet the planner's own
 * order of joins is the better one. */
static const char *optimizers_off(const struct coord_stage *s, bool whole)
{
	if (s->ast || whole || !s->n_links)
		return s->keep_join_order ? "join_order" : NULL;
	return s->keep_join_order ? "partial_aggregate_pushdown,join_order,build_side_probe_side"
	                          : "partial_aggregate_pushdown";
}

static size_t host_len(const char *address)
{
	const char *port = strrchr(address, ':');
	return port ? (size_t)(port - address) : strlen(address);
}

/* Whether the stage's rows never leave the machine that makes them: then packing them costs more than it saves. */
static bool stays_here(const struct coord_dag *d, size_t stage)
{
	const char *first = d->nodes[0].rpc;
	size_t len = host_len(first);
	bool one = true, own = true;
	for (size_t i = 1; i < d->n_nodes; i++)
		one &= host_len(d->nodes[i].rpc) == len &&
		       strncmp(d->nodes[i].rpc, first, len) == 0;
	for (size_t s = stage + 1; s < d->n_stages; s++) {
		for (size_t i = 0; i < d->stages[s].n_links; i++)
			own &= d->stages[s].links[i].stage != stage ||
			       d->stages[s].links[i].flow == COORD_OWN;
	}
	return stage + 1 < d->n_stages && (one || own); /* the result goes to the FE */
}

static json_t *output_of(const struct run *r, const struct run_task *t)
{
	json_t *output = json_copy(r->d->stages[t->stage].output);
	if (stays_here(r->d, t->stage) && !r->d->cached.ranges && !coord_stores(r, t))
		json_object_set_new(output, "codec", json_string("raw"));
	return output;
}

/* Small outputs pass through the coordinator, which saves a request for each and outlives their node; it may have to send each to
 * every node. */
static int inline_max(const struct run *r, size_t stage)
{
	enum { STAGE_BYTES = 1024 * 1024 };
	const struct coord_stage *s = &r->d->stages[stage];
	if (stage + 1 == r->d->n_stages)
		return r->wants_rows ? RPC_INLINE_MAX : 0;
	if (data_get_int(s->output, "partitions", 1) > 1)
		return 0;
	size_t share = STAGE_BYTES / s->n_tasks / r->d->n_nodes;
	return share < COORD_INLINE_BYTES ? (int)share : COORD_INLINE_BYTES;
}

/* What each attempt has of its own. */
static json_t *head(const struct run *r, const struct run_task *t)
{
	const struct coord_stage *s = &r->d->stages[t->stage];
	return json_pack(
		"{s:i, s:s, s:I, s:I, s:i, s:s, s:I, s:I, s:s, s:O*, s:s*, s:O*, s:b, s:i}", "v",
		RPC_VERSION, "query", r->job->query_id, "stage", (json_int_t)t->stage, "task",
		(json_int_t)t->task, "attempt", t->attempts - 1, "digest", s->digest, "timeout_ms",
		(json_int_t)deadline_left_ms(r->job->by), "mem_limit",
		(json_int_t)r->job->mem_limit, "group",
		r->job->group ? r->job->group->name : "default_wg", "ast", s->sql ? NULL : s->ast,
		"sql", s->sql, "kept", s->kept, "alone", t->crashes > 0 || r->job->isolated,
		"inline", inline_max(r, t->stage));
}

static void add_limits(const struct run *r, const struct run_task *t, json_t *request)
{
	const struct meta_group *g = r->job->group;
	if (!g)
		return;
	if (g->cpu_weight || g->exclusive_cpu_cores || g->mem_limit < 1 ||
	    g->spill_mem_limit_threshold < 1 || r->job->big_query)
		json_object_set_new(request, "limits",
		                    json_pack("{s:I, s:I, s:f, s:f, s:b}", "weight",
		                              (json_int_t)g->cpu_weight, "cores",
		                              (json_int_t)g->exclusive_cpu_cores, "memory",
		                              g->mem_limit, "spill", g->spill_mem_limit_threshold,
		                              "big_query", r->job->big_query));
	if (!g->big_query_cpu_second_limit)
		return;
	json_int_t used = 0;
	for (const struct run_task *before = r->tasks; before < t; before++)
		used += before->node == t->node ? data_get_int(before->answer, "stats.cpu_ms", 0)
		                                : 0;
	json_object_set_new(request, "cpu",
	                    json_pack("{s:I, s:I}", "limit_ms",
	                              (json_int_t)g->big_query_cpu_second_limit * 1000, "used_ms",
	                              used));
}

/* DuckDB's projection_placement takes quadratic time in the number of columns. Its distinct_aggregate_rewrite makes a join for each
 * DISTINCT aggregate, and ordering those joins takes longer still. */
static json_t *settings(const struct coord_stage *s, bool whole)
{
	const char *const off[] = {
		optimizers_off(s, whole),
		json_object_get(s->form, "wide") ? "projection_placement" : NULL,
		json_object_get(s->form, "many_distinct") ? "distinct_aggregate_rewrite" : NULL,
	};
	_cleanup_buf_ struct buf list = BUF_INIT(SIZE_MAX / 4);
	for (size_t i = 0; i < ARRAY_LEN(off); i++)
		if (off[i])
			(void)buf_addf(&list, "%s%s", list.len ? "," : "", off[i]);
	return json_pack("{s:s*}", "disabled_optimizers", list.len ? buf_cstr(&list) : NULL);
}

/* Beside the rows that were computed now, if any were. */
static void add_cached(json_t *inputs, json_t *cached)
{
	json_t *computed = json_array_get(inputs, 0);
	if (!computed) {
		json_array_append(inputs, cached);
		return;
	}
	json_array_extend(json_object_get(computed, "parts"), json_object_get(cached, "parts"));
	json_object_set_new(
		computed, "rows",
		json_integer(data_get_int(computed, "rows", 0) + data_get_int(cached, "rows", 0)));
}

/* The parts of the stage's statement have other positions in this one. */
static void add_number(const struct coord_stage *s, const struct run_task *t, json_t *request)
{
	json_object_set_new(request, "sql",
	                    json_sprintf("WITH " COORD_TASK_TABLE
	                                 " AS (SELECT %zu AS i, %zu AS n) SELECT * FROM (%s\n)",
	                                 t->task, s->n_tasks, s->sql));
	json_object_set_new(
		request, "form",
		json_pack("{s:s}", "order", data_is(s->form, "order", "none") ? "none" : "inner"));
}

char *coord_request(const struct run *r, struct run_task *t)
{
	const struct coord_stage *s = &r->d->stages[t->stage];
	_cleanup_json_ json_t *all = head(r, t);
	if (t->ahead)
		json_object_set_new(all, "ahead", json_true());
	else
		add_limits(r, t, all);
	if (r->prefix || s->place == META_CN)
		json_object_set_new(all, "bucket", coord_bucket_terms(r, t));
	if (s->numbered)
		add_number(s, t, all);
	else if (s->form)
		json_object_set(all, "form", s->form);
	if (r->job->operators)
		json_object_set_new(all, "profile", json_true());
	if (r->job->operators_ms) {
		const int64_t left = r->job->operators_ms - (clock_mono_ms() - r->began_ms);
		json_object_set_new(all, "operators_ms", json_integer(left > 0 ? left : 0));
	}
	_cleanup_json_ json_t *inputs = json_copy(s->tasks[t->task].inputs);
	for (size_t i = 0; i < s->n_links; i++)
		json_array_append_new(inputs, exchange_input(r, t, &s->links[i]));
	if (r->d->cached.input && t->stage + 1 == r->d->n_stages)
		add_cached(inputs, r->d->cached.input);
	json_object_set_new(all, "settings", settings(s, r->d->n_stages == 1));
	json_object_set_new(all, "output", output_of(r, t));
	if (coord_stage_combines(s))
		json_object_set_new(all, "combine",
		                    json_pack("{s:i, s:i}", "from", s->tasks[t->task].combines.from,
		                              "to", s->tasks[t->task].combines.to));
	struct buf text = BUF_INIT(SIZE_MAX / 4);
	if (data_json_dump(all, &text) < 0)
		return buf_take(&text); /* nothing: the worker refuses it */
	text.len--;                     /* its brace */
	(void)buf_adds(&text, ",\"inputs\":[");
	coord_chunked_release(&t->chunked);
	DATA_EACH(input, inputs) {
		(void)buf_adds(&text, input_at ? "," : "");
		if (t->plain || !coord_chunks_dump(coord_chunks(r->c), r->d->nodes[t->node].rpc,
		                                   input, &t->chunked, &text))
			coord_input_dump(input, &text);
	}
	(void)buf_adds(&text, "]}");
	return buf_take(&text);
}
