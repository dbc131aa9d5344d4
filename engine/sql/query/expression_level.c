#include "engine/sql/query/expression_level.h"

#include "engine/catalog/state/level.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/dialect/zone.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/mem.h"

#define PREFIX "roost_"
#define DIVIDE "divide_" /* followed by a scale */

/* The executor's functions in the released levels. Any other is new, so these lists never change. */
static const char SINCE_11[] =
	"aes_decrypt aes_encrypt at_least boolean bytes64 compare conv crc32 divide_ "
	"double_text find_in_set finite float_text format format_bytes funnel hll_code "
	"hll_count inet_aton initcap joda json json_exists json_fields json_keys json_length "
	"json_number json_query json_string json_text json_whole large locate locate_nth lpad "
	"make_day md5_number minus minus_large moment murmur natural next_day ngrams "
	"number_time parse_time percentile_place plus plus_large point previous_day real rest "
	"rest_large rpad seconds_text sessions sha2 shift_left shift_logical slice sphere "
	"split_part substring substring_index time time_between time_seconds time_text times "
	"times_large unbase64 unhex units url_parameter url_part week weighted whole xx3 "
	"xx3_large xx3_seeded yearweek ";
static const char SINCE_12[] =
	"bytes_text decimal_compute decimal_pack decimal_round decimal_sum decimal_unpack "
	"first_byte json_key like_pattern thousands ";
static const char SINCE_13[] =
	"and_first array_to_bitmap base64_to_bitmap bitmap_and bitmap_andnot bitmap_contains "
	"bitmap_count bitmap_from_array bitmap_from_binary bitmap_from_string bitmap_has_any "
	"bitmap_intersect bitmap_max bitmap_min bitmap_or bitmap_parts bitmap_remove "
	"bitmap_subset_in_range bitmap_subset_limit bitmap_to_array bitmap_to_binary "
	"bitmap_to_string bitmap_union bitmap_xor count_loss date_diff decrypt "
	"encode_sort_key encrypt funnel_steps hll_cardinality hll_checked hll_deserialize "
	"hll_from_array hll_hash hll_serialize hll_to_array hll_union is_rounded "
	"json_or_string mann_whitney_u_test map_text nested_json or_each "
	"percentile_approx_raw percentile_from_array percentile_hash percentile_to_array "
	"percentile_union shape sketch sketch_count sketch_import sketch_merge st_contains "
	"sub_bitmap to_bitmap to_tera_timestamp ";
static const char SINCE_14[] =
	"any_is bigint decimal_cum_sum double_cum_sum filter_range from_unix json_build json_quote "
	"json_unquote ltrim replace rtrim test_range to_unix trim ";
static const char SINCE_15[] =
	"comoment convert_tz cosine_similarity digest digest_merge duration exact_add exact_ceil "
	"exact_divide exact_fit exact_floor exact_key exact_multiply exact_quotient "
	"exact_remainder exact_round exact_subtract exact_truncate from_unixtime hll_counted "
	"hll_counted_integers hll_of hll_of_integers invalid l2_distance percentile_of shift_zone "
	"str_to_date time_format time_to_sec to_datetime unix_timestamp ";
static const char SINCE_16[] = "decimal_sum_keys duration_micros duration_text ";

_Static_assert((int)FEATURE_LEVEL_SUPPORTED == (int)META_LEVEL_21, "list the functions of 21");

/* DuckDB's spelling of a time zone. */
#define ZONE(z)                                           \
	"regexp_replace(regexp_replace(regexp_replace(" z \
	", '^(CST|PRC)$', 'Asia/Shanghai', 'i'), "        \
	"'^(SYSTEM|Z)$', 'UTC', 'i'), '^([+-])', 'GMT\\\\1')"

/* Newer functions that existing SQL now calls, as macros that every earlier release runs. */
static const struct fallback {
	const char *name, *macro;
	bool exact;     /* otherwise it gives the earlier releases' result */
	bool from_zone; /* so it does if its second argument is a zone with repeated or skipped hours */
} FALLBACKS[] = {
	/* DuckDB's datesub accepts more units. */
	{ "roost_date_diff",
	  "(unit, a, b) -> datesub(list_transform([unit], u -> coalesce(CASE WHEN roost_units(u, "
	  "make_timestamp(0), make_timestamp(0)) IS NOT NULL THEN u END, error('date_diff does not "
	  "know the unit ' || u)))[1], a, b)",
	  .exact = true },
	{ "roost_json_or_string",
	  "(x) -> list_transform([x], s -> coalesce(roost_json_text(s), CAST(to_json(s) AS "
	  "VARCHAR)))[1]",
	  .exact = true },
	{ "roost_to_tera_timestamp",
	  "(s, format) -> roost_parse_time(s, "
	  "replace(replace(replace(replace(replace(replace(replace(regexp_replace(format, '[ap]m', "
	  "'%p'), 'hh24', '%H'), 'hh', '%h'), 'mi', '%i'), 'ss', '%s'), 'yyyy', '%Y'), 'mm', "
	  "'%m'), 'dd', '%d'))",
	  .exact = false },
	{ "roost_map_text", "(x) -> x", .exact = false },
	{ "roost_nested_json", "(x) -> x", .exact = false },
	/* array_cum_sum then sums each prefix. */
	{ "roost_decimal_cum_sum", "(a) -> NULL", .exact = true },
	{ "roost_double_cum_sum", "(a) -> NULL", .exact = true },
	{ "roost_any_is",
	  "(a, truth) -> if(list_contains(a, truth), TRUE, CASE WHEN NOT has_null(a) THEN FALSE "
	  "END)",
	  .exact = true },
	{ "roost_from_unixtime",
	  "(x, z) -> timezone(" ZONE("z") ", to_timestamp(253402243199 - "
	                                  "roost_natural(253402243199 - roost_natural(x))))",
	  .exact = true },
	{ "roost_to_datetime",
	  "(x, scale, z) -> roost_moment(timezone(" ZONE(
		  "z") ", timezone('UTC', roost_moment(make_timestamp(TRY_CAST(CAST(x AS HUGEINT) "
	               "* "
	               "[1000000, 1000, 1][list_position([0, 3, 6], scale)] AS BIGINT))))))",
	  .exact = true },
	{ "roost_unix_timestamp",
	  "(t, z) -> roost_at_least(CAST(floor(epoch(timezone(" ZONE("z") ", t))) AS BIGINT), 0)",
	  .exact = true, .from_zone = true },
	{ "roost_convert_tz",
	  "(t, a, b) -> roost_moment(timezone(" ZONE("b") ", timezone(" ZONE("a") ", t)))",
	  .exact = true, .from_zone = true },
	{ "roost_cosine_similarity", "(a, b) -> roost_finite(list_cosine_similarity(a, b))",
	  .exact = false },
	{ "roost_l2_distance", "(a, b) -> pow(list_distance(a, b), 2)", .exact = false },
	{ "roost_duration", "(s) -> roost_seconds_text(roost_time_seconds(s))", .exact = false },
	{ "roost_time_to_sec", "(s) -> roost_time_seconds(s)", .exact = false },
	{ "roost_str_to_date", "(s, format) -> roost_parse_time(s, format)", .exact = false },
	{ "roost_time_format",
	  "(t, format) -> roost_format(coalesce(roost_time('1970-01-01 ' || t), roost_time(t)), "
	  "format)",
	  .exact = false },
};

static bool is_listed(const char *list, const char *name)
{
	for (struct str rest = str_of(list), word; rest.len && str_split(&rest, ' ', &word);)
		if (str_eqs(word, str_starts(str_of(name), DIVIDE) ? DIVIDE : name))
			return true;
	return false;
}

/* name: without its prefix. */
static int level_of(const char *name)
{
	return is_listed(SINCE_11, name)   ? META_LEVEL_11
	       : is_listed(SINCE_12, name) ? META_LEVEL_12
	       : is_listed(SINCE_13, name) ? META_LEVEL_13
	       : is_listed(SINCE_14, name) ? META_LEVEL_14
	       : is_listed(SINCE_15, name) ? META_LEVEL_15
	       : is_listed(SINCE_16, name) ? META_LEVEL_16
	                                   : META_LEVEL_20; /* 17 to 19 added none */
}

struct lowering {
	int level;
	bool exact;
};

static int lower_call(void *arg, json_t *node, struct err *err)
{
	struct lowering *l = arg;
	for (const struct fallback *f = FALLBACKS; f < FALLBACKS + ARRAY_LEN(FALLBACKS); f++) {
		if (strcmp(ast_str(node, "function_name"), f->name) != 0 ||
		    level_of(f->name + strlen(PREFIX)) <= l->level)
			continue;
		const char *zone = plan_constant(ast_argument(node, 1), "STRING");
		l->exact &=
			f->exact && (!f->from_zone || (zone && sql_zone_offset(zone, &(int){ 0 })));
		json_t *arguments = json_array();
		for (size_t i = 0; i < ast_arg_count(node); i++)
			json_array_append_new(arguments, ast_arg(node, i));
		plan_become(node, sql_macro(f->macro, arguments));
		return lower_call(l, node, err);
	}
	return 0;
}

bool sql_expression_lower(json_t *tree, int level)
{
	struct lowering l = { level, true };
	(void)ast_walk(tree, lower_call, &l, NULL);
	return l.exact;
}

/* Joda-Time letters that earlier releases reject. */
static bool has_new_pattern(const json_t *call)
{
	bool joda = strcmp(ast_str(call, "function_name"), "roost_joda") == 0, quoted = false;
	for (const char *c = joda ? plan_constant(ast_argument(call, 0), "STRING") : NULL; c && *c;
	     c++) {
		quoted ^= *c == '\'';
		if (!quoted && strchr("eKk", *c))
			return true;
	}
	return false;
}

static int check_call(void *level, json_t *node, struct err *err)
{
	const char *name = ast_str(node, "function_name");
	if (!str_starts(str_of(name), PREFIX))
		return 0;
	name += strlen(PREFIX);
	int needed = level_of(name);
	if (has_new_pattern(node))
		needed = META_LEVEL_13;
	if (needed <= *(const int *)level)
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "a table cannot store this expression until the cluster has reached feature "
	               "level %d; see SHOW PROC '/feature_level'",
	               needed);
}

int sql_expression_check_level(json_t *tree, int level, struct err *err)
{
	return ast_walk(tree, check_call, &level, err);
}
