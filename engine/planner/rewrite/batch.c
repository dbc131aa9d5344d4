/* Refreshing several units with one query. Each unit must own its files, so a batch has only units that write to different partitions of
 * the view. A label is the part of the view's partition values that follows from the fact's; all rows of a unit in a batch share one.
 * The FE cannot evaluate a partition expression, so the writer also divides its files by that expression's column. */
#include "engine/catalog/state/state.h"
#include "engine/planner/rewrite/block.h"

enum {
	BATCH_ROWS = 50 * 1000 * 1000
}; /* of the fact; such a step takes far longer than its planning */

/* A partition column of the view that follows from the fact's partitions. */
struct source {
	size_t place;
	const char *unit;             /* of the view's PARTITION BY, or NULL */
	size_t prefix;                /* of an external fact: rewrite_lake_prefix() */
	struct meta_condition column; /* of any other */
};

struct sources {
	struct source v[META_PARTITION_COLUMNS_MAX];
	size_t n;
};

static const json_t *selected(const struct rewrite_view *v, const char *column)
{
	for (size_t i = 0; i < v->stored->n_columns; i++)
		if (strcasecmp(v->stored->columns[i].name, column) == 0)
			return json_array_get(data_get(v->def->node, "select_list"), i);
	return NULL;
}

static bool normalize(const struct source *s, const char *text, char out[META_VALUE_MAX])
{
	if (!text || !s->prefix)
		return text && meta_value_normal(s->column.type, text, out);
	return (size_t)snprintf(out, META_VALUE_MAX, "%.*s", (int)s->prefix, text) == s->prefix;
}

/* False unless all rows of the unit have the same value. */
static bool value_of(const struct rewrite_view *v, const struct source *s,
                     const struct rewrite_unit *u, char out[META_VALUE_MAX])
{
	if (s->prefix)
		return normalize(s, u->key, out);
	const struct meta_partitions *p = v->fact->table->partitions;
	size_t at = u->partitions.n ? meta_partition_at(p, u->partitions.v[0]) : p->n;
	_cleanup_json_ json_t *values = at < p->n ? meta_partition_values(&p->v[at]) : NULL;
	const json_t *listed = json_array_get(data_get(values, "in.0"), s->column.column);
	if (!normalize(s, json_string_value(listed ? listed : json_object_get(values, "from")),
	               out))
		return false;
	struct meta_condition c = s->column;
	c.unit = c.unit ? c.unit : s->unit;
	c.op = META_EQUAL;
	c.text = out;
	if (c.unit && !types_is_time(types_parse(c.type)))
		return false;
	if (c.unit)
		meta_value_truncate(c.unit, out);
	for (size_t i = 0; i < u->partitions.n; i++) {
		at = meta_partition_at(p, u->partitions.v[i]);
		if (at == p->n || meta_partition_judge(p, at, &c) != META_ALL_ROWS)
			return false;
	}
	if (s->unit)
		meta_value_truncate(s->unit, out);
	return true;
}

static bool follows_fact(const struct rewrite_view *v, const json_t *e, struct source *s)
{
	s->prefix = v->fact->table->lake ? rewrite_lake_prefix(v, e, s->unit) : 0;
	return s->prefix || (v->fact->table->partitions &&
	                     plan_partition_column(v->fact, e, &s->column) && !s->column.source);
}

/* Whether the fact is partitioned by the same expression of the same columns. */
static bool shares_expression(const struct rewrite_view *v, const json_t *expression,
                              struct source *s)
{
	const char *relation = NULL, *name = NULL;
	DATA_EACH(of, json_object_get(expression, "of"))
		if (!ast_column(selected(v, data_str(of).p), &relation, &name) ||
		    strcmp(relation, v->fact->name) != 0 || !str_eqs(data_str(of), name))
			return false;
	DATA_EACH(by, json_object_get(v->fact->table->partitions->by, "columns")) {
		if (!data_is(by, "expression.sql", data_text(expression, "sql")))
			continue;
		s->column = (struct meta_condition){ by_at, .type = data_text(expression, "type") };
		return true;
	}
	return false;
}

/* Whether a column of the view, truncated as the fact's partitions are, has one value in the unit. */
static bool identifies(const struct rewrite_view *v, const json_t *e, const struct rewrite_unit *u,
                       struct source *s)
{
	char value[META_VALUE_MAX];
	if (!follows_fact(v, e, s))
		return false;
	const json_t *by = json_object_get(v->fact->table->partitions->by, "columns");
	s->unit = data_get_str(json_array_get(by, s->column.column), "unit");
	return value_of(v, s, u, value);
}

/* divisions: the writer's partition columns, to which it may add. */
static struct sources sources_of(const struct rewrite_view *v, const struct rewrite_unit *first,
                                 json_t *divisions)
{
	struct sources all = { 0 };
	if (!v->fact || !v->stored->partitions ||
	    !data_get_bool(v->stored->partitions->by, "auto", false))
		return all;
	DATA_EACH(by, json_object_get(v->stored->partitions->by, "columns")) {
		const char *name = data_text(by, "name");
		const json_t *e = selected(v, name),
			     *expression = json_object_get(by, "expression");
		struct source s = { .place = by_at, .unit = data_get_str(by, "unit") };
		if (!e || (expression && !v->fact->table->partitions))
			continue;
		if (expression ? shares_expression(v, expression, &s) : follows_fact(v, e, &s)) {
			all.v[all.n++] = s;
		} else if (expression && identifies(v, e, first, &s)) {
			s.place = json_array_size(divisions);
			json_array_append_new(
				divisions, json_pack("{s:s, s:s*}", "name", name, "unit", s.unit));
			all.v[all.n++] = s;
		}
	}
	return all;
}

/* Of the unit, or without one of a data file's partition values. malloc'd; NULL: it has none. */
static char *label_of(const struct rewrite_view *v, const struct sources *all,
                      const struct rewrite_unit *u, const json_t *partition)
{
	_cleanup_json_ json_t *label = json_array();
	char value[META_VALUE_MAX];
	for (const struct source *s = all->v; s < all->v + all->n; s++) {
		bool known =
			u ? value_of(v, s, u, value)
			  : normalize(s, json_string_value(json_array_get(partition, s->place)),
		                      value);
		if (!known || json_array_append_new(label, json_string(value)) < 0)
			return NULL;
	}
	return all->n ? data_json_text(label) : NULL;
}

static void add_unit(struct rewrite_view *v, struct rewrite_unit *u, const char *label)
{
	u->written = json_array();
	json_object_set_new(v->batch, label, json_integer(u - v->units.v));
}

void rewrite_batch_choose(struct rewrite_view *v, struct rewrite_unit *first, const json_t *pending,
                          size_t most, json_t *output)
{
	const json_t *by = v->stored->partitions ? v->stored->partitions->by : NULL;
	_cleanup_json_ json_t *divisions = json_deep_copy(json_object_get(by, "columns"));
	const struct sources all =
		most > 1 && *first->key ? sources_of(v, first, divisions) : (struct sources){ 0 };
	autofree char *own = label_of(v, &all, first, NULL);
	int64_t rows = first->fact_rows;
	v->batch = json_object();
	/* The view's query and table are consumed before the files exist. */
	v->labelling = json_pack("{s:[], s:i}", "sources", "columns",
	                         (int)json_array_size(json_object_get(by, "columns")));
	if (data_get_bool(output, "partitions.by.auto", false))
		json_object_set(data_get(output, "partitions.by"), "columns", divisions);
	for (const struct source *s = all.v; s < all.v + all.n; s++)
		json_array_append_new(json_object_get(v->labelling, "sources"),
		                      json_pack("{s:i, s:i, s:s*}", "place", (int)s->place,
		                                "prefix", (int)s->prefix, "type", s->column.type));
	add_unit(v, first, own ? own : "");
	for (size_t i = 1; own && i < v->units.n && json_object_size(v->batch) < most; i++) {
		struct rewrite_unit *u = &v->units.v[i];
		if (!json_object_get(pending, u->key) || rows + u->fact_rows > BATCH_ROWS)
			continue;
		autofree char *label = label_of(v, &all, u, NULL);
		if (!label || json_object_get(v->batch, label))
			continue;
		add_unit(v, u, label);
		rows += u->fact_rows;
	}
}

/* The catalog expects one value for each of the view's own partition columns. */
static void remove_added(const struct rewrite_view *v, json_t *values)
{
	const size_t n = (size_t)data_get_int(v->labelling, "columns", 0);
	while (json_array_size(values) > n)
		(void)json_array_remove(values, n);
}

bool rewrite_batch_assign(struct rewrite_view *v, const json_t *data_files)
{
	const json_t *only = json_object_size(v->batch) == 1
	                             ? json_object_iter_value(json_object_iter(v->batch))
	                             : NULL;
	struct sources all = { 0 };
	DATA_EACH(s, json_object_get(v->labelling, "sources"))
		all.v[all.n++] = (struct source){ .place = (size_t)data_get_int(s, "place", 0),
			                          .prefix = (size_t)data_get_int(s, "prefix", 0),
			                          .column.type = data_text(s, "type") };
	DATA_EACH(data_file, data_files) {
		autofree char *label =
			label_of(v, &all, NULL, json_object_get(data_file, "partition"));
		const json_t *unit = only ? only : json_object_get(v->batch, label);
		if (!unit)
			return false;
		remove_added(v, json_object_get(data_file, "partition"));
		remove_added(v, json_object_get(data_file, "bounds"));
		json_array_append(v->units.v[json_integer_value(unit)].written,
		                  data_get(data_file, data_get(data_file, "key") ? "key" : "id"));
	}
	return true;
}
