/* Trino's regular expressions that were not rewritten for RE2 fail for a value whose result could differ.
 *
 * The check is added whenever a translation is read, so that views of earlier releases get it too. Thread: any. */
#pragma once

#include <jansson.h>

/* If e, which has not been rewritten yet, is the translator's mark of such a pattern, returns the call that has the pattern; else NULL. */
json_t *sql_untranslated_regexp(const json_t *e);
/* Adds the check to the subject of that call, whose arguments have been rewritten. */
void sql_check_untranslated_regexp(json_t *call);
