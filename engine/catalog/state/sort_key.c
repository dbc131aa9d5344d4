#include "engine/catalog/state/sort_key.h"

#include <string.h>

#include "engine/common/types/names.h"
#include "lib/base/crc.h"
#include "lib/data/json.h"

static json_t *key_columns(const struct meta_table *t)
{
	json_t *names = json_array();
	for (size_t i = 0; i < t->n_columns && t->columns[i].key; i++)
		json_array_append_new(names, json_string(t->columns[i].name));
	return names;
}

json_t *meta_sort_key_of(const struct meta_table *t)
{
	_cleanup_json_ json_t *order_by = meta_table_order(t);
	return json_array_size(order_by) || json_object_get(t->properties, META_DEFAULT_KEY)
	               ? TAKE_PTR(order_by)
	               : key_columns(t);
}

static const char *first_name(const struct meta_column *c)
{
	DATA_EACH(entry, c->past)
		if (data_get_str(entry, "name"))
			return data_text(entry, "name");
	return c->name;
}

static uint32_t order_of(const struct meta_table *t, const json_t *names)
{
	uint32_t crc = 0;
	DATA_EACH(name, names) {
		const struct meta_column *c = meta_table_column(t, json_string_value(name));
		const uint8_t is_text = types_kind_of(c->type) == TYPES_VARCHAR;
		crc = crc32c(crc32c(crc, first_name(c), strlen(first_name(c))), &is_text, 1);
	}
	return json_array_size(names) ? crc | 1 : 0;
}

uint32_t meta_sort_order(const struct meta_table *t)
{
	return order_of(t, t->sort_key);
}

uint32_t meta_sort_order_before_16(const struct meta_table *t)
{
	if (t->storage != META_LOCAL || t->keys_type == META_KEYS_DUPLICATE)
		return 0;
	_cleanup_json_ json_t *keys = key_columns(t);
	return order_of(t, keys);
}
