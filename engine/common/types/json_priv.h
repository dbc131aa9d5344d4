/* The tokenizer that normalization and paths share. Thread: a reader belongs to one. */
#ifndef ROOST_ENGINE_COMMON_TYPES_JSON_PRIV_H
#define ROOST_ENGINE_COMMON_TYPES_JSON_PRIV_H

#include <string.h>

#include "engine/common/types/json.h"

enum { TEXT_MAX = 16 * 1024 * 1024 };

struct reader {
	const char *p, *end;
	int level;
};

static inline char look(struct reader *r)
{
	while (r->p < r->end && *r->p <= ' ' &&
	       (*r->p == ' ' || *r->p == '\n' || *r->p == '\t' || *r->p == '\r'))
		r->p++;
	return (char)(r->p < r->end ? *r->p : '\0');
}

static inline bool accept(struct reader *r, char c)
{
	if (look(r) != c || r->p == r->end)
		return false;
	r->p++;
	return true;
}

/* The first quote, backslash or control character; tests eight bytes at a time. */
static inline const char *find_special(const char *p, const char *end)
{
	const uint64_t ones = 0x0101010101010101ULL;
	for (uint64_t word; end - p >= 8; p += 8) {
		memcpy(&word, p, sizeof(word));
		uint64_t found = (((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones) |
		                  (word - ones * ' ')) &
		                 ~word & ones << 7;
		if (found)
			return p + __builtin_ctzll(found) / 8;
	}
	while (p < end && *p != '"' && *p != '\\' && (unsigned char)*p >= ' ')
		p++;
	return p;
}

/* At its first quote. Passes a string that needs no decoding; false: it is another one. */
static inline bool plain_string(struct reader *r, struct str *ret)
{
	const char *end = find_special(r->p + 1, r->end);
	if (end == r->end || *end != '"')
		return false;
	*ret = (struct str){ r->p + 1, (size_t)(end - r->p - 1) };
	r->p = end + 1;
	return true;
}

bool types_json_read_string(struct reader *r, struct buf *out);
bool types_json_read_scalar(struct reader *r, struct str *ret);
bool types_json_read_key(struct reader *r, struct buf *out);

#endif
