/* Validates a parsed query, and turns its session functions into constants. */
#include "engine/parser/translate/allow.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/query/udf.h"
#include "lib/data/json.h"

static char *roles_of(void *arg)
{
	return arg ? sql_active_roles(arg) : xstrdup("");
}

static json_t *all_roles_of(void *arg)
{
	const struct sql_session *s = arg;
	if (!s)
		return NULL;
	if (strcmp(s->user, "root") == 0)
		return json_pack("{s:b}", "root", true);
	const struct meta_who me = sql_who(s);
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	_cleanup_json_ json_t *queue = json_pack("[s]", "public"),
			      *active = meta_roles_of(m, &me, true);
	json_array_extend(queue, active);
	json_t *all = json_object();
	for (size_t i = 0; i < json_array_size(queue); i++) {
		const char *name = json_string_value(json_array_get(queue, i));
		const struct meta_account *role = meta_account(m, name, true);
		if (role && !json_object_get(all, name))
			json_array_extend(queue, role->roles);
		json_object_set_new(all, name, json_true());
	}
	return all;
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
		                           .all_roles = all_roles_of,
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
