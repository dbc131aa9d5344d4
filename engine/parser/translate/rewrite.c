/* MySQL's and StarRocks' functions as DuckDB's: one small maker per PLAN_RW_… of parser/functions/functions.h. */
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/login.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/translate/allow.h"
#include "engine/parser/translate/macro.h"
#include "engine/parser/dialect/mode.h"
#include "engine/common/sqlerr.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

static json_t *concat(const json_t *call)
{
	json_t *all = ast_new_cast(ast_arg(call, 0), "VARCHAR");
	for (size_t i = 1; i < ast_arg_count(call); i++)
		all = ast_new_operator("||", all, ast_new_cast(ast_arg(call, i), "VARCHAR"));
	return all;
}

/* Of texts, or of arrays: bind/typed_overload.c. Many arguments become a balanced tree. */
static json_t *concat_any(const json_t *call, size_t from, size_t n)
{
	enum { CHAIN_MAX = 16 };
	if (n == 1)
		return ast_new_call1("roost_joined", ast_arg(call, from));
	size_t left = n > CHAIN_MAX ? n / 2 : n - 1;
	return ast_new_operator("||", concat_any(call, from, left),
	                        concat_any(call, from + left, n - left));
}

/* d + INTERVAL…, where d may be text and a plain number counts days. */
static json_t *date_shift(const json_t *call, const char *op)
{
	json_t *d = ast_arg(call, 0), *by = ast_arg(call, 1);
	if (strncmp(ast_str(by, "function_name"), "to_", 3) != 0)
		by = ast_new_call1("to_days", ast_new_cast(by, "INTEGER"));
	return ast_new_call1("roost_moment", ast_new_operator(op, d, by));
}

/* NULL when any argument is: DuckDB's own skips them. Many arguments are sorted instead. */
static json_t *extreme(const json_t *call, const char *name, const char *order)
{
	if (ast_arg_count(call) <= SQL_MACRO_PARAMETERS_MAX)
		return sql_strict_call(name, call);
	json_t *all = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++)
		json_array_append_new(all, ast_arg(call, i));
	json_t *sorted = ast_new_function(
		"list_sort", json_pack("[o,o,o]", ast_new_function("list_value", all),
	                               ast_new_string(order), ast_new_string("NULLS FIRST")));
	return ast_new_call2("list_extract", sorted, ast_new_int(1));
}

enum {
	REPEAT_MAX =
		100 /* nodes of an expression that is written twice: nesting must not multiply */
};

static int count_object(void *n, json_t *node, struct err *err)
{
	(void)node;
	(void)err;
	++*(int *)n;
	return 0;
}

/* Argument i, an integer: `instead` where it compares to 0 like this. */
static int replace_number(json_t *call, size_t i, const char *compare, int64_t instead,
                          struct err *err)
{
	json_t *slot = json_array_get(json_object_get(call, "arguments"), i);
	json_t *e = json_object_get(slot, "expression");
	int64_t value;
	int nodes = 0;
	if (ast_int(e, &value) && value > 0)
		return 0;
	(void)ast_walk(e, count_object, &nodes, NULL);
	if (nodes > REPEAT_MAX)
		return err_set(err, SQL_ERR(1064),
		               "The position or length argument of %s is too complex; compute it "
		               "in a subquery",
		               ast_str(call, "function_name"));
	json_t *test = ast_new_compare(compare, json_deep_copy(e), ast_new_int(0));
	json_object_set_new(slot, "expression",
	                    ast_new_case(test, ast_new_int(instead), json_incref(e)));
	return 0;
}

/* Nothing stands at 0 or before the first character, and a length below 0 is none: DuckDB's own sees that otherwise, and is used
 * where the place is a number above 0. */
static int part_of_text(enum plan_rewrite how, json_t *call, json_t **ret_new, struct err *err)
{
	int64_t from = 0;
	if (how == PLAN_RW_LEFT)
		return replace_number(call, 1, "COMPARE_LESSTHAN", 0, err);
	_cleanup_json_ json_t *at = ast_arg(call, 1);
	bool all = ast_arg_count(call) < 3;
	if (ast_int(at, &from) && from > 0)
		return all ? 0 : replace_number(call, 2, "COMPARE_LESSTHAN", 0, err);
	*ret_new = ast_new_function("roost_substring",
	                            json_pack("[o,O,o]", ast_arg(call, 0), at,
	                                      all ? ast_new_int(INT32_MAX) : ast_arg(call, 2)));
	return 0;
}

/* COUNT(DISTINCT a, b): rows in which none is NULL. */
static void count_many(json_t *call)
{
	json_t *row = json_array(), *all = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		json_array_append_new(row, ast_arg(call, i));
		json_array_append_new(all, ast_new_not_null(json_array_get(row, i)));
	}
	json_t *e = ast_new_case(ast_and(all), ast_new_function("row", row), ast_new_null());
	json_decref(all);
	json_object_set_new(call, "arguments",
	                    json_pack("[{s:s, s:o}]", "name", "", "expression", e));
}

/* current_role(), is_role_in_session('r') */
static json_t *role(const struct sql_allow_context *cx, const json_t *call)
{
	autofree char *roles = cx->roles ? cx->roles(cx->roles_arg) : xstrdup("");
	if (ast_arg_count(call) == 0)
		return ast_new_string(roles);
	json_t *list = ast_new_call2("string_split", ast_new_string(roles), ast_new_string(", "));
	return ast_new_call2("list_contains", list, ast_arg(call, 0));
}

static json_t *session_value(const struct sql_allow_context *cx, enum plan_rewrite how,
                             const json_t *call)
{
	char host[256] = "";
	sql_note_moment(cx);
	if (how == PLAN_RW_ROLE)
		return role(cx, call);
	if (how == PLAN_RW_WAREHOUSE)
		return ast_new_string(cx->warehouse && *cx->warehouse ? cx->warehouse
		                                                      : "default_warehouse");
	if (how == PLAN_RW_HOST)
		return ast_new_string(gethostname(host, sizeof(host) - 1) == 0 ? host : "");
	if (how == PLAN_RW_CONNECTION_ID)
		return ast_new_cast(ast_new_int(cx->connection_id), "BIGINT");
	if (how == PLAN_RW_LAST_INSERT_ID)
		return ast_new_cast(ast_new_int(cx->last_insert_id), "BIGINT");
	if (how == PLAN_RW_VERSION)
		return ast_new_string(cx->version);
	if (how == PLAN_RW_DATABASE)
		return *meta_db_name(cx->db) ? ast_new_string(meta_db_name(cx->db))
		                             : ast_new_cast(ast_new_null(), "VARCHAR");
	autofree char *catalog = str_dup(meta_catalog_name(cx->db));
	if (how == PLAN_RW_CATALOG)
		return ast_new_string(catalog);
	autofree char *user = xasprintf(META_USER, META_USER_ARG(cx->user));
	return ast_new_string(user);
}

static int keep(const struct plan_function *f, json_t *call)
{
	json_object_set_new(call, "function_name", json_string(f->duck ? f->duck : f->name));
	if (f->duck && strchr("%&|", f->duck[0]))
		json_object_set_new(call, "is_operator", json_true());
	return 0;
}

/* All texts are put together; SEPARATOR comes as a call of that name (query/call.c). */
static int group_concat(const struct sql_allow_context *cx, const struct plan_function *f,
                        json_t *call, struct err *err)
{
	bool legacy = cx->modes & SQL_MODE_GROUP_CONCAT_LEGACY;
	json_t *args = json_object_get(call, "arguments");
	size_t n = ast_arg_count(call);
	_cleanup_json_ json_t *last = ast_arg(call, n - 1);
	bool said = strcmp(ast_str(last, "function_name"), "separator") == 0;
	if (said && n == 1)
		return err_set(err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: group_concat requires an "
		               "expression before SEPARATOR.");
	if (legacy && !said && n == 2) /* the second argument is what stands between */
		return keep(f, call);
	json_t *by = said ? ast_arg(last, 0) : ast_new_string(legacy ? ", " : ",");
	if (said)
		json_array_remove(args, n - 1);
	DATA_EACH(order, data_get(call, "order_bys.orders")) {
		int64_t place = 0;
		if (!ast_int(json_object_get(order, "expression"), &place))
			continue;
		if (place < 1 || (uint64_t)place > ast_arg_count(call)) {
			json_decref(by);
			return err_set(err, SQL_ERR(1064),
			               "ORDER BY position %lld is not in group_concat output list.",
			               (long long)place);
		}
		json_object_set_new(order, "expression",
		                    json_deep_copy(ast_argument(call, (size_t)place - 1)));
	}
	json_t *all = ast_arg_count(call) > 1 ? concat(call) : ast_arg(call, 0);
	json_object_set_new(call, "arguments",
	                    json_pack("[{s:s, s:o}, {s:s, s:o}]", "name", "", "expression", all,
	                              "name", "", "expression", by));
	return keep(f, call);
}

/* Whether numbers and other constants stand side by side: they meet as numbers. */
static bool is_mixed(const json_t *call)
{
	size_t texts = 0, numbers = 0;
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		_cleanup_json_ json_t *e = ast_arg(call, i);
		const char *kind = ast_str(json_object_get(e, "literal"), "kind");
		texts += strcmp(kind, "STRING") == 0;
		numbers += strcmp(kind, "INTEGER") == 0 || strcmp(kind, "NUMERIC") == 0;
	}
	return texts && numbers;
}

/* The number of the first argument among the others; 0: it is not there. */
static json_t *field(const json_t *call)
{
	json_t *all = json_array();
	bool mixed = is_mixed(call);
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		json_t *text = ast_new_cast(ast_arg(call, i), "VARCHAR");
		json_array_append_new(all, mixed ? ast_new_call1("roost_real", text) : text);
	}
	json_t *first = json_incref(json_array_get(all, 0));
	json_array_remove(all, 0);
	/* A NULL is no number, and none is found. */
	json_t *found = ast_new_call2("list_position", ast_new_function("list_value", all), first);
	return ast_new_coalesce(ast_new_case(ast_new_not_null(first), found, ast_new_int(0)),
	                        ast_new_int(0));
}

/* Sketches count what is exact here. */
static void count_distinct(json_t *call)
{
	bool sum = strcasecmp(ast_str(call, "function_name"), "multi_distinct_sum") == 0;
	bool all = strcasecmp(ast_str(call, "function_name"), "array_agg_distinct") == 0;
	json_t *args = json_object_get(call, "arguments");
	while (json_array_size(args) > 1)
		json_array_remove(args, json_array_size(args) - 1);
	json_object_set_new(call, "function_name",
	                    json_string(sum   ? "sum"
	                                : all ? "list"
	                                      : "count"));
	json_object_set_new(call, "distinct", json_true());
}

/* The hash so far is the next one's seed. */
static json_t *murmur(const struct plan_function *f, const json_t *call)
{
	enum { SEED = 104729 };
	json_t *hash = ast_new_int(f->duck ? 0 : SEED);
	for (size_t i = 0; i < ast_arg_count(call); i++)
		hash = ast_new_call2(f->duck ? f->duck : "roost_murmur",
		                     ast_new_cast(ast_arg(call, i), "VARCHAR"), hash);
	return hash;
}

/* To md5sum() a NULL is an empty text. */
static json_t *together(const struct plan_function *f, const json_t *call)
{
	json_t *all = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++)
		json_array_append_new(all, ast_arg(call, i));
	_cleanup_json_ json_t *lenient = ast_new_function("concat", all);
	return ast_new_call1(f->duck, strstr(f->name, "md5") ? TAKE_PTR(lenient) : concat(call));
}

/* to_binary(x, 'hex') and from_binary(). */
static int bytes(const struct plan_function *f, const json_t *call, json_t **ret_new,
                 struct err *err)
{
	static const struct {
		const char *form, *to, *from;
	} forms[] = { { "hex", "roost_unhex", "hex" },
		      { "encode64", "roost_bytes64", "to_base64" },
		      { "utf8", "encode", "roost_bytes_text" } };
	_cleanup_json_ json_t *said =
		ast_arg_count(call) > 1 ? ast_arg(call, 1) : ast_new_string("hex");
	const char *form = ast_str(json_object_get(said, "literal"), "text");
	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		if (strcasecmp(form, forms[i].form) != 0)
			continue;
		*ret_new = ast_new_call1(strcmp(f->name, "to_binary") == 0 ? forms[i].to
		                                                           : forms[i].from,
		                         ast_arg(call, 0));
		return 0;
	}
	return err_set(
		err, SQL_ERR(1064),
		"Getting analyzing error. Detail message: %s takes 'hex', 'encode64' or 'utf8' "
		"as its second argument.",
		f->name);
}

/* list_contains() is fast, but finds no NULL. */
static json_t *contains(const json_t *call)
{
	const json_t *item = ast_argument(call, 1);
	const char *sql =
		"(a, x) -> CASE WHEN a IS NOT NULL THEN list_position(a, x) IS NOT NULL END";
	if (ast_is(item, "CONSTANT") && !data_is(item, "literal.kind", "NULL_LITERAL"))
		sql = "(a, x) -> list_contains(a, x)";
	else if (data_is(ast_argument(call, 0), "function_name", "list_pack"))
		sql = "(a, x) -> list_position(a, x) IS NOT NULL";
	return sql_macro(sql, json_pack("[o,o]", ast_arg(call, 0), ast_arg(call, 1)));
}

/* Those that need nothing but their arguments. */
static json_t *rewrite_plain(const struct plan_function *f, json_t *call)
{
	switch (f->rewrite) {
	case PLAN_RW_MACRO:
		return sql_macro_call(f, call);
	case PLAN_RW_TOGETHER:
		return together(f, call);
	case PLAN_RW_CONTAINS:
		return contains(call);
	case PLAN_RW_DAYOFWEEK:
		return ast_new_operator("+", ast_new_call1("dayofweek", ast_arg(call, 0)),
		                        ast_new_int(1));
	case PLAN_RW_WEEKDAY:
		return ast_new_operator("-", ast_new_call1("isodow", ast_arg(call, 0)),
		                        ast_new_int(1));
	case PLAN_RW_CONCAT:
		return concat_any(call, 0, ast_arg_count(call));
	case PLAN_RW_GREATEST:
		return extreme(call, f->name, "DESC");
	case PLAN_RW_LEAST:
		return extreme(call, f->name, "ASC");
	case PLAN_RW_MURMUR:
		return murmur(f, call);
	case PLAN_RW_FIELD:
		return field(call);
	case PLAN_RW_FINITE:
		return ast_new_call1("roost_finite",
		                     json_incref(call)); /* no nan and no infinity */
	default:                                         /* PLAN_RW_TEXT */
		return ast_new_cast(json_incref(call), "VARCHAR");
	}
}

int sql_rewrite(const struct sql_allow_context *cx, const struct plan_function *f, json_t *call,
                json_t **ret_new, struct err *err)
{
	switch (f->rewrite) {
	case PLAN_RW_COUNT:
		if (ast_arg_count(call) > 1)
			count_many(call);
		return keep(f, call);
	case PLAN_RW_INT_DIVIDE: /* whole also for operands that are not */
		*ret_new = ast_new_cast(ast_new_call1("trunc", json_incref(call)), "BIGINT");
		return 0;
	case PLAN_RW_SUBSTRING:
	case PLAN_RW_LEFT: {
		int rc = part_of_text(f->rewrite, call, ret_new, err);
		return rc < 0 || *ret_new ? rc : keep(f, call);
	}
	case PLAN_RW_NONE:
		return keep(f, call);
	case PLAN_RW_DATE_ADD:
	case PLAN_RW_DATE_SUB:
		*ret_new = date_shift(call, f->rewrite == PLAN_RW_DATE_ADD ? "+" : "-");
		return 0;
	case PLAN_RW_TIMESTAMPDIFF:
	case PLAN_RW_TIMESTAMPADD:
	case PLAN_RW_SLICE:
	case PLAN_RW_UNIX_TIMESTAMP:
	case PLAN_RW_FROM_UNIXTIME:
	case PLAN_RW_CONVERT_TZ:
	case PLAN_RW_STR_TO_DATE:
	case PLAN_RW_NOW:
	case PLAN_RW_CLOCK:
	case PLAN_RW_ZONE:
	case PLAN_RW_UTC_NOW:
	case PLAN_RW_TODAY:
		return sql_rewrite_time(cx, f, call, ret_new, err);
	case PLAN_RW_BYTES:
		return bytes(f, call, ret_new, err);
	case PLAN_RW_SET:
		return sql_rewrite_sets(f, call, ret_new, err);
	case PLAN_RW_ITEM:
	case PLAN_RW_PAIRS:
	case PLAN_RW_JSON:
	case PLAN_RW_FIELDS:
	case PLAN_RW_SORT:
	case PLAN_RW_ZIP:
	case PLAN_RW_LAMBDA:
		return sql_rewrite_nested(f, call, ret_new, err);
	case PLAN_RW_GROUP_CONCAT:
		return group_concat(cx, f, call, err);
	case PLAN_RW_DISTINCT_COUNT:
		count_distinct(call);
		return 0;
	case PLAN_RW_DATABASE ... PLAN_RW_ROLE:
		*ret_new = session_value(cx, f->rewrite, call);
		return 0;
	default:
		*ret_new = rewrite_plain(f, call);
		return 0;
	}
}
