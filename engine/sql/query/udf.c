#include "engine/sql/query/udf.h"

#include "engine/catalog/state/function.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/background.h"
#include "engine/sql/session/binding.h"
#include "lib/data/json.h"

enum { NESTING_MAX = 16, VALUES_MAX = 1000000, DEPTH_MAX = 600 }; /* the last two: of JSON values */
enum { VALUE_BYTES = 128 }; /* a string of this length counts as a value */

struct expansion {
	struct sql_query *q;
	const char *db;
	int nesting;
	size_t values; /* so far */
};

struct instance {
	struct expansion *x;
	const json_t *parameters;
	json_t *items;     /* the body, and then an argument for each parameter */
	json_t *variables; /* [{name}…] of the body's lambdas */
	uint64_t used;     /* a bit for each parameter that the body mentions */
	uint64_t identity; /* of the function */
};

static void measure(struct expansion *x, json_t *v, int depth)
{
	x->values += depth > DEPTH_MAX ? VALUES_MAX : 1 + json_string_length(v) / VALUE_BYTES;
	if (x->values > VALUES_MAX)
		return;
	DATA_EACH(item, v)
		measure(x, item, depth + 1);
	for (void *at = json_object_iter(v); at; at = json_object_iter_next(v, at))
		measure(x, json_object_iter_value(at), depth + 1);
}

/* From 1; 0: the list lacks the name that the reference starts with. */
static size_t position(const json_t *list, const json_t *reference)
{
	DATA_EACH(one, list)
		if (str_caseeqs(str_of(data_text(one, "name")),
		                data_text(reference, "column_names.0")))
			return one_at + 1;
	return 0;
}

static int note_variable(void *arg, json_t *node, struct err *err)
{
	struct instance *in = arg;
	const char *name = data_get_str(node, "column_names.0");
	if (name && position(in->parameters, node))
		return err_set(err, SQL_ERR(1064),
		               "The lambda variable '%s' has the name of a parameter", name);
	return name ? json_array_append_new(in->variables, json_pack("{s:s}", "name", name)) : 0;
}

static int note_lambda(void *arg, json_t *node, struct err *err)
{
	return ast_is(node, "LAMBDA")
	               ? ast_walk(json_object_get(node, "lhs"), note_variable, arg, err)
	               : 0;
}

/* The argument that is a keyword although it parses as a column: DAY in timestampdiff, or CEIL in time_slice. */
static json_t *keyword_of(const json_t *call)
{
	const struct plan_function *f = plan_function(ast_str(call, "function_name"));
	if (f && (f->rewrite == PLAN_RW_TIMESTAMPDIFF || f->rewrite == PLAN_RW_TIMESTAMPADD))
		return ast_argument(call, 0);
	return f && f->rewrite == PLAN_RW_SLICE ? ast_argument(call, 2) : NULL;
}

/* Lambda variables are renamed, so that they capture no column of an argument. The names are the same in each call of a function,
 * which GROUP BY needs. */
static int substitute(void *arg, json_t *node, struct err *err)
{
	struct instance *in = arg;
	json_t *names = json_object_get(node, "column_names");
	const json_t *keyword = ast_is(node, "FUNCTION") ? keyword_of(node) : NULL;
	/* The user's own dateadd takes a value there. */
	if (keyword && data_is(node, "function_name", "dateadd") &&
	    (!ast_is(keyword, "COLUMN_REF") || position(in->parameters, keyword) ||
	     position(in->variables, keyword)))
		keyword = NULL;
	for (size_t i = 0; keyword && i < ast_arg_count(node); i++)
		if (ast_argument(node, i) != keyword)
			(void)ast_walk(ast_argument(node, i), substitute, in, err);
	if (keyword)
		return AST_SKIP;
	if (!names)
		return 0;
	size_t parameter = position(in->parameters, node), variable = position(in->variables, node);
	if (variable)
		json_array_set_new(
			names, 0,
			json_sprintf("__udf%llx_%zu", (unsigned long long)in->identity, variable));
	if (parameter)
		measure(in->x, json_array_get(in->items, parameter), 0);
	if (!parameter || in->x->values > VALUES_MAX)
		return AST_SKIP;
	in->used |= 1ULL << (parameter - 1);
	json_t *value = json_deep_copy(json_array_get(in->items, parameter));
	for (size_t i = 1; i < json_array_size(names); i++)
		value = ast_new_call2("element_at", value,
		                      ast_new_string(json_string_value(json_array_get(names, i))));
	plan_become(node, value);
	return AST_SKIP;
}

/* Unused arguments stay in a condition that never holds, so that their columns, privileges and aggregates are still checked. */
static void keep_unused(const struct instance *in, json_t *body)
{
	for (size_t i = 0; i < json_array_size(in->parameters); i++) {
		if (in->used >> i & 1)
			continue;
		json_t *never = ast_new_compare("COMPARE_EQUAL",
		                                ast_new_not_null(json_array_get(in->items, i + 1)),
		                                ast_new_null());
		plan_become(body, ast_new_case(never, ast_new_null(), json_copy(body)));
	}
}

static void instance_clear(struct instance *in)
{
	json_decref(in->items);
	json_decref(in->variables);
}

/* The arguments are casts of NULL so far, or NULL for a sketch, which has no cast. */
static int parse(const json_t *function, struct instance *in, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *select = NULL;
	const struct qp_options options = { .modes = sql_mode_stored(
						    (unsigned)data_get_int(function, "mode", 0)),
		                            .stored = in->x != NULL };
	in->parameters = json_object_get(function, "parameters");
	in->variables = json_array();
	(void)buf_addf(&text, "SELECT (%s\n)", data_text(function, "body"));
	DATA_EACH(p, in->parameters) {
		autofree char *type =
			types_declared_sql(data_text(p, "type"), data_text(p, "declared"));
		(void)(types_sketch_named(type) ? buf_adds(&text, ", NULL")
		                                : buf_addf(&text, ", CAST(NULL AS %s)", type));
	}
	if (qp_parse(buf_str(&text), &options, &select, err) < 0)
		return err->code;
	ast_canonical(select);
	in->items = json_incref(json_object_get(select, "select_list"));
	return ast_walk(in->items, note_lambda, in, err);
}

static json_t *find_in(struct meta *m, const char *db, const json_t *call)
{
	autofree char *key = meta_function_key(meta_function_scope(m, db),
	                                       ast_str(call, "function_name"), ast_arg_count(call));
	return meta_definition(m, META_FUNCTION, str_of(key));
}

/* A view or function calls with the privileges that its creator had. */
static int may_call(const struct expansion *x, const char *db, struct err *err)
{
	const struct sql_query_context *cx = x->q->cx;
	if (x->nesting || x->q->in_view)
		return 0;
	_cleanup_(sql_session_freep) struct sql_session *own =
		cx->session ? NULL : sql_background_session(cx->server, str_of(cx->user).p, "");
	return sql_may(own ? own : cx->session, db ? META_ON_FUNCTION : META_ON_GLOBAL_FUNCTION, db,
	               NULL, META_MAY(USAGE), err);
}

static int expand(void *arg, json_t *node, struct err *err);

static int inline_call(struct expansion *x, const json_t *function, const char *db, json_t *call,
                       struct err *err)
{
	static const char *const naming[] = { "query_name", "query_location",
		                              "query_location_length" };
	_cleanup_(instance_clear) struct instance in = { .x = x };
	if (parse(function, &in, err) < 0 ||
	    ast_walk(json_object_get(call, "arguments"), expand, x, err) < 0)
		return err->code;
	json_t *body = json_array_get(in.items, 0);
	const char *caller = x->db;
	x->db = db;
	x->nesting++;
	int rc = ast_walk(body, expand, x, err);
	x->nesting--;
	x->db = caller;
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		json_t *cast = json_array_get(in.items, i + 1);
		(void)(ast_is(cast, "CAST")
		               ? json_object_set_new(cast, "child", ast_arg(call, i))
		               : json_array_set_new(in.items, i + 1, ast_arg(call, i)));
	}
	in.identity = str_hash(str_of(data_text(function, "body")), str_hash(str_of(db), 0));
	(void)ast_walk(body, substitute, &in, err);
	keep_unused(&in, body);
	measure(x, body, 0);
	if (x->values > VALUES_MAX)
		return err_set(
			err, SQL_ERR(1064),
			"The calls of function '%s' expand to an expression that is too large",
			data_text(function, "name"));
	if (ast_is(body, "CONSTANT")) /* in GROUP BY or ORDER BY it would be a position */
		plan_become(body, ast_new_coalesce(json_copy(body), ast_new_null()));
	for (size_t i = 0; i < ARRAY_LEN(naming); i++)
		(void)json_object_set(body, naming[i], json_object_get(call, naming[i]));
	plan_become(call, json_incref(body));
	return AST_SKIP;
}

/* Users may have defined these before they were built in. */
static bool is_reserved(const char *name)
{
	return plan_function(name) && strcasecmp(name, "to_char") != 0 &&
	       strcasecmp(name, "to_timestamp") != 0 && strcasecmp(name, "dateadd") != 0;
}

static int expand(void *arg, json_t *node, struct err *err)
{
	struct expansion *x = arg;
	if (!ast_is(node, "FUNCTION"))
		return 0;
	const char *name = ast_str(node, "function_name"), *qualifier = ast_str(node, "schema");
	if (!*qualifier && is_reserved(name))
		return 0;
	const char *db = *qualifier ? qualifier : x->db;
	_cleanup_json_ json_t *found = find_in(x->q->cx->server->meta, db, node);
	if (!found && *qualifier)
		return err_set(
			err, SQL_ERR(1305),
			"Function '%.200s.%.200s' with this number of parameters does not exist",
			db, name);
	if (!found) {
		db = NULL;
		found = find_in(x->q->cx->server->meta, NULL, node);
	}
	if (!found)
		return 0;
	if (data_get_bool(node, "distinct", false) ||
	    json_is_object(json_object_get(node, "filter")) || data_get(node, "order_bys.orders.0"))
		return err_set(err, SQL_ERR(1064),
		               "Function '%s' takes no DISTINCT, FILTER or ORDER BY", name);
	if (x->nesting == NESTING_MAX)
		return err_set(err, SQL_ERR(1424),
		               "Function '%s' is recursive, or nested more than %d deep", name,
		               NESTING_MAX);
	autofree char *definition = json_dumps(json_object_get(found, "is"), JSON_SORT_KEYS);
	if (sql_binding_other(x->q->cx->binding, "", data_text(found, "name"),
	                      str_hash(str_of(definition), 0), err) < 0)
		return err->code;
	x->q->inlined += str_hash(str_of(definition), 0);
	/* A cached or stored result would outlive the definition and the privilege. */
	sql_depend_on_unknown(x->q, PROFILE_MISS_FUNCTION);
	return may_call(x, db, err) < 0
	               ? err->code
	               : inline_call(x, json_object_get(found, "is"), db, node, err);
}

int sql_udf_expand(struct sql_query *q, const char *db, json_t *tree)
{
	return ast_walk(tree, expand, &(struct expansion){ .q = q, .db = db }, q->err);
}

static int reject_column(void *arg, json_t *node, struct err *err)
{
	const struct instance *in = arg;
	if (ast_is(node, "SUBQUERY"))
		return err_set(err, SQL_ERR(1064), "A function cannot contain subqueries");
	if (!data_get(node, "column_names.1") || position(in->parameters, node) ||
	    position(in->variables, node))
		return 0;
	return err_set(err, SQL_ERR(1054), "Unknown parameter '%s'",
	               data_text(node, "column_names.0"));
}

int sql_udf_check(const struct sql_query_context *cx, const json_t *function, struct err *err)
{
	_cleanup_(instance_clear) struct instance in = { 0 };
	_cleanup_json_ json_t *bound = NULL;
	const char *name = data_text(function, "name");
	if (is_reserved(name))
		return err_set(err, SQL_ERR(1304), "Function '%s' is built in", name);
	if (parse(function, &in, err) < 0 || ast_walk(in.items, reject_column, &in, err) < 0)
		return err->code;
	return sql_expression_of_row(cx, json_object_get(function, "parameters"),
	                             data_text(function, "body"), NULL, &bound, err);
}
