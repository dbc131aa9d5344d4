/* Validates a parsed query, and turns its session functions into constants. */
#include "engine/parser/translate/allow.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/query/udf.h"

static char *roles_of(void *arg)
{
	return arg ? sql_active_roles(arg) : xstrdup("");
}

int sql_query_allow(struct sql_query *q, const char *db, json_t *node)
{
	const struct sql_query_context *cx = q->cx;
	struct sql_allow_context allow = { .db = db,
		                           .user = cx->user,
		                           .version = cx->server->version,
		                           .connection_id = cx->connection_id,
		                           .last_insert_id =
		                                   cx->session ? cx->session->last_insert_id : 0,
		                           .now_ms = cx->now_ms ? cx->now_ms : clock_real_ms(),
		                           .momentary = &q->momentary,
		                           .zoned = q->zoned,
		                           .zone = cx->zone[0] ? cx->zone : "UTC",
		                           .warehouse = cx->warehouse,
		                           .roles = roles_of,
		                           .roles_arg = cx->session,
		                           .modes = cx->modes };
	bool personal = false;
	if (q->in_view && cx->scope) /* which has the user and the roles */
		allow.personal = &personal;
	if (q->stored && !q->in_view) /* a table's expressions outlive the mode */
		allow.modes &= ~(unsigned)SQL_MODE_ALLOW_THROW_EXCEPTION;
	int rc = sql_udf_expand(q, db, node);
	if (rc == 0)
		rc = sql_allow(&allow, node, q->err);
	if (rc == 0 && personal)
		sql_policy_fold_view(q, db, node);
	q->is_volatile |= rc == 0 && plan_tree_is_volatile(node);
	return rc;
}
