#include "engine/sql/dml/unload_decimals.h"

#include <sys/param.h>

#include "engine/common/exchange/format.h"
#include "engine/common/rpc.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert_decimal256.h"
#include "engine/parser/ast/exact.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

#define SOURCE "__wide"

enum { COMPUTED_PLACES = 18, EXTENT_TEXT = 32 };

/* -1: 38 digits are too few. Places that a user has declared are dropped only if they are all zero. */
static int scale_for(struct types_type type, const json_t *extent)
{
	const int wanted = type.origin.digits ? MIN(type.scale, COMPUTED_PLACES) : type.scale,
		  room = TYPES_DECIMAL_MAX - (int)data_get_int(extent, "digits", 0),
		  places = (int)data_get_int(extent, "places", wanted);
	return room < MIN(wanted, places) ? -1 : MIN(wanted, room);
}

int sql_unload_narrow(struct plan_query *q, void *decimals, struct err *err)
{
	const struct sql_unload_decimals *d = decimals;
	_cleanup_json_ json_t *list = json_array();
	DATA_EACH(column, d->columns) {
		const struct types_type have = q->types[column_at];
		const int scale = scale_for(have, json_array_get(d->extents, column_at));
		if (scale < 0 && !d->extents)
			return err_cause(err, RPC_CAUSE_DECIMAL_OVERFLOW,
			                 err_set(err, SQL_ERR(1064),
			                         "Column '%.200s' has more than 38 places",
			                         data_text(column, "name")));
		autofree char *name = xasprintf("c%zu", column_at);
		json_t *e = ast_new_column(SOURCE, name);
		if (have.kind == TYPES_DECIMAL256 && scale >= 0) {
			q->types[column_at] = types_decimal(TYPES_DECIMAL_MAX, scale);
			autofree char *type = types_text(q->types[column_at]);
			plan_exact_rescale(PLAN_EXACT_ROUND, e, have, q->types[column_at]);
			json_object_update_new(
				column, json_pack("{s:s, s:s}", "type", type, "declared", type));
		}
		json_array_append_new(list, ast_alias(e, name));
	}
	q->node = ast_new_select(TAKE_PTR(list), ast_new_subquery(q->node, SOURCE), NULL);
	return sql_query_cast(q, d->columns, err);
}

/* Each column becomes "DIGITS PLACES". */
static int select_extents(struct plan_query *q, void *arg, struct err *err)
{
	static const char extent[] = "(a, b) -> concat(coalesce(max(length(ltrim(split_part(a, "
				     "'.', 1), '-0'))), 0), ' ', "
				     "coalesce(max(length(rtrim(split_part(b, '.', 2), '0'))), 0))";
	json_t *list = json_array();
	(void)arg;
	(void)err;
	for (size_t i = 0; i < q->n_names; i++) {
		autofree char *name = xasprintf("c%zu", i);
		const bool wide = q->types[i].kind == TYPES_DECIMAL256;
		json_t *e = wide ? ast_new_column(SOURCE, name) : ast_new_string("0 0");
		if (wide) {
			plan_decimal256_text(e, q->types[i]);
			e = sql_macro(extent, json_pack("[o,o]", json_deep_copy(e), e));
		}
		json_array_append_new(list, ast_alias(e, name));
		q->types[i] = types_of(TYPES_VARCHAR);
	}
	q->node = ast_new_select(list, ast_new_subquery(q->node, SOURCE), NULL);
	return 0;
}

static int read_extents(struct sql_query *q, struct xchg_reader *rows)
{
	struct err *err = q->err;
	json_t **ret = q->receive_arg;
	_cleanup_json_ json_t *extents = json_array();
	struct xchg_block block = { 0 };
	size_t n = 0;
	const struct xchg_column *columns = xchg_reader_columns(rows, &n);
	if (xchg_reader_next(rows, &block, err) < 0)
		return err->code;
	INVARIANT(block.rows == 1, err);
	for (size_t i = 0; i < n; i++) {
		_cleanup_buf_ struct buf text = BUF_INIT(EXTENT_TEXT);
		(void)xchg_cell_text(&columns[i], &block.columns[i], 0, &text);
		struct str rest = buf_str(&text), first;
		int64_t digits = 0, places = 0;
		const bool valid = str_split(&rest, ' ', &first) &&
		                   str_to_i64(first, &digits) == 0 &&
		                   str_to_i64(rest, &places) == 0;
		INVARIANT(valid, err);
		json_array_append_new(extents, json_pack("{s:i, s:i}", "digits", (int)digits,
		                                         "places", (int)places));
	}
	*ret = TAKE_PTR(extents);
	return 0;
}

int sql_unload_measure(const struct sql_query_context *cx, struct str query, json_t **ret,
                       struct err *err)
{
	char id[SQL_QUERY_ID];
	const struct sql_query_context own = sql_query_sibling(cx, id);
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &own,
		                                         .shape = select_extents,
		                                         .receive = read_extents,
		                                         .receive_arg = ret,
		                                         .err = err };
	int rc = sql_query_normalise(&q, query);
	if (rc < 0)
		return rc;
	sql_query_watch(&q, query, NULL);
	return sql_query_watched(&q, sql_query_execute(&q, query, id, NULL));
}
