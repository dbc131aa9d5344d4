/* The snapshot step: copies the bound query, gives its tables their current files, prunes those, and chooses materialized views.
 * It is also the only place that decides whether an earlier binding still holds. */
#include "engine/catalog/state/volume.h"
#include "engine/planner/bind/policy.h"
#include "engine/planner/query/clone.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/fileset/deferred.h"
#include "engine/sql/query/pruning.h"
#include "engine/sql/result/result.h"
#include "engine/sql/session/transaction.h"
#include "lib/data/json.h"

/* == the copy ================================================================================================ */
static void copy_binding(struct sql_query *q)
{
	struct sql_attempt *a = &q->attempt;
	/* Some bindings have files: those of a write's target, and those that a policy reads in a transaction. They serve one snapshot. */
	const bool writes = q->output || q->shape || q->step || q->subset || q->sources;
	if (writes || (q->cx->txn && q->bind.reads_entitlements)) {
		a->bound = TAKE_PTR(q->bind.query);
		return;
	}
	const struct plan_query *from =
		q->bind.is_generic ? plan_generic_query(q->generic->generic->plan) : q->bind.query;
	a->bound = plan_query_clone(from, q->bind.has_parameters ? q->parameters.texts : NULL);
	for (size_t i = 0; i < from->n_tables; i++)
		for (size_t k = 0; k < a->externals.n; k++)
			if (a->externals.v[k]->bound == from->tables[i])
				a->externals.v[k]->bound = a->bound->tables[i];
}

/* == external tables ========================================================================================= */
/* An external table keeps its ID when a view replaces it, and its warnings change without its schema. */
static bool is_same_table(const struct plan_table *old, const struct plan_table *now)
{
	const json_t *warned = json_object_get(old->lake, "warnings"),
		     *warns = json_object_get(now->lake, "warnings");
	return now->id == old->id && now->schema == old->schema &&
	       now->n_columns == old->n_columns && !now->view &&
	       (warned == warns || json_equal(warned, warns));
}

/* A failure is left for the next binding to report. */
static bool reopen_external(struct sql_query *q, struct plan_table *t)
{
	const struct bind_catalog catalog = sql_query_catalog(q);
	_cleanup_(plan_table_freep) struct plan_table *now = NULL;
	if (catalog.external(catalog.files_arg, t->db, t->name, &now, &(struct err)ERR_INIT) < 0)
		return false;
	if (data_get_bool(t->lake, "lower_keys", false))
		bind_lower_keys(now);
	if (!is_same_table(t, now))
		return false;
	const struct plan_table old = *t;
	*t = *now;
	*now = old;
	q->attempt.externals.v[q->attempt.externals.n - 1]->bound = t;
	return true;
}

/* Returns false if a table's definition differs from the bound one. FILES() keeps the listing that gave it its columns. */
static bool reopen_externals(struct sql_query *q)
{
	const struct plan_query *bound = q->attempt.bound;
	for (size_t i = 0; i < bound->n_tables; i++)
		if (bound->tables[i]->lake && !bound->tables[i]->objects &&
		    !reopen_external(q, bound->tables[i]))
			return false;
	return sql_lake_schemas(q) == q->bind.schemas;
}

/* == stored tables =========================================================================================== */
/* One lock covers all tables, so that no commit is seen in part. *ret_newer: a table has other rows than when it was bound. */
static int read_stored(struct sql_query *q, const struct sql_txn *txn, bool *ret_newer)
{
	const bool may_defer = q->sink && !q->shape && !txn && !q->cx->binding;
	_cleanup_meta_rdunlock_ struct meta *locked = q->cx->server->meta;
	meta_rdlock(locked);
	for (size_t i = 0; i < q->attempt.bound->n_tables; i++) {
		struct plan_table *t = q->attempt.bound->tables[i];
		if (t->lake || t->objects)
			continue;
		const struct meta_table *stored = meta_table_by_id(locked, t->id);
		if (!stored || stored->schema != t->schema || stored->storage != t->storage)
			return RPC_CAUSE_STALE_BINDING;
		*ret_newer |= stored->version != t->version;
		_cleanup_(sql_txn_table_clear) struct sql_txn_table seen = { 0 };
		const int rc = sql_txn_table(txn, stored, &seen, q->err);
		if (rc < 0)
			return rc == SQL_ERR(1412) && !q->cx->txn ? RPC_CAUSE_SNAPSHOT : rc;
		if (may_defer && sql_defer_files(t, stored))
			q->attempt.defers = true;
		else
			plan_table_add_files(t, &seen.table);
	}
	return 0;
}

void sql_query_add_volumes(struct sql_query *q)
{
	struct meta *m = q->cx->server->meta;
	meta_rdlock(m);
	for (size_t i = 0; i < q->attempt.bound->n_tables; i++) {
		struct plan_table *t = q->attempt.bound->tables[i];
		const struct meta_table *stored =
			t->s3 || t->storage != META_BUCKET
				? NULL
				: meta_table_by_id(m, t->id & ~SQL_SOURCE_ID);
		if (stored)
			t->s3 = json_loads(
				meta_volume_of(m, stored->properties, (struct meta_volume){ 0 })
					.s3_json,
				0, NULL);
	}
	meta_rdunlock(m);
}

/* == validation ============================================================================================== */
/* Definitions, privileges and entitlements must be no older than the rows, so this check follows the reading of the tables. */
static bool binding_holds(struct sql_query *q)
{
	const struct sql_bind_result *b = &q->bind;
	const struct sql_dependencies *dependencies = q->cx->dependencies;
	if (b->is_generic)
		return sql_query_generic_holds(q);
	if (dependencies && !dependencies->unknown)
		return sql_dependencies_hold(dependencies, sql_query_resolver(q), NULL);
	return b->ddl_index == meta_ddl_index(q->cx->server->meta) && !b->reads_entitlements &&
	       !b->reads_external_view;
}

static int open_tables(struct sql_query *q, struct sql_snapshot_options options)
{
	/* The binder has left its external tables open. */
	const bool was_just_bound = options.is_new_binding && !q->bind.is_generic;
	if (!was_just_bound && !reopen_externals(q)) {
		/* An external table changes without DDL, so nothing else would replace the generic plan. */
		if (q->bind.is_generic)
			q->generic->generic->outdated = true;
		return RPC_CAUSE_STALE_BINDING;
	}
	bool newer = false;
	const int rc = read_stored(q, options.txn, &newer);
	if (rc != 0 || (was_just_bound && (options.txn || !newer)))
		return rc;
	return binding_holds(q) ? 0 : RPC_CAUSE_STALE_BINDING;
}

/* Does for a run of the generic plan what binding would have done for the statement. */
static void inherit_from_generic(struct sql_query *q)
{
	sql_dependencies_merge(q->cx->dependencies, &q->generic->entry.dependencies);
	sql_query_report(q, q->generic->advice);
	q->is_volatile |= !q->generic->repeatable;
	sql_generic_used++;
}

/* == the step ================================================================================================ */
int sql_step_snapshot(struct sql_query *q, struct sql_snapshot_options options)
{
	const struct sql_query_context *cx = q->cx;
	struct sql_attempt *a = &q->attempt;
	q->steps[SQL_STEP_SNAPSHOT]++;
	q->retry.policies = q->bind.policies;
	copy_binding(q);
	int rc = open_tables(q, options);
	q->generic_is_stale |= rc == RPC_CAUSE_STALE_BINDING;
	if (rc != 0)
		return rc;
	if (q->bind.is_generic)
		inherit_from_generic(q);

	a->bound->disabled_rules |= options.disabled_rules;
	plan_query_prune(a->bound);
	rc = sql_lake_files(q);
	if (rc == 0 && q->step)
		rc = sql_mv_step_plan(q);
	if (rc == 0 && q->shape)
		rc = sql_query_shape(q);
	if (rc < 0)
		return rc;
	if (!sql_query_prune(q))
		return RPC_CAUSE_SNAPSHOT;

	a->types = sql_result_types(a->bound->types, a->bound->n_names);
	if (cx->rewrites && !q->single_node && !q->retry.barriers && !(cx->txn && cx->txn->open))
		sql_query_rewrite(q);
	if (a->views.used)
		(void)sql_query_prune(q);
	sql_query_add_volumes(q);
	return 0;
}
