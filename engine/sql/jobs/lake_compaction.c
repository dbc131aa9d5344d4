#include "engine/sql/jobs/lake_compaction.h"

#include "engine/common/rpc.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/external/lake_target.h"
#include "engine/sql/query/fileset/subset.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { BATCH_TIMEOUT_MS = 60 * 60 * 1000 };

struct job {
	const struct sql_query_context *cx;
	const struct sql_lake_compaction *asked;
	struct sql_external *x;
	struct lake_compaction *compaction;
	struct err *err;
};

/* == the condition =========================================================================================== */
static int check_operand(void *partitioning, json_t *node, struct err *err)
{
	if (ast_is(node, "SUBQUERY"))
		return err_set(err, SQL_ERR(1235),
		               "The condition of a compaction cannot have a subquery");
	if (!ast_is(node, "COLUMN_REF"))
		return 0;
	const json_t *names = json_object_get(node, "column_names");
	const struct str column = data_str(json_array_get(names, json_array_size(names) - 1));
	DATA_EACH(part, partitioning)
		if (str_caseeqs(column, data_text(part, "column")))
			return 0;
	return err_set(err, SQL_ERR(1064),
	               "The condition of a compaction can name only partition columns, but '%.*s' "
	               "is not one",
	               STR_ARG(column));
}

/* The condition is bound and not run. A partition is compacted if pruning leaves any of its files. */
static int limit_partitions(const struct job *j)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *partitioning = lake_partitioning(j->x->table),
			      *paths = json_object();
	struct sql_query_context cx = *j->cx;
	cx.db = j->x->db;
	cx.policies = SQL_POLICIES_BYPASS;
	cx.dependencies = NULL;
	(void)buf_adds(&text, "SELECT 1 FROM ");
	buf_add_quoted(&text, j->x->name, '`');
	(void)buf_addf(&text, " WHERE (%s\n)", j->asked->where);
	const struct sql_subset subset = { .lake = j->x->table };
	const struct sql_insert in = { .query = buf_str(&text), .subset = &subset };
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = j->err };
	if (sql_insert_parse(&q, &in) < 0 ||
	    ast_walk(q.ast, check_operand, partitioning, j->err) < 0)
		return j->err->code;
	json_object_set_new(json_object_get(q.ast, "from_table"), QP_TARGET, json_true());
	if (sql_query_bind(&q) < 0)
		return j->err->code;
	const struct plan_table *target = q.attempt.bound->target;
	INVARIANT(target, j->err);
	for (size_t i = 0; i < target->n_objects; i++)
		json_object_set_new(paths, data_text(target->objects[i].description, "path"),
		                    json_true());
	return sql_external_result(j->x, lake_compaction_limit(j->compaction, j->x->table, paths));
}

/* == a batch ================================================================================================= */
/* Checks that the query reads the batch's files. Any other files would duplicate or lose rows. */
static int check_files(struct plan_query *bound, void *query, struct err *err)
{
	const struct sql_query *q = query;
	const json_t *only = q->subset->lake->only;
	(void)bound;
	INVARIANT(q->attempt.externals.n == 1, err);
	const struct sql_external *read = q->attempt.externals.v[0];
	if (read->table->only != only)
		return err_set(err, SQL_ERR(1105),
		               "The catalog was altered during the compaction; run it again");
	INVARIANT(read->bound->n_objects >= json_object_size(only), err);
	return 0;
}

/* Without a session, the rows pass no policy and no time zone, and one task writes them, so that a partition gets few files. */
static int copy_rows(const struct job *j, json_t *output, json_t **ret_answer)
{
	char id[SQL_QUERY_ID];
	struct sql_query_context cx = { .server = j->cx->server,
		                        .db = j->x->db,
		                        .user = j->cx->user,
		                        .query_id = sql_query_sibling(j->cx, id).query_id,
		                        .connection_id = j->cx->connection_id,
		                        .query_timeout_ms = BATCH_TIMEOUT_MS,
		                        .pending_timeout_ms = j->cx->pending_timeout_ms,
		                        .mem_limit = j->cx->mem_limit,
		                        .policies = SQL_POLICIES_BYPASS };
	memcpy(cx.group, j->cx->group, sizeof(cx.group));
	memcpy(cx.warehouse, j->cx->warehouse, sizeof(cx.warehouse));
	_cleanup_json_ json_t *copies = sql_lake_output_copies(output, sql_external_zone(&cx));
	INVARIANT(!json_array_size(copies), j->err);
	json_object_set_new(json_object_get(output, "lake"), "owner", sql_external_owner(j->x));
	/* The worker then caches no columns of the files that are being replaced. */
	json_object_set_new(output, "compaction", json_string("base"));
	_cleanup_json_ json_t *tree =
		ast_new_select(json_pack("[o]", ast_new_star()), ast_new_table(j->x->name), NULL);
	autofree char *name = meta_shown(xasprintf("%s.%s", j->x->db, j->x->name)),
		      *shown = xasprintf("COMPACT %s", name);
	const struct sql_subset subset = { .lake = j->x->table };
	const struct sql_insert in = { .db = j->x->db,
		                       .table = j->x->name,
		                       .query = str_of(shown),
		                       .tree = tree,
		                       .subset = &subset,
		                       .cancelled = j->asked->cancelled,
		                       .cancelled_arg = j->asked->cancelled_arg };
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx,
		                                         .output = output,
		                                         .external_insert = &in,
		                                         .shape = check_files,
		                                         .shape_arg = &q,
		                                         .err = j->err };
	if (sql_insert_parse(&q, &in) < 0)
		return j->err->code;
	sql_query_watch(&q, in.query, name);
	return sql_query_watched(&q, sql_query_execute(&q, in.query, cx.query_id, ret_answer));
}

static int run_batch(const struct job *j)
{
	struct sql_external *x = j->x;
	_cleanup_json_ json_t *output = NULL, *answer = NULL;
	int rc = lake_compaction_output(x->table, &output);
	if (rc == 0)
		rc = lake_compaction_choose(j->compaction, x->table);
	if (rc != 0)
		return rc < 0 ? sql_external_result(x, rc) : rc;
	if (json_object_size(x->table->only) && copy_rows(j, output, &answer) < 0)
		return j->err->code;
	rc = lake_compaction_commit(j->compaction, x->table, output,
	                            json_object_get(answer, "objects"));
	return sql_external_commit_result(x, rc);
}

/* The privileges were checked for the table that had the name at the start. */
static int reopen(const struct job *j, const char *uuid)
{
	if (j->asked->cancelled(j->asked->cancelled_arg))
		return err_set(j->err, SQL_ERR(1317), "Query execution was interrupted");
	j->x->m.wait.by = deadline_in(LAKE_REQUEST_MS);
	if (sql_external_reopen(j->x) < 0)
		return j->err->code;
	if (!data_is(j->x->table->metadata, "table-uuid", uuid))
		return sql_external_result(
			j->x, err_set(j->err, -EINVAL,
		                      "it was dropped and recreated during the statement"));
	return 0;
}

static int run_batches(const struct job *j)
{
	autofree char *uuid = xstrdup(data_text(j->x->table->metadata, "table-uuid"));
	struct sql_retry retry = { .scope = SQL_RETRY_LAKE_CHANGE };
	for (unsigned conflicts = 0;;) {
		const int rc = run_batch(j);
		if (rc == LAKE_COMPACTED)
			return 0;
		/* Only an SQL error proves that nothing was committed. */
		if (rc < 0 && (rc > SQL_ERR(0) ||
		               !sql_retry_again(&retry, sql_retry_cause(rc, NULL, j->err))))
			return rc;
		if (rc < 0)
			lake_change_pause(conflicts++);
		if (reopen(j, uuid) < 0)
			return j->err->code;
	}
}

int sql_lake_compact(const struct sql_query_context *cx, struct sql_external *x,
                     const struct sql_lake_compaction *asked, struct lake_compaction_totals *ret,
                     struct err *err)
{
	_cleanup_(lake_compaction_freep) struct lake_compaction *compaction =
		lake_compaction_new(asked->options);
	const struct job j = { cx, asked, x, compaction, err };
	int rc = asked->where ? limit_partitions(&j) : 0;
	if (rc == 0)
		rc = run_batches(&j);
	if (x->table)
		x->table->only = NULL;
	*ret = lake_compaction_totals(compaction);
	return rc;
}
