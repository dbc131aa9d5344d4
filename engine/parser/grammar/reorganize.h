/* ALTER DATABASE … RENAME, and the forms of ALTER TABLE that stand alone. The payload of REORGANIZE is one of
 *   {distribution:[column…], buckets?}   {partition, to}   {replace:[partition…], with:[partition…], properties} */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_REORGANIZE_H
#define ROOST_ENGINE_PARSER_GRAMMAR_REORGANIZE_H

#include "engine/parser/grammar/statement.h"

/* False, with p unchanged: it is another statement. */
bool sql_parse_reorganize(struct sql_parser *p, struct sql_statement *st);
bool sql_accept_temporary(struct sql_parser *p); /* the word before PARTITION */

#endif
