/* Users, roles, GRANT and REVOKE as they were written.
 *
 * Thread: plain values. Users are called as in catalog/state/access/login.h. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_PRIVILEGES_H
#define ROOST_ENGINE_PARSER_GRAMMAR_PRIVILEGES_H

#include <jansson.h>

#include "engine/parser/dialect/syntax.h"
#include "engine/parser/grammar/create_table.h"

enum sql_rights_do {
	SQL_CREATE_USER,
	SQL_ALTER_USER,
	SQL_DROP_USER,
	SQL_CREATE_ROLE,
	SQL_DROP_ROLE,
	SQL_GRANT,
	SQL_GRANT_ROLES,
	SQL_SET_ROLE,
	SQL_DEFAULT_ROLE,
	SQL_EXECUTE_AS
};
enum sql_roles { SQL_ROLES_THESE, SQL_ROLES_ALL, SQL_ROLES_NONE, SQL_ROLES_DEFAULT };

struct sql_rights {
	enum sql_rights_do does;
	bool exists;         /* IF EXISTS, IF NOT EXISTS */
	bool to_roles, take; /* take: REVOKE */
	sql_names names;     /* users, or roles, that it is about */
	sql_names roles;     /* that they get, or that become active */
	enum sql_roles which;
	char *password; /* NULL: none was said */
	bool hashed;
	bool lock, unlock; /* ACCOUNT LOCK, ACCOUNT UNLOCK */
	char *comment;
	json_t *rights; /* as grant's of catalog/state/command.h; a table without db is in the session's */
};
void sql_rights_free(struct sql_rights *r);

/* At CREATE, ALTER, DROP, GRANT, REVOKE, SET or EXECUTE; false: it is another statement of that word. */
bool sql_at_rights(const struct sql_parser *p);
int sql_parse_rights(struct sql_parser *p, struct sql_rights **ret);
/* 'name'@'hosts' */
int sql_parse_user(struct sql_parser *p, char **ret);

#endif
