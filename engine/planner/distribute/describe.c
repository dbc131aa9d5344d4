#include "engine/planner/distribute/describe.h"

#include <math.h>

#include "lib/data/json.h"

enum { LABEL_MAX = 160, DETAIL_MAX = 600 };

struct describer {
	const struct rel_writer *w;
	const struct plan_query *bound;
	json_t **labels; /* by column */
	json_t *operators;
};

json_t *plan_clipped(struct str text, size_t max)
{
	autofree char *head = xstrndup(text.len ? text.p : "", text.len < max ? text.len : max);
	_cleanup_json_ json_t *valid = data_json_string(head, "?");
	return json_sprintf("%s%s", json_string_value(valid), text.len > max ? "..." : "");
}

static const char *label(const struct describer *d, uint32_t col)
{
	return d->labels[col] ? json_string_value(d->labels[col]) : "?";
}

struct labeling {
	const struct describer *d;
	struct buf *out;
};

static void add_label(void *arg, uint32_t col)
{
	const struct labeling *l = arg;
	(void)buf_adds(l->out, label(l->d, col));
}

static void add_expression(const struct describer *d, const struct rel_expr *e, struct buf *out)
{
	rel_print(&(struct rel_printer){ out, add_label, &(struct labeling){ d, out } }, e);
}

static void set_label(struct describer *d, uint32_t col, json_t *text)
{
	if (d->labels[col])
		json_decref(text);
	else
		d->labels[col] = text;
}

static void label_expression(struct describer *d, uint32_t col, const struct rel_expr *e)
{
	_cleanup_buf_ struct buf text = BUF_INIT(REL_TEXT_MAX);
	/* The planner casts most results to the type that they have anyway. */
	add_expression(d, e->kind == REL_EXPR_CAST && !e->flags ? e->args.v[0] : e, &text);
	set_label(d, col, plan_clipped(buf_str(&text), LABEL_MAX));
}

static void label_columns(struct describer *d, const struct rel *n)
{
	for (size_t i = 0; i < n->n_kids; i++)
		label_columns(d, n->kids[i]);
	for (size_t i = 0; n->op == REL_SCAN && i < n->n_sources; i++)
		if (n->sources[i].name)
			set_label(d, n->sources[i].col,
			          json_sprintf("%s.%s", d->bound->scans[n->number].table->name,
			                       n->sources[i].name));
	for (size_t i = 0; i < n->n_made; i++)
		label_expression(d, n->made[i].col, n->made[i].expr);
	for (size_t i = 0; i < n->n_groups; i++)
		set_label(d, n->groups[i].col, json_incref(d->labels[n->groups[i].from]));
	for (size_t i = 0; i < n->n_aggs; i++)
		label_expression(d, n->aggs[i].col, n->aggs[i].call);
	for (size_t i = 0; i < n->n_groupings; i++)
		label_expression(d, n->groupings[i].col, n->groupings[i].expr);
	if (n->op == REL_JOIN && n->join == REL_MARK)
		set_label(d, n->mark, json_string("matched"));
	for (size_t i = 0;
	     (n->op == REL_REF || n->op == REL_SETOP) && i < n->cols.n && i < n->maps[0].n; i++)
		set_label(d, n->cols.v[i], json_incref(d->labels[n->maps[0].v[i]]));
}

static void add_conditions(const struct describer *d, const struct rel *n, const char *first,
                           struct buf *out)
{
	for (size_t i = 0; i < n->n_eq; i++)
		(void)buf_addf(out, "%s%s %s %s", i ? " AND " : first, label(d, n->eq[i].left),
		               n->eq[i].nulls ? "<=>" : "=", label(d, n->eq[i].right));
	for (size_t i = 0; i < n->where.n; i++) {
		(void)buf_adds(out, i || n->n_eq ? " AND " : first);
		add_expression(d, n->where.v[i], out);
	}
}

static void add_detail(const struct describer *d, const struct rel *n, struct buf *out)
{
	static const char *const joins[] = {
		[REL_INNER] = "INNER",        [REL_LEFT] = "LEFT",   [REL_RIGHT] = "RIGHT",
		[REL_FULL] = "FULL",          [REL_SEMI] = "SEMI",   [REL_ANTI] = "ANTI",
		[REL_MARK] = "MARK",          [REL_SINGLE] = "LEFT", [REL_ASOF] = "ASOF",
		[REL_ASOF_LEFT] = "ASOF LEFT"
	};
	if (n->op == REL_SCAN)
		(void)buf_adds(out, d->bound->scans[n->number].table->name);
	if (n->op == REL_JOIN)
		(void)buf_adds(out, joins[n->join]);
	if (n->op == REL_CTE || n->op == REL_REF)
		(void)buf_addf(out, "%u", n->number);
	if (n->op != REL_VALUES)
		add_conditions(d, n,
		               n->op == REL_SCAN   ? " WHERE "
		               : n->op == REL_JOIN ? " ON "
		                                   : "",
		               out);
	for (size_t i = 0; i < n->n_made; i++)
		(void)buf_addf(out, "%s%s", i ? ", " : "", label(d, n->made[i].col));
	for (size_t i = 0; i < n->n_aggs; i++)
		(void)buf_addf(out, "%s%s", i ? ", " : "", label(d, n->aggs[i].col));
	for (size_t i = 0; i < n->n_groups; i++)
		(void)buf_addf(out, "%s%s", i ? ", " : " BY ", label(d, n->groups[i].from));
	if (n->op == REL_SORT && n->order)
		add_expression(d, n->order, out);
	if (n->op == REL_SORT && n->limit >= 0)
		(void)buf_addf(out, "%s%lld", n->order ? " LIMIT " : "", (long long)n->limit);
}

static const char *name_of(const struct rel *n)
{
	static const char *const names[] = {
		[REL_SCAN] = "SCAN",         [REL_VALUES] = "VALUES", [REL_FILTER] = "FILTER",
		[REL_WINDOW] = "WINDOW",     [REL_AGG] = "AGGREGATE", [REL_JOIN] = "JOIN",
		[REL_SORT] = "SORT",         [REL_CTE] = "CTE",       [REL_REF] = "CTE_SCAN",
		[REL_EXCHANGE] = "EXCHANGE", [REL_UNNEST] = "UNNEST"
	};
	return n->op == REL_SETOP               ? n->setop
	       : n->op == REL_SORT && !n->order ? "LIMIT"
	                                        : names[n->op];
}

static void add_operators(struct describer *d, const struct rel *n, int depth)
{
	const char *input = d->w->input && n->op != REL_SCAN ? d->w->input(d->w->arg, n) : NULL;
	if (n->op == REL_PROJECT || (n->op == REL_CTE && input)) {
		add_operators(d, n->kids[n->n_kids - 1], depth);
		return;
	}
	_cleanup_buf_ struct buf detail = BUF_INIT(REL_TEXT_MAX);
	if (input)
		(void)buf_adds(&detail, input);
	else
		add_detail(d, n, &detail);
	json_array_append_new(
		d->operators,
		json_pack("{s:i, s:s, s:o, s:o*}", "depth", depth, "name",
	                  input ? "EXCHANGE" : name_of(n), "detail",
	                  plan_clipped(str_trim(buf_str(&detail)), DETAIL_MAX), "est_rows",
	                  n->rows > 0 ? json_integer(llround(fmin(n->rows, 1e15))) : NULL));
	for (size_t i = 0; !input && i < n->n_kids; i++)
		add_operators(d, n->kids[i], depth + 1);
}

json_t *plan_describe_tree(const struct rel_writer *w, const struct rel *top,
                           const struct rel_cols *result, const struct plan_query *bound)
{
	autofree json_t **labels = xcalloc(w->q->n_columns + 1, sizeof(void *));
	struct describer d = { w, bound, labels, json_array() };
	json_t *names = json_object();
	label_columns(&d, w->q->root); /* for the CTEs of other stages */
	label_columns(&d, top);
	add_operators(&d, top, 0);
	for (size_t i = 0; i < result->n; i++) {
		autofree char *name = xasprintf("o%zu", i);
		(void)json_object_set(names, name, labels[result->v[i]]);
	}
	for (uint32_t col = 0; col < w->q->n_columns; col++) {
		autofree char *name =
			w->names && w->names[col] ? xasprintf("c%u", w->names[col]) : NULL;
		if (name)
			(void)json_object_set(names, name, labels[col]);
		json_decref(labels[col]);
	}
	return json_pack("{s:o, s:o}", "operators", d.operators, "names", names);
}
