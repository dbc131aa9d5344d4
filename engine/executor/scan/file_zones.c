#include "engine/executor/scan/file_zones.h"

#include "engine/executor/scan/parquet_priv.h"

enum { LEAST_GROUPS = 4 };

struct scan_known_zones {
	unsigned improvements; /* The file's count when the zones were computed. */
	struct scan_file_zones zones;
};

static struct scan_file_zones combine_groups(struct scan_address a)
{
	const struct segment *s = a.file->segment;
	struct segment_page_info all = { .min = INT64_MAX, .max = INT64_MIN }, common = {
		.min = INT64_MIN, .max = INT64_MAX, .nulls = 1, .entries = 1
	};
	for (a.group = 0; a.group < s->n_groups; a.group++) {
		const struct segment_page_info z = scan_parquet_zone(a);
		all.unknown |= z.unknown;
		all.nulls |= z.nulls > 0;
		common.nulls &= z.nulls > 0;
		if (z.nulls == s->group_rows[a.group]) {
			common.unknown = true;
			continue;
		}
		all.min = MIN(all.min, z.min);
		all.max = MAX(all.max, z.max);
		all.entries |= z.entries > 0;
		common.entries &= z.entries > 0;
		common.min = MAX(common.min, z.min);
		common.max = MIN(common.max, z.max);
	}
	if (all.min > all.max)
		all.nulls = SCAN_FILE_ZONE_ROWS;
	common.unknown |= common.min > common.max;
	return (struct scan_file_zones){ all, common };
}

bool scan_file_zones_of(const struct scan_part *part, size_t column, struct scan_file_zones *ret)
{
	const struct scan_origin *o = &part->map[column];
	if (!part->is_parquet || part->n_groups < LEAST_GROUPS || o->kind != SCAN_STORED)
		return false;
	struct scan_parquet *p = part->file->parquet;
	const unsigned improvements = p->improvements;
	pthread_mutex_lock(&p->zones_lock);
	const bool is_new = !p->zones[o->column];
	if (is_new)
		p->zones[o->column] = xcalloc(1, sizeof(**p->zones));
	struct scan_known_zones *known = p->zones[o->column];
	if (is_new || known->improvements != improvements) {
		known->improvements = improvements;
		known->zones = combine_groups(
			(struct scan_address){ .file = part->file, .column = (uint32_t)o->column });
	}
	*ret = known->zones;
	pthread_mutex_unlock(&p->zones_lock);
	if (is_new)
		scan_cache_grow(&part->file->block, sizeof(*known));
	return !ret->all.unknown;
}

/* NOLINTNEXTLINE(misc-no-recursion): the depth of a predicate is limited where it is built */
bool scan_file_passes(const struct scan_part *part, const struct scan_predicate *p)
{
	const bool is_or = p->op == SCAN_OR;
	struct scan_file_zones zones;
	for (size_t i = 0; i < p->children.n; i++)
		if (scan_file_passes(part, p->children.v[i]) == is_or)
			return is_or;
	if (is_or || p->op == SCAN_AND)
		return !is_or;
	return scan_file_zones_of(part, p->column, &zones) &&
	       scan_predicate_judge(p, &zones.all, SCAN_FILE_ZONE_ROWS) == SCAN_ALL_ROWS;
}

/* NOLINTNEXTLINE(misc-no-recursion): the depth of a predicate is limited where it is built */
bool scan_file_may_prune(const struct scan_part *part, const struct scan_predicate *p)
{
	const bool is_and = p->op == SCAN_AND;
	struct scan_file_zones zones;
	for (size_t i = 0; i < p->children.n; i++)
		if (scan_file_may_prune(part, p->children.v[i]) == is_and)
			return is_and;
	if (is_and || p->op == SCAN_OR)
		return !is_and;
	if (!scan_file_zones_of(part, p->column, &zones))
		return true;
	if (scan_predicate_judge(p, &zones.all, SCAN_FILE_ZONE_ROWS) == SCAN_ALL_ROWS)
		return false;
	return zones.common.unknown ||
	       scan_predicate_judge(p, &zones.common, SCAN_FILE_ZONE_ROWS) == SCAN_NO_ROW;
}
