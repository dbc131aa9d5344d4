/* Reads the window functions of a plan. */
#include "engine/planner/rel/rel_priv.h"

static const char *name_of(const json_t *e)
{
	static const char *const known[][2] = {
		{ "WINDOW_ROW_NUMBER", "row_number" },
		{ "WINDOW_RANK", "rank" },
		{ "WINDOW_RANK_DENSE", "dense_rank" },
		{ "WINDOW_PERCENT_RANK", "percent_rank" },
		{ "WINDOW_CUME_DIST", "cume_dist" },
		{ "WINDOW_NTILE", "ntile" },
		{ "WINDOW_LEAD", "lead" },
		{ "WINDOW_LAG", "lag" },
		{ "WINDOW_FIRST_VALUE", "first_value" },
		{ "WINDOW_LAST_VALUE", "last_value" },
		{ "WINDOW_NTH_VALUE", "nth_value" },
	};
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (rel_is(e, "type", known[i][0]))
			return known[i][1];
	}
	return rel_is(e, "type", "WINDOW_AGGREGATE") ? rel_function_name(e) : "";
}

static bool is_set(const json_t *e, const char *key)
{
	const json_t *v = rel_key(e, key);
	return v && !json_is_null(v) && !json_is_false(v) &&
	       !(json_is_array(v) && !json_array_size(v));
}

/* A bound that DuckDB has rewritten into a form that SQL cannot express, or NULL. */
static const char *strange(const json_t *e)
{
	static const char *const bounds[] = { "start", "end" };
	for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
		const char *b = rel_key_text(e, bounds[i]);
		if (strstr(b, "GROUPS") || (strncmp(b, "EXPR", 4) == 0 && !strstr(b, "ROWS")))
			return b;
	}
	return NULL;
}

static int bound(struct rel_reader *r, const json_t *e, const char *key, const char *expr,
                 const struct rel_cols *cols, struct rel_exprs *out)
{
	const char *type = rel_key_text(e, key);
	struct rel_expr b = { .kind = REL_EXPR_BOUND,
		              .flags = strstr(type, "PRECEDING")   ? REL_PRECEDING
		                       : strstr(type, "FOLLOWING") ? REL_FOLLOWING
		                                                   : 0 };
	if (strncmp(type, "EXPR", 4) == 0) {
		const struct rel_expr *offset = NULL;
		int rc = rel_expression(r, rel_key(e, expr), cols, &offset);
		if (rc != 0)
			return rc;
		rel_exprs_push(r->q, &b.args, offset);
	} else if (strncmp(type, "UNBOUNDED", 9) != 0 && strncmp(type, "CURRENT_ROW", 11) != 0) {
		return rel_unknown(r, "a window with", type);
	}
	rel_exprs_push(r->q, out, rel_expr_new(r->q, b));
	return 0;
}

static int over(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                struct rel_expr *out)
{
	bool rows =
		strstr(rel_key_text(e, "start"), "ROWS") || strstr(rel_key_text(e, "end"), "ROWS");
	struct rel_exprs keys = { 0 };
	int rc = rel_expressions(r, rel_key(e, "partitions"), cols, &keys);
	for (size_t i = 0; rc == 0 && i < keys.n; i++) {
		if (keys.v[i]->is_volatile) /* the shuffle would draw other values */
			return rel_unknown(r, "a window with", "non-deterministic partitions");
		rel_exprs_push(r->q, &out->args,
		               rel_new_list(r->q, REL_EXPR_PARTITION, REL_ARGS(keys.v[i])));
	}
	if (rc == 0)
		rc = rel_orders(r, rel_key(e, "orders"), cols, &out->args);
	if (rc != 0 || !(rows || is_set(e, "orders")))
		return rc;
	out->flags |= rows ? REL_ROWS : 0;
	rc = bound(r, e, "start", "start_expr", cols, &out->args);
	return rc == 0 ? bound(r, e, "end", "end_expr", cols, &out->args) : rc;
}

int rel_window(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
               struct rel_expr *out)
{
	const char *name = name_of(e), *unsupported = strange(e);
	if (unsupported || !*name)
		return rel_unknown(r, "a window with",
		                   unsupported ? unsupported : rel_key_text(e, "type"));
	out->kind = REL_EXPR_WINDOW;
	out->name = name;
	out->flags = is_set(e, "ignore_nulls") ? REL_IGNORE_NULLS : 0;
	int rc = rel_expressions(r, rel_key(e, "children"), cols, &out->args);
	if (rc == 0 && is_set(e, "filters")) {
		const struct rel_expr *filter = NULL;
		rc = rel_expression(r, rel_key(e, "filters"), cols, &filter);
		if (rc == 0)
			rel_exprs_push(r->q, &out->args,
			               rel_new_list(r->q, REL_EXPR_FILTER, REL_ARGS(filter)));
	}
	return rc == 0 ? over(r, e, cols, out) : rc;
}
