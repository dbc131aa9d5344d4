/* Disagreements between the binder's types and DuckDB's. Thread: any. */
#ifndef ROOST_ENGINE_TYPES_MISMATCH_H
#define ROOST_ENGINE_TYPES_MISMATCH_H

#include <stdbool.h>

/* Whether ROOST_CHECK_TYPES is 1, as in tests. Inner expressions are then checked too, and a mismatch violates an invariant. */
bool types_are_checked(void);
void types_log_mismatch(const char *column, const char *bound, const char *computed);

#endif
