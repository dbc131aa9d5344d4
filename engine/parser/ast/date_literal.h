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
/* False for digits alone, which may be an account, and for a placeholder such as 0000-00-00 or 9999-99-99. */
bool ast_is_meant_as_date(const char *text);
/* Whether the texts differ only in their digits. */
bool ast_has_same_format(const char *a, const char *b);
