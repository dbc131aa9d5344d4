#include "engine/sql/dml/lake_change.h"

#include <errno.h>

#include "engine/catalog/lake/change.h"
#include "engine/catalog/lake/turn.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/common/formats/field.h"
#include "engine/common/rpc.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/dml/change.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/external/lake_target.h"
#include "engine/sql/query/fileset/marks.h"
#include "engine/sql/query/insert_mode.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/session/binding.h"
#include "engine/sql/query/float_literals.h"
#include "engine/planner/bind/instants.h"
#include "engine/sql/write/probe.h"
#include "engine/sql/session/stop.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

struct attempt {
	const struct sql_lake_change *asked;
	struct sql_query_context cx;
	struct sql_external *x;
	json_t *output;
	json_t *columns;  /* The output's columns before the row ID. */
	json_t *copies;   /* The FIELDs of the UTC copies among them. */
	json_t *policies; /* The target's policies that restrict the user, or NULL. */
	struct sql_change plan;
	struct sql_subset subset;
	uint64_t affected;
	struct err *err;
};

static void attempt_clear(struct attempt *a)
{
	sql_change_clear(&a->plan);
	json_decref(a->policies);
	json_decref(a->columns);
	json_decref(a->copies);
	json_decref(a->output);
	sql_external_free(a->x);
}

/* == the target ============================================================================================== */
static void add_copies(struct attempt *a)
{
	a->copies = sql_lake_output_copies(a->output, sql_external_zone(&a->cx));
	a->columns = json_incref(json_object_get(a->output, "columns"));
	sql_lake_mark_instants(a->columns, a->x->table->fields, a->copies, a->cx.zone);
	DATA_EACH(copy, a->copies)
		json_object_set_new(
			field_by_name(a->columns, data_text(copy, "name")), "generated",
			json_pack("{s:s}", SQL_CHANGE_COPY_OF, data_text(copy, "copy_of")));
}

/* Returns the position in the change's query of the value that a clause assigns to the column. */
static json_int_t position_of(const struct attempt *a, int action, const char *column)
{
	const struct sql_change *c = &a->plan;
	for (size_t i = 0; i < c->values.n; i++)
		if (c->values.v[i].action == action &&
		    data_is(json_array_get(a->columns, c->values.v[i].column), "name", column))
			return (json_int_t)(c->direct ? c->values.v[i].column
			                              : json_array_size(a->columns) + 1 + i);
	return -1;
}

/* Where a clause assigns a column, the binder fills its copy with the value's UTC form. */
static void mark_copies(const struct attempt *a, json_t *query)
{
	_cleanup_json_ json_t *marks = json_array();
	DATA_EACH(copy, a->copies)
		for (size_t i = 0; i < a->plan.values.n; i++) {
			const struct sql_change_value v = a->plan.values.v[i];
			const json_int_t to = position_of(a, v.action, data_text(copy, "name"));
			if (to >= 0 && data_is(json_array_get(a->columns, v.column), "name",
			                       data_text(copy, "copy_of")))
				json_array_append_new(
					marks,
					json_pack("{s:I, s:I, s:O, s:s}", "from",
				                  position_of(a, v.action,
				                              data_text(copy, "copy_of")),
				                  "to", to, "field", copy, "zone", a->cx.zone));
		}
	if (json_array_size(marks))
		json_object_set(query, BIND_COPIES, marks);
}

static int open_target(struct attempt *a)
{
	const struct sql_lake_change *asked = a->asked;
	int rc = sql_external_visit(a->cx.server, asked->db, asked->st->name, &a->x, a->err);
	if (rc < 0 || (rc = sql_external_open_current(a->x)) < 0)
		return rc;
	sql_external_obey_kill(a->x, a->cx.session);
	rc = lake_change_output(a->x->table, asked->verb, &a->output);
	DATA_EACH(field, a->x->table->fields)
		if (rc == 0 && sql_lake_is_reserved(data_text(field, "name")))
			rc = err_set(
				a->err, -ENOTSUP,
				"its rows cannot be changed, since the column name %s is reserved",
				data_text(field, "name"));
	if (rc < 0)
		return sql_external_result(a->x, rc);
	json_object_set_new(json_object_get(a->output, "lake"), "owner", sql_external_owner(a->x));
	add_copies(a);
	return 0;
}

static int find_policies(struct attempt *a)
{
	if (sql_policy_external_restrictions(&a->cx, a->x, &a->policies, a->err) < 0)
		return a->err->code;
	a->cx.policies = a->policies ? SQL_POLICIES_FILTER_TARGET : SQL_POLICIES_APPLY;
	return 0;
}

/* == the query =============================================================================================== */
static int build(struct attempt *a)
{
	const struct sql_statement *st = a->asked->st;
	autofree struct meta_column *columns =
		xcalloc(json_array_size(a->columns), sizeof(*columns));
	struct meta_table t = { .db = a->x->db,
		                .name = a->x->name,
		                .keys_type = META_KEYS_DUPLICATE,
		                .columns = columns };
	DATA_EACH(c, a->columns)
		columns[t.n_columns++] =
			(struct meta_column){ .name = (char *)data_text(c, "name"),
			                      .type = (char *)data_text(c, "type"),
			                      .declared = (char *)"",
			                      .nullable = data_get_bool(c, "nullable", true),
			                      .generated = json_object_get(c, "generated") };
	sql_change_expand_arguments(&t, a->policies);
	const struct sql_change_source source = { .statement = a->asked->statement,
		                                  .table = &t,
		                                  .alias = st->alias,
		                                  .marks = true,
		                                  .restricted = a->policies != NULL };
	int rc = sql_change_build(&source, &a->plan, a->err);
	a->subset = (struct sql_subset){ .marking = a->plan.marking, .lake = a->x->table };
	if (rc == 0 && a->policies)
		rc = sql_change_check_masks(&a->plan, &a->cx, &a->subset, st->change, a->err);
	if (rc == 0 && a->policies)
		rc = sql_change_check_policies(&a->plan, a->asked->statement, st->name, a->policies,
		                               a->err);
	if (rc == 0 && a->policies)
		rc = sql_change_guard_output(&a->plan, &a->cx, a->asked->statement, st->name,
		                             a->policies, a->output, a->err);
	a->plan.session = a->cx.session;
	a->plan.lenient = !sql_session_bool(a->cx.session, "enable_insert_strict");
	return rc;
}

/* Each binding lists the target's files anew. */
static int shape(struct plan_query *q, void *attempt, struct err *err)
{
	struct attempt *a = attempt;
	json_t *paths = NULL;
	if (sql_lake_target_paths(q->target, &paths, err) < 0)
		return err->code;
	json_object_set_new(a->output, "data_files", paths);
	return a->plan.marking == SQL_MARKS_ONLY ? 0
	                                         : sql_change_shape(&a->plan, q, a->columns, err);
}

static int commit(struct attempt *a, const struct sql_query *q, const json_t *answer)
{
	struct lake_change change = { .table = a->x->table,
		                      .verb = a->asked->verb,
		                      .output = a->output,
		                      .objects = json_object_get(answer, "objects") };
	for (size_t i = 0; i < q->attempt.externals.n; i++) {
		const struct sql_external *x = q->attempt.externals.v[i];
		if (x->bound == q->attempt.bound->target)
			change.target = x->table;
		else if (x->table->watch)
			vec_push(&change.reads, x->table);
	}
	a->affected = (uint64_t)data_get_int(answer, "rows", 0);
	DATA_EACH(object, change.objects)
		a->affected += (uint64_t)data_get_int(object, "marks.dropped", 0);
	const int rc = lake_change_commit(&change);
	vec_free(&change.reads);
	return sql_external_commit_result(a->x, rc);
}

static int execute(struct attempt *a, const char *run_id)
{
	_cleanup_json_ json_t *target = sql_external_target(a->x);
	const struct sql_insert in = { .db = target ? data_text(target, "db") : a->x->db,
		                       .table = target ? data_text(target, "name") : a->x->name,
		                       .query = a->asked->st->change,
		                       .tree = a->plan.rows,
		                       .subset = &a->subset };
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &a->cx,
		                                         .output = a->output,
		                                         .external_insert = &in,
		                                         .shape = shape,
		                                         .shape_arg = a,
		                                         .err = a->err };
	_cleanup_json_ json_t *answer = NULL;
	sql_marks_output(a->output, a->subset.marking);
	int rc = sql_insert_parse(&q, &in);
	if (rc == 0 && !a->plan.lenient)
		rc = sql_check_float_literals(q.ast, a->columns, a->err);
	if (rc < 0)
		return rc;
	mark_copies(a, q.ast);
	sql_query_watch(&q, in.query, NULL);
	rc = sql_query_execute(&q, in.query, run_id, &answer);
	if (rc == 0)
		rc = commit(a, &q, answer);
	if (rc == 0)
		sql_warn_losses(&q);
	return sql_query_watched(&q, rc);
}

/* == attempts ================================================================================================ */
static int run_once(struct attempt *a, bool first)
{
	char id[SQL_QUERY_ID];
	fd_random_hex(id, SQL_QUERY_ID / 2);
	a->cx.now_ms = clock_real_ms();
	a->cx.cached = false;
	/* What the manifests say about the table would replace a scan, which the commit must validate. */
	a->cx.disabled_rules |= PLAN_RULE_BOUNDS;
	int rc = open_target(a);
	if (rc == 0)
		rc = find_policies(a);
	if (rc == 0)
		rc = build(a);
	const struct sql_probe rows = { a->asked->st->change, a->plan.rows, .subset = &a->subset };
	if (rc == 0 && a->asked->explain_to)
		return sql_probe_explain(&a->cx, &rows, a->asked->explain_to, a->err);
	return rc < 0 ? rc : execute(a, first ? a->cx.query_id : id);
}

/* After a conflict, the changes of a table run one at a time. New ones join them, or they would overtake each attempt. */
static struct lake_turn first_turn(const struct sql_query_context *cx,
                                   const struct sql_lake_change *change, struct s3_wait wait)
{
	enum { JOIN_MS = 5000 }; /* A long statement in other partitions need not delay this one. */
	struct lake_turn turn = { .lake = cx->server->lake,
		                  .key = xasprintf("change %s.%s", change->db, change->st->name) };
	wait.by = deadline_min(wait.by, deadline_in(JOIN_MS));
	if (turn.lake)
		lake_turn_join(&turn, wait);
	return turn;
}

int sql_lake_change(const struct sql_query_context *cx, const struct sql_lake_change *change,
                    uint64_t *ret_affected, struct err *err)
{
	if (cx->txn || change->st->partitions)
		return err_set(err, SQL_ERR(1235),
		               "An external table supports DELETE, UPDATE and MERGE without a "
		               "PARTITION clause, outside of transactions");
	const struct deadline by = deadline_in(cx->query_timeout_ms);
	struct sql_retry retry = { .scope = SQL_RETRY_LAKE_CHANGE,
		                   .history = cx->binding ? &cx->binding->history : NULL };
	const struct s3_wait wait = { .by = by,
		                      .should_stop = sql_session_should_stop,
		                      .arg = cx->session };
	_cleanup_(lake_turn_end) struct lake_turn turn = first_turn(cx, change, wait);
	for (unsigned n = 0;; n++) {
		_cleanup_(attempt_clear) struct attempt a = { .asked = change,
			                                      .cx = *cx,
			                                      .err = err };
		const int rc = run_once(&a, n == 0);
		*ret_affected = a.affected;
		/* Only an SQL error proves that nothing was committed. */
		if (rc > SQL_ERR(0) ||
		    !sql_retry_again(&retry, sql_retry_cause(rc, cx->binding, err)))
			return rc;
		if (rc == SQL_ERR(1213) && !turn.held)
			lake_turn_take(&turn, wait);
		else
			lake_change_pause(n);
		if (cx->session->killed)
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		if (deadline_passed(by))
			return rc;
	}
}
