/* Stores task outputs in the query cache once the query has its result. */
#include "engine/scheduler/coord/coord_priv.h"
#include "lib/data/json.h"

static void keep(struct run *r, const struct run_task *t, const struct cache_key *key)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	_cleanup_buf_ struct buf bytes = BUF_INIT(CACHE_ROWS_BYTES);
	bool again = false;
	if (coord_fetch(r, t, &rows, &again) < 0 || xchg_reader_copy(rows, &bytes, r->err) < 0)
		return;
	autofree char *columns = data_json_text(json_object_get(t->answer, "columns"));
	cache_put(r->job->cache->store, key, str_of(columns), (struct str){ bytes.p, bytes.len });
}

void coord_keep(struct run *r)
{
	const struct coord_cache *with = r->job->cache;
	if (r->d->cached.hits == r->d->cached.ranges)
		return;
	const struct coord_stage *s = &r->d->stages[r->d->n_stages - 2];
	struct err *of_query = r->err, ignored = ERR_INIT;
	int64_t all = 0;
	r->err = &ignored;
	cache_see(with->store, r->d->cached.family);
	for (size_t i = 0; i < s->n_tasks; i++) {
		const struct run_task *t = &r->tasks[r->first[r->d->n_stages - 2] + i];
		int64_t bytes = data_get_int(t->answer, "bytes", 0);
		all += bytes;
		if (bytes > with->entry_bytes ||
		    data_get_int(t->answer, "rows", 0) > with->entry_rows || all > CACHE_ROWS_BYTES)
			cache_refuse(with->store, r->d->cached.family);
		else if (t->state == TASK_DONE && !r->gone[t->node] &&
		         json_object_get(t->answer, "columns"))
			keep(r, t, &s->tasks[i].entry);
	}
	r->err = of_query;
}
