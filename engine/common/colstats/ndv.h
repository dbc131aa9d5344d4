/* How many different values: a HyperLogLog sketch that is text, so that it travels in JSON and merges anywhere.
 *
 * Thread: plain values. A sketch is TALLY_NDV_LEN characters, one a register: '0' plus the longest run of zeros that a
 * hash of it began with. Sketches of parts merge to that of the whole, however the parts overlap; the count is within
 * some 3% (one standard deviation). Hashes must be those of one hash function with 64 good bits. */
#ifndef ROOST_ENGINE_COMMON_COLSTATS_NDV_H
#define ROOST_ENGINE_COMMON_COLSTATS_NDV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TALLY_NDV_BITS = 10, TALLY_NDV_LEN = 1 << TALLY_NDV_BITS };

struct tally_ndv {
	char text[TALLY_NDV_LEN + 1]; /* NUL-terminated */
};

void tally_ndv_init(struct tally_ndv *s);
static inline void tally_ndv_add(struct tally_ndv *s, uint64_t hash)
{
	/* The bit behind the last keeps the run finite. */
	uint64_t rest = hash << TALLY_NDV_BITS | (uint64_t)1 << (TALLY_NDV_BITS - 1);
	char *at = &s->text[hash >> (64 - TALLY_NDV_BITS)],
	     run = (char)('1' + __builtin_clzll(rest));
	if (*at < run)
		*at = run;
}
void tally_ndv_merge(struct tally_ndv *to, const struct tally_ndv *from);
/* Merges a sketch that came as text; false (and nothing merged) when it is none. */
bool tally_ndv_merge_text(struct tally_ndv *to, const char *text);
double tally_ndv_count(const struct tally_ndv *s);
/* The same of any number of registers; with[run]: how many have seen that run, up to run_max. */
double tally_registers_count(const unsigned *with, unsigned run_max, double registers);

#endif
