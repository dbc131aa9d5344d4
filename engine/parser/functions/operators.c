/* Operators, and the calls that the parser makes of other syntax. types_reckon() gives the types of binary arithmetic. */
#include "engine/parser/functions/definition.h"

const struct plan_definition plan_operator_functions[] = {
	{ .signature = "+(NUMBER, ANY?) -> FIRST_TYPE", .flags = PLAN_FN_NUMERIC },
	{ .signature = "-(NUMBER, ANY?) -> FIRST_TYPE", .flags = PLAN_FN_NUMERIC },
	{ .signature = "*(NUMBER, NUMBER) -> NUMBER", .flags = PLAN_FN_NUMERIC },
	{ .signature = "/(NUMBER, NUMBER) -> NUMBER", .flags = PLAN_FN_NUMERIC },
	{ .signature = "%(NUMBER, NUMBER) -> NUMBER", .flags = PLAN_FN_NUMERIC },
	{ .signature = "//(NUMBER, NUMBER) -> NUMBER",
	  .rewrite = PLAN_RW_INT_DIVIDE,
	  .flags = PLAN_FN_NUMERIC },
	{ .signature = "&(ANY, ANY) -> ANY_INT" },
	{ .signature = "|(ANY, ANY) -> ANY_INT" },
	{ .signature = "<<(ANY, ANY) -> ANY_INT" },
	{ .signature = ">>(ANY, ANY) -> ANY_INT" },
	{ .signature = "^(ANY, ANY) -> ANY_INT", .sql = { "(x, y) -> xor(x, y)" } },
	{ .signature = "~(ANY_INT, ANY?) -> FIRST_TYPE" },
	{ .signature = "||(VARCHAR, VARCHAR) -> VARCHAR" },
	/* LIKE and ILIKE */
	{ .signature = "~~(VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "!~~(VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "~~*(VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "!~~*(VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "like_escape(VARCHAR, VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "not_like_escape(VARCHAR, VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "ilike_escape(VARCHAR, VARCHAR, VARCHAR) -> BOOLEAN" },
	{ .signature = "not_ilike_escape(VARCHAR, VARCHAR, VARCHAR) -> BOOLEAN" },
	/* INTERVAL */
	{ .signature = "to_years(INT) -> INTERVAL" },
	{ .signature = "to_quarters(INT) -> INTERVAL" },
	{ .signature = "to_months(INT) -> INTERVAL" },
	{ .signature = "to_weeks(INT) -> INTERVAL" },
	{ .signature = "to_days(INT) -> INTERVAL" },
	{ .signature = "to_hours(BIGINT) -> INTERVAL" },
	{ .signature = "to_minutes(BIGINT) -> INTERVAL" },
	{ .signature = "to_seconds(DOUBLE) -> INTERVAL" },
	{ .signature = "to_milliseconds(DOUBLE) -> INTERVAL" },
	{ .signature = "to_microseconds(BIGINT) -> INTERVAL" },
	/* count(*), SEPARATOR, [1, 2] and TIMESTAMP() */
	{ .signature = "count_star() -> BIGINT", .flags = PLAN_FN_AGGREGATE },
	{ .signature = "separator(VARCHAR) -> VARCHAR" },
	{ .signature = "list_value(T?...) -> ARRAY<T>", .duck = "list_pack" },
	{ .signature = "to_moment(ANY) -> DATETIME", .sql = { "(x) -> CAST(x AS TIMESTAMP)" } },
	/* In FROM */
	{ .signature = "files(ANY) -> ANY", .flags = PLAN_FN_TABLE },
	{ .signature = "range(ANY, ANY?, ANY?) -> ANY", .flags = PLAN_FN_TABLE },
	{ 0 },
};
