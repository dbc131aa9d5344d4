/* The statements and calls that change an FE's state.
 *
 * Thread: a `struct ask` belongs to one thread. */
#ifndef ROOST_OPERATOR_ACT_FE_PRIV_H
#define ROOST_OPERATOR_ACT_FE_PRIV_H

#include "operator/act/fe.h"
#include "operator/observe/ask.h"

/* Opens the connection that statements go by: the operator's own user's where target.sql_user {name, secret} says
 * so, else root's (fe_password.c). */
int act_open(struct ask *a, struct mysqlc **ret, struct err *err);
/* root's; changes root's password to the one of target.root_secret. */
int act_open_root(struct ask *a, struct mysqlc **ret, struct err *err);
/* As root only when target.root_secret holds another password than the one that opened last. */
int act_rotate_root(struct ask *a, struct err *err);
/* The operator's own user: made by root when the FE does not let it in (fe_user.c). */
int act_open_user(struct ask *a, const char *user, struct mysqlc **ret, struct err *err);
/* A statement that it needs was refused: its rights are given anew at the next ask. */
void act_user_doubt(struct ask *a);
/* Of a cluster that is gone; a warehouse's going only makes it asked anew. */
void act_user_forget(const char *uid);

/* Whether the result of SHOW DATABASES has one besides the system's (snapshots.c). */
bool act_lists_databases(const struct mysqlc_result *shown);

/* Labels the backends of the answer with the zones of the Nodes in target.want.zones (fe_zones.c). */
void act_label_zones(struct ask *a, struct mysqlc *sql);

/* Marks of Roost's own FEs, for the intents that ask for it (fe_drain.c). */
void act_drain(struct ask *a, struct http_client *http, const json_t *intents);

/* Sends the intent's statement if it is still right; why it was refused goes into the answer. */
void act_carry_out(struct ask *a, struct mysqlc *sql, const json_t *intent);
/* Sends DROP WAREHOUSE only while the live CR is being deleted. */
void act_drop_warehouse(struct ask *a, struct mysqlc *sql, const json_t *intent);

#endif
