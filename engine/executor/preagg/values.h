/* A set of byte strings that numbers its members from 1, in the order of their arrival.
 *
 * Thread: the caller excludes adding from finding and adding. Members never move, so one whose code is known may be read at any time. */
#ifndef ROOST_ENGINE_PREAGG_VALUES_H
#define ROOST_ENGINE_PREAGG_VALUES_H

#include "engine/common/segment/value.h"
#include "engine/executor/preagg/spill.h"

enum {
	PREAGG_CHUNK_VALUES = 4096,
	PREAGG_CODES_USUAL = 1 << 24,
	PREAGG_CODES_MAX = 1 << 30,
	PREAGG_PADDING = 16, /* readable bytes after a member */
	PREAGG_READABLE =
		12, /* from its start, while others are added: scan_put_string() reads so many */
};

struct preagg_values {
	uint32_t n;   /* the greatest code */
	uint32_t end; /* All codes are less than this. */
	size_t bytes; /* without the spill */
	size_t spill_from,
		spill_max; /* from so many bytes on members spill, up to so many; the slots never do */
	struct preagg_spill spill;
	uint64_t *slots; /* half of the hash, and the code */
	size_t n_slots;
	VEC(char *) blocks;
	char *free;
	size_t room;
	const char **chunks[]; /* by code: a 32-bit length, then the bytes */
};

/* Creates a set whose codes stay below both `codes` and PREAGG_CODES_MAX. */
struct preagg_values *preagg_values_new(size_t codes);
void preagg_values_free(struct preagg_values *v);
DEFINE_CLEANUP(struct preagg_values, preagg_values_free)
/* hash: segment_hash_bytes(). Both return the code; 0 if it is absent, or if the set is full. */
uint32_t preagg_values_find(const struct preagg_values *v, struct str value, uint64_t hash);
uint32_t preagg_values_add(struct preagg_values *v, struct str value, uint64_t hash);

SEGMENT_INLINE void preagg_values_prefetch(const struct preagg_values *v, uint64_t hash)
{
	__builtin_prefetch(&v->slots[(hash >> 32) & (v->n_slots - 1)]);
}

/* The code that a search for the hash meets first, or 0. */
SEGMENT_INLINE uint32_t preagg_values_guess(const struct preagg_values *v, uint64_t hash)
{
	return (uint32_t)v->slots[(hash >> 32) & (v->n_slots - 1)];
}

/* A member is two cache misses away. Loads the bytes of one that is due soon, and the address of a later one. */
SEGMENT_INLINE void preagg_values_expect(const struct preagg_values *v, uint32_t soon,
                                         uint32_t later)
{
	if (soon)
		__builtin_prefetch(
			v->chunks[soon / PREAGG_CHUNK_VALUES][soon % PREAGG_CHUNK_VALUES]);
	if (later)
		__builtin_prefetch(
			&v->chunks[later / PREAGG_CHUNK_VALUES][later % PREAGG_CHUNK_VALUES]);
}

SEGMENT_INLINE struct str preagg_values_get(const struct preagg_values *v, uint32_t code)
{
	const char *member = v->chunks[code / PREAGG_CHUNK_VALUES][code % PREAGG_CHUNK_VALUES];
	uint32_t len;
	memcpy(&len, member, sizeof(len));
	return (struct str){ member + sizeof(len), len };
}

#endif
