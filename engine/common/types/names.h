/* The kinds of types that the catalog, DuckDB's plans and messages hold as text. Thread: constant data. */
#ifndef ROOST_ENGINE_TYPES_NAMES_H
#define ROOST_ENGINE_TYPES_NAMES_H

#include "engine/common/types/types.h"

/* Of DuckDB's name, which may be NULL. UNKNOWN for a nested type, and for one that Roost does not have. */
enum types_kind types_kind_of(const char *duck);
/* Of a declared type that DuckDB holds in another: JSON, TIME or a sketch. UNKNOWN for any other, and for NULL. */
enum types_kind types_kind_declared(const char *declared);
/* Whether the type is of that kind, or is nested and holds one. */
bool types_holds(const char *duck, enum types_kind kind);
/* TINYINT to BIGINT. */
static inline bool types_kind_is_machine_integer(enum types_kind kind)
{
	return kind >= TYPES_TINYINT && kind <= TYPES_BIGINT;
}

#endif
