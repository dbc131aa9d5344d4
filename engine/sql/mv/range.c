#include "engine/sql/mv/range.h"

#include "engine/catalog/state/state.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/views/mv_priv.h"
#include "lib/data/json.h"

/* The comparison of the fact table's partition column that gives the view's partition value. */
static bool find_source(const struct rewrite_view *v, struct meta_condition *ret)
{
	const json_t *by =
		v->stored->partitions ? data_get(v->stored->partitions->by, "columns") : NULL;
	if (!v->fact || !v->fact->table->partitions || v->units.n < 2 || json_array_size(by) != 1 ||
	    data_get(by, "0.expression") ||
	    !data_get_bool(v->stored->partitions->by, "auto", false))
		return false;
	for (size_t i = 0; i < v->stored->n_columns; i++) {
		if (strcasecmp(v->stored->columns[i].name, data_text(by, "0.name")) != 0)
			continue;
		const json_t *value = json_array_get(data_get(v->def->node, "select_list"), i);
		if (!plan_partition_column(v->fact, value, ret) || ret->source)
			return false;
		ret->unit = data_get_str(by, "0.unit") ? data_text(by, "0.unit") : ret->unit;
		return true;
	}
	return false;
}

static int convert(const char *type, const char *text, char out[META_VALUE_MAX], struct err *err)
{
	struct types_timestamp time = { 0 };
	char normal[TYPES_TIME_TEXT];
	bool dated = types_is_time(types_parse(type)) &&
	             types_fit_timestamp(str_of(text), &time) == TYPES_EXACT && !time.zoned;
	if (dated)
		types_time_text(time.micros, false, normal);
	return meta_value_normal(type, dated ? normal : text, out)
	               ? 0
	               : err_set(err, SQL_ERR(1064),
	                         "Invalid partition value '%.64s' for a column of type %s", text,
	                         type);
}

/* Which unit has the rows of the fact table's partition; 0 if it has no rows. */
static size_t unit_of(const struct rewrite_view *v, const struct meta_partition *p)
{
	_cleanup_json_ json_t *values = meta_partition_values(p);
	autofree char *id = xasprintf("%llx", (unsigned long long)p->id);
	const struct str from = str_of(data_text(values, "from"));
	/* A unit is named by its partition's id, or by the start of its partitions' lower bounds. */
	for (size_t k = 1; k < v->units.n; k++)
		if (strcmp(v->units.v[k].key, id) == 0)
			return k;
	for (size_t k = 1; k < v->units.n; k++)
		if (str_starts(from, v->units.v[k].key))
			return k;
	return 0;
}

/* Chooses the units whose rows may satisfy `op start` and lie before end, which may be NULL. */
static int choose_span(const struct rewrite_view *v, struct meta_condition from,
                       enum meta_compare op, const char *start, const char *end, bool *chosen,
                       struct err *err)
{
	const struct meta_partitions *p = v->fact->table->partitions;
	char low[META_VALUE_MAX], high[META_VALUE_MAX];
	if (convert(from.type, start, low, err) < 0 ||
	    (end && convert(from.type, end, high, err) < 0))
		return err->code;
	if (from.unit && types_is_time(types_parse(from.type)))
		meta_value_truncate(from.unit, low);
	struct meta_condition until = from;
	from.op = op;
	from.text = low;
	until.op = META_LESS;
	until.text = end ? high : NULL;
	for (size_t i = 0; i < p->n; i++)
		if (meta_partition_judge(p, i, &from) != META_NO_ROW &&
		    meta_partition_judge(p, i, &until) != META_NO_ROW)
			chosen[unit_of(v, &p->v[i])] = true;
	return 0;
}

/* The first unit deletes the rows of base partitions that were dropped or replaced. The replacements are new units. */
static void choose_replacements(const struct rewrite_view *v, bool *chosen)
{
	chosen[0] = true;
	for (size_t k = 1; json_object_size(v->units.v[0].rows) && k < v->units.n; k++) {
		autofree char *name = xasprintf(REWRITE_REFRESH_STATE "%s", v->units.v[k].key);
		chosen[k] |= !json_object_get(v->properties, name);
	}
}

int sql_mv_choose_units(const struct rewrite_view *v, const json_t *range, bool *chosen,
                        struct err *err)
{
	struct meta_condition source = { 0 };
	if (!find_source(v, &source))
		return SQL_MV_FULL_REFRESH;
	choose_replacements(v, chosen);
	DATA_EACH(value, json_object_get(range, "values"))
		if (choose_span(v, source, META_EQUAL, json_string_value(value), NULL, chosen,
		                err) < 0)
			return err->code;
	return json_object_get(range, "start")
	               ? choose_span(v, source, META_AT_LEAST, data_text(range, "start"),
	                             data_text(range, "end"), chosen, err)
	               : 0;
}

/* The view's partition value for the start of the fact table's partition; malloc'd, or NULL if it has none. */
static char *lower_bound(const struct meta_partition *p, const struct meta_condition *source)
{
	_cleanup_json_ json_t *values = meta_partition_values(p);
	const char *text = json_object_get(values, "in")
	                           ? json_string_value(json_array_get(data_get(values, "in.0"),
	                                                              source->column))
	                           : data_get_str(values, "from");
	char value[META_VALUE_MAX];
	if (!text || !meta_value_normal(source->type, text, value))
		return NULL;
	if (source->unit && types_is_time(types_parse(source->type)))
		meta_value_truncate(source->unit, value);
	return xstrdup(value);
}

struct bound {
	const char *type;
	char *text;
};

static int greatest_first(const void *a, const void *b)
{
	const struct bound *x = a, *y = b;
	return meta_value_compare(x->type, y->text, x->text);
}

/* The nth greatest partition value among the base partitions with rows; malloc'd, or NULL if there are fewer. */
static char *nth_newest(const struct rewrite_view *v, const struct meta_condition *source,
                        int64_t n)
{
	const struct meta_partitions *p = v->fact->table->partitions;
	autofree struct bound *all = xcalloc(p->n + 1, sizeof(*all));
	size_t count = 0;
	char *found = NULL;
	for (size_t i = 0; i < p->n; i++) {
		char *text = unit_of(v, &p->v[i]) ? lower_bound(&p->v[i], source) : NULL;
		if (text)
			all[count++] = (struct bound){ source->type, text };
	}
	qsort(all, count, sizeof(*all), greatest_first);
	for (size_t i = 0; !found && i < count; i++)
		if ((!i || greatest_first(&all[i - 1], &all[i])) && --n == 0)
			found = xstrdup(all[i].text);
	while (count)
		free(all[--count].text);
	return found;
}

int sql_mv_choose_current(const struct rewrite_view *v, bool automatic, bool *chosen,
                          struct err *err)
{
	struct meta_condition source = { 0 };
	if (!find_source(v, &source))
		return SQL_MV_FULL_REFRESH;
	const char *start = types_is_time(types_parse(source.type))
	                            ? ast_str(v->properties, SQL_MV_EXPIRED)
	                            : "";
	int64_t limit = sql_mv_number(v->properties, "auto_refresh_partitions_limit");
	bool filled = *start || sql_mv_number(v->properties, SQL_MV_ALL_FRESH);
	autofree char *newest =
		automatic && filled && limit > 0 ? nth_newest(v, &source, limit) : NULL;
	if (newest && strcmp(newest, start) > 0)
		start = newest;
	if (!*start)
		return SQL_MV_FULL_REFRESH;
	choose_replacements(v, chosen);
	/* NULL has no age. */
	const struct meta_partitions *p = v->fact->table->partitions;
	for (size_t i = 0; i < p->n; i++) {
		autofree char *bound = lower_bound(&p->v[i], &source);
		if (!bound)
			chosen[unit_of(v, &p->v[i])] = true;
	}
	return choose_span(v, source, META_AT_LEAST, start, NULL, chosen, err);
}
