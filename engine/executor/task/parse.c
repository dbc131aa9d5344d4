#include "engine/executor/task/parse.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/executor/input/input.h"
#include "engine/executor/task/task.h"
#include "engine/executor/types/types.h"
#include "engine/common/exec/exec.h"
#include "engine/common/rpc.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

/* A level of operators is up to three of JSON. Workers read messages of 512 levels (lib/data/json.h), and the planner and
 * the message put some around the tree. */
enum { TREE_DEPTH_MAX = JSON_DEPTH_MAX - 32 };

void duck_parse_mend(char *json)
{
	static const char unset[] = "18446744073709551615";
	const size_t len = sizeof(unset) - 1;
	bool text = false;
	char *to = json;
	for (const char *p = json; *p;) {
		if (text && *p == '\\' && p[1]) {
			*to++ = *p++;
		} else if (*p == '"') {
			text = !text;
		} else if (!text && strncmp(p, unset, len) == 0) {
			*to++ = '0';
			p += len;
			continue;
		}
		*to++ = *p++;
	}
	*to = '\0';
}

static void answer(struct buf *out, const json_t *request, json_t *reply /* stolen */)
{
	json_t *id = json_object_get(request, "id");
	if (id)
		(void)json_object_set(reply, "id", id);
	autofree char *text = json_dumps(reply, JSON_COMPACT);
	json_decref(reply);
	(void)buf_adds(out, text ? text : "{\"ok\":false}");
}

static void refuse(struct buf *out, const json_t *request, const struct err *err, int64_t position)
{
	json_t *reply = duck_refusal(err);
	(void)json_object_set_new(json_object_get(reply, "error"), "position",
	                          json_integer((json_int_t)position));
	answer(out, request, reply);
}

/* DuckDB's {"error":true,"error_message","position"}. */
static void refuse_tree(struct buf *out, const json_t *request, const char *tree)
{
	json_error_t why;
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *j = json_loads(tree, 0, &why);
	const char *message = data_get_str(j, "error_message");
	const char *text = data_get_str(j, "position");
	int64_t position = -1;
	if (!text || str_to_i64(str_of(text), &position) < 0)
		position = -1;
	(void)err_set(&err, -EINVAL, "%s", message ? message : "cannot be parsed");
	refuse(out, request, &err, position);
}

/* How deep the tree nests: one that no reader of JSON takes must not leave this process. */
static bool too_deep(const char *json, int levels)
{
	int depth = 0;
	bool text = false;
	for (const char *p = json; *p; p++) {
		if (text && *p == '\\' && p[1])
			p++;
		else if (*p == '"')
			text = !text;
		else if (!text && (*p == '{' || *p == '['))
			depth++;
		else if (!text && (*p == '}' || *p == ']'))
			depth--;
		if (depth > levels)
			return true;
	}
	return false;
}

static const char failed[] = "{\"error\":true";

static int serialize(struct duck_session *s, const json_t *request, struct buf *out,
                     struct err *err)
{
	const char *sql = data_get_str(request, "sql");
	if (!sql)
		return err_set(err, -EINVAL, "sql is missing");
	autofree char *tree = NULL;
	int rc = duck_call(s, "SELECT CAST(json_serialize_sql($1) AS VARCHAR)", sql, &tree, err);
	if (rc < 0)
		return rc;
	if (!tree)
		return err_set(err, -EINVAL, "cannot be parsed");
	if (strncmp(tree, failed, sizeof(failed) - 1) == 0) {
		refuse_tree(out, request, tree);
		return 0;
	}
	duck_parse_mend(tree);
	if (too_deep(tree, TREE_DEPTH_MAX))
		return err_set(err, -EINVAL,
		               "expressions are nested too deeply: more than about %d operators "
		               "inside each other",
		               TREE_DEPTH_MAX / 3);
	if (strlen(tree) + 64 > EXEC_MESSAGE_MAX)
		return err_set(err, -EINVAL, "statement is too large");
	(void)buf_addf(out, "{\"id\":%" PRId64 ",\"ok\":true,\"ast\":%s}",
	               data_get_int(request, "id", 0), tree);
	return 0;
}

static int deserialize(struct duck_session *s, const json_t *request, struct buf *out,
                       struct err *err)
{
	struct duck_task t = { .session.duck = s->duck, .session.con = s->con };
	t.session.optimizers = "";
	autofree char *sql = NULL;
	int rc = duck_task_sql(&t, json_object_get(request, "ast"), &sql, err);
	if (rc == 0)
		answer(out, request, json_pack("{s:b, s:s}", "ok", 1, "sql", sql));
	return rc;
}

static int create_table(struct duck_session *s, const json_t *table, struct err *err)
{
	const char *schema = data_get_str(table, "schema"), *name = data_get_str(table, "table");
	if (!name)
		return err_set(err, -EINVAL, "ddl: a table has no name");
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int rc = duck_columns_parse(json_object_get(table, "columns"), &columns, err);
	if (rc < 0)
		return err_wrap(err, "table %s", name);
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	if (schema) {
		(void)buf_adds(&sql, "CREATE SCHEMA IF NOT EXISTS ");
		duck_ident(&sql, schema);
		rc = duck_run(s, buf_cstr(&sql), err);
		buf_reset(&sql);
	}
	(void)buf_adds(&sql, "CREATE TABLE ");
	if (schema) {
		duck_ident(&sql, schema);
		(void)buf_addc(&sql, '.');
	}
	duck_ident(&sql, name);
	for (size_t i = 0; i < columns.n; i++) {
		(void)buf_adds(&sql, i ? ", " : " (");
		duck_ident(&sql, columns.v[i].name);
		(void)buf_addc(&sql, ' ');
		(void)xchg_type_name(&columns.v[i], &sql);
	}
	(void)buf_addc(&sql, ')');
	return rc < 0 ? rc : duck_run(s, buf_cstr(&sql), err);
}

/* The optimiser's passes that a plan for many nodes must do without: those that look at the data, which is not here; those
 * that only make sense in one process; and what 2.0.0 cannot serialise after. */
#define PLAN_WITHOUT                                                                             \
	"compressed_materialization,late_materialization,join_filter_pushdown,row_group_pruner," \
	"statistics_propagation,column_lifetime,build_side_probe_side,in_clause,"                \
	"partial_aggregate_pushdown,partitioned_execution,top_n_window_elimination,"             \
	"empty_result_pullup,grouping_sets,aggregate_reuse,distinct_aggregate_rewrite,"          \
	"unused_columns,cte_inlining,join_order,common_aggregate,window_rewriter"

/* Empty tables stay for the next statement, which often reads the same ones. One thread: the parser's. */
static struct map *plan_tables; /* name -> its columns */

static void text_free(void *text)
{
	free(text);
}

static int drop_table(struct duck_session *s, const char *name, struct err *err)
{
	if (!name || !plan_tables || !map_get(plan_tables, name))
		return 0;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "DROP TABLE ");
	duck_ident(&sql, name);
	(void)map_del(plan_tables, name);
	return duck_run(s, buf_cstr(&sql), err);
}

static int plan_table(struct duck_session *s, const json_t *table, struct err *err)
{
	const char *name = data_get_str(table, "table");
	autofree char *columns = data_json_text(json_object_get(table, "columns"));
	if (!plan_tables)
		plan_tables = map_new(text_free);
	const char *have = name ? map_get(plan_tables, name) : NULL;
	if (have && strcmp(have, columns) == 0)
		return 0;
	int rc = drop_table(s, name, err);
	if (rc == 0)
		rc = create_table(s, table, err);
	if (rc == 0)
		map_put(plan_tables, name, TAKE_PTR(columns));
	return rc;
}

/* Whether JSON readers reject this bare word: Infinity, NaN, or an integer beyond int64. */
static bool is_unreadable(struct str word)
{
	int64_t number;
	size_t sign = word.p[0] == '-';
	if (word.p[sign] == 'I' || word.p[sign] == 'N')
		return true;
	return word.len > 18 && strspn(word.p + sign, "0123456789") == word.len - sign &&
	       str_to_i64(word, &number) < 0;
}

/* Those words become text. */
static void add_readable(struct buf *out, const char *json)
{
	bool text = false;
	const char *from = json;
	for (const char *p = json; *p; p++) {
		if (text && *p == '\\' && p[1]) {
			p++;
		} else if (*p == '"') {
			text = !text;
		} else if (!text &&
		           (*p == '-' || *p == 'I' || *p == 'N' || (*p >= '0' && *p <= '9'))) {
			const struct str word = { p, strcspn(p, ",}] \n") };
			if (is_unreadable(word)) {
				(void)buf_add(out, from, (size_t)(p - from));
				(void)buf_addf(out, "\"%.*s\"", STR_ARG(word));
				from = p + word.len;
			}
			p += word.len - 1;
		}
	}
	(void)buf_adds(out, from);
}

static int plan(struct duck_session *s, const json_t *request, struct buf *out, struct err *err)
{
	autofree char *tree = NULL;
	int rc = 0;
	DATA_EACH(table, json_object_get(request, "ddl"))
		rc = rc < 0 ? rc : plan_table(s, table, err);
	if (rc == 0)
		rc = duck_call(s,
		               "SELECT CAST(json_serialize_plan($1, optimize := true) AS VARCHAR)",
		               data_text(request, "sql"), &tree, err);
	if (rc < 0)
		return rc;
	if (!tree || strncmp(tree, failed, sizeof(failed) - 1) == 0) {
		refuse_tree(out, request, tree ? tree : "{}");
		return 0;
	}
	if (strlen(tree) + 64 > EXEC_MESSAGE_MAX)
		return err_set(err, -EINVAL, "the plan is too large");
	if (too_deep(tree, JSON_DEPTH_MAX - 1))
		return err_set(err, -EINVAL, "the plan is nested too deeply");
	(void)buf_addf(out,
	               "{\"id\":%" PRId64 ",\"ok\":true,\"plan\":", data_get_int(request, "id", 0));
	add_readable(out, tree);
	(void)buf_addc(out, '}');
	return 0;
}

static int count(struct duck_session *s, const json_t *request, struct buf *out, struct err *err)
{
	struct duck_task t = { .session.duck = s->duck };
	const char *sql = data_get_str(request, "sql");
	autofree char *text = NULL;
	size_t i = 0;
	json_t *input = NULL;
	int rc = duck_session_open(s->duck, &t.session, err);
	t.session.optimizers = s->optimizers;
	json_array_foreach(json_object_get(request, "inputs"), i, input) if (rc == 0) rc =
		duck_input(&t, input, err);
	if (rc == 0)
		rc = sql ? duck_value(&t.session, sql, &text, err)
		         : err_set(err, -EINVAL, "sql is missing");
	duck_task_close(&t);
	if (rc == 0)
		answer(out, request, json_pack("{s:b, s:s}", "ok", 1, "text", text ? text : ""));
	return rc;
}

/* A whole task. The sandbox has no folder to write to, so its result must fit in the reply. */
static int run(struct duck_session *s, const json_t *request, struct buf *out, struct err *err)
{
	struct duck_task t = { 0 };
	DATA_EACH(input, json_object_get(request, "inputs")) /* a table would hide the input */
		if (drop_table(s, data_get_str(input, "name"), err) < 0)
			return err->code;
	answer(out, request, duck_task_run(s->duck, &t, request));
	duck_task_close(&t);
	return 0;
}

static int planned_types(struct duck_session *s, const char *sql, json_t **ret, struct err *err)
{
	s->optimizers = ""; /* without some, 2.0.0 cannot prepare a lateral unnest() */
	duckdb_prepared_statement statement = NULL;
	int rc = duck_prepare(s, sql, &statement, err);
	if (rc < 0)
		return rc;
	_cleanup_columns_ struct duck_columns columns = { 0 };
	(void)duck_columns_of(statement, &columns); /* what is not exchanged travels as VARCHAR */
	*ret = json_array();
	for (size_t i = 0; i < columns.n; i++)
		(void)json_array_append_new(*ret, duck_column_json(&columns.v[i]));
	duckdb_destroy_prepare(&statement);
	return 0;
}

/* In a schema of its own, which nobody else plans with. */
static bool is_elsewhere(const json_t *table)
{
	return data_get_str(table, "schema") != NULL;
}

static int types(struct duck_session *s, const json_t *request, struct buf *out, struct err *err)
{
	const char *sql = data_get_str(request, "sql");
	if (!sql)
		return err_set(err, -EINVAL, "sql is missing");
	const json_t *ddl = json_object_get(request, "ddl");
	size_t i = 0;
	json_t *table = NULL, *columns = NULL;
	int rc = 0;
	json_array_foreach((json_t *)(uintptr_t)ddl, i, table) if (rc == 0 && !is_elsewhere(table))
		rc = plan_table(s, table, err);
	if (rc == 0)
		rc = duck_run(s, "BEGIN TRANSACTION", err);
	json_array_foreach((json_t *)(uintptr_t)ddl, i, table) if (rc == 0 && is_elsewhere(table))
		rc = create_table(s, table, err);
	if (rc == 0)
		rc = planned_types(s, sql, &columns, err);
	struct err ignored = ERR_INIT; /* the connection ends anyway */
	(void)duck_run(s, "ROLLBACK", &ignored);
	if (rc == 0)
		answer(out, request, json_pack("{s:b, s:o}", "ok", 1, "columns", columns));
	return rc;
}

void duck_parse(struct duck *d, const json_t *request, struct buf *out)
{
	static const struct {
		const char *op;
		int (*run)(struct duck_session *s, const json_t *request, struct buf *out,
		           struct err *err);
	} ops[] = { { "serialize", serialize },
		    { "deserialize", deserialize },
		    { "plan", plan },
		    { "count", count },
		    { "run", run },
		    { "types", types } };
	const char *op = data_get_str(request, "op");
	struct err err = ERR_INIT;
	int rc = err_set(&err, -EIO,
	                 "op %.32s is not serialize, deserialize, plan, count, run or types",
	                 op ? op : "?");
	for (size_t i = 0; op && i < ARRAY_LEN(ops); i++) {
		if (strcmp(op, ops[i].op) != 0)
			continue;
		struct duck_session s = { 0 };
		rc = duck_session_open(d, &s, &err);
		s.optimizers = PLAN_WITHOUT;
		if (rc == 0)
			rc = ops[i].run(&s, request, out, &err);
		duck_session_close(&s);
	}
	if (rc < 0)
		refuse(out, request, &err, -1);
}
