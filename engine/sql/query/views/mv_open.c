/* Binds the query of a materialized view, and compares the view with its tables. */
#include "engine/common/types/sketch.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/bind/fold.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/views/mv_definer.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

static json_t *places_of(const struct sql_query *q)
{
	_cleanup_buf_ struct buf all = BUF_INIT(SQL_TEXT_MAX);
	for (size_t i = 0; i < q->attempt.externals.n; i++) {
		const char *path = strstr(q->attempt.externals.v[i]->table->location, "://");
		if (path)
			(void)buf_addf(&all, "%s%s\n", path + 3,
			               str_ends(str_of(path), "/") ? "" : "/");
	}
	return json_string(buf_cstr(&all));
}

json_t *sql_mv_types(const struct plan_query *def)
{
	_cleanup_buf_ struct buf all = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_(plan_query_freep) struct plan_query *written = plan_query_new();
	for (size_t i = 0; i < def->n_scans; i++)
		(void)plan_query_scan(written, def->scans[i].table);
	plan_mark_used(written, def->unmerged ? def->unmerged : def->node);
	for (size_t i = 0; i < def->n_scans; i++) {
		const struct plan_table *t = def->scans[i].table;
		bool *used = written->scans[i].used;
		for (size_t k = 0; k < t->n_columns; k++) /* A UTC copy counts as its column. */
			for (size_t of = 0; used[k] && plan_is_copy(t, k) && of < k; of++)
				used[of] |= strcmp(t->columns[of].name,
				                   plan_original_name(t, t->columns[k].name)) == 0;
		for (size_t k = 0; k < t->n_columns; k++)
			if (used[k] && !plan_is_copy(t, k))
				(void)buf_addf(&all, "%s %s\n", t->columns[k].name,
				               t->columns[k].type);
	}
	return json_string(buf_cstr(&all));
}

json_t *sql_mv_inlined(uint64_t hash)
{
	return hash ? json_sprintf("%llx", (unsigned long long)hash) : json_string("");
}

static int bind_definition(struct sql_query *q, const struct rewrite_view *v)
{
	q->sketches = true;
	const int rc = sql_query_normalise(q, str_of(ast_str(v->properties, META_MATERIALIZED)));
	return rc < 0 ? rc : sql_query_bind_normalized(q);
}

static int stop_at_derived(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(json_object_get(node, "subquery") || json_object_get(node, "query_node"));
}

bool sql_mv_is_nested(const struct plan_query *def)
{
	return ast_walk(def->node, stop_at_derived, NULL, NULL) < 0;
}

static void convert_sketches(struct plan_query *def, const struct plan_table *stored)
{
	for (size_t i = 0; i < def->n_names && i < stored->n_columns; i++)
		if (!types_sketch_stored(stored->columns[i].type, stored->columns[i].own))
			bind_sketch_as_array(def, i);
}

/* Returns the definition as a query binds it, for matching, or NULL if DDL has changed it since `first` was bound. */
static json_t *folded_definition(const struct sql_query *first, const struct rewrite_view *v)
{
	struct sql_query_context cx = *first->cx;
	struct err ignored = ERR_INIT;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = &ignored };
	cx.overflow &= ~(unsigned)BIND_AS_STORED;
	cx.disabled_rules =
		PLAN_RULE_DROP | PLAN_RULE_EVALUATE | PLAN_RULE_LOOKUP | PLAN_RULE_BOUNDS;
	if (bind_definition(&q, v) < 0 || q.inlined != first->inlined ||
	    q.attempt.bound->n_scans != v->def->n_scans)
		return NULL;
	for (size_t i = 0; i < v->def->n_scans; i++) {
		const struct plan_table *a = q.attempt.bound->scans[i].table,
					*b = v->def->scans[i].table;
		if (a->id != b->id || a->schema != b->schema)
			return NULL;
	}
	convert_sketches(q.attempt.bound, v->stored);
	return json_incref(q.attempt.bound->node);
}

struct opening {
	struct sql_server *server;
	int64_t id;
	unsigned overflow;
	bool uncached;
	int64_t began_us;
};

/* No unused part is dropped, so that both forms have the same scans, and the stored digest and types stay valid. */
static int open_form(const struct opening *o, bool merges, struct rewrite_view *ret,
                     struct err *err)
{
	struct sql_server *server = o->server;
	rewrite_view_clear(ret);
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, o->id);
	if (t && !t->discarded_ts)
		*ret = (struct rewrite_view){ .stored = plan_table_copy(t),
			                      .properties = json_deep_copy(t->properties),
			                      .unsteady = t->keys_type != META_KEYS_DUPLICATE };
	meta_rdunlock(server->meta);
	if (!ret->stored)
		return err_set(err, SQL_ERR(1146), "The materialized view was dropped");
	struct sql_query_context cx = sql_mv_context(server, ret->properties);
	_cleanup_(sql_session_freep) struct sql_session *definer = NULL;
	__attribute__((cleanup(sql_query_free))) struct sql_query q = { .cx = &cx, .err = err };
	if (sql_mv_as_definer(&cx, ret->properties, &definer, err) < 0)
		return err->code;
	cx.overflow = o->overflow | BIND_AS_STORED;
	cx.disabled_rules = PLAN_RULE_DROP | (merges ? 0U : PLAN_RULE_MERGE);
	cx.began_us = o->began_us;
	q.uncached = o->uncached;
	int rc = bind_definition(&q, ret);
	if (rc < 0)
		return sql_mv_name_definer(definer, rc, err);
	json_object_set_new(ret->properties, SQL_MV_PLACES, places_of(&q));
	ret->def = TAKE_PTR(q.attempt.bound);
	ret->stats = server->stats;
	convert_sketches(ret->def, ret->stored);
	ret->merged = ret->def->merged;
	ret->inlined = q.inlined;
	if (bind_may_fold(ret->def->node) || (!merges && sql_mv_is_nested(ret->def)))
		ret->folded = folded_definition(&q, ret);
	ret->unsteady |= q.reads != 0;
	rewrite_compare(ret);
	/* If the types have changed, the view's columns could round the results of its query. */
	_cleanup_json_ json_t *types = sql_mv_types(ret->def);
	if (!ret->why && !json_equal(types, json_object_get(ret->properties, SQL_MV_TYPES)))
		ret->why = "the types that it reads may have changed: create it again";
	if (!ret->why && *ast_str(ret->properties, SQL_MV_ROUNDS))
		ret->why = "its columns may round the results of its query: create it again";
	return 0;
}

static bool has_unmerged_state(const struct opening *o)
{
	_cleanup_meta_rdunlock_ struct meta *locked = o->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(locked, o->id);
	return t && rewrite_has_unmerged_state(t->properties);
}

/* Only the merged form has a fact table, and so can be refreshed incrementally. A refresh state holds only for the form that wrote it. A view
 * changes its form when it is stale anyway, and only if one commit replaces all its rows. */
static int open_best_form(struct opening o, struct rewrite_view *ret, struct err *err)
{
	*ret = (struct rewrite_view){ 0 };
	if (has_unmerged_state(&o)) {
		const int rc = open_form(&o, false, ret, err);
		if (rc < 0 || !ret->due || ret->why || ret->stored->partitions ||
		    !sql_mv_is_nested(ret->def))
			return rc;
	}
	const int rc = open_form(&o, true, ret, err);
	return rc < 0 || !ret->merged || ret->fact ? rc : open_form(&o, false, ret, err);
}

int sql_mv_open(struct sql_server *server, int64_t id, unsigned overflow, bool uncached,
                struct rewrite_view *ret, struct err *err)
{
	return open_best_form((struct opening){ server, id, overflow, uncached, clock_mono_us() },
	                      ret, err);
}

int sql_mv_open_for(const struct sql_query_context *cx, int64_t id, unsigned overflow,
                    struct rewrite_view *ret, struct err *err)
{
	return open_best_form((struct opening){ cx->server, id, overflow, false, cx->began_us },
	                      ret, err);
}

int sql_mv_open_unmerged(struct sql_server *server, int64_t id, unsigned overflow,
                         struct rewrite_view *ret, struct err *err)
{
	*ret = (struct rewrite_view){ 0 };
	return open_form(&(struct opening){ server, id, overflow, false, clock_mono_us() }, false,
	                 ret, err);
}
