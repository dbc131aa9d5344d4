/* The lookup of a proposal for many codes, in slices that fit a run's share of building. The block cache has the labels so far.
 * A proposal is only a hint, so the dimension may change between two slices. */
#include <inttypes.h>
#include <sys/param.h>

#include "engine/executor/preagg/summary_priv.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { SLOTS = 1024 };
enum { CODES_PER_US = 1, SLICE_CODES_MIN = 4096, SLICES_MAX = 32 };

struct progress {
	uint64_t lookup, inputs; /* The hashes of the lookup and of the last slice's inputs. */
	size_t n;
	int32_t labels[]; /* The label of each code. Equal attributes have equal labels. */
};

static struct scan_block *slots[SLOTS];

/* Each slice numbers its classes anew. */
static int32_t label_of(const struct preagg_classes *c, int32_t own)
{
	if (own == PREAGG_DROPPED)
		return 0;
	const struct str list =
		c->lists && (uint32_t)own >= c->tuples->n
			? preagg_values_get(c->lists, (uint32_t)own - c->tuples->n + 1)
			: (struct str){ (const char *)&own, sizeof(own) };
	uint64_t hash = 1;
	for (size_t at = 0; c->tuples && at < list.len; at += sizeof(uint32_t)) {
		uint32_t member;
		memcpy(&member, list.p + at, sizeof(member));
		hash += member < c->tuples->n
		                ? segment_hash_bytes(preagg_values_get(c->tuples, member + 1))
		                : 0;
	}
	return (int32_t)(hash & INT32_MAX);
}

/* Fills the labels from `first` to `end`. Returns false if the lookup fails. */
static bool look_up(const struct preagg_key *whole, const struct preagg_job *job, size_t first,
                    size_t end, int32_t *labels)
{
	struct preagg_key k = *whole;
	autofree void *used = xcalloc(end, sizeof(*k.used));
	memset((char *)used + first, 1, end - first);
	k.block = NULL;
	k.used = used;
	k.max_code = (uint32_t)end - 1;
	k.most_repeats = 1 + whole->most_repeats * (end - first) / (whole->max_code + 1UL);
	const bool found = preagg_key_classify(&k, job, &(struct err)ERR_INIT) == 0;
	for (size_t code = first; found && code < end; code++)
		labels[code] = label_of(k.classes, k.classes->map[code]);
	scan_cache_release(k.block);
	return found;
}

/* `before` is NULL for the first slice. A lookup that fails ends with equal labels, which propose nothing. */
static struct progress *add_slice(const struct preagg_key *k, const struct preagg_job *job,
                                  const struct progress *before, int64_t until_us)
{
	const size_t all = k->max_code + 1UL, first = before ? before->n : 0;
	const int64_t left_us = until_us - clock_mono_us();
	const size_t least = MAX(all / SLICES_MAX, (size_t)SLICE_CODES_MIN),
		     fitting = left_us > 0 ? (size_t)left_us * CODES_PER_US : 0;
	struct progress *p = xcalloc(1, sizeof(*p) + all * sizeof(*p->labels));
	p->n = MIN(all, first + MAX(least, fitting));
	if (!look_up(k, job, first, p->n, p->labels))
		p->n = all;
	else if (before)
		memcpy(p->labels, before->labels, first * sizeof(*p->labels));
	return p;
}

bool preagg_proposal_continue(struct preagg_draft *draft, const struct preagg_job *job,
                              int64_t until_us)
{
	struct preagg_key *k = &draft->proposal;
	autofree char *rows = job->identify(job->arg, k->json),
		      *name = xasprintf("%" PRId64 " %" PRIu64 " %" PRId64 " %" PRId64 " %s %s",
	                                data_get_int(job->scan, "table", 0),
	                                k->dictionary ? preagg_dictionary_id(k->dictionary) : 0,
	                                k->min, k->unit, k->about->name, data_text(k->json, "sql"));
	if (!rows) /* the inputs cannot be read again */
		return true;
	const uint64_t lookup = segment_hash_bytes(str_of(name)),
		       inputs = segment_hash_bytes(str_of(rows));
	struct scan_block **slot = &slots[lookup % SLOTS];
	k->block = scan_cache_get(slot);
	const struct progress *p = k->block ? k->block->data : NULL;
	if (p && (p->lookup != lookup || (p->n > k->max_code && p->inputs != inputs)))
		p = NULL;
	if (!p || p->n <= k->max_code) {
		struct progress *next = add_slice(k, job, p, until_us);
		const bool cancelled = job->source->cancelled && *job->source->cancelled;
		next->lookup = lookup;
		next->inputs = inputs;
		scan_cache_release(k->block);
		k->block = scan_cache_put_as(SCAN_COSTLY, cancelled ? NULL : slot, next,
		                             sizeof(*next) +
		                                     (k->max_code + 1UL) * sizeof(*next->labels));
		p = next;
	}
	draft->labels = p->labels;
	return p->n > k->max_code;
}
