/* The statements and calls that change an FE's state.
 *
 * Thread: a `struct ask` belongs to one thread. */
#ifndef ROOST_OPERATOR_ACT_FE_PRIV_H
#define ROOST_OPERATOR_ACT_FE_PRIV_H

#include "operator/act/fe.h"
#include "operator/observe/ask.h"

/* Connects as the operator's own user if target.sql_user {name, secret} is set, and otherwise as root (fe_password.c). */
int act_open(struct ask *a, struct mysqlc **ret, struct err *err);
/* Connects as root, and changes root's password to that of target.root_secret. */
int act_open_root(struct ask *a, struct mysqlc **ret, struct err *err);
/* Connects as root only if the password in target.root_secret differs from that of the last login. */
int act_rotate_root(struct ask *a, struct err *err);
/* Connects as the operator's own user. Root creates that user if the FE rejects the login (fe_user.c). */
int act_open_user(struct ask *a, const char *user, struct mysqlc **ret, struct err *err);
/* Records that a statement was rejected, so that the next poll grants the user's privileges again. */
void act_user_doubt(struct ask *a);
/* Forgets the user of a deleted cluster. For a deleted warehouse, this only causes another check. */
void act_user_forget(const char *uid);

/* Returns whether the result of SHOW DATABASES has a database other than the system databases (snapshots.c). */
bool act_lists_databases(const struct mysqlc_result *shown);

/* Labels the backends of the answer with the zones of the Nodes in target.want.zones (fe_zones.c). */
void act_label_zones(struct ask *a, struct mysqlc *sql);

/* Marks the intents' CNs as draining on each of Roost's own FEs (fe_drain.c). */
void act_drain(struct ask *a, struct http_client *http, const json_t *intents);

/* Sends the intent's statement if it is still valid. The answer records the reason for a rejection. */
void act_carry_out(struct ask *a, struct mysqlc *sql, const json_t *intent);
/* Sends DROP WAREHOUSE only while the live CR is being deleted. */
void act_drop_warehouse(struct ask *a, struct mysqlc *sql, const json_t *intent);

#endif
