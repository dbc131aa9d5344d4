/* Runs a query that reads only information_schema in the FE's own roost-duck, which needs no worker. It is bound and executed like
 * any other query. */
#include <errno.h>

#include "engine/cluster/nodes/cluster.h"
#include "engine/common/exchange/format.h"
#include "engine/common/exec/exec.h"
#include "engine/common/rpc.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/level.h"
#include "engine/planner/query/kernels.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/result/result.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/scope_priv.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/show/infoschema_input.h"
#include "engine/sql/show/infoschema_history.h"
#include "engine/sql/show/lake_catalog.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

struct select {
	struct sql_session *session;
	VEC(struct sql_rows) rows; /* by the id of a table */
	bool foreign;              /* the query reads something else too */
	bool reflects;             /* is_reflection() */
	json_t *parsed;            /* The binder does not change this copy. */
	struct plan_query *bound;
};

static void select_clear(struct select *q)
{
	for (size_t i = 0; i < q->rows.n; i++)
		sql_rows_free(&q->rows.v[i]);
	vec_free(&q->rows);
	plan_query_free(q->bound);
	json_decref(q->parsed);
}

static int refuse_files(void *arg, const char *text, struct plan_table **ret, struct err *err)
{
	struct select *q = arg;
	(void)ret;
	q->foreign = true;
	return err_set(err, -ENOENT, "%.200s is not in information_schema", text);
}

static int refuse_table(void *arg, const char *db, const char *name, struct plan_table **ret,
                        struct err *err)
{
	(void)db;
	return refuse_files(arg, name, ret, err);
}

static int open_table(void *arg, const char *db, const char *name, struct plan_table **ret,
                      struct err *err)
{
	struct select *q = arg;
	autofree char *known = xstrdup(name);
	if (!sql_infoschema_is(db, &known) && !sql_lake_is_infoschema(q->session, db))
		return refuse_table(arg, db, name, ret, err);
	struct sql_rows *rows = vec_more(&q->rows);
	*rows = (struct sql_rows){ 0 };
	int rc = 0;
	if (q->reflects && strcmp(known, "tables_config") == 0)
		sql_infoschema_declared_config(q->session, rows);
	else
		rc = sql_infoschema_needed_rows(q->session, db, known, q->parsed, rows, err);
	if (rc < 0)
		return rc;
	struct plan_table *t = *ret = xcalloc(1, sizeof(*t));
	*t = (struct plan_table){ .id = (int64_t)q->rows.n - 1,
		                  .db = xstrdup(db),
		                  .name = xstrdup(name),
		                  .columns = xcalloc(rows->n_columns, sizeof(*t->columns)),
		                  .n_columns = rows->n_columns };
	for (size_t i = 0; i < t->n_columns; i++) {
		t->columns[i].name = xstrdup(rows->columns[i].name);
		t->columns[i].type =
			xstrdup(rows->columns[i].type == SQL_TYPE_BIGINT ? "BIGINT" : "VARCHAR");
	}
	return 0;
}

static int count_relations(void *arg, json_t *node, struct err *err)
{
	size_t *n = arg;
	(void)err;
	*n += data_is(node, "type", "BASE_TABLE") || data_is(node, "type", "TABLE_FUNCTION") ||
	      data_is(node, "type", "EXPRESSION_LIST");
	return 0;
}

/* A join can take any time. A worker runs it if there is one, under the limits of a resource group. */
static bool prefers_worker(struct sql_session *s, json_t *node)
{
	size_t relations = 0, n = 0;
	(void)ast_walk(node, count_relations, &relations, NULL);
	if (relations < 2)
		return false;
	autofree struct cluster_node *all = cluster_list(s->server->cluster, 1U << META_BE, &n);
	for (size_t i = 0; i < n; i++)
		if (all[i].alive && !all[i].draining)
			return true;
	return false;
}

static void copy_variable(struct sql_session *s, const char *name, char *to, size_t size)
{
	autofree char *value = NULL;
	if (sql_var_get(s, name, SQL_SCOPE_SESSION, &value, NULL, NULL) == 0)
		(void)snprintf(to, size, "%s", value ? value : "");
}

static int bind_select(struct select *q, struct str sql, json_t *node, struct err *err)
{
	struct sql_session *s = q->session;
	struct sql_query_context cx = { .server = s->server,
		                        .session = s,
		                        .user = s->user,
		                        .connection_id = s->id,
		                        .modes = modes(s) };
	copy_variable(s, "time_zone", cx.zone, sizeof(cx.zone));
	copy_variable(s, "warehouse", cx.warehouse, sizeof(cx.warehouse));
	struct sql_query allowed = { .cx = &cx, .err = err };
	int rc = sql_query_allow(&allowed, s->db, node);
	if (rc < 0)
		return rc;
	if (allowed.is_volatile) /* sleep() would occupy the process that plans queries */
		return SQL_NOT_MINE;
	const bool history = sql_history_is_read(s->db, node);
	if (history && sql_history_is_stored(s))
		return SQL_NOT_MINE;
	if (history && sql_infoschema_rewrite(s, s->db, node, err) < 0)
		return err->code;
	const struct bind_catalog catalog = { .table = open_table,
		                              .arg = q,
		                              .files = refuse_files,
		                              .external = open_table,
		                              .partitions = refuse_table,
		                              .files_arg = q,

		                              .raises = cx.modes & SQL_MODE_ERROR_IF_OVERFLOW };
	autofree char *text = str_dup(sql);
	q->parsed = json_deep_copy(node);
	rc = bind_query(&catalog, s->db, text, json_incref(node), &q->bound, err);
	return q->foreign || (rc == 0 && !q->bound->n_scans && !history) ? SQL_NOT_MINE : rc;
}

/* What exceeds the limits of the FE's executor is left to a worker. */
static int execute(struct select *q, struct buf *result, struct err *err)
{
	_cleanup_json_ json_t *inputs = json_array(), *reply = NULL;
	for (size_t i = 0; i < q->bound->n_scans; i++) {
		const struct plan_scan *scan = &q->bound->scans[i];
		if (json_array_append_new(
			    inputs, sql_infoschema_input(scan, &q->rows.v[scan->table->id])) < 0)
			return SQL_NOT_MINE;
	}
	plan_show_json(q->bound, q->bound->node);
	json_t *request = json_pack(
		"{s:s, s:o, s:O, s:{s:s, s:s, s:i}}", "op", "run", "ast",
		ast_new_statement(plan_lower(q->bound->node, FEATURE_LEVEL_SUPPORTED)), "inputs",
		inputs, "output", "kind", "exchange", "path", "", "inline", SQL_INFOSCHEMA_BYTES);
	int rc = exec_run(q->session->server->parser, request, deadline_in(EXEC_PARSE_MS), NULL,
	                  NULL, &reply, err);
	if (rc == EXEC_FAILED && data_is(reply, "error.code", RPC_E_SQL) &&
	    data_get_int(reply, "error.cause", 0) == RPC_CAUSE_NONE)
		return err_set(err, SQL_ERR(1064), "%s", data_text(reply, "error.message"));
	return rc != 0 || data_base64_decode(str_of(data_text(reply, "data")), result) < 0
	               ? SQL_NOT_MINE
	               : 0;
}

/* The query with which StarRocks' SQLAlchemy dialect reads one table's definition. */
static bool is_reflection(const json_t *node)
{
	return data_is(node, "from_table.table_name", "tables_config") &&
	       ast_is(data_get(node, "select_list.0"), "STAR") &&
	       data_is(node, "where_clause.children.0.left.column_names.0", "table_schema") &&
	       data_is(node, "where_clause.children.1.left.column_names.0", "table_name");
}

int sql_infoschema_select(struct sql_session *s, struct str sql, json_t *node,
                          struct sql_sink *sink, struct err *err)
{
	if (!s->server->parser || prefers_worker(s, node))
		return SQL_NOT_MINE;
	_cleanup_(select_clear) struct select q = { .session = s, .reflects = is_reflection(node) };
	int rc = bind_select(&q, sql, node, err);
	if (rc != 0)
		return rc;
	_cleanup_buf_ struct buf result = BUF_INIT(EXEC_MESSAGE_MAX);
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	rc = execute(&q, &result, err);
	if (rc == 0)
		rc = xchg_reader_open_mem(result.p, result.len, &rows, err);
	if (rc != 0)
		return rc;
	sql_warn_constants(s, q.bound->warnings);
	return sql_result_send(rows, (const char *const *)q.bound->names, q.bound->types,
	                       q.bound->n_names, sink, err);
}
