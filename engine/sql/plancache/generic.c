#include "engine/sql/plancache/generic.h"

#include "engine/common/exec/exec.h"
#include "engine/common/exec/form.h"
#include "engine/common/exec/print.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/parameter.h"
#include "engine/sql/plancache/point.h"
#include "lib/data/json.h"

_Atomic uint64_t sql_generic_used;

static int count_accepted(void *arg, json_t *node, struct err *err)
{
	int *counts = arg;
	const json_t *accepted = json_object_get(node, AST_PARAMETER),
		     *refused = json_object_get(node, AST_CANDIDATE);
	(void)err;
	if (accepted)
		counts[json_integer_value(accepted)]++;
	if (refused)
		counts[data_get_int(refused, "number", 0)] = INT32_MIN;
	return 0;
}

static int count_node(void *count, json_t *node, struct err *err)
{
	(void)node;
	(void)err;
	++*(size_t *)count;
	return 0;
}

/* A rewrite may compute with a constant or drop it. The statement then holds for that value only. */
static void pin_consumed(struct sql_generic *g, json_t *statement, const struct sql_parameters *p,
                         const int *accepted)
{
	int left[SQL_PARAMETERS_MAX] = { 0 };
	(void)ast_walk(statement, count_accepted, left, NULL);
	(void)ast_walk(g->sources, count_accepted, left, NULL);
	for (size_t i = 0; i < p->n; i++)
		if (left[i] < accepted[i])
			json_array_set(g->pinned, i, json_array_get(p->texts, i));
}

/* The tree still has the arithmetic of a date that the binder has refused, with the operands that it was made for. */
static void pin_operands(struct sql_generic *g, const struct sql_parameters *p)
{
	const size_t written = sql_parameters_written(p);
	int operands[SQL_PARAMETERS_MAX] = { 0 };
	DATA_EACH(source, g->sources) /* Dates precede policies. */
		if (!json_is_null(json_array_get(g->pinned, written + source_at)))
			(void)ast_walk(source, count_accepted, operands, NULL);
	for (size_t i = 0; i < written; i++)
		if (operands[i])
			json_array_set(g->pinned, i, json_array_get(p->texts, i));
}

static bool has_policy_values(const struct sql_generic *g)
{
	DATA_EACH(source, g->sources)
		if (json_is_string(source))
			return true;
	return false;
}

struct sql_generic *sql_generic_new(struct plan_query *q, json_t *pruning,
                                    const struct sql_marker *m)
{
	const struct sql_parameters *p = m->parameters;
	const int *counts = m->counts;
	struct sql_generic *g = xcalloc(1, sizeof(*g));
	int accepted[SQL_PARAMETERS_MAX] = { 0 }, bound[SQL_PARAMETERS_MAX] = { 0 };
	g->sources = json_incref(m->sources);
	for (size_t i = 0; i < p->n; i++)
		g->types[i] = p->v[i].type;
	(void)ast_walk(g->sources, count_accepted, accepted, NULL);
	(void)ast_walk(g->sources, count_accepted, bound, NULL);
	(void)ast_walk(q->node, count_accepted, accepted, NULL);
	/* Normalizing may have dropped or copied the nodes that show what the binder did. */
	(void)ast_walk(q->marks ? q->marks : q->node, count_accepted, bound, NULL);
	(void)ast_walk(q->node, count_node, &g->nodes, NULL);
	(void)ast_walk(g->sources, count_node, &g->nodes, NULL);
	g->plan = plan_generic_new(q);
	g->pinned = json_array();
	for (size_t i = 0; i < p->n; i++)
		json_array_append(g->pinned,
		                  counts[i] > 0 && accepted[i] == counts[i] && bound[i] == counts[i]
		                          ? json_null()
		                          : json_array_get(p->texts, i));
	if (q->unmerged) /* It runs instead if a materialized view matches only that tree. */
		pin_consumed(g, q->unmerged, p, accepted);
	for (size_t i = 0; i < q->n_tables; i++)
		g->shared_data |= q->tables[i]->storage != META_LOCAL;
	g->tried_task = pruning != NULL;
	g->plain = q->n_scans == 1 && data_is(q->node, "from_table.type", "BASE_TABLE");
	pin_operands(g, p);
	if (!pruning)
		return g;
	_cleanup_json_ json_t *filters = NULL,
			      *statement = plan_generic_task(g->plan, pruning, &filters);
	pin_consumed(g, statement, p, accepted);
	pin_operands(g, p);
	g->form = exec_form(statement);
	/* A policy's condition is never part of a lookup's key. */
	g->lookup = g->plain && !g->shared_data && !has_policy_values(g)
	                    ? sql_point_lookup(q->scans[0].table,
	                                       data_get(statement, "statements.0.node"))
	                    : NULL;
	g->parts = exec_print_parts(statement, AST_PARAMETER);
	g->filters = filters ? exec_print_parts(filters, AST_PARAMETER) : NULL;
	return g;
}

void sql_generic_free(struct sql_generic *g)
{
	if (!g)
		return;
	plan_generic_free(g->plan);
	json_decref(g->parts);
	json_decref(g->filters);
	json_decref(g->form);
	json_decref(g->pinned);
	json_decref(g->sources);
	json_decref(g->lookup);
	json_decref(g->logical.plan);
	json_decref(g->logical.texts);
	sql_logical_clear(&g->logical.slots);
	free(g);
}

size_t sql_generic_bytes(const struct sql_generic *g)
{
	enum { BASE_BYTES = 8192, NODE_BYTES = 1024, BYTES_PER_JSON_BYTE = 12 };
	return BASE_BYTES + g->nodes * NODE_BYTES + g->logical.bytes * BYTES_PER_JSON_BYTE;
}

static bool serves(const struct sql_generic *g, const json_t *texts)
{
	DATA_EACH(text, texts) {
		const json_t *pinned = json_array_get(g->pinned, text_at);
		if (json_is_null(text) || (!json_is_null(pinned) && !json_equal(pinned, text)))
			return false;
	}
	return json_array_size(g->pinned) == json_array_size(texts);
}

/* Appends the pinned values to the key. No parameter type uses the markers '?' and '='. */
static void pin_key(const struct sql_generic *g, const json_t *texts, struct buf *key)
{
	DATA_EACH(text, texts)
		if (json_is_null(text))
			(void)buf_addf(key, "\1?%zu", text_at);
		else if (!json_is_null(json_array_get(g->pinned, text_at)))
			(void)buf_addf(key, "\1=%s", json_string_value(text));
}

bool sql_generic_adopt(const struct sql_generic *g, struct sql_parameters *p,
                       const json_t *policies, struct buf *key)
{
	const size_t n = sql_parameters_written(p);
	_cleanup_json_ json_t *written = json_copy(p->texts);
	for (size_t i = p->n; i > n; i--)
		json_array_remove(written, i - 1);
	_cleanup_json_ json_t *texts = sql_computed_texts(g->sources, g->types, written, policies);
	if (!serves(g, texts)) {
		if (key)
			pin_key(g, texts, key);
		return false;
	}
	p->n = json_array_size(texts);
	for (size_t i = n; i < p->n; i++)
		p->v[i] = (struct sql_parameter){ .type = g->types[i] };
	json_array_clear(p->texts);
	json_array_extend(p->texts, texts);
	return true;
}

json_t *sql_generic_values(const struct sql_generic *g, const struct sql_parameters *p)
{
	DATA_EACH(text, g->logical.texts)
		if (g->logical.fixed >> text_at & 1 &&
		    !json_equal(text, json_array_get(p->texts, text_at)))
			return NULL;
	return sql_logical_values(&g->logical.slots, p->texts);
}

/* With `values`, the text has ? for each parameter, whose value is appended there. */
static char *joined(const json_t *parts, const struct sql_parameters *p, json_t *values)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(EXEC_MESSAGE_MAX);
	DATA_EACH(part, parts) {
		const size_t number = (size_t)json_integer_value(part);
		if (json_is_string(part)) {
			(void)buf_adds(&sql, json_string_value(part));
		} else if (values) {
			(void)buf_addc(&sql, '?');
			json_array_append_new(values, sql_parameter_json(p, number));
		} else {
			sql_parameter_print(p, number, &sql);
		}
	}
	return buf_take(&sql);
}

void sql_generic_print(const struct sql_generic *g, const struct sql_parameters *p,
                       struct coord_stage *stage)
{
	stage->sql = joined(g->parts, p, NULL);
	stage->form = g->filters ? json_copy(g->form) : json_incref(g->form);
	if (g->filters) {
		autofree char *filters = joined(g->filters, p, NULL);
		json_object_set_new(stage->form, "filters", json_string(filters));
	}
	if (g->plain && !g->shared_data && !g->logical.plan) {
		json_t *values = json_array();
		autofree char *marked = joined(g->parts, p, values);
		stage->kept = json_pack("{s:s, s:o}", "sql", marked, "values", values);
	}
}
