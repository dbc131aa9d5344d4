#include "engine/executor/task/operators.h"

#include <ctype.h>
#include <errno.h>

#include "engine/executor/scan/source.h"
#include "engine/executor/types/api.h"
#include "lib/data/json.h"

enum { OPERATORS_MAX = 1000, TEXT_MAX = 4096 };

int duck_operators_enable(struct duck_task *t, struct err *err)
{
	t->session.emitted = false;
	t->kept = NULL; /* it would run on another connection */
	duckdb_v2_config_handle config = NULL;
	if (duck_session_connect(&t->session, err) < 0)
		return -EIO;
	if (duckdb_v2_connection_get_config((duckdb_v2_connection_handle)t->session.con, &config,
	                                    NULL) ||
	    duckdb_v2_config_set_option_text(config, DUCK_V2_STR("enable_profiling"),
	                                     DUCK_V2_STR("no_output"),
	                                     DUCKDB_V2_SETTING_SCOPE_SESSION, NULL))
		return err_set(err, -EIO, "could not enable profiling");
	return 0;
}

static json_t *take_text(duckdb_value value)
{
	char *text = value && !duckdb_is_null_value(value) ? duckdb_get_varchar(value) : NULL;
	autofree char *head = xstrndup(text ? text : "", TEXT_MAX);
	duckdb_free(text);
	duckdb_destroy_value(&value);
	return data_json_string(head, "");
}

/* DuckDB's metrics and extra_info as strings, and "children". The items of a list are lines. */
static json_t *read_tree(duckdb_profiling_info info)
{
	static const char *const metrics[] = { "type", "timing", "intermediate_rows" };
	json_t *children = json_array(), *node = json_pack("{s:o}", "children", children);
	for (size_t i = 0; i < ARRAY_LEN(metrics); i++)
		json_object_set_new(node, metrics[i],
		                    take_text(duckdb_profiling_info_get_value(info, metrics[i])));
	duckdb_value extra = duckdb_profiling_info_get_value(info, "extra_info");
	for (idx_t i = 0; extra && i < duckdb_get_map_size(extra); i++) {
		_cleanup_json_ json_t *key = take_text(duckdb_get_map_key(extra, i));
		json_object_set_new(node, json_string_value(key),
		                    take_text(duckdb_get_map_value(extra, i)));
	}
	duckdb_destroy_value(&extra);
	for (idx_t i = 0; i < duckdb_profiling_info_get_child_count(info); i++)
		json_array_append_new(children,
		                      read_tree(duckdb_profiling_info_get_child(info, i)));
	return node;
}

static double number(const json_t *node, const char *key)
{
	return strtod(data_text(node, key), NULL);
}

/* #n stands for a column of the node's child, which only projections and scans list. */
static void add_resolved(const json_t *node, struct str text, struct buf *out)
{
	const json_t *child = data_get(node, "children.0");
	bool quoted = false;
	if (data_get(node, "children.1") ||
	    !(data_is(child, "type", "PROJECTION") || data_is(child, "type", "TABLE_SCAN")))
		child = NULL;
	for (const char *p = text.p; !out->overflow && p < text.p + text.len; p++) {
		struct str columns = str_of(data_text(child, "Projections")), column = { 0 };
		char *end = NULL;
		quoted ^= *p == '\'';
		long n = !quoted && *p == '#' && isdigit((unsigned char)p[1])
		                 ? strtol(p + 1, &end, 10)
		                 : -1;
		while (n >= 0 && str_split(&columns, '\n', &column))
			n--;
		if (end && column.len && n < 0) {
			add_resolved(child, column, out);
			p = end - 1;
		} else {
			(void)(*p == '\n' ? buf_adds(out, ", ") : buf_addc(out, *p));
		}
	}
}

struct listing {
	const struct duck_task *task;
	const json_t *inputs;
	json_t *operators;
	bool wrapped; /* the aggregate of duck_emit() is still to come */
	bool expressions;
};

static bool has_columns_of(const json_t *input, const json_t *scan)
{
	_cleanup_json_ json_t *names = json_object();
	const json_t *select = json_object_get(input, "select");
	DATA_EACH(column, select ? select : json_object_get(input, "columns"))
		json_object_set_new(names, data_text(column, "name"), json_true());
	for (struct str rest = str_of(data_text(scan, "Projections")), name;
	     rest.len && str_split(&rest, '\n', &name);)
		if (!json_object_getn(names, name.p, name.len))
			return false;
	return true;
}

static int resemblance(const struct listing *l, size_t at, const json_t *scan)
{
	const json_t *input = json_array_get(l->inputs, at);
	const struct scan_source *source = l->task->inputs.v[at].source;
	if (data_is(input, "kind", "exchange") != data_is(scan, "Function", "ROOST_EXCHANGE"))
		return 0;
	if (!str_starts(str_of(data_text(input, "name")),
	                "__s")) /* its columns have aliases, which the FE resolves */
		return 1;
	return 1 + 2 * has_columns_of(input, scan) +
	       (source && source->counters[SCAN_ROWS_RETURNED] ==
	                          (uint64_t)number(scan, "intermediate_rows"));
}

/* DuckDB does not report a table function's arguments. "": several inputs fit equally well. */
static const char *input_of(const struct listing *l, const json_t *scan)
{
	const char *function = data_text(scan, "Function"), *name = "";
	if (data_is(scan, "Function", "ROOST_ROWS"))
		return "";
	if (!str_starts(str_of(function), "ROOST_") && !str_starts(str_of(function), "READ_"))
		return function;
	int best = 0;
	for (size_t i = 0; i < l->task->inputs.n; i++) {
		int score = resemblance(l, i, scan);
		if (score >= best)
			name = score > best ? l->task->inputs.v[i].name : "";
		best = score > best ? score : best;
	}
	return name;
}

static json_t *detail_of(const struct listing *l, const json_t *node)
{
	static const char *const parts[][3] = {
		{ "Join Type", "", "" },      { "Conditions", " ON ", "" },
		{ "Condition", " ON ", "" },  { "Projections", " [", "]" },
		{ "Filters", " WHERE ", "" }, { "Expression", "", "" },
		{ "Aggregates", "", "" },     { "Groups", " BY ", "" },
		{ "Order By", "", "" },       { "Top", " LIMIT ", "" },
		{ "Limit", "", "" }
	};
	_cleanup_buf_ struct buf out = BUF_INIT(TEXT_MAX);
	(void)buf_adds(&out, input_of(l, node));
	/* All parts but the first can have constants, from views, policies or the data's statistics. */
	for (size_t i = 0; i < (l->expressions ? ARRAY_LEN(parts) : 1); i++) {
		const struct str text = str_trim(str_of(data_text(node, parts[i][0])));
		/* o0, o1… of an exchange are another stage's names. */
		bool foreign = data_is(node, "Function", "ROOST_EXCHANGE") && str_starts(text, "o");
		if (!text.len || foreign)
			continue;
		(void)buf_adds(&out, parts[i][1]);
		add_resolved(node, text, &out);
		(void)buf_adds(&out, parts[i][2]);
	}
	return data_json_string(buf_cstr(&out) + (*buf_cstr(&out) == ' '), "");
}

static const char *name_of(const json_t *node)
{
	if (data_is(node, "Function", "ROOST_ROWS"))
		return "AGGREGATED_ROWS";
	if (data_is(node, "type", "TABLE_SCAN"))
		return data_is(node, "Function", "ROOST_EXCHANGE") ? "EXCHANGE" : "SCAN";
	return data_text(node, "type");
}

/* Projections, and the operators that the executor puts around a fragment. */
static bool is_hidden(const json_t *node, int depth)
{
	static const char *const types[] = { "", "RESULT_COLLECTOR", "EXECUTE", "PROJECTION" };
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (data_is(node, "type", types[i]))
			return true;
	return depth == 1 && data_is(node, "type", "STREAMING_WINDOW");
}

static json_t *add_operator(struct listing *l, int depth, const char *name, json_t *detail,
                            double rows)
{
	json_t *one = json_pack("{s:i, s:s, s:o, s:I}", "depth", depth, "name", name, "detail",
	                        detail, "rows", (json_int_t)rows);
	json_array_append_new(l->operators, one);
	return one;
}

/* A hidden operator's time counts for its parent. */
static void add_tree(struct listing *l, const json_t *node, json_t *parent)
{
	int depth = (int)data_get_int(parent, "depth", 0) + 1;
	const bool wrapper =
		l->wrapped && depth == 1 && data_is(node, "type", "UNGROUPED_AGGREGATE");
	l->wrapped &= !wrapper;
	if (!wrapper && !is_hidden(node, depth) && json_array_size(l->operators) < OPERATORS_MAX)
		parent = add_operator(l, depth, name_of(node), detail_of(l, node),
		                      number(node, "intermediate_rows"));
	json_object_set_new(parent, "time_us",
	                    json_integer(data_get_int(parent, "time_us", 0) +
	                                 (json_int_t)(number(node, "timing") * 1e6)));
	DATA_EACH(child, json_object_get(node, "children"))
		add_tree(l, child, parent);
}

json_t *duck_operators(const struct duck_task *t, const json_t *inputs, const json_t *reply,
                       bool expressions)
{
	duckdb_profiling_info info = duckdb_get_profiling_info(t->session.con);
	if (!info)
		return NULL;
	_cleanup_json_ json_t *tree = read_tree(info);
	struct listing l = { t, inputs, json_array(), t->session.emitted, expressions };
	add_tree(&l, tree,
	         add_operator(&l, 0, "OUTPUT", json_string(""), data_get_num(reply, "rows", 0)));
	return l.operators;
}

json_t *duck_operators_unmeasured(const json_t *reply, int64_t time_us)
{
	struct listing l = { .operators = json_array() };
	json_object_set_new(
		add_operator(&l, 0, "OUTPUT", json_string(""), data_get_num(reply, "rows", 0)),
		"time_us", json_integer(time_us));
	return l.operators;
}
