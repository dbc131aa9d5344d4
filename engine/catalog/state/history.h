/* The hidden table behind information_schema.query_history, alone in a hidden database of the same name. No account has a privilege
 * on it, and neither meta_next_db() nor a walk over all databases with meta_next_table() returns it. */
#pragma once

#include "engine/catalog/state/hidden.h"

#define META_HISTORY META_HIDDEN "history"

static inline bool meta_is_history(const char *db /* may be NULL */)
{
	return db && strcmp(db, META_HISTORY) == 0;
}

/* Under the read lock; NULL: it does not exist yet. */
static inline const struct meta_table *meta_history(struct meta *m)
{
	return meta_table(m, META_HISTORY, META_HISTORY);
}
