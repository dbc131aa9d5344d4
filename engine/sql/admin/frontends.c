/* ALTER SYSTEM ADD|DROP FOLLOWER|OBSERVER and SHOW FRONTENDS. Columns, their order and their values match StarRocks: scripts
 * search for LEADER, and read the host from the second column. */
#include "engine/catalog/state/frontends.h"
#include "engine/sql/session/run.h"
#include "lib/base/clock.h"

int sql_alter_frontends(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	struct meta *m = s->server->meta;
	bool observer = st->member == SQL_MEMBER_OBSERVER;
	if (st->alter == SQL_ALTER_TRANSFER)
		return meta_transfer_leader(m, st->nodes.v[0].host, st->nodes.v[0].port, err);
	for (size_t i = 0; i < st->nodes.n; i++) {
		const struct sql_address *a = &st->nodes.v[i];
		int rc = st->alter == SQL_ALTER_ADD
		                 ? meta_add_frontend(m, a->host, a->port, observer, err)
		                 : meta_drop_frontend(m, a->host, a->port, observer, err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static const char *role_of(const struct meta_frontend *f)
{
	return f->leader ? "LEADER" : f->observer ? "OBSERVER" : "FOLLOWER";
}

static const char *error_of(const struct meta_frontend *f)
{
	if (f->unwritable)
		return "cannot write its catalog log: check its disk";
	if (f->lags && f->alive)
		return "lags behind the leader: check its disk and its log";
	if (f->self)
		return "";
	if (!f->id)
		return "has not joined yet: it is to start with --helper";
	if (!f->alive)
		return "does not answer";
	return f->voter || f->observer ? "" : "gets the catalog, and votes once it has it";
}

static int port_of(int its, int ours)
{
	return its ? its : ours; /* before it has joined, as this one is configured */
}

int sql_show_frontends(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	const struct sql_server *own = s->server;
	struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	size_t n = meta_frontends_seen(own->meta, all);
	(void)q;
	(void)err;
	sql_rows_init(rows,
	              "Name,IP,EditLogPort,HttpPort,QueryPort,RpcPort,Role,ClusterId,Join,Alive,"
	              "ReplayedJournalId,LastHeartbeat,IsHelper,ErrMsg,StartTime,Version");
	for (size_t i = 0; i < n; i++) {
		const struct meta_frontend *f = &all[i];
		const char *host = f->host[0] ? f->host : own->fe_host;
		int port = port_of(f->edit_log_port, own->edit_log_port);
		int64_t start_ts = f->self ? own->start_ts : f->start_ts;
		sql_rows_addf(rows, "%s_%d_%lld", host, port,
		              (long long)(f->added_ts ? f->added_ts : start_ts));
		sql_rows_add(rows, host);
		sql_rows_addf(rows, "%d", port);
		sql_rows_addf(rows, "%d", port_of(f->http_port, own->http_port));
		sql_rows_addf(rows, "%d", port_of(f->query_port, own->query_port));
		sql_rows_addf(rows, "%d", port_of(f->rpc_port, own->rpc_port));
		sql_rows_add(rows, role_of(f));
		sql_rows_addf(rows, "%lld", (long long)meta_cluster_id(own->meta));
		sql_rows_add(rows, f->id || f->self ? "true" : "false");
		sql_rows_add(rows, f->alive ? "true" : "false");
		sql_rows_addf(rows, "%lld", (long long)f->replayed);
		sql_rows_add_time(rows, f->heard_ts);
		sql_rows_add(rows, f->observer ? "false" : "true");
		sql_rows_add(rows, error_of(f));
		sql_rows_add_time(rows, start_ts);
		sql_rows_add(rows, f->version[0] ? f->version : f->self ? own->version : "");
	}
	free(all);
	return 0;
}
