#include "engine/sql/query/expression_level.h"

#include "engine/catalog/state/level.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/ast.h"

#define PREFIX "roost_"
#define DIVIDE "divide_" /* A scale follows this prefix. */

/* The executor's functions at level 20. Any other is new, so this list never changes. */
static const char AT_20[] =
	"aes_decrypt aes_encrypt and_first any_is array_to_bitmap at_least base64_to_bitmap "
	"bigint bitmap_and bitmap_andnot bitmap_contains bitmap_count bitmap_from_array "
	"bitmap_from_binary bitmap_from_string bitmap_has_any bitmap_intersect bitmap_max "
	"bitmap_min bitmap_or bitmap_parts bitmap_remove bitmap_subset_in_range "
	"bitmap_subset_limit bitmap_to_array bitmap_to_binary bitmap_to_string bitmap_union "
	"bitmap_xor boolean bytes64 bytes_text comoment compare conv convert_tz "
	"cosine_similarity count_loss crc32 date_diff decimal_compute decimal_cum_sum "
	"decimal_pack decimal_round decimal_sum decimal_sum_keys decimal_unpack decrypt digest "
	"digest_merge divide_ double_cum_sum double_text duration duration_micros duration_text "
	"encode_sort_key encrypt exact_add exact_ceil exact_divide exact_fit exact_floor "
	"exact_key exact_multiply exact_quotient exact_remainder exact_round exact_subtract "
	"exact_truncate filter_range find_in_set finite first_byte float_text format "
	"format_bytes from_unix from_unixtime funnel funnel_steps hll_cardinality hll_checked "
	"hll_code hll_count hll_counted hll_counted_integers hll_deserialize hll_from_array "
	"hll_hash hll_of hll_of_integers hll_serialize hll_to_array hll_union inet_aton initcap "
	"invalid is_rounded joda json json_build json_exists json_fields json_key json_keys "
	"json_length json_number json_or_string json_query json_quote json_string json_text "
	"json_unquote json_whole json_with_keys l2_distance large like_pattern locate "
	"locate_nth lpad ltrim make_day mann_whitney_u_test map_text md5_number minus "
	"minus_large moment murmur natural nested_json next_day ngrams number_time or_each "
	"parse_time percentile_approx_raw percentile_from_array percentile_hash percentile_of "
	"percentile_place percentile_to_array percentile_union plus plus_large point positions "
	"previous_day real replace rest rest_large rpad rtrim seconds_text sessions sha2 shape "
	"shift_left shift_logical shift_zone sketch sketch_count sketch_import sketch_merge "
	"slice sphere split_part st_contains str_to_date sub_bitmap substring substring_index "
	"test_range thousands time time_between time_format time_seconds time_text time_to_sec "
	"times times_large to_bitmap to_datetime to_tera_timestamp to_unix trim trino_acos "
	"trino_asin trino_boolean trino_bytes trino_characters trino_cosh trino_crc32 "
	"trino_date trino_date_parse trino_double trino_double_text trino_exp trino_format "
	"trino_format_datetime trino_from_utf8 trino_hamming trino_intersperse "
	"trino_interval_text trino_iso_date trino_iso_timestamp trino_json_find "
	"trino_json_scalar trino_json_shaped trino_levenshtein trino_ln trino_log trino_log10 "
	"trino_log2 trino_number_text trino_parse_datetime trino_power trino_replacement "
	"trino_reverse trino_round_time trino_sequence trino_sha512 trino_sinh trino_sqrt "
	"trino_timestamp trino_trim trino_url_decode trino_url_encode trino_url_parameter "
	"trino_url_part unbase64 unhex units unix_timestamp url_parameter url_part week "
	"weighted whole xx3 xx3_large xx3_seeded yearweek ";

_Static_assert((int)FEATURE_LEVEL_SUPPORTED == (int)META_LEVEL_21, "list the functions of 21");

static bool is_listed(const char *list, const char *name)
{
	for (struct str rest = str_of(list), word; rest.len && str_split(&rest, ' ', &word);)
		if (str_eqs(word, str_starts(str_of(name), DIVIDE) ? DIVIDE : name))
			return true;
	return false;
}

static int check_call(void *unused, json_t *node, struct err *err)
{
	const char *name = ast_str(node, "function_name");
	(void)unused;
	if (!str_starts(str_of(name), PREFIX) || is_listed(AT_20, name + strlen(PREFIX)))
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "a table cannot store this expression until the cluster has reached feature "
	               "level %d; see SHOW PROC '/feature_level'",
	               META_LEVEL_21);
}

int sql_expression_check_level(json_t *tree, int level, struct err *err)
{
	return level >= META_LEVEL_21 ? 0 : ast_walk(tree, check_call, NULL, err);
}
