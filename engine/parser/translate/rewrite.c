/* What a call becomes before binding. A scalar function stays a call. The exceptions are what name resolution or the caches must see:
 * the aggregates inside a function, the parameters of a lambda, keywords as arguments, and constants of the session and the clock.
 * Synonyms get one spelling, so that pruning and view matching treat them alike. */
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/access/login.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/translate/allow.h"
#include "engine/parser/translate/body.h"
#include "engine/parser/translate/macro.h"
#include "engine/parser/translate/template.h"
#include "engine/parser/dialect/mode.h"
#include "engine/common/sqlerr.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

/* d + INTERVAL…, where d may be text and a plain number counts days. */
static json_t *date_shift(const json_t *call, const char *op)
{
	json_t *d = ast_arg(call, 0), *by = ast_arg(call, 1);
	if (strncmp(ast_str(by, "function_name"), "to_", 3) != 0)
		by = ast_new_call1("to_days", ast_new_cast(by, "INTEGER"));
	return ast_new_call1("roost_moment", ast_new_operator(op, d, by));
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
	if (ast_arg_count(call) == 0) {
		autofree char *roles = cx->roles ? cx->roles(cx->roles_arg) : xstrdup("");
		return ast_new_string(roles);
	}
	_cleanup_json_ json_t *all = cx->all_roles ? cx->all_roles(cx->roles_arg) : NULL;
	json_t *names = json_pack("[o]", ast_new_string("public"));
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
		json_array_append_new(names, ast_new_string(json_object_iter_key(at)));
	json_t *list = ast_new_function("list_value", names);
	return ast_new_call2("list_contains", list, ast_arg(call, 0));
}

static json_t *session_value(const struct sql_allow_context *cx, enum plan_rewrite how,
                             const json_t *call)
{
	char host[256] = "";
	if (how == PLAN_RW_ROLE) {
		sql_note_read(cx, SQL_READS_ROLES);
		return role(cx, call);
	}
	sql_note_read(cx, how == PLAN_RW_USER ? SQL_READS_USER : SQL_READS_OTHER);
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
	json_t *all = ast_arg_count(call) > 1 ? sql_concatenated(call) : ast_arg(call, 0);
	json_object_set_new(call, "arguments",
	                    json_pack("[{s:s, s:o}, {s:s, s:o}]", "name", "", "expression", all,
	                              "name", "", "expression", by));
	return keep(f, call);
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

int sql_rewrite(const struct sql_allow_context *cx, const struct plan_function *f, json_t *call,
                json_t **ret_new, struct err *err)
{
	switch (f->rewrite) {
	case PLAN_RW_COUNT:
		if (ast_arg_count(call) > 1)
			count_many(call);
		return keep(f, call);
	case PLAN_RW_NONE:
		return keep(f, call);
	case PLAN_RW_DATE_ADD:
	case PLAN_RW_DATE_SUB:
		*ret_new = date_shift(call, f->rewrite == PLAN_RW_DATE_ADD ? "+" : "-");
		return 0;
	case PLAN_RW_TIMESTAMPDIFF:
	case PLAN_RW_TIMESTAMPADD:
	case PLAN_RW_SLICE:
	case PLAN_RW_ZONED:
	case PLAN_RW_NOW:
	case PLAN_RW_CLOCK:
	case PLAN_RW_ZONE:
	case PLAN_RW_TODAY:
		return sql_rewrite_time(cx, f, call, ret_new, err);
	case PLAN_RW_TEMPLATE:
		return sql_rewrite_template(f, call, ret_new, err);
	case PLAN_RW_SET:
		return sql_rewrite_sets(f, call, ret_new, err);
	case PLAN_RW_ITEM:
	case PLAN_RW_PAIRS:
	case PLAN_RW_JSON:
	case PLAN_RW_FIELDS:
	case PLAN_RW_SORT:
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
		*ret_new = sql_has_body(f) ? ast_new_defined_call(plan_defined(f)->canonical, call)
		                           : sql_macro_call(f, call);
		return 0;
	}
}
