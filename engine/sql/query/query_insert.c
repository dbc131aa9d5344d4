/* Rows of a query into a table, beside those that are there or in their place. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/common/exchange/format.h"
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/write_order.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/cluster/nodes/resolve.h"
#include "engine/sql/query/lake.h"
#include "engine/sql/query/partitions.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/transaction.h"
#include "engine/parser/ast/assign.h"
#include "engine/sql/query/subset.h"
#include "engine/sql/query/conflict.h"
#include "engine/catalog/state/stored.h"
#include "engine/sql/query/load_update.h"
#include "lib/data/json.h"

struct insert {
	const struct sql_insert *rq;
	const json_t *wanted; /* the table's columns, of meta_txn_begin() */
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
	DATA_EACH(c, in->whole ? NULL : insert->wanted) {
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
		               want, given);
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

static int shape_insert(struct plan_query *q, void *arg, struct err *err)
{
	struct insert own = *(const struct insert *)arg, *in = &own;
	struct sql_insert named = *own.rq;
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
		*t = (struct plan_target){ .name = data_get_str(c, "name"),
			                   .type = data_get_str(c, "type"),
			                   .constant = data_get_str(c, "default"),
			                   .max_bytes = xchg_text_max(data_get_str(c, "declared")),
			                   .declared = data_get_str(c, "declared"),
			                   .required = !data_get_bool(c, "nullable", true) &&
			                               !json_object_get(c, "generated") };
		t->from = json_object_get(c, "generated") ? -1 : source_of(in, i, t->name);
		if (t->from < 0 && !t->constant && !data_get_bool(c, "nullable", true))
			return err_set(err, SQL_ERR(1364),
			               "Field '%.200s' doesn't have a default value", t->name);
	}
	if (in->rq->takes)
		targets[n] =
			(struct plan_target){ .name = "__op", .type = "TINYINT", .from = (int)n };
	if (json_array_size(in->rq->spared) && q->n_scans == 1)
		sql_partitions_spare(q->scans->table, in->rq->spared);
	if (in->rq->subset && q->n_scans == 1)
		sql_subset_skip_empty(q->scans->table);
	plan_cast_columns(q, targets, n + in->rq->takes, in->rq->lenient);
	return 0;
}

/* Tells the binder which columns a VALUES list is stored in. */
static void mark_values(json_t *node, const struct insert *in)
{
	json_t *from = json_object_get(node, "from_table");
	if (data_is(from, "left.alias", SQL_INSERT_SOURCE))
		from = json_object_get(from, "left");
	if (data_is(from, "alias", SQL_INSERT_SOURCE))
		mark_values(data_get(from, "subquery.node"), in);
	if (!data_is(from, "type", "EXPRESSION_LIST") || in->rq->by_name)
		return;
	json_t *targets = json_array();
	for (size_t i = 0; i < (in->rq->n ? in->rq->n : 1); i++)
		DATA_EACH(c, in->wanted)
			if (!in->rq->n || strcasecmp(in->rq->columns[i], data_text(c, "name")) == 0)
				json_array_append_new(targets,
				                      json_pack("{s:s, s:s, s:s, s:b}", "name",
				                                data_text(c, "name"), "type",
				                                data_text(c, "type"), "declared",
				                                data_text(c, "declared"), "strict",
				                                !in->rq->lenient));
	json_object_set_new(from, PLAN_VALUES_TARGETS, targets);
}

static int begin(struct sql_query *q, const struct sql_insert *in, struct meta_txn_begun *ret)
{
	struct sql_server *server = q->cx->server;
	struct meta_txn_request rq = { .db = in->db,
		                       .table = in->table,
		                       .label = in->label,
		                       .user = in->subset && !q->cx->session ? META_COMPACTION_USER
		                                                             : q->cx->user,
		                       .worker = "",
		                       .timeout_ms = q->cx->pending_timeout_ms +
		                                     q->cx->query_timeout_ms + 10000 +
		                                     (in->within ? SQL_TXN_TIMEOUT_MS : 0),
		                       .resolve = cluster_resolve,
		                       .resolve_arg = server->cluster,
		                       .s3_json = server->s3_json,
		                       .s3_path = server->s3_path };
	sql_query_look_at_nodes(q);
	if (in->txn)
		return meta_txn_again(server->meta, in->txn, &rq, ret, q->err);
	int rc = meta_txn_begin(server->meta, &rq, ret, q->err);
	if (rc == 0 && in->compaction)
		json_object_set_new(ret->output, "compaction", json_string(in->compaction));
	if (rc != META_TXN_LABEL_EXISTS)
		return rc;
	return err_set(q->err, SQL_ERR(1064), "Label [%.128s] has already been used.", ret->label);
}

/* What the table consisted of when the query was planned last. */
static struct plan_table *get_seen(const struct sql_query *q, int64_t table,
                                   struct plan_table *before)
{
	for (size_t i = 0; i < q->bound->n_tables; i++) {
		if (q->bound->tables[i]->id == table)
			return q->bound->tables[i];
	}
	return before;
}

static struct plan_table *get_table(struct meta *m, int64_t id)
{
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, id);
	struct plan_table *copy = t ? plan_table_copy(t) : NULL;
	meta_rdunlock(m);
	return copy;
}

/* The version of the table that the query was planned with last. */
static int64_t get_read(const struct sql_query *q, int64_t table)
{
	for (size_t i = 0; i < q->bound->n_tables; i++) {
		if (q->bound->tables[i]->id == table)
			return q->bound->tables[i]->version;
	}
	return 0;
}

static int redefined(const struct sql_insert *in, struct err *err)
{
	return err_set(err, SQL_ERR(1213), "Table %s.%s was altered or replaced meanwhile", in->db,
	               in->table);
}

static int commit(struct sql_query *q, const struct sql_insert *in,
                  const struct meta_txn_begun *txn, const json_t *answer, struct plan_table *before,
                  uint64_t *ret_rows)
{
	struct meta *m = q->cx->server->meta;
	struct plan_table *seen = before || in->subset ? get_seen(q, txn->table, before) : NULL;
	json_t *pieces = json_object_get(answer, "rowsets");
	if (!pieces)
		pieces = json_object_get(answer, "objects");
	const struct plan_table *source = get_seen(q, txn->table, NULL);
	if ((in->subset || in->table_id || in->partial) && !source)
		return redefined(in, q->err);
	if (in->table_id && source->schema != in->schema)
		return redefined(in, q->err);
	if (seen && (in->partitions || in->dynamic) &&
	    sql_partitions_written(in, pieces, seen, q->err) < 0)
		return q->err->code;
	DATA_EACH(piece, in->subset && in->subset->mode == SQL_SUBSET_EXACTLY ? pieces : NULL)
		json_object_set_new(piece, "compacted", json_true());
	if (in->txn)
		json_object_set_new(json_array_get(pieces, 0), META_WRITTEN_SCHEMA,
		                    json_integer(txn->schema));
	_cleanup_json_ json_t *none = json_array(),
			      *gone = seen && in->replace ? plan_piece_names(seen) : NULL;
	int64_t version;
	const struct meta_txn_part part = { .txn = txn->txn,
		                            .rows = (uint64_t)data_get_int(answer, "rows", 0),
		                            .bytes = (uint64_t)data_get_int(answer, "bytes", 0),
		                            .pieces = pieces ? pieces : none,
		                            .gone = gone,
		                            .properties =
		                                    in->loaded ? in->loaded->properties : NULL,
		                            .read = in->overwrite && seen ? seen->version
		                                    : in->changes         ? get_read(q, txn->table)
		                                                          : 0,
		                            .again = in->txn != 0 || in->overwrite };
	*ret_rows = part.rows;
	if (in->auto_increment && part.rows > META_IDS_MAX)
		return err_set(q->err, SQL_ERR(1064), PLAN_TOO_MANY_IDS);
	if (in->step)
		return sql_mv_step_commit(q, txn->table, part);
	if (in->changes && !in->replace && part.rows == 0 && !in->txn)
		return meta_txn_abort(m, txn->txn, "no row was meant", q->err);
	if (in->changes && !in->replace)
		sql_conflict_add_keys(q, in, txn->table, pieces, part.rows);
	if (in->subset && !in->within)
		return sql_subset_commit(m, seen, &part, q->err);
	return in->within ? sql_txn_add(in->within, txn->table, in->partial, &part, q->err)
	                  : meta_txn_commit_part(m, &part, &version, q->err);
}

/* An INSERT OVERWRITE that lost a race need not run again unless it read its target: it replaces what is there now. */
static int commit_overwrite(struct sql_query *q, const struct sql_insert *in,
                            const struct meta_txn_begun *txn, const json_t *answer,
                            uint64_t *ret_rows)
{
	enum { TRIES = 20 };
	int rc = SQL_ERR(1213);
	for (int i = 0; rc == SQL_ERR(1213) && i < TRIES && !get_read(q, txn->table); i++) {
		_cleanup_(plan_table_freep) struct plan_table *now =
			get_table(q->cx->server->meta, txn->table);
		rc = now ? commit(q, in, txn, answer, now, ret_rows) : rc;
	}
	return rc;
}

/* Compaction must produce the files that its policy expects, and workers without segments cannot route rows. */
bool sql_query_has_one_writer(const struct sql_query *q)
{
	struct cluster *cluster = q->cx->server->cluster;
	return (q->subset && !q->cx->session) || !data_get_int(q->output, "unload.file_bytes", 1) ||
	       (cluster && !cluster_writes_segments(cluster));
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

/* By the table as it is now, not as it is remembered. */
static int run_external(struct sql_query *q, const struct sql_insert *insert, uint64_t *ret_rows)
{
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	_cleanup_json_ json_t *output = NULL, *answer = NULL;
	if (insert->replace != insert->overwrite || insert->within || insert->partitions)
		return err_set(q->err, SQL_ERR(1235),
		               "An external table supports INSERT INTO and INSERT OVERWRITE "
		               "without a PARTITION clause, outside of transactions");
	int rc = sql_external_visit(q->cx->server, insert->db, insert->table, &x, q->err);
	if (rc < 0)
		return rc;
	const struct lake_name name = sql_external_name(x);
	lake_forget(x->server->lake, lake_id(&name));
	rc = lake_open(x->server->lake, &x->m, &name, &x->table);
	if (rc < 0 || (rc = lake_output(x->table, &output)) < 0)
		return sql_external_result(x, rc);
	json_object_set_new(json_object_get(output, "lake"), "zone", sql_external_zone(q->cx));
	struct insert in = { insert, json_object_get(output, "columns") };
	autofree char *into = meta_shown(xasprintf("%s.%s", insert->db, insert->table));
	mark_values(q->ast, &in);
	q->shape = shape_insert;
	q->shape_arg = &in;
	q->output = output;
	sql_query_watch(q, insert->query, into);
	rc = sql_query_execute(q, insert->query, q->cx->query_id, &answer, NULL);
	q->shape_arg = NULL;
	if (rc == 0)
		rc = sql_external_result(x, lake_append(x->table, output,
		                                        json_object_get(answer, "objects"),
		                                        insert->overwrite));
	*ret_rows = (uint64_t)data_get_int(answer, "rows", 0);
	return sql_query_watched(q, rc);
}

static int run_insert(const struct sql_query_context *cx, const struct sql_insert *insert,
                      uint64_t *ret_rows, struct err *err)
{
	__attribute__((cleanup(sql_query_free))) struct sql_query q = { .cx = cx, .err = err };
	_cleanup_meta_txn_ struct meta_txn_begun txn = { 0 };
	_cleanup_(plan_table_freep) struct plan_table *before = NULL;
	q.newer = insert->loaded ? insert : NULL;
	q.subset = insert->subset;
	q.step = insert->step;
	q.auto_increment = insert->auto_increment && !insert->partial;
	q.momentary = insert->loaded != NULL;
	q.cancelled = insert->cancelled;
	q.cancelled_arg = insert->cancelled_arg;
	int rc = sql_query_normalise(&q, insert->query);
	if (rc == 0)
		rc = sql_query_parse(&q);
	if (rc == 0 && meta_is_external(insert->db))
		return run_external(&q, insert, ret_rows);
	if (rc == 0)
		rc = begin(&q, insert, &txn);
	if (rc < 0)
		return rc;
	if (insert->table_id && (txn.table != insert->table_id || txn.schema != insert->schema))
		rc = redefined(insert, err);
	else if (insert->replace || insert->changes)
		rc = sql_txn_may_change(insert->within, txn.table, insert->partial, err);
	if (rc == 0 && insert->queues)
		rc = sql_conflict_wait(&q, &txn);
	else if (rc == 0 && (insert->partial || insert->loaded))
		rc = meta_write_order_begin(cx->server->meta, txn.txn,
		                            insert->within ? 0 : cx->query_timeout_ms, err);
	if (insert->takes)
		add_op(txn.output);

	if ((insert->replace && !insert->subset) || insert->partitions)
		before = get_table(cx->server->meta, txn.table);
	struct insert in = { insert, txn.columns };
	mark_values(q.ast, &in);
	if (insert->partial)
		json_object_set_new(data_get(q.ast, "from_table.right"), BIND_TRUSTED, json_true());
	q.shape = shape_insert;
	q.shape_arg = &in;
	q.output = txn.output;
	_cleanup_json_ json_t *answer = NULL;
	autofree char *into = xasprintf("%s.%s", insert->db, insert->table);
	sql_query_watch(&q, insert->query, into);
	if (rc == 0)
		rc = sql_query_execute(&q, insert->query, txn.query, &answer, NULL);
	if (rc == 0)
		rc = commit(&q, insert, &txn, answer, before, ret_rows);
	if (rc == SQL_ERR(1213) && insert->overwrite && answer)
		rc = commit_overwrite(&q, insert, &txn, answer, ret_rows);
	rc = sql_query_watched(&q, rc);
	if (rc < 0 && !insert->txn) {
		struct err ignored = ERR_INIT;
		(void)meta_txn_abort(cx->server->meta, txn.txn, err->msg, &ignored);
	}
	return rc;
}

int sql_query_insert(const struct sql_query_context *cx, const struct sql_insert *insert,
                     uint64_t *ret_rows, struct err *err)
{
	int rc = run_insert(cx, insert, ret_rows, err);
	if (!sql_query_overflows(cx, rc, err))
		return rc;
	char id[SQL_QUERY_ID];
	const struct sql_query_context wraps = sql_query_wrapping(cx, id);
	return run_insert(&wraps, insert, ret_rows, err);
}
