#include "engine/catalog/meta/txn.h"

#include <errno.h>

#include "engine/catalog/state/buckets.h"
#include "engine/catalog/log/stats.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/meta/slowdown.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/sort_key.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/meta/txn_forward.h"
#include "engine/catalog/meta/txn_lease.h"
#include "engine/catalog/state/volume.h"
#include "engine/catalog/state/partition/partition_index.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { ADDRESS_MAX = META_NAME_MAX + 16 };

void meta_txns_init(struct meta_txns *t)
{
	pthread_mutex_init(&t->lock, NULL);
	pthread_mutex_init(&t->lag_lock, NULL);
	t->lagging = map_new(free);
	pthread_mutex_init(&t->ids_lock, NULL);
	pthread_mutex_init(&t->owned_lock, NULL);
	t->owned = json_object();
}

void meta_txns_free(struct meta_txns *t)
{
	pthread_mutex_destroy(&t->lock);
	pthread_mutex_destroy(&t->lag_lock);
	map_free(t->lagging);
	pthread_mutex_destroy(&t->ids_lock);
	vec_free(&t->ids);
	vec_free(&t->written_ids);
	pthread_mutex_destroy(&t->owned_lock);
	json_decref(t->owned);
}

static const char *const KINDS[] = { "append",     "change",  "rewrite", "overwrite",
	                             "compaction", "refresh", "alter" };

const char *meta_txn_kind_name(enum meta_txn_kind kind)
{
	return KINDS[kind];
}

enum meta_txn_kind meta_txn_kind_named(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(KINDS); i++)
		if (strcmp(KINDS[i], name) == 0)
			return (enum meta_txn_kind)i;
	return META_TXN_APPEND;
}

int meta_txn_conflict(const char *db, const char *table, struct err *err)
{
	return err_set(err, SQL_ERR(1213),
	               "Table %s.%s was changed by another transaction; try restarting transaction",
	               db, table);
}

void meta_txn_begun_free(struct meta_txn_begun *b)
{
	json_decref(b->columns);
	json_decref(b->output);
	b->columns = b->output = NULL;
}

static int check_label(const char *label, struct err *err)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789-_:.";
	size_t len = strlen(label);
	if (len > META_TXN_LABEL_MAX || strspn(label, allowed) != len)
		return err_set(
			err, SQL_ERR(1064),
			"Label format error: use 1 to %d letters, digits or the characters -_:.",
			META_TXN_LABEL_MAX);
	return 0;
}

json_t *meta_txn_by_id(struct meta *m, int64_t txn)
{
	meta_rdlock(m);
	json_t *copy = json_deep_copy(meta_state_txn(&m->state, txn));
	meta_rdunlock(m);
	return copy;
}

json_t *meta_txn_by_label(struct meta *m, const char *db, const char *label)
{
	meta_rdlock(m);
	json_t *copy = json_deep_copy(meta_state_txn_by_label(&m->state, db, label));
	meta_rdunlock(m);
	return copy;
}

json_t *meta_txn_list(struct meta *m)
{
	json_t *list = json_array(), *value;
	const char *key;
	meta_rdlock(m);
	META_EACH_TXN(t, &m->state)
	{
		json_t *copy = json_object();
		json_object_foreach(t, key, value)
		{
			json_object_set_new(copy, key,
			                    strcmp(key, "prepared") == 0 ? json_true()
			                                                 : json_deep_copy(value));
		}
		json_array_append_new(list, copy);
	}
	meta_rdunlock(m);
	return list;
}

void meta_txn_state(struct meta *m, const char *db, const char *label, char out[META_TXN_STATE_MAX])
{
	meta_rdlock(m);
	const json_t *t = meta_state_txn_by_label(&m->state, db, label);
	const char *state = meta_load_by_label(m, db, label) ? "CANCELLED" : "";
	if (meta_state_label_finished(&m->state, db, label))
		state = "FINISHED";
	else if (t)
		state = json_object_get(t, "prepared") ? "PREPARED" : "RUNNING";
	meta_rdunlock(m);
	(void)snprintf(out, META_TXN_STATE_MAX, "%s", state);
}

static json_t *tablet_outputs(const struct meta_table *t)
{
	json_t *tablets = json_array();
	for (size_t i = 0; i < t->n_tablets; i++) {
		json_t *nodes = json_array();
		for (size_t r = 0; r < t->tablets[i].n_replicas; r++)
			json_array_append_new(nodes, json_integer(t->tablets[i].replicas[r]));
		json_array_append_new(tablets,
		                      json_pack("{s:I, s:i, s:o, s:i}", "id",
		                                (json_int_t)t->tablets[i].id, "bucket",
		                                t->tablets[i].bucket, "replicas", nodes, "quorum",
		                                (int)meta_write_quorum(t, &t->tablets[i])));
	}
	return tablets;
}

static int object_output(struct meta *m, const struct meta_table *t,
                         const struct meta_txn_request *rq, json_t *output, struct err *err)
{
	json_t *s3 = NULL;
	struct meta_volume volume =
		meta_volume_of(m, t->properties, (struct meta_volume){ rq->s3_json, rq->s3_path });
	if (!volume.s3_json)
		return err_set(err, SQL_ERR(1105),
		               "table %s.%s lives in a bucket, and no bucket is configured: set "
		               "aws_s3_path and aws_s3_endpoint in fe.conf",
		               t->db, t->name);
	if (data_json_parse(str_of(volume.s3_json), &s3, err) < 0)
		return err->code = SQL_ERR(1105);
	json_object_set_new(output, "s3", s3);
	json_object_set_new(output, "prefix", json_string(volume.prefix));
	json_object_set_new(output, "rows_per_object", json_integer(META_OBJECT_ROWS));
	if (!meta_table_is_uncached(t))
		json_object_set_new(output, "cached", json_true());
	if (meta_object_buckets(t)) {
		json_object_set_new(output, "buckets", json_integer(t->buckets));
		json_object_set_new(output, "split_rows", json_integer(meta_split_rows(t)));
		/* The writer also decodes their keys, which the next scan needs for its delete vectors. */
		if ((t->keys_type == META_KEYS_PRIMARY || t->keys_type == META_KEYS_UNIQUE) &&
		    !meta_table_is_uncached(t))
			json_object_set_new(output, "segments", json_true());
	}
	return 0;
}

static void add_sort_key(const struct meta_table *t, json_t *output)
{
	json_object_set_new(output, "sort", json_deep_copy(t->sort_key));
	if (json_array_size(t->sort_key))
		json_object_set_new(output, "order", json_integer(meta_sort_order(t)));
}

/* rpc.h's OUTPUT, but for add_targets(). */
static int describe(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *b,
                    struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	if (!meta_has_db(m, rq->db))
		return err_set(err, SQL_ERR(1049), "Unknown database '%s'", rq->db);
	const struct meta_table *t = meta_table(m, rq->db, rq->table);
	if (!t)
		return err_set(err, SQL_ERR(1146), "Table '%s.%s' doesn't exist", rq->db,
		               rq->table);
	if (t->view)
		return err_set(err, SQL_ERR(1471),
		               "The target table %s of the INSERT is not insertable-into: it is a "
		               "view",
		               rq->table);
	if (rq->worker && *rq->worker && json_object_get(t->properties, META_MATERIALIZED))
		return err_set(err, SQL_ERR(1471),
		               "Cannot write to '%s.%s': it is a materialized view; use REFRESH "
		               "MATERIALIZED VIEW",
		               rq->db, rq->table);
	struct meta_table unpartitioned = *t;
	unpartitioned.partitions = NULL;
	json_t *definition = meta_table_encode(&unpartitioned);
	b->table = t->id;
	b->schema = t->schema;
	b->columns = json_incref(json_object_get(definition, "columns"));
	size_t i;
	json_t *column;
	json_array_foreach(b->columns, i, column)
	{
		const char *fallback = data_get_str(column, "default");
		char now[CLOCK_RFC3339_MAX];
		(void)json_object_del(column, "past");
		if (meta_is_auto(data_text(column, "type"), fallback))
			json_object_set_new(column, "numbered", json_true());
		if (!fallback || strcmp(fallback, "CURRENT_TIMESTAMP") != 0)
			continue;
		clock_sql(clock_real_ms(), now);
		json_object_set_new(column, "default", json_string(now));
		json_object_set_new(column, "default_in_utc", json_true());
	}
	b->output = json_pack("{s:s, s:I, s:O, s:O}", "kind",
	                      t->storage == META_LOCAL ? "tablets" : "objects", "table",
	                      (json_int_t)t->id, "columns", b->columns, "distribution",
	                      json_object_get(definition, "distribution"));
	json_decref(definition);
	json_object_set_new(b->output, "merge", meta_table_merge(t));
	add_sort_key(t, b->output);
	if (t->partitions)
		json_object_set_new(b->output, "partitions", meta_partitions_output(t->partitions));
	json_object_set_new(b->output, "index", meta_table_indexed(t));
	json_object_set_new(b->output, "compression",
	                    json_copy(json_object_get(t->properties, "compression")));
	return t->storage == META_BUCKET ? object_output(m, t, rq, b->output, err) : 0;
}

/* Replicas are read once the transaction is open, so that a tablet move sees the one or is seen by it. */
static int add_targets(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *b,
                       struct err *err)
{
	if (data_is(b->output, "kind", "objects")) {
		autofree char *folder = meta_objects_folder(m, data_text(b->output, "prefix"));
		json_object_set_new(b->output, "prefix",
		                    json_sprintf("%s%lld/%lld/", folder, (long long)b->table,
		                                 (long long)b->txn));
		return 0;
	}
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, b->table);
	if (t)
		json_object_set_new(b->output, "tablets", tablet_outputs(t));
	meta_rdunlock(m);
	if (!t)
		return err_set(err, SQL_ERR(1146), "Table '%s.%s' doesn't exist", rq->db,
		               rq->table);
	return rq->ids ? 0 : meta_txn_resolve(rq, b->output, err);
}

static int resolve_tablet(const struct meta_txn_request *rq, json_t *tablet, struct err *err)
{
	_cleanup_json_ json_t *ids = json_incref(json_object_get(tablet, "replicas")),
			      *down_ids = json_array();
	_cleanup_buf_ struct buf dead = BUF_INIT(ERR_MSG_MAX);
	long long id = data_get_int(tablet, "id", 0), n = (long long)json_array_size(ids);
	long long quorum = data_get_int(tablet, "quorum", n); /* absent from an older leader */
	if (n == 0)
		return err_set(err, SQL_ERR(1105),
		               "tablet %lld has no replica left; restore its table from a backup",
		               id);
	json_t *up = json_array(), *down = json_array(), *nodes = json_array();
	DATA_EACH(node, ids) {
		char address[ADDRESS_MAX] = "";
		bool alive = !rq->resolve || rq->resolve(rq->resolve_arg, json_integer_value(node),
		                                         address, sizeof(address));
		json_array_append_new(alive ? up : down, json_string(address));
		json_array_append(alive ? nodes : down_ids, node);
		if (!alive)
			(void)buf_addf(&dead, "; backend %lld%s%s is not alive",
			               (long long)json_integer_value(node), *address ? " at " : "",
			               address);
	}
	json_array_extend(nodes, down_ids);
	json_object_set_new(tablet, "replicas", up);
	json_object_set_new(tablet, "down", down);
	json_object_set_new(tablet, "nodes", nodes);
	if ((long long)json_array_size(up) >= quorum)
		return 0;
	return err_set(err, SQL_ERR(1105),
	               "tablet %lld has few replicas: a write needs %lld of %lld%s", id, quorum, n,
	               buf_cstr(&dead));
}

int meta_txn_resolve(const struct meta_txn_request *rq, json_t *output, struct err *err)
{
	DATA_EACH(tablet, json_object_get(output, "tablets"))
		if (resolve_tablet(rq, tablet, err) < 0)
			return err->code;
	return 0;
}

static json_t *open_command(const struct meta_config *c, uint64_t term,
                            const struct meta_txn_request *rq, const struct meta_txn_begun *b)
{
	json_int_t now = clock_real_ms();
	json_t *t = json_pack(
		"{s:I, s:I, s:s, s:s, s:b, s:s, s:s, s:I, s:I, s:o, s:s, s:s, s:I}", "table",
		(json_int_t)b->table, "schema", (json_int_t)b->schema, "db", rq->db, "label",
		b->label, "generated", !rq->label || !*rq->label, "user", rq->user ? rq->user : "",
		"request", rq->request, "ts", now, "until",
		now + (rq->timeout_ms > 0 ? rq->timeout_ms : META_TXN_TIMEOUT_MS), "leader",
		json_sprintf("%llu/%lld", (unsigned long long)term, (long long)c->start_ts),
		"worker", rq->worker, "fe", rq->fe, "started", (json_int_t)rq->started);
	json_object_set_new(t, "kind", json_string(meta_txn_kind_name(rq->kind)));
	if (rq->pins)
		json_object_set_new(t, "pins", json_true());
	if (rq->client)
		json_object_update_new(
			t, json_pack("{s:s, s:s}", "client", rq->client, "name", rq->table));
	if (rq->connection)
		json_object_set_new(t, "connection", json_integer(rq->connection));
	return json_pack("{s:i, s:o, s:I, s:I}", "n", 1, "open", t, "labels_since",
	                 c->label_keep_ms ? now - c->label_keep_ms : 0, "labels_max",
	                 (json_int_t)(c->labels_max ? c->labels_max : INT64_MAX));
}

/* An ALTER sees only open transactions, so it may have come between describe() and the opening. */
static bool missed_auto_increment(struct meta *m, const struct meta_txn_begun *b)
{
	DATA_EACH(column, b->columns)
		if (json_object_get(column, "numbered"))
			return false;
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, b->table);
	return t && meta_auto_column(t);
}

/* So may a RENAME or SWAP, whose policies the write was not checked against. */
static bool missed_new_name(struct meta *m, const struct meta_txn_request *rq,
                            const struct meta_txn_begun *b)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, b->table);
	return t && t->policies && t != meta_table(m, rq->db, rq->table);
}

static int begin_here(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *b,
                      struct err *err)
{
	_cleanup_json_ json_t *result = NULL;
	uint64_t term = 0;
	fd_random_hex(b->query, sizeof(b->query) / 2);
	if (rq->label && *rq->label)
		(void)snprintf(b->label, sizeof(b->label), "%s", rq->label);
	else
		(void)snprintf(b->label, sizeof(b->label), "%s_%.32s",
		               *rq->worker ? "load" : "insert", rq->request);
	if (meta_txn_running(m) >= META_TXN_RUNNING_MAX)
		return err_set(err, SQL_ERR(1105),
		               "Could not start the load: %d loads are running, which is the "
		               "limit; try again later",
		               META_TXN_RUNNING_MAX);
	int rc = meta_txn_term(m, &term, err);
	if (rc == 0)
		rc = describe(m, rq, b, err);
	if (rc < 0)
		return rc;
	if (rq->pins) /* not between the check of a compaction and its commit */
		pthread_mutex_lock(&m->txns.lock);
	rc = meta_submit_in(m, term, META_RESERVE_TXNS, open_command(&m->config, term, rq, b),
	                    &result, err);
	if (rq->pins)
		pthread_mutex_unlock(&m->txns.lock);
	if (rc < 0)
		return rc;
	data_get_copy(result, "existing", b->existing, sizeof(b->existing));
	if (*b->existing)
		return META_TXN_LABEL_EXISTS;
	b->txn = data_get_int(result, "open.txn", 0);
	if (data_get_int(result, "open.schema", 0) != b->schema ||
	    data_get_int(result, "open.table", 0) != b->table)
		return err_set(err, SQL_ERR(1213),
		               "Table %s.%s was altered during a failover; try again", rq->db,
		               rq->table);
	if (missed_auto_increment(m, b) || missed_new_name(m, rq, b))
		return meta_txn_conflict(rq->db, rq->table, err);
	int64_t delay = rq->kind == META_TXN_APPEND ? meta_slowdown_take(b->table) : 0;
	if (delay)
		json_object_set_new(b->output, "delay_ms", json_integer(delay));
	return add_targets(m, rq, b, err);
}

int meta_txn_begin(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *ret,
                   struct err *err)
{
	struct deadline by = deadline_in(META_ASK_MS);
	struct err ignored = ERR_INIT;
	struct meta_txn_request own = *rq;
	char request[sizeof(ret->query)];
	autofree char *self =
		xasprintf("%s:%d", m->config.host ? m->config.host : "", m->config.edit_log_port);
	fd_random_hex(request, sizeof(request) / 2);
	own.request = rq->request ? rq->request : request;
	own.worker = rq->worker ? rq->worker : "";
	own.fe = rq->fe ? rq->fe : self;
	own.started = rq->fe || *own.worker ? rq->started : m->config.start_ts;
	memset(ret, 0, sizeof(*ret));
	int rc = rq->label ? check_label(rq->label, err) : 0;
	if (rc < 0)
		return rc;
	bool owns = !rq->fe && !*own.worker;
	if (owns)
		meta_txn_own(m, own.request, 0);
	do {
		rc = meta_follows(m) ? meta_txn_ask_begin(m, &own, ret, err)
		                     : begin_here(m, &own, ret, err);
		if (rc != 0)
			meta_txn_begun_free(ret);
	} while (meta_txn_retry(m, rc, by));
	if (!meta_follows(m))
		meta_stat_add(ret->txn ? META_STAT_TXN_BEGUN : META_STAT_TXN_REJECTED, 1);
	if (owns)
		meta_txn_own(m, own.request, rc == 0 ? ret->txn : META_TXN_NONE);
	if (rc < 0 && ret->txn)
		(void)meta_txn_abort(m, ret->txn, err->msg, &ignored);
	if (rc == 0 && owns &&
	    json_object_get(ret->output, "delay_ms")) /* a worker waits by itself */
		clock_sleep_ms(data_get_int(ret->output, "delay_ms", 0));
	return rc;
}

int meta_txn_again(struct meta *m, int64_t txn, const struct meta_txn_request *rq,
                   struct meta_txn_begun *ret, struct err *err)
{
	memset(ret, 0, sizeof(*ret));
	fd_random_hex(ret->query, sizeof(ret->query) / 2);
	ret->txn = txn;
	meta_rdlock(m);
	const struct meta_table *table =
		meta_table_by_id(m, data_get_int(meta_state_txn(&m->state, txn), "table", 0));
	autofree char *db = table ? xstrdup(table->db) : NULL;
	autofree char *name = table ? xstrdup(table->name) : NULL;
	meta_rdunlock(m);
	struct meta_txn_request own = *rq;
	own.db = db;
	own.table = name;
	int rc = table ? describe(m, &own, ret, err)
	               : err_set(err, SQL_ERR(1105),
	                         "Transaction %lld is not running; it has ended or timed out",
	                         (long long)txn);
	if (rc == 0)
		rc = add_targets(m, &own, ret, err);
	if (rc < 0)
		meta_txn_begun_free(ret);
	return rc;
}

size_t meta_txn_running(struct meta *m)
{
	meta_rdlock(m);
	size_t n = json_object_size(m->state.transactions);
	meta_rdunlock(m);
	return n;
}

int64_t meta_txn_oldest_ms(struct meta *m)
{
	int64_t now = clock_real_ms(), oldest = now;
	meta_rdlock(m);
	META_EACH_TXN(t, &m->state)
	{
		if (!json_object_get(t, "prepared") && data_get_int(t, "ts", now) < oldest)
			oldest = data_get_int(t, "ts", now);
	}
	meta_rdunlock(m);
	return now - oldest;
}
