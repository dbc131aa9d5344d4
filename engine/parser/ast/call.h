/* A call of one of Roost's functions that an expression over DuckDB's and the executor's functions implements: its body.
 *
 *     {class: CALL, call: "space", arguments: [k + 1], body: CASE WHEN $0 >= 0 THEN repeat(' ', $0) END}
 *
 * The binder adds the body, with the conversions for the types of the arguments. A body contains no column: it refers to an argument
 * by an ARGUMENT node, or has a copy of it if it is a literal. So a pass may compare calls and replace their arguments without knowing
 * the function. Thread: values of one thread. */
#ifndef ROOST_ENGINE_PARSER_AST_CALL_H
#define ROOST_ENGINE_PARSER_AST_CALL_H

#include <stdint.h>

#include <jansson.h>

#define AST_CALL_BODY "body"
/* Key of an entry of `arguments` to which the body does not refer. Its expression stays as it was written. */
#define AST_CALL_LITERAL "is_literal"

/* The call shares the array of arguments with `written`, a FUNCTION. */
json_t *ast_new_defined_call(const char *name, const json_t *written);
/* "" for any other node. */
const char *ast_call_name(const json_t *node);

/* weight: of the argument (translate/macro.h). The node holds a reference to the value until ast_call_set_body(). */
json_t *ast_new_call_argument(size_t index, int weight, json_t *value);
/* The value that an ARGUMENT holds; any other node itself. */
const json_t *ast_call_value(const json_t *node);
/* body is stolen. */
void ast_call_set_body(json_t *call, json_t *body);

/* For a FUNCTION, a CAST or a SUBQUERY whose operands are lowered: what replaces it, or NULL. */
typedef json_t *(*ast_implementation)(json_t *node, int level);
/* Replaces each call of a bound tree by its body, and asks `choose`, which may be NULL, for the implementation of each node.
 * Returns a new reference. The tree does not change, and the result shares its other nodes. */
json_t *ast_lower(json_t *tree, ast_implementation choose, int level);
/* A deep copy in which only the calls are replaced. */
json_t *ast_expanded(const json_t *tree);

#endif
