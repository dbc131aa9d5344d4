/* The index of a compound key: it maps the values of the key's components to the code of the matching row of its lookup.
 *
 * Each component divides its values into classes that the rows treat alike. A cell is the sum of the classes times their strides.
 * Thread: one builds it, in the order of the functions below. Then it is read-only. */
#ifndef ROOST_ENGINE_PREAGG_INDEX_H
#define ROOST_ENGINE_PREAGG_INDEX_H

#include <jansson.h>

#include "engine/common/exchange/block.h"
#include "engine/executor/preagg/values.h"

#define PREAGG_DAY_US 86400000000LL

struct preagg_component {
	uint64_t id; /* This ID is unique within the process. */
	struct xchg_column type;
	uint32_t n_classes;
	uint64_t stride;
	/* An equality has the values of the rows, and a class for each. Class 0 matches no row. */
	struct preagg_values *values;
	uint32_t *classes;
	bool matches_null;
	/* A period has instead the sorted values at which a new class begins. Class 0 is NULL. */
	VEC(int64_t) cuts;
};

struct preagg_index;
/* Creates an index for a MATCH (engine/common/exec/preagg.h), or returns NULL if that is invalid. No value of the period is less than
 * `least`. */
struct preagg_index *preagg_index_new(const json_t *match, int64_t least);
void preagg_index_free(struct preagg_index *x);
size_t preagg_index_bytes(const struct preagg_index *x);
/* Returns the number of lookup columns that the index reads. The next two functions take those columns. */
size_t preagg_index_columns(const struct preagg_index *x);
/* Returns false if the index does not support these types. */
bool preagg_index_set_types(struct preagg_index *x, const struct xchg_column *types);
/* Returns false, and adds nothing, if no value can match the row. The caller keeps codes below PREAGG_CODES_USUAL. */
bool preagg_index_add(struct preagg_index *x, const struct xchg_vector *columns, uint32_t row,
                      uint32_t code);
/* Returns a code that stands for several rows, or a negative error. */
typedef int (*preagg_unite_fn)(void *arg, const uint32_t *codes, size_t n, struct err *err);
/* Replaces duplicate and overlapping entries by codes from `unite`. */
int preagg_index_separate(struct preagg_index *x, preagg_unite_fn unite, void *arg,
                          struct err *err);
/* `alike` maps each code to the first code with the same result. It is NULL if all results differ. */
int preagg_index_finish(struct preagg_index *x, const uint32_t *alike, struct err *err);

const struct preagg_component *preagg_index_component(const struct preagg_index *x, size_t i);
/* n is at most PREAGG_BATCH. A cell without a row gets code 0. */
void preagg_index_find(const struct preagg_index *x, const uint64_t *cells, size_t n,
                       uint32_t *codes);
bool preagg_component_has_type(const struct preagg_component *c, const struct xchg_column *type);
/* Returns the class of a value, which has the form that preagg_output_put() takes. */
uint32_t preagg_component_class(const struct preagg_component *c, struct str value);

/* Returns how many of the n sorted numbers are at most the value. */
SEGMENT_INLINE uint32_t preagg_count_up_to(const int64_t *sorted, size_t n, int64_t value)
{
	size_t first = 0;
	for (; n > 1; n -= n / 2)
		first += (n / 2) & -(size_t)(sorted[first + n / 2] <= value);
	return (uint32_t)first + (n && sorted[first] <= value);
}

SEGMENT_INLINE uint32_t preagg_period_class(const struct preagg_component *c, int64_t value)
{
	return 1 + preagg_count_up_to(c->cuts.v, c->cuts.n, value);
}

#endif
