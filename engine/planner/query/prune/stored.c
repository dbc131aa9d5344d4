/* Prunes the partitions of local and shared-data tables by conditions that are more than comparisons with literals. */
#include <sys/param.h>

#include "engine/catalog/state/partition/partition_index.h"
#include "engine/common/types/names.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/query/prune/bounds.h"
#include "engine/planner/query/prune/date_parse.h"
#include "engine/planner/query/prune/note.h"
#include "engine/planner/query/prune/partition.h"
#include "engine/planner/query/prune/ranges.h"
#include "engine/planner/query/prune/scan.h"
#include "engine/planner/query/prune/tuples.h"
#include "engine/planner/query/rules.h"
#include "lib/data/json.h"

#define DAY ((int64_t)86400 * 1000 * 1000)

static const json_t *elements_of(const struct plan_scan *s)
{
	return json_object_get(s->table->partitions->by, "columns");
}

/* Returns the position of the partition element that is or begins with this column, or SIZE_MAX if there is none. */
static size_t element_of(const struct plan_scan *s, const char *column)
{
	DATA_EACH(element, elements_of(s))
		if (str_caseeqs(str_of(data_text(element, "name")), column))
			return element_at;
	return SIZE_MAX;
}

static bool is_partition_column(void *scan, const char *column)
{
	return element_of(scan, column) != SIZE_MAX;
}

static size_t count_remaining(const struct plan_scan *s)
{
	return s->table->partitions && !s->empty ? s->table->partitions->n - s->n_pruned : 0;
}

/* == constants =============================================================================================== */
static bool is_partition_operand(const void *scan, const json_t *e)
{
	_cleanup_json_ json_t *parsed = plan_without_date_parse(e);
	return plan_partition_column(scan, parsed ? parsed : e, &(struct meta_condition){ 0 });
}

static bool is_literal(const json_t *e)
{
	return ast_is(e, "CONSTANT") || plan_constant_text(e);
}

static json_t *folded(struct plan_pruner *p, const struct plan_scan *s, json_t *tree)
{
	return plan_fold_constants(p, tree,
	                           &(struct plan_folding){ is_partition_operand, is_literal, s });
}

json_t *plan_fold_partition_constants(struct plan_pruner *p, const struct plan_scan *s, json_t *e)
{
	json_t *copy = folded(p, s, e);
	return copy ? copy : json_incref(e);
}

/* == ranges ================================================================================================== */
static bool has_lists(const struct plan_scan *s)
{
	const char *end = NULL;
	size_t columns = 0;
	(void)meta_partition_packed(s->table->partitions->v, &columns, &end);
	return columns;
}

/* Listed integers are evaluated as tuples. */
static enum plan_axis axis_of(void *scan, const char *column)
{
	const struct plan_scan *s = scan;
	const json_t *element = json_array_get(elements_of(s), element_of(s, column));
	const struct types_type type = types_parse(plan_column_type(s->table, column));
	if (element && types_is_time(type))
		return PLAN_AXIS_DAYS;
	return element && types_kind_is_machine_integer(type.kind) &&
	                       (!has_lists(s) || json_object_get(element, "expression"))
	               ? PLAN_AXIS_INTEGERS
	               : PLAN_AXIS_NONE;
}

static void widen(struct plan_run *span, bool days, const char *text)
{
	int64_t value = 0;
	if (!text ||
	    !(days ? types_time_of(str_of(text), &value) : str_to_i64(str_of(text), &value) == 0))
		return;
	value = days ? value / DAY : value;
	*span = (struct plan_run){ MIN(span->first, value), MAX(span->last, value) };
}

static void widen_by_partition(struct plan_run *span, bool days, const struct meta_partition *one,
                               size_t element)
{
	const char *end = NULL;
	size_t columns = 0;
	const char *at = meta_partition_packed(one, &columns, &end);
	for (size_t i = 0; at < end; i++) {
		const char *text = meta_partition_next(&at);
		if (!columns || i % columns == element)
			widen(span, days, text);
	}
}

static bool span_of(void *scan, const char *column, struct plan_run *ret)
{
	const struct plan_scan *s = scan;
	const struct meta_partitions *p = s->table->partitions;
	const struct meta_condition c = { .column = element_of(s, column),
		                          .type = plan_column_type(s->table, column) };
	const bool days = types_is_time(types_parse(c.type));
	*ret = (struct plan_run){ INT64_MAX, INT64_MIN };
	if (json_object_get(json_array_get(elements_of(s), c.column), "expression")) {
		/* Such integers are usually seconds, of which there are too many. */
		for (size_t i = 0; days && i < p->n; i++)
			DATA_EACH(bound, meta_partition_bounds(p, i, c.column))
				widen(ret, days, json_string_value(bound));
		return true;
	}
	const struct meta_partition_order *order = meta_partitions_order(p, &c);
	for (size_t rank = 0; rank < p->n;
	     rank = rank || order->sorted < 2 ? rank + 1 : order->sorted - 1)
		widen_by_partition(ret, days, &p->v[order->positions[rank]], c.column);
	return true;
}

/* Prunes by the scan's conditions from position `first` on. */
static void apply(struct plan_pruner *p, struct plan_scan *s, size_t first)
{
	json_t *added = json_array();
	for (size_t i = first; i < json_array_size(s->conditions); i++)
		json_array_append(added, json_array_get(s->conditions, i));
	_cleanup_json_ json_t *all = plan_all_of(added);
	if (first == json_array_size(s->conditions))
		return;
	_cleanup_json_ json_t *literal = plan_fold_partition_constants(p, s, all);
	plan_prune_by(s, literal);
	plan_check_empty(s);
}

/* == listed values =========================================================================================== */
struct listed {
	const struct plan_scan *scan;
	VEC(int64_t) partitions; /* The partition ID of each tuple. */
	bool lacks_some;
};

/* All partitions are listed, so that the cached result serves every range of the other columns. */
static json_t *list_tuples(void *listed)
{
	struct listed *l = listed;
	const struct meta_partitions *p = l->scan->table->partitions;
	json_t *tuples = json_array();
	l->partitions.n = 0;
	for (size_t i = 0; i < p->n; i++) {
		_cleanup_json_ json_t *values = meta_partition_values(&p->v[i]);
		l->lacks_some |= !data_get(values, "in.0");
		DATA_EACH(tuple, json_object_get(values, "in")) {
			json_array_append(tuples, tuple);
			vec_push(&l->partitions, p->v[i].id);
		}
	}
	return tuples;
}

static json_t *listed_columns(const struct plan_scan *s)
{
	json_t *columns = json_object();
	for (size_t i = 0; has_lists(s) && i < s->table->n_columns; i++) {
		const struct plan_column *c = &s->table->columns[i];
		DATA_EACH(element, elements_of(s))
			if (str_caseeqs(str_of(data_text(element, "name")), c->name) &&
			    !json_object_get(element, "unit") &&
			    !json_object_get(element, "expression"))
				json_object_set_new(
					columns, c->name,
					json_pack("{s:I}", "at", (json_int_t)element_at));
	}
	return columns;
}

static void prune_by_tuples(struct plan_pruner *p, struct plan_scan *s, json_t *undecided)
{
	_cleanup_json_ json_t *columns = listed_columns(s);
	struct listed l = { .scan = s };
	autofree bool *passing = plan_passing_tuples(
		p, s, &(struct plan_tuples){ columns, list_tuples, &l, s->table->rows }, undecided);
	size_t n = 0;
	for (size_t i = 0; passing && i < l.partitions.n; i++)
		if (passing[i] && (!n || l.partitions.v[n - 1] != l.partitions.v[i]))
			l.partitions.v[n++] = l.partitions.v[i];
	if (passing && !l.lacks_some)
		plan_keep_partitions(s, l.partitions.v, n);
	vec_free(&l.partitions);
}

/* == scans =================================================================================================== */
static json_t *undecided_of(struct plan_scan *s)
{
	json_t *undecided = json_array();
	DATA_EACH(e, s->conditions)
		if (plan_reads_column(s, e, is_partition_column, s) &&
		    !plan_partitions_decide(s, e))
			json_array_append(undecided, e);
	return undecided;
}

static void refine(struct plan_pruner *p, struct plan_scan *s)
{
	const struct plan_axes axes = { axis_of, span_of, s, s->table->rows };
	const bool evaluates = plan_pruner_applies(p, PLAN_RULE_EVALUATE);
	const size_t before = s->n_pruned;
	_cleanup_json_ json_t *undecided = undecided_of(s);
	size_t known = json_array_size(s->conditions);
	if (evaluates && json_array_size(undecided))
		plan_evaluate_ranges(p, s, &axes, undecided);
	apply(p, s, known);
	known = json_array_size(s->conditions);
	if (plan_pruner_applies(p, PLAN_RULE_LOOKUP) && count_remaining(s) > 1)
		plan_look_up_ranges(p, s, &axes);
	apply(p, s, known);
	if (evaluates && count_remaining(s) > 1)
		prune_by_tuples(p, s, undecided);
	p->narrowed |= s->n_pruned > before;
	if (p->explains && count_remaining(s) > 1)
		plan_note_unused(p, s, undecided, is_partition_column, s);
}

void plan_prune_stored(struct plan_pruner *p)
{
	for (size_t i = 0; i < p->q->n_scans; i++) {
		struct plan_scan *s = &p->q->scans[i];
		json_t *literals = count_remaining(s) ? folded(p, s, s->conditions) : NULL;
		if (literals) {
			json_decref(s->conditions);
			s->conditions = literals;
			_cleanup_json_ json_t *all = plan_all_of(json_incref(literals));
			plan_prune_by(s, all);
		}
		/* The files of a write's target decide what the write replaces. */
		if (count_remaining(s) > 1 && s->table != p->q->target)
			refine(p, s);
	}
}

void plan_prune_stored_files(struct plan_pruner *p)
{
	for (size_t i = 0; i < p->q->n_scans; i++) {
		struct plan_scan *s = &p->q->scans[i];
		const size_t known = json_array_size(s->conditions), before = s->n_pruned;
		if (count_remaining(s) > 1 && plan_pruner_applies(p, PLAN_RULE_BOUNDS)) {
			plan_add_bounds(p, s);
			apply(p, s, known);
		}
		p->narrowed |= s->n_pruned > before;
		if (p->explains)
			plan_note_files(s);
	}
}
