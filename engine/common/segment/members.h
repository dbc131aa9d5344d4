/* Iterates over the members of a JSON object, or of a serialized array, map or struct (docs/design/segments.md).
 *
 * Thread: a layout is read-only. The bytes may be anything. */
#ifndef ROOST_ENGINE_COMMON_SEGMENT_MEMBERS_H
#define ROOST_ENGINE_COMMON_SEGMENT_MEMBERS_H

#include "engine/common/segment/value.h"
#include "lib/base/vec.h"

/* Of a serialized value. NULL stands for JSON text. */
struct segment_layout {
	enum { SEGMENT_SCALAR, SEGMENT_TEXT, SEGMENT_ARRAY, SEGMENT_MAP, SEGMENT_STRUCT } kind;
	size_t width; /* of a scalar */
	VEC(struct segment_layout *) children;
};

/* From DuckDB's spelling of a type; NULL if segments cannot hold it. */
struct segment_layout *segment_layout_new(const char *type);
void segment_layout_free(struct segment_layout *l);
DEFINE_CLEANUP(struct segment_layout, segment_layout_free)

struct segment_members {
	const struct segment_layout *layout, *member;
	struct str key; /* of the member; in an array or struct, its position from 1 as text */
	uint32_t at, n;
	uint8_t nulls;
	bool is_null; /* True if the member is a map entry without a value. */
};

/* Enters the value at the start of *rest. False, with *rest unchanged: it has no members, or its keys are not strings. */
bool segment_members_open(struct segment_members *m, const struct segment_layout *l,
                          struct str *rest);
/* Returns 1 if *rest starts with a member's value, which the caller must skip; 0 at the end; and -1 for malformed input. SQL NULLs are
 * left out, except in a map, where they hide later entries with their key. The key may point into scratch. */
int segment_members_next(struct segment_members *m, struct str *rest, struct buf *scratch);
bool segment_skip_value(const struct segment_layout *l, struct str *rest);
bool segment_skip_member(const struct segment_members *m, struct str *rest);

#endif
