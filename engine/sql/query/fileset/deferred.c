#include "engine/sql/query/fileset/deferred.h"

#include "engine/catalog/state/files/file_index.h"

enum { SLICE_SHARE = 4 }; /* beyond a quarter of the partitions, copying all files is faster */

static struct plan_table *copy_slice(const struct meta_table *t, const int64_t *partitions,
                                     size_t n)
{
	_cleanup_(meta_table_slice_clear) struct meta_table slice =
		meta_table_slice(t, partitions, n);
	struct plan_table *copy = plan_table_copy(&slice);
	copy->partial = true;
	return copy;
}

struct plan_table *sql_table_outline(const struct meta_table *t)
{
	return copy_slice(t, NULL, 0);
}

static struct plan_table *copy_needed(const struct plan_query *q, const struct plan_table *outline,
                                      const struct meta_table *t)
{
	VEC(int64_t) ids = { 0 };
	size_t n = t->partitions->n;
	bool all = false;
	for (const struct plan_scan *s = q->scans; s < q->scans + q->n_scans; s++) {
		all |= s->table == outline && ids.n + n - s->n_pruned > n / SLICE_SHARE;
		for (size_t i = 0; s->table == outline && !all && i < n - s->n_pruned; i++)
			vec_push(&ids, s->remaining[i]);
	}
	struct plan_table *copy = all ? plan_table_copy(t) : copy_slice(t, ids.v, ids.n);
	vec_free(&ids);
	return copy;
}

/* A load may have committed meanwhile; the query then reads the newer version. */
static bool fill(struct meta *m, const struct plan_query *q, struct plan_table *outline)
{
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, outline->id);
	bool same = t && t->schema == outline->schema && t->partitions == outline->partitions;
	_cleanup_(plan_table_freep) struct plan_table *copy =
		same ? copy_needed(q, outline, t) : NULL;
	meta_rdunlock(m);
	if (!same)
		return false;
	const struct plan_table old = *outline;
	*outline = *copy;
	outline->columns = old.columns; /* the bound query may borrow their strings */
	struct plan_column *unused = copy->columns;
	*copy = old;
	copy->columns = unused;
	return true;
}

bool sql_deferred_files(struct meta *m, struct plan_query *q)
{
	bool any = false;
	for (size_t i = 0; i < q->n_tables; i++) {
		if (!q->tables[i]->partial || q->tables[i]->view)
			continue;
		if (!fill(m, q, q->tables[i]))
			return false;
		any = true;
	}
	if (any)
		plan_skip_tablets(q);
	return true;
}
