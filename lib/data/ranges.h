/* Sets of positive integers as a bounded list of inclusive ranges. A set that needs more ranges grows to cover its gaps, so it may
 * contain values that were not added, but never lacks one. Thread: one owner. Ownership: starts zeroed; vec_free() frees it. */
#ifndef ROOST_DATA_RANGES_H
#define ROOST_DATA_RANGES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/vec.h"

struct data_range {
	int64_t low, high;
};
typedef VEC(struct data_range) data_ranges;

void data_ranges_release(data_ranges *s);
#define _cleanup_ranges_ _cleanup_(data_ranges_release)

/* Ignores a range that is empty or not positive. */
void data_ranges_add(data_ranges *s, int64_t low, int64_t high);
/* Sorts and joins the ranges, and leaves at most max > 0. The gaps that are widest for their distance from the greatest value stay. */
void data_ranges_reduce(data_ranges *s, size_t max);
/* Both sets must have been reduced. */
bool data_ranges_overlap(const data_ranges *a, const data_ranges *b);
/* As [low, high, low, high, …]. */
json_t *data_ranges_encode(const data_ranges *s);
void data_ranges_add_encoded(data_ranges *s, const json_t *list);

#endif
