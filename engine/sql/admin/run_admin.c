#include "engine/cluster/nodes/health.h"
#include "engine/cluster/nodes/location.h"
#include "engine/sql/session/run.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

struct found {
	bool there;
	int64_t id, warehouse;
	bool decommissioned;
};

static struct found find(struct sql_session *s, enum meta_role role, const struct sql_address *a)
{
	struct meta *m = s->server->meta;
	struct found f = { 0 };
	meta_rdlock(m);
	const struct meta_node *n = meta_node_at(m, role, a->host, a->port);
	if (n)
		f = (struct found){ true, n->id, n->warehouse, n->decommissioned };
	meta_rdunlock(m);
	return f;
}

static const char *words(enum meta_role role)
{
	return role == META_BE ? "backend" : "compute node";
}

/* An address is taken by a node of either kind. */
static int check_new(struct sql_session *s, const struct sql_address *a, struct err *err)
{
	for (int role = META_BE; role <= META_CN; role++) {
		if (find(s, (enum meta_role)role, a).there)
			return err_set(err, SQL_ERR(1064), "Same %s already exists[%s:%d]",
			               words((enum meta_role)role), a->host, a->port);
	}
	return 0;
}

static int check_there(struct sql_session *s, enum meta_role role, const struct sql_address *a,
                       struct found *ret, struct err *err)
{
	*ret = find(s, role, a);
	if (!ret->there)
		return err_set(err, SQL_ERR(1064), "%s does not exists[%s:%d]", words(role),
		               a->host, a->port);
	return 0;
}

static int check_not_last(struct sql_session *s, int64_t node, const struct sql_address *a,
                          struct err *err)
{
	_cleanup_json_ json_t *health = NULL;
	int rc = cluster_health(s->server->cluster, &health, err);
	const char *table =
		data_get_str(data_find_int(json_object_get(health, "sole"), "node", node), "table");
	if (!table)
		return rc;
	return err_set(err, SQL_ERR(1064),
	               "Tables such as [%s] on the backend[%s:%d] have only one "
	               "replica. To avoid data loss, please change the replication_num "
	               "of [%s] to three. ALTER SYSTEM DROP BACKEND <backends> FORCE "
	               "can be used to forcibly drop the backend.",
	               table, a->host, a->port, table);
}

static int modify(struct sql_session *s, const json_t *properties, int64_t node, struct err *err)
{
	const char *location = cluster_location_of(properties);
	char label[META_LOCATION_MAX] = "";
	if (!location || json_object_size(properties) != 1)
		return err_set(err, SQL_ERR(1064),
		               "MODIFY BACKEND supports only the property '" CLUSTER_LOCATION "'");
	if (!cluster_location_valid(location))
		return err_set(err, SQL_ERR(1064),
		               "Invalid location format: '%.200s'; use 'key:value', or '' for none",
		               location);
	for (size_t n = 0; *location; location++)
		if (*location > ' ')
			label[n++] = *location;
	return sql_session_submit(
		s, META_SET_NODE,
		json_pack("{s:I, s:s}", "id", (json_int_t)node, "location", label), err);
}

static int add(struct sql_session *s, const struct sql_statement *st, const struct sql_address *a,
               struct err *err)
{
	return sql_session_submit(
		s, META_ADD_NODE,
		json_pack("{s:s*, s:s, s:s, s:i, s:I}", "warehouse", st->warehouse, "role",
	                  st->role == META_BE ? "be" : "cn", "host", a->host, "heartbeat_port",
	                  a->port, "ts", (json_int_t)clock_real_ms()),
		err);
}

static int drop(struct sql_session *s, enum meta_role role, const struct sql_address *a,
                struct err *err)
{
	/* Tablets with another live replica may lose this one: checked before. */
	return sql_session_submit(s, META_DROP_NODE,
	                          json_pack("{s:s, s:s, s:i, s:b}", "role",
	                                    role == META_BE ? "be" : "cn", "host", a->host,
	                                    "heartbeat_port", a->port, "force", true),
	                          err);
}

/* Whether the statement may do what it says to this node. */
static int check(struct sql_session *s, const struct sql_statement *st, const struct sql_address *a,
                 struct found *ret, struct err *err)
{
	if (st->alter == SQL_ALTER_ADD)
		return check_new(s, a, err);
	int64_t warehouse = 0;
	int rc = meta_warehouse_id(s->server->meta, st->warehouse, &warehouse, err);
	if (rc == 0)
		rc = check_there(s, st->role, a, ret, err);
	if (rc < 0)
		return rc;
	if (st->warehouse && warehouse != ret->warehouse)
		return err_set(err, SQL_ERR(1064), "%s [%s:%d] does not belong to warehouse %s",
		               words(st->role), a->host, a->port, st->warehouse);
	if (st->alter == SQL_ALTER_DROP && st->role == META_BE && !st->force)
		return check_not_last(s, ret->id, a, err);
	if (st->alter == SQL_ALTER_DECOMMISSION && !ret->decommissioned)
		return cluster_can_decommission(s->server->cluster, ret->id, err);
	return 0;
}

static int change(struct sql_session *s, const struct sql_statement *st,
                  const struct sql_address *a, const struct found *f, struct err *err)
{
	switch (st->alter) {
	case SQL_ALTER_ADD:
		return add(s, st, a, err);
	case SQL_ALTER_MODIFY:
		return modify(s, st->payload, f->id, err);
	case SQL_ALTER_DROP:
		return drop(s, st->role, a, err);
	default:
		return sql_session_submit(s, META_SET_NODE,
		                          json_pack("{s:I, s:b}", "id", (json_int_t)f->id,
		                                    "decommissioned",
		                                    st->alter == SQL_ALTER_DECOMMISSION),
		                          err);
	}
}

int sql_run_alter_system(struct sql_session *s, const struct sql_statement *st,
                         struct sql_sink *sink, struct err *err)
{
	autofree struct found *found = xcalloc(st->nodes.n, sizeof(*found));
	int rc = 0;
	if (st->member != SQL_MEMBER_WORKER) {
		rc = sql_alter_frontends(s, st, err);
		return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
	}
	/* All are looked at first, so that a wrong address in a list changes nothing. */
	for (size_t i = 0; rc == 0 && i < st->nodes.n; i++)
		rc = check(s, st, &st->nodes.v[i], &found[i], err);
	for (size_t i = 0; rc == 0 && i < st->nodes.n; i++)
		rc = change(s, st, &st->nodes.v[i], &found[i], err);
	if (rc < 0)
		return rc;
	cluster_kick(s->server->cluster);
	return sink->ok(sink, 0, NULL, err);
}
