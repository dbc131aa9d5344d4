/* What a client is told when the planner or a worker refuses a statement: StarRocks' words, and the user's own names.
 *
 * Thread: any. */
#ifndef ROOST_ENGINE_PARSER_DIALECT_ERRORS_H
#define ROOST_ENGINE_PARSER_DIALECT_ERRORS_H

#include "lib/base/err.h"
#include "lib/base/str.h"

/* Rewrites err->msg; what is said in our own words already stays. */
void sql_words(struct err *err);
/* Returns true if err, after sql_words(), rejects an ungrouped column. DuckDB has no error code for that. *ret_name points into err. */
bool sql_error_is_ungrouped(const struct err *err, struct str *ret_name);
/* Replaces the column name in an error about an ungrouped column. */
void sql_error_name_ungrouped(struct err *err, const char *name);

#endif
