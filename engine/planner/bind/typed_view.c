#include "engine/planner/bind/typed_view.h"

#include "engine/parser/ast/convert.h"
#include "lib/data/json.h"

void bind_typed_view(struct typed *t, json_t *ref, const struct typed_row *row)
{
	const json_t *fields = json_object_get(ref, BIND_VIEW_FIELDS);
	json_t *items = NULL;
	/* The query may have got further columns for its instants. */
	DATA_EACH(field, json_array_size(fields) <= row->n ? fields : NULL) {
		const char *name = data_text(field, "type");
		if (json_object_get(field, "kind") || json_object_get(field, "unsupported") ||
		    data_is(field, "stored", "TIME"))
			continue;
		const struct types_type stored = types_parse(name), computed = row->v[field_at];
		if (types_equal(computed, stored))
			continue;
		items = items ? items
		              : bind_typed_outputs(t, data_get(ref, "subquery.node"), row->n);
		json_t *item = json_array_get(items, field_at);
		plan_cast(item, name);
		if (computed.kind == TYPES_DECIMAL256 &&
		    !bind_typed_cast_or_fail(item, computed, stored))
			plan_convert_cast(item, computed, stored);
		row->v[field_at] = stored;
	}
	(void)json_object_del(ref, BIND_VIEW_FIELDS);
}
