#include "engine/common/formats/parquet_trust.h"

#include <stdlib.h>
#include <string.h>

#include "engine/common/formats/compact.h"
#include "lib/base/mem.h"

/* Field IDs of FileMetaData, RowGroup, ColumnChunk, ColumnMetaData and Statistics. */
enum { FILE_GROUPS = 4, FILE_CREATED_BY = 6, FILE_ORDERS };
enum { GROUP_CHUNKS = 1, CHUNK_META = 3, META_VALUES = 5, META_STATISTICS = 12 };
enum { OLD_MAX = 1, OLD_MIN, NULL_COUNT, NEW_MAX = 5, NEW_MIN };

enum {
	UNSIGNED = 1 << PARQUET_ORDER_UNSIGNED,
	FLOATS = 1 << PARQUET_ORDER_FLOAT,
	DECIMALS = 1 << PARQUET_ORDER_DECIMAL,
	DIFFICULT = UNSIGNED | FLOATS | DECIMALS,
};

static const struct writer {
	const char *prefix;    /* of created_by; the version follows it */
	unsigned major, minor; /* at least */
	unsigned correct;      /* of DIFFICULT */
	bool miscounts;        /* the NULLs of strings */
	bool implies_orders;   /* it does not declare column orders, but follows them */
	bool wraps_years;      /* see is_wrapped() */
} writers[] = {
	/* Arrow misordered decimals before 4 (PARQUET-1655), and miscounted before 6 (ARROW-12513). */
	{ "parquet-cpp-arrow version ", 6, .correct = DIFFICULT },
	{ "parquet-cpp-arrow version ", 4, .correct = DIFFICULT, .miscounts = true },
	{ "parquet-cpp version ", .correct = UNSIGNED | FLOATS, .miscounts = true },
	/* Also Trino and Photon. Versions that misordered decimals declare no column orders. */
	{ "parquet-mr", .correct = DIFFICULT },
	{ "parquet-rs version ", .correct = UNSIGNED | FLOATS }, /* arrow-rs issue 11073 */
	{ "Polars (python) version ", 2, 2, .correct = DIFFICULT },
	{ "DuckDB", .correct = DIFFICULT, .implies_orders = true },
	{ "fastparquet", .wraps_years = true },
	{ "Roost", .correct = DIFFICULT },
};

static struct writer find_writer(struct str created_by)
{
	autofree char *text = str_dup(created_by.p ? created_by : STR_LIT(""));
	for (const struct writer *w = writers; w < writers + ARRAY_LEN(writers); w++) {
		if (!str_starts(str_of(text), w->prefix))
			continue;
		char *end = NULL;
		const unsigned long major = strtoul(text + strlen(w->prefix), &end, 10),
				    minor = *end == '.' ? strtoul(end + 1, NULL, 10) : 0;
		if (major > w->major || (major == w->major && minor >= w->minor))
			return *w;
	}
	return (struct writer){ 0 };
}

static double real_of(struct str plain)
{
	float narrow = 0;
	double wide = 0;
	if (plain.len == sizeof(narrow))
		memcpy(&narrow, plain.p, sizeof(narrow));
	if (plain.len == sizeof(wide))
		memcpy(&wide, plain.p, sizeof(wide));
	return wide + narrow;
}

static bool is_reversed(enum parquet_order order, struct str min, struct str max)
{
	const bool decimal = order == PARQUET_ORDER_DECIMAL;
	if (order == PARQUET_ORDER_BYTES)
		return memcmp(min.p, max.p, min.len < max.len ? min.len : max.len) > 0;
	if (order == PARQUET_ORDER_FLOAT)
		return real_of(min) > real_of(max);
	if (min.len > sizeof(__int128) || max.len > sizeof(__int128))
		return false;
	const __int128 low = bytes_signed(min, decimal), high = bytes_signed(max, decimal);
	return order == PARQUET_ORDER_UNSIGNED ? (uint64_t)low > (uint64_t)high : low > high;
}

/* pandas substitutes 1970 or 1972 for a year beyond 1 to 9999, and fastparquet stores such a bound. */
static bool is_wrapped(const struct parquet_trust *leaf, struct str bound)
{
	enum { DAY = 86400, DAYS = 3 * 366 };
	if (!leaf->second || bound.len != sizeof(int64_t))
		return false;
	const __int128 day = bytes_signed(bound, false) / leaf->second / DAY;
	return day >= -1 && day <= DAYS;
}

static void check_chunk(const struct writer *w, struct parquet_trust *leaf, struct bytes *in)
{
	const struct compact_struct meta = compact_parse(compact_read(in).bytes[CHUNK_META]),
				    s = compact_parse(meta.bytes[META_STATISTICS]);
	const int64_t values = meta.number[META_VALUES], nulls = s.number[NULL_COUNT];
	/* The deprecated fields are in signed order. */
	const bool old = !s.bytes[NEW_MIN].p && (leaf->order == PARQUET_ORDER_SIGNED ||
	                                         leaf->order == PARQUET_ORDER_FLOAT);
	const struct str min = s.bytes[old ? OLD_MIN : NEW_MIN],
			 max = s.bytes[old ? OLD_MAX : NEW_MAX];
	if (values <= 0)
		return;
	leaf->empty &= nulls == values;
	leaf->masked |= nulls >= values && max.len;
	leaf->counted &= nulls <= values && !leaf->masked;
	leaf->ordered &= !w->wraps_years || !(is_wrapped(leaf, min) || is_wrapped(leaf, max));
	leaf->ordered &= nulls == values || !min.p || !max.p || !is_reversed(leaf->order, min, max);
}

void parquet_trust(struct str footer, struct parquet_trust *leaves, size_t n)
{
	const struct compact_struct file = compact_parse(footer);
	const struct writer w = find_writer(file.bytes[FILE_CREATED_BY]);
	const bool has_orders = file.bytes[FILE_ORDERS].p || w.implies_orders;
	for (struct parquet_trust *leaf = leaves; leaf < leaves + n; leaf++) {
		const bool real = leaf->order == PARQUET_ORDER_FLOAT,
			   proven = !(1U << leaf->order & DIFFICULT & ~w.correct);
		leaf->ordered = leaf->order != PARQUET_ORDER_NONE && proven &&
		                (has_orders || real || leaf->order == PARQUET_ORDER_SIGNED);
		/* Floats with a NaN may lack bounds, so nothing would contradict a false count. */
		leaf->counted = real ? proven : !w.miscounts || leaf->order != PARQUET_ORDER_BYTES;
		leaf->empty = true;
	}
	struct bytes groups = bytes_of(file.bytes[FILE_GROUPS]);
	int type;
	for (uint64_t left = compact_list(&groups, &type); left && !groups.bad; left--) {
		struct bytes in = bytes_of(compact_read(&groups).bytes[GROUP_CHUNKS]);
		const uint64_t chunks = compact_list(&in, &type);
		for (size_t i = 0; i < n && i < chunks; i++)
			check_chunk(&w, &leaves[i], &in);
	}
}
