/* Whether the scan aggregates the rows that pass, or leaves them to DuckDB. */
#include <errno.h>

#include "engine/executor/preagg/preagg_priv.h"
#include "lib/data/json.h"

enum {
	READ_PER_ROW = 32,   /* with more, encoding whole pages may cost more than it saves */
	FEW_VALUES = 4096,   /* are cheap, however few the rows */
	ROWS_PER_VALUE = 8,  /* with fewer, DuckDB groups the rows themselves as fast */
	ROWS_PER_ENTRY = 16, /* with fewer, a page's own dictionary saves little hashing */
	FEW_ROWS = 1 << 13,  /* are hashed in less time than DuckDB needs to plan them */
	GROUPS_PER_MATCH = 2,
};

/* An estimate from one row group. UINT64_MAX: encoding would hash the value of most rows. */
static uint64_t values_of(const struct preagg_key *k, struct scan_cursor *c)
{
	if (!k->dictionary)
		return k->max_code;
	const uint32_t known = preagg_dictionary_max(k->dictionary, c, k->column);
	if (known)
		return known;
	const struct segment_page *page = k->about->type.kind == SEGMENT_BYTES && !k->unnests
	                                          ? scan_cursor_page(c, k->column)
	                                          : NULL;
	return page && page->codes && (page->shared || page->entries <= page->rows / ROWS_PER_ENTRY)
	               ? page->entries
	               : UINT64_MAX;
}

/* Makes the keys with many values encode only the rows that pass. False: one cannot. */
static bool encode_sparingly(struct preagg *p, bool by_row)
{
	struct scan_source *s = p->job.source;
	const struct scan_unit *largest = s->units.v;
	if (!s->units.n)
		return false;
	for (size_t i = 1; i < s->units.n; i++)
		largest = s->units.v[i].size > largest->size ? &s->units.v[i] : largest;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	scan_cursor_move(c, largest);
	for (struct preagg_key *k = p->keys; k < p->keys + p->n_keys; k++) {
		if (values_of(k, c) <= FEW_VALUES + s->estimate / ROWS_PER_VALUE)
			continue;
		if (!by_row || !k->dictionary || k->unnests || json_object_get(k->json, "sql"))
			return false;
		preagg_key_by_row(k, &p->job);
	}
	return true;
}

int preagg_check_rows(struct preagg *p, struct err *err)
{
	struct scan_source *s = p->job.source;
	uint64_t least = (uint64_t)data_get_int(p->job.scan, "least_rows", 0), read = 0;
	bool prepares = false;
	for (const struct preagg_key *k = p->keys; k < p->keys + p->n_keys; k++)
		prepares |= k->dictionary || (json_object_get(k->json, "sql") && !k->classes);
	for (size_t i = 0; i < s->units.n; i++)
		read += s->units.v[i].size;
	const bool few = s->estimate < least, narrow = least && s->estimate < read / READ_PER_ROW;
	if (prepares && (few || narrow) && !encode_sparingly(p, narrow || s->estimate < FEW_ROWS))
		return err_set(err, -E2BIG, "few rows pass its conditions");
	for (const struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++)
		if (preagg_key_matching_groups(k, s) * (double)GROUPS_PER_MATCH < 1)
			return err_set(err, -E2BIG, "a runtime filter on '%s' skips most rows",
			               k->about->name);
	return 0;
}
