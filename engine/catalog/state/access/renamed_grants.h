/* The grants on an external table belong to its name, so a rename must move them. Thread: under the catalog's write lock. */
#pragma once

#include <jansson.h>

struct meta_state;

/* `renamed` is {db, from, to, any_case}. */
void meta_grants_follow_rename(struct meta_state *s, const json_t *renamed);
