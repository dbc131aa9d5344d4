/* Fields: the frequent paths of a row group's JSON documents or nested values, each stored as a page of its own.
 *
 * The column's page then holds skeletons: the values with a filler in place of each field. Joining both restores every byte.
 * Thread: pure functions; a split belongs to one. */
#ifndef ROOST_ENGINE_COMMON_SEGMENT_FIELD_H
#define ROOST_ENGINE_COMMON_SEGMENT_FIELD_H

#include "engine/common/segment/members.h"

enum {
	SEGMENT_FIELDS_MAX = 255, /* of a column in a row group */
	SEGMENT_SCALE_BITS = 4,
	SEGMENT_DECIMAL_DIGITS = 15, /* a double holds so many exactly */
};

enum segment_form {
	SEGMENT_VERBATIM,
	SEGMENT_QUOTED, /* JSON strings without their quotes; parameter: whether any has an escape */
	SEGMENT_COUNTED, /* serialized strings without their length */
	SEGMENT_FIXED,   /* serialized scalars as integers; parameter: their width */
	SEGMENT_INTEGER, /* JSON integers */
	SEGMENT_DECIMAL, /* JSON numbers times 10^parameter, then SEGMENT_SCALE_BITS with the number of decimals written */
};

struct segment_field {
	struct segment_page_info info;
	uint32_t group, column;
	uint8_t form, parameter, filler; /* filler: its length */
	struct str path; /* keys, each followed by a NUL. What precedes it is stored as it is */
};
enum { SEGMENT_FIELD_BYTES = offsetof(struct segment_field, filler) + 1 };

SEGMENT_INLINE enum segment_kind segment_field_kind(const struct segment_field *f)
{
	return f->form >= SEGMENT_FIXED ? SEGMENT_INT : SEGMENT_BYTES;
}

/* Chooses the form for a field's values, and converts them in place or into ints. */
void segment_field_convert(struct segment_field *f, const struct segment_layout *l,
                           const bool *nulls, struct str *strings, int64_t *ints, size_t rows);
/* Appends the original bytes of a row that is not NULL. */
void segment_field_restore(const struct segment_field *f, const struct segment_page *p, size_t row,
                           struct buf *out);
double segment_field_double(const struct segment_field *f, int64_t stored); /* of a JSON number */
/* A field whose page is NULL keeps its filler. Returns a single allocation, or NULL if the pages do not match. */
struct segment_page *segment_join(const struct segment_page *skeletons,
                                  const struct segment_field *fields,
                                  struct segment_page *const *pages, size_t n);

/* split.c. NULL: the values have no frequent path, are too few or too long, or one is malformed. Borrows the values. */
struct segment_split;
struct segment_split *segment_split_new(const char *type, struct segment_values values,
                                        uint32_t rows);
void segment_split_free(struct segment_split *s);
DEFINE_CLEANUP(struct segment_split, segment_split_free)
size_t segment_split_count(const struct segment_split *s);
/* The values are valid until the next call of either function. The caller frees the field's path. */
struct segment_values segment_split_skeletons(struct segment_split *s);
struct segment_values segment_split_field(struct segment_split *s, size_t i,
                                          struct segment_field *ret);

/* reader.c */
const struct segment_field *segment_fields(const struct segment *s, uint32_t column, uint32_t group,
                                           size_t *ret_n);
int segment_read_field(const struct segment *s, int fd, const struct segment_field *f,
                       struct segment_page **ret, struct err *err);
/* Like segment_read_page(), but restores only the fields whose paths start with prefix. */
int segment_read_below(const struct segment *s, int fd, uint32_t column, uint32_t group,
                       struct str prefix, struct segment_page **ret, struct err *err);

SEGMENT_INLINE bool segment_path_starts(struct str path, struct str prefix)
{
	return prefix.len <= path.len && (!prefix.len || memcmp(path.p, prefix.p, prefix.len) == 0);
}

#endif
