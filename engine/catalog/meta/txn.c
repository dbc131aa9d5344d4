#include "engine/catalog/meta/txn.h"

#include <errno.h>

#include "engine/catalog/meta/ask.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/stored.h"
#include "engine/catalog/meta/txn_ask.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { ADDRESS_MAX = META_NAME_MAX + 16 };

void meta_txns_init(struct meta_txns *t)
{
	pthread_mutex_init(&t->lock, NULL);
	pthread_mutex_init(&t->id_lock, NULL);
	pthread_mutex_init(&t->ids_lock, NULL);
}

static void txn_clear(struct meta_txn *t)
{
	free(t->db);
	free(t->label);
	free(t->user);
	free(t->worker);
}

void meta_txns_free(struct meta_txns *t)
{
	for (size_t i = 0; i < t->running.n; i++)
		txn_clear(&t->running.v[i]);
	vec_free(&t->running);
	pthread_mutex_destroy(&t->lock);
	pthread_mutex_destroy(&t->id_lock);
	pthread_mutex_destroy(&t->ids_lock);
	vec_free(&t->ids);
}

void meta_txn_begun_free(struct meta_txn_begun *b)
{
	json_decref(b->columns);
	json_decref(b->output);
	b->columns = b->output = NULL;
}

static struct meta_txn *find(struct meta *m, int64_t txn)
{
	for (size_t i = 0; i < m->txns.running.n; i++)
		if (m->txns.running.v[i].txn == txn)
			return &m->txns.running.v[i];
	return NULL;
}

static void forget(struct meta *m, struct meta_txn *t)
{
	txn_clear(t);
	*t = m->txns.running.v[--m->txns.running.n];
}

static int check_label(const char *label, struct err *err)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789-_:.";
	size_t len = strlen(label);
	if (len > META_TXN_LABEL_MAX || strspn(label, allowed) != len)
		return err_set(err, SQL_ERR(1064),
		               "Label format error: 1 to %d letters, digits and -_:. are wanted",
		               META_TXN_LABEL_MAX);
	return 0;
}

static const struct meta_txn *find_label(const struct meta *m, const char *db, const char *label)
{
	for (size_t i = 0; i < m->txns.running.n; i++) {
		const struct meta_txn *t = &m->txns.running.v[i];
		if (strcmp(t->db, db) == 0 && strcmp(t->label, label) == 0)
			return t;
	}
	return NULL;
}

bool meta_txn_worker(struct meta *m, const char *db, const char *label, char *out, size_t size)
{
	pthread_mutex_lock(&m->txns.lock);
	const struct meta_txn *t = find_label(m, db, label);
	if (t)
		(void)snprintf(out, size, "%s", t->worker);
	pthread_mutex_unlock(&m->txns.lock);
	return t != NULL;
}

void meta_txn_state(struct meta *m, const char *db, const char *label, char out[META_TXN_STATE_MAX])
{
	pthread_mutex_lock(&m->txns.lock);
	bool running = find_label(m, db, label) != NULL;
	pthread_mutex_unlock(&m->txns.lock);
	meta_rdlock(m);
	const struct meta_load *l = meta_load_by_label(m, db, label);
	(void)snprintf(out, META_TXN_STATE_MAX, "%s", running ? "RUNNING" : l ? l->state : "");
	meta_rdunlock(m);
}

/* "FINISHED", "RUNNING" or NULL: a label is free again after its load was cancelled. */
static const char *label_state(struct meta *m, const char *db, const char *label)
{
	if (find_label(m, db, label))
		return "RUNNING";
	meta_rdlock(m);
	const struct meta_load *l = meta_load_by_label(m, db, label);
	bool finished = l && strcmp(l->state, "FINISHED") == 0;
	meta_rdunlock(m);
	return finished ? "FINISHED" : NULL;
}

static json_t *tablet_outputs(const struct meta_table *t)
{
	json_t *tablets = json_array();
	for (size_t i = 0; i < t->n_tablets; i++) {
		json_t *nodes = json_array();
		for (size_t r = 0; r < t->tablets[i].n_replicas; r++)
			json_array_append_new(nodes, json_integer(t->tablets[i].replicas[r]));
		json_array_append_new(tablets, json_pack("{s:I, s:i, s:o}", "id",
		                                         (json_int_t)t->tablets[i].id, "bucket",
		                                         t->tablets[i].bucket, "replicas", nodes));
	}
	return tablets;
}

static int object_output(const struct meta_table *t, const struct meta_txn_request *rq,
                         const char *folder, int64_t txn, json_t *output, struct err *err)
{
	json_t *s3 = NULL;
	if (!rq->s3_json)
		return err_set(err, SQL_ERR(1105),
		               "table %s.%s lives in a bucket, and no bucket is configured: set "
		               "aws_s3_path and aws_s3_endpoint in fe.conf",
		               t->db, t->name);
	if (data_json_parse(str_of(rq->s3_json), &s3, err) < 0)
		return err->code = SQL_ERR(1105);
	autofree char *prefix = xasprintf("%s%lld/%lld/", folder, (long long)t->id, (long long)txn);
	json_object_set_new(output, "s3", s3);
	json_object_set_new(output, "prefix", json_string(prefix));
	json_object_set_new(output, "rows_per_object", json_integer(META_OBJECT_ROWS));
	return 0;
}

/* rpc.h's OUTPUT, with node ids where the addresses will be. */
static int describe(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *b,
                    struct err *err)
{
	autofree char *folder = meta_objects_folder(m, rq->s3_path);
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
		return err_set(err, SQL_ERR(1471), "'%s.%s' is a materialized view, no table",
		               rq->db, rq->table);
	json_t *definition = meta_table_encode(t);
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
		if (!fallback || strcmp(fallback, "CURRENT_TIMESTAMP") != 0)
			continue;
		clock_sql(clock_real_ms(), now);
		json_object_set_new(column, "default", json_string(now));
	}
	b->output = json_pack("{s:s, s:I, s:O, s:O}", "kind",
	                      t->storage == META_LOCAL ? "tablets" : "objects", "table",
	                      (json_int_t)t->id, "columns", b->columns, "distribution",
	                      json_object_get(definition, "distribution"));
	json_decref(definition);
	json_t *merge = meta_table_merge(t);
	if (merge) {
		json_object_set(b->output, "sort", json_object_get(merge, "keys"));
		json_object_set_new(b->output, "merge", merge);
	}
	if (!merge)
		json_object_set_new(b->output, "sort", meta_table_order(t));
	if (t->partitions)
		json_object_set_new(b->output, "partitions", meta_partitions_encode(t->partitions));
	json_object_set_new(b->output, "index", meta_table_indexed(t));
	if (t->storage == META_BUCKET)
		return object_output(t, rq, folder, b->txn, b->output, err);
	json_object_set_new(b->output, "tablets", tablet_outputs(t));
	return 0;
}

/* Every replica gets its rows before a load is acknowledged, so every one must be there. */
int meta_txn_resolve(const struct meta_txn_request *rq, json_t *output, struct err *err)
{
	size_t i = 0;
	json_t *tablet = NULL;
	json_array_foreach(json_object_get(output, "tablets"), i, tablet)
	{
		json_t *replicas = json_object_get(tablet, "replicas");
		if (json_array_size(replicas) == 0)
			return err_set(err, SQL_ERR(1105), "tablet %lld has no replica left",
			               (long long)data_get_int(tablet, "id", 0));
		for (size_t r = 0; r < json_array_size(replicas); r++) {
			char address[ADDRESS_MAX] = "";
			int64_t node = json_integer_value(json_array_get(replicas, r));
			if (rq->resolve &&
			    !rq->resolve(rq->resolve_arg, node, address, sizeof(address)))
				return err_set(err, SQL_ERR(1105),
				               "tablet %lld has few replicas: backend %lld is not "
				               "alive",
				               (long long)data_get_int(tablet, "id", 0),
				               (long long)node);
			json_array_set_new(replicas, r, json_string(address));
		}
	}
	return 0;
}

/* What began before another led cannot end any more, and its label is free again. */
static void forget_older(struct meta *m, uint64_t term)
{
	for (size_t i = m->txns.running.n; i > 0; i--)
		if (m->txns.running.v[i - 1].term != term)
			forget(m, &m->txns.running.v[i - 1]);
}

static int begin_locked(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *b,
                        struct err *err)
{
	uint64_t term = meta_term(m);
	if (!term)
		return err_set(err, -EAGAIN, "no load begins here: this front end does not lead");
	forget_older(m, term);
	const char *state = label_state(m, rq->db, b->label);
	if (state) {
		(void)snprintf(b->existing, sizeof(b->existing), "%s", state);
		return META_TXN_LABEL_EXISTS;
	}
	if (m->txns.running.n >= META_TXN_RUNNING_MAX)
		return err_set(err, SQL_ERR(1105), "%d loads are running: try again later",
		               META_TXN_RUNNING_MAX);
	int rc = describe(m, rq, b, err);
	if (rc == 0 && !rq->ids)
		rc = meta_txn_resolve(rq, b->output, err);
	if (rc < 0)
		return rc;
	int64_t timeout = rq->timeout_ms > 0 ? rq->timeout_ms : META_TXN_TIMEOUT_MS;
	vec_push(&m->txns.running,
	         (struct meta_txn){ .txn = b->txn,
	                            .table = b->table,
	                            .schema = b->schema,
	                            .term = term,
	                            .begun_ms = clock_mono_ms(),
	                            .deadline_ms = deadline_in(timeout).at_ms,
	                            .db = xstrdup(rq->db),
	                            .label = xstrdup(b->label),
	                            .user = xstrdup(rq->user ? rq->user : ""),
	                            .worker = xstrdup(rq->worker ? rq->worker : "") });
	return 0;
}

static int begin_here(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *ret,
                      struct err *err)
{
	memset(ret, 0, sizeof(*ret));
	fd_random_hex(ret->query, sizeof(ret->query) / 2);
	bool made = !rq->label || !*rq->label;
	if (made)
		(void)snprintf(ret->label, sizeof(ret->label), "%s_%s",
		               rq->worker && *rq->worker ? "load" : "insert", ret->query);
	int rc = made ? 0 : check_label(rq->label, err);
	if (rc == 0 && !made)
		(void)snprintf(ret->label, sizeof(ret->label), "%s", rq->label);
	if (rc == 0)
		rc = meta_next_txn(m, &ret->txn, err);
	if (rc < 0)
		return rc;
	pthread_mutex_lock(&m->txns.lock);
	rc = begin_locked(m, rq, ret, err);
	pthread_mutex_unlock(&m->txns.lock);
	if (rc < 0)
		meta_txn_begun_free(ret);
	return rc;
}

int meta_txn_begin(struct meta *m, const struct meta_txn_request *rq, struct meta_txn_begun *ret,
                   struct err *err)
{
	struct deadline by = deadline_in(META_ASK_MS);
	int rc = 0;
	do
		rc = meta_follows(m) ? meta_txn_ask_begin(m, rq, ret, err)
		                     : begin_here(m, rq, ret, err);
	while (meta_try_again(m, rc, by));
	return rc;
}

/* A commit of a transaction that is not running: what the log says of it. */
static int committed_before(struct meta *m, int64_t txn, int64_t *ret_version, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	const struct meta_load *l = meta_state_load_by_txn(&m->state, txn);
	if (l && strcmp(l->state, "FINISHED") == 0) {
		*ret_version = l->version;
		return 0;
	}
	return err_set(
		err, SQL_ERR(1105), "transaction %lld %s%s", (long long)txn,
		l ? "was aborted: "
		  : "is not known (timed out, or the FE was restarted, or another one leads)",
		l ? l->reason : "");
}

int meta_txn_again(struct meta *m, int64_t txn, const struct meta_txn_request *rq,
                   struct meta_txn_begun *ret, struct err *err)
{
	memset(ret, 0, sizeof(*ret));
	fd_random_hex(ret->query, sizeof(ret->query) / 2);
	ret->txn = txn;
	pthread_mutex_lock(&m->txns.lock);
	const struct meta_txn *t = find(m, txn);
	meta_rdlock(m);
	const struct meta_table *table = t ? meta_table_by_id(m, t->table) : NULL;
	autofree char *db = table ? xstrdup(table->db) : NULL;
	autofree char *name = table ? xstrdup(table->name) : NULL;
	meta_rdunlock(m);
	struct meta_txn_request own = *rq;
	own.db = db;
	own.table = name;
	int rc = table ? describe(m, &own, ret, err)
	               : err_set(err, SQL_ERR(1105), "transaction %lld does not run",
	                         (long long)txn);
	if (rc == 0)
		rc = meta_txn_resolve(rq, ret->output, err);
	pthread_mutex_unlock(&m->txns.lock);
	if (rc < 0)
		meta_txn_begun_free(ret);
	return rc;
}

bool meta_txn_committed(struct meta *m, int64_t txn, int64_t *ret_version)
{
	struct err err = ERR_INIT;
	return committed_before(m, txn, ret_version, &err) == 0;
}

/* Logs that a load came to nothing; that itself may fail, and the label is then simply unknown. */
static void log_abort(struct meta *m, const struct meta_txn *t, const char *reason)
{
	struct err err = ERR_INIT;
	json_t *p = json_pack("{s:I, s:s, s:s, s:s, s:s, s:I}", "txn", (json_int_t)t->txn, "db",
	                      t->db, "label", t->label, "user", t->user, "reason", reason, "ts",
	                      (json_int_t)clock_real_ms());
	if (meta_submit_in(m, t->term, META_ABORT_LOAD, p, NULL, &err) < 0)
		log_warn("txn=%lld label=%s its end is not logged: %s", (long long)t->txn, t->label,
		         err.msg);
}

/* commit_load's payload, or replace_rows'. */
static json_t *payload_of(struct meta *m, const struct meta_txn *t,
                          const struct meta_txn_part *part)
{
	meta_rdlock(m);
	const struct meta_table *table = meta_table_by_id(m, t->table);
	const char *field = table && table->storage == META_BUCKET ? "objects" : "rowsets";
	meta_rdunlock(m);
	json_t *p = json_pack("{s:I, s:I, s:s, s:s, s:s, s:I, s:I, s:I, s:o}", "txn",
	                      (json_int_t)t->txn, "table", (json_int_t)t->table, "db", t->db,
	                      "label", t->label, "user", t->user, "ts", (json_int_t)clock_real_ms(),
	                      "rows", (json_int_t)part->rows, "bytes", (json_int_t)part->bytes,
	                      field, json_deep_copy(part->pieces));
	if (part->gone)
		json_object_set_new(p, "gone", json_deep_copy(part->gone));
	if (part->properties)
		json_object_set_new(p, "properties", json_deep_copy(part->properties));
	if (part->read)
		json_object_set_new(p, "read", json_integer(part->read));
	if (t->schema)
		json_object_set_new(p, "schema", json_integer(t->schema));
	return p;
}

/* Refused for good, not for want of disk or the like. */
static bool is_refusal(int rc)
{
	return sql_err_no(rc) != 1105 || rc == SQL_ERR(1105);
}

static void drop_refused(struct meta *m, struct meta_txn *t, const char *why)
{
	log_abort(m, t, why);
	forget(m, t);
}

static int commit_here(struct meta *m, const struct meta_txn_part *part, int64_t *ret_version,
                       struct err *err)
{
	_cleanup_json_ json_t *result = NULL;
	pthread_mutex_lock(&m->txns.lock);
	struct meta_txn *t = find(m, part->txn);
	int rc = t ? meta_submit_in(m, t->term, part->gone ? META_REPLACE_ROWS : META_COMMIT_LOAD,
	                            payload_of(m, t, part), &result, err)
	           : committed_before(m, part->txn, ret_version, err);
	if (t && rc == 0) {
		*ret_version = data_get_int(result, "version", 0);
		forget(m, t);
	} else if (t && is_refusal(rc) && !(part->again && rc == SQL_ERR(1213))) {
		drop_refused(m, t, err->msg);
	}
	pthread_mutex_unlock(&m->txns.lock);
	return rc;
}

int meta_txn_commit_part(struct meta *m, const struct meta_txn_part *part, int64_t *ret_version,
                         struct err *err)
{
	struct deadline by = deadline_in(META_ASK_MS);
	int rc = 0;
	do
		rc = meta_follows(m) ? meta_txn_ask_commit(m, part, ret_version, err)
		                     : commit_here(m, part, ret_version, err);
	while (meta_try_again(m, rc, by));
	return rc;
}

int meta_txn_commit(struct meta *m, int64_t txn, uint64_t rows, uint64_t bytes,
                    const json_t *pieces, int64_t *ret_version, struct err *err)
{
	const struct meta_txn_part part = { txn, rows, bytes, pieces, NULL, 0, NULL, false };
	return meta_txn_commit_part(m, &part, ret_version, err);
}

int meta_txn_commit_all(struct meta *m, const struct meta_txn_part *parts, size_t n,
                        struct err *err)
{
	if (meta_follows(m))
		return meta_txn_ask_commit_all(m, parts, n, err);
	json_t *loads = json_array();
	int rc = 0;
	uint64_t term = 0;
	pthread_mutex_lock(&m->txns.lock);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		const struct meta_txn *t = find(m, parts[i].txn);
		term = t && !i ? t->term : term;
		if (t && t->term == term)
			json_array_append_new(loads, payload_of(m, t, &parts[i]));
		else
			rc = err_set(err, SQL_ERR(1105),
			             "the transaction is over: its timeout has passed");
	}
	_cleanup_json_ json_t *p = json_pack("{s:o}", "loads", loads);
	if (rc == 0)
		rc = meta_submit_in(m, term, META_COMMIT_ALL, TAKE_PTR(p), NULL, err);
	for (size_t i = 0; i < n; i++) {
		struct meta_txn *t = find(m, parts[i].txn);
		if (t && rc == 0)
			forget(m, t);
		else if (t)
			drop_refused(m, t, err->msg);
	}
	pthread_mutex_unlock(&m->txns.lock);
	return rc;
}

int meta_txn_abort(struct meta *m, int64_t txn, const char *reason, struct err *err)
{
	if (meta_follows(m))
		return meta_txn_ask_abort(m, txn, reason, err);
	pthread_mutex_lock(&m->txns.lock);
	struct meta_txn *t = find(m, txn);
	if (t) {
		log_abort(m, t, reason ? reason : "");
		forget(m, t);
	}
	pthread_mutex_unlock(&m->txns.lock);
	return 0;
}

void meta_txn_sweep(struct meta *m)
{
	pthread_mutex_lock(&m->txns.lock);
	for (size_t i = m->txns.running.n; i > 0; i--) {
		struct meta_txn *t = &m->txns.running.v[i - 1];
		if (deadline_passed((struct deadline){ t->deadline_ms })) {
			log_abort(m, t, "timeout");
			forget(m, t);
		}
	}
	pthread_mutex_unlock(&m->txns.lock);
}

size_t meta_txn_running(struct meta *m)
{
	pthread_mutex_lock(&m->txns.lock);
	size_t n = m->txns.running.n;
	pthread_mutex_unlock(&m->txns.lock);
	return n;
}

int64_t meta_txn_oldest_ms(struct meta *m)
{
	pthread_mutex_lock(&m->txns.lock);
	int64_t now = clock_mono_ms(), oldest = now;
	for (size_t i = 0; i < m->txns.running.n; i++)
		if (m->txns.running.v[i].begun_ms < oldest)
			oldest = m->txns.running.v[i].begun_ms;
	pthread_mutex_unlock(&m->txns.lock);
	return now - oldest;
}

/* 0, META_TXN_BUSY or META_TXN_MOVED; with txns.lock, so that no load begins meanwhile. */
static int may_move(struct meta *m, int64_t tablet, int64_t version, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	struct meta_table *t = NULL;
	if (!meta_state_tablet(&m->state, tablet, &t))
		return err_set(err, SQL_ERR(1105), "there is no tablet %lld", (long long)tablet);
	for (size_t i = 0; i < m->txns.running.n; i++)
		if (m->txns.running.v[i].table == t->id)
			return META_TXN_BUSY;
	return t->version == version ? 0 : META_TXN_MOVED;
}

int meta_txn_set_replicas(struct meta *m, int64_t tablet, const int64_t *replicas, size_t n,
                          int64_t version, struct err *err)
{
	json_t *nodes = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(nodes, json_integer(replicas[i]));
	_cleanup_json_ json_t *p =
		json_pack("{s:I, s:o}", "tablet", (json_int_t)tablet, "replicas", nodes);
	pthread_mutex_lock(&m->txns.lock);
	uint64_t term = meta_term(m);
	int rc = term ? may_move(m, tablet, version, err)
	              : err_set(err, -EAGAIN, "this front end does not lead");
	if (rc == 0)
		rc = meta_submit_in(m, term, META_SET_REPLICAS, TAKE_PTR(p), NULL, err);
	pthread_mutex_unlock(&m->txns.lock);
	return rc;
}
