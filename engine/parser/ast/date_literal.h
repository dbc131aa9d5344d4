/* String literals that are meant as dates, whether or not they are valid. Thread: any. */
#pragma once

#include <jansson.h>

bool ast_starts_with_year(const char *text);
/* Returns the text of a literal that is meant as a date, unlike 'ALL' or '0'; else NULL. */
const char *ast_date_literal(const json_t *e);
/* A regular expression for the same texts. */
#define AST_DATE_LITERAL "^[0-9]{4}($|[^0-9])|([0-9][^0-9]*){6}"
/* The same as ast_date_literal(), but only if it is no valid date. */
const char *ast_invalid_date(const json_t *e);
