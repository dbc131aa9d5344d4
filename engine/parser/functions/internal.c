/* Functions that only macros and rewrites call. */
#include "engine/parser/functions/definition.h"

#define GAP_AND_MATCH "skip || '((?s:.*?))(?:' || closed_pattern(pattern) || ')'"

const struct plan_definition plan_internal_functions[] = {
	/* DuckDB's */
	{ .signature = "approx_quantile(DOUBLE, DOUBLE) -> DOUBLE", .flags = PLAN_FN_AGGREGATE },
	{ .signature = "cosh(DOUBLE) -> DOUBLE" },
	{ .signature = "cot(DOUBLE) -> DOUBLE" },
	{ .signature = "date_diff(VARCHAR, ANY_DATE, ANY_DATE) -> BIGINT" },
	{ .signature = "encode(VARCHAR) -> VARBINARY" },
	{ .signature = "flatten(ANY) -> ELEMENT_TYPE" },
	{ .signature = "histogram(ANY) -> ANY", .flags = PLAN_FN_AGGREGATE },
	{ .signature = "isodow(ANY_DATE) -> BIGINT" },
	{ .signature = "last_day(ANY_DATE) -> DATE" },
	{ .signature = "list_bool_and(ANY) -> BOOLEAN" },
	{ .signature = "list_bool_or(ANY) -> BOOLEAN" },
	{ .signature = "list_concat(T...) -> T" },
	{ .signature = "list_count(ANY) -> BIGINT" },
	{ .signature = "list_distinct(ANY) -> FIRST_TYPE" },
	{ .signature = "list_extract(ANY, BIGINT) -> ELEMENT_TYPE" },
	{ .signature = "list_filter(ANY, ANY) -> FIRST_TYPE" },
	{ .signature = "list_has_all(ANY, ANY) -> BOOLEAN" },
	{ .signature = "list_has_any(ANY, ANY) -> BOOLEAN" },
	{ .signature = "list_intersect(ANY, ANY) -> FIRST_TYPE" },
	{ .signature = "list_max(ANY) -> ELEMENT_TYPE" },
	{ .signature = "list_min(ANY) -> ELEMENT_TYPE" },
	{ .signature = "list_position(ANY, ANY) -> BIGINT" },
	{ .signature = "list_resize(ANY...) -> FIRST_TYPE" },
	{ .signature = "list_reverse(ANY) -> FIRST_TYPE" },
	{ .signature = "list_select(ANY, ANY) -> FIRST_TYPE" },
	{ .signature = "list_slice(ANY, ANY, ANY) -> FIRST_TYPE" },
	{ .signature = "list_sort(ANY...) -> FIRST_TYPE" },
	{ .signature = "list_sum(ANY) -> ELEMENT_SUM_TYPE" },
	{ .signature = "list_transform(ANY, ANY) -> ARRAY<T>" },
	{ .signature = "list_value(T...) -> ARRAY<T>" },
	{ .signature = "list_zip(ANY...) -> ANY" },
	{ .signature = "lower(VARCHAR) -> VARCHAR" },
	{ .signature = "make_timestamp(BIGINT) -> DATETIME" },
	{ .signature = "regexp_replace(VARCHAR...) -> VARCHAR" },
	{ .signature = "sinh(DOUBLE) -> DOUBLE" },
	{ .signature = "sleep_ms(BIGINT) -> ANY", .flags = PLAN_FN_VOLATILE },
	{ .signature = "regexp_extract_all(VARCHAR, VARCHAR, INT, VARCHAR?) -> ARRAY<VARCHAR>" },
	{ .signature = "regexp_split_to_array(VARCHAR, VARCHAR, VARCHAR?) -> ARRAY<VARCHAR>" },
	{ .signature = "split_part(VARCHAR, VARCHAR, BIGINT) -> VARCHAR" },
	{ .signature = "timezone(VARCHAR, ANY) -> DATETIME" },
	{ .signature = "to_timestamp(DOUBLE) -> DATETIME" },
	{ .signature = "try_strptime(VARCHAR, VARCHAR) -> DATETIME" },
	{ .signature = "upper(VARCHAR) -> VARCHAR" },

	/* In executor/functions */
	{ .signature = "roost_any_is(ANY, BOOLEAN) -> BOOLEAN" },
	{ .signature = "roost_aes_decrypt(VARBINARY, VARCHAR) -> VARCHAR" },
	{ .signature = "roost_aes_encrypt(VARCHAR, VARCHAR) -> VARBINARY" },
	{ .signature = "roost_at_least(BIGINT, BIGINT) -> BIGINT" },
	{ .signature = "roost_boolean(VARCHAR) -> BOOLEAN" },
	{ .signature = "roost_bytes64(VARCHAR) -> VARBINARY" },
	{ .signature = "roost_bytes_text(VARBINARY) -> VARCHAR" },
	{ .signature = "roost_clock(VARCHAR) -> VARCHAR" },
	{ .signature = "roost_conv(VARCHAR, BIGINT, BIGINT) -> VARCHAR" },
	{ .signature = "roost_count_loss(VARCHAR, BOOLEAN) -> BOOLEAN", .flags = PLAN_FN_VOLATILE },
	{ .signature = "roost_date_diff(VARCHAR, ANY_DATE, ANY_DATE) -> BIGINT" },
	{ .signature = "roost_decimal_compute(ANY...) -> VARCHAR" },
	{ .signature = "roost_decimal_pack(ANY...) -> VARCHAR" },
	{ .signature = "roost_decimal_round(ANY...) -> VARCHAR" },
	{ .signature = "roost_decimal_sum(VARCHAR) -> VARCHAR", .flags = PLAN_FN_AGGREGATE },
	{ .signature = "roost_decimal_unpack(ANY...) -> VARCHAR" },
	{ .signature = "roost_double_text(DOUBLE) -> VARCHAR" },
	{ .signature = "roost_finite(DOUBLE) -> DOUBLE" },
	{ .signature = "roost_float_text(FLOAT) -> VARCHAR" },
	{ .signature = "roost_format_bytes(BIGINT) -> VARCHAR" },
	{ .signature = "roost_joda(VARCHAR) -> VARCHAR" },
	{ .signature = "roost_json(JSON) -> JSON" },
	{ .signature = "roost_json_fields(JSON, VARCHAR) -> VARCHAR" },
	{ .signature = "roost_json_key(JSON) -> VARCHAR" },
	{ .signature = "roost_json_keys(JSON, VARCHAR) -> JSON" },
	{ .signature = "roost_json_length(JSON, VARCHAR) -> BIGINT" },
	{ .signature = "roost_json_number(JSON) -> VARCHAR" },
	{ .signature = "roost_json_or_string(VARCHAR) -> JSON" },
	{ .signature = "roost_json_whole(JSON) -> VARCHAR" },
	{ .signature = "roost_large(DOUBLE) -> LARGEINT" },
	{ .signature = "roost_like_pattern(VARCHAR) -> VARCHAR" },
	{ .signature = "roost_locate(VARCHAR, VARCHAR, BIGINT) -> BIGINT" },
	{ .signature = "roost_locate_nth(VARCHAR, VARCHAR, BIGINT) -> BIGINT" },
	{ .signature = "roost_lpad(VARCHAR, BIGINT, VARCHAR) -> VARCHAR" },
	{ .signature = "roost_make_day(BIGINT, BIGINT) -> DATETIME" },
	{ .signature = "roost_minus(BIGINT, BIGINT) -> BIGINT" },
	{ .signature = "roost_minus_large(LARGEINT, LARGEINT) -> LARGEINT" },
	{ .signature = "roost_moment(DATETIME) -> DATETIME" },
	{ .signature = "roost_murmur(VARCHAR, BIGINT) -> BIGINT" },
	{ .signature = "roost_natural(BIGINT) -> BIGINT" },
	{ .signature = "roost_next_day(ANY_DATE, VARCHAR) -> DATETIME" },
	{ .signature = "roost_ngrams(VARCHAR, VARCHAR, BIGINT, BIGINT) -> DOUBLE" },
	{ .signature = "roost_number_time(BIGINT) -> DATETIME" },
	{ .signature = "roost_parse_time(VARCHAR, VARCHAR) -> DATETIME" },
	{ .signature = "roost_plus(BIGINT, BIGINT) -> BIGINT" },
	{ .signature = "roost_plus_large(LARGEINT, LARGEINT) -> LARGEINT" },
	{ .signature = "roost_previous_day(ANY_DATE, VARCHAR) -> DATETIME" },
	{ .signature = "roost_real(VARCHAR) -> DOUBLE" },
	{ .signature = "roost_rest(BIGINT, BIGINT) -> BIGINT" },
	{ .signature = "roost_rest_large(LARGEINT, LARGEINT) -> LARGEINT" },
	{ .signature = "roost_rpad(VARCHAR, BIGINT, VARCHAR) -> VARCHAR" },
	{ .signature = "roost_seconds_text(BIGINT) -> VARCHAR" },
	{ .signature = "roost_sha2(VARCHAR, BIGINT) -> VARCHAR" },
	{ .signature = "roost_sketch(ANY...) -> ANY", .flags = PLAN_FN_AGGREGATE },
	{ .signature = "roost_sketch_count(ANY) -> BIGINT" },
	{ .signature = "roost_sketch_merge(ANY...) -> ANY", .flags = PLAN_FN_AGGREGATE },
	{ .signature = "roost_slice(ANY_DATE, BIGINT, VARCHAR, VARCHAR) -> DATETIME" },
	{ .signature = "roost_split_part(VARCHAR, VARCHAR, BIGINT) -> VARCHAR" },
	{ .signature = "roost_substring(VARCHAR, BIGINT, BIGINT) -> VARCHAR" },
	{ .signature = "roost_substring_index(VARCHAR, VARCHAR, BIGINT) -> VARCHAR" },
	{ .signature = "roost_thousands(ANY) -> VARCHAR" },
	{ .signature = "roost_time(VARCHAR) -> DATETIME" },
	{ .signature = "roost_time_between(ANY_DATE, ANY_DATE) -> VARCHAR" },
	{ .signature = "roost_time_text(DATETIME) -> VARCHAR" },
	{ .signature = "roost_times(BIGINT, BIGINT) -> BIGINT" },
	{ .signature = "roost_times_large(LARGEINT, LARGEINT) -> LARGEINT" },
	{ .signature = "roost_units(VARCHAR, ANY_DATE, ANY_DATE) -> BIGINT" },
	{ .signature = "roost_url_part(VARCHAR, VARCHAR) -> VARCHAR" },
	{ .signature = "roost_week(ANY_DATE, BIGINT) -> BIGINT" },
	{ .signature = "roost_weighted(DOUBLE, DOUBLE, DOUBLE) -> DOUBLE",
	  .flags = PLAN_FN_AGGREGATE },
	{ .signature = "roost_whole(VARCHAR) -> LARGEINT" },
	{ .signature = "roost_xx3(VARCHAR) -> BIGINT" },
	{ .signature = "roost_xx3_large(VARCHAR) -> LARGEINT" },
	/* With `duck`, this signature takes precedence over that of xx_hash3_64. */
	{ .signature = "roost_xx3_seeded(VARCHAR, BIGINT) -> BIGINT", .duck = "roost_xx3_seeded" },
	{ .signature = "roost_yearweek(ANY_DATE, BIGINT) -> BIGINT" },

	/* Macros */
	{ .signature = "has_null(ARRAY) -> BOOLEAN", .sql = { "(a) -> list_count(a) < len(a)" } },
	{ .signature = "add_null_if(ARRAY, BOOLEAN) -> ARRAY",
	  .sql = { "(a, wanted) -> list_resize(a, len(a) + if(wanted, 1, 0))" } },
	{ .signature = "slices(ARRAY, BIGINT) -> ARRAY",
	  .sql = { "(a, n) -> list_transform(generate_series(1, len(a) - n + 1), i -> "
	           "list_slice(a, i, i + n - 1))" } },
	/* DuckDB rejects a missing group. Here the pattern's own groups never match, and the appended ones always do.
	 * \Q\E closes a quotation that the pattern left open. */
	{ .signature = "has_group(VARCHAR, INT) -> BOOLEAN",
	  .sql = { "(pattern, n) -> regexp_extract_all('x', '(?:' || pattern || '\\\\Q\\\\E){0}' "
	           "|| "
	           "repeat('(', n) || 'x' || repeat(')', n), n)[1] IS NULL" } },
	{ .signature = "all_matches(VARCHAR, VARCHAR, INT) -> ARRAY<VARCHAR>",
	  .sql = { "(s, pattern, n) -> list_transform(regexp_extract_all(s, pattern, if(n = 0 OR "
	           "has_group(pattern, if(n BETWEEN 1 AND length(pattern), n, 0)), n, -1), 's'), m "
	           "-> coalesce(m, ''))" } },
	/* Ends an open \Q, which would quote whatever follows the pattern. */
	{ .signature = "closed_pattern(VARCHAR) -> VARCHAR",
	  .sql = { "(p) -> p || if(regexp_matches(regexp_replace(p, "
	           "'(?s)\\\\x5c(?:Q.*?\\\\x5cE|[^Q])', '', 'g'), '\\\\x5cQ'), '\\\\E', "
	           "'\\\\Q\\\\E')" } },
	/* DuckDB reports no positions, so each span is a match with the gap before it. `skip` may consume a first character,
	 * which is only context for ^ and \b. */
	{ .signature = "match_position(VARCHAR, VARCHAR, VARCHAR, INT) -> BIGINT",
	  .sql = { "(s, pattern, skip, n) -> nth_gap_end(regexp_extract_all(s, " GAP_AND_MATCH
	           ", 0), regexp_extract_all(s, " GAP_AND_MATCH ", 1), n)" } },
	/* An empty match after a gap is found twice, and the search skips a character after an empty span. */
	{ .signature = "nth_gap_end(ARRAY<VARCHAR>, ARRAY<VARCHAR>, INT) -> BIGINT",
	  .sql = { "(spans, gaps, n) -> list_transform([list_filter(generate_series(1, "
	           "len(spans)), i -> gaps[i] IS NOT NULL AND NOT coalesce(spans[i] = '' AND "
	           "nullif(spans[i - 1], '') = gaps[i - 1], FALSE))[n]], k -> length(gaps[k]) + "
	           "CAST(list_sum(list_transform(list_slice(spans, 1, k), (m, j) -> if(j = k OR m "
	           "= '', 1, length(m)))) AS BIGINT))[1]" } },
	/* NULL comes first. DuckDB's list_grade_up() is not stable. */
	{ .signature = "sorted_positions(ARRAY) -> ARRAY<BIGINT>",
	  .sql = { "(a) -> list_transform(list_sort(list_transform(a, (x, i) -> row(x IS NOT NULL, "
	           "x, i))), r -> struct_extract(r, 3))" } },
	{ .signature = "run_starts(ARRAY, ARRAY<BIGINT>) -> ARRAY<BIGINT>",
	  .sql = { "(a, positions) -> list_filter(positions, (p, i) -> i = 1 OR a[p] IS DISTINCT "
	           "FROM a[positions[i - 1]])" } },
	{ .signature = "distinct_by_sort(ARRAY) -> ARRAY",
	  .sql = { "(a) -> list_select(a, list_sort(run_starts(a, sorted_positions(a))))" } },
	{ .signature = "distinct_by_search(ARRAY) -> ARRAY",
	  .sql = { "(a) -> list_filter(a, (x, i) -> list_position(a, x) = i)" } },
	{ .signature = "last_per_key(ARRAY, ARRAY) -> ARRAY",
	  .sql = { "(k, v) -> list_filter(v, (x, i) -> NOT list_contains(list_slice(k, i + 1, -1), "
	           "k[i]))" } },
	{ .signature = "map_of_last(ARRAY, ARRAY) -> MAP",
	  .sql = { "(k, v) -> if(len(list_distinct(k)) = list_count(k), map(k, v), "
	           "map(last_per_key(k, k), last_per_key(k, v)))" } },
	{ .signature = "map_of_pairs(ARRAY) -> MAP",
	  .sql = { "(pairs) -> map_from_entries(last_per_key(list_transform(pairs, p -> "
	           "struct_extract(p, 1)), pairs))" } },
	{ .signature = "text_after(VARCHAR, VARCHAR) -> VARCHAR",
	  .sql = { "(s, mark) -> CASE WHEN contains(s, mark) THEN substring(s, instr(s, mark) + "
	           "length(mark)) END" } },
	{ .signature = "split_pairs(VARCHAR, VARCHAR, VARCHAR) -> ARRAY",
	  .sql = { "(s, comma, colon) -> list_transform(string_split(s, comma), p -> "
	           "row(split_part(p, colon, 1), text_after(p, colon)))" } },
	{ .signature = "all_keys(ARRAY) -> ARRAY",
	  .sql = { "(maps) -> list_distinct(flatten(list_transform(maps, m -> map_keys(m))))" } },
	{ .signature = "sums_by_key(ARRAY, ARRAY) -> MAP",
	  .sql = { "(maps, keys) -> map(keys, list_transform(keys, k -> "
	           "list_sum(list_transform(maps, m -> m[k]))))" } },
	{ .signature = "by_count(MAP) -> ARRAY",
	  .sql = { "(m) -> list_sort(list_transform(map_entries(m), e -> row(struct_extract(e, "
	           "'value'), struct_extract(e, 'key'))), 'DESC', 'NULLS LAST')" } },
	{ .signature = "top_counts(MAP, INT) -> ARRAY",
	  .sql = { "(m, k) -> list_transform(list_slice(by_count(m), 1, k), r -> "
	           "named_struct('item', struct_extract(r, 2), 'count', CAST(struct_extract(r, 1) "
	           "AS BIGINT)))" } },
	{ .signature = "length_of_first(ARRAY<VARCHAR>, ARRAY<VARCHAR>, INT) -> BIGINT",
	  .sql = { "(a, b, n) -> len(array_to_string(list_concat(list_slice(a, 1, n), "
	           "list_slice(b, 1, n)), ''))" } },
	{ .signature = "limit_parts(VARCHAR, VARCHAR, ARRAY<VARCHAR>, INT) -> ARRAY<VARCHAR>",
	  .sql = { "(s, pattern, parts, n) -> if(0 < n AND n < len(parts), "
	           "list_append(list_slice(parts, 1, n - 1), substring(s, 1 + "
	           "length_of_first(parts, regexp_extract_all(s, pattern, 0, 's'), n - 1))), "
	           "parts)" } },
	{ 0 },
};
