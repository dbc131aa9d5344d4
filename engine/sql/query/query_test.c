/* Allow, bind and plan over trees recorded from DuckDB, and compare with the golden plans in engine/planner/plan/testdata.
 * distributed.txt has the queries of plans.txt spread over all nodes whatever their size.
 * ROOST_WRITE_GOLDEN=1 rewrites both, and writes the plans as JSON into build/ for verify.py. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/planner/bind/bind.h"
#include "engine/common/exec/exec.h"
#include "engine/common/exec/program_test.h"
#include "engine/planner/placement/plan.h"
#include "engine/parser/translate/allow.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/query/parse.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

#define DATA "engine/planner/plan/testdata/"

enum { FILE_MAX = 64 * 1024 * 1024 };

static json_t *load(const char *path)
{
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf text = BUF_INIT(FILE_MAX);
	json_t *j = NULL;
	if (fd_read_file(path, &text, &err) < 0 ||
	    data_json_parse((struct str){ buf_cstr(&text), text.len }, &j, &err) < 0)
		fail_msg("%s: %s", path, err.msg);
	return j;
}

static struct plan_table *table_from(const json_t *t)
{
	struct plan_table *p = xcalloc(1, sizeof(*p));
	const json_t *columns = json_object_get(t, "columns");
	const json_t *tablets = json_object_get(t, "tablets");
	const json_t *objects = json_object_get(t, "objects");
	const json_t *by = json_object_get(t, "distribution");
	*p = (struct plan_table){ .id = data_get_int(t, "id", 0),
		                  .version = data_get_int(t, "version", 0),
		                  .db = xstrdup("d"),
		                  .name = xstrdup(data_get_str(t, "name")),
		                  .storage = tablets ? META_LOCAL : META_BUCKET,
		                  .rows = data_get_int(t, "rows", 0),
		                  .bytes = data_get_int(t, "bytes", 0),
		                  .n_columns = json_array_size(columns),
		                  .n_tablets = json_array_size(tablets),
		                  .n_objects = json_array_size(objects),
		                  .n_distribution = json_array_size(by) };
	p->columns = xcalloc(p->n_columns + 1, sizeof(*p->columns));
	p->tablets = xcalloc(p->n_tablets + 1, sizeof(*p->tablets));
	p->objects = xcalloc(p->n_objects + 1, sizeof(*p->objects));
	p->distribution = xcalloc(p->n_distribution + 1, sizeof(*p->distribution));
	size_t i, k;
	json_t *e, *r;
	json_array_foreach(by, i, e) p->distribution[i] = xstrdup(json_string_value(e));
	json_array_foreach(columns, i, e) p->columns[i] =
		(struct plan_column){ .name = xstrdup(data_get_str(e, "0")),
		                      .type = xstrdup(data_get_str(e, "1")) };
	json_array_foreach(tablets, i, e)
	{
		struct plan_tablet *to = &p->tablets[i];
		to->id = data_get_int(e, "0", 0);
		to->bytes = p->bytes / (int64_t)p->n_tablets;
		vec_push(&to->rowsets, (struct meta_rowset){ .id = "r", .rows = 1, .bytes = 1 });
		json_array_foreach(json_array_get(e, 1), k, r) to->replicas[to->n_replicas++] =
			json_integer_value(r);
	}
	json_array_foreach(objects, i, e) p->objects[i] =
		(struct plan_object){ .key = xstrdup(json_string_value(e)),
		                      .etag = xstrdup("e"),
		                      .bytes = p->bytes / (int64_t)p->n_objects,
		                      .rows = 1 };
	return p;
}

static int find_table(void *arg, const char *db, const char *name, struct plan_table **ret,
                      struct err *err)
{
	size_t i;
	json_t *t;
	json_array_foreach(json_object_get(arg, "tables"), i, t)
	{
		if (strcmp(db, "d") == 0 && strcmp(data_get_str(t, "name"), name) == 0) {
			*ret = table_from(t);
			return 0;
		}
	}
	return err_set(err, SQL_ERR(1146), "Table '%s.%s' doesn't exist", db, name);
}

static size_t nodes_from(const json_t *catalog, struct coord_node *out)
{
	size_t i;
	json_t *n;
	json_array_foreach(json_object_get(catalog, "nodes"), i, n)
	{
		bool be = strcmp(data_get_str(n, "role"), "be") == 0;
		out[i] = (struct coord_node){ .id = data_get_int(n, "id", 0),
			                      .role = be ? META_BE : META_CN };
		snprintf(out[i].rpc, sizeof(out[i].rpc), "%s", data_get_str(n, "rpc"));
	}
	return i;
}

static const struct sql_allow_context allow_cx = { .db = "d",
	                                           .user = "root",
	                                           .version = "8.0.33",
	                                           .connection_id = 7,
	                                           .now_ms = 1700000000000,
	                                           .zone = "UTC" };

/* Column names come from where Roost's own parser locates the select items. */
static void locate_items(const char *sql, json_t *node)
{
	_cleanup_json_ json_t *own = NULL;
	(void)qp_parse(str_of(sql), &(struct qp_options){ 0 }, &own, NULL);
	DATA_EACH(item, json_object_get(own, "select_list")) {
		json_t *recorded = json_array_get(json_object_get(node, "select_list"), item_at);
		json_object_set(recorded, "query_location",
		                json_object_get(item, "query_location"));
		json_object_set(recorded, "query_location_length",
		                json_object_get(item, "query_location_length"));
	}
}

static int bind_text(json_t *catalog, const char *sql, json_t *node, struct plan_query **ret,
                     struct err *err)
{
	struct bind_catalog bc = { .table = find_table, .arg = catalog, .normalizes = true };
	locate_items(sql, node);
	int rc = sql_allow(&allow_cx, node, err);
	return rc < 0 ? rc : bind_query(&bc, "d", sql, json_deep_copy(node), ret, err);
}

static int optimise(void *arg, const json_t *ddl, const json_t *ast, json_t **ret_plan,
                    struct err *err)
{
	return exec_plan(arg, ddl, ast, ret_plan, err);
}

static json_t *plan_case(json_t *catalog, const char *name, const json_t *c, struct exec *parser)
{
	struct err err = ERR_INIT;
	struct coord_node nodes[16];
	_cleanup_(plan_query_freep) struct plan_query *q = NULL;
	_cleanup_(coord_dag_freep) struct coord_dag *dag = NULL;
	struct plan_input in = { .nodes = nodes,
		                 .n_nodes = nodes_from(catalog, nodes),
		                 .s3_json = "{\"bucket\":\"b\"}",
		                 .spread = 1,
		                 .optimise = parser ? optimise : NULL,
		                 .optimise_arg = parser,
		                 .router_bytes = parser ? 1 : 0 };
	if (bind_text(catalog, data_get_str(c, "sql"), json_object_get(c, "node"), &q, &err) < 0 ||
	    plan_make(q, &in, &dag, &err) < 0)
		fail_msg("%s: %s", name, err.msg);
	json_t *names = json_array();
	for (size_t i = 0; i < q->n_names; i++)
		json_array_append_new(names, json_string(q->names[i]));
	json_t *plan = coord_dag_json(dag);
	_cleanup_(coord_dag_freep) struct coord_dag *again = NULL;
	assert_int_equal(plan_make(q, &in, &again, &err), 0);
	_cleanup_json_ json_t *second = coord_dag_json(again);
	if (!json_equal(plan, second))
		fail_msg("%s: planning has changed the bound query", name);
	json_object_set_new(plan, "names", names);
	json_object_set_new(plan, "explain", plan_explain(dag));
	return plan;
}

/* By the name of the case. */
static json_t *plan_cases(bool distributed)
{
	struct err err = ERR_INIT;
	const struct exec_config config = { .mode = EXEC_PARSER };
	_cleanup_(exec_closep) struct exec *parser = NULL;
	if (distributed)
		assert_int_equal(exec_open(&config, &parser, &err), 0);
	_cleanup_json_ json_t *catalog = load(DATA "catalog.json");
	_cleanup_json_ json_t *cases = load(DATA "asts.json");
	json_t *plans = json_object(), *c;
	const char *name;
	json_object_foreach(cases, name, c)
	{
		json_t *plan = plan_case(catalog, name, c, parser);
		json_object_set(plan, "query", json_object_get(c, "sql"));
		json_object_set_new(plans, name, plan);
	}
	return plans;
}

/* " key=value" for each field that is not empty and that the list, with a space around each name, does not omit. */
static void add_fields(struct buf *out, json_t *object, const char *omitted)
{
	const char *key;
	json_t *value;
	json_object_foreach(object, key, value)
	{
		autofree char *word = xasprintf(" %s ", key), *text = data_json_text(value);
		if (!strstr(omitted, word) && strcmp(text, "[]") != 0 && !json_is_false(value))
			(void)buf_addf(out, " %s=%s", key, text);
	}
}

/* An input is described again only where it differs from that of the previous task. */
static void add_inputs(struct buf *out, const json_t *task, json_t *described)
{
	DATA_EACH(input, json_object_get(task, "inputs")) {
		const char *name = data_text(input, "name");
		_cleanup_buf_ struct buf text = BUF_INIT(FILE_MAX);
		DATA_EACH(column, json_object_get(input, "columns"))
			(void)buf_addf(&text, "%s %s %s", column_at ? "," : "",
			               data_text(column, "name"), data_text(column, "type"));
		add_fields(&text, input, " name kind columns objects tablets ");
		if (!data_is(described, name, buf_cstr(&text)))
			(void)buf_addf(out, "    %s:%s\n", name, buf_cstr(&text));
		json_object_set_new(described, name, json_string(buf_cstr(&text)));
	}
}

static void add_task(struct buf *out, json_t *task)
{
	(void)buf_adds(out, "    task");
	add_fields(out, task, " inputs ");
	DATA_EACH(input, json_object_get(task, "inputs")) {
		(void)buf_addf(out, "; %s:", data_text(input, "name"));
		DATA_EACH(object, json_object_get(input, "objects"))
			(void)buf_addf(out, " %s", data_text(object, "key"));
		DATA_EACH(tablet, json_object_get(input, "tablets")) {
			(void)buf_addf(out, " %lld", (long long)data_get_int(tablet, "id", 0));
			add_fields(out, tablet, " id rowsets ");
		}
	}
	(void)buf_adds(out, "\n");
}

/* The stage's row of EXPLAIN, its SQL, and what EXPLAIN does not show. */
static void add_stage(struct buf *out, const json_t *row, json_t *stage)
{
	_cleanup_json_ json_t *described = json_object();
	(void)buf_addf(out, "  Stage %s", json_string_value(json_array_get(row, 0)));
	DATA_EACH(cell, row)
		if (cell_at && json_string_length(cell))
			(void)buf_addf(out, " | %s: %s", plan_explain_columns[cell_at],
			               json_string_value(cell));
	(void)buf_addf(out, "\n    %s\n   ", data_text(stage, "sql"));
	add_fields(out, stage, " name place est_bytes reason sql tasks digest ");
	(void)buf_addc(out, '\n');
	DATA_EACH(task, json_object_get(stage, "tasks")) {
		add_inputs(out, task, described);
		add_task(out, task);
	}
}

static void add_plan(struct buf *out, const char *name, json_t *plan)
{
	(void)buf_addf(out, "%s%s: %s\n ", out->len ? "\n" : "", name, data_text(plan, "query"));
	add_fields(out, plan, " query explain stages ");
	(void)buf_adds(out, "\n");
	DATA_EACH(row, json_object_get(plan, "explain"))
		add_stage(out, row, json_array_get(json_object_get(plan, "stages"), row_at));
}

static void assert_same_lines(const char *path, const char *got, const char *want)
{
	for (int line = 1; *got || *want; line++) {
		size_t n = strcspn(got, "\n"), m = strcspn(want, "\n");
		if (n != m || memcmp(got, want, n) != 0)
			fail_msg("%s:%d:\n%.*s\nwanted:\n%.*s", path, line, (int)n, got, (int)m,
			         want);
		got += n + (got[n] != 0);
		want += m + (want[m] != 0);
	}
}

static void compare(const char *file, bool distributed)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *plans = plan_cases(distributed);
	_cleanup_buf_ struct buf text = BUF_INIT(FILE_MAX), golden = BUF_INIT(FILE_MAX);
	autofree char *path = xasprintf(DATA "%s.txt", file);
	const char *name;
	json_t *plan;
	json_object_foreach(plans, name, plan) add_plan(&text, name, plan);
	if (getenv("ROOST_WRITE_GOLDEN")) {
		autofree char *json = data_json_text(plans),
			      *json_path = xasprintf("build/%s.json", file);
		assert_int_equal(fd_write_file(json_path, json, strlen(json), 0644, &err), 0);
		assert_int_equal(fd_write_file(path, text.p, text.len, 0644, &err), 0);
	}
	assert_int_equal(fd_read_file(path, &golden, &err), 0);
	assert_same_lines(path, buf_cstr(&text), buf_cstr(&golden));
}

static void plans_are_the_golden_ones(void **state)
{
	(void)state;
	compare("plans", false);
}

static void so_are_those_over_many_nodes(void **state)
{
	(void)state;
	compare("distributed", true);
}

/* Whatever is read, and of which version, is in a digest; where it is read is not. */
static void equal_digests_are_equal_work(void **state)
{
	(void)state;
	_cleanup_json_ json_t *plans = plan_cases(true);
	_cleanup_json_ json_t *seen = json_object();
	const char *name;
	json_t *plan, *stage;
	size_t i, equal = 0;
	json_object_foreach(plans, name, plan)
	{
		json_array_foreach(json_object_get(plan, "stages"), i, stage)
		{
			const char *digest = data_get_str(stage, "digest");
			json_t *before = json_object_get(seen, digest);
			if (!before) {
				json_object_set(seen, digest, stage);
				continue;
			}
			equal++;
			assert_true(json_equal(json_object_get(before, "reads"),
			                       json_object_get(stage, "reads")));
			const char *sql = data_get_str(stage, "sql");
			if (sql)
				assert_string_equal(sql, data_get_str(before, "sql"));
		}
	}
	assert_true(equal > 0);
}

/* refused.txt: an errno, words of the message, a statement; walls and names alike. */
static void the_rest_is_refused_by_name(void **state)
{
	(void)state;
	_cleanup_json_ json_t *catalog = load(DATA "catalog.json");
	_cleanup_json_ json_t *cases = load(DATA "refused.json");
	int wrong = 0;
	size_t i;
	json_t *c;
	json_array_foreach(cases, i, c)
	{
		struct err err = ERR_INIT;
		_cleanup_(plan_query_freep) struct plan_query *q = NULL;
		int rc = bind_text(catalog, data_get_str(c, "sql"), json_object_get(c, "node"), &q,
		                   &err);
		int want = SQL_ERR((int)data_get_int(c, "errno", 0));
		if (rc == want && strstr(err.msg, data_get_str(c, "words")))
			continue;
		print_error("%s: %d %s\n", data_get_str(c, "sql"), rc, err.msg);
		wrong++;
	}
	assert_int_equal(wrong, 0);
}

static void no_worker_no_plan(void **state)
{
	(void)state;
	static const struct {
		const char *name;
		size_t from, to; /* of the catalog's nodes */
		int rc;
		const char *words;
	} cases[] = {
		{ "count", 0, 3, 0, "" },    /* BEs alone: it waits for a CN */
		{ "constant", 0, 0, 0, "" }, /* and so does what needs no backend */
		{ "local_large", 0, 0, SQL_ERR(5905), "No alive" },
		{ "local_large", 2, 3, SQL_ERR(1105), "tablet: 231 of d.sales" },
		{ "local_router", 3, 5, SQL_ERR(1105), "tablet: 201 of d.dates" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *catalog = load(DATA "catalog.json");
		_cleanup_json_ json_t *asts = load(DATA "asts.json");
		const json_t *c = json_object_get(asts, cases[i].name);
		struct coord_node nodes[16];
		(void)nodes_from(catalog, nodes);
		struct plan_input in = { .nodes = nodes + cases[i].from,
			                 .n_nodes = cases[i].to - cases[i].from };
		struct err err = ERR_INIT;
		_cleanup_(plan_query_freep) struct plan_query *q = NULL;
		_cleanup_(coord_dag_freep) struct coord_dag *dag = NULL;
		assert_int_equal(bind_text(catalog, data_get_str(c, "sql"),
		                           json_object_get(c, "node"), &q, &err),
		                 0);
		assert_int_equal(plan_make(q, &in, &dag, &err), cases[i].rc);
		if (!strstr(err.msg, cases[i].words))
			fail_msg("%s: %s", cases[i].name, err.msg);
		if (cases[i].rc == 0) {
			assert_true(dag->needs_cn);
			assert_int_equal(dag->slots_cn, 1);
		}
	}
}

/* The only select item of a query of `fact`. */
static json_t *bound_item(const char *expression)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *catalog = load(DATA "catalog.json"), *node = NULL;
	_cleanup_(plan_query_freep) struct plan_query *q = NULL;
	autofree char *sql = xasprintf("SELECT %s FROM fact", expression);
	if (qp_parse(str_of(sql), &(struct qp_options){ 0 }, &node, &err) < 0 ||
	    bind_text(catalog, sql, node, &q, &err) < 0)
		fail_msg("%s: %s", expression, err.msg);
	return json_incref(data_get(q->node, "select_list.0"));
}

static int stop_at_class(void *class, json_t *node, struct err *err)
{
	(void)err;
	return -ast_is(node, class);
}

static void calls_stay_until_they_are_lowered(void **state)
{
	static const char *const cases[][2] = { { "lcase(concat(note, qty))", "lower" },
		                                { "from_unixtime(k DIV 1000)", "from_unixtime" },
		                                { "greatest(price, qty, 0)", "greatest" },
		                                { "price DIV 2", "//" } };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *call = bound_item(cases[i][0]),
				      *lowered = ast_expanded(call);
		assert_string_equal(ast_call_name(call), cases[i][1]);
		assert_int_equal(ast_walk(json_object_get(call, AST_CALL_BODY), stop_at_class,
		                          "COLUMN_REF", NULL),
		                 0);
		assert_int_equal(ast_walk(lowered, stop_at_class, "CALL", NULL), 0);
		assert_int_equal(ast_walk(lowered, stop_at_class, "ARGUMENT", NULL), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(plans_are_the_golden_ones),
		cmocka_unit_test(so_are_those_over_many_nodes),
		cmocka_unit_test(equal_digests_are_equal_work),
		cmocka_unit_test(the_rest_is_refused_by_name),
		cmocka_unit_test(no_worker_no_plan),
		cmocka_unit_test(calls_stay_until_they_are_lowered),
	};
	exec_name_program();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
