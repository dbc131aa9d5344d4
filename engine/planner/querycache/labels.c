#include "engine/planner/querycache/labels.h"

#include <stdlib.h>
#include <strings.h>

#include "engine/catalog/state/partition/partition_index.h"
#include "engine/catalog/state/state.h"
#include "engine/parser/ast/ast.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { LABELS_MAX = 256 };

struct partition {
	size_t position;   /* The partition's index in struct meta_partitions. */
	const char *least; /* Its least value, or NULL for a range without a lower bound. */
	struct plan_cached_range *first, *end;
	int64_t rows;
	uint32_t label;
};

struct labeling {
	const struct meta_partitions *all;
	const struct plan_column *column;
	VEC(struct partition) partitions;
	VEC(const char *) starts; /* The least value of each label from 1 on. */
};

static void labeling_release(struct labeling *l)
{
	vec_free(&l->partitions);
	vec_free(&l->starts);
}

/* Returns the only partition column, if the scan reads it anyway. */
static const struct plan_column *partition_column(const struct plan_scan *s,
                                                  const struct meta_partitions *p)
{
	if (!p || data_get(p->by, "columns.1") || data_get(p->by, "columns.0.expression"))
		return NULL;
	for (size_t i = 0; i < s->table->n_columns; i++)
		if (s->used[i] &&
		    strcasecmp(s->table->columns[i].name, data_text(p->by, "columns.0.name")) == 0)
			return &s->table->columns[i];
	return NULL;
}

/* Returns false for a value of NULL, which in an external table means that the value is unknown. */
static bool find_least(const struct labeling *l, struct partition *p)
{
	size_t columns = 0;
	const char *end = NULL;
	const char *values = meta_partition_packed(&l->all->v[p->position], &columns, &end);
	const bool is_range = columns == 0;
	p->least = values < end ? meta_partition_next(&values) : NULL;
	return p->least || is_range;
}

static bool list_partitions(struct labeling *l, struct plan_cached_range *ranges, size_t n)
{
	for (struct plan_cached_range *at = ranges; at < ranges + n;) {
		struct partition p = { .position = meta_partition_at(l->all, at->partition),
			               .first = at };
		for (; at < ranges + n && at->partition == p.first->partition; at++)
			p.rows += at->rows;
		p.end = at;
		if (p.position == l->all->n || !find_least(l, &p))
			return false;
		vec_push(&l->partitions, p);
	}
	return true;
}

static int by_least(const void *a, const void *b, void *labeling)
{
	const struct partition *x = a, *y = b;
	const struct labeling *l = labeling;
	if (!x->least || !y->least)
		return (x->least != NULL) - (y->least != NULL);
	return meta_value_compare(l->column->type, x->least, y->least);
}

static void assign_labels(struct labeling *l, int64_t least_rows)
{
	int64_t rows = 0;
	for (struct partition *p = l->partitions.v; p != vec_end(&l->partitions); p++) {
		if (p != l->partitions.v &&
		    (rows >= least_rows || p->first->variant != p[-1].first->variant)) {
			vec_push(&l->starts, p->least);
			rows = 0;
		}
		rows += p->rows;
		p->label = (uint32_t)l->starts.n;
	}
}

static enum meta_rows rows_from(const struct labeling *l, const struct partition *p,
                                const char *start)
{
	const struct meta_condition c = { .type = l->column->type,
		                          .op = META_AT_LEAST,
		                          .text = start };
	return meta_partition_judge(l->all, p->position, &c);
}

/* The starts ascend, so a partition need only be compared with the two around it. */
static bool starts_divide_partitions(const struct labeling *l)
{
	for (const struct partition *p = l->partitions.v; p != vec_end(&l->partitions); p++) {
		if (p->label > 0 && rows_from(l, p, l->starts.v[p->label - 1]) != META_ALL_ROWS)
			return false;
		if (p->label < l->starts.n && rows_from(l, p, l->starts.v[p->label]) != META_NO_ROW)
			return false;
	}
	return true;
}

/* NULL passes no comparison, and is stored in the first range. */
static json_t *label_expression(const struct labeling *l, const char *scan)
{
	if (!l->starts.n)
		return NULL;
	json_t *branches = json_array();
	for (size_t label = l->starts.n; label > 0; label--) {
		json_t *start =
			ast_new_cast(ast_new_string(l->starts.v[label - 1]), l->column->type);
		json_t *test = ast_new_compare("COMPARE_GREATERTHANOREQUALTO",
		                               ast_new_column(scan, l->column->name), start);
		json_array_append_new(branches, ast_new_branch(test, ast_new_int((int64_t)label)));
	}
	return ast_new_case_of(branches, ast_new_int(0));
}

json_t *plan_label_ranges(const struct plan_scan *s, const struct meta_partitions *partitions,
                          struct plan_cached_range *ranges, size_t n, int64_t least_rows)
{
	_cleanup_(labeling_release) struct labeling l = { .all = partitions,
		                                          .column =
		                                                  partition_column(s, partitions) };
	if (!l.column || !list_partitions(&l, ranges, n) || l.partitions.n < 2)
		return NULL;
	qsort_r(l.partitions.v, l.partitions.n, sizeof(*l.partitions.v), by_least, &l);
	assign_labels(&l, least_rows);
	if (l.starts.n >= LABELS_MAX || !starts_divide_partitions(&l))
		return NULL;
	for (const struct partition *p = l.partitions.v; p != vec_end(&l.partitions); p++)
		for (struct plan_cached_range *at = p->first; at < p->end; at++)
			at->label = p->label;
	return label_expression(&l, s->name);
}

void plan_add_label(json_t *partial, json_t *expression)
{
	json_t *label =
		ast_new_cast(expression ? json_deep_copy(expression) : ast_new_int(0), "INTEGER");
	if (expression) {
		json_t *groups = json_object_get(partial, "group_expressions");
		json_array_append_new(groups, json_deep_copy(label));
		plan_group_by_all(partial);
	}
	plan_add_partial_column(json_object_get(partial, "select_list"), label);
}
