/* JSON for the whole tree, over jansson: bounded parsing, dotted paths, decode tables.
 *
 * Thread: jansson's rules (a value belongs to one thread at a time; incref is not atomic across
 * threads here, so hand over deep copies). Ownership: "borrowed" results live as long as their root.
 * Limits: JSON_TEXT_MAX bytes of text and JSON_DEPTH_MAX levels unless a call says otherwise. */
#ifndef ROOST_DATA_JSON_H
#define ROOST_DATA_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

enum { JSON_TEXT_MAX = 64 * 1024 * 1024, JSON_DEPTH_MAX = 512 };

/* `_cleanup_json_ json_t *j = NULL;` drops the reference at the end of the scope. */
void data_json_decrefp(json_t **j);
#define _cleanup_json_ __attribute__((cleanup(data_json_decrefp)))

/* Parses one value; trailing text, duplicate keys and NUL bytes are errors that name line and column. */
int data_json_parse(struct str text, json_t **ret, struct err *err);
/* Compact text, keys sorted: the same value always gives the same bytes (digests rely on it). */
int data_json_dump(const json_t *j, struct buf *out);
char *data_json_text(const json_t *j); /* the same, malloc'd */
/* For what is too many for a tree. text: UTF-8, which the reader checks. */
void data_json_add_string(struct buf *out, struct str text);
void data_json_add_int(struct buf *out, int64_t value);

/* A text that was cut at a length, perhaps inside a character: JSON takes whole ones only. instead: of what is no UTF-8. */
json_t *data_json_string(const char *text, const char *instead);

/* Dotted paths: "spec.template.containers.0.name"; a part of digits indexes an array; "a\\.b" is the
 * key "a.b". Borrowed, or NULL when any step is missing. */
json_t *data_get(const json_t *root, const char *path);
const char *data_get_str(const json_t *root, const char *path); /* NULL unless a string */
int64_t data_get_int(const json_t *root, const char *path,
                     int64_t absent); /* absent unless an integer */
bool data_get_bool(const json_t *root, const char *path, bool absent);
double data_get_num(const json_t *root, const char *path, double absent);
/* The string at path, cut to size; "" where there is none. */
void data_get_copy(const json_t *root, const char *path, char *to, size_t size);
bool data_has(const json_t *array, const char *text); /* whether one of its strings is text */
const char *data_text(const json_t *root, const char *path); /* "" unless a string */
bool data_is(const json_t *root, const char *path, const char *text);
struct str data_str(const json_t *string); /* empty unless it is one */
/* The first object of the array that has this number under key; borrowed, or NULL. */
json_t *data_find_int(const json_t *array, const char *key, int64_t value);
/* A loop over an array (or NULL), which is evaluated once: declares `item` and its index `item_at`. */
// NOLINTBEGIN(bugprone-macro-parentheses): item is declared
#define DATA_EACH(item, array)                                                             \
	for (json_t *item##_all = (json_t *)(uintptr_t)(const json_t *){ array }, *item;   \
	     item##_all; item##_all = NULL)                                                \
		for (size_t item##_at = 0; (item = json_array_get(item##_all, item##_at)); \
		     item##_at++)
json_t *data_keys(json_t *object); /* a new array */
// NOLINTEND(bugprone-macro-parentheses)
/* Sets, making objects on the way; steals value, also on failure. Parts of digits step into array
 * elements that exist. -EINVAL when another step is not an object. */
int data_set(json_t *root, const char *path, json_t *value);

/* A decode table: one row a field; see systemd's json-dispatch for the idea.
 * DATA_STR duplicates into char * (what was there is freed), others write int64_t, bool, double, or
 * borrow const json_t *. null counts as absent. */
enum data_type { DATA_STR, DATA_INT, DATA_BOOL, DATA_NUM, DATA_JSON };
struct data_field {
	const char *path;
	enum data_type type;
	size_t offset;
	bool required;
};
/* Fills *object by the table (count rows). The first wrong field gives -EINVAL and a message that
 * names its path, the type found and the type wanted. Absent optional fields are left alone. */
int data_decode(const json_t *root, const struct data_field *table, size_t count, void *object,
                struct err *err);

#endif
