#include "engine/parser/translate/body.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "engine/common/sqlerr.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

json_t *sql_concatenated(const json_t *call)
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

/* DuckDB counts a negative length from the end. */
static void clamp_length(const json_t *call, size_t i)
{
	json_t *entry = json_array_get(json_object_get(call, "arguments"), i);
	json_t *e = json_object_get(entry, "expression");
	int64_t value = 0;
	if (!e || (ast_int(e, &value) && value > 0))
		return;
	json_object_set_new(
		entry, "expression",
		sql_weight(e) < SQL_WEIGHT_MAX && !plan_tree_is_volatile(e)
			? ast_new_case(ast_new_compare("COMPARE_LESSTHAN", json_deep_copy(e),
	                                               ast_new_int(0)),
	                               ast_new_int(0), json_incref(e))
			: sql_macro("(n) -> CASE WHEN n < 0 THEN 0 ELSE n END",
	                            json_pack("[O]", e)));
}

/* Nothing stands at 0 or before the first character, so DuckDB's substring() serves only a positive position. */
static json_t *part_of_text(const struct plan_function *f, json_t *call)
{
	int64_t from = 0;
	const bool substring = f->rewrite == PLAN_RW_SUBSTRING;
	if (substring && !(ast_int(ast_argument(call, 1), &from) && from > 0))
		return ast_new_function("roost_substring",
		                        json_pack("[o,o,o]", ast_arg(call, 0), ast_arg(call, 1),
		                                  ast_argument(call, 2) ? ast_arg(call, 2)
		                                                        : ast_new_int(INT32_MAX)));
	clamp_length(call, substring ? 2 : 1);
	return json_incref(call);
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
	return ast_new_call1(f->duck,
	                     strstr(f->name, "md5") ? TAKE_PTR(lenient) : sql_concatenated(call));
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
	else if (data_is(ast_call_value(ast_argument(call, 0)), "function_name", "list_pack"))
		sql = "(a, x) -> list_position(a, x) IS NOT NULL";
	return sql_macro(sql, json_pack("[o,o]", ast_arg(call, 0), ast_arg(call, 1)));
}

#define LOCAL_TIME "roost_from_unixtime(CAST(x AS BIGINT), zone)"

/* Macros by the number of arguments. Their first parameter is the session's zone. */
static const struct {
	const char *name, *macros[3];
} zoned_macros[] = {
	{ "unix_timestamp",
	  { "(zone, t) -> roost_unix_timestamp(CAST(t AS TIMESTAMP), zone)",
	    "(zone, s, format) -> roost_unix_timestamp(roost_str_to_date(s, format), zone)" } },
	{ "from_unixtime",
	  { "(zone, x) -> " LOCAL_TIME, "(zone, x, format) -> roost_format(" LOCAL_TIME ", format)",
	    "(own, x, format, zone) -> roost_format(" LOCAL_TIME ", format)" } },
	{ "from_unixtime_ms",
	  { "(zone, x) -> roost_from_unixtime(roost_natural(CAST(x AS BIGINT)) // 1000, zone)" } },
	{ "hour_from_unixtime", { "(zone, x) -> hour(" LOCAL_TIME ")" } },
	{ "to_datetime",
	  { "(zone, x) -> roost_to_datetime(CAST(x AS BIGINT), 0, zone)",
	    "(zone, x, scale) -> roost_to_datetime(CAST(x AS BIGINT), scale, zone)" } },
};

static json_t *in_zone(const struct plan_function *f, const json_t *call)
{
	size_t at = 0;
	while (strcmp(zoned_macros[at].name, f->name) != 0) {
		at++;
		assert(at < ARRAY_LEN(zoned_macros));
	}
	json_t *arguments = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++)
		json_array_append_new(arguments, ast_arg(call, i));
	return sql_macro(zoned_macros[at].macros[ast_arg_count(call) - 2], arguments);
}

/* A format without hours gives a day. */
static json_t *str_to_date(const json_t *call)
{
	json_t *t = ast_new_call2("roost_str_to_date", ast_arg(call, 0), ast_arg(call, 1));
	const char *text = plan_constant(ast_argument(call, 1), "STRING");
	bool timed = !text || strstr(text, "HH");
	for (const char *p = text; p && *p; p++) {
		if (*p == '%' && p[1])
			timed = timed || strchr("HkhIlisSfprT", *++p);
	}
	return timed ? t : ast_new_cast(t, "DATE");
}

/* DIV gives an integer also for operands that are not. */
static json_t *quotient(json_t *call)
{
	json_object_set_new(call, "is_operator", json_true());
	json_t *cast = ast_new_cast(ast_new_call1("trunc", json_incref(call)), "BIGINT");
	json_object_set_new(cast, SQL_KEEPS_LARGEINT, json_true());
	return cast;
}

static json_t *zipped(json_t *call)
{
	json_object_set_new(call, "function_name", json_string("list_zip"));
	return ast_arg_count(call) <= SQL_MACRO_PARAMETERS_MAX ? sql_strict_call("list_zip", call)
	                                                       : json_incref(call);
}

static json_t *body_of(const struct plan_function *f, json_t *call)
{
	switch (f->rewrite) {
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
	case PLAN_RW_FINITE: /* neither NaN nor infinity */
		return ast_new_call1("roost_finite", json_incref(call));
	case PLAN_RW_TEXT:
		return ast_new_cast(json_incref(call), "VARCHAR");
	case PLAN_RW_INT_DIVIDE:
		return quotient(call);
	case PLAN_RW_SUBSTRING:
	case PLAN_RW_LEFT:
		return part_of_text(f, call);
	case PLAN_RW_ZIP:
		return zipped(call);
	case PLAN_RW_ZONED:
		return in_zone(f, call);
	case PLAN_RW_STR_TO_DATE:
		return str_to_date(call);
	default:
		assert(f->rewrite == PLAN_RW_MACRO);
		return sql_macro_call(f, call);
	}
}

bool sql_has_body(const struct plan_function *f)
{
	const struct plan_definition *d = plan_defined(f)->definition;
	return f->rewrite >= PLAN_RW_MACRO && !d->is_synonym &&
	       !(d->flags & (PLAN_FN_AGGREGATE | PLAN_FN_ITEMS));
}

int sql_body(const struct plan_function *f, json_t *call, json_t **ret, struct err *err)
{
	if (f->rewrite == PLAN_RW_BYTES)
		return bytes(f, call, ret, err);
	*ret = body_of(f, call);
	return 0;
}
