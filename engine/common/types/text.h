/* StarRocks' string functions that DuckDB lacks or defines differently.
 *
 * Strings are UTF-8; positions count characters from 1. Thread: plain functions; results are views into the arguments or go to
 * out. False: NULL. */
#ifndef ROOST_ENGINE_TYPES_TEXT_H
#define ROOST_ENGINE_TYPES_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/str.h"

/* Part n between separators, from the end when n < 0. */
bool types_split_part(struct str text, struct str by, int64_t n, struct str *ret);
/* All before the n-th separator, or all behind the n-th from the end when n < 0. */
struct str types_substring_index(struct str text, struct str by, int64_t n);
/* Where part stands at or after character `from`; 0: nowhere. */
int64_t types_locate(struct str part, struct str text, int64_t from);
/* The same for the n-th time it stands there, from the end when n < 0. */
int64_t types_locate_nth(struct str part, struct str text, int64_t n);
/* Each word's first letter large, the others small. */
void types_initcap(struct str text, struct buf *out);
/* 1536 as 1.50 KB. */
void types_format_bytes(int64_t n, struct buf *out);
/* TIME_TO_SEC() of 12:13:14. */
bool types_time_seconds(struct str text, int64_t *ret);
/* MurmurHash3 for 32 bits of several texts, one after the other. */
int32_t types_murmur(struct str text, uint32_t seed);
/* What part of the pieces of n characters of `part` stands in text. */
double types_ngrams(struct str text, struct str part, int64_t n, bool any_case);
/* The number of text in a list such as "a,b,c"; 0: it is not in it. */
int64_t types_find_in_set(struct str text, struct str list);
/* Cut or filled up to n characters, at the left or the right. */
bool types_pad(struct str text, int64_t n, struct str with, bool left, struct buf *out);
/* CONV(): the number with another base (2 to 36, negative: the result has a sign). */
bool types_conv(struct str number, int64_t from, int64_t to, struct buf *out);

/* Characters from `from`, counted from 1 or, below 0, from the end; nothing stands at 0 or before the first. */
struct str types_substring(struct str text, int64_t from, int64_t n);

#endif
