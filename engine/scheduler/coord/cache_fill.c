/* Stores task outputs in the query cache once the query has its result. */
#include "engine/scheduler/coord/coord_priv.h"
#include "lib/data/json.h"

static void keep(struct run *r, const struct run_task *t, const struct coord_task *planned)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	bool again = false;
	if (coord_fetch(r, t, &rows, &again) < 0)
		return;
	const uint32_t n = planned->entries.v[planned->entries.n - 1].label + 1;
	autofree struct buf *by_label = xcalloc(n, sizeof(*by_label));
	for (uint32_t label = 0; label < n; label++)
		by_label[label] = (struct buf)BUF_INIT(CACHE_ROWS_BYTES);
	autofree char *columns = data_json_text(json_object_get(t->answer, "columns"));
	const bool is_divided = cache_entry_divide(rows, n, by_label, r->err) == 0;
	for (size_t i = 0; is_divided && i < planned->entries.n; i++) {
		const struct cache_labeled_key *entry = &planned->entries.v[i];
		cache_put(r->job->cache->store, &entry->key, str_of(columns),
		          buf_str(&by_label[entry->label]));
	}
	for (uint32_t label = 0; label < n; label++)
		buf_free(&by_label[label]);
}

/* The limits apply to the average of a task's entries. */
static bool is_too_large(const struct coord_cache *with, const struct run_task *t, size_t entries)
{
	return data_get_int(t->answer, "bytes", 0) / (int64_t)entries > with->entry_bytes ||
	       data_get_int(t->answer, "rows", 0) / (int64_t)entries > with->entry_rows;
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
		all += data_get_int(t->answer, "bytes", 0);
		if (is_too_large(with, t, s->tasks[i].entries.n) || all > CACHE_ROWS_BYTES)
			cache_refuse(with->store, r->d->cached.family);
		else if (t->state == TASK_DONE && !r->gone[t->node] &&
		         json_object_get(t->answer, "columns"))
			keep(r, t, &s->tasks[i]);
	}
	r->err = of_query;
}
