/* HLL values: HyperLogLog (Flajolet et al., 2007) with 2^14 registers, exact for up to 160 hashes.
 *
 * A value has a sketch for StarRocks' hash function and one for that of the array form, so that it can be merged with values of
 * either origin (docs/design/sketches.md). A zeroed struct is an empty value. Thread: one owner. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_HLL_H
#define ROOST_ENGINE_EXECUTOR_TYPES_HLL_H

#include "engine/executor/types/hashes.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

enum { DUCK_HLL_SINGLE = 20 };

struct duck_hll {
	struct duck_hll_part {
		struct duck_hashes hashes;
		uint8_t *registers; /* not NULL: there are no hashes */
	} starrocks, array;
	bool mixed; /* Its inputs had no hash function in common, so it cannot be counted. */
};
void duck_hll_release(struct duck_hll *h);
#define _cleanup_hll_ _cleanup_(duck_hll_release)

/* Adds the members of an encoded value. False: it is malformed, and h is unchanged. */
bool duck_hll_merge(struct duck_hll *h, struct str bytes);
void duck_hll_merge_value(struct duck_hll *h, const struct duck_hll *other);
/* All members of a value must be added alike. Without `storable` it can be counted, but not merged with the array form. */
void duck_hll_add(struct duck_hll *h, struct str member, bool storable);
void duck_hll_add_integer(struct duck_hll *h, int64_t member, bool storable); /* as its text */
/* The same for many that are not storable. */
void duck_hll_count_integers(struct duck_hll *h, const int64_t *members, size_t n);
void duck_hll_encode(const struct duck_hll *h, struct buf *out);
/* Only what StarRocks can read. */
void duck_hll_export(const struct duck_hll *h, struct buf *out);
struct str duck_hll_encode_single(struct str member, char out[DUCK_HLL_SINGLE]);
int64_t duck_hll_count(const struct duck_hll *h);
/* The same without decoding; -1: that value must be decoded. */
int64_t duck_hll_count_plain(struct str bytes);

/* The array form consists of codes: 64 times a register's number, plus its value. */
int64_t duck_hll_code(struct str member);
bool duck_hll_add_code(struct duck_hll *h, int64_t code); /* false: it is no code */
/* Sorted and malloc'd. */
int64_t *duck_hll_codes(const struct duck_hll *h, size_t *ret_n);

#endif
