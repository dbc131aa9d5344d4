/* Statements of StarRocks that Roost recognizes and does not support. Thread: any. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_UNSUPPORTED_H
#define ROOST_ENGINE_PARSER_GRAMMAR_UNSUPPORTED_H

#include "lib/base/err.h"
#include "lib/base/str.h"

/* For a statement that did not parse: error 1235 with its name and the alternative, or 0 if it is none of these. */
int sql_unsupported(struct str sql, struct err *err);

#endif
