/* The node that an error of validation or binding is about. Thread: each has its own record.
 *
 * Only a tree that is parsed for a diagnosis has offsets (sql/query/diagnose.h), so the nodes of views, functions and policies
 * are never recorded. */
#ifndef ROOST_ENGINE_PARSER_AST_BLAME_H
#define ROOST_ENGINE_PARSER_AST_BLAME_H

#include <stdbool.h>

#include <jansson.h>

#include "lib/base/err.h"

#define AST_OFFSET "query_location_start" /* key: the node's first byte in the text */
#define AST_SUGGESTION "suggestion"       /* key of a blamed node: the name that it likely means */

/* Returns rc. If that is a failure, records the node, unless an inner one is recorded for the same message. */
int ast_blame(const json_t *node, const struct err *err, int rc);
/* Clears the record, and returns whether it was about err. *ret_node: the caller's copy of the node if it has an offset, or NULL. */
bool ast_blame_take(const struct err *err, json_t **ret_node);

#endif
