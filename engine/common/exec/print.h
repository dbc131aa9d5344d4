/* Prints a bound query, a tree in the form of json_serialize_sql(), as DuckDB's SQL.
 *
 * DuckDB can do that too (exec_deparse()), but the tree is twenty times its text, and every process on the way would parse it.
 * Both texts have the same parse tree. Syntax that the binder never produces is declined.
 * Thread: any. Limits: EXEC_MESSAGE_MAX bytes. */
#ifndef ROOST_ENGINE_EXEC_PRINT_H
#define ROOST_ENGINE_EXEC_PRINT_H

#include <jansson.h>

/* tables: {name: the table that is read under that alias}, or NULL. The caller owns the text; NULL: declined. */
char *exec_print(const json_t *ast, const json_t *tables);
/* The same without tables. Appends to `literals` the LITERALs (form.h) that parameters can replace. */
char *exec_print_with_literals(const json_t *ast, json_t *literals);
/* The same as an array of texts. A constant that has the member `key` is not printed: that member stands between them. */
json_t *exec_print_parts(const json_t *ast, const char *key);

#endif
