/* The syntax of the paths of json.h, for values that are not JSON text. Thread-safe. */
#ifndef ROOST_ENGINE_TYPES_JSON_PATH_H
#define ROOST_ENGINE_TYPES_JSON_PATH_H

#include <stdint.h>

#include "lib/base/str.h"

/* Removes the $. Returns whether there was none: a.b is $.a.b */
bool types_json_strip_root(struct str *path);
/* Cuts a key or an index off a path that is not empty. bare: it has no dot. False if the path is malformed. */
bool types_json_next_step(struct str *path, bool bare, struct str *key, uint64_t *n, bool *is_key);
/* In a key of a path, "\." is a dot. */
bool types_json_is_named(struct str key, struct str name);
/* The first [*] or [from:to] of a path; p is NULL if it has none. */
struct str types_json_find_slice(struct str path, uint64_t *from, uint64_t *to);

#endif
