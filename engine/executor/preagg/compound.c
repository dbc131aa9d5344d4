#include "engine/executor/preagg/compound.h"

#include <errno.h>

#include "engine/common/types/value.h"
#include "lib/data/json.h"

/* Returns a lower bound of the rows' values. The bound is the start of a year, so that reports on different months share an index. */
static int64_t least_value(const struct preagg_key *period, struct scan_source *s)
{
	enum { DAYS_MAX = 2900000 };
	const enum xchg_type type = period->about->type.id;
	if (!data_is(period->json, "component", "period") ||
	    (type != XCHG_DATE && type != XCHG_TIMESTAMP))
		return INT64_MIN;
	const int64_t unit = type == XCHG_DATE ? 1 : PREAGG_DAY_US,
		      days = preagg_zone_of(s, period->column).min / unit;
	int year = 0, month = 0, day = 0;
	if (days <= 0 || days > DAYS_MAX)
		return INT64_MIN;
	types_date_of(days, &year, &month, &day);
	int64_t first = 0;
	return types_day_of(year, 1, 1, &first) ? first * unit : INT64_MIN;
}

static bool find_components(struct preagg_key *keys, struct preagg_key *k)
{
	DATA_EACH(json, data_get(k->json, "match.components")) {
		struct preagg_key *from = keys;
		while (from < k &&
		       !json_equal(json_object_get(from->json, "id"), json_object_get(json, "key")))
			from++;
		if (from == k || from->compound)
			return false;
		from->compound = json_object_get(from->json, "component") ? k : NULL;
		vec_push(&k->links, (struct preagg_link){ .key = (size_t)(from - keys),
		                                          .attribute = (size_t)data_get_int(
								  json, "attribute", 0) });
	}
	return k->links.n > 0;
}

static int look_up(struct preagg_key *k, const struct preagg_job *job, struct err *err)
{
	return preagg_key_recall(k, job) ? 0 : preagg_key_classify(k, job, err);
}

int preagg_compound_open(struct preagg_key *keys, struct preagg_key *k,
                         const struct preagg_job *job, struct err *err)
{
	if (!json_object_get(k->json, "sql") || !find_components(keys, k))
		return err_set(err, -EINVAL, "a join is not supported");
	k->computed.name = keys[k->links.v->key].about->name;
	k->min = least_value(&keys[k->links.v[k->links.n - 1].key], job->source);
	int rc = look_up(k, job, err);
	for (size_t i = 0; rc == 0 && i < k->links.n; i++) {
		struct preagg_key *from = &keys[k->links.v[i].key];
		if (!from->compound)
			continue;
		from->component = i;
		if (from->by_cuts)
			rc = preagg_key_open_instants(from, job, err);
	}
	return rc;
}

void preagg_compound_propose(const struct preagg_key *own, struct preagg_key *proposal,
                             const struct preagg_job *job)
{
	struct err ignored = ERR_INIT;
	struct preagg_key loose = { .json = json_object_get(own->compound->json, "grouping"),
		                    .about = own->compound->about,
		                    .min = own->compound->min,
		                    .most_repeats = proposal->most_repeats,
		                    .is_compound = true };
	const bool is_loosened = loose.json && look_up(&loose, job, &ignored) == 0;
	proposal->json = own->json;
	proposal->compound = is_loosened ? &loose : own->compound;
	proposal->component = own->component;
	if (look_up(proposal, job, &ignored) < 0)
		proposal->classes = NULL;
	proposal->compound = NULL;
	preagg_key_close(&loose);
}

int preagg_compound_link(const struct preagg_key *keys, struct preagg_key *k, struct err *err)
{
	for (size_t i = 0; i < k->links.n; i++) {
		struct preagg_link *link = &k->links.v[i];
		const struct preagg_key *from = &keys[link->key];
		const struct preagg_component *c = preagg_index_component(k->classes->index, i);
		if (!from->compound &&
		    preagg_key_check_component(from, link->attribute, c, err) < 0)
			return err->code;
		link->offsets = xcalloc(from->classes->n + 1UL, sizeof(*link->offsets));
		for (uint32_t at = 0; at < from->classes->n; at++) {
			const uint32_t own =
				from->compound ? at
					       : preagg_key_match(from, at, link->attribute, c);
			link->offsets[at + 1] = own * c->stride;
		}
	}
	return 0;
}

SEGMENT_INLINE void add_component(unsigned width, bool run, const struct preagg_key *from,
                                  struct preagg_view v, const uint64_t *offsets,
                                  const uint16_t *rows, size_t n, uint64_t *restrict cells)
{
	const int32_t *map = from->classes->map;
	const size_t start = rows[0];
	if (!map) {
		for (size_t i = 0; i < n; i++)
			cells[i] += offsets[preagg_code(width, v, rows[i]) + from->nulls];
		return;
	}
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++) {
		int64_t class = map[preagg_code(width, v, run ? start + i : rows[i])];
		PREAGG_SCALAR(class);
		cells[i] += offsets[class + 1];
	}
}

void preagg_compound_encode(const struct preagg_key *keys, const struct preagg_key *k,
                            const struct preagg_view *views, const uint16_t *rows, size_t n,
                            uint32_t *scratch)
{
	if (!n)
		return;
	const bool run = (size_t)(rows[n - 1] - rows[0]) == n - 1;
	uint64_t cells[PREAGG_BATCH] = { 0 };
	uint32_t codes[PREAGG_BATCH];
	for (const struct preagg_link *l = k->links.v; l != vec_end(&k->links); l++) {
		const struct preagg_view v = views[l->key];
		if (run)
			SEGMENT_BY_WIDTH(v.width, add_component, true, &keys[l->key], v, l->offsets,
			                 rows, n, cells);
		else
			SEGMENT_BY_WIDTH(v.width, add_component, false, &keys[l->key], v,
			                 l->offsets, rows, n, cells);
	}
	preagg_index_find(k->classes->index, cells, n, run ? scratch + rows[0] : codes);
	for (size_t i = 0; !run && i < n; i++)
		scratch[rows[i]] = codes[i];
}

void preagg_compound_classify(const struct preagg_key *keys, const struct preagg_key *k,
                              int32_t (*classes)[PREAGG_BATCH], size_t n)
{
	uint64_t cells[PREAGG_BATCH] = { 0 };
	uint32_t codes[PREAGG_BATCH];
	for (const struct preagg_link *l = k->links.v; l != vec_end(&k->links); l++)
		for (size_t i = 0; i < n; i++)
			cells[i] += l->offsets[classes[l->key][i] + 1];
	preagg_index_find(k->classes->index, cells, n, codes);
	for (size_t i = 0; i < n; i++)
		classes[k - keys][i] = k->classes->map[codes[i]];
}
