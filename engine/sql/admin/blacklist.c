/* ADD, DELETE and SHOW BACKEND | COMPUTE NODE BLACKLIST. The columns are StarRocks'. */
#include "engine/cluster/nodes/cluster.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/show.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

int sql_run_blacklist(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                      struct err *err)
{
	DATA_EACH(id, st->payload) {
		struct cluster_node node;
		if (!cluster_node(s->server->cluster, json_integer_value(id), &node) ||
		    node.role != st->role)
			return err_set(err, SQL_ERR(1064), "There is no %s with the id %lld",
			               st->role == META_BE ? "backend" : "compute node",
			               (long long)json_integer_value(id));
	}
	json_int_t since = st->alter == SQL_ALTER_ADD ? clock_real_ms() : 0;
	DATA_EACH(id, st->payload) {
		int rc = sql_session_submit(
			s, META_SET_NODE,
			json_pack("{s:O, s:I}", "id", id, "blacklisted_ts", since), err);
		if (rc < 0)
			return rc;
	}
	cluster_kick(s->server->cluster);
	return sink->ok(sink, 0, NULL, err);
}

int sql_show_blacklist(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
#define COLUMNS \
	"AddBlackListType,LostConnectionTime,LostConnectionNumberInPeriod,CheckTimePeriod(s)"
	bool backends = q->kind == sql_show_kind("BACKEND BLACKLIST");
	size_t n = 0;
	autofree struct cluster_node *all =
		cluster_list(s->server->cluster, 1U << (backends ? META_BE : META_CN), &n);
	(void)err;
	sql_rows_init(rows, backends ? "BackendId," COLUMNS : "ComputeNodeId," COLUMNS);
#undef COLUMNS
	for (const struct cluster_node *node = all; node < all + n; node++) {
		bool manual = node->blacklisted_ts != 0;
		if (!manual && !cluster_is_cut_off(s->server->cluster, node->id))
			continue;
		sql_rows_addf(rows, "%lld", (long long)node->id);
		sql_rows_add(rows, manual ? "MANUAL" : "AUTO");
		sql_rows_add_time(rows, manual ? node->blacklisted_ts : node->cut_off_ts);
		sql_rows_add(rows, node->misses[0] ? "1" : "0");
		sql_rows_add(rows, "1");
	}
	return 0;
}
