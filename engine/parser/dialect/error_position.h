/* Where a syntax error lies. Thread: the one that parsed. */
#ifndef ROOST_ENGINE_PARSER_DIALECT_ERROR_POSITION_H
#define ROOST_ENGINE_PARSER_DIALECT_ERROR_POSITION_H

#include "lib/base/err.h"

/* The offending byte, if err is this thread's latest syntax error; else NULL. Only for comparison: the text may be gone. */
const char *sql_error_position(const struct err *err);

#endif
