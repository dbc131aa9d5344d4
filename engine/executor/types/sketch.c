#include "engine/executor/types/sketch.h"

#include "engine/common/formats/literal.h"
#include "engine/common/types/value.h"
#include "engine/executor/types/bitmap.h"
#include "engine/executor/types/digest.h"
#include "engine/executor/types/hll.h"

/* Skips nulls, and removes the quotes of a number. */
static bool next_item(struct str *items, struct str *ret)
{
	while (literal_next(items, NULL, ret)) {
		if (str_caseeqs(*ret, "null"))
			continue;
		if (literal_is_quoted(*ret))
			*ret = str_trim((struct str){ ret->p + 1, ret->len - 2 });
		return true;
	}
	return false;
}

static bool import_bitmap(struct str bytes, struct str items, struct buf *out)
{
	uint64_t single = 0;
	char encoded[DUCK_BITMAP_SINGLE_MAX];
	if (duck_bitmap_decode_single(bytes, &single))
		return buf_add(out, encoded, duck_bitmap_encode_single(single, encoded).len) == 0;
	_cleanup_bitmap_ roaring64_bitmap_t *bitmap = duck_bitmap_decode(bytes);
	if (!bitmap)
		return false;
	for (struct str item; next_item(&items, &item);) {
		__int128 member = 0;
		if (!types_integer_of(item, &member) || member < INT64_MIN || member > UINT64_MAX)
			return false;
		roaring64_bitmap_add(bitmap, (uint64_t)member);
	}
	duck_bitmap_encode(bitmap, out);
	return !items.len;
}

static bool import_hll(struct str bytes, struct str items, struct buf *out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	int64_t code = 0;
	bool valid = duck_hll_merge(&h, bytes);
	for (struct str item; valid && next_item(&items, &item);)
		valid = str_to_i64(item, &code) == 0 && duck_hll_add_code(&h, code);
	duck_hll_encode(&h, out);
	return valid && !items.len;
}

static bool import_digest(struct str bytes, struct str items, struct buf *out)
{
	_cleanup_digest_ struct duck_digest d = { 0 };
	double value = 0;
	bool valid = duck_digest_merge(&d, bytes);
	for (struct str item; valid && next_item(&items, &item);) {
		valid = str_to_double(item, &value) == 0;
		duck_digest_add(&d, value, 1);
	}
	duck_digest_encode(&d, out);
	return valid && !items.len;
}

bool duck_sketch_import(enum types_kind sketch, struct str given, struct buf *out)
{
	struct str items = STR_LIT("");
	/* No binary form starts so, though some start with other white space. */
	if (str_starts(given, "[") || str_starts(given, " ")) {
		if (!literal_open(given, "[]", &items))
			return false;
		given.len = 0;
	}
	bool valid = sketch == TYPES_BITMAP ? import_bitmap(given, items, out)
	             : sketch == TYPES_HLL  ? import_hll(given, items, out)
	                                    : import_digest(given, items, out);
	return valid && !out->overflow;
}
