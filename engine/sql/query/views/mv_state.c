/* Decides whether a materialized view is still being refreshed. */
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/views/mv_priv.h"
#include "lib/data/json.h"

enum { DEPTH_MAX = 64 };

const struct meta_table *sql_mv_table_called(struct meta *m, struct str name)
{
	struct str before = name;
	(void)str_split(&name, '.', &before);
	autofree char *db = str_dup(before), *table = str_dup(name);
	return meta_has_db(m, db) ? meta_table(m, db, table) : NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): each view is visited once */
static void add_read(struct meta *m, const json_t *properties, json_t *all)
{
	for (struct str rest = str_of(ast_str(properties, SQL_MV_READS)), name;
	     rest.len && str_split(&rest, '\n', &name);) {
		const struct meta_table *t = json_object_getn(all, name.p, name.len)
		                                     ? NULL
		                                     : sql_mv_table_called(m, name);
		json_object_setn_new(all, name.p, name.len, json_true());
		if (t)
			add_read(m, t->properties, all);
	}
}

bool sql_mv_reads_itself(struct meta *m, const char *db, const char *name, const json_t *properties)
{
	_cleanup_json_ json_t *all = json_object();
	autofree char *own = xasprintf("%s.%s", db, name);
	add_read(m, properties, all);
	return json_object_get(all, own);
}

const char *sql_mv_inactive(struct meta *m, const struct meta_table *view)
{
	for (struct str rest = str_of(ast_str(view->properties, SQL_MV_READS)), name;
	     rest.len && str_split(&rest, '\n', &name);) {
		const struct meta_table *t = sql_mv_table_called(m, name);
		if (!t && !memchr(name.p, *META_IN, name.len))
			return "a table that it reads is gone";
	}
	if (*ast_str(view->properties, SQL_MV_MISMATCH))
		return ast_str(view->properties, SQL_MV_MISMATCH);
	return *ast_str(view->properties, SQL_MV_INACTIVE) ? "it was set INACTIVE"
	       : sql_mv_reads_itself(m, view->db, view->name, view->properties)
	               ? "it reads itself through other views"
	               : NULL;
}

bool sql_mv_is_automatic(const struct meta_table *t)
{
	return sql_is_materialized(t) &&
	       strcmp(ast_str(t->properties, SQL_MV_REFRESH), "MANUAL") != 0;
}

/* A view stops with the views below it. One that a person has paused or refreshes by hand is not expected to be current.
 * NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX deep */
static const struct meta_table *find_stopped(struct meta *m, const struct meta_table *t, int depth)
{
	if (!t || !sql_mv_is_automatic(t) || sql_is_synchronous(t) ||
	    *ast_str(t->properties, SQL_MV_INACTIVE) || depth == DEPTH_MAX)
		return NULL;
	if (sql_mv_inactive(m, t) ||
	    (*ast_str(t->properties, SQL_MV_STOPPED) && *ast_str(t->properties, SQL_MV_ERROR)))
		return t;
	const struct meta_table *stopped = NULL;
	for (struct str rest = str_of(ast_str(t->properties, SQL_MV_READS)), name;
	     !stopped && rest.len && str_split(&rest, '\n', &name);)
		stopped = find_stopped(m, sql_mv_table_called(m, name), depth + 1);
	return stopped;
}

int sql_mv_check_running(const struct sql_query *q)
{
	/* An automatic view stops with its source, but a refresh by hand would pass outdated rows on as current. */
	if (q->cx->policies == SQL_POLICIES_BYPASS && (!q->step || q->step->r->quiet))
		return 0;
	_cleanup_meta_rdunlock_ struct meta *m = q->cx->server->meta;
	meta_rdlock(m);
	for (size_t i = 0; i < q->attempt.bound->n_tables; i++) {
		const struct plan_table *t = q->attempt.bound->tables[i];
		const struct meta_table *stopped =
			t->lake ? NULL : find_stopped(m, meta_table_by_id(m, t->id), 0);
		if (!stopped)
			continue;
		/* The error of a refresh can quote rows that the reader may not see. */
		const char *why = sql_mv_inactive(m, stopped);
		return err_set(
			q->err, SQL_ERR(1356),
			"Cannot read materialized view '%.100s': the refresh of '%.100s' has "
			"stopped (%.200s). Correct the cause or create the view again; to "
			"read its outdated rows, run ALTER MATERIALIZED VIEW ... INACTIVE",
			t->name, stopped->name,
			why ? why : "see information_schema.materialized_views");
	}
	return 0;
}
