/* Shows where in a statement its error lies. The MySQL protocol has no field for that, so it is read from the message. Thread: any. */
#ifndef ROOST_ENGINE_LOCAL_MISTAKE_H
#define ROOST_ENGINE_LOCAL_MISTAKE_H

#include <stdio.h>

#include "lib/base/str.h"

struct local_mistake {
	size_t line;     /* in the statement, from 1 */
	struct str text; /* that line */
	size_t offset;   /* in text */
};
/* False if the message has no position that fits sql. */
bool local_mistake_find(const char *message, struct str sql, struct local_mistake *ret);
/* The line, or the nearby part of a long one, with its number and a caret. first_line: the statement's line in its script. */
void local_mistake_print(const struct local_mistake *m, size_t first_line, FILE *to);

#endif
