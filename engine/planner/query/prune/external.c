/* Prunes Iceberg and Hive tables, and the remote queries of JDBC tables. */
#include "engine/catalog/lake/change.h"
#include "engine/catalog/lake/summary.h"
#include "engine/common/formats/field.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/prune/bounds.h"
#include "engine/planner/query/prune/file_tests.h"
#include "engine/planner/query/prune/note.h"
#include "engine/planner/query/prune/ranges.h"
#include "engine/planner/query/prune/scan.h"
#include "engine/planner/query/prune/tuples.h"
#include "engine/planner/query/rules.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

struct external {
	struct plan_pruner *pruner;
	const struct plan_table *table;
	struct lake_table *lake;
	/* The conditions that have not pruned, listed for each scan of the query. */
	json_t *undecided;
	/* The result of lake_partitioning() for an Iceberg table, computed on first use. */
	json_t *partitioning;
};

static void external_clear(struct external *x)
{
	json_decref(x->undecided);
	json_decref(x->partitioning);
}

static int64_t total_of(const struct lake_table *t, const char *key)
{
	int64_t n = 0;
	return str_to_i64(str_of(data_text(json_object_get(t->snapshot, "summary"), key)), &n) == 0
	               ? n
	               : INT64_MAX;
}

int64_t plan_external_files(const struct lake_table *t)
{
	enum { UNPARTITIONED_FILES = 8 };
	if (t->metadata)
		return total_of(t, "total-data-files");
	return data_get(t->is, "partition_columns.0") ? INT64_MAX : UNPARTITIONED_FILES;
}

static bool reads(const struct external *x, const struct plan_scan *s)
{
	return s->table == x->table && !s->empty;
}

static json_t *undecided_of(const struct external *x, const struct plan_scan *s)
{
	return json_array_get(x->undecided, (size_t)(s - x->pruner->q->scans));
}

static const json_t *partitioning_of(struct external *x)
{
	if (!x->partitioning && x->lake->metadata && !x->lake->rows)
		x->partitioning = lake_partitioning(x->lake);
	return x->partitioning;
}

static bool is_partition_column(void *external, const char *column)
{
	struct external *x = external;
	DATA_EACH(field, partitioning_of(x))
		if (data_is(field, "column", column) && !data_is(field, "transform", "void"))
			return true;
	return data_get_bool(field_by_name(x->lake->fields, column), "partition", false);
}

/* == ranges of Iceberg's columns ============================================================================= */
/* Bounds prune by any column, and the dates of a row are usually close to each other. */
static enum plan_axis axis_of(void *external, const char *column)
{
	struct external *x = external;
	const struct types_type type =
		lake_type(field_by_name(x->lake->fields, plan_original_name(x->table, column)));
	if (types_is_time(type))
		return PLAN_AXIS_DAYS;
	/* Any small source prunes the target of a write, which is worth a lookup only if the target is partitioned. */
	if (!types_kind_is_machine_integer(type.kind) ||
	    (x->table == x->pruner->q->target && !json_array_size(partitioning_of(x))))
		return PLAN_AXIS_NONE;
	return is_partition_column(x, column) ? PLAN_AXIS_INTEGERS : PLAN_AXIS_DATE_KEY;
}

/* The days of the partitions serve for every date column. Integer partitions are evaluated as tuples. */
static bool span_of(void *external, const char *column, struct plan_run *ret)
{
	struct external *x = external;
	struct lake_days days = { 0 };
	if (axis_of(x, column) != PLAN_AXIS_DAYS || !lake_partition_days(x->lake, NULL, &days))
		return false;
	*ret = (struct plan_run){ days.first, days.last };
	return true;
}

static void add_ranges(struct external *x, struct plan_scan *s)
{
	struct plan_pruner *p = x->pruner;
	const struct plan_axes axes = { axis_of, span_of, x, total_of(x->lake, "total-records") };
	if (!x->lake->metadata || x->lake->rows || !x->lake->snapshot ||
	    plan_external_files(x->lake) < 2)
		return;
	if (plan_pruner_applies(p, PLAN_RULE_EVALUATE))
		plan_evaluate_ranges(p, s, &axes, undecided_of(x, s));
	if (plan_pruner_applies(p, PLAN_RULE_BOUNDS))
		plan_add_bounds(p, s);
	if (plan_pruner_applies(p, PLAN_RULE_LOOKUP))
		plan_look_up_ranges(p, s, &axes);
}

static struct lake_test test_of_scan(struct external *x, struct plan_file_tester *tester,
                                     struct plan_scan *s)
{
	json_t *folded = plan_fold_file_constants(x->pruner, tester, s->conditions);
	if (folded) {
		json_decref(s->conditions);
		s->conditions = folded;
	}
	struct lake_test test = plan_file_test(tester, s->conditions, undecided_of(x, s));
	const size_t known = json_array_size(s->conditions);
	add_ranges(x, s);
	_cleanup_json_ json_t *added = json_array();
	while (json_array_size(s->conditions) > known) {
		json_array_append(added, json_array_get(s->conditions, known));
		json_array_remove(s->conditions, known);
	}
	if (!json_array_size(added))
		return test;
	folded = plan_fold_file_constants(x->pruner, tester, added);
	json_array_extend(s->conditions, folded ? folded : added);
	vec_push(&test.kids, plan_file_test(tester, folded ? folded : added, NULL));
	json_decref(folded);
	plan_check_empty(s);
	test.kind = s->empty ? LAKE_ANY : test.kind;
	if (s->empty)
		lake_test_clear(&test);
	return test;
}

/* == listed partition values ================================================================================= */
/* Returns a malloc'd flag for each tuple that is true if any scan may need it, or NULL if the scans may need all. */
static bool *needed_tuples(struct external *x, const struct plan_tuples *tuples,
                           size_t (*count)(void *arg))
{
	const struct plan_query *q = x->pruner->q;
	autofree bool *needed = NULL;
	for (const struct plan_scan *s = q->scans; s && s < q->scans + q->n_scans; s++) {
		if (!reads(x, s))
			continue;
		/* Iceberg's other conditions have pruned already. Hive's may compare values that its test cannot read. */
		_cleanup_json_ json_t *conditions =
			json_copy(x->lake->metadata ? undecided_of(x, s) : s->conditions);
		autofree bool *passing = plan_passing_tuples(x->pruner, s, tuples, conditions);
		if (!passing)
			return NULL;
		_cleanup_json_ json_t *left =
			plan_select_among(undecided_of(x, s), conditions, true);
		json_array_clear(undecided_of(x, s));
		json_array_extend(undecided_of(x, s), left);
		for (size_t i = 0; needed && i < count(tuples->arg); i++)
			needed[i] |= passing[i];
		needed = needed ? needed : TAKE_PTR(passing);
	}
	return TAKE_PTR(needed);
}

static json_t *list_partitions(void *partitions)
{
	json_t *tuples = json_array();
	DATA_EACH(partition, partitions) {
		json_t *values = json_object_get(partition, "values");
		json_array_append(tuples, values ? values : json_null());
	}
	return tuples;
}

static size_t count_partitions(void *partitions)
{
	return json_array_size(partitions);
}

static json_t *choose_partitions(void *external, const json_t *partitions)
{
	struct external *x = external;
	_cleanup_json_ json_t *columns = json_object();
	DATA_EACH(field, x->lake->fields)
		if (data_get_bool(field, "partition", false))
			json_object_set(columns, data_text(field, "name"), field);
	const struct plan_tuples tuples = { columns, list_partitions, (void *)partitions,
		                            INT64_MAX };
	autofree bool *needed = needed_tuples(x, &tuples, count_partitions);
	json_t *chosen = needed ? json_array() : NULL;
	DATA_EACH(partition, needed ? partitions : NULL)
		if (needed[partition_at])
			json_array_append(chosen, partition);
	return chosen;
}

struct identities {
	const json_t *objects;
	json_t *columns;
	/* The tuple of each object, or SIZE_MAX if its older partition spec lacks a column. */
	size_t *tuple_of;
	size_t n_tuples;
};

static json_t *list_identities(void *identities)
{
	struct identities *all = identities;
	_cleanup_json_ json_t *numbers = json_object();
	json_t *tuples = json_array();
	DATA_EACH(object, all->objects) {
		_cleanup_json_ json_t *tuple = json_array();
		const json_t *values = json_object_get(json_object_get(object, "lake"), "values");
		for (void *at = json_object_iter(all->columns); at;
		     at = json_object_iter_next(all->columns, at))
			(void)json_array_append(tuple,
			                        json_object_get(values, json_object_iter_key(at)));
		all->tuple_of[object_at] = SIZE_MAX;
		if (json_array_size(tuple) < json_object_size(all->columns))
			continue;
		autofree char *key = data_json_text(tuple);
		if (!json_object_get(numbers, key)) {
			json_object_set_new(numbers, key,
			                    json_integer((json_int_t)json_array_size(tuples)));
			json_array_append(tuples, tuple);
		}
		all->tuple_of[object_at] =
			(size_t)json_integer_value(json_object_get(numbers, key));
	}
	all->n_tuples = json_array_size(tuples);
	return tuples;
}

static size_t count_identities(void *identities)
{
	return ((const struct identities *)identities)->n_tuples;
}

/* Returns the identity partition columns, except dates and times, which have pruned before listing. */
static json_t *identity_columns(struct external *x)
{
	json_t *columns = json_object();
	DATA_EACH(part, partitioning_of(x)) {
		const char *name = data_text(part, "column");
		const struct types_type type = lake_type(field_by_name(x->lake->fields, name));
		if (data_is(part, "transform", "identity") && !json_object_get(columns, name) &&
		    (types_is_exact(type) || type.kind == TYPES_VARCHAR ||
		     type.kind == TYPES_BOOLEAN))
			json_object_set_new(
				columns, name,
				json_pack("{s:I}", "at", (json_int_t)json_object_size(columns)));
	}
	return columns;
}

static void choose_files(struct external *x, struct lake_files *files)
{
	_cleanup_json_ json_t *columns = identity_columns(x);
	if (!json_object_size(columns))
		return;
	autofree size_t *tuple_of = xcalloc(json_array_size(files->objects), sizeof(*tuple_of));
	struct identities all = { files->objects, columns, tuple_of, 0 };
	const struct plan_tuples tuples = { columns, list_identities, &all,
		                            total_of(x->lake, "total-records") };
	autofree bool *needed = needed_tuples(x, &tuples, count_identities);
	if (!needed)
		return;
	json_t *chosen = json_array();
	DATA_EACH(object, files->objects)
		if (tuple_of[object_at] == SIZE_MAX || needed[tuple_of[object_at]])
			json_array_append(chosen, object);
		else
			lake_watch_exclude(x->lake, object);
	DATA_EACH(field, json_array_size(chosen) < json_array_size(files->objects) ? x->lake->fields
	                                                                           : NULL)
		files->prunes[field_at] |=
			json_object_get(columns, data_text(field, "name")) != NULL;
	json_decref(files->objects);
	files->objects = chosen;
}

/* == the table =============================================================================================== */
static int stop_at_other_rows(void *arg, json_t *node, struct err *err)
{
	const struct plan_function *f = plan_function_of(node);
	(void)arg;
	(void)err;
	return -(ast_is(node, "SUBQUERY") || ast_is(node, "WINDOW") ||
	         (f && f->flags & PLAN_FN_AGGREGATE));
}

/* Returns LIMIT plus OFFSET, but at least 1, if the query only projects one table. Otherwise returns 0. */
static int64_t rows_needed(const struct plan_query *q)
{
	static const char *const clauses[] = { "where_clause",        "having",      "qualify",
		                               "group_expressions.0", "modifiers.1", "sample" };
	const json_t *modifier = data_get(q->node, "modifiers.0"),
		     *offset = json_object_get(modifier, "offset");
	int64_t rows = 0, skipped = 0;
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		if (json_is_object(data_get(q->node, clauses[i])))
			return 0;
	if (q->n_scans != 1 || !data_is(q->node, "from_table.table_name", q->scans->name) ||
	    !data_is(modifier, "type", "LIMIT_MODIFIER") ||
	    data_is(q->node, "aggregate_handling", "FORCE_AGGREGATES") ||
	    str_to_i64(str_of(plan_constant_text(json_object_get(modifier, "limit"))), &rows) < 0 ||
	    (json_is_object(offset) &&
	     str_to_i64(str_of(plan_constant_text(offset)), &skipped) < 0) ||
	    __builtin_add_overflow(rows, skipped, &rows) ||
	    ast_walk(json_object_get(q->node, "select_list"), stop_at_other_rows, NULL, NULL) < 0)
		return 0;
	return rows > 0 ? rows : 1;
}

int plan_prune_external(struct plan_pruner *p, const struct plan_table *t, size_t batch,
                        struct lake_files *ret)
{
	struct plan_query *q = p->q;
	plan_count_from_manifests(p, t);
	_cleanup_(external_clear) struct external x = { p, t, p->services->lake_of(p->arg, t),
		                                        json_array(), NULL };
	struct plan_file_tester tester = { .lake = x.lake, .table = t, .as_stored = p->as_stored };
	struct lake_wanted wanted = { .test.kind = LAKE_ANY,
		                      .choose = choose_partitions,
		                      .arg = &x,
		                      .limit = rows_needed(q),
		                      .batch = batch,
		                      .ranks = p->as_stored };
	for (struct plan_scan *s = q->scans; s && s < q->scans + q->n_scans; s++) {
		json_array_append_new(x.undecided, json_array());
		if (reads(&x, s))
			vec_push(&wanted.test.kids, test_of_scan(&x, &tester, s));
	}
	const int rc = lake_files(x.lake, &wanted, ret);
	lake_test_clear(&wanted.test);
	if (rc == 0 && json_array_size(ret->objects) > 1 &&
	    plan_pruner_applies(p, PLAN_RULE_EVALUATE))
		choose_files(&x, ret);
	for (struct plan_scan *s = q->scans;
	     rc == 0 && p->explains && s && s < q->scans + q->n_scans; s++)
		if (reads(&x, s) && json_array_size(ret->objects) > 1)
			plan_note_unused(p, s, undecided_of(&x, s), is_partition_column, &x);
	return rc;
}
