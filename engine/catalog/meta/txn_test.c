/* Tier: not in make test-quick. */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/catalog/log/log.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/txn_lease.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { THREADS = 4, LOADS = 25 };

struct fixture {
	char dir[32];
	struct meta *m;
	int64_t be[2];
	int64_t tablet;
};

static json_t *parse(const char *text)
{
	struct err err = ERR_INIT;
	json_t *j = NULL;
	assert_int_equal(data_json_parse(str_of(text), &j, &err), 0);
	return j;
}

static int64_t submit(struct meta *m, enum meta_command c, json_t *p, const char *field)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *result = NULL;
	assert_int_equal(meta_submit(m, c, p, &result, &err), 0);
	return data_get_int(result, field, 0);
}

static int setup(void **state)
{
	struct err err = ERR_INIT;
	struct fixture *f = xcalloc(1, sizeof(*f));
	(void)snprintf(f->dir, sizeof(f->dir), "/tmp/roost-txn-XXXXXX");
	if (!mkdtemp(f->dir) || meta_open(f->dir, &f->m, &err) < 0)
		return -1;
	(void)submit(f->m, META_CREATE_DATABASE, parse("{\"name\":\"d\"}"), "id");
	for (int i = 0; i < 2; i++)
		f->be[i] = submit(f->m, META_ADD_NODE,
		                  json_pack("{s:s, s:s, s:i, s:i}", "role", "be", "host", "h",
		                            "heartbeat_port", 9050 + i, "ts", 0),
		                  "id");
	static const char columns[] =
		"[{\"name\":\"k\",\"type\":\"BIGINT\",\"declared\":\"bigint\"}]";
	(void)submit(f->m, META_CREATE_TABLE,
	             json_pack("{s:s, s:s, s:o, s:[s], s:i, s:i, s:s, s:[[I]]}", "db", "d", "name",
	                       "t", "columns", parse(columns), "distribution", "k", "buckets", 1,
	                       "replication_num", 1, "storage", "local", "replicas",
	                       (json_int_t)f->be[0]),
	             "id");
	(void)submit(f->m, META_CREATE_TABLE,
	             json_pack("{s:s, s:s, s:o, s:i, s:i, s:s}", "db", "d", "name", "b", "columns",
	                       parse(columns), "buckets", 1, "replication_num", 1, "storage",
	                       "bucket"),
	             "id");
	meta_rdlock(f->m);
	f->tablet = meta_table(f->m, "d", "t")->tablets[0].id;
	meta_rdunlock(f->m);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	meta_close(f->m);
	int rc = fd_rm_rf(f->dir, &err);
	free(f);
	return rc;
}

static bool alive(void *arg, int64_t node, char *out, size_t size)
{
	const struct fixture *f = arg;
	(void)snprintf(out, size, "h:%lld", (long long)(node - f->be[0]));
	return node == f->be[0];
}

static int begin(struct fixture *f, const char *table, const char *label, struct meta_txn_begun *b)
{
	struct err err = ERR_INIT;
	struct meta_txn_request rq = { .db = "d",
		                       .table = table,
		                       .label = label,
		                       .user = "root",
		                       .resolve = alive,
		                       .resolve_arg = f };
	return meta_txn_begin(f->m, &rq, b, &err);
}

static json_t *rowset(const struct fixture *f, const char *id)
{
	return json_pack("[{s:I, s:s, s:i, s:i, s:s}]", "tablet", (json_int_t)f->tablet, "id", id,
	                 "rows", 1, "bytes", 10, "crc", "00000000");
}

static uint64_t rows_of(struct fixture *f, const char *table)
{
	meta_rdlock(f->m);
	const struct meta_table *t = meta_table(f->m, "d", table);
	uint64_t rows = t ? t->rows : 0;
	meta_rdunlock(f->m);
	return rows;
}

/* Into two tables; again when one is gone, which takes the other's rows with it. */
static void several_loads_end_as_one(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	(void)submit(f->m, META_CREATE_TABLE,
	             json_pack("{s:s, s:s, s:[{s:s, s:s, s:s}], s:i, s:i, s:s, s:[[I]]}", "db", "d",
	                       "name", "u", "columns", "name", "k", "type", "BIGINT", "declared",
	                       "bigint", "buckets", 1, "replication_num", 1, "storage", "local",
	                       "replicas", (json_int_t)f->be[0]),
	             "id");
	for (int round = 0; round < 2; round++) {
		_cleanup_meta_txn_ struct meta_txn_begun t, b;
		assert_int_equal(begin(f, "t", NULL, &t), 0);
		assert_int_equal(begin(f, "u", NULL, &b), 0);
		_cleanup_json_ json_t *rows = rowset(f, t.query), *others = rowset(f, b.query);
		json_object_set(json_array_get(others, 0), "tablet",
		                data_get(b.output, "tablets.0.id"));
		const struct meta_txn_part parts[] = {
			{ .txn = t.txn, .rows = 1, .bytes = 10, .pieces = rows },
			{ .txn = b.txn, .rows = 1, .bytes = 10, .pieces = others }
		};
		if (round == 1)
			(void)submit(f->m, META_DROP_TABLE, parse("{\"db\":\"d\",\"name\":\"u\"}"),
			             "id");
		assert_int_equal(meta_txn_commit_all(f->m, parts, ARRAY_LEN(parts), &err),
		                 round ? SQL_ERR(1146) : 0);
		assert_int_equal(rows_of(f, "t"), 1);
		assert_int_equal(rows_of(f, "u"), round ? 0 : 1);
		assert_int_equal(meta_txn_running(f->m), 0);
	}
	meta_close(f->m);
	assert_int_equal(meta_open(f->dir, &f->m, &err), 0);
	assert_int_equal(rows_of(f, "t"), 1);
}

/* What was loaded while older rows were put together is newer than what they became, and whoever read before a change of
 * keys reads again. */
static void newer_rows_stay_newer(void **state)
{
	static const char *const ids[] = { "0000000000000000000000000000000a",
		                           "0000000000000000000000000000000b",
		                           "0000000000000000000000000000000c" };
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version;
	(void)submit(f->m, META_DROP_TABLE, parse("{\"db\":\"d\",\"name\":\"t\"}"), "id");
	(void)submit(f->m, META_CREATE_TABLE,
	             json_pack("{s:s, s:s, s:s, s:[{s:s, s:s, s:s, s:b}], s:[s], s:i, s:i, s:s, "
	                       "s:[[I]]}",
	                       "db", "d", "name", "t", "keys_type", "PRIMARY", "columns", "name",
	                       "k", "type", "BIGINT", "declared", "bigint", "key", 1,
	                       "distribution", "k", "buckets", 1, "replication_num", 1, "storage",
	                       "local", "replicas", (json_int_t)f->be[0]),
	             "id");
	meta_rdlock(f->m);
	f->tablet = meta_table(f->m, "d", "t")->tablets[0].id;
	meta_rdunlock(f->m);
	_cleanup_json_ json_t *gone = json_pack("[s]", ids[0]);
	for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
		_cleanup_meta_txn_ struct meta_txn_begun b;
		_cleanup_json_ json_t *pieces = rowset(f, ids[i]);
		const struct meta_txn_part part = {
			.rows = 1, .bytes = 10, .pieces = pieces, .gone = i == 2 ? gone : NULL
		};
		assert_int_equal(begin(f, "t", NULL, &b), 0);
		assert_string_equal(data_get_str(b.output, "merge.keys.0"), "k");
		struct meta_txn_part own = part;
		own.txn = b.txn;
		assert_int_equal(meta_txn_commit_part(f->m, &own, &version, &err), 0);
	}
	meta_rdlock(f->m);
	const struct meta_tablet *tablet = &meta_table(f->m, "d", "t")->tablets[0];
	assert_string_equal(tablet->rowsets[0].id, ids[2]);
	assert_string_equal(tablet->rowsets[1].id, ids[1]);
	meta_rdunlock(f->m);
	for (int i = 0; i < 2; i++) { /* both read version 4 */
		_cleanup_meta_txn_ struct meta_txn_begun b;
		_cleanup_json_ json_t *none = json_array();
		assert_int_equal(begin(f, "t", NULL, &b), 0);
		const struct meta_txn_part part = { .txn = b.txn, .pieces = none, .read = 4 };
		assert_int_equal(meta_txn_commit_part(f->m, &part, &version, &err),
		                 i ? SQL_ERR(1213) : 0);
	}
}

static void a_load_goes_its_way(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version = 0;
	_cleanup_meta_txn_ struct meta_txn_begun b, other;
	assert_int_equal(begin(f, "t", "l", &b), 0);
	/* Its own age, not the machine's: what no version names is kept for that long. */
	assert_in_range(meta_txn_oldest_ms(f->m), 0, 60000);
	assert_string_equal(data_get_str(b.output, "kind"), "tablets");
	assert_string_equal(data_get_str(b.output, "tablets.0.replicas.0"), "h:0");
	assert_string_equal(data_get_str(b.output, "distribution.0"), "k");
	assert_string_equal(data_get_str(b.columns, "0.type"), "BIGINT");
	assert_int_equal(begin(f, "t", "l", &other), META_TXN_LABEL_EXISTS);
	assert_string_equal(other.existing, "RUNNING");
	_cleanup_json_ json_t *pieces = rowset(f, b.query);
	assert_int_equal(meta_txn_commit(f->m, b.txn, 1, 10, pieces, &version, &err), 0);
	assert_int_equal(version, 2);
	version = 0;
	assert_int_equal(meta_txn_commit(f->m, b.txn, 1, 10, pieces, &version, &err), 0);
	assert_int_equal(version, 2);
	assert_int_equal(begin(f, "t", "l", &other), META_TXN_LABEL_EXISTS);
	assert_string_equal(other.existing, "FINISHED");
	assert_int_equal(meta_txn_abort(f->m, b.txn, "too late", &err), 0);
	meta_close(f->m);
	assert_int_equal(meta_open(f->dir, &f->m, &err), 0);
	assert_int_equal(meta_txn_commit(f->m, b.txn, 1, 10, pieces, &version, &err), 0);
	assert_int_equal(version, 2);
	meta_rdlock(f->m);
	assert_int_equal(meta_table(f->m, "d", "t")->tablets[0].n_rowsets, 1);
	meta_rdunlock(f->m);
}

/* Only what a statement saw leaves, and only once. */
static void rows_take_the_place_of_others(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	static const char *const ids[] = { "0000000000000000000000000000000a",
		                           "0000000000000000000000000000000b",
		                           "0000000000000000000000000000000c",
		                           "0000000000000000000000000000000d" };
	_cleanup_json_ json_t *gone = json_pack("[s]", ids[0]);
	int64_t version;
	for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
		_cleanup_meta_txn_ struct meta_txn_begun b = { 0 };
		_cleanup_json_ json_t *pieces = rowset(f, ids[i]);
		assert_int_equal(begin(f, "t", NULL, &b), 0);
		/* The third replaces the first; the fourth would as well, too late. */
		const struct meta_txn_part part = { .txn = b.txn,
			                            .rows = 1,
			                            .bytes = 10,
			                            .pieces = pieces,
			                            .gone = i < 2 ? NULL : gone };
		int rc = meta_txn_commit_part(f->m, &part, &version, &err);
		assert_int_equal(rc, i == 3 ? SQL_ERR(1213) : 0);
	}
	meta_rdlock(f->m);
	const struct meta_table *t = meta_table(f->m, "d", "t");
	assert_int_equal(t->tablets[0].n_rowsets, 2);
	assert_string_equal(t->tablets[0].rowsets[0].id, ids[1]);
	assert_string_equal(t->tablets[0].rowsets[1].id, ids[2]);
	assert_int_equal(t->rows, 2);
	assert_int_equal(t->bytes, 20);
	meta_rdunlock(f->m);
}

static void a_cancelled_label_is_free_again(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version = 0;
	_cleanup_meta_txn_ struct meta_txn_begun b, again;
	assert_int_equal(begin(f, "t", "l", &b), 0);
	assert_int_equal(meta_txn_abort(f->m, b.txn, "bad rows", &err), 0);
	assert_int_equal(meta_txn_running(f->m), 0);
	_cleanup_json_ json_t *pieces = rowset(f, b.query);
	assert_true(meta_txn_commit(f->m, b.txn, 1, 10, pieces, &version, &err) < 0);
	assert_non_null(strstr(err.msg, "bad rows"));
	assert_int_equal(begin(f, "t", "l", &again), 0);
	assert_int_equal(meta_txn_commit(f->m, again.txn, 1, 10, pieces, &version, &err), 0);
	assert_true(meta_txn_commit(f->m, 999999, 1, 10, pieces, &version, &err) < 0);
}

static void bad_loads_are_refused(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version = 0;
	_cleanup_meta_txn_ struct meta_txn_begun b;
	assert_int_equal(begin(f, "nope", "l", &b), SQL_ERR(1146));
	assert_int_equal(begin(f, "t", "la bel", &b), SQL_ERR(1064));
	assert_int_equal(begin(f, "b", "l", &b), SQL_ERR(1105)); /* no bucket configured */
	assert_int_equal(meta_txn_running(f->m), 0);
	/* A rowset of a tablet that is not the table's: refused, and the transaction is over. */
	assert_int_equal(begin(f, "t", "l", &b), 0);
	_cleanup_json_ json_t *pieces = rowset(f, b.query);
	(void)data_set(pieces, "0.tablet", json_integer(f->tablet + 1));
	assert_int_equal(meta_txn_commit(f->m, b.txn, 1, 10, pieces, &version, &err),
	                 SQL_ERR(1105));
	assert_int_equal(meta_txn_running(f->m), 0);
	/* A replica's node is gone. */
	assert_int_equal(meta_replica_add(f->m, 1, f->tablet, f->be[1], &err), 0);
	meta_txn_begun_free(&b);
	assert_int_equal(begin(f, "t", "m", &b), SQL_ERR(1105));
	assert_int_equal(meta_txn_running(f->m), 0);
}

static void writers_of_key_tables_cache_their_objects(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	for (int partitioned = 0; partitioned < 2; partitioned++) {
		const char *name = partitioned ? "partitioned" : "plain";
		json_t *table = parse("{\"db\":\"d\",\"keys_type\":\"PRIMARY\",\"storage\":"
		                      "\"bucket\",\"buckets\":2,"
		                      "\"replication_num\":1,\"distribution\":[\"k\"],\"columns\":["
		                      "{\"name\":\"k\","
		                      "\"type\":\"BIGINT\",\"declared\":\"bigint\",\"key\":true,"
		                      "\"nullable\":false}]}");
		json_object_set_new(table, "name", json_string(name));
		if (partitioned)
			json_object_set_new(table, "partitions",
			                    json_pack("{s:{s:[{s:s}], s:b}, s:[]}", "by", "columns",
			                              "name", "k", "auto", 1, "list"));
		(void)submit(f->m, META_CREATE_TABLE, table, "id");
		_cleanup_meta_txn_ struct meta_txn_begun b;
		struct meta_txn_request rq = {
			.db = "d", .table = name, .s3_json = "{}", .s3_path = "base"
		};
		assert_int_equal(meta_txn_begin(f->m, &rq, &b, &err), 0);
		assert_true(data_get_bool(b.output, "segments", false));
	}
}

static void objects_go_under_a_prefix(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version = 0;
	_cleanup_meta_txn_ struct meta_txn_begun b;
	struct meta_txn_request rq = {
		.db = "d", .table = "b", .s3_json = "{\"bucket\":\"k\"}", .s3_path = "base"
	};
	assert_int_equal(meta_txn_begin(f->m, &rq, &b, &err), 0);
	autofree char *want = xasprintf("-0/%lld/%lld/", (long long)b.table, (long long)b.txn);
	const struct str prefix = str_of(data_get_str(b.output, "prefix"));
	assert_true(str_starts(prefix, "base/tables/") && str_ends(prefix, want));
	assert_string_equal(data_get_str(b.output, "s3.bucket"), "k");
	_cleanup_json_ json_t *pieces =
		parse("[{\"key\":\"base/1/2/a.parquet\",\"etag\":\"e\",\"bytes\":5,\"rows\":1}]");
	assert_int_equal(meta_txn_commit(f->m, b.txn, 1, 5, pieces, &version, &err), 0);
	meta_rdlock(f->m);
	const struct meta_table *t = meta_table(f->m, "d", "b");
	assert_int_equal(t->n_objects, 1);
	assert_string_equal(t->objects[0].key, "base/1/2/a.parquet");
	assert_int_equal(t->objects[0].version, 2);
	meta_rdunlock(f->m);
}

static void timeouts_end_a_load(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	_cleanup_meta_txn_ struct meta_txn_begun b;
	struct meta_txn_request rq = { .db = "d", .table = "t", .label = "l", .timeout_ms = 1 };
	assert_int_equal(meta_txn_begin(f->m, &rq, &b, &err), 0);
	clock_sleep_ms(5);
	meta_txn_sweep(f->m);
	assert_int_equal(meta_txn_running(f->m), 0);
	meta_rdlock(f->m);
	const struct meta_load *l = meta_load_by_label(f->m, "d", "l");
	assert_string_equal(l->state, "CANCELLED");
	assert_string_equal(l->reason, "timeout");
	meta_rdunlock(f->m);
}

static void a_move_loses_no_concurrent_write(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version = 0, from = f->be[0], to = f->be[1];
	_cleanup_meta_txn_ struct meta_txn_begun early, late;
	assert_int_equal(begin(f, "t", NULL, &early), 0);
	assert_int_equal(begin(f, "t", NULL, &late), 0);
	assert_int_equal(meta_replica_add(f->m, 1, f->tablet, to, &err), 0);
	assert_int_equal(meta_barrier_blocker(f->m, meta_barrier(f->m), early.table), early.txn);
	/* A commit comes between the copy and the removal. */
	int64_t mark = meta_lag_mark(f->m, to, f->tablet);
	_cleanup_json_ json_t *pieces = rowset(f, early.query);
	(void)data_set(pieces, "0.stored_on", json_pack("[I]", (json_int_t)from));
	assert_int_equal(meta_txn_commit(f->m, early.txn, 1, 10, pieces, &version, &err), 0);
	meta_lag_clear(f->m, to, f->tablet, mark);
	assert_int_equal(meta_replica_remove(f->m, 1, f->tablet, from, &to, 1, &err),
	                 META_REPLICA_LAGS);
	meta_lag_clear(f->m, to, f->tablet, meta_lag_mark(f->m, to, f->tablet));
	assert_int_equal(meta_replica_remove(f->m, 1, f->tablet, from, &to, 1, &err), 0);
	assert_int_equal(meta_tablets_on(f->m, from), 0);
	/* One after the removal would name a file that no replica has. */
	assert_int_equal(meta_txn_commit(f->m, late.txn, 1, 10, pieces, &version, &err),
	                 SQL_ERR(1213));
	assert_int_equal(meta_barrier_blocker(f->m, meta_barrier(f->m), 0), 0);
	assert_true(meta_replica_add(f->m, 1, f->tablet, 12345, &err) < 0);
	assert_true(meta_replica_add(f->m, 1, 1, to, &err) < 0);
}

static void open_transactions_survive_a_restart(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	int64_t version = 0;
	_cleanup_meta_txn_ struct meta_txn_begun b, again;
	const struct meta_txn_request rq = {
		.db = "d", .table = "t", .label = "l", .request = "1"
	};
	assert_int_equal(meta_txn_begin(f->m, &rq, &b, &err), 0);
	_cleanup_json_ json_t *message =
		json_pack("{s:I, s:o}", "txn", (json_int_t)b.txn, "rowsets", rowset(f, b.query));
	meta_close(f->m);
	assert_int_equal(meta_open(f->dir, &f->m, &err), 0);
	assert_int_equal(meta_txn_begin(f->m, &rq, &again, &err), 0);
	assert_int_equal(again.txn, b.txn);
	assert_int_equal(meta_txn_prepare(f->m, message, 0, &err), 0);
	assert_int_equal(meta_txn_abandon(f->m, b.txn, "its worker stopped", &err), 0);
	meta_make_snapshot(f->m);
	meta_close(f->m);
	assert_int_equal(meta_open(f->dir, &f->m, &err), 0);
	_cleanup_json_ json_t *open = meta_txn_by_label(f->m, "d", "l");
	assert_int_equal(meta_txn_commit(f->m, b.txn, 1, 10, data_get(open, "prepared.rowsets"),
	                                 &version, &err),
	                 0);
	assert_int_equal(rows_of(f, "t"), 1);
	assert_int_equal(meta_txn_running(f->m), 0);
}

static void labels_outlive_the_load_history(void **state)
{
	enum { HOUR_MS = 3600 * 1000 };
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	_cleanup_meta_txn_ struct meta_txn_begun b;
	json_int_t table = meta_state_table(&f->m->state, "d", "t")->id;
	for (int i = 1; i <= META_LOADS_MAX + 3; i++) {
		_cleanup_json_ json_t *result = NULL,
				      *p = json_pack(
					      "{s:i, s:I, s:s, s:o, s:b, s:I, s:i, s:i, s:[]}",
					      "txn", 100 + i, "table", table, "db", "d", "label",
					      json_sprintf("l%d", i), "generated", i == 3, "ts",
					      (json_int_t)clock_real_ms() -
						      (i == 1 ? 2 * HOUR_MS : 0),
					      "rows", 0, "bytes", 0, "rowsets");
		assert_int_equal(meta_apply_commit_load(&f->m->state, p, &result, &err), 0);
	}
	/* These loads are not in the log, from which a large catalog's snapshot would be made. */
	_cleanup_buf_ struct buf bytes = BUF_INIT(1 << 26);
	meta_snapshot_encode(&f->m->state, &bytes);
	assert_int_equal(meta_log_snapshot_at(f->m->log, (uint64_t)f->m->state.applied,
	                                      buf_str(&bytes), &err),
	                 0);
	meta_close(f->m);
	const struct meta_config config = { .dir = f->dir, .label_keep_ms = HOUR_MS };
	assert_int_equal(meta_open_as(&config, &f->m, &err), 0);
	assert_int_equal(begin(f, "t", "l2", &b), META_TXN_LABEL_EXISTS);
	assert_int_equal(begin(f, "t", "l1", &b), 0);
	assert_int_equal(json_object_size(f->m->state.old_labels), 1);
}

static void passwords(void **state)
{
	struct fixture *f = *state;
	assert_true(meta_password_ok(f->m, "root", ""));
	assert_false(meta_password_ok(f->m, "root", "x"));
	assert_false(meta_password_ok(f->m, "nobody", ""));
	/* SELECT PASSWORD('password'), as MySQL documents it. */
	(void)submit(f->m, META_SET_PASSWORD,
	             json_pack("{s:s, s:s}", "user", "root", "hash",
	                       "*2470c0c06dee42fd1618bb99005adca2ec9d1e19"),
	             "id");
	assert_true(meta_password_ok(f->m, "root", "password"));
	assert_false(meta_password_ok(f->m, "root", "Password"));
	assert_false(meta_password_ok(f->m, "root", ""));
}

static void *load_many(void *arg)
{
	struct fixture *f = arg;
	struct err err = ERR_INIT;
	for (int i = 0; i < LOADS; i++) {
		_cleanup_meta_txn_ struct meta_txn_begun b;
		int64_t version = 0;
		if (begin(f, "t", NULL, &b) != 0)
			return "begin";
		_cleanup_json_ json_t *pieces = rowset(f, b.query);
		if (meta_txn_commit(f->m, b.txn, 1, 10, pieces, &version, &err) < 0)
			return "commit";
		meta_rdlock(f->m);
		bool visible = meta_table(f->m, "d", "t")->version >= version;
		meta_rdunlock(f->m);
		if (!visible)
			return "not visible after commit";
	}
	return NULL;
}

static void loads_side_by_side(void **state)
{
	struct fixture *f = *state;
	pthread_t threads[THREADS];
	for (int i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, load_many, f), 0);
	for (int i = 0; i < THREADS; i++) {
		void *failed = NULL;
		(void)pthread_join(threads[i], &failed);
		if (failed)
			fail_msg("%s", (char *)failed);
	}
	meta_rdlock(f->m);
	const struct meta_table *t = meta_table(f->m, "d", "t");
	assert_int_equal(t->version, 1 + THREADS * LOADS);
	assert_int_equal(t->tablets[0].n_rowsets, THREADS * LOADS);
	for (size_t i = 0; i < t->tablets[0].n_rowsets; i++)
		assert_int_equal(t->tablets[0].rowsets[i].version, i + 2);
	meta_rdunlock(f->m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_load_goes_its_way, setup, teardown),
		cmocka_unit_test_setup_teardown(rows_take_the_place_of_others, setup, teardown),
		cmocka_unit_test_setup_teardown(several_loads_end_as_one, setup, teardown),
		cmocka_unit_test_setup_teardown(newer_rows_stay_newer, setup, teardown),
		cmocka_unit_test_setup_teardown(a_cancelled_label_is_free_again, setup, teardown),
		cmocka_unit_test_setup_teardown(bad_loads_are_refused, setup, teardown),
		cmocka_unit_test_setup_teardown(objects_go_under_a_prefix, setup, teardown),
		cmocka_unit_test_setup_teardown(writers_of_key_tables_cache_their_objects, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(timeouts_end_a_load, setup, teardown),
		cmocka_unit_test_setup_teardown(a_move_loses_no_concurrent_write, setup, teardown),
		cmocka_unit_test_setup_teardown(open_transactions_survive_a_restart, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(labels_outlive_the_load_history, setup, teardown),
		cmocka_unit_test_setup_teardown(passwords, setup, teardown),
		cmocka_unit_test_setup_teardown(loads_side_by_side, setup, teardown),
	};
	(void)setenv("ROOST_LOG", "error", 1);
	log_init("test");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
