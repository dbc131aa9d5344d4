/* Statements in Trino's dialect as ours. Queries and changes are parsed; in DDL only quotes and conditions change.
 *
 * Thread: any. Limits: those of dialect/lex.h. Errors: 1064 with line and column. */
#ifndef ROOST_ENGINE_TRINO_TRINO_H
#define ROOST_ENGINE_TRINO_TRINO_H

#include <stdio.h>

#include "engine/parser/dialect/lex.h"

struct trino_notes { /* of what was translated, and of all that is missing */
	void (*note)(void *arg, size_t at, bool missing, const char *what);
	void *arg;
};
struct trino_options {
	/* True in Athena's dialect, where a literal with a decimal point is a DOUBLE. */
	bool athena;
	const struct trino_notes *notes; /* may be NULL */
};
int trino_translate(struct str sql, const struct trino_options *options, struct buf *out,
                    struct err *err);
/* As sql_split(); a backslash is a character like any other. */
int trino_split(struct str *rest, struct str *ret);

/* Reports on the statements in these files, and in *.sql of these folders. The exit status: 1 when one does not run. */
int trino_check(char *const *paths, bool athena, FILE *out);

#endif
