/* Predicates on single values.
 *
 * Thread: pure functions. */
#ifndef ROOST_ENGINE_SCAN_VALUE_H
#define ROOST_ENGINE_SCAN_VALUE_H

#include "engine/executor/scan/predicate.h"

/* The one column that the predicate reads, if the next function can test it; else SIZE_MAX. */
size_t scan_predicate_column(const struct scan_predicate *p);
/* value: a string, or a number as an __int128; its p is NULL for NULL. */
bool scan_predicate_passes(const struct scan_predicate *p, struct str value);
/* Returns a number, from this one to INT64_MAX, up to which the predicate has the same result. */
int64_t scan_predicate_same_until(const struct scan_predicate *p, int64_t number);

#endif
