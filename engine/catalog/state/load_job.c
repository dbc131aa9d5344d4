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
