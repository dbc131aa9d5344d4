#include "engine/planner/placement/owners.h"
#include "engine/planner/placement/plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/common/exec/print.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/placement/final_priv.h"
#include "engine/planner/placement/shards.h"
#include "engine/planner/plan/simplify.h"
#include "engine/planner/query/clone.h"
#include "engine/planner/query/filters.h"
#include "engine/planner/query/hints.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/query/one_task.h"
#include "engine/planner/query/rename.h"
#include "engine/planner/query/unnest.h"
#include "engine/planner/querycache/split.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/convert_sketch.h"
#include "lib/base/str.h"
#include "lib/data/json.h"
#include "engine/planner/optimize/fanout.h"

static int no_node(struct planner *p)
{
	return err_set(p->err, SQL_ERR(5905),
	               "No alive backend or compute node in warehouse default_warehouse.");
}

static bool reads_same(const struct planner *p, size_t node, size_t other, const bool *direct)
{
	/* Either role can write to object storage, which helps when a disk has just filled up. */
	const bool any_role = data_is(p->in->output, "kind", "objects");
	if (!any_role && p->in->nodes[node].role != p->in->nodes[other].role)
		return false;
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_table *t = p->q->scans[i].table;
		bool fetched = p->in->optimise && plan_is_fetched(p, t);
		if (direct[i] && !fetched && !plan_reads(p, t, other))
			return false;
	}
	return node != other;
}

static json_t *filters_form(const struct plan_query *q, const json_t *hints)
{
	_cleanup_json_ json_t *statement = plan_filters_statement(q, hints);
	autofree char *sql = statement ? exec_print(statement, NULL) : NULL;
	return sql ? json_pack("{s:s}", "filters", sql) : NULL;
}

/* One task with the whole query at node; what it cannot read itself is sent to it. */
static int gather(struct planner *p, size_t node, const char *why)
{
	bool only_cn = plan_count(p, META_CN) == 1;
	autofree bool *direct = xcalloc(p->q->n_scans + 1, sizeof(bool));
	autofree size_t *from = xcalloc(p->q->n_scans + 1, sizeof(size_t));
	autofree bool *eliminated = plan_eliminated_scans(p->q);
	size_t sent = 0;
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_scan *s = &p->q->scans[i];
		direct[i] = !eliminated[i] && reads_alone(p, s->table, node, only_cn);
		if (direct[i] || eliminated[i])
			continue;
		int rc = plan_scan_stage(p, s, "sent to the last stage", &from[i]);
		if (rc < 0)
			return rc;
		sent++;
	}
	struct coord_stage *f = coord_dag_stage(p->dag, p->in->nodes[node].role);
	snprintf(f->name, sizeof(f->name), "final");
	if (sent)
		snprintf(f->reason, sizeof(f->reason), "gather: %s", why);
	else
		snprintf(f->reason, sizeof(f->reason), "%s",
		         p->q->n_scans ? "router: a single node has all the data"
		                       : "constant: no table is read");
	_cleanup_json_ json_t *hints = plan_hints(p->q);
	f->described = p->in->explains ? plan_describe(p) : NULL;
	f->output = p->in->output ? json_incref(p->in->output) : plan_exchange_output();
	_cleanup_json_ json_t *select = plan_for_one_task(p->q->node, f->output);
	f->ast = ast_new_statement(plan_use_kernels(p->q, plan_lower_unnest(select)));
	f->form = filters_form(p->q, hints);
	struct coord_task *task = coord_stage_task(f, node);
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_scan *s = &p->q->scans[i];
		if (eliminated[i])
			continue;
		f->est_bytes += plan_scan_bytes(s);
		if (!direct[i]) {
			coord_stage_link(f, from[i], s->name, COORD_WHOLE);
			continue;
		}
		json_t *input = plan_scan_input(p, s, NULL, node);
		plan_scan_reads(f, s);
		plan_hints_attach(hints, s, input);
		json_array_append_new(task->inputs, input);
	}
	plan_preagg_attach(f, sent ? NULL : plan_preaggregate(p));
	task->est_bytes = f->est_bytes;
	task->others = xcalloc(p->in->n_nodes + 1, sizeof(*task->others));
	for (size_t i = 0; i < p->in->n_nodes; i++) {
		if (reads_same(p, node, i, direct))
			task->others[task->n_others++] = i;
	}
	return 0;
}

/* PLAN_NOT only for a pinned scan. */
static int stages(struct planner *p)
{
	char why[120] = "";
	size_t node = (size_t)plan_final_node(p);
	if (is_routed(p, node) && !p->in->random &&
	    (p->pin ||
	     !(plan_awaits_nodes(p) || (p->in->optimise && plan_may_fan_out(p->q, p->in->stats)))))
		return gather(p, node, "");
	int rc = p->in->optimise ? plan_distribute(p, why, sizeof(why)) : PLAN_NOT;
	if (rc != PLAN_NOT || p->pin)
		return rc;
	snprintf(p->dag->fallback, sizeof(p->dag->fallback), "%s", why);
	return gather(p, node, why);
}

/* The query cache has made its keys by now, for which it expects every scan in the tree. */
static int simplified_stages(struct planner *p)
{
	if (p->in->optimise)
		plan_eliminate_joins(p->q);
	return stages(p);
}

static int plan(struct planner *p)
{
	bool bucket = false, local = wanted_role(p) == META_BE;
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_table *t = p->q->scans[i].table;
		coord_dag_version(p->dag, t->id, t->version);
		bucket |= t->storage == META_BUCKET;
		local |= t->storage != META_BUCKET;
	}
	/* Also rows for a bucket in a cluster of compute nodes alone, scaled to zero: what needs no backend waits. */
	if ((bucket && plan_count(p, META_CN) == 0) || (!local && p->in->n_nodes == 0)) {
		p->dag->needs_cn = true;
		p->dag->slots_cn = 1;
		return 0;
	}
	if (plan_final_node(p) < 0)
		return no_node(p);
	int rc = p->in->cache ? plan_cached(p, simplified_stages) : PLAN_NOT;
	return rc == PLAN_NOT ? simplified_stages(p) : rc;
}

int plan_make(const struct plan_query *bound, const struct plan_input *in, struct coord_dag **ret,
              struct err *err)
{
	_cleanup_(plan_draft_freep) struct plan_query *q = plan_draft_new(bound);
	_cleanup_(coord_dag_freep) struct coord_dag *dag = coord_dag_new();
	_cleanup_json_ json_t *s3 = NULL;
	if (in->s3_json && data_json_parse(str_of(in->s3_json), &s3, err) < 0)
		return err_wrap(err, "storage volume");
	if (!s3)
		s3 = json_object();
	struct planner p = { .q = q, .in = in, .dag = dag, .s3 = s3, .err = err };
	dag->oversized = in->n_oversized ? in->oversized[in->n_oversized - 1].rows : 0;
	dag->may_stream = !q->may_wrap && !q->holds_rows;
	dag->merged = q->merged;
	dag->may_fail_early = q->may_fail_early;
	dag->has_narrow_column = q->has_narrow_column;
	dag->n_nodes = in->n_nodes;
	dag->nodes = xcalloc(in->n_nodes + 1, sizeof(*dag->nodes));
	if (in->n_nodes)
		memcpy(dag->nodes, in->nodes, in->n_nodes * sizeof(*dag->nodes));
	if (in->optimise)
		plan_inline_facts(q, in->preagg_rows, in->stats);
	if (in->paths)
		plan_push_paths(q);
	plan_open(&p);
	plan_shard_tables(&p);
	plan_cost_scans(q, &dag->cost);
	if (!in->output)
		plan_show_json(q, q->node);
	int rc = plan(&p);
	if (rc == 0 && !in->output && dag->n_stages > 1) /* between stages it is text again */
		plan_show_json(q,
		               data_get(dag->stages[dag->n_stages - 1].ast, "statements.0.node"));
	plan_cost_stages(dag);
	dag->has_owners |= plan_has_lone_owner(&p);
	plan_close(&p);
	if (rc == 0)
		rc = coord_dag_finish(dag, err);
	if (rc < 0)
		return rc;
	*ret = TAKE_PTR(dag);
	return 0;
}

static json_t *source_of(const struct plan_target *t)
{
	char number[24];
	snprintf(number, sizeof(number), "c%d", t->from);
	return ast_new_column("__insert", number);
}

/* CREATE TABLE accepts a default that is no value of its column. A blank one means NULL, as in a load. */
static json_t *invalid_default(const struct plan_target *t, const json_t *value, char **ret_why)
{
	if (!str_trim(str_of(t->constant)).len || types_sketch_stored(t->type, t->declared))
		return NULL;
	_cleanup_json_ json_t *source = ast_new_string(t->constant);
	autofree char *unused = NULL;
	*ret_why = xasprintf("Invalid default value for column %s: '%.100s'", t->name, t->constant);
	return plan_assign_lost(source, value, types_of(TYPES_VARCHAR), t->name, t->type,
	                        t->declared, &unused);
}

/* When the value does not fit its column, and what is said then; NULL: it always does. */
static json_t *misfit(const struct plan_query *q, const struct plan_target *t, const json_t *value,
                      bool lenient, char **ret_why)
{
	if (t->max_bytes > 0) {
		*ret_why = xasprintf("String of column %s is too long: the maximum is %lld bytes",
		                     t->name, (long long)t->max_bytes);
		return ast_new_compare("COMPARE_GREATERTHAN",
		                       ast_new_call1("strlen", json_deep_copy(value)),
		                       ast_new_int(t->max_bytes));
	}
	if (t->from < 0)
		return lenient ? NULL : invalid_default(t, value, ret_why);
	if (!q->types)
		return NULL;
	const struct types_type have = q->types[t->from];
	if (lenient && !t->never_nulled &&
	    (!types_parse(t->type).precision ||
	     !(types_is_numeric(have) || have.kind == TYPES_DECIMAL256)))
		return NULL; /* stored as NULL */
	_cleanup_json_ json_t *source = source_of(t);
	return plan_assign_lost(source, value, have, t->name, t->type, t->declared, ret_why);
}

static json_t *target_value(const struct plan_query *q, const struct plan_target *t)
{
	if (t->from >= 0) {
		const struct types_type have =
			q->types ? q->types[t->from] : types_of(TYPES_UNKNOWN);
		json_t *source = source_of(t);
		if (t->required)
			plan_sketch_or_empty(source, have);
		return plan_assign(source, have, t->type, t->declared);
	}
	return plan_assign(t->constant ? ast_new_string(t->constant) : ast_new_null(),
	                   types_of(t->constant ? TYPES_VARCHAR : TYPES_NULL), t->type,
	                   t->declared);
}

/* Returns the instants that the source of t has as texts, or NULL if it has none. */
static json_t *instants_of_texts(const struct plan_query *q, const struct plan_target *t,
                                 struct plan_zones zones)
{
	if (t->from < 0 || !q->types)
		return NULL;
	const struct types_type have = q->types[t->from];
	autofree char *texts = plan_instants_as_text(have, json_object_get(t->instants, "field"));
	return texts ? plan_assign_instants(source_of(t), have, texts, t->type, zones) : NULL;
}

json_t *plan_target_value(const struct plan_query *q, const struct plan_target *targets, size_t i)
{
	const struct plan_target *t = &targets[i];
	const char *original = data_get_str(t->instants, "field.copy_of"),
		   *zone = data_text(t->instants, "zone");
	if (!original) {
		json_t *local = instants_of_texts(q, t, (struct plan_zones){ zone, zone });
		return local ? local : target_value(q, t);
	}
	while (i > 0 && strcmp(targets[i].name, original) != 0)
		i--;
	/* The binder reads a text beside an instant as a local time, so an offset overrides its copy. It gives a nested text no copy. */
	const bool is_nested = types_parse(t->type).nested;
	json_t *bound = target_value(q, t),
	       *utc = instants_of_texts(q, &targets[i],
	                                (struct plan_zones){ is_nested ? zone : "", "UTC" });
	if (!utc)
		return bound;
	return is_nested ? ast_new_coalesce(bound, utc) : ast_new_coalesce(utc, bound);
}

void plan_cast_columns(struct plan_query *q, const struct plan_target *targets, size_t n,
                       bool lenient)
{
	json_t *list = json_array();
	_cleanup_json_ json_t *fit = json_array();
	for (const struct plan_target *t = targets; t < targets + n; t++) {
		json_t *value = plan_target_value(q, targets, (size_t)(t - targets));
		if (lenient && t->required)
			json_array_append_new(fit, ast_new_not_null(value));
		autofree char *why = NULL;
		json_t *bad = misfit(q, t, value, lenient, &why);
		if (bad && lenient)
			json_array_append_new(fit,
			                      ast_new_case(bad, ast_new_int(0), ast_new_int(1)));
		else if (bad)
			value = ast_new_case(bad, ast_new_call1("error", ast_new_string(why)),
			                     value);
		json_array_append_new(list, ast_alias(value, t->name));
	}
	q->node = ast_new_select(list, ast_new_subquery(q->node, "__insert"), ast_and(fit));
}
