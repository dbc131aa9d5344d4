/* What arrays, maps and structs hold, by DuckDB's text of their types and by StarRocks' ("declared").
 *
 * While a query is bound, such a text may have leaves that DuckDB does not know: JSON and TIME, which are VARCHAR to it, and the
 * type of a bare NULL. Thread: plain values. Ownership: texts that are returned are malloc'd. */
#ifndef ROOST_ENGINE_TYPES_PARTS_H
#define ROOST_ENGINE_TYPES_PARTS_H

#include "engine/common/types/types.h"
#include "lib/base/vec.h"

struct types_part {
	char *name; /* of a field; else NULL */
	char *type;
	char *declared; /* NULL: not known */
};

struct types_parts { /* an array has one, a map its keys and its values */
	enum { TYPES_LEAF, TYPES_ARRAY, TYPES_MAP, TYPES_STRUCT } shape;
	VEC(struct types_part) of;
};

/* declared may be NULL. */
struct types_parts types_split(const char *duck, const char *declared);
void types_part_clear(struct types_part *p);
void types_parts_clear(struct types_parts *p);
#define _cleanup_types_parts_ __attribute__((cleanup(types_parts_clear)))
void types_part_set(struct types_part *p, char *type /* stolen */);
/* "": too long. */
char *types_join(const struct types_parts *p);
char *types_join_declared(const struct types_parts *p);
/* declared, with quotes around the field names that need them in a statement. */
char *types_declared_sql(const char *duck, const char *declared);
/* The place of a field, whatever its case; of.n: there is none. */
size_t types_find(const struct types_parts *p, const char *name);
/* Which part of a goes with part i of b: fields by name where a has all of b's, else by place. False: their shapes differ. */
bool types_pair(const struct types_parts *a, const struct types_parts *b, size_t i, size_t *ret);

/* t as a part of another, which types_parse() reads. */
char *types_text(struct types_type t);
/* duck with JSON where declared has it. */
char *types_marked(const char *duck, const char *declared);
/* duck with other names for its leaves of JSON, and for the rest (NULL: DuckDB's; else keys of maps become VARCHAR). */
char *types_with_leaves(const char *duck, const char *json, const char *other);
/* Whether it is or holds a TIME; the type with a VARCHAR for each. */
bool types_has_time(struct types_type t);
char *types_without_time(const char *duck);
/* duck with 38 digits, and at most 18 places, for each DECIMAL that has more digits. */
char *types_narrowed(const char *duck);
/* What two become in one column, leaf by leaf (TypeManager.getCommonSuperType()); NULL: nothing. */
char *types_unify_nested(const char *a, const char *b);

#endif
