/* The values of $1, $2… in the statements that this thread runs. With them, statements that differ only in their literals have the same
 * text, and are parsed once (parsed.h). DuckDB binds the values as constants, so it still folds them and filters scans by them.
 *
 * Thread: each has its own values. Limits: a statement has all of the parameters or none, and duck_prepare() does not bind them. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_PARAMETERS_H
#define ROOST_ENGINE_EXECUTOR_DB_PARAMETERS_H

#include <duckdb.h>
#include <jansson.h>

/* Adds the value of a LITERAL (engine/common/exec/form.h), with the type that DuckDB's parser gives it. Returns the parameter's number, or 0
 * if the literal must stay in the text. */
size_t duck_parameters_add_literal(const json_t *literal);
/* Returns the parameter's number, or 0 if the text is not UTF-8. */
size_t duck_parameters_add_string(const char *text);
/* The values are borrowed until the next call of another function. */
const duckdb_value *duck_parameters_get(size_t *ret_n);
void duck_parameters_clear(void);

#endif
