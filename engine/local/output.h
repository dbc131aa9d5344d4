/* Prints query results to standard output, in constant memory. Thread: the main thread. */
#ifndef ROOST_ENGINE_LOCAL_OUTPUT_H
#define ROOST_ENGINE_LOCAL_OUTPUT_H

#include "engine/local/client.h"

enum local_format { LOCAL_TABLE, LOCAL_VERTICAL, LOCAL_CSV, LOCAL_JSON };
int local_parse_format(struct str name, enum local_format *ret, struct err *err);

/* Returns the number of rows. Stops early after Ctrl-C or a write error. */
uint64_t local_print_result(MYSQL_RES *result, enum local_format format);

/* Escapes control characters, so that data cannot drive the terminal. Returns the display width; to may be NULL. */
size_t local_print_text(struct str text, bool keep_newlines, FILE *to);

#endif
