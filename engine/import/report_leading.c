/* Pivot tables and cloud bills put a total above its lines. The first rows show the levels: each has more fields than the one before. */
#include "engine/import/report.h"

enum { FAILURES_MAX = 20 };

static report_shape fields_of(const struct report *r, const struct report_row *row)
{
	return row->shape & ((report_shape)r->texts << IMPORT_KEY_COLUMNS | r->texts);
}

static bool is_above(const struct report *r, const struct report_row *a, const struct report_row *b)
{
	const uint64_t upper = (uint64_t)fields_of(r, a), lower = (uint64_t)fields_of(r, b);
	if (upper != lower)
		return !(upper & ~lower) ||
		       (__builtin_popcountll(upper) == 1 && upper < (lower & -lower));
	return a->declared > b->declared || fields_of(r, a) < fields_of(r, b);
}

static void close_level(struct report *r, struct report_level *level)
{
	struct report_leading *l = &r->leading;
	__int128 sums[REPORT_AMOUNTS] = { 0 };
	if (!level->open)
		return;
	level->open = false;
	const bool grand =
		level->lines == l->lines && level->row.nonzero; /* it has no lines below it */
	for (size_t i = 0; i < r->n_amounts; i++)
		sums[i] = l->sums[i] - (grand ? 0 : level->before[i]);
	const struct report_match m = import_match(r, r->outlines, &level->row, sums,
	                                           l->lines - (grand ? 0 : level->lines));
	vec_push(&l->totals, level->row.line);
	if (m.wrong ? m.equal > m.wrong : m.equal || m.zeros)
		l->convincing |= !m.missing && m.addends > 1 &&
		                 (m.digits >= REPORT_DIGITS || (m.equal && l->totals.n > 1));
	else
		l->failures++;
	if ((m.wrong || (!m.equal && !m.zeros)) && !l->difference.line)
		l->difference = import_match_difference(r, &level->row, sums);
}

static void add_to_levels(struct report *r, const struct report_row *row)
{
	struct report_leading *l = &r->leading;
	size_t at = 0;
	while (at < l->depth && (fields_of(r, row) != fields_of(r, &l->levels[at].row) ||
	                         row->declared < l->levels[at].row.declared))
		at++;
	if (at == l->depth) {
		for (size_t i = 0; i < r->n_amounts; i++)
			l->sums[i] += row->values[i];
		l->lines++;
		l->any |= row->shape;
		return;
	}
	for (size_t i = at; i < l->depth; i++)
		close_level(r, &l->levels[i]);
	l->levels[at] = (struct report_level){ .row = *row, .lines = l->lines, .open = true };
	memcpy(l->levels[at].before, l->sums, sizeof(l->sums));
	if (l->failures > FAILURES_MAX || l->totals.n > IMPORT_TOTALS_MAX)
		l->depth = 0;
}

void import_leading_add(struct report *r)
{
	struct report_leading *l = &r->leading;
	if (!l->first.line) {
		l->first = l->levels->row = r->row;
	} else if (!l->settled && l->depth < REPORT_LEVELS &&
	           is_above(r, &l->levels[l->depth].row, &r->row)) {
		l->levels[l->depth++].open = true;
		l->levels[l->depth].row = r->row;
	} else if (!l->settled) {
		l->settled = true;
		add_to_levels(r, &l->levels[l->depth].row);
	}
	if (l->settled && l->depth)
		add_to_levels(r, &r->row);
}

bool import_leading_end(struct report *r)
{
	struct report_leading *l = &r->leading;
	for (size_t i = 0; i < l->depth; i++)
		close_level(r, &l->levels[i]);
	return l->depth && l->convincing && 2 * l->failures < (int64_t)l->totals.n;
}
