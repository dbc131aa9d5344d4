#include "engine/planner/query/prune/witness.h"

#include "engine/catalog/lake/summary.h"
#include "engine/catalog/lake/survey.h"
#include "engine/common/types/names.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

#define SECOND ((int64_t)1000 * 1000)
#define DAY (86400 * SECOND)

static json_t *literal_of(const char *text, const char *type)
{
	return ast_new_cast(ast_new_string(text), type);
}

/* == Iceberg ================================================================================================= */
static const struct lake_table *iceberg_of(struct plan_pruner *p, const struct plan_table *t)
{
	const struct lake_table *lake = t->lake ? p->services->lake_of(p->arg, t) : NULL;
	return lake && lake->metadata && lake->snapshot && !lake->rows ? lake : NULL;
}

int64_t plan_count_rows(struct plan_pruner *p, const struct plan_table *t)
{
	const struct lake_table *lake = iceberg_of(p, t);
	_cleanup_(lake_survey_release) struct lake_survey all = { 0 };
	if (!lake || lake_survey(lake, &(struct lake_test){ 0 }, SIZE_MAX, &all) < 0 || all.deletes)
		return -1;
	int64_t rows = 0;
	for (size_t i = 0; i < all.files.n; i++) /* Imported files may lack their count. */
		if (all.files.v[i].rows <= 0 ||
		    __builtin_add_overflow(rows, all.files.v[i].rows, &rows))
			return -1;
	return rows;
}

/* A file with a value has one between its bounds. Returns the malloc'd text of the best bound, or NULL. */
static char *best_bound(const struct lake_table *lake, const struct plan_table *t,
                        const struct lake_test *test, size_t column, bool max)
{
	const json_t *field = json_array_get(lake->fields, column),
		     *zone = data_is(field, "stored", "TIMESTAMPTZ")
	                             ? json_object_get(t->lake, "zone")
	                             : NULL;
	const struct types_type type = lake_type(field);
	_cleanup_(lake_survey_release) struct lake_survey all = { 0 };
	struct datum best = { .known = false };
	if (lake_survey(lake, test, column, &all) < 0 || all.deletes)
		return NULL;
	for (size_t i = 0; i < all.files.n; i++) {
		const struct lake_extent *file = &all.files.v[i];
		const struct datum bound = max ? file->low : file->high;
		if (bound.known && file->rows > 0 && file->nulls < file->rows &&
		    (!best.known || (datum_compare(bound, best) > 0) == max))
			best = bound;
	}
	/* Queries see instants in the session's time zone. */
	best.number +=
		json_is_string(zone) ? (max ? -DAY : DAY) : json_integer_value(zone) * SECOND;
	_cleanup_buf_ struct buf text = BUF_INIT(META_VALUE_MAX);
	if (best.known)
		datum_print(type, best, &text);
	_cleanup_json_ json_t *valid = json_stringn(buf_cstr(&text), text.len);
	return best.known && valid && !text.overflow && strlen(buf_cstr(&text)) == text.len
	               ? xstrdup(buf_cstr(&text))
	               : NULL;
}

static bool is_source(const struct lake_table *lake, const char *column)
{
	_cleanup_json_ json_t *partitioning = lake_partitioning(lake);
	DATA_EACH(part, partitioning)
		if (data_is(part, "column", column))
			return true;
	return false;
}

static struct plan_witness iceberg_witness(const struct lake_table *lake,
                                           const struct plan_table *t, const char *column, bool max)
{
	size_t at = 0;
	while (at < t->n_columns && strcmp(t->columns[at].name, column) != 0)
		at++;
	const struct types_type type = lake_type(json_array_get(lake->fields, at));
	if (!(types_is_time(type) || types_is_exact(type) || type.kind == TYPES_VARCHAR) ||
	    !is_source(lake, column))
		return (struct plan_witness){ 0 };
	/* The outermost partition usually has the witness, which saves reading the other manifests. */
	struct lake_days days = { 0 };
	struct lake_test test = { .column = at };
	const int64_t unit = type.kind == TYPES_DATE ? 1 : DAY;
	if (types_is_time(type) && lake_partition_days(lake, column, &days)) {
		test.kind = LAKE_RANGE;
		test.low = (struct datum){ .number = (__int128)days.last * unit, .known = max };
		test.high = (struct datum){ .number = (__int128)(days.first + 366) * unit,
			                    .known = !max };
	}
	autofree char *text = best_bound(lake, t, &test, at, max);
	if (!text && test.kind == LAKE_RANGE)
		text = best_bound(lake, t, &(struct lake_test){ 0 }, at, max);
	return (struct plan_witness){ text ? literal_of(text, t->columns[at].type) : NULL, false };
}

/* == Roost's own tables ====================================================================================== */
enum { HAS_ROWS = 1, HAS_DELETES = 2 };

static void note_file(const struct plan_table *t, int64_t partition, bool rows, bool deletes,
                      unsigned char *states)
{
	states[meta_partition_at(t->partitions, partition)] |=
		(unsigned char)((rows ? HAS_ROWS : 0) | (deletes ? HAS_DELETES : 0));
}

/* Returns a malloc'd mask of HAS_ROWS and HAS_DELETES for each partition. */
static unsigned char *states_of(const struct plan_table *t)
{
	unsigned char *states = xcalloc(t->partitions->n + 1, 1);
	for (const struct plan_tablet *b = t->tablets; b && b < t->tablets + t->n_tablets; b++)
		for (size_t i = 0; i < b->rowsets.n; i++) {
			const struct meta_rowset *r = &b->rowsets.v[i];
			note_file(t, r->partition, r->rows, r->deletes || r->marks.deleted, states);
		}
	for (const struct plan_object *o = t->objects; o && o < t->objects + t->n_objects; o++)
		note_file(t, o->partition, o->rows > 0, o->deletes || o->marks.deleted, states);
	for (size_t i = 0; i < t->vectors.n; i++)
		note_file(t, t->vectors.v[i].partition, false, true, states);
	return states;
}

/* Returns the first value of a partition, or with !max its last value or its end. Returns NULL if the partition may contain NULL or has
 * no such bound. */
static const char *bound_of(const struct meta_partition *one, size_t element, bool max)
{
	const char *end = NULL, *text = NULL;
	size_t columns = 0;
	const char *at = meta_partition_packed(one, &columns, &end);
	if (!columns) {
		text = meta_partition_next(&at);
		return max || !text ? text : meta_partition_next(&at);
	}
	for (size_t i = 0; i < columns; i++) {
		const char *value = meta_partition_next(&at);
		text = i == element ? value : text;
	}
	return at == end ? text : NULL;
}

/* Moves the start of a unit to a time at or after its end. */
static bool pass_unit(const char *unit, const char *type, char text[META_VALUE_MAX])
{
	static const struct {
		const char *unit;
		int days;
	} longest[] = { { "year", 366 }, { "quarter", 92 }, { "month", 31 }, { "week", 7 } };
	int64_t micros = 0;
	int days = 1;
	for (size_t i = 0; i < ARRAY_LEN(longest); i++)
		days = strcmp(unit, longest[i].unit) == 0 ? longest[i].days : days;
	if (!types_time_of(str_of(text), &micros) || str_starts(str_of(text), "999"))
		return false;
	types_time_text(micros + days * DAY, strcmp(type, "DATE") == 0, text);
	meta_value_truncate(unit, text);
	return true;
}

static struct plan_witness stored_witness(const struct plan_table *t, const json_t *element,
                                          size_t element_at, const char *type, bool max)
{
	const struct meta_partitions *p = t->partitions;
	autofree unsigned char *states = states_of(t);
	char best[META_VALUE_MAX] = "", one[META_VALUE_MAX];
	size_t found = p->n;
	for (size_t i = 0; i < p->n; i++) {
		const char *text =
			states[i] == HAS_ROWS ? bound_of(&p->v[i], element_at, max) : NULL;
		if (!text || !meta_value_normal(type, text, one) ||
		    (found < p->n && (meta_value_compare(type, one, best) > 0) != max))
			continue;
		memcpy(best, one, sizeof(best));
		found = i;
	}
	const char *unit = data_get_str(element, "unit"), *end = NULL;
	size_t columns = 0;
	if (found == p->n)
		return (struct plan_witness){ 0 };
	(void)meta_partition_packed(&p->v[found], &columns, &end);
	if (!max && columns && unit && !pass_unit(unit, type, best))
		return (struct plan_witness){ 0 };
	return (struct plan_witness){ literal_of(best, type), !columns || unit };
}

struct plan_witness plan_find_witness(struct plan_pruner *p, const struct plan_table *t,
                                      const char *column, bool max)
{
	const struct lake_table *lake = iceberg_of(p, t);
	const char *type = plan_column_type(t, column);
	if (lake)
		return iceberg_witness(lake, t, plan_original_name(t, column), max);
	const bool has_files = t->partitions && !t->partial && !t->inverted;
	DATA_EACH(element, has_files ? json_object_get(t->partitions->by, "columns") : NULL)
		if (str_caseeqs(str_of(data_text(element, "name")), column) &&
		    !json_object_get(element, "expression") && strcmp(type, "BOOLEAN") != 0)
			return stored_witness(t, element, element_at, type, max);
	return (struct plan_witness){ 0 };
}
