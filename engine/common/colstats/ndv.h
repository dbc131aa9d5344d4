/* How many different values: a HyperLogLog sketch that is text, so that it travels in JSON and merges anywhere.
 *
 * Thread: plain values. A sketch is COLSTATS_NDV_LEN characters, one a register: '0' plus the longest run of zeros that a
 * hash of it began with. Sketches of parts merge to that of the whole, however the parts overlap; the count is within
 * some 3% (one standard deviation). Hashes must be those of one hash function with 64 good bits. */
#ifndef ROOST_ENGINE_COMMON_COLSTATS_NDV_H
#define ROOST_ENGINE_COMMON_COLSTATS_NDV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { COLSTATS_NDV_BITS = 10, COLSTATS_NDV_LEN = 1 << COLSTATS_NDV_BITS };

struct colstats_ndv {
	char text[COLSTATS_NDV_LEN + 1]; /* NUL-terminated */
};

void colstats_ndv_init(struct colstats_ndv *s);
static inline void colstats_ndv_add(struct colstats_ndv *s, uint64_t hash)
{
	/* The bit behind the last keeps the run finite. */
	uint64_t rest = hash << COLSTATS_NDV_BITS | (uint64_t)1 << (COLSTATS_NDV_BITS - 1);
	char *at = &s->text[hash >> (64 - COLSTATS_NDV_BITS)],
	     run = (char)('1' + __builtin_clzll(rest));
	if (*at < run)
		*at = run;
}
void colstats_ndv_merge(struct colstats_ndv *to, const struct colstats_ndv *from);
/* Merges a sketch that came as text; false (and nothing merged) when it is none. */
bool colstats_ndv_merge_text(struct colstats_ndv *to, const char *text);
double colstats_ndv_count(const struct colstats_ndv *s);
/* The same of any number of registers; with[run]: how many have seen that run, up to run_max. */
double colstats_registers_count(const unsigned *with, unsigned run_max, double registers);

#endif
