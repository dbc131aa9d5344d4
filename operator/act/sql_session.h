/* The statements behind RoostDatabase, RoostRole and RoostUser, sent as root. Only differences are written, so a cluster that
 * matches its resources is only read. Thread: a session is one thread's. */
#ifndef ROOST_OPERATOR_ACT_SQL_SESSION_H
#define ROOST_OPERATOR_ACT_SQL_SESSION_H

#include "operator/act/fe.h"

struct act_sql;

/* Connects and reads the databases, accounts and privileges. target (fe.h) and config are borrowed. */
int act_sql_open(struct kube_client *kube, const json_t *target, const struct act_fe_config *config,
                 struct act_sql **ret, struct err *err);
void act_sql_close(struct act_sql *s);
DEFINE_CLEANUP(struct act_sql, act_sql_close)

/* The cluster had no database when the session was opened. */
bool act_sql_is_empty(const struct act_sql *s);

struct act_sql_result {
	const char *reason; /* The condition's reason after a failure, or NULL. */
	struct err err;
	json_t *status; /* The caller's object, which receives fields of the resource's status. */
};

/* Each of these functions takes a RoostDatabase, RoostRole or RoostUser. */
void act_sql_create(struct act_sql *s, const json_t *resource, struct act_sql_result *result);
/* Revokes first, and continues after a refused statement. The result keeps its first failure. */
void act_sql_grant(struct act_sql *s, const json_t *resource, struct act_sql_result *result);
/* Creates a missing RoostUser whose grants are SQL, such as "SELECT ON shop.*". It revokes nothing. */
void act_sql_add_user(struct act_sql *s, const json_t *user, struct act_sql_result *result);
/* Locks a user, or revokes the privileges and roles of a role. */
void act_sql_end_access(struct act_sql *s, const json_t *resource, struct act_sql_result *result);
void act_sql_drop(struct act_sql *s, const json_t *resource, struct act_sql_result *result);

#endif
