#include "engine/sql/ddl/headroom.h"

#include "engine/common/types/types.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/fold.h"
#include "lib/data/json.h"

/* A recursive column may outgrow the CAST of its first part. */
static int widen_casts(struct sql_query_context cx, struct str query, json_t *columns,
                       const json_t *ordinary, struct err *err)
{
	_cleanup_json_ json_t *wide = NULL;
	cx.overflow |= BIND_WIDENS_CASTS;
	if (sql_query_describe(&cx, query, NULL, NULL, &wide, NULL, err) < 0)
		return err->code;
	DATA_EACH(column, wide)
		if (!json_equal(column, json_array_get(ordinary, column_at)))
			json_object_update(json_array_get(columns, column_at), column);
	return 0;
}

int sql_add_headroom(struct sql_query_context cx, struct str query, json_t *columns,
                     struct err *err)
{
	_cleanup_json_ json_t *ordinary = NULL, *full = NULL;
	struct sql_query_context widest = cx;
	widest.overflow = BIND_UNCHECKED | BIND_WIDENS_CASTS;
	widest.overflow |= BIND_KEEPS_QUOTED;
	if (sql_query_describe(&cx, query, NULL, NULL, &ordinary, NULL, err) < 0 ||
	    widen_casts(cx, query, columns, ordinary, err) < 0)
		return err->code;
	DATA_EACH(column, columns) {
		const struct types_type type = types_parse(data_text(column, "type"));
		if (type.kind != TYPES_DECIMAL)
			continue;
		if (!data_get_bool(json_array_get(ordinary, column_at), "is_tight", false))
			continue;
		if (!full && sql_query_describe(&widest, query, NULL, NULL, &full, NULL, err) < 0)
			return err->code;
		json_t *other = json_array_get(full, column_at);
		const struct types_type wide = types_parse(data_text(other, "type"));
		if (wide.kind == TYPES_DECIMAL256 && wide.scale == type.scale)
			json_object_update(column, other);
	}
	return 0;
}
