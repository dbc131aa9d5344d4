/* Rows of a query into a table, beside those that are there or in their place. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/catalog/lake/named_partition.h"
#include "engine/common/exchange/format.h"
#include "engine/catalog/meta/txn.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/common/exec/overflow.h"
#include "engine/common/formats/field.h"
#include "engine/parser/dialect/mode.h"
#include "engine/planner/plan/simplify.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/policy/new_rows.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "engine/parser/ast/assign.h"
#include "engine/sql/query/fileset/subset.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/insert_mode.h"
#include "engine/sql/query/literal_rows.h"
#include "engine/sql/query/fileset/marks.h"
#include "engine/sql/session/authorize.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/untyped.h"
#include "engine/sql/query/float_literals.h"
#include "engine/planner/bind/instants.h"
#include "engine/sql/query/external/lake_target.h"
#include "lib/data/json.h"

struct insert {
	const struct sql_insert *rq;
	const json_t *wanted; /* the table's columns, of meta_txn_begin() */
	struct sql_session *session;
	json_t *merge; /* of the output, or NULL */
};

/* Which of the query's columns goes into the table's column; -1: none. */
static int source_of(const struct insert *in, size_t at, const char *name)
{
	if (in->rq->n == 0)
		return (int)at;
	for (size_t i = 0; i < in->rq->n; i++) {
		if (strcasecmp(in->rq->columns[i], name) == 0)
			return (int)i;
	}
	return -1;
}

static int check_names(const struct insert *insert, size_t given, struct err *err)
{
	const struct sql_insert *in = insert->rq;
	size_t want = (in->n ? in->n : json_array_size(insert->wanted)) + in->takes;
	bool whole = in->whole || (given == want && sql_restores_dump(insert->session));
	DATA_EACH(c, whole ? NULL : insert->wanted) {
		if (!json_object_get(c, "generated"))
			continue;
		want -= !in->n;
		if (in->n && source_of(insert, c_at, data_text(c, "name")) >= 0)
			return err_set(err, SQL_ERR(3105),
			               "generated column '%s' can not be specified",
			               data_text(c, "name"));
	}
	if (given != want)
		return err_set(err, SQL_ERR(1136),
		               "Column count doesn't match value count: %zu columns, %zu values",
		               want - in->added, given - in->added);
	for (size_t i = 0; i < in->n; i++) {
		bool known = false;
		size_t k;
		json_t *c;
		json_array_foreach(insert->wanted, k, c) known |=
			strcasecmp(data_get_str(c, "name"), in->columns[i]) == 0;
		if (!known)
			return err_set(err, SQL_ERR(1054), "Unknown column '%.200s' in '%.200s'",
			               in->columns[i], in->table);
		for (k = 0; k < i; k++) {
			if (strcasecmp(in->columns[k], in->columns[i]) == 0)
				return err_set(err, SQL_ERR(1110),
				               "Column '%.200s' specified twice", in->columns[i]);
		}
	}
	return 0;
}

struct plan_target sql_insert_target(const json_t *column, int from)
{
	return (struct plan_target){ .name = data_get_str(column, "name"),
		                     .type = data_get_str(column, "type"),
		                     .constant = data_get_str(column, "default"),
		                     .from = from,
		                     .max_bytes = xchg_text_max(data_get_str(column, "declared")),
		                     .declared = data_get_str(column, "declared"),
		                     .instants = json_object_get(column, "instants"),
		                     .required = !data_get_bool(column, "nullable", true) &&
		                                 !json_object_get(column, "generated") };
}

/* Spares the writer its search for repeated keys, which must hold all rows. */
static void note_unique_keys(const struct plan_query *q, const struct insert *in)
{
	const struct sql_insert *rq = in->rq;
	const bool inserts = (rq->kind == META_TXN_APPEND || rq->kind == META_TXN_OVERWRITE) &&
	                     !rq->shape && !rq->by_name && !rq->sources && !rq->subset && !rq->step;
	VEC(struct plan_target) keys = { 0 };
	if (!in->merge || json_object_get(in->merge, "how") ||
	    !(inserts || (rq->kind == META_TXN_CHANGE && q->target)))
		return;
	DATA_EACH(c, in->wanted) {
		const char *name = data_text(c, "name");
		if (data_has(json_object_get(in->merge, "keys"), name) &&
		    !json_object_get(c, "generated"))
			vec_push(&keys, sql_insert_target(c, source_of(in, c_at, name)));
	}
	json_object_set_new(in->merge, "unique",
	                    json_boolean(plan_has_unique_keys(q, keys.v, keys.n)));
	vec_free(&keys);
}

static int shape_insert(struct plan_query *q, void *arg, struct err *err)
{
	struct insert own = *(const struct insert *)arg, *in = &own;
	struct sql_insert named = *own.rq;
	if (named.subset && q->target)
		sql_subset_skip_empty(q->target);
	if (named.kind == META_TXN_COMPACTION && !named.subset && q->target)
		q->target->derives = true; /* so ALTER TABLE … COMPACT repairs a damaged vector */
	note_unique_keys(q, in);
	if (named.subset && named.subset->marking > SQL_MARKS_ROWS)
		return 0;
	if (named.shape)
		return named.shape(named.arg, q, in->wanted, err);
	if (named.by_name) {
		named.columns = (const char *const *)q->names;
		named.n = q->n_names;
		own.rq = &named;
	}
	int rc = check_names(in, q->n_names, err);
	if (rc < 0)
		return rc;
	size_t n = json_array_size(in->wanted), i;
	autofree struct plan_target *targets = xcalloc(n + 2, sizeof(*targets));
	json_t *c;
	json_array_foreach(in->wanted, i, c)
	{
		struct plan_target *t = &targets[i];
		*t = sql_insert_target(c, json_object_get(c, "generated")
		                                  ? -1
		                                  : source_of(in, i, data_text(c, "name")));
		if (t->from < 0 && !t->constant && !data_get_bool(c, "nullable", true))
			return err_set(err, SQL_ERR(1364),
			               "Field '%.200s' doesn't have a default value", t->name);
	}
	if (in->rq->takes)
		targets[n] =
			(struct plan_target){ .name = "__op", .type = "TINYINT", .from = (int)n };
	/* A statement that rewrites rows must not lose any. */
	bool rewrites = in->rq->whole || in->rq->partial ||
	                (in->rq->kind != META_TXN_APPEND && in->rq->kind != META_TXN_OVERWRITE);
	sql_cast_inserted(rewrites ? NULL : in->session, q, targets, n + in->rq->takes,
	                  in->rq->lenient);
	size_t given = in->rq->n - in->rq->added;
	for (i = 0; i < n; i++)
		if (in->rq->copies || (in->rq->partial && targets[i].from >= (int)given))
			sql_copy_column(q, &targets[i], i);
	if (!in->rq->step && !in->rq->copies)
		sql_quote_rejected(in->session, q, targets, n);
	sql_count_losses(in->session, q, targets, n, in->rq->lenient);
	return 0;
}

/* Tells the binder which columns a VALUES list is stored in, and converts the quoted literals of a select list. */
static void mark_values(json_t *node, const struct insert *in)
{
	json_t *from = json_object_get(node, "from_table");
	if (data_is(from, "left.alias", SQL_INSERT_SOURCE))
		from = json_object_get(from, "left");
	if (data_is(from, "alias", SQL_INSERT_SOURCE))
		mark_values(data_get(from, "subquery.node"), in);
	if (in->rq->by_name)
		return;
	_cleanup_json_ json_t *targets = json_array();
	for (size_t i = 0; i < (in->rq->n ? in->rq->n : 1); i++)
		DATA_EACH(c, in->wanted)
			if (!in->rq->n || strcasecmp(in->rq->columns[i], data_text(c, "name")) == 0)
				json_array_append_new(
					targets,
					json_pack("{s:s, s:s, s:s, s:b, s:b, s:O*}", "name",
				                  data_text(c, "name"), "type",
				                  data_text(c, "type"), "declared",
				                  data_text(c, "declared"), "strict",
				                  !in->rq->lenient, "counted", in->session != NULL,
				                  "instants", json_object_get(c, "instants")));
	if (data_is(from, "type", "EXPRESSION_LIST"))
		json_object_set(from, PLAN_VALUES_TARGETS, targets);
	DATA_EACH(item, in->rq->shape ? NULL : json_object_get(node, "select_list")) {
		if (ast_is(item, "STAR"))
			break;
		ast_untyped_assign(item, data_text(json_array_get(targets, item_at), "type"));
	}
}

/* Tells the binder which column to name if a conversion fails. */
static void name_targets(json_t *node, const struct insert *in)
{
	if (json_object_get(node, BIND_TARGETS) || in->rq->by_name)
		return;
	json_t *names = json_array();
	for (size_t i = 0; i < in->rq->n; i++)
		json_array_append_new(names, json_string(in->rq->columns[i]));
	DATA_EACH(c, in->rq->n ? NULL : in->wanted)
		json_array_append(names, json_object_get(c, "name"));
	json_object_set_new(node, BIND_TARGETS, names);
}

/* Makes the query return the table's columns, which converted rows have already. */
static int prepare_tree(struct sql_query *q, struct insert *in)
{
	if (q->rows)
		return 0;
	q->shape = shape_insert;
	q->shape_arg = in;
	mark_values(q->ast, in);
	name_targets(q->ast, in);
	return q->cx->modes & SQL_MODE_STRICT ? sql_check_float_literals(q->ast, in->wanted, q->err)
	                                      : 0;
}

/* Compaction must produce the files that its policy expects. */
bool sql_query_has_one_writer(const struct sql_query *q)
{
	return (q->subset && !q->cx->session) || !data_get_int(q->output, "unload.file_bytes", 1);
}

/* Beside the table's columns, whether a row goes. */
static void add_op(json_t *output)
{
	json_t *columns = json_copy(json_object_get(output, "columns"));
	json_array_append_new(columns, json_pack("{s:s, s:s, s:b}", "name", "__op", "type",
	                                         "TINYINT", "nullable", 0));
	json_object_set_new(output, "columns", columns);
	json_object_set_new(output, "op", json_true());
}

static int check_external_policies(const struct sql_query *q, const struct sql_insert *insert,
                                   const struct sql_external *x, json_t *output)
{
	_cleanup_json_ json_t *policies = NULL;
	if (q->cx->session && sql_policy_external_restrictions(q->cx, x, &policies, q->err) < 0)
		return q->err->code;
	if (policies && insert->kind == META_TXN_OVERWRITE)
		return sql_policy_deny(json_array_get(policies, 0), "use this operation on",
		                       x->name, q->err);
	return sql_policy_guard_output(q->cx, policies, x->name, output, q->err);
}

typedef VEC(const char *) column_names;

static void column_names_free(column_names *names)
{
	vec_free(names);
}

/* The binder appends a value for each UTC copy to the query, so the statement's list of columns grows too. It borrows from `names`. */
static void insert_copies(json_t *query, const json_t *copies, const char *zone,
                          const json_t *columns, struct sql_insert *insert, column_names *names)
{
	const struct insert given = { .rq = insert };
	json_t *marks = json_array();
	for (size_t i = 0; i < insert->n; i++)
		vec_push(names, insert->columns[i]);
	DATA_EACH(copy, copies) {
		const char *column = data_text(copy, "copy_of");
		size_t at = 0;
		while (!data_is(json_array_get(columns, at), "name", column))
			at++;
		json_t *from = insert->by_name ? json_string(column)
		                               : json_integer(source_of(&given, at, column));
		json_array_append_new(marks,
		                      json_pack("{s:o, s:O, s:s, s:s}", "from", from, "field", copy,
		                                "zone", zone, "name", data_text(copy, "name")));
		vec_push(names, data_text(copy, "name"));
	}
	json_object_set_new(query, BIND_COPIES, marks);
	insert->added += json_array_size(copies);
	insert->n = insert->n ? names->n : 0;
	insert->columns = names->v;
}

/* The values of a PARTITION clause become their columns' defaults, and the query gives the other columns. */
static void insert_partition(const json_t *named, json_t *columns, const json_t *fields,
                             struct sql_insert *insert, column_names *names)
{
	DATA_EACH(one, named)
		json_object_set(field_by_name(columns, data_text(one, "column")), "default",
		                json_object_get(one, "value"));
	if (!named || insert->n || insert->by_name)
		return;
	DATA_EACH(field, fields)
		if (!json_object_get(json_array_get(columns, field_at), "default"))
			vec_push(names, data_text(field, "name"));
	insert->n = names->n;
	insert->columns = names->v;
}

/* Converts the rows, or else parses them. The binder computes UTC copies. *ret_rows, which may be NULL, must outlive the query's run. */
static int take_literals(struct sql_query *q, const struct sql_literal_insert *in, bool has_copies,
                         json_t **ret_rows)
{
	struct sql_insert converted = *in->asked;
	if (!has_copies && sql_literal_rows_convert(in, ret_rows, q->err) < 0)
		return q->err->code;
	converted.rows = *ret_rows;
	return sql_insert_parse(q, &converted);
}

static int run_external(struct sql_query *q, const struct sql_insert *insert,
                        const struct qp_literal_rows *literals, uint64_t *ret_rows)
{
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	_cleanup_json_ json_t *output = NULL, *answer = NULL, *named = NULL, *rows = NULL;
	if (q->cx->txn)
		return err_set(q->err, SQL_ERR(1235),
		               "An external table supports INSERT INTO and INSERT OVERWRITE only "
		               "outside of transactions");
	int rc = sql_external_visit(q->cx->server, insert->db, insert->table, &x, q->err);
	if (rc < 0 || (rc = sql_external_open_current(x)) < 0)
		return rc;
	sql_external_obey_kill(x, q->cx->session);
	rc = lake_output(x->table, &output);
	if (rc == 0 && insert->partitions)
		rc = lake_partition_named(x->table, insert->partitions, &named);
	if (rc < 0)
		return sql_external_result(x, rc);
	json_object_set_new(json_object_get(output, "lake"), "owner", sql_external_owner(x));
	_cleanup_json_ json_t *target = sql_external_target(x);
	_cleanup_json_ json_t *copies = sql_lake_output_copies(output, sql_external_zone(q->cx));
	const struct sql_literal_insert listed = { q->cx, insert, literals, .output = output };
	if (check_external_policies(q, insert, x, output) < 0 ||
	    (literals->rows && take_literals(q, &listed, json_array_size(copies), &rows) < 0))
		return q->err->code;
	_cleanup_(column_names_free) column_names given = { 0 }, names = { 0 };
	_cleanup_json_ json_t *columns = json_deep_copy(json_object_get(output, "columns"));
	sql_lake_mark_instants(columns, x->table->fields, copies, q->cx->zone);
	struct sql_insert extended = *insert;
	insert_partition(named, columns, x->table->fields, &extended, &given);
	if (json_array_size(copies))
		insert_copies(q->ast, copies, q->cx->zone, columns, &extended, &names);
	struct insert in = { &extended, columns, .session = q->cx->session };
	autofree char *into = meta_shown(xasprintf("%s.%s", insert->db, insert->table));
	struct sql_insert written = *insert;
	written.db = target ? data_text(target, "db") : insert->db;
	written.table = target ? data_text(target, "name") : insert->table;
	if (prepare_tree(q, &in) < 0)
		return q->err->code;
	q->external_insert = &written;
	q->output = output;
	sql_query_watch(q, insert->query, into);
	rc = sql_query_execute(q, insert->query, q->cx->query_id, &answer);
	q->shape_arg = NULL;
	q->external_insert = NULL;
	if (rc == 0)
		rc = sql_external_result(x, lake_append(x->table, output,
		                                        json_object_get(answer, "objects"),
		                                        insert->kind == META_TXN_OVERWRITE, named));
	if (rc == 0)
		sql_warn_losses(q);
	*ret_rows = (uint64_t)data_get_int(answer, "rows", 0);
	return sql_query_watched(q, rc);
}

int sql_insert_parse(struct sql_query *q, const struct sql_insert *in)
{
	q->sources = in->sources;
	q->subset = in->subset;
	q->step = in->step;
	q->single_node = in->single_node;
	q->auto_increment = in->auto_increment && !in->partial;
	if (in->sources)
		sql_depend_on_unknown(q, PROFILE_MISS_NONE);
	q->cancelled = in->cancelled;
	q->cancelled_arg = in->cancelled_arg;
	q->rows = in->rows;
	if (in->rows) { /* The plan of a query without tables only chooses the writer's node. */
		_cleanup_json_ json_t *tree =
			ast_new_select(json_pack("[o]", ast_new_null()), NULL, NULL);
		return sql_query_take_tree(q, STR_LIT("VALUES"), tree);
	}
	if (in->tree)
		return sql_query_take_tree(q, in->query, in->tree);
	int rc = sql_query_normalise(q, in->query);
	return rc < 0 ? rc : sql_query_parse(q);
}

/* A partial update computes generated columns from stored values, which an error can quote. */
static bool may_reveal_stored(const struct sql_query *q, const struct sql_insert *in,
                              const json_t *columns)
{
	bool generates = false;
	DATA_EACH(column, in->partial && q->cx->session ? columns : NULL)
		generates |= json_object_get(column, "generated") != NULL;
	return generates &&
	       sql_may(q->cx->session, META_ON_ANY, in->db, in->table, META_MAY(SELECT), NULL) < 0;
}

/* UPDATE and MERGE have another mode if a policy restricts them, and add their own checks. */
static int guard_new_rows(const struct sql_query *q, const struct sql_insert *in, json_t *output)
{
	_cleanup_json_ json_t *policies = NULL;
	if (!q->cx->session || q->cx->policies != SQL_POLICIES_APPLY ||
	    in->kind != META_TXN_APPEND || in->step)
		return 0;
	return sql_policy_restrictions(q->cx, in->db, in->table, &policies, q->err) < 0
	               ? q->err->code
	               : sql_policy_guard_output(q->cx, policies, in->table, output, q->err);
}

int sql_insert_execute(struct sql_query *q, const struct sql_insert *insert,
                       const struct meta_txn_begun *txn, json_t **ret_answer)
{
	struct insert in = { insert, txn->columns, q->cx->session,
		             json_object_get(txn->output, "merge") };
	_cleanup_json_ json_t *checks = NULL;
	DATA_EACH(column, insert->copies ? txn->columns : NULL)
		(void)json_object_del(column, "generated"); /* else the writer computes it again */
	if (q->cx->modes & (SQL_MODE_ERROR_IF_OVERFLOW | SQL_MODE_STRICT) &&
	    sql_overflow_checks(q->cx, txn->columns, &checks, q->err) < 0)
		return q->err->code;
	exec_check_overflow(txn->output, checks);
	if (guard_new_rows(q, insert, txn->output) < 0)
		return q->err->code;
	if (insert->takes)
		add_op(txn->output);
	if (insert->subset && insert->subset->marking)
		sql_marks_output(txn->output, insert->subset->marking);
	if (insert->compaction)
		json_object_set_new(txn->output, "compaction", json_string(insert->compaction));
	if (insert->subset && insert->subset->splits)
		(void)json_object_del(txn->output, "split_rows");
	if (prepare_tree(q, &in) < 0)
		return q->err->code;
	if (insert->partial)
		json_object_set_new(data_get(q->ast, "from_table.right"), BIND_TRUSTED,
		                    json_true());
	q->output = txn->output;
	int rc = sql_query_execute(q, insert->query, txn->query, ret_answer);
	q->shape_arg = NULL;
	const int cause = q->err->cause;
	if (q->attempt.run_failed && sql_retry_may_blame_data(rc, q->err) &&
	    may_reveal_stored(q, insert, txn->columns))
		return err_cause(q->err, cause,
		                 err_set(q->err, rc,
		                         "Could not update the table's rows. " SQL_DETAILS_HIDDEN));
	for (size_t i = 0; rc == 0 && insert->id_gaps && i < q->attempt.dag->n_stages; i++)
		*insert->id_gaps |=
			q->attempt.dag->stages[i].numbered && q->attempt.dag->stages[i].n_tasks > 1;
	return rc;
}

int sql_insert_external(const struct sql_query_context *cx, const struct sql_insert *in,
                        uint64_t *ret_rows, struct err *err)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx, .err = err };
	_cleanup_(qp_literal_rows_release) struct qp_literal_rows literals = { 0 };
	const bool is_listed = !in->tree && !in->by_name && !in->shape && !in->partitions &&
	                       qp_literal_rows_read(in->query, false, &literals);
	int rc = is_listed ? 0 : sql_insert_parse(&q, in);
	return rc < 0 ? rc : run_external(&q, in, &literals, ret_rows);
}
