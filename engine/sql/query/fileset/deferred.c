#include "engine/sql/query/fileset/deferred.h"

#include "engine/catalog/state/files/file_index.h"

enum {
	PARTITIONS_MIN = 128,
	SLICE_SHARE = 4, /* Beyond a quarter of the partitions, copying all files is faster. */
};

static void add_slice(struct plan_table *copy, const struct meta_table *t,
                      const int64_t *partitions, size_t n)
{
	_cleanup_(meta_table_slice_clear) struct meta_table slice =
		meta_table_slice(t, partitions, n);
	plan_table_add_files(copy, &slice);
}

bool sql_defer_files(struct plan_table *copy, const struct meta_table *t)
{
	copy->partial = t->partitions && t->partitions->n >= PARTITIONS_MIN;
	if (copy->partial)
		add_slice(copy, t, NULL, 0);
	return copy->partial;
}

static void add_needed(const struct plan_query *q, struct plan_table *copy,
                       const struct meta_table *t)
{
	VEC(int64_t) ids = { 0 };
	const size_t n = t->partitions->n;
	bool all = false;
	for (const struct plan_scan *s = q->scans; s < q->scans + q->n_scans; s++) {
		all |= s->table == copy && ids.n + n - s->n_pruned > n / SLICE_SHARE;
		for (size_t i = 0; s->table == copy && !all && i < n - s->n_pruned; i++)
			vec_push(&ids, s->remaining[i]);
	}
	if (all)
		plan_table_add_files(copy, t);
	else
		add_slice(copy, t, ids.v, ids.n);
	copy->partial = !all;
	vec_free(&ids);
}

bool sql_deferred_files(struct meta *m, struct plan_query *q)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	for (size_t i = 0; i < q->n_tables; i++) {
		struct plan_table *copy = q->tables[i];
		if (!copy->partial)
			continue;
		const struct meta_table *t = meta_table_by_id(locked, copy->id);
		if (!t || t->version != copy->version || t->schema != copy->schema ||
		    t->partitions != copy->partitions)
			return false;
		add_needed(q, copy, t);
	}
	plan_skip_tablets(q);
	return true;
}
