/* The classes of a key: its codes themselves, or the distinct results of its lookup. */
#include <errno.h>
#include <inttypes.h>

#include "engine/executor/preagg/key.h"
#include "lib/data/json.h"

enum { SHARED_SLOTS = 4096 };
#define KEEPS_FEW 0.6 /* of the codes */

static struct scan_block *shared[SHARED_SLOTS]; /* by the hash of their names */
static _Atomic uint64_t missed[SHARED_SLOTS];   /* hashes of lookups that were not there */

static void classes_free(void *data)
{
	struct preagg_classes *c = data;
	preagg_values_freep(&c->tuples);
	preagg_values_freep(&c->lists);
	vec_free(&c->codes);
	vec_free(&c->attributes);
	for (size_t i = 0; i < c->operands.n; i++) {
		free(c->operands.v[i].values);
		free(c->operands.v[i].high);
		free(c->operands.v[i].valid);
	}
	vec_free(&c->operands);
	preagg_index_free(c->index);
	free(c->map);
	free(c->kept);
	free(c->values);
	free(c->name);
	free(c);
}

static size_t memory_of(const struct preagg_classes *c)
{
	return sizeof(*c) + (c->name ? strlen(c->name) : 0) + c->codes.cap * sizeof(uint32_t) +
	       (c->map ? c->max_code * sizeof(*c->map) : 0) + (c->lists ? c->lists->bytes : 0) +
	       (c->kept ? c->max_code / 8 : 0) + c->attributes.cap * sizeof(*c->attributes.v) +
	       c->max_code * preagg_operand_bytes(c) +
	       (c->index ? preagg_index_bytes(c->index) : 0) +
	       (c->tuples ? c->tuples->bytes + c->tuples->n * c->attributes.n * sizeof(*c->values)
	                  : 0);
}

/* All that a lookup's result depends on, apart from the number of codes; NULL if that is not known. */
static char *name_of(const struct preagg_key *k, const struct preagg_job *job)
{
	autofree char *rows = job->identify(job->arg, k->json);
	int attributes = (int)data_get_int(k->json, "attributes", 0); /* the rest are operands */
	if (!rows || (k->compound && !k->compound->classes->name))
		return NULL;
	autofree char *match =
		k->is_compound ? data_json_text(json_object_get(k->json, "match")) : NULL;
	return xasprintf("%" PRIu64 " %" PRIu64 " %" PRId64 " %" PRId64 " %d %d %s %s %s",
	                 k->dictionary ? preagg_dictionary_id(k->dictionary) : 0,
	                 k->compound ? preagg_key_component(k)->id : 0, k->min, k->unit, k->nulls,
	                 attributes, match ? match : k->about->type_name, rows,
	                 data_text(k->json, "sql"));
}

static struct scan_block **slot_of(const char *name)
{
	return name ? &shared[segment_hash_bytes(str_of(name)) % SHARED_SLOTS] : NULL;
}

bool preagg_key_recall(struct preagg_key *k, const struct preagg_job *job)
{
	autofree char *name = name_of(k, job);
	if (!name)
		return false;
	struct scan_block *block = scan_cache_get(slot_of(name));
	const struct preagg_classes *c = block ? block->data : NULL;
	if (!c || c->max_code < k->max_code || strcmp(c->name, name) != 0) {
		uint64_t hash = segment_hash_bytes(str_of(name)) + k->max_code;
		k->recurs = atomic_exchange(&missed[hash % SHARED_SLOTS], hash) == hash;
		scan_cache_release(block);
		return false;
	}
	k->block = block;
	k->classes = c;
	return true;
}

/* The key has no sql, so each class has one code. */
static uint32_t code_of(const struct preagg_key *k, uint32_t own)
{
	return k->classes->map ? k->classes->codes.v[own] : own + !k->nulls;
}

void preagg_key_output(const struct preagg_key *k, size_t attribute, const uint32_t *classes,
                       size_t n, struct preagg_output *o)
{
	const struct preagg_classes *c = k->classes;
	uint32_t codes[XCHG_BLOCK_ROWS];
	if (c->tuples) {
		for (size_t i = 0; i < n; i++)
			preagg_output_put(o, i,
			                  c->values[classes[i] * c->attributes.n + attribute]);
		return;
	}
	for (size_t i = 0; i < n; i++)
		codes[i] = code_of(k, classes[i]);
	preagg_key_values(k, codes, n, o);
}

int preagg_key_check_component(const struct preagg_key *k, size_t attribute,
                               const struct preagg_component *component, struct err *err)
{
	const struct preagg_classes *c = k->classes;
	if (c->lists)
		return err_set(err, -EINVAL, "a value of '%s' joins several rows", k->about->name);
	if (attribute >= c->attributes.n ||
	    !preagg_component_has_type(component, &c->attributes.v[attribute]))
		return err_set(err, -EINVAL, "an attribute is not supported");
	return 0;
}

uint32_t preagg_key_match(const struct preagg_key *k, uint32_t own, size_t attribute,
                          const struct preagg_component *component)
{
	const struct preagg_classes *c = k->classes;
	__int128 number;
	return preagg_component_class(component,
	                              c->tuples ? c->values[own * c->attributes.n + attribute]
	                                        : preagg_key_value(k, code_of(k, own), &number));
}

/* Replaces c, the key's classes, by those of its component. An inner join drops the values that the dimension lacks. */
static int adopt_component(const struct preagg_key *k, struct preagg_classes *c, struct err *err)
{
	const struct preagg_component *component = preagg_key_component(k);
	const bool drops = component->values && k->compound->classes->map[0] == PREAGG_DROPPED;
	size_t kept = 0;
	if (preagg_key_check_component(k, 0, component, err) < 0)
		return err->code;
	for (size_t i = 0; i < c->codes.n; i++) {
		int32_t *own = &c->map[c->codes.v[i]];
		if (*own == PREAGG_DROPPED)
			continue;
		const uint32_t adopted = preagg_key_match(k, (uint32_t)*own, 0, component);
		*own = adopted || !drops ? (int32_t)adopted : PREAGG_DROPPED;
		kept += *own != PREAGG_DROPPED;
	}
	c->n = component->n_classes;
	c->keeps = kept == c->codes.n ? 1 : (double)kept / (double)c->codes.n;
	c->attributes.n = 0;
	return 0;
}

/* Numbers have a runtime filter instead. */
static void note_kept(const struct preagg_key *k, struct preagg_classes *c)
{
	if (!k->dictionary || k->unnests || c->keeps > KEEPS_FEW)
		return;
	c->kept = xcalloc(segment_words(c->max_code + 2UL), sizeof(*c->kept));
	for (size_t code = 0; code <= c->max_code; code++)
		if (c->map[code] != PREAGG_DROPPED)
			segment_set_bit(c->kept, code);
}

int preagg_key_classify(struct preagg_key *k, const struct preagg_job *job, struct err *err)
{
	struct xchg_column own = { 0 };
	bool selects = json_object_get(k->json, "sql");
	const bool looks_up = preagg_key_has_lookup(k) && !k->by_cuts;
	size_t end = (size_t)k->max_code + 1;
	if (xchg_type_parse(k->about->type_name, &own, err) < 0)
		return err->code;
	struct preagg_classes *c = xcalloc(1, sizeof(*c));
	c->max_code = k->max_code;
	c->keeps = 1;
	if (looks_up || k->used) {
		const unsigned char *used = (const unsigned char *)k->used;
		c->map = memset(xmalloc(end * sizeof(*c->map)), 0xff, end * sizeof(*c->map));
		for (uint32_t code = !k->nulls; code < end; code++)
			if (!used || used[code])
				vec_push(&c->codes, code);
	}
	int rc = selects ? preagg_key_select(k, c, job, &own, err) : 0;
	if (!selects) {
		for (size_t i = 0; i < c->codes.n; i++)
			c->map[c->codes.v[i]] = (int32_t)i;
		c->n = (uint32_t)(c->map ? c->codes.n : end - !k->nulls);
		vec_push(&c->attributes, own);
	}
	k->classes = c;
	if (rc == 0 && k->compound)
		rc = adopt_component(k, c, err);
	note_kept(k, c);
	c->name = rc == 0 && looks_up && !k->used ? name_of(k, job) : NULL;
	k->block = scan_cache_put_as(k->recurs ? SCAN_COSTLY : SCAN_ORDINARY, slot_of(c->name), c,
	                             memory_of(c));
	k->block->free_data = classes_free;
	return rc;
}
