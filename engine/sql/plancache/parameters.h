/* The parameters of a query: the numbers, strings and dates after a comparison operator, in BETWEEN and in IN lists.
 *
 * Queries that differ only in these values, and not in their types, share a key in the plan cache. Prepared statements arrive with
 * their values as typed literals, so they share it too.
 * Thread: plain values. Limits: SQL_PARAMETERS_TEXT bytes of text, SQL_PARAMETERS_MAX parameters. */
#ifndef ROOST_ENGINE_SQL_PARAMETERS_H
#define ROOST_ENGINE_SQL_PARAMETERS_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/common/types/types.h"
#include "lib/base/buf.h"
#include "lib/base/str.h"

enum { SQL_PARAMETERS_TEXT = 16 * 1024, SQL_PARAMETERS_MAX = 64 };

struct sql_parameters {
	struct buf key;
	json_t *texts; /* of the values, without quotes and escapes */
	struct sql_parameter {
		uint32_t at, len;     /* in the query's text */
		enum types_kind type; /* see parser/ast/parameter.h */
	} v[SQL_PARAMETERS_MAX];
	size_t n;
};

/* Extracts a query's parameters and its key, which begins with the prefix. Returns false if the text is not a query or exceeds a limit; *ret
 * then needs no clearing. */
bool sql_parameters_of(const char *prefix, struct str sql, struct sql_parameters *ret);
void sql_parameters_clear(struct sql_parameters *p);

/* DATE or DATETIME if it is written exactly as such a value is printed; else VARCHAR. */
enum types_kind sql_parameter_string_type(struct str value);
const char *sql_parameter_text(const struct sql_parameters *p, size_t i);
json_t *sql_parameter_json(const struct sql_parameters *p, size_t i); /* an integer or a string */
/* Appends the value as a literal of DuckDB's SQL. */
void sql_parameter_print(const struct sql_parameters *p, size_t i, struct buf *out);

/* Marks their constants in the tree of the same text as candidates, except in select lists, GROUP BY and ORDER BY. counts[i]
 * gets the number of constants of parameter i. */
void sql_parameters_mark(const struct sql_parameters *p, json_t *ast, int *counts);

/* Equal for statements that differ only in literals, the length of lists of these, case and spacing. */
uint64_t sql_statement_digest(const char *db, struct str sql);

#endif
