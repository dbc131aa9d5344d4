/* Schema changes do not rewrite rowsets, so a column records its earlier names and types. meta_column's past is [{before, name,
 * type}…], oldest first, each valid until schema `before`. Without a name the column did not exist: its value is the string `fill`
 * (absent: NULL), or `sql` computed from the columns `of`: [{name, type, past?}…].
 * From feature level 15 that is also how a column is converted to JSON, a date or a decimal: `of` is then the column as it was.
 * From feature level 14, `sketch` names the binary sketch that the column was until then; it is converted through its array form. */
#include "engine/catalog/state/meta.h"
#include "engine/catalog/state/alter.h"
#include "lib/data/json.h"

/* The first entry that is of that schema; their number: none, as it is now. */
static size_t entry_of(const json_t *past, int64_t schema)
{
	size_t i = 0;
	while (i < json_array_size(past) &&
	       data_get_int(json_array_get(past, i), "before", 0) <= schema)
		i++;
	return i;
}

static json_t *form_of(const struct meta_form *c, int64_t schema)
{
	size_t first = entry_of(c->past, schema), n = json_array_size(c->past);
	const json_t *then = json_array_get(c->past, first);
	if (first == n)
		return json_pack("{s:s, s:[s]}", "name", c->name, "types", c->type);
	json_t *types = json_array();
	const char *sketch = NULL;
	for (size_t i = first; i < n; i++) {
		json_t *type = json_object_get(json_array_get(c->past, i), "type");
		const json_t *last = json_array_get(types, json_array_size(types) - 1);
		if (!sketch)
			sketch = data_get_str(json_array_get(c->past, i), "sketch");
		if (type && !json_equal(type, last))
			json_array_append(types, type);
	}
	const char *name = data_get_str(then, "name");
	json_t *of = json_object_get(then, "sql") ? json_array() : NULL;
	DATA_EACH(column, json_object_get(then, "of")) {
		const struct meta_form source = { data_text(column, "name"),
			                          data_text(column, "type"),
			                          json_object_get(column, "past") };
		json_t *form = form_of(&source, schema);
		json_object_set_new(form, "as", json_string(source.name));
		json_array_append_new(json_object_get(form, "types"), json_string(source.type));
		json_array_append_new(of, form);
	}
	return json_pack("{s:s*, s:s*, s:o, s:s*, s:o*, s:s*}", "name", name, "fill",
	                 name ? NULL : data_get_str(then, "fill"), "types", types, "sql",
	                 data_get_str(then, "sql"), "of", of, "sketch", sketch);
}

json_t *meta_forms(const struct meta_form *columns, size_t n, const int64_t *schemas,
                   size_t n_schemas)
{
	json_t *forms = NULL;
	for (size_t i = 0; i < n_schemas; i++) {
		bool differs = false;
		char key[24];
		for (size_t k = 0; k < n; k++)
			differs |= entry_of(columns[k].past, schemas[i]) <
			           json_array_size(columns[k].past);
		if (!differs)
			continue;
		json_t *form = json_array();
		for (size_t k = 0; k < n; k++)
			json_array_append_new(form, form_of(&columns[k], schemas[i]));
		forms = forms ? forms : json_object();
		(void)snprintf(key, sizeof(key), "%lld", (long long)schemas[i]);
		json_object_set_new(forms, key, form);
	}
	return forms;
}

bool meta_column_generated_since(const struct meta_column *c, int64_t schema)
{
	return c->generated && data_get(c->past, "0.sql") &&
	       data_get_int(c->past, "0.before", 0) > schema;
}

bool meta_table_generated_since(const struct meta_table *t, int64_t schema)
{
	for (size_t i = 0; i < t->n_columns; i++)
		if (meta_column_generated_since(&t->columns[i], schema))
			return true;
	return false;
}
