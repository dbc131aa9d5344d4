#include "engine/sql/query/policy/views.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

struct search {
	/* This member is first, because the binder's callbacks get only the query. */
	struct sql_query q;
	json_t *all;
};

static int note_view(void *query, struct plan_table *t, struct err *err)
{
	const struct search *search = query;
	struct meta *m = search->q.cx->server->meta;
	(void)err;
	if (!t->view)
		return 0;
	meta_rdlock(m);
	_cleanup_json_ json_t *external = t->lake ? sql_policies_of_external(m, t) : NULL;
	meta_policies_add(search->all, t->lake ? external : meta_policies_on(m, t->db, t->name));
	meta_rdunlock(m);
	return 0;
}

static bool any_view_has_policies(struct meta *m)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	size_t at = 0;
	meta_rdlock(locked);
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));)
		if (t->policies && (t->view || json_object_get(t->properties, META_MATERIALIZED)))
			return true;
	return false;
}

static int bind_views(struct sql_query *q, struct str query)
{
	struct bind_catalog catalog = sql_query_catalog(q);
	catalog.protect = note_view;
	catalog.sketches = true;
	catalog.overflow = q->cx->overflow;
	catalog.fitting = q->cx->fitting;
	if (sql_query_normalise(q, query) < 0 || sql_query_parse(q) < 0)
		return q->err->code;
	return bind_query(&catalog, q->cx->db ? q->cx->db : "", buf_cstr(&q->text),
	                  json_incref(q->ast), &q->attempt.bound, q->err);
}

int sql_policies_of_views(const struct sql_query_context *cx, struct str query, json_t *all,
                          struct err *err)
{
	_cleanup_json_ json_t *external =
		meta_definitions(cx->server->meta, META_EXTERNAL_POLICIES);
	if (!json_array_size(external) && !any_view_has_policies(cx->server->meta))
		return 0;
	struct search search = { .q = { .cx = cx, .stored = true, .err = err }, .all = all };
	const int rc = bind_views(&search.q, query);
	sql_query_free(&search.q);
	return rc;
}
