/* Window functions of a plan as SQL. */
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

/* What SQL text cannot say, or not the same way. */
static const char *strange(const json_t *e)
{
	static const char *const keys[] = { "offset_expr", "default_expr",    "arg_orders",
		                            "distinct",    "sql_range_start", "sql_range_end" };
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		if (is_set(e, keys[i]))
			return keys[i];
	}
	if (!rel_is(e, "exclude_clause", "NO_OTHER"))
		return "exclude";
	static const char *const bounds[] = { "start", "end" };
	for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
		const char *b = rel_key_text(e, bounds[i]);
		if (strstr(b, "GROUPS") || (strncmp(b, "EXPR", 4) == 0 && !strstr(b, "ROWS")))
			return b;
	}
	return NULL;
}

static int bound(struct rel_reader *r, const json_t *e, const char *key, const char *expr,
                 const struct rel_cols *cols, struct rel_text *out)
{
	const char *type = rel_key_text(e, key);
	if (strncmp(type, "UNBOUNDED", 9) == 0) {
		rel_text_add(out, strstr(type, "PRECEDING") ? "UNBOUNDED PRECEDING"
		                                            : "UNBOUNDED FOLLOWING");
		return 0;
	}
	if (strncmp(type, "CURRENT_ROW", 11) == 0) {
		rel_text_add(out, "CURRENT ROW");
		return 0;
	}
	int rc = rel_expression(r, rel_key(e, expr), cols, out);
	rel_text_add(out, strstr(type, "PRECEDING") ? " PRECEDING" : " FOLLOWING");
	return rc;
}

static int over(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                struct rel_text *out)
{
	int rc = 0;
	bool rows =
		strstr(rel_key_text(e, "start"), "ROWS") || strstr(rel_key_text(e, "end"), "ROWS");
	bool ordered = is_set(e, "orders");
	if (is_set(e, "partitions")) {
		rel_text_add(out, "PARTITION BY ");
		rc = rel_expressions(r, rel_key(e, "partitions"), cols, out);
		if (out->is_volatile) /* the shuffle would draw other values */
			return rel_unknown(r, "a window with", "non-deterministic partitions");
	}
	if (rc == 0 && ordered) {
		rel_text_add(out, " ORDER BY ");
		rc = rel_orders(r, rel_key(e, "orders"), cols, out);
	}
	if (rc != 0 || !(rows || ordered))
		return rc;
	rel_text_add(out, rows ? " ROWS BETWEEN " : " RANGE BETWEEN ");
	rc = bound(r, e, "start", "start_expr", cols, out);
	rel_text_add(out, " AND ");
	return rc == 0 ? bound(r, e, "end", "end_expr", cols, out) : rc;
}

int rel_window(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
               struct rel_text *out)
{
	const char *name = name_of(e), *odd = strange(e);
	if (odd || !*name)
		return rel_unknown(r, "a window with", odd ? odd : rel_key_text(e, "type"));
	rel_text_add(out, name);
	rel_text_add(out, "(");
	if (strcmp(name, "count") == 0 && !is_set(e, "children"))
		rel_text_add(out, "*");
	int rc = rel_expressions(r, rel_key(e, "children"), cols, out);
	rel_text_add(out, is_set(e, "ignore_nulls") ? " IGNORE NULLS)" : ")");
	if (rc == 0 && is_set(e, "filters")) {
		rel_text_add(out, " FILTER (WHERE ");
		rc = rel_expression(r, rel_key(e, "filters"), cols, out);
		rel_text_add(out, ")");
	}
	rel_text_add(out, " OVER (");
	if (rc == 0)
		rc = over(r, e, cols, out);
	rel_text_add(out, ")");
	return rc;
}
