/* Distinct counts for the leading groups only. If a LIMIT ranks the groups by another measure, a first aggregation without the
 * distinct counts finds the groups that can be among the first. The scan then drops the rows that share a key with none of them, so
 * each remaining group keeps all its rows. */
#pragma once

#include "engine/executor/preagg/preagg_priv.h"

/* Returns the key by which the rows are worth dropping, or SIZE_MAX. This is in choice.c. */
size_t preagg_choose_leading_key(struct preagg *p, size_t leaders);
/* Call it once the keys are open. Returns 1 if it has narrowed the source, and 0 if the query does not qualify. */
int preagg_keep_leaders(struct preagg *p, struct err *err);
