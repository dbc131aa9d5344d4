/* The members of a Parquet file's structs as columns of their own. Outside lists and maps, a member has one value for each row.
 *
 * Such a column is named by its path, joined with FIELD_MEMBER_SEPARATOR; a message that quotes it shows 'a'.'b'.
 * `column` is one of an input's columns, and `path` its PATH (rpc.h). Thread: plain values. */
#ifndef ROOST_ENGINE_FORMATS_FIELD_MEMBER_H
#define ROOST_ENGINE_FORMATS_FIELD_MEMBER_H

#include "engine/common/formats/field.h"

#define FIELD_MEMBER_SEPARATOR "'.'"

bool field_member_any(const json_t *fields); /* Returns true if any field is a struct or a map. */
/* Returns the key at the end of a path to a map's element, or NULL. The steps before it lead to the map, which is the path's member.
 * Workers before 0.4.5 find no member for such a path, and compute it with its SQL. */
const char *field_member_key(const json_t *path);
/* The name of the column of `kid`, malloc'd. outer_name: that of `outer`.
 * NULL: `outer` is no struct, or the name would be ambiguous or very long. */
char *field_member_name(const char *outer_name, const json_t *outer, const json_t *kid);
/* The name of the column that has only the nth `wide` leaf of a nested column: its bytes, in one list for each list or map
 * around it. malloc'd; NULL: it would be very long. */
char *field_member_wide_name(const char *outer_name, size_t nth);
/* The table's FIELD that is, or contains, the column. */
const json_t *field_member_root(const json_t *fields, const json_t *column);

struct field_member {
	const json_t *field; /* the table's */
	/* The file's, under the name of its column and with the names on its path as `within`. `untyped` if the file lacks it. */
	json_t *stored;
};
/* Finds a member from the FIELDs of its root. The result is zeroed if its value needs the whole struct, or if path is NULL. */
struct field_member field_member_find(const json_t *field, const json_t *stored,
                                      const json_t *path);
void field_member_release(struct field_member *m);

/* The stored FIELDs `read`, with members in place of the structs of which the input needs no more; a new reference. */
json_t *field_member_columns(const json_t *input, json_t *read);

#endif
