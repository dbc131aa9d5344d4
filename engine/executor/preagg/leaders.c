#include "engine/executor/preagg/leaders.h"

#include "engine/executor/scan/transfer.h"
#include "lib/data/json.h"

/* Returns the hint of the first aggregation, or NULL if no other measure ranks the groups. The source has the filters already, and a
 * summary would hide its rows. */
static json_t *without_distinct_counts(const json_t *scan)
{
	const size_t ranking = (size_t)data_get_int(scan, "top.measure", -1);
	const json_t *all = json_object_get(scan, "measures"),
		     *measure = json_array_get(all, ranking);
	if (!measure || data_is(measure, "op", "distinct"))
		return NULL;
	json_t *own = json_copy((json_t *)scan), *top = json_copy(json_object_get(scan, "top"));
	(void)json_object_set_new(top, "measure", json_integer(0));
	(void)json_object_set_new(own, "top", top);
	(void)json_object_set_new(own, "measures", json_pack("[O]", measure));
	(void)json_object_del(own, "filters");
	(void)json_object_del(own, "prune");
	(void)json_object_del(own, "summaries");
	return own;
}

struct narrowing {
	struct preagg_key *key;
	uint64_t *leads; /* A bit for each code that a leading group has. */
	uint32_t max_code;
};

static void narrow_unit(void *arg, struct scan_cursor *c)
{
	const struct narrowing *x = arg;
	struct scan_unit *unit = &c->source->units.v[c->unit - c->source->units.v];
	const size_t words = segment_words(c->rows), bytes = words * sizeof(*c->mask);
	uint32_t scratch[SEGMENT_GROUP_ROWS];
	uint16_t rows[SEGMENT_GROUP_ROWS + 8];
	const size_t n = scan_kernels()->select(c->mask, words, rows);
	struct preagg_view view;
	if (!preagg_key_view(x->key, c, rows, n, scratch, &view))
		return;
	for (size_t i = 0; i < n; i++) {
		const uint32_t code = preagg_code(view.width, view, rows[i]);
		if (code > x->max_code || !segment_bit(x->leads, code))
			segment_clear_bit(c->mask, rows[i]);
	}
	scan_cache_release(view.block);
	unit->rows = (uint32_t)scan_kernels()->count(c->mask, words);
	unit->mask = memcpy(unit->mask ? unit->mask : xmalloc(bytes), c->mask, bytes);
	c->counters[SCAN_ROWS_TOP] += n - unit->rows;
}

static int narrow(struct preagg *first, struct preagg_key *k, struct err *err)
{
	autofree uint64_t *leads = xcalloc(segment_words(k->max_code + 1UL), sizeof(*leads));
	for (size_t i = 0; i < first->groups.n; i++) {
		const size_t class = first->groups.v[i].combination / k->stride % k->classes->n;
		segment_set_bit(leads,
		                k->classes->map ? k->classes->codes.v[class] : class + !k->nulls);
	}
	struct narrowing x = { k, leads, k->max_code };
	return scan_apply_filters(first->job.source, first->job.threads, narrow_unit, &x, err);
}

int preagg_keep_leaders(struct preagg *p, struct err *err)
{
	const size_t leaders = (size_t)data_get_int(p->job.scan, "top.rows", 0);
	if (!leaders || p->n_keys == p->n_groups || p->unnested)
		return 0;
	_cleanup_json_ json_t *scan = without_distinct_counts(p->job.scan);
	const size_t key = scan ? preagg_choose_leading_key(p, leaders) : SIZE_MAX;
	if (key == SIZE_MAX)
		return 0;
	struct preagg_job job = p->job;
	_cleanup_(preagg_freep) struct preagg *first = NULL;
	job.scan = scan;
	if (preagg_run(&job, &first, err) < 0 || narrow(first, &first->keys[key], err) < 0)
		return err->code;
	return 1;
}
