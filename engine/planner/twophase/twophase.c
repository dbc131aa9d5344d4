/* One SELECT over one large table and small ones: partial results where the large one lies, combined at the end. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/planner/twophase/split.h"
#include "lib/data/json.h"

/* Dimensions that every node of the fact stage has are read there; the others are sent to all. A fact without pieces is
 * read by whichever node: nothing is known to be there. */
static int add_dimensions(struct planner *p, const struct plan_split *f, size_t pieces,
                          const size_t *nodes, size_t *from, bool *direct)
{

	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_scan *s = &p->q->scans[i];
		if (i == f->fact)
			continue;
		direct[i] = s->table->storage == META_LOCAL && pieces > 0;
		for (size_t k = 0; direct[i] && k < pieces; k++)
			direct[i] = plan_reads(p, s->table, nodes[k]);
		if (direct[i])
			continue;
		int rc = plan_scan_stage(p, s, "small: sent to every task of the next stage",
		                         &from[i]);
		if (rc < 0)
			return rc;
	}
	return 0;
}

/* A stand-in must have the dimensions that the task reads itself. */
static void narrow_others(const struct planner *p, struct coord_task *t, const bool *direct)
{
	size_t kept = 0;
	for (size_t i = 0; i < t->n_others; i++) {
		bool all = true;
		for (size_t k = 0; k < p->q->n_scans; k++)
			all &= !direct[k] || plan_reads(p, p->q->scans[k].table, t->others[i]);
		if (all)
			t->others[kept++] = t->others[i];
	}
	t->n_others = kept;
}

int plan_partial_stage(struct planner *p, const struct plan_split *f,
                       const struct plan_place *place)
{

	const struct plan_scan *s = &p->q->scans[f->fact];
	json_t *fact_ast = json_incref(f->partial);
	bool ordered = plan_order_joins(p->q, fact_ast, s);
	_cleanup_json_ json_t *ast = ast_new_statement(fact_ast);
	autofree bool *direct = xcalloc(p->q->n_scans + 1, sizeof(bool));
	autofree size_t *from = xcalloc(p->q->n_scans + 1, sizeof(size_t));
	int rc = add_dimensions(p, f, place->n, place->of, from, direct);
	if (rc < 0)
		return rc;
	struct coord_stage *stage =
		coord_dag_stage(p->dag, s->table->storage == META_LOCAL ? META_BE : META_CN);
	snprintf(stage->name, sizeof(stage->name), "%s %.20s", f->aggregates ? "partial" : "rows",
	         s->table->name);
	snprintf(stage->reason, sizeof(stage->reason),
	         "%s: the largest table is read where it lies",
	         p->q->n_scans > 1 ? "broadcast join" : "push-down");
	stage->ast = TAKE_PTR(ast);
	stage->keep_join_order = ordered;
	stage->output = plan_exchange_output();
	plan_scan_tasks(p, stage, s, place);
	stage->est_bytes = plan_scan_bytes(s);
	for (size_t i = 0; i < p->q->n_scans; i++) {
		if (i == f->fact)
			continue;
		if (!direct[i])
			coord_stage_link(stage, from[i], p->q->scans[i].name, COORD_WHOLE);
		if (direct[i])
			plan_scan_reads(stage, &p->q->scans[i]);
		for (size_t k = 0; direct[i] && k < stage->n_tasks; k++)
			json_array_append_new(stage->tasks[k].inputs,
			                      plan_scan_input(p, &p->q->scans[i], NULL, 0));
	}
	for (size_t k = 0; k < stage->n_tasks; k++)
		narrow_others(p, &stage->tasks[k], direct);
	return 0;
}

struct coord_stage *plan_last_stage(struct planner *p, json_t *last, size_t node,
                                    const char *reason)
{

	bool to_tablets = strcmp(ast_str(p->in->output, "kind"), "tablets") == 0;
	enum meta_role role = to_tablets ? META_BE : p->in->nodes[node].role;
	struct coord_stage *stage = coord_dag_stage(p->dag, role);
	snprintf(stage->name, sizeof(stage->name), "final");
	snprintf(stage->reason, sizeof(stage->reason), "%s", reason);
	stage->ast = ast_new_statement(last);
	stage->output = p->in->output ? json_incref(p->in->output) : plan_exchange_output();
	for (size_t i = 0; p->in->nodes[node].role != role && i < p->in->n_nodes; i++) {
		if (p->in->nodes[i].role == role)
			node = i;
	}
	struct coord_task *t = coord_stage_task(stage, node);
	t->others = xcalloc(p->in->n_nodes + 1, sizeof(*t->others));
	for (size_t i = 0; i < p->in->n_nodes; i++) {
		if (i != node && p->in->nodes[i].role == role)
			t->others[t->n_others++] = i;
	}
	return stage;
}

int plan_two_phase(struct planner *p, char *why, size_t why_size)
{
	__attribute__((cleanup(plan_split_free))) struct plan_split f = { 0 };
	__attribute__((cleanup(plan_place_free))) struct plan_place place = { 0 };
	const char *why_not = plan_split(p, p->q->node, false, &f);
	if (!why_not && strcmp(ast_str(p->in->output, "kind"), "tablets") == 0 &&
	    plan_count(p, META_BE) == 0)
		why_not = "no BE is alive";
	if (why_not) {
		snprintf(why, why_size, "%s", why_not);
		return PLAN_NOT;
	}
	int rc = plan_place(p, p->q->scans[f.fact].table, &place);
	if (rc == 0)
		rc = plan_partial_stage(p, &f, &place);
	if (rc < 0)
		return rc;
	size_t from = p->dag->n_stages - 1;
	const struct coord_stage *fact = &p->dag->stages[from];
	struct coord_stage *last = plan_last_stage(
		p, TAKE_PTR(f.last), fact->tasks[p->in->spread % fact->n_tasks].node,
		f.aggregates ? "combines partial aggregates" : "collects rows");
	coord_stage_link(last, from, PLAN_PARTIAL, COORD_WHOLE);
	return 0;
}
