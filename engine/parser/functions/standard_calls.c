#include "engine/parser/functions/standard_calls.h"

#include <string.h>

#include "lib/base/mem.h"

static const struct plan_standard_call calls[] = {
	{ "stddev", "stddev_samp", PLAN_STANDARD_ALWAYS },
	{ "variance", "var_samp", PLAN_STANDARD_ALWAYS },
	{ "left", "standard_left", PLAN_STANDARD_UNLESS_POSITIVE },
	{ "right", "standard_right", PLAN_STANDARD_UNLESS_POSITIVE },
	{ "lpad", "standard_lpad", PLAN_STANDARD_UNLESS_POSITIVE },
	{ "rpad", "standard_rpad", PLAN_STANDARD_UNLESS_POSITIVE },
	{ "substr", "standard_substr", PLAN_STANDARD_UNLESS_POSITIVE },
	{ "substring", "standard_substring", PLAN_STANDARD_UNLESS_POSITIVE },
	{ "regexp_count", "standard_regexp_count", PLAN_STANDARD_ALWAYS },
	{ "regexp_replace", "standard_regexp_replace", PLAN_STANDARD_WITH_OPTIONS },
	{ "date_part", "standard_epoch", PLAN_STANDARD_FOR_EPOCH },
	{ "extract", "standard_epoch", PLAN_STANDARD_FOR_EPOCH },
};

static const struct plan_standard_overload overloads[] = {
	{ "standard_substring", 2, TYPES_VARCHAR, "standard_first_match" },
	{ "standard_epoch", 1, TYPES_TIME, "standard_epoch_of_time" },
};

/* A negative position counts from the end in every mode. */
#define POSITION "roost_at_least(at, if(at = 0, 1, -2147483647))"
#define FROM_POSITION "(s, at) -> roost_substring(s, " POSITION ", 2147483647)"
#define WITH_LENGTH \
	"(s, at, n) -> roost_substring(s, " POSITION ", roost_at_least(n, 0) - if(at = 0, 1, 0))"

const struct plan_definition plan_standard_functions[] = {
	{ .signature = "standard_left(VARCHAR, BIGINT) -> VARCHAR",
	  .sql = { "(s, n) -> left(s, n)" } },
	{ .signature = "standard_right(VARCHAR, BIGINT) -> VARCHAR",
	  .sql = { "(s, n) -> right(s, n)" } },
	{ .signature = "standard_lpad(VARCHAR, BIGINT, VARCHAR = ' ') -> VARCHAR",
	  .sql = { "(s, n, pad) -> roost_lpad(s, roost_at_least(n, 0), pad)" } },
	{ .signature = "standard_rpad(VARCHAR, BIGINT, VARCHAR = ' ') -> VARCHAR",
	  .sql = { "(s, n, pad) -> roost_rpad(s, roost_at_least(n, 0), pad)" } },
	{ .signature = "standard_substr(VARCHAR, BIGINT, BIGINT?) -> VARCHAR",
	  .sql = { FROM_POSITION, WITH_LENGTH } },
	{ .signature = "standard_substring(VARCHAR, ANY, BIGINT?) -> VARCHAR",
	  .sql = { FROM_POSITION, WITH_LENGTH } },
	{ .signature = "standard_first_match(VARCHAR, VARCHAR) -> VARCHAR",
	  .sql = { "(s, pattern) -> regexp_extract_all(s, pattern, if(has_group(pattern, 1), 1, "
	           "0), 's')[1]" } },
	{ .signature = "standard_regexp_count(VARCHAR, VARCHAR) -> BIGINT",
	  .sql = { "(s, pattern) -> len(regexp_extract_all(s, nullif(CAST(pattern AS VARCHAR), "
	           "''), 0, 's'))" } },
	{ .signature = "standard_regexp_replace(VARCHAR, VARCHAR, VARCHAR, VARCHAR) -> VARCHAR",
	  .sql = { "(s, pattern, new, options) -> regexp_replace(s, if(regexp_matches(options, "
	           "'[mn][^sp]*$'), '(?m)', '') || pattern, new, 's' || options)" } },
	{ .signature = "standard_epoch(ANY_DATE) -> DOUBLE",
	  .sql = { "(t) -> date_part('epoch', t)" } },
	{ .signature = "standard_epoch_of_time(TIME) -> DOUBLE",
	  .sql = { "(t) -> roost_time_to_sec(t) + date_part('microsecond', t) / "
	           "if(t < '00:00:00', -1000000, 1000000)" } },
	/* datediff with three arguments, in every mode */
	{ .signature = "standard_datediff(UNIT, DATETIME, DATETIME) -> BIGINT",
	  .rewrite = PLAN_RW_TIMESTAMPDIFF },
	{ 0 },
};

const struct plan_standard_call *plan_standard_call(struct str name)
{
	for (size_t i = 0; i < ARRAY_LEN(calls); i++)
		if (str_caseeqs(name, calls[i].name))
			return &calls[i];
	return NULL;
}

const struct plan_standard_overload *plan_standard_overload(const char *name, size_t arguments)
{
	for (size_t i = 0; i < ARRAY_LEN(overloads); i++)
		if (arguments == overloads[i].arguments && strcmp(name, overloads[i].name) == 0)
			return &overloads[i];
	return NULL;
}
