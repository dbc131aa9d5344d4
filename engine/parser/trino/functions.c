/* Translates Trino's functions. An unlisted one maps to StarRocks' function of the same name. */
#include "engine/parser/functions/functions.h"
#include "engine/parser/trino/trino_priv.h"

#define MATCHES "duck_list_transform($1, $2)"
#define ANY_IS(truth, then, otherwise)                                     \
	"(CASE WHEN duck_list_contains(" MATCHES ", " truth ") THEN " then \
	" WHEN duck_list_count(" MATCHES ") = cardinality($1) THEN " otherwise " END)"
#define DISTINCT(list) \
	"duck_list_filter(" list ", (_x, _i) -> (duck_list_position(" list ", _x) = _i))"
#define URL(group)                                \
	"duck_regexp_extract($1, "                \
	"'^(?:([^:/?#]+):)?(?://(?:[^/@]*@)?([^/" \
	"?#:]*)(?::([0-9]+))?)?([^?#]*)(?:[?]([^#]*))?(?:#(.*))?', " group ")"
#define OF_JSON(function)                                                                         \
	"duck_" function "(trino_json($1), duck_regexp_replace($2, '\\\\[[\"'']([^]]*)[\"'']]', " \
	"'.\"\\\\1\"', 'g'))"
#define BOTH(list) "duck_list_resize(" list ", greatest(cardinality($1), cardinality($2)))"
#define BUCKET(low, high)                                                                         \
	"(least(greatest(floor(($4) * (CAST($1 AS DOUBLE) - (" low ")) / subtract(" high ", " low \
	")), -1), $4) + 1)"
#define GROUPED(name, args) name "($d" args "$o)$w"
/* In a row, a NULL is not skipped. */
#define BY_TOP(name)                         \
	"duck_list_transform(" GROUPED(name, \
	                               "row($1), $2, $3") ", _r -> duck_struct_extract_at(_r, 1))"
#define IF_FINITE(name) "if(duck_isfinite(" GROUPED(name, "$*") "), " GROUPED(name, "$*") ", NULL)"

static const struct trino_row rows[] = {
	{ "CAST to a whole number", 2, "CAST(trino_if($1, 'fraction', round($1), $1) AS $2)" },
	{ "CAST to a container", 2, "CAST(trino_if($1, 'json', trino_json($1), $1) AS $2)" },
	{ "TRY_CAST to an array", 2,
	  "trino_if($1, 'array', if(duck_list_count($2) = duck_list_count($1), $2, NULL), $2)" },
	{ "CAST to JSON", 1, "trino_if($1, 'json', $1, " TRINO_TO_JSON("$1") ")" },
	{ "try", 1, "TRY($1)" },
	{ "if", 2, "if($1, $2, NULL)" },
	{ "fail", 1, "duck_error" },
	{ "current_user", 0, "split_part(current_user(), '''', 2)" },
	{ "current_catalog", 0, "catalog" },
	{ "current_schema", 0, "database" },
	{ "typeof,bar,json_query,json_exists,json_object,localtime,st_point,st_polygon,st_"
	  "linefromtext,st_geometryfromtext",
	  TRINO_ANY, NULL },

	{ "approx_distinct", TRINO_ANY, GROUPED("approx_count_distinct", "$1") },
	{ "approx_percentile", 2, "duck_approx_quantile" },
	{ "arbitrary", 1, "any_value" },
	{ "avg", 1, "trino_scaled(" GROUPED("avg", "$1") ", $1)" },
	{ "count_if", 1, GROUPED("count", "if($1, 1, NULL)") },
	{ "every", 1, "bool_and" },
	{ "bitwise_and_agg", 1, "bit_and" },
	{ "bitwise_or_agg", 1, "bit_or" },
	{ "geometric_mean", 1, "exp(" GROUPED("avg", "ln($1)") ")" },
	{ "histogram", 1, "duck_histogram" },
	{ "kurtosis", 1, "duck_kurtosis" },
	{ "listagg", 1, GROUPED("string_agg", "$1, ''") },
	{ "listagg", 2, "string_agg" },
	{ "map_agg", 2,
	  "if(" GROUPED("count", "$1") " = 0, NULL, "
	                               "duck_map_from_entries(duck_list_filter(" GROUPED(
					       "array_agg",
					       "row($1, $2)") ", (_e, _i) -> "
	                                                      "(duck_struct_extract_at(_e, 1) "
	                                                      "IS NOT NULL AND "
	                                                      "duck_list_position(" GROUPED(
								      "array_agg",
								      "$1") ", "
	                                                                    "duck_struct_extract_"
	                                                                    "at(_e, 1)) = _i))))" },
	{ "max", 2, "duck_arg_max($1, $1, $2)$w" },
	{ "min", 2, "duck_arg_min($1, $1, $2)$w" },
	{ "max_by", 2, "duck_arg_max_null" },
	{ "min_by", 2, "duck_arg_min_null" },
	{ "max_by", 3, BY_TOP("duck_arg_max") },
	{ "min_by", 3, BY_TOP("duck_arg_min") },
	{ "regr_intercept", 2, IF_FINITE("duck_regr_intercept") },
	{ "regr_slope", 2, IF_FINITE("duck_regr_slope") },
	{ "stddev", 1, "stddev_samp" },
	{ "variance", 1, "var_samp" },

	{ "all_match", 2, ANY_IS("false", "false", "true") },
	{ "any_match", 2, ANY_IS("true", "true", "false") },
	{ "none_match", 2, ANY_IS("true", "false", "true") },
	{ "array_distinct", 1, DISTINCT("$1") },
	{ "array_except", 2,
	  "duck_list_filter(" DISTINCT("$1") ", _x -> (duck_list_position($2, _x) IS NULL))" },
	{ "array_intersect", 2,
	  "duck_list_filter(" DISTINCT("$1") ", _x -> (duck_list_position($2, _x) IS NOT NULL))" },
	{ "array_union", 2, DISTINCT("trino_concat($1, $2)") },
	{ "array_histogram", 1,
	  "coalesce(duck_list_histogram($1), if(($1) IS NULL, NULL, map()))" },
	{ "array_max", 1, TRINO_WITHOUT_NULLS("array_max($1)") },
	{ "array_min", 1, TRINO_WITHOUT_NULLS("array_min($1)") },
	{ "array_sort", 1, "duck_list_sort($1, 'ASC', 'NULLS LAST')" },
	{ "arrays_overlap", 2,
	  "if(arrays_overlap(duck_list_filter($1, _x -> (_x IS NOT NULL)), $2), true, "
	  "if(least(cardinality($1), cardinality($2)) = 0 OR duck_list_count($1) + "
	  "duck_list_count($2) = cardinality($1) + cardinality($2), false, NULL))" },
	{ "contains", 2,
	  "if(duck_list_contains($1, $2), true, " TRINO_WITHOUT_NULLS(
		  "if($2 IS NULL, NULL, duck_list_contains($1, $2))") ")" },
	{ "contains_sequence", 2, "array_contains_seq" },
	{ "element_at,element_at index", 2, "($1)[$2]" },
	{ "filter", 2, "duck_list_filter" },
	{ "flatten", 1, "duck_flatten" },
	{ "ngrams", 2,
	  "duck_list_transform(duck_generate_series(1, greatest(1, cardinality($1) - ($2) + 1)), "
	  "_i -> (array_slice($1, _i, $2)))" },
	{ "reduce", 4, "duck_list_transform([trino_reduce($1, $3, $2)], $4)[1]" },
	{ "repeat", 2, "array_repeat" },
	{ "sequence", 2,
	  "trino_if($1, 'date', CAST(duck_generate_series($1, $2, duck_to_days(if($1 > $2, -1, "
	  "1))) AS ARRAY<DATE>), "
	  "CAST(duck_generate_series($1, $2, if($1 > $2, -1, 1)) AS ARRAY<BIGINT>))" },
	{ "sequence", 3,
	  "trino_if($1, 'date', CAST(duck_generate_series($*) AS ARRAY<DATE>), "
	  "duck_generate_series($*))" },
	{ "slice", 3, "array_slice" },
	{ "transform", 2, "duck_list_transform" },
	{ "trim_array", 2, "duck_list_slice($1, 1, cardinality($1) - ($2))" },
	{ "zip", TRINO_ANY, "duck_list_zip" },
	{ "zip_with", 3, "array_map($3, " BOTH("$1") ", " BOTH("$2") ")" },
	{ "map", 2, "map_from_arrays" },
	{ "map_entries", 1, "duck_map_entries" },

	{ "bit_count", 2,
	  "duck_bit_count(CAST($1 AS LARGEINT) & (bit_shift_left(CAST(1 AS LARGEINT), $2) - 1))" },
	{ "bitwise_and", 2, "bitand" },
	{ "bitwise_not", 1, "bitnot" },
	{ "bitwise_or", 2, "bitor" },
	{ "bitwise_xor", 2, "bitxor" },
	{ "bitwise_left_shift", 2, TRINO_SHIFT },
	{ "bitwise_right_shift_arithmetic", 2,
	  "bit_shift_right(CAST($1 AS BIGINT), least($2, 63))" },
	{ "ceil,ceiling", 1, "trino_like(duck_ceil($1), $1)" },
	{ "floor", 1, "trino_like(duck_floor($1), $1)" },
	{ "from_base", 2, "CAST(conv($1, $2, -10) AS BIGINT)" },
	{ "to_base", 2, "lower(conv($1, -10, -($2)))" },
	{ "is_finite", 1, "duck_isfinite" },
	{ "is_infinite", 1, "duck_isinf" },
	{ "rand,random", 1, "CAST(floor(rand() * ($1)) AS BIGINT)" },
	{ "round", 1, "round($1, 0)" },
	{ "sign", 1, "trino_like(sign($1), $1)" },
	{ "truncate", 1, "truncate($1, 0)" },
	{ "width_bucket", 2, "cardinality(duck_list_filter($2, _b -> (_b <= $1)))" },
	{ "width_bucket", 4,
	  "CAST(if(($2) < ($3), " BUCKET("$2", "$3") ", ($4) + 1 - " BUCKET("$3",
	                                                                    "$2") ") AS BIGINT)" },

	{ "chr", 1, "duck_chr" },
	{ "codepoint", 1, "duck_unicode" },
	{ "concat_ws", 2, "trino_if($2, 'array', array_join($2, $1), concat_ws($1, $2))" },
	{ "format", TRINO_ANY, "duck_printf" },
	{ "from_hex", 1, "duck_unhex" },
	{ "to_hex", 1, "duck_hex" },
	{ "from_utf8", 1, "CAST(duck_decode($1) AS VARCHAR)" },
	{ "to_utf8", 1, "duck_encode" },
	{ "hamming_distance", 2, "duck_hamming" },
	{ "levenshtein_distance", 2, "duck_levenshtein" },
	{ "length", 1, "trino_if($1, 'bytes', duck_octet_length($1), char_length($1))" },
	{ "md5", 1, "duck_unhex(duck_md5($1))" },
	{ "sha1", 1, "duck_unhex(duck_sha1($1))" },
	{ "sha256", 1, "duck_unhex(duck_sha256($1))" },
	{ "sha512", 1, "duck_unhex(sha2(duck_decode($1), 512))" },
	{ "crc32", 1, "crc32(duck_decode($1))" },
	{ "normalize", 1, "duck_nfc_normalize" },
	{ "position", 2, "strpos" },
	{ "replace", 2, "replace($1, $2, '')" },
	{ "split", 2, "CAST(duck_string_split($1, $2) AS ARRAY<VARCHAR>)" },
	{ "split", 3,
	  "if(cardinality(split($1, $2)) <= $3, split($1, $2), "
	  "array_append(duck_list_slice(split($1, $2), 1, ($3) - 1), "
	  "array_join(duck_list_slice(split($1, $2), $3, -1), $2)))" },
	{ "split_part", 3, "CAST(duck_string_split($1, $2)[$3] AS VARCHAR)" },
	{ "split_to_map", 3, "str_to_map" },
	{ "trim", 1, "trim($1, ' \\t\\n\\r')" },
	{ "ltrim", 1, "ltrim($1, ' \\t\\n\\r')" },
	{ "rtrim", 1, "rtrim($1, ' \\t\\n\\r')" },
	{ "regexp_count", 2, "cardinality(duck_regexp_extract_all($1, $2))" },
	{ "regexp_extract", TRINO_ANY, "CAST(duck_regexp_extract_all($*)[1] AS VARCHAR)" },
	{ "regexp_extract_all", TRINO_ANY, "CAST(duck_regexp_extract_all($*) AS ARRAY<VARCHAR>)" },
	{ "regexp_like", 2, "regexp_matches" },
	{ "regexp_position", 2, "if(char_length($1) = 0, -1, regexp_position($1, $2))" },
	/* U+10FFFF is not a character. */
	{ "regexp_split", 2,
	  "split(duck_regexp_replace($1, $2, duck_chr(1114111), 'g'), duck_chr(1114111))" },
	{ "regexp_replace", 2, "regexp_replace($1, $2, '', 'g')" },
	{ "regexp_replace", 3,
	  "regexp_replace($1, $2, duck_regexp_replace(duck_regexp_replace($3, '[$]([0-9])', "
	  "'\\\\\\\\\\\\1', 'g'), '\\\\\\\\([^0-9\\\\\\\\])', '\\\\1', 'g'), 'g')" },
	{ "url_extract_protocol", 1, URL("1") },
	{ "url_extract_host", 1, URL("2") },
	{ "url_extract_port", 1, "CAST(" URL("3") " AS BIGINT)" },
	{ "url_extract_path", 1, "duck_url_decode(" URL("4") ")" },
	{ "url_extract_query", 1, "duck_url_decode(" URL("5") ")" },
	{ "url_extract_fragment", 1, "duck_url_decode(" URL("6") ")" },
	{ "url_decode", 1, "duck_url_decode(replace($1, '+', ' '))" },
	{ "url_encode", 1, "replace(url_encode($1), '%20', '+')" },

	{ "json_array_contains", 2,
	  "if(duck_json_type(trino_json($1)) = 'ARRAY' AND $2 IS NOT NULL, "
	  "duck_list_contains(duck_json_extract(coalesce(trino_json($1), '[]'), '$[*]'), "
	  "duck_to_json($2)), NULL)" },
	{ "json_array_get", 2,
	  "parse_json(nullif(CAST(duck_json_extract(trino_json($1), $2) AS VARCHAR), 'null'))" },
	{ "json_array_length", 1,
	  "if(duck_json_type(trino_json($1)) = 'ARRAY', json_length($1), NULL)" },
	{ "json_extract", 2, "parse_json(CAST(" OF_JSON("json_extract") " AS VARCHAR))" },
	{ "json_extract_scalar", 2,
	  "CAST(duck_json_extract_string(" OF_JSON("json_value") ", '$') AS VARCHAR)" },
	{ "json_format", 1, "CAST(duck_json(trino_json($1)) AS VARCHAR)" },
	{ "json_parse", 1, TRINO_JSON_PARSE("$1") },
	{ "json_size", 2,
	  "CAST(cardinality(" OF_JSON("json_keys") ") + " OF_JSON(
		  "json_array_length") " AS BIGINT)" },

	{ "at_timezone", 2, "convert_tz($1, current_timezone(), $2)" },
	{ "with_timezone", 2, "convert_tz($1, $2, current_timezone())" },
	{ "current_timestamp,localtimestamp", 1, "now()" },
	{ "date_add", 3,
	  "trino_plus($3, trino_interval(duck_multiply(trino_interval(concat('1 ', $1)), $2)))" },
	{ "date_diff", 3,
	  "CAST(duck_datesub($1, CAST($2 AS DATETIME), CAST($3 AS DATETIME)) AS BIGINT)" },
	{ "date_trunc", 2, "trino_like(date_trunc($1, $2), $2)" },
	{ "date_format without %", 2,
	  "if(locate('%', $2) = 0 AND ($1) IS NOT NULL, $2, date_format($1, $2))" },
	{ "date_parse", 2, "CAST(str_to_date($1, $2) AS DATETIME)" },
	{ "format_datetime", 2, "jodatime_format" },
	{ "parse_datetime", 2, "str_to_jodatime" },
	{ "to_date", 2, "to_tera_date" },
	{ "to_timestamp", 2, "to_tera_timestamp" },
	{ "day_of_month", 1, "day" },
	{ "day_of_week,dow", 1, "dayofweek_iso" },
	{ "day_of_year,doy", 1, "dayofyear" },
	{ "week,week_of_year", 1, "week_iso" },
	{ "year_of_week,yow", 1, "duck_isoyear" },
	{ "millisecond", 1, "(duck_millisecond($1) % 1000)" },
	{ "last_day_of_month", 1, "last_day" },
	{ "from_iso8601_date", 1,
	  "CAST(duck_try_strptime($1, ['%Y-%m-%d', '%G-W%V', '%G-W%V-%u', '%Y-%j']) AS DATE)" },
	{ "from_iso8601_timestamp,from_iso8601_timestamp_nanos", 1,
	  "if(regexp_matches($1, 'T.*[-+Z]'), convert_tz(trino_utc($1), 'UTC', "
	  "current_timezone()), trino_utc($1))" },
	{ "from_unixtime", 1,
	  "convert_tz(duck_make_timestamp(CAST(floor(multiply($1, 1000) + 0.5) AS BIGINT) * 1000), "
	  "'UTC', "
	  "current_timezone())" },
	{ "from_unixtime", 2,
	  "convert_tz(duck_make_timestamp(CAST(floor(multiply($1, 1000) + 0.5) AS BIGINT) * 1000), "
	  "'UTC', "
	  "$2)" },
	{ "from_unixtime", 3, NULL },
	{ "from_unixtime_nanos", 1,
	  "convert_tz(duck_make_timestamp(CAST(floor(($1) / 1000.0) AS BIGINT)), 'UTC', "
	  "current_timezone())" },
	{ "to_unixtime", 1, "CAST(epoch(convert_tz($1, current_timezone(), 'UTC')) AS DOUBLE)" },
	{ "parse_duration", 1, "trino_interval" },
	{ "to_milliseconds", 1, "duck_epoch_ms" },
	{ 0 },
};

/* The result is NULL under these conditions: an argument is NULL, or Trino fails. */
static const struct trino_row guards[] = {
	{ "array_except,array_intersect", 2, "($2) IS NULL" },
	{ "array_position,array_remove", 2, "($2) IS NULL" },
	{ "zip", TRINO_ANY, "$n" },
	{ "zip_with", 3, "($1) IS NULL OR ($2) IS NULL" },
	{ "width_bucket", 2, "($1) IS NULL" },
	{ "ngrams", 2, "($2) < 1" },
	{ "trim_array", 2, "($2) NOT BETWEEN 0 AND cardinality($1)" },
	{ "slice", 3, "($2) = 0 OR ($3) < 0" },
	{ "repeat", 2, "($2) < 0" },
	{ "sequence", 3,
	  "trino_if($1, 'number', ($3) = 0 OR sign($3) * sign(CAST($2 AS LARGEINT) - ($1)) < 0, "
	  "false)" },
	{ "split", 3, "($3) < 1" },
	{ "bit_count", 2, "bit_shift_right(CAST($1 AS LARGEINT), ($2) - 1) NOT IN (0, -1)" },
	{ "from_base", 2,
	  "NOT regexp_matches(lower($1), concat('^[-+]?[', "
	  "left('0123456789abcdefghijklmnopqrstuvwxyz', $2), ']+$'))" },
	{ "from_hex", 1, "length($1) % 2 = 1" },
	{ "split", 2, "trino_if($2, 'text', ($2) = '', false)" },
	{ "split_part", 3, "($3) < 1" },
	{ "lpad,rpad", 3, "trino_if($3, 'text', ($3) = '', false)" },
	{ 0 },
};

/* Trino's result of these is NULL only if an argument is. The text gives the value that the error shows, or NULL for no error. */
static const struct trino_row partial_functions[] = {
	{ "from_iso8601_date,from_iso8601_timestamp,from_iso8601_timestamp_nanos,from_iso8601_"
	  "timestamp on its clock,json_parse,from_hex,"
	  "from_base64,url_decode",
	  1, "$1" },
	{ "date_parse,parse_datetime,parse_datetime on its "
	  "clock,to_date,to_timestamp,from_base,bit_count,hamming_distance",
	  2, "if($n, NULL, $1)" },
	{ "mod,ngrams,trim_array,split,at_timezone,with_timezone,from_unixtime,to_base", 2,
	  "if($n, NULL, $2)" },
	{ "sequence,slice,split,lpad,rpad,split_to_map", 3, "if($n, NULL, $3)" },
	{ "repeat", 2, "$2" },
	{ "element_at index", 2,
	  "trino_if($1, 'array', if(($2) = 0 AND ($1) IS NOT NULL, 0, NULL), NULL)" },
	{ "split_part", 3, "if(($3) < 1, $3, NULL)" },
	{ 0 },
};

const struct trino_row *trino_find_row(const struct trino_row *table, const struct trino_call *c)
{
	for (const struct trino_row *r = table; r->names; r++)
		for (struct str rest = str_of(r->names), name; str_split(&rest, ',', &name);)
			if (str_caseeqs(name, c->name) &&
			    (r->n == TRINO_ANY ? c->n || !r->becomes : (size_t)r->n == c->n))
				return r;
	return NULL;
}

/* Appends the text for the placeholder $<which> (see struct trino_row). */
static void add_part(struct buf *b, char which, const struct trino_call *c)
{
	const char *clause = which == 'd'   ? c->distinct
	                     : which == 'o' ? c->order
	                     : which == 'w' ? c->over
	                                    : NULL;
	(void)buf_adds(b, str_of(clause).p);
	for (size_t i = 0; i < c->n; i++) {
		if (which == '*' || (size_t)(which - '1') == i)
			(void)buf_addf(b, "%s%s", i && which == '*' ? ", " : "", c->args[i]);
		else if (which == 't' && i)
			(void)buf_addf(b, "%strino_tagged(%s)", i > 1 ? ", " : "", c->args[i]);
		else if (which == 'n')
			(void)buf_addf(b, "%s(%s) IS NULL", i ? " OR " : "", c->args[i]);
	}
}

static const char *fill(struct trino *p, const char *text, const struct trino_call *c)
{
	TRINO_LIST(b);
	if (!strstr(text, "$w") &&
	    (str_of(c->distinct).len || str_of(c->order).len || str_of(c->over).len))
		return trino_missing(p, c->at, trino_text(p, "%s() as an aggregate", c->name));
	for (; *text; text++) {
		if (*text == '$' && text[1] && strchr("1234*downt", text[1]))
			add_part(&b, *++text, c);
		else
			(void)buf_addc(&b, *text);
	}
	return trino_keep(p, &b);
}

bool trino_is_called(const struct trino_call *c, const char *names)
{
	return trino_is((struct sql_token){ .text = str_of(c->name) }, names);
}

/* Translates json_format() of a cast to JSON. The cast loses a decimal's trailing zeros, so they come from the operand's type, since
 * GROUP BY may hide its value. */
static const char *formatted_cast(struct trino *p, const struct trino_call *c)
{
	const char *operand = p->json.operand;
	const char *json = trino_text(p, TRINO_TO_JSON("%s"), operand);
	return trino_text(
		p, "trino_if(%s, 'decimal', trino_text(trino_scaled(trino_json(%s), %s)), %s)",
		operand, json, operand, trino_listed_function(p, c));
}

static bool may_be_zero(const char *e)
{
	return *e != '\'' && (e[strspn(e, "(-0123456789)")] || !strpbrk(e, "123456789"));
}

/* Translates the calls that a table row cannot express. Returns NULL for any other call. */
static const char *special(struct trino *p, const struct trino_call *c)
{
	const struct str name = str_of(c->name);
	const bool of_maps = str_caseeqs(name, "map_concat");
	if ((of_maps || str_caseeqs(name, "concat")) && c->n) {
		const char *e = c->args[0];
		for (size_t i = 1; i < c->n; i++)
			e = trino_text(p, "trino_%sconcat(%s, %s)", of_maps ? "map_" : "", e,
			               c->args[i]);
		return e;
	}
	if (str_caseeqs(name, "date") && c->n == 1)
		return trino_as_date(p, c->args[0]);
	if (str_caseeqs(name, "to_iso8601") && c->n == 1) {
		trino_translated(p, c->at, c->name);
		return trino_text(p, "replace(%s, ' ', 'T')", trino_as_text(p, c->args[0]));
	}
	/* StarRocks takes yyyy-MM-dd for a format. */
	if (str_caseeqs(name, "date_format") && c->n == 2 && *c->args[1] == '\'' &&
	    !strchr(c->args[1], '%'))
		return trino_text(p, "if((%s) IS NULL, NULL, %s)", c->args[0], c->args[1]);
	if (str_caseeqs(name, "date_format") && c->n == 2 && *c->args[1] != '\'')
		return TRINO_CALL(p, c->at, "date_format without %", c->args[0], c->args[1]);
	if (str_caseeqs(name, "json_format") && c->n == 1 && c->args[0] == p->json.text)
		return formatted_cast(p, c);
	/* Only an index of 0 fails, so other literals need no check. */
	if (str_caseeqs(name, "element_at") && c->n == 2 && may_be_zero(c->args[1]))
		return TRINO_CALL(p, c->at, "element_at index", c->args[0], c->args[1]);
	return trino_regexp(p, c);
}

const char *trino_listed_function(struct trino *p, const struct trino_call *c)
{
	const struct trino_row *r = trino_exact_row(c), *guard = trino_find_row(guards, c);
	r = r ? r : trino_find_row(rows, c);
	const struct plan_function *f = r ? NULL : plan_function(c->name);
	bool syntax = strcasecmp(c->name, "coalesce") == 0 ||
	              strcasecmp(c->name, "grouping") == 0 || strcasecmp(c->name, "count") == 0;
	if (r ? !r->becomes
	      : !syntax && (!f || c->n < f->min_args ||
	                    (c->n > f->max_args && f->max_args < PLAN_FN_MANY)))
		return trino_missing(p, c->at,
		                     trino_text(p, "the function %s of %zu argument%s", c->name,
		                                c->n, c->n == 1 ? "" : "s"));
	if (r)
		trino_translated(p, c->at, c->name);
	const char *text = r ? r->becomes : c->name;
	text = strchr(text, '(') ? text : trino_text(p, GROUPED("%s", "$*"), text);
	text = fill(p, guard ? trino_text(p, "if(%s, NULL, %s)", guard->becomes, text) : text, c);
	const struct trino_row *partial = trino_find_row(partial_functions, c);
	return partial ? trino_checked(p, fill(p, partial->becomes, c), "fails",
	                               trino_text(p, "%s argument", c->name), text)
	               : text;
}

/* Returns the number of fractional digits in Trino's result, or -1 if it is unknown or the result is not a timestamp. */
static int digits_of_result(const struct trino *p, const struct trino_call *c)
{
	if (trino_is_called(c, "current_timestamp localtimestamp now date_parse parse_datetime "
	                       "from_iso8601_timestamp from_unixtime"))
		return c->n == 1 && trino_is_called(c, "current_timestamp localtimestamp now")
		               ? -1
		               : TRINO_USUAL_DIGITS;
	const bool keeps = c->n && trino_is_called(c, "date_add date_trunc") &&
	                   c->args[c->n - 1] == p->timestamp.text;
	/* Trino rounds added milliseconds to fewer digits. */
	return keeps && (p->timestamp.digits >= TRINO_USUAL_DIGITS ||
	                 (*c->args[0] == '\'' && !strcasestr(c->args[0], "milli")))
	               ? p->timestamp.digits
	               : -1;
}

/* NOLINTNEXTLINE(misc-no-recursion): special() calls it once, for a row */
const char *trino_function(struct trino *p, const struct trino_call *c)
{
	const int digits = digits_of_result(p, c);
	const char *text = trino_zoned_call(p, c);
	text = text ? text : special(p, c);
	text = text ? text : trino_listed_function(p, c);
	return digits < 0 ? text : trino_with_digits(p, text, digits);
}
