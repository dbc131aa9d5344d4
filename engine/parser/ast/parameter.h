/* Constants that stand for a parameter of a cached plan.
 *
 * Before binding, such a constant has AST_CANDIDATE: {number, type}. The binder replaces that with AST_PARAMETER: number, if it
 * treats all values of the type alike in that place. The type is BIGINT, a DECIMAL that holds all values, VARCHAR, or DATE or
 * TIMESTAMP for a string that is written exactly as such a value is printed. */
#ifndef ROOST_ENGINE_PARSER_AST_PARAMETER_H
#define ROOST_ENGINE_PARSER_AST_PARAMETER_H

#define AST_CANDIDATE "candidate"
#define AST_PARAMETER "parameter"
/* A literal in date arithmetic has this key instead: {number, type, text}. If the binder folds the arithmetic to that text, the result
 * becomes the candidate. */
#define AST_FOLDED_CANDIDATE "folded_candidate"

/* A prepared statement writes a date parameter as a literal with one of these keywords. The parser sets AST_PREPARED on its cast,
 * and the binder removes it (planner/bind/prepared_date.h). */
#define AST_PREPARED_DATE "ROOST_DATE"
#define AST_PREPARED_DATETIME "ROOST_DATETIME"
#define AST_PREPARED "prepared"

#endif
