#include "engine/catalog/state/load_job.h"

#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

int meta_progress_check(const struct meta_state *s, const struct meta_table *t, json_t *properties,
                        struct err *err)
{
	const char *name = json_object_iter_key(json_object_iter(properties));
	if (!str_starts(str_of(name), META_PROGRESS))
		return 0;
	_cleanup_json_ json_t *before =
		json_loads(data_str(json_object_get(t->properties, name)).p, 0, NULL);
	_cleanup_json_ json_t *after =
		json_loads(data_str(json_object_get(properties, name)).p, 0, NULL);
	const json_t *job = json_object_get(json_object_get(s->definitions, META_LOAD_JOB),
	                                    data_text(after, "job"));
	if (data_get_int(after, "batch", 0) == data_get_int(before, "batch", 0) + 1 &&
	    json_equal(data_get(job, "is.epoch"), data_get(after, "epoch")))
		return 0;
	return err_set(err, SQL_ERR(1317),
	               "The Routine Load job has changed since this batch began");
}

void meta_progress_forget(struct meta_state *s, const json_t *job)
{
	struct meta_table *t = meta_state_table_by_id(s, data_get_int(job, "is.table_id", 0));
	autofree char *name =
		xasprintf(META_PROGRESS "%lld", (long long)data_get_int(job, "id", 0));
	if (!t || !json_object_get(t->properties, name))
		return;
	_cleanup_json_ json_t *old = t->properties; /* others may hold it */
	t->properties = json_copy(old);
	json_object_del(t->properties, name);
}

void meta_job_merge(json_t *is, json_t *fields, json_t *removed)
{
	(void)json_object_update_recursive(is, fields);
	for (void *at = json_object_iter(removed); at; at = json_object_iter_next(removed, at))
		DATA_EACH(name, json_object_iter_value(at))
			(void)json_object_del(json_object_get(is, json_object_iter_key(at)),
			                      data_str(name).p);
}

static bool move_target(json_t *target, int64_t from, int64_t to)
{
	const bool moves = data_get_int(target, "table_id", 0) == from;
	if (moves)
		json_object_set_new(target, "table_id", json_integer(to));
	return moves;
}

void meta_load_jobs_move(struct meta_state *s, int64_t from, int64_t to)
{
	json_t *jobs = json_object_get(s->definitions, META_LOAD_JOB);
	for (void *at = json_object_iter(jobs); at; at = json_object_iter_next(jobs, at)) {
		json_t *is = json_object_get(json_object_iter_value(at), "is");
		bool moved = move_target(is, from, to);
		DATA_EACH(data, json_object_get(is, "data")) /* of a Broker Load */
			moved |= move_target(data, from, to);
		if (!moved)
			continue;
		/* A new epoch restarts the job, which a running export would not survive. */
		if (!data_is(is, "state", "EXPORTING"))
			json_object_set_new(is, "epoch",
			                    json_integer(data_get_int(is, "epoch", 0) + 1));
	}
}
