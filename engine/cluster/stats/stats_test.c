/* The FE's statistics over a real catalog and a worker that answers as it is told. */
#include "engine/cluster/stats/stats.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/cluster/nodes/cluster.h"
#include "engine/catalog/state/meta.h"
#include "engine/common/colstats/colstats.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/net/http_server.h"

static struct cluster_node worker;
static atomic_bool silent, refuses, alive;

struct cluster_node *cluster_list(struct cluster *c, unsigned roles, size_t *ret_n)
{
	struct cluster_node *n = xcalloc(1, sizeof(*n));
	(void)c;
	(void)roles;
	*n = worker;
	*ret_n = 1;
	return n;
}

bool cluster_node(struct cluster *c, int64_t id, struct cluster_node *out)
{
	(void)c;
	*out = worker;
	out->alive = atomic_load(&alive);
	return id == worker.id;
}

void cluster_token(const struct cluster *c, char out[CLUSTER_TOKEN_MAX])
{
	(void)c;
	out[0] = '\0';
}

/* As many rows as the rowsets that are asked for have, and the greatest value is their number. */
static void answer(struct http_req *req)
{
	_cleanup_json_ json_t *ask = NULL;
	_cleanup_buf_ struct buf bytes = BUF_INIT(1 << 20);
	struct colstats_ndv none;
	int64_t rows = 0;
	size_t i;
	json_t *tablet;
	colstats_ndv_init(&none);
	assert_int_equal(data_json_parse(http_req_body(req), &ask, NULL), 0);
	json_array_foreach(data_get(ask, "input.tablets"), i, tablet) rows +=
		data_get_int(tablet, "rowsets.0.rows", 0);
	autofree char *json = xasprintf(
		"{\"rows\":%d,\"seen\":%d,\"columns\":[{\"name\":\"a\",\"type\":\"INTEGER\","
		"\"nulls\":1,\"max\":\"%d\",\"ndv\":[\"%s\",\"%s\"]}]}",
		(int)rows, (int)rows, (int)rows, none.text, none.text);
	assert_int_equal(colstats_seal(str_of(json), &bytes), 0);
	http_answer(req, 200, "application/octet-stream", (struct str){ bytes.p, bytes.len });
}

static void serve(void *arg, struct http_req *req)
{
	(void)arg;
	while (atomic_load(&silent))
		clock_sleep_ms(5);
	if (atomic_load(&refuses))
		http_answer_json(req, 500, "{\"error\":{\"message\":\"no such rowset\"}}");
	else
		answer(req);
}

struct fixture {
	char dir[64], *stats_dir;
	struct http_server *server;
	struct meta *meta;
	struct stats *stats;
	int64_t node, tables[3], tablets[3];
	int loads;
};

static int64_t submit(struct meta *m, enum meta_command c, json_t *p, const char *field)
{
	_cleanup_json_ json_t *result = NULL;
	struct err err = ERR_INIT;
	if (meta_submit(m, c, p, &result, &err) < 0)
		fail_msg("%s", err.msg);
	return data_get_int(result, field, 0);
}

static void create(struct fixture *f, size_t i)
{
	_cleanup_json_ json_t *result = NULL;
	struct err err = ERR_INIT;
	char name[8];
	(void)snprintf(name, sizeof(name), "t%zu", i);
	json_t *p =
		json_pack("{s:s, s:s, s:[{s:s, s:s, s:s, s:b, s:b}], s:s, s:[], s:[s], s:i, s:i, "
	                  "s:s, s:{}, s:[[I]]}",
	                  "db", "d", "name", name, "columns", "name", "a", "type", "INTEGER",
	                  "declared", "int", "nullable", 1, "key", 0, "keys_type", "DUPLICATE",
	                  "keys", "distribution", "a", "buckets", 1, "replication_num", 1,
	                  "storage", "local", "properties", "replicas", (json_int_t)f->node);
	if (meta_submit(f->meta, META_CREATE_TABLE, p, &result, &err) < 0)
		fail_msg("%s", err.msg);
	f->tables[i] = data_get_int(result, "id", 0);
	f->tablets[i] = data_get_int(result, "tablets.0", 0);
}

/* A rowset more; the table's version after it. */
static int64_t load(struct fixture *f, size_t i, int rows)
{
	char id[33];
	(void)snprintf(id, sizeof(id), "%032x", ++f->loads);
	return submit(
		f->meta, META_COMMIT_LOAD,
		json_pack("{s:i, s:s, s:I, s:s, s:s, s:i, s:i, s:i, s:[{s:I, s:s, s:i, s:i, s:s}]}",
	                  "txn", f->loads, "db", "d", "table", (json_int_t)f->tables[i], "label",
	                  id, "user", "root", "ts", 1, "rows", rows, "bytes", 10, "rowsets",
	                  "tablet", (json_int_t)f->tablets[i], "id", id, "rows", rows, "bytes", 10,
	                  "crc", "00000000"),
		"version");
}

static int setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));
	static const struct http_route route = { .method = "POST",
		                                 .path = "/rpc/v1/stats",
		                                 .handler = serve };
	const struct http_server_config server = {
		.listen = "127.0.0.1:0", .routes = &route, .n_routes = 1, .limits = { .threads = 2 }
	};
	(void)snprintf(f->dir, sizeof(f->dir), "/tmp/roost-stats-XXXXXX");
	assert_non_null(mkdtemp(f->dir));
	assert_int_equal(http_server_start(&server, &f->server, NULL), 0);
	assert_int_equal(meta_open(f->dir, &f->meta, NULL), 0);
	f->node = submit(f->meta, META_ADD_NODE,
	                 json_pack("{s:s, s:s, s:i, s:i}", "role", "be", "host", "h",
	                           "heartbeat_port", 1, "ts", 1),
	                 "id");
	(void)submit(f->meta, META_CREATE_DATABASE, json_pack("{s:s}", "name", "d"), "id");
	worker = (struct cluster_node){ .id = f->node, .alive = true };
	(void)snprintf(worker.rpc, sizeof(worker.rpc), "127.0.0.1:%d", http_server_port(f->server));
	for (size_t i = 0; i < 3; i++)
		create(f, i);
	f->stats_dir = xasprintf("%s/stats", f->dir);
	const struct stats_config config = { .meta = f->meta,
		                             .dir = f->stats_dir,
		                             .tables_max = 2 };
	assert_int_equal(stats_start(&config, &f->stats, NULL), 0);
	atomic_store(&silent, false);
	atomic_store(&refuses, false);
	atomic_store(&alive, true);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	atomic_store(&silent, false);
	stats_stop(f->stats);
	http_server_stop(f->server, 100);
	meta_close(f->meta);
	(void)fd_rm_rf(f->dir, NULL);
	free(f->stats_dir);
	free(f);
	return 0;
}

static void refresh(struct fixture *f, size_t i)
{
	struct err err = ERR_INIT;
	if (stats_refresh(f->stats, f->tables[i], deadline_in(20000), NULL, NULL, &err) < 0)
		fail_msg("%s", err.msg);
}

/* What is borrowed stays as it was while newer ones take its place. */
static void newer_ones_take_the_place(void **state)
{
	struct fixture *f = *state;
	int64_t version = load(f, 0, 5);
	refresh(f, 0);
	const struct stats_table *a = stats_get(f->stats, f->tables[0], version);
	assert_non_null(a);
	assert_int_equal(a->rows, 5);
	assert_string_equal(a->columns[0].max, "5");
	version = load(f, 0, 7);
	refresh(f, 0);
	const struct stats_table *b = stats_get(f->stats, f->tables[0], version);
	assert_int_equal(b->version, version);
	assert_int_equal(b->rows, 12);
	assert_string_equal(a->columns[0].max, "5");
	stats_put(f->stats, a);
	stats_put(f->stats, b);
}

/* A load is followed without anybody's asking. */
static void a_load_is_noticed(void **state)
{
	struct fixture *f = *state;
	const struct stats_table *t = NULL;
	struct deadline by = deadline_in(20000);
	refresh(f, 1); /* the thread has looked at the catalog */
	(void)load(f, 0, 5);
	while (!(t = stats_peek(f->stats, f->tables[0])) && !deadline_passed(by))
		clock_sleep_ms(10);
	assert_non_null(t);
	stats_put(f->stats, t);
}

/* While a worker says nothing a query goes on without, or with what was known before. */
static void nobody_waits_for_a_silent_worker(void **state)
{
	struct fixture *f = *state;
	int64_t version = load(f, 0, 5);
	refresh(f, 0);
	atomic_store(&silent, true);
	assert_null(stats_get(f->stats, f->tables[1], load(f, 1, 5)));
	(void)load(f, 0, 5);
	const struct stats_table *old = stats_get(f->stats, f->tables[0], version + 1);
	assert_int_equal(old->version, version);
	stats_put(f->stats, old);
	stats_refresh_async(f->stats, f->tables[0]);
	struct err err = ERR_INIT;
	assert_int_equal(stats_refresh(f->stats, f->tables[0], deadline_in(0), NULL, NULL, &err),
	                 -ETIMEDOUT);
	assert_int_equal(stats_refresh(f->stats, f->tables[0], deadline_in(50), NULL, NULL, &err),
	                 -ETIMEDOUT);
	/* Nor does the room, once the worker counts as gone. */
	atomic_store(&alive, false);
	assert_int_equal(
		stats_refresh(f->stats, f->tables[2], deadline_in(60000), NULL, NULL, &err), 0);
}

static void a_refusal_is_told(void **state)
{
	struct fixture *f = *state;
	struct err err = ERR_INIT;
	struct stats_round *rounds = NULL;
	(void)load(f, 0, 5);
	atomic_store(&refuses, true);
	assert_true(stats_refresh(f->stats, f->tables[0], deadline_in(20000), NULL, NULL, &err) <
	            0);
	assert_non_null(strstr(err.msg, "no such rowset"));
	size_t n = stats_rounds(f->stats, &rounds);
	assert_true(n >= 1);
	assert_non_null(strstr(rounds[n - 1].failed, "no such rowset"));
	assert_true(rounds[n - 1].asked);
	stats_rounds_free(rounds, n);
	assert_true(stats_refresh(f->stats, 99, deadline_in(20000), NULL, NULL, &err) < 0);
}

/* tables_max is 2 here. */
static void the_oldest_goes(void **state)
{
	struct fixture *f = *state;
	for (size_t i = 0; i < 3; i++) {
		(void)load(f, i, 5);
		refresh(f, i);
		stats_put(f->stats, stats_get(f->stats, f->tables[0], 1)); /* in use all the time */
	}
	const struct stats_table *t[3];
	for (size_t i = 0; i < 3; i++)
		t[i] = stats_peek(f->stats, f->tables[i]);
	assert_non_null(t[0]);
	assert_null(t[1]);
	assert_non_null(t[2]);
	for (size_t i = 0; i < 3; i++)
		stats_put(f->stats, t[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(newer_ones_take_the_place, setup, teardown),
		cmocka_unit_test_setup_teardown(a_load_is_noticed, setup, teardown),
		cmocka_unit_test_setup_teardown(nobody_waits_for_a_silent_worker, setup, teardown),
		cmocka_unit_test_setup_teardown(a_refusal_is_told, setup, teardown),
		cmocka_unit_test_setup_teardown(the_oldest_goes, setup, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
