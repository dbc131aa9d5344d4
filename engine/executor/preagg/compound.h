/* Compound keys: a lookup that several other keys, its components, index together. A row's code follows from their classes.
 *
 * Thread: the task's, apart from the last two functions. */
#ifndef ROOST_ENGINE_PREAGG_COMPOUND_H
#define ROOST_ENGINE_PREAGG_COMPOUND_H

#include "engine/executor/preagg/expr.h"

/* Runs the lookup of a compound key, which is one of `keys`, and finds its components among the earlier ones. */
int preagg_compound_open(struct preagg_key *keys, struct preagg_key *k,
                         const struct preagg_job *job, struct err *err);
/* Classifies `proposal` as the key `own` would be if its compound key had no literals. A failure leaves it without classes. */
void preagg_compound_propose(const struct preagg_key *own, struct preagg_key *proposal,
                             const struct preagg_job *job);
/* Completes the links, once all keys have their final classes. */
int preagg_compound_link(const struct preagg_key *keys, struct preagg_key *k, struct err *err);

/* Sets the codes of a batch of rows in the scratch of the key's view. */
void preagg_compound_encode(const struct preagg_key *keys, const struct preagg_key *k,
                            const struct preagg_view *views, const uint16_t *rows, size_t n,
                            uint32_t *scratch);
/* Derives the compound key's classes from those of its components. `classes` has the classes of a batch for each key. */
void preagg_compound_classify(const struct preagg_key *keys, const struct preagg_key *k,
                              int32_t (*classes)[PREAGG_BATCH], size_t n);

#endif
