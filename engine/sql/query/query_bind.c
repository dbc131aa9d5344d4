/* The bind step: resolves names and types, checks privileges and applies policies. Its result has no files, so it survives loads. */
#include "engine/catalog/state/level.h"
#include "engine/parser/ast/copy.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/binding.h"
#include "lib/data/json.h"

/* The binder's callbacks expect the query in q->attempt. */
static int bind_tree(struct sql_query *q, bool normalizes)
{
	const struct sql_query_context *cx = q->cx;
	struct bind_catalog catalog = sql_query_catalog(q);
	catalog.normalizes = normalizes;
	sql_query_adapt_catalog(q, &catalog);
	sql_lake_clear(q);
	plan_query_free(TAKE_PTR(q->attempt.bound));
	/* Most SELECTs are bound once, so parsing again for a second binding costs less than copying each tree. */
	const bool takes_tree =
		q->sink && !q->ast && !q->steps[SQL_STEP_BIND] && !q->bind.has_parameters;
	q->steps[SQL_STEP_BIND]++;
	int rc = q->ast ? 0 : sql_query_parse(q);
	if (rc == 0) {
		json_t *tree = takes_tree ? TAKE_PTR(q->ast) : ast_copy(q->ast);
		if (q->bind.has_parameters)
			sql_marker_init(&q->bind.marker, &q->parameters, tree);
		rc = bind_query(&catalog, cx->db ? cx->db : "", buf_cstr(&q->text), tree,
		                &q->attempt.bound, q->err);
	}
	if (sql_binding_verify(cx->binding, cx->server->meta, q->err) < 0)
		return q->err->code;
	if (rc < 0)
		return rc;
	q->attempt.bound->level = meta_level(cx->server->meta);
	sql_query_warn(q);
	return normalizes ? sql_mv_check_running(q) : 0; /* A definition reads no rows. */
}

static int bind_with_files(struct sql_query *q, bool normalizes)
{
	q->bind.has_parameters = false;
	const int rc = bind_tree(q, normalizes);
	return rc < 0 ? rc : sql_lake_files(q);
}

int sql_query_bind_normalized(struct sql_query *q)
{
	return bind_with_files(q, true);
}

int sql_query_bind(struct sql_query *q)
{
	return bind_with_files(q, false);
}

int sql_step_bind(struct sql_query *q)
{
	struct sql_bind_result *b = &q->bind;
	sql_marker_release(&b->marker); /* An earlier attempt may have failed while it was bound. */
	if (q->generic && !q->generic_is_stale) {
		*b = (struct sql_bind_result){ .is_generic = true,
			                       .has_parameters = true,
			                       .schemas = q->generic->generic->schemas,
			                       .policies = q->generic->policies };
		return 0;
	}
	*b = (struct sql_bind_result){ .wants_outlines = true,
		                       .has_parameters = sql_query_wants_generic(q),
		                       .ddl_index = q->attempt.ddl_index };
	q->retry.policies = (struct sql_policy_use){ 0 };
	int rc = bind_tree(q, true);
	/* A parameter can keep equal expressions from matching, as in GROUP BY. */
	if (rc < 0 && b->has_parameters && rc != SQL_ERR(1317) && q->err->cause == RPC_CAUSE_NONE) {
		b->has_parameters = false;
		*q->err = (struct err)ERR_INIT;
		rc = bind_tree(q, true);
	}
	b->wants_outlines = false;
	if (rc < 0)
		return rc;
	b->query = TAKE_PTR(q->attempt.bound);
	b->schemas = sql_lake_schemas(q);
	b->policies = q->retry.policies;
	return 0;
}
