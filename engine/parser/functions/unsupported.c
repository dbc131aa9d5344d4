#include "engine/parser/functions/unsupported.h"

#include <fnmatch.h>

#include "lib/base/mem.h"
#include "lib/base/str.h"

static const struct {
	const char *patterns, *reason;
} families[] = {
	{ "get_variant_* variant_query variant_typeof",
	  "The VARIANT type is not supported; use JSON and its functions." },
	{ "dict_mapping dictionary_get lookup_string",
	  "Dictionary lookups are not supported; join with the table instead." },
	{ "inspect_* get_query_dump column_size column_compressed_size",
	  "It describes StarRocks' internals; use information_schema, SHOW or EXPLAIN." },
	{ "read_csv* read_json* read_parquet read_xlsx",
	  "To read a file, use 'roost load' or FILES()." },
	{ "http_request ai_query", "Queries cannot call external services." },
	{ "last_query_id get_query_profile",
	  "It is supported only on its own, as in SELECT get_query_profile(last_query_id())." },
};

const char *plan_function_unsupported(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(families); i++) {
		for (struct str rest = str_of(families[i].patterns), word;
		     str_split(&rest, ' ', &word);) {
			autofree char *pattern = xstrndup(word.p, word.len);
			if (fnmatch(pattern, name, FNM_CASEFOLD) == 0)
				return families[i].reason;
		}
	}
	return NULL;
}
