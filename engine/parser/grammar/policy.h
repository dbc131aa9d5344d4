/* Row access policies and masking policies (catalog/state/access/policy.h).
 *
 * SQL_STATEMENT_POLICY has the payload {kind, is?}: CREATE gives all of is, ALTER its body, and DROP none.
 * SQL_STATEMENT_TABLE_POLICIES has the steps {attach: ATTACHMENT} and {detach: pattern}. Their db and columns may be absent. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_POLICY_H
#define ROOST_ENGINE_PARSER_GRAMMAR_POLICY_H

#include "engine/parser/grammar/statement.h"

/* False: it is another statement; else p->rc tells. */
bool sql_parse_policy(struct sql_parser *p, struct sql_statement *st);
/* CREATE TABLE's WITH MASKING POLICY of a column, or with NULL its WITH ROW ACCESS POLICY. Adds a step; false: there is none. */
bool sql_accept_policy(struct sql_parser *p, const char *column, json_t **steps);
/* The reverse, for SHOW CREATE TABLE. */
void sql_policies_ddl(struct buf *b, const json_t *attachments, const char *column,
                      bool with_catalog);

#endif
