/* Quoted literals of the mode STANDARD_SQL, which take the type of the values beside them. Thread: values of one thread. */
#ifndef ROOST_ENGINE_PARSER_AST_UNTYPED_H
#define ROOST_ENGINE_PARSER_AST_UNTYPED_H

#include <jansson.h>

#include "engine/common/types/types.h"

/* Set by the parser and removed by the binder. It is true on such a literal. A slot of packed VALUES has one of its texts instead;
 * the others convert to the same types. */
#define AST_UNTYPED "untyped"

/* The text as a bound constant for use beside a value of type `other`; NULL: it is no such value. A number keeps all its digits. */
json_t *ast_untyped_as(const char *text, struct types_type other, struct types_type *ret);
/* Whether the text is a time such as '10:30', which a cast does not read. */
bool ast_untyped_lacks_seconds(const char *text);
/* Before binding, for a value that is stored in a column of that type. Assignment converts all but the words for a boolean. */
void ast_untyped_assign(json_t *e, const char *type);

#endif
