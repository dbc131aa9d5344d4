/* Validates a parsed query, and turns its session functions into constants. */
#include "engine/parser/translate/allow.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/query/udf.h"
#include "lib/data/json.h"

static char *roles_of(void *context)
{
	return sql_depend_on_roles(context);
}

static json_t *all_roles_of(void *context)
{
	return sql_depend_on_all_roles(context);
}

/* The time zone is part of each key, and the roles are recorded where they are read. */
static void record(struct sql_query *q, const struct sql_allow_context *allow)
{
	const unsigned reads = *allow->reads;
	q->reads |= reads;
	if (reads & SQL_READS_DATE)
		sql_depend_on_date(q->cx, allow->zone, allow->now_ms);
	if (reads & SQL_READS_USER)
		sql_depend(q->cx, (struct sql_dependency){ .kind = SQL_ON_USER });
	if (reads & SQL_READS_OTHER)
		sql_depend_on_unknown(q, PROFILE_MISS_SESSION);
}

int sql_query_allow(struct sql_query *q, const char *db, json_t *node)
{
	const struct sql_query_context *cx = q->cx;
	unsigned reads = 0;
	struct sql_allow_context allow = { .db = db,
		                           .user = cx->user,
		                           .version = cx->server->version,
		                           .connection_id = cx->connection_id,
		                           .last_insert_id =
		                                   cx->session ? cx->session->last_insert_id : 0,
		                           .now_ms = cx->now_ms ? cx->now_ms : clock_real_ms(),
		                           .reads = &reads,
		                           .zone = cx->zone[0] ? cx->zone : "UTC",
		                           .warehouse = cx->warehouse,
		                           .roles = cx->session ? roles_of : NULL,
		                           .all_roles = cx->session ? all_roles_of : NULL,
		                           .roles_arg = (void *)cx,
		                           .modes = cx->modes };
	/* A table's expressions outlive the mode, and a strict statement has its own checks. */
	if ((q->stored && !q->in_view) || cx->modes & SQL_MODE_STRICT)
		allow.modes &= ~(unsigned)SQL_MODE_ALLOW_THROW_EXCEPTION;
	sql_depend_on_part(cx, META_PART_GLOBAL); /* A new function may hide a built-in one. */
	int rc = sql_udf_expand(q, db, node);
	if (rc == 0)
		rc = sql_allow(&allow, node, q->err);
	record(q, &allow);
	if (rc == 0 && q->in_view && reads & (SQL_READS_USER | SQL_READS_ROLES))
		sql_policy_guard_view(q, db, node);
	q->is_volatile |= rc == 0 && plan_tree_is_volatile(node);
	return rc;
}
