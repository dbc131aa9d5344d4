/* Which columns have an index of values: bloom_filter_columns, those that CREATE INDEX names, and unsorted keys. */
#include "engine/catalog/state/meta_priv.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

/* Types of which a value has one text, as queries compare it. */
static bool can_be(const struct meta_column *c)
{
	const enum types_kind kind = types_kind_of(c->type);
	return (types_kind_is_machine_integer(kind) || kind == TYPES_VARCHAR ||
	        kind == TYPES_DATE) &&
	       types_kind_declared(c->declared) != TYPES_JSON;
}

static void add(const struct meta_table *t, struct str name, json_t *columns)
{
	size_t i;
	json_t *there;
	for (size_t k = 0; k < t->n_columns; k++) {
		const struct meta_column *c = &t->columns[k];
		if (!str_caseeq(str_of(c->name), name) || !can_be(c))
			continue;
		json_array_foreach(columns, i, there) if (strcmp(json_string_value(there),
		                                                 c->name) == 0) return;
		json_array_append_new(columns, json_string(c->name));
	}
}

static void add_index(const struct meta_table *t, const char *text, json_t *columns)
{
	_cleanup_json_ json_t *index = NULL;
	size_t i;
	json_t *name;
	if (data_json_parse(str_of(text), &index, NULL) < 0 ||
	    strcmp(data_get_str(index, "using"), "BITMAP") != 0)
		return;
	json_array_foreach(json_object_get(index, "columns"), i, name)
		add(t, str_of(json_string_value(name)), columns);
}

/* Zone maps do not find a key among rows that are sorted by other columns. */
static void add_unsorted_keys(const struct meta_table *t, json_t *columns)
{
	if (t->keys_type != META_KEYS_PRIMARY && t->keys_type != META_KEYS_UNIQUE)
		return;
	bool sorted = true;
	for (size_t i = 0; i < t->n_columns && t->columns[i].key; i++) {
		sorted &= str_eqs(data_str(json_array_get(t->sort_key, i)), t->columns[i].name);
		if (!sorted)
			add(t, str_of(t->columns[i].name), columns);
	}
}

json_t *meta_table_indexed(const struct meta_table *t)
{
	json_t *columns = json_array(), *value;
	const char *name;
	if (t->view)
		return columns;
	json_object_foreach(t->properties, name, value)
	{
		const char *text = json_string_value(value);
		struct str rest = str_of(text), one;
		if (strncmp(name, META_INDEX, strlen(META_INDEX)) == 0 && *text)
			add_index(t, text, columns);
		while (strcmp(name, "bloom_filter_columns") == 0 && str_split(&rest, ',', &one))
			add(t, str_trim(one), columns);
	}
	if (t->sort_key)
		add_unsorted_keys(t, columns);
	return columns;
}

json_t *meta_table_order(const struct meta_table *t)
{
	json_t *names = json_array();
	struct str rest = data_str(json_object_get(t->properties, "roost.order_by")), before, part;
	while (str_split(&rest, '`', &before) && str_split(&rest, '`', &part)) {
		_cleanup_buf_ struct buf name = BUF_INIT(META_NAME_MAX);
		(void)buf_add(&name, part.p, part.len);
		while (str_starts(rest, "`") && str_split(&rest, '`', &before) &&
		       str_split(&rest, '`', &part)) /* a doubled backtick */
			(void)buf_addf(&name, "`%.*s", STR_ARG(part));
		const struct meta_column *c = meta_table_column(t, buf_cstr(&name));
		if (c)
			json_array_append_new(names, json_string(c->name));
	}
	return names;
}
