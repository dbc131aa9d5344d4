#include "engine/planner/query/prune/evaluate.h"

#include "engine/common/exec/exec.h"
#include "engine/common/exec/print.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/query/prune/lookup_query.h"
#include "engine/planner/query/prune/scan.h"
#include "engine/planner/query/rules.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { CONSTANTS_MAX = 2000 };
/* A timeout is cached, so that few queries wait for a slow lookup. The time of the next try follows this text. */
#define TIMED_OUT "timed out until "
enum { RETRY_MS = 5 * 60 * 1000 };

void plan_pruner_clear(struct plan_pruner *p)
{
	plan_derived_free(TAKE_PTR(p->derived));
	vec_free(&p->linked);
}

bool plan_pruner_applies(const struct plan_pruner *p, unsigned rule)
{
	return !(p->q->disabled_rules & rule);
}

const struct plan_readings *plan_readings_of(struct plan_pruner *p, const struct plan_scan *s)
{
	if (!p->derived)
		p->derived = plan_derive(p->q, p->explains);
	const struct plan_readings *readings = &p->derived->scans[s - p->q->scans];
	return readings->unknown ? NULL : readings;
}

/* == statements ============================================================================================== */
static char *sql_of(struct exec *parser, json_t *select, int level)
{
	_cleanup_json_ json_t *bound = ast_new_statement(json_incref(select)),
			      *tree = plan_lower(bound, level);
	struct err ignored = ERR_INIT;
	char *sql = exec_print(tree, NULL);
	if (!sql)
		(void)exec_deparse(parser, tree, &sql, &ignored);
	return sql;
}

static char *compute(struct exec *parser, const char *sql)
{
	_cleanup_json_ json_t *inputs = json_array();
	autofree char *whole = xasprintf("SELECT CAST(v AS VARCHAR) FROM (%s) q(v)", sql);
	struct err ignored = ERR_INIT;
	char *text = NULL;
	return exec_count(parser, inputs, whole, &text, &ignored) == 0 ? text : NULL;
}

char *plan_compute(struct exec *parser, json_t *select, int level)
{
	_cleanup_json_ json_t *owned = select;
	autofree char *sql = sql_of(parser, owned, level);
	return sql ? compute(parser, sql) : NULL;
}

static char *look_up(struct plan_pruner *p, json_t *select, json_t *scans, bool *ret_timed_out)
{
	struct plan_query *lookup = plan_lookup_query_new(p->q, select, scans);
	char *text = p->services->run(p->arg, lookup, ret_timed_out);
	plan_lookup_query_free(lookup);
	return text;
}

static int by_value(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

static bool is_apart(const int64_t *values, size_t at, uint64_t gap)
{
	return !at || (uint64_t)values[at] - (uint64_t)values[at - 1] > gap;
}

/* Turns "3,1,2,7" into "1:3,7:7,". Returns NULL if a value is not an integer. */
static char *runs_text(const char *integers, size_t most)
{
	VEC(int64_t) values = { 0 };
	bool valid = true;
	for (struct str rest = str_of(integers), one;
	     valid && rest.len && str_split(&rest, ',', &one);) {
		int64_t *value = vec_more(&values);
		valid = str_to_i64(one, value) == 0;
	}
	if (valid && values.n)
		qsort(values.v, values.n, sizeof(*values.v), by_value);
	uint64_t gap = 0;
	for (size_t runs = SIZE_MAX; valid && runs > most && gap != UINT64_MAX;) {
		gap = gap * 2 + 1;
		runs = 0;
		for (size_t i = 0; i < values.n; i++)
			runs += is_apart(values.v, i, gap);
	}
	_cleanup_buf_ struct buf text = BUF_INIT(EXEC_MESSAGE_MAX);
	for (size_t i = 0; valid && i < values.n; i++) {
		if (is_apart(values.v, i, gap))
			(void)buf_addf(&text, "%lld:", (long long)values.v[i]);
		if (i + 1 == values.n || is_apart(values.v, i + 1, gap))
			(void)buf_addf(&text, "%lld,", (long long)values.v[i]);
	}
	vec_free(&values);
	return valid && !text.overflow ? xstrdup(buf_cstr(&text)) : NULL;
}

/* Returns the malloc'd value of a SELECT, cached if possible, or NULL. most_runs is 0 unless the value is a list of integers. */
static char *answer(struct plan_pruner *p, json_t *select, json_t *scans, size_t most_runs)
{
	autofree char *sql = sql_of(p->parser, select, p->q->level);
	if (!sql)
		return NULL;
	autofree char *key = p->services->key_of(p->arg, sql, scans);
	autofree char *known = key ? p->services->recall(p->arg, key) : NULL;
	int64_t retry_ms = 0;
	if (known && !str_starts(str_of(known), TIMED_OUT))
		return TAKE_PTR(known);
	if (known && str_to_i64(str_of(known + strlen(TIMED_OUT)), &retry_ms) == 0 &&
	    clock_mono_ms() < retry_ms)
		return NULL;
	bool timed_out = false;
	autofree char *text = json_object_size(scans) ? look_up(p, select, scans, &timed_out)
	                                              : compute(p->parser, sql);
	char *value = text && most_runs ? runs_text(text, most_runs) : TAKE_PTR(text);
	autofree char *failure =
		timed_out ? xasprintf(TIMED_OUT "%lld", (long long)clock_mono_ms() + RETRY_MS)
			  : NULL;
	if (key && (value || failure))
		p->services->remember(p->arg, key, value ? value : failure);
	return value;
}

json_t *plan_select_integers(json_t *e, json_t *from, json_t *where)
{
	json_t *all = ast_new_call2("string_agg", ast_new_cast(e, "VARCHAR"), ast_new_string(","));
	json_object_set_new(all, "distinct", json_true());
	return ast_new_select(
		json_pack("[o]", ast_alias(ast_new_coalesce(all, ast_new_string("")), "c0")), from,
		where);
}

bool plan_evaluate_integers(struct plan_pruner *p, json_t *select, json_t *scans, size_t most,
                            plan_runs *ret)
{
	autofree char *text = answer(p, select, scans, most);
	if (!text)
		return false;
	for (struct str rest = str_of(text), last; rest.len && str_split(&rest, ',', &last);) {
		struct str first = { 0 };
		struct plan_run *run = vec_more(ret);
		if (!str_split(&last, ':', &first) || str_to_i64(first, &run->first) < 0 ||
		    str_to_i64(last, &run->last) < 0)
			return false;
	}
	return true;
}

/* == constants =============================================================================================== */
struct constants {
	const struct plan_folding *how;
	json_t *found;
};

/* A cached plan serves every value of a parameter. */
static int stop_at_parameter(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return json_object_get(node, AST_PARAMETER) ? -1 : 0;
}

static void note_constant(const struct constants *c, json_t *e)
{
	if (!e || ast_is(e, "COLUMN_REF") || c->how->is_literal(e) ||
	    json_array_size(c->found) == CONSTANTS_MAX)
		return;
	_cleanup_(plan_condition_freep) struct plan_condition *facts =
		plan_condition_new(json_incref(e));
	if (plan_condition_is_of(facts, NULL) && ast_walk(e, stop_at_parameter, NULL, NULL) == 0)
		json_array_append(c->found, e);
}

static int find_constants(void *arg, json_t *node, struct err *err)
{
	static const char *const keys[] = { "left", "right", "input", "lower", "upper" };
	const struct constants *c = arg;
	(void)err;
	if (!str_starts(str_of(ast_type(node)), "COMPARE_"))
		return ast_is(node, "CONJUNCTION") ? 0 : AST_SKIP;
	_cleanup_json_ json_t *operands = json_array();
	(void)json_array_extend(operands, json_object_get(node, "children"));
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_array_append(operands, json_object_get(node, keys[i]));
	const size_t before = json_array_size(c->found);
	DATA_EACH(e, operands)
		note_constant(c, e);
	if (json_array_size(c->found) > before &&
	    !c->how->prunes(c->how->arg, json_array_get(operands, 0)) &&
	    !c->how->prunes(c->how->arg, json_array_get(operands, 1)))
		while (json_array_size(c->found) > before)
			json_array_remove(c->found, json_array_size(c->found) - 1);
	return AST_SKIP;
}

/* Evaluates the constants. Returns [[text, type]…], or NULL on failure. */
static json_t *values_of(struct plan_pruner *p, const json_t *constants)
{
	json_t *pairs = json_array(), *values = NULL;
	DATA_EACH(e, constants)
		json_array_append_new(
			pairs, ast_new_call2("json_array", ast_new_cast(json_incref(e), "VARCHAR"),
		                             ast_new_call1("typeof", json_incref(e))));
	_cleanup_json_ json_t *select =
		ast_new_select(json_pack("[o]", ast_new_function("json_array", pairs)), NULL, NULL);
	autofree char *text = answer(p, select, NULL, 0);
	if (text)
		(void)data_json_parse(str_of(text), &values, NULL);
	return values;
}

json_t *plan_fold_constants(struct plan_pruner *p, json_t *tree, const struct plan_folding *how)
{
	_cleanup_json_ json_t *found = json_array();
	struct constants c = { how, found };
	(void)ast_walk(tree, find_constants, &c, NULL);
	_cleanup_json_ json_t *values = json_array_size(found) ? values_of(p, found) : NULL;
	if (!values)
		return NULL;
	json_t *copy = json_deep_copy(tree);
	json_array_clear(found);
	(void)ast_walk(copy, find_constants, &c, NULL);
	DATA_EACH(e, found) {
		const json_t *value = json_array_get(values, e_at);
		const char *text = data_get_str(value, "0"), *name = data_text(value, "1");
		const struct types_type type = types_parse(name);
		if (text && (types_is_time(type) || types_is_exact(type) ||
		             type.kind == TYPES_VARCHAR || type.kind == TYPES_BOOLEAN))
			plan_become(e, ast_new_cast(ast_new_string(text), name));
	}
	return copy;
}

/* Returns the conditions that read no column and that only DuckDB can decide. The scan's own filters need no pruning. */
static json_t *undecided_constants(const struct plan_scan *s)
{
	_cleanup_json_ json_t *constants = json_array();
	DATA_EACH(e, s->conditions) {
		_cleanup_(plan_condition_freep) struct plan_condition *c =
			plan_condition_new(json_incref(e));
		if (plan_condition_is_of(c, NULL) && plan_truth_of(s, e) == PLAN_MAY_HOLD)
			json_array_append(constants, e);
	}
	return plan_select_among(constants, s->filters, false);
}

static bool has_false_constant(struct plan_pruner *p, const struct plan_scan *s)
{
	_cleanup_json_ json_t *constants = undecided_constants(s);
	if (!json_array_size(constants))
		return false;
	_cleanup_json_ json_t *select =
		plan_select_integers(ast_new_int(1), NULL, plan_all_of(TAKE_PTR(constants)));
	_cleanup_(plan_runs_clear) plan_runs rows = { 0 };
	return plan_evaluate_integers(p, select, NULL, 1, &rows) && !rows.n;
}

void plan_prune_by_constants(struct plan_pruner *p)
{
	for (size_t i = 0; i < p->q->n_scans; i++) {
		struct plan_scan *s = &p->q->scans[i];
		if (!p->looks_up || s->table->storage == META_LOCAL || s->table == p->q->target ||
		    !plan_pruner_applies(p, PLAN_RULE_BOUNDS))
			continue;
		s->empty = s->empty || has_false_constant(p, s);
	}
}
