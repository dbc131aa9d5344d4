/* The GRANT and REVOKE statements that give an account exactly the roles and privileges of its resource. Thread: pure functions.
 *
 * A grant set is an object whose values are {privilege, type, database?, name?, option} or {role}, keyed by their own text. */
#ifndef ROOST_OPERATOR_ACT_GRANTS_H
#define ROOST_OPERATOR_ACT_GRANTS_H

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/mysql/client.h"

/* Adds spec.roles and spec.grants to the set. -EINVAL names the first malformed grant. */
int act_grants_declared(const json_t *spec, json_t *set, struct err *err);
/* Each adds the rows of one grantee: of sys.grants_to_users or sys.grants_to_roles, and of sys.role_edges. Privileges that a
 * resource cannot declare are skipped. */
void act_grants_held(const struct mysqlc_result *rows, const char *grantee, json_t *set);
void act_roles_held(const struct mysqlc_result *rows, const char *column, const char *grantee,
                    json_t *set);
/* account: "USER 'a'@'%'" or "ROLE 'r'". */
void act_grant_statement(const json_t *grant, bool revoke, const char *account, struct buf *out);

#endif
