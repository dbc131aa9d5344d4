/* Which materialized views a query is answered from. */
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/external/identity.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/views/mv_priv.h"
#include "lib/data/json.h"

enum { CANDIDATES_MAX = 32, USED_MAX = 4 };

static bool is_called(struct str name, const char *db, const char *table)
{
	return name.len == strlen(db) + 1 + strlen(table) && str_starts(name, db) &&
	       str_ends(name, table);
}

static bool reads_no_other(const struct meta_table *view, const struct plan_query *q)
{
	for (struct str rest = str_of(ast_str(view->properties, SQL_MV_READS)), name;
	     str_split(&rest, '\n', &name);) {
		bool there = false;
		for (size_t i = 0; i < q->n_scans && !there; i++) {
			const struct plan_table *t = q->scans[i].table;
			there = is_called(name, t->db, t->name);
			DATA_EACH(alias, json_object_get(t->lake, SQL_LAKE_ALIASES))
				there |= is_called(name, data_text(alias, "db"),
				                   data_text(alias, "name"));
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
	bool unmerged; /* True if the view matches the query's tree from before merging. */
};

static void choice_clear(struct choice *c)
{
	rewrite_view_clear(&c->v);
	rewrite_match_clear(&c->m);
}

/* A view may answer a derived table, and no longer be recognized among the joins of its reader. */
static const char *match(const struct plan_query *q, struct choice *c, bool tail)
{
	const char *why = rewrite_match(q, &c->v, tail, &c->m);
	if (!why || !q->unmerged)
		return why;
	struct plan_query unmerged = *q;
	unmerged.node = q->unmerged;
	rewrite_match_clear(&c->m);
	c->unmerged = !rewrite_match(&unmerged, &c->v, tail, &c->m);
	return c->unmerged ? NULL : why;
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
	/* Rows of another definition are not an earlier result of this query. */
	loose = loose && !rewrite_is_redefined(&c->v);
	bool tail = c->v.due && !(whole && loose), some = false;
	if (str_caseeqs(how, "disable") ||
	    str_caseeqs(str_of(ast_str(p, "enable_query_rewrite")), "false") ||
	    *ast_str(p, SQL_MV_INACTIVE))
		return "it is switched off";
	if (*ast_str(p, SQL_MV_PLACES) && strcmp(ast_str(p, SQL_MV_ZONE), q->cx->zone) != 0)
		return "it was created in another time zone";
	const char *why = match(q->attempt.bound, c, tail);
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

/* A view's definition is bound after the query, so a load may have come between. */
static bool has_same_versions(const struct plan_query *a, const struct plan_query *b)
{
	for (size_t i = 0; i < a->n_tables; i++)
		for (size_t k = 0; k < b->n_tables; k++)
			if (a->tables[i]->id == b->tables[k]->id &&
			    a->tables[i]->version != b->tables[k]->version)
				return false;
	return true;
}

static bool use_best(struct sql_query *q, struct buf *used, struct buf *others)
{
	_cleanup_json_ json_t *all = candidates(q);
	__attribute__((cleanup(choice_clear))) struct choice best = { 0 };
	DATA_EACH(one, all) {
		__attribute__((cleanup(choice_clear))) struct choice c = { 0 };
		struct err err = ERR_INIT;
		const char *db = ast_str(one, "db"), *name = ast_str(one, "name");
		sql_depend_on_name(q->cx, db, name);
		if (!data_get_bool(one, "sync", false) && !sql_depend_on_may_read(q->cx, db, name))
			continue;
		const char *why =
			sql_mv_open_for(q->cx, data_get_int(one, "id", 0), 0, &c.v, &err) < 0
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
	q->attempt.views.differs |= stale || !has_same_versions(q->attempt.bound, best.v.def);
	(void)buf_addf(used, "; MaterializedView: %s%s", best.v.stored->name,
	               stale ? ", stale within the allowed limit" : "");
	if (best.m.tail) {
		(void)buf_addf(used, " and %lld newer rows", (long long)best.v.tail_rows);
		rewrite_narrow(&best.v);
	}
	if (stale)
		sql_depend_on_unknown(q, PROFILE_MISS_STALE_VIEW);
	q->attempt.views.used = true;
	if (best.unmerged) {
		json_decref(q->attempt.bound->node);
		q->attempt.bound->node = TAKE_PTR(q->attempt.bound->unmerged);
	}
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
