/* The table property `compression`, as one number. Thread: pure. */
#ifndef ROOST_ENGINE_COMMON_SEGMENT_COMPRESSION_H
#define ROOST_ENGINE_COMMON_SEGMENT_COMPRESSION_H

#include "lib/base/str.h"

/* A positive value is a level of zstd. NONE is for cached columns. */
enum {
	SEGMENT_COMPRESSION_NONE = -2,
	SEGMENT_COMPRESSION_LZ4,
	SEGMENT_COMPRESSION_AUTO,
	SEGMENT_COMPRESSION_MAX = 22
};

/* LZ4, ZSTD or ZSTD(level). Anything else, including NULL, is SEGMENT_COMPRESSION_AUTO. */
static inline int segment_compression_of(const char *property)
{
	enum { DEFAULT_LEVEL = 3, PREFIX = sizeof("zstd(") - 1 };
	const struct str text = str_of(property);
	int64_t level = 0;
	if (str_caseeqs(text, "lz4") || str_caseeqs(text, "lz4_frame"))
		return SEGMENT_COMPRESSION_LZ4;
	if (str_caseeqs(text, "zstd"))
		return DEFAULT_LEVEL;
	if (text.len > PREFIX && str_caseeqs((struct str){ text.p, PREFIX }, "zstd(") &&
	    str_ends(text, ")"))
		(void)str_to_i64((struct str){ text.p + PREFIX, text.len - PREFIX - 1 }, &level);
	return level > 0 && level <= SEGMENT_COMPRESSION_MAX ? (int)level
	                                                     : SEGMENT_COMPRESSION_AUTO;
}

#endif
