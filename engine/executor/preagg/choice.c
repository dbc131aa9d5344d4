/* Whether the scan aggregates the rows that pass, or leaves them to DuckDB. */
#include <errno.h>

#include "engine/executor/preagg/leaders.h"
#include "lib/data/json.h"

enum {
	READ_PER_ROW = 32,   /* with more, encoding whole pages may cost more than it saves */
	FEW_VALUES = 4096,   /* are cheap, however few the rows */
	ROWS_PER_VALUE = 8,  /* with fewer, DuckDB groups the rows themselves as fast */
	ROWS_PER_ENTRY = 16, /* with fewer, a page's own dictionary saves little hashing */
	FEW_ROWS = 1 << 13,  /* are hashed in less time than DuckDB needs to plan them */
	GROUPS_PER_MATCH = 2,
	VALUES_PER_LEADER = 128, /* With fewer, the leading groups may have many of the rows. */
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

/* The source must have a row group. */
static struct scan_cursor *cursor_at_largest(struct scan_source *s)
{
	const struct scan_unit *largest = s->units.v;
	for (size_t i = 1; i < s->units.n; i++)
		largest = s->units.v[i].size > largest->size ? &s->units.v[i] : largest;
	struct scan_cursor *c = scan_cursor_new(s);
	scan_cursor_move(c, largest);
	return c;
}

/* The codes of one row group may be the first few of a large dictionary. */
static bool has_more_values(const struct preagg_key *k, struct scan_cursor *c, uint64_t than)
{
	return (k->dictionary && preagg_dictionary_size(k->dictionary) > than) ||
	       values_of(k, c) > than;
}

size_t preagg_choose_leading_key(struct preagg *p, size_t leaders)
{
	/* Both aggregations would run a lookup, and its inputs can be read only once. */
	for (size_t i = 0; i < p->n_keys; i++)
		if (preagg_key_has_lookup(&p->keys[i]) || p->keys[i].is_compound)
			return SIZE_MAX;
	if (!p->job.source->units.n || p->job.source->estimate <= leaders * VALUES_PER_LEADER)
		return SIZE_MAX;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = cursor_at_largest(p->job.source);
	bool is_costly = false;
	for (size_t i = p->n_groups; i < p->n_keys; i++)
		is_costly |= p->keys[i].dictionary && has_more_values(&p->keys[i], c, FEW_VALUES);
	for (size_t i = 0; is_costly && i < p->n_groups; i++)
		if (!preagg_key_is_computed(&p->keys[i]) &&
		    has_more_values(&p->keys[i], c, leaders * VALUES_PER_LEADER))
			return i;
	return SIZE_MAX;
}

/* Makes the keys with many values encode only the rows that pass. False: one cannot. */
static bool encode_sparingly(struct preagg *p, bool by_row)
{
	struct scan_source *s = p->job.source;
	if (!s->units.n)
		return false;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = cursor_at_largest(s);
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
