/* Which materialized views a query is answered from. */
#include "engine/parser/ast/ast.h"
#include "engine/planner/bind/fold.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/query/views/mv_definer.h"
#include "engine/common/types/sketch.h"
#include "lib/data/json.h"

enum { CANDIDATES_MAX = 32, USED_MAX = 4 };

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
	for (size_t i = 0; i < def->n_scans; i++) {
		const struct plan_table *t = def->scans[i].table;
		for (size_t k = 0; k < t->n_columns; k++)
			if (def->scans[i].used[k])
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
	int rc = sql_query_normalise(q, str_of(ast_str(v->properties, META_MATERIALIZED)));
	return rc < 0 ? rc : sql_query_bind(q);
}

static void convert_sketches(struct plan_query *def, const struct plan_table *stored)
{
	for (size_t i = 0; i < def->n_names && i < stored->n_columns; i++)
		if (!types_sketch_stored(stored->columns[i].type, stored->columns[i].own))
			bind_sketch_as_array(def, i);
}

/* The definition as a query binds it, for matching. NULL if DDL has changed it since `first` was bound. */
static json_t *folded_definition(const struct sql_query *first, const struct rewrite_view *v)
{
	struct sql_query_context cx = *first->cx;
	struct err ignored = ERR_INIT;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = &ignored };
	cx.overflow &= ~(unsigned)BIND_AS_STORED;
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

int sql_mv_open(struct sql_server *server, int64_t id, unsigned overflow, bool uncached,
                struct rewrite_view *ret, struct err *err)
{
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, id);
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
	cx.overflow = overflow | BIND_AS_STORED;
	q.uncached = uncached;
	int rc = bind_definition(&q, ret);
	if (rc < 0)
		return sql_mv_name_definer(definer, rc, err);
	json_object_set_new(ret->properties, SQL_MV_PLACES, places_of(&q));
	ret->def = TAKE_PTR(q.attempt.bound);
	ret->stats = server->stats;
	convert_sketches(ret->def, ret->stored);
	if (bind_may_fold(ret->def->node))
		ret->folded = folded_definition(&q, ret);
	ret->unsteady |= q.momentary;
	rewrite_compare(ret);
	/* Else its query may give what its columns would round. */
	_cleanup_json_ json_t *types = sql_mv_types(ret->def);
	if (!ret->why && !json_equal(types, json_object_get(ret->properties, SQL_MV_TYPES)))
		ret->why = "the types that it reads may have changed: create it again";
	if (!ret->why && *ast_str(ret->properties, SQL_MV_ROUNDS))
		ret->why = "its columns may round the results of its query: create it again";
	return 0;
}

static bool reads_no_other(const struct meta_table *view, const struct plan_query *q)
{
	for (struct str rest = str_of(ast_str(view->properties, SQL_MV_READS)), name;
	     str_split(&rest, '\n', &name);) {
		bool there = false;
		for (size_t i = 0; i < q->n_scans && !there; i++) {
			const struct plan_table *t = q->scans[i].table;
			there = name.len == strlen(t->db) + 1 + strlen(t->name) &&
			        str_starts(name, t->db) && str_ends(name, t->name);
		}
		if (!there)
			return false;
	}
	return true;
}

/* [{id, db, name, sync, keeps_policies}…] */
static json_t *candidates(const struct sql_query *q)
{
	struct meta *m = q->cx->server->meta;
	json_t *all = json_array();
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t;
	     json_array_size(all) < CANDIDATES_MAX && (t = meta_next_materialized(m, &at));)
		if (reads_no_other(t, q->attempt.bound))
			json_array_append_new(all, json_pack("{s:I, s:s, s:s, s:b, s:b}", "id",
			                                     (json_int_t)t->id, "db", t->db, "name",
			                                     t->name, "sync", sql_is_synchronous(t),
			                                     "keeps_policies",
			                                     meta_keeps_policies(m, t)));
	meta_rdunlock(m);
	return all;
}

struct choice {
	struct rewrite_view v;
	struct rewrite_match m;
	int64_t rows;
};

static void choice_clear(struct choice *c)
{
	rewrite_view_clear(&c->v);
	rewrite_match_clear(&c->m);
}

static const char *evaluate(const struct sql_query *q, struct choice *c, bool keeps_policies)
{
	const json_t *p = c->v.properties;
	struct str how = str_of(ast_str(p, "query_rewrite_consistency"));
	int64_t whole = sql_mv_number(p, SQL_MV_ALL_FRESH),
		seconds = sql_mv_number(p, "mv_rewrite_staleness_second");
	bool loose = str_caseeqs(how, "loose") || str_caseeqs(how, "force_mv") ||
	             (seconds && (clock_real_ms() - whole) / 1000 < seconds);
	loose &= !json_object_get(p, SQL_MV_EXPIRED); /* expired rows are missing, not stale */
	loose &= !keeps_policies; /* the query does not apply those of a former table */
	bool tail = c->v.due && !(whole && loose), some = false;
	if (str_caseeqs(how, "disable") ||
	    str_caseeqs(str_of(ast_str(p, "enable_query_rewrite")), "false") ||
	    *ast_str(p, SQL_MV_INACTIVE))
		return "it is switched off";
	if (*ast_str(p, SQL_MV_PLACES) && strcmp(ast_str(p, SQL_MV_ZONE), q->cx->zone) != 0)
		return "it was created in another time zone";
	const char *why = rewrite_match(q->attempt.bound, &c->v, tail, &c->m);
	for (size_t i = 0; i < c->v.units.n; i++)
		some |= c->v.units.v[i].state != REWRITE_STALE &&
		        json_object_size(c->v.units.v[i].rows);
	if (why || (tail && !some))
		return why ? why : "it is stale";
	c->rows = c->v.stored->rows + (tail ? c->v.tail_rows : 0);
	return c->rows - (c->v.stored->partitions ? c->v.stored->rows : 0) > c->m.rows
	               ? "the query reads less without it"
	               : NULL;
}

static void report_rejection(struct buf *b, const struct choice *c, const char *why)
{
	if (c->v.stored)
		(void)buf_addf(b, "; not from %s: %s", c->v.stored->name, why);
}

static bool use_best(struct sql_query *q, struct buf *used, struct buf *others)
{
	_cleanup_json_ json_t *all = candidates(q);
	__attribute__((cleanup(choice_clear))) struct choice best = { 0 };
	DATA_EACH(one, all) {
		__attribute__((cleanup(choice_clear))) struct choice c = { 0 };
		struct err err = ERR_INIT;
		if (!data_get_bool(one, "sync", false) &&
		    sql_may_read(q->cx->session, ast_str(one, "db"), ast_str(one, "name"), &err) <
		            0)
			continue;
		const char *why =
			sql_mv_open(q->cx->server, data_get_int(one, "id", 0), 0, false, &c.v,
		                    &err) < 0
				? "its query fails"
				: evaluate(q, &c, data_get_bool(one, "keeps_policies", false));
		if (c.v.stored)
			vec_push(&q->attempt.views.versions,
			         ((struct coord_version){ c.v.stored->id, c.v.stored->version }));
		if (!why && (!best.v.stored || c.rows < best.rows)) {
			struct choice worse = best;
			best = c;
			c = worse;
		}
		report_rejection(others, &c, why ? why : "another is no larger");
	}
	if (!best.v.stored)
		return false;
	bool stale = best.v.due && !best.m.tail;
	(void)buf_addf(used, "; MaterializedView: %s%s", best.v.stored->name,
	               stale ? ", stale within the allowed limit" : "");
	if (best.m.tail) {
		(void)buf_addf(used, " and %lld newer rows", (long long)best.v.tail_rows);
		rewrite_narrow(&best.v);
	}
	q->momentary |= stale;
	q->attempt.views.used = true;
	rewrite_apply(q->attempt.bound, &best.v, &best.m);
	return !best.m.tail; /* no other view is of the pieces that are left */
}

void sql_query_rewrite(struct sql_query *q)
{
	_cleanup_buf_ struct buf used = BUF_INIT(SQL_TEXT_MAX), others = BUF_INIT(SQL_TEXT_MAX),
				 later = BUF_INIT(SQL_TEXT_MAX);
	for (int i = 0;
	     i < USED_MAX && q->attempt.bound->n_scans && use_best(q, &used, i ? &later : &others);
	     i++) {
	}
	for (size_t i = 0; q->attempt.views.used && i < q->attempt.bound->n_tables; i++)
		vec_push(&q->attempt.views.versions,
		         ((struct coord_version){ q->attempt.bound->tables[i]->id,
		                                  q->attempt.bound->tables[i]->version }));
	free(q->attempt.views.explanation);
	q->attempt.views.explanation = xasprintf("%s%s", buf_cstr(&used), buf_cstr(&others));
}
