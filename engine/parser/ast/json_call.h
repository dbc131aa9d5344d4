/* Roost's functions that build JSON or take it apart. DuckDB does not know them: planner/query/exact_json.c lowers each by its name
 * and by the types that are noted on the call.
 * Thread: values of one thread. */
#ifndef ROOST_ENGINE_PARSER_AST_JSON_CALL_H
#define ROOST_ENGINE_PARSER_AST_JSON_CALL_H

#include <jansson.h>

#include "engine/common/types/types.h"

#define PLAN_JSON_OBJECT "roost_json_object"
#define PLAN_JSON_ARRAY "roost_json_array"
#define PLAN_JSON_OF "roost_to_json"
#define PLAN_JSON_SET "roost_json_set"
#define PLAN_JSON_REMOVE "roost_json_remove"
#define PLAN_JSON_SPLIT "roost_json_split"

void plan_json_note_types(json_t *call, const struct types_type *types, size_t n);
/* It borrows from the call. */
struct types_type plan_json_type(const json_t *call, size_t i);
/* to_json(e). e is stolen. */
json_t *plan_json_of(json_t *e, struct types_type type);
/* Cuts a document, which is stolen, into the shape of a nested type. The leaves stay JSON. */
json_t *plan_json_split(json_t *document, const char *type);

#endif
