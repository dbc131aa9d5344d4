/* The coordinator's side of exchange through object storage: choice of outputs, read-ahead and cleanup. */
#include "engine/common/donors.h"
#include "engine/scheduler/coord/coord_priv.h"
#include "lib/data/json.h"

static json_t *keys_of(const struct run *r, const struct run_task *t, int attempt)
{
	json_t *keys = json_array();
	for (int copy = 0; copy <= r->job->settings.double_write; copy++)
		json_array_append_new(keys, json_sprintf("%s%zu-%zu-%d-%d", r->prefix, t->stage,
		                                         t->task, attempt, copy));
	return keys;
}

/* How long from now its output may stay on its node alone. */
static int64_t direct_ms(const struct run *r, const struct run_task *t)
{
	if (r->job->settings.medium == COORD_BUCKET || r->d->nodes[t->node].spot)
		return 0;
	return deadline_left_ms(r->direct_until);
}

void coord_bucket_begin(struct run *r)
{
	const struct coord_sweep *sweep = coord_sweep(r->c);
	if (!sweep || r->job->settings.medium == COORD_DIRECT || r->d->n_stages < 2)
		return;
	r->prefix = coord_sweep_prefix(sweep, r->job->query_id, r->job->by);
	r->direct_until = deadline_in(r->job->settings.after_ms);
}

bool coord_stores(const struct run *r, const struct run_task *t)
{
	return r->prefix && t->stage + 1 < r->d->n_stages && direct_ms(r, t) == 0;
}

/* The other CNs of the warehouse, whose caches may have the task's columns. */
static json_t *donors_of(const struct run *r, const struct run_task *t)
{
	bool reads = false;
	size_t n = 0;
	DATA_EACH(input, r->d->stages[t->stage].tasks[t->task].inputs)
		reads |= data_is(input, "kind", "objects") || data_is(input, "kind", "lake");
	autofree struct coord_node *nodes = reads && r->job->compute_nodes
	                                            ? r->job->compute_nodes(r->job->nodes_arg, &n)
	                                            : NULL;
	json_t *donors = n > 1 ? json_array() : NULL;
	for (size_t i = 0; donors && i < n && json_array_size(donors) < RPC_DONORS_MAX; i++)
		if (nodes[i].id != r->d->nodes[t->node].id)
			json_array_append_new(donors, json_string(nodes[i].rpc));
	return donors;
}

/* Returns the run time of the task's inputs that are stored only on its node, and may be lost with that node. */
static int64_t unstored_input_ms(const struct run *r, const struct run_task *t)
{
	const struct coord_stage *s = &r->d->stages[t->stage];
	int64_t ms = 0;
	for (size_t k = 0; k < s->n_links; k++) {
		const struct coord_link *link = &s->links[k];
		for (size_t i = 0; i < r->d->stages[link->stage].n_tasks; i++) {
			const struct run_task *from = &r->tasks[r->first[link->stage] + i];
			if (from->node == t->node && !coord_is_stored(from) &&
			    !json_object_get(from->answer, "data"))
				ms += data_get_int(from->answer, "stats.wall_ms", 0);
		}
	}
	return ms;
}

/* A short query on a spot node stores an output only if its task has taken longer than the PUT would. */
static void weigh_put(const struct run *r, const struct run_task *t, json_t *terms)
{
	enum { PUT_MS = 100, PUT_BYTES_PER_MS = 80000 };
	if (r->job->settings.medium != COORD_AUTO || !r->d->nodes[t->node].spot ||
	    deadline_passed(r->direct_until))
		return;
	const int64_t left = PUT_MS - unstored_input_ms(r, t);
	json_object_set_new(terms, "worth",
	                    json_pack("{s:I, s:i, s:I}", "ms", (json_int_t)left, "bytes_per_ms",
	                              PUT_BYTES_PER_MS, "until_ms",
	                              (json_int_t)deadline_left_ms(r->direct_until)));
}

json_t *coord_bucket_terms(const struct run *r, const struct run_task *t)
{
	const struct coord_settings *settings = &r->job->settings;
	bool optional = settings->medium == COORD_AUTO;
	json_t *j = json_pack("{s:b, s:b, s:o*}", "hedge", settings->hedge, "serial",
	                      settings->serial, "donors", donors_of(r, t));
	if (r->prefix)
		json_object_set_new(j, "s3", coord_sweep_s3(coord_sweep(r->c)));
	if (r->prefix && t->stage + 1 < r->d->n_stages && !(optional && r->bucket_failed))
		json_object_update_new(j, json_pack("{s:o, s:I, s:b}", "keys",
		                                    keys_of(r, t, t->attempts - 1), "after_ms",
		                                    (json_int_t)direct_ms(r, t), "optional",
		                                    optional));
	if (json_object_get(j, "keys"))
		weigh_put(r, t, j);
	return j;
}

bool coord_is_stored(const struct run_task *t)
{
	return json_array_size(json_object_get(t->answer, "stored")) > 0;
}

void coord_name_stored(const struct run_task *t, int from, int to, json_t *part)
{
	const json_t *sizes = json_object_get(t->answer, "partitions");
	json_int_t header = data_get_int(t->answer, "stored.0.bytes", 0), at = 0, end = 0;
	for (int i = 0; i < (int)json_array_size(sizes); i++) {
		json_int_t bytes = data_get_int(json_array_get(sizes, (size_t)i), "bytes", 0);
		header -= bytes;
		at += i < from ? bytes : 0;
		end += i < to ? bytes : 0;
	}
	json_object_update_new(part, json_pack("{s:O, s:I, s:I, s:I}", "stored",
	                                       json_object_get(t->answer, "stored"), "header",
	                                       header, "at", header + at, "end", header + end));
}

bool coord_is_mostly_ready(const struct run *r, size_t stage)
{
	const struct coord_stage *s = &r->d->stages[stage];
	size_t all = 0, done = 0, stored = 0;
	for (const struct coord_link *link = s->links; link < s->links + s->n_links; link++) {
		for (size_t i = 0; i < r->d->stages[link->stage].n_tasks; i++, all++) {
			const struct run_task *t = &r->tasks[r->first[link->stage] + i];
			done += t->state == TASK_DONE;
			stored += coord_is_stored(t);
		}
	}
	return stored && 2 * done > all;
}

/* An attempt whose answer never came may have written too. */
void coord_bucket_end(struct run *r)
{
	for (const struct run_task *t = r->tasks; r->prefix && t < r->tasks + r->n_tasks; t++) {
		int attempts = t->attempts - (t->answer && !json_object_get(t->answer, "stored"));
		for (int i = 0; i < attempts && (coord_stores(r, t) || coord_is_stored(t)); i++) {
			_cleanup_json_ json_t *keys = keys_of(r, t, i);
			for (size_t k = 0; k < json_array_size(keys); k++)
				coord_sweep_delete(coord_sweep(r->c),
				                   json_string_value(json_array_get(keys, k)));
		}
	}
	free(r->prefix);
}
