/* Partitions: their values, pruning, and automatic creation by loads. A partition is a tag on rowsets and objects. It does not
 * affect tablet placement, and dropping it drops the files with its tag. */
#include <time.h>

#include "engine/catalog/state/state.h"
#include "engine/catalog/state/partition/partition_index.h"
#include "engine/common/rowset/routes.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

_Static_assert((int)ROWSET_VALUE_MAX == (int)META_VALUE_MAX,
               "loads filter the values that do not fit");

enum {

	COLUMNS_MAX = META_PARTITION_COLUMNS_MAX,
	PACKED_MAX = COLUMNS_MAX * META_VALUE_MAX,
	NAME_PART = 24,
};

json_t *meta_partition_encode(const struct meta_partition *p)
{
	return json_pack("{s:I, s:s, s:o}", "id", (json_int_t)p->id, "name", p->name, "values",
	                 meta_partition_values(p));
}

json_t *meta_partitions_encode(const struct meta_partitions *p)
{
	json_t *list = json_array();
	for (size_t i = 0; i < p->n; i++)
		json_array_append_new(list, meta_partition_encode(&p->v[i]));
	return json_pack("{s:o, s:o}", "by", json_deep_copy(p->by), "list", list);
}

/* == definitions ============================================================================================= */
static const char *type_of(const struct meta_table *t, const struct meta_partitions *p, size_t i)
{
	const json_t *c = json_array_get(json_object_get(p->by, "columns"), i);
	const char *type = data_get_str(c, "expression.type");
	return type ? type : meta_table_column(t, data_get_str(c, "name"))->type;
}

static int check_by(const struct meta_table *t, const json_t *by, struct err *err)
{
	const json_t *columns = json_object_get(by, "columns");
	size_t i;
	json_t *c;
	if (json_array_size(columns) < 1 || json_array_size(columns) > COLUMNS_MAX)
		return err_set(err, SQL_ERR(1064), "PARTITION BY takes 1 to %d columns",
		               COLUMNS_MAX);
	json_array_foreach((json_t *)(uintptr_t)columns, i, c)
	{
		const char *name = data_get_str(c, "name"), *unit = data_get_str(c, "unit");
		const struct meta_column *column = name ? meta_table_column(t, name) : NULL;
		if (!column)
			return err_set(err, SQL_ERR(1064),
			               "Partition column '%.200s' does not exist in the table",
			               name ? name : "");
		const json_t *expression = json_object_get(c, "expression");
		if (expression && meta_expression_check(t, expression, err) < 0)
			return err->code;
		const char *type = expression ? data_text(expression, "type") : column->type;
		char ignored[META_VALUE_MAX];
		bool dated = meta_value_normal(type, "2000-01-01", ignored) &&
		             types_kind_of(type) != TYPES_VARCHAR;
		/* A replay must refuse the tables that older versions refused. */
		bool refused = types_kind_of(type) == TYPES_BOOLEAN &&
		               !data_get_bool(by, "booleans", false);
		if (!dated &&
		    (unit || refused ||
		     (!meta_value_is_integer(type) && types_kind_of(type) != TYPES_VARCHAR)))
			return err_set(err, SQL_ERR(1064),
			               "Partition column '%s' has the type %s; use an integer, "
			               "string or date column (date_trunc() requires a date)",
			               expression ? data_text(expression, "text") : column->name,
			               expression ? type : column->declared);
		if (unit && !meta_partition_unit(unit))
			return err_set(err, SQL_ERR(1064),
			               "Cannot partition by date_trunc('%.32s'): the unit is not "
			               "supported",
			               unit);
		DATA_EACH(source, json_object_get(expression, "of"))
			column = column->key ? meta_table_column(t, json_string_value(source))
			                     : column;
		if (t->keys_type != META_KEYS_DUPLICATE && !column->key)
			return err_set(err, SQL_ERR(1064), "Partition column[%s] is not key column",
			               column->name);
	}
	return 0;
}

/* A value of the column, or absent; *ret: as it is compared. */
static int read_value(const struct meta_table *t, const struct meta_partitions *p, size_t column,
                      const json_t *from, json_t **ret, struct err *err)
{
	char value[META_VALUE_MAX];
	const char *text = json_string_value(from);
	if (!from || json_is_null(from)) {
		*ret = json_null();
		return 0;
	}
	if (!text || !meta_value_normal(type_of(t, p, column), text, value))
		return err_set(err, SQL_ERR(1064),
		               "Invalid partition value '%.64s' for a column of "
		               "type %s",
		               text ? text : "", type_of(t, p, column));
	*ret = json_string(value);
	return 0;
}

static int read_range(const struct meta_table *t, const struct meta_partitions *p,
                      const json_t *from, json_t *values, struct err *err)
{
	static const char *const ends[] = { "from", "to" };
	for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
		json_t *end = NULL;
		if (read_value(t, p, 0, json_object_get(from, ends[i]), &end, err) < 0)
			return err->code;
		if (json_is_null(end))
			json_decref(end);
		else
			json_object_set_new(values, ends[i], end);
	}
	/* LESS THAN begins where the partition before it ends. */
	const char *previous = data_get_bool(from, "less", false)
	                               ? meta_partition_end_below(p, data_get_str(values, "to"))
	                               : NULL;
	if (previous)
		json_object_set_new(values, "from", json_string(previous));
	const char *low = data_get_str(values, "from"), *high = data_get_str(values, "to");
	return low && high && meta_value_compare(type_of(t, p, 0), low, high) >= 0
	               ? err_set(err, SQL_ERR(1064),
	                         "The partition range from '%s' to '%s' is empty; the lower bound "
	                         "must be less than the upper bound",
	                         low, high)
	               : 0;
}

static int read_in(const struct meta_table *t, const struct meta_partitions *p, const json_t *from,
                   json_t *in, struct err *err)
{
	size_t n = json_array_size(json_object_get(p->by, "columns")), i;
	json_t *tuple;
	json_array_foreach((json_t *)(uintptr_t)from, i, tuple)
	{
		json_t *copy = json_array();
		json_array_append_new(in, copy);
		if (json_array_size(tuple) != n)
			return err_set(err, SQL_ERR(1064), "A partition has %zu values, not %zu", n,
			               json_array_size(tuple));
		for (size_t k = 0; k < n; k++) {
			json_t *value = NULL;
			if (read_value(t, p, k, json_array_get(tuple, k), &value, err) < 0)
				return err->code;
			json_array_append_new(copy, value);
		}
	}
	return 0;
}

static bool is_taken(const struct meta_partitions *p, const char *name)
{
	return meta_partition_called(p, str_of(name)) < p->n;
}

/* Takes it over; else names the one that has values in common with it. */
static const char *put(struct meta_partitions *p, struct meta_partition made)
{
	size_t other = meta_partition_conflict(p, &made);
	if (other < p->n)
		return p->v[other].name;
	meta_partitions_append(p, made);
	return NULL;
}

/* The log also holds refused commands, and a replay must refuse them again. */
int meta_partitions_fit(const struct meta_state *s, const struct meta_table *t, size_t n,
                        struct err *err)
{
	size_t max = s->command_version < 12 ? META_PARTITIONS_MAX_11 : META_PARTITIONS_MAX;
	if (n <= max)
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "Table %s.%s can have at most %zu partitions; use a coarser partition unit "
	               "or drop old partitions",
	               t->db, t->name, max);
}

int meta_partition_add(const struct meta_table *t, struct meta_partitions *p, const json_t *from,
                       int64_t id, struct err *err)
{
	const char *name = meta_name(from, "name", err);
	const json_t *given = json_object_get(from, "values");
	const json_t *in = json_object_get(given, "in");
	if (!name)
		return err->code;
	if (is_taken(p, name))
		return err_set(err, SQL_ERR(1517), "Duplicate partition name %s", name);
	_cleanup_json_ json_t *values = json_object();
	json_t *list = in ? json_array() : NULL;
	if (list)
		json_object_set_new(values, "in", list);
	int rc = in ? read_in(t, p, in, list, err) : read_range(t, p, given, values, err);
	if (rc < 0)
		return rc;
	struct meta_partition made = meta_partition_make(id, name, values);
	const char *other = put(p, made);
	if (!other)
		return 0;
	free(made.name);
	return err_set(err, SQL_ERR(1064),
	               "Range or values of partition %s intersect with those of %s", name, other);
}

size_t meta_partition_types(const struct meta_table *t, const char *ret[META_PARTITION_COLUMNS_MAX])
{
	size_t n = json_array_size(json_object_get(t->partitions->by, "columns"));
	for (size_t i = 0; i < n; i++)
		ret[i] = type_of(t, t->partitions, i);
	return n;
}

bool meta_partition_put(const char *const *types, struct meta_partitions *p,
                        struct meta_partition made)
{
	size_t columns = 0;
	char value[META_VALUE_MAX];
	const char *end = NULL, *at = meta_partition_packed(&made, &columns, &end);
	for (size_t i = 0; at < end; i++) {
		const char *text = meta_partition_next(&at);
		if (text && (!meta_value_normal(types[columns ? i % columns : 0], text, value) ||
		             strcmp(text, value) != 0))
			return false;
	}
	struct meta_range r = columns ? (struct meta_range){ 0 } : meta_partition_range(&made);
	bool empty = r.from && r.to && meta_value_compare(types[0], r.from, r.to) >= 0;
	return !empty && !is_taken(p, made.name) && !put(p, made);
}

int meta_partitions_decode(const json_t *from, struct meta_table *t, struct err *err)
{
	size_t i;
	json_t *one;
	const json_t *by = json_object_get(from, "by");
	if (check_by(t, by, err) < 0)
		return err->code;
	const struct meta_partitions bare = { .by = json_deep_copy(by) };
	t->partitions = meta_partitions_new(bare.by, meta_value_is_integer(type_of(t, &bare, 0)));
	json_array_foreach(json_object_get(from, "list"), i, one)
	{
		if (meta_partition_add(t, t->partitions, one, data_get_int(one, "id", 0), err) < 0)
			return err->code;
	}
	return 0;
}

/* == what a load brings ====================================================================================== */
static size_t find_value(const struct meta_partitions *p, const json_t *value)
{
	_cleanup_buf_ struct buf packed = BUF_INIT(PACKED_MAX);
	meta_partition_pack_tuple(value, &packed);
	return meta_partition_with(p, buf_str(&packed));
}

int meta_partitions_check(const struct meta_state *s, const struct meta_table *t,
                          const json_t *data_files, struct err *err)
{
	const struct meta_partitions *p = t->partitions;
	if (!p)
		return 0;
	_cleanup_json_ json_t *added = json_object();
	DATA_EACH(data_file, data_files) {
		const json_t *value = json_object_get(data_file, "partition");
		if (json_is_integer(value) &&
		    meta_partition_at(p, json_integer_value(value)) < p->n)
			continue;
		if (!json_is_array(value) || !data_get_bool(p->by, "auto", false))
			return err_set(
				err, SQL_ERR(1213),
				"A partition of table %s.%s was dropped during the write; retry",
				t->db, t->name);
		_cleanup_json_ json_t *in = json_array(), *list = json_pack("[O]", value);
		if (read_in(t, p, list, in, err) < 0)
			return err->code;
		autofree char *key = find_value(p, value) == p->n ? data_json_text(value) : NULL;
		if (key)
			json_object_set_new(added, key, json_true());
	}
	size_t n = json_object_size(added);
	/* Before format 12, room for one new partition admitted the whole load. */
	return n ? meta_partitions_fit(s, t, p->n + (s->command_version < 12 ? 1 : n), err) : 0;
}

/* p20240105 of 2024-01-05, pberlin of berlin: as StarRocks calls them, of ASCII letters and digits. */
static char *name_value(const struct meta_partitions *p, const json_t *value)
{
	static const struct {
		const char *unit;
		size_t digits;
	} units[] = {
		{ "year", 4 }, { "quarter", 6 }, { "month", 6 }, { "hour", 10 }, { "minute", 12 }
	};
	_cleanup_buf_ struct buf name = BUF_INIT(META_VALUE_MAX);
	size_t i;
	json_t *one;
	(void)buf_addc(&name, 'p');
	json_array_foreach((json_t *)(uintptr_t)value, i, one)
	{
		const char *text = json_is_null(one) ? "NULL" : json_string_value(one);
		const char *unit =
			data_get_str(json_array_get(json_object_get(p->by, "columns"), i), "unit");
		size_t most = unit ? 8 : NAME_PART;
		for (size_t k = 0; unit && k < ARRAY_LEN(units); k++)
			most = strcmp(unit, units[k].unit) == 0 ? units[k].digits : most;
		(void)buf_adds(&name, i ? "_" : "");
		for (size_t n = 0; *text && n < most; text++) {
			bool plain = (*text >= 'a' && *text <= 'z') ||
			             (*text >= 'A' && *text <= 'Z') ||
			             (*text >= '0' && *text <= '9') || (*text == '_' && !unit);
			if (!plain)
				continue;
			(void)buf_addc(&name, *text);
			n++;
		}
	}
	return buf_take(&name);
}

static void append(struct meta_partitions *p, const json_t *value, int64_t id)
{
	autofree char *plain = name_value(p, value);
	autofree char *name =
		is_taken(p, plain) ? xasprintf("%s_%lld", plain, (long long)id) : xstrdup(plain);
	_cleanup_json_ json_t *values = json_pack("{s:[o]}", "in", json_deep_copy(value));
	meta_partitions_append(p, meta_partition_make(id, name, values));
}

int64_t meta_partition_of(struct meta_state *s, struct meta_table *t, const json_t *value)
{
	struct meta_partitions *p = t->partitions;
	if (!p || !value)
		return 0;
	if (json_is_integer(value))
		return json_integer_value(value);
	size_t at = find_value(p, value);
	if (at == p->n)
		append(meta_partitions_own(&t->partitions), value, s->next_id++);
	return t->partitions->v[at].id;
}

size_t meta_partition_holding(struct meta_partitions *p, const json_t *value)
{
	if (!json_is_array(value))
		return meta_partition_at(p, json_integer_value(value));
	size_t at = find_value(p, value);
	if (at == p->n)
		append(p, value, 0);
	return at;
}
