/* The writes that bypass the reconciliation loop: statements and /scale. */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "lib/net/http_server.h"
#include "operator/act/fe.h"
#include "operator/act/scale.h"
#include "operator/observe/store.h"

static json_t *parse(const char *text)
{
	json_t *j = NULL;
	assert_int_equal(data_json_parse(str_of(text), &j, NULL), 0);
	return j;
}

static void ignore_change(void *arg, const char *key)
{
	(void)arg;
	(void)key;
}

/* ---- statements and wishes ---- */
static void statements(void **state)
{
	(void)state;
	static const struct {
		const char *intent, *want; /* want NULL: refused */
	} cases[] = {
		{ "{\"do\":\"drop_node\",\"host\":\"10.0.0.7\",\"port\":9050}",
		  "ALTER SYSTEM DROP COMPUTE NODE \"10.0.0.7:9050\"" },
		{ "{\"do\":\"drop_node\",\"host\":\"fd00::7\",\"port\":9050}",
		  "ALTER SYSTEM DROP COMPUTE NODE \"[fd00::7]:9050\"" },
		{ "{\"do\":\"drop_node\",\"host\":\"h\",\"port\":9050,\"warehouse\":"
		  "\"default_warehouse\"}",
		  "ALTER SYSTEM DROP COMPUTE NODE \"h:9050\" FROM WAREHOUSE default_warehouse" },
		{ "{\"do\":\"decommission\",\"host\":\"c-be-1.s\",\"port\":9050,\"warehouse\":"
		  "\"w\"}",
		  "ALTER SYSTEM DECOMMISSION BACKEND \"c-be-1.s:9050\"" },
		{ "{\"do\":\"cancel_decommission\",\"host\":\"b\",\"port\":1}",
		  "CANCEL DECOMMISSION BACKEND \"b:1\"" },
		{ "{\"do\":\"drop_backend\",\"host\":\"b\",\"port\":1}",
		  "ALTER SYSTEM DROP BACKEND \"b:1\"" },
		{ "{\"do\":\"drop_node\",\"host\":\"x\\\"; DROP DATABASE d\",\"port\":1}", NULL },
		{ "{\"do\":\"drop_node\",\"host\":\"\",\"port\":1}", NULL },
		{ "{\"do\":\"drop_node\",\"host\":\"h\",\"port\":0}", NULL },
		{ "{\"do\":\"format_disks\",\"host\":\"h\",\"port\":1}", NULL },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *intent = parse(cases[i].intent);
		_cleanup_buf_ struct buf out = BUF_INIT(1024);
		assert_int_equal(act_statement(intent, &out), cases[i].want ? 0 : -EINVAL);
		if (cases[i].want)
			assert_string_equal(out.p, cases[i].want);
	}
}

static void wishes(void **state)
{
	(void)state;
	static const struct {
		const char *body;
		int64_t min, max, want; /* want -1: not to be relied on */
	} cases[] = {
		{ "{\"desired\":3}", 1, 5, 3 },     { "{\"desired\":0}", 1, 5, 1 },
		{ "{\"desired\":9}", 1, 5, 5 },     { "{\"desired\":-1}", 1, 5, -1 },
		{ "{\"desired\":2.5}", 1, 5, -1 },  { "{\"desired\":\"3\"}", 1, 5, -1 },
		{ "{\"desired\":null}", 1, 5, -1 }, { "{}", 1, 5, -1 },
		{ "{\"desired\":3", 1, 5, -1 },     { "", 1, 5, -1 },
		{ "{\"desired\":NaN}", 1, 5, -1 },  { "{\"desired\":3}", 5, 1, -1 },
		{ "{\"desired\":0}", 0, 5, 0 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err err = ERR_INIT;
		int64_t n = -7;
		int rc =
			act_scale_wish(str_of(cases[i].body), cases[i].min, cases[i].max, &n, &err);
		assert_int_equal(rc, cases[i].want < 0 ? -EINVAL : 0);
		if (rc == 0)
			assert_int_equal(n, cases[i].want);
	}
}

/* ---- the fast path, against a server that plays scaler and API server ---- */
struct both {
	atomic_int status, asks, patches;
	char patch[256], path[128], auth[64], scaled[128];
};

static void on_pool(void *arg, struct http_req *req)
{
	struct both *b = arg;
	const char *auth = http_req_header(req, "Authorization");
	if (atomic_load(&b->asks) == 0) {
		snprintf(b->path, sizeof(b->path), "%.*s", STR_ARG(http_req_path(req)));
		snprintf(b->auth, sizeof(b->auth), "%s", auth ? auth : "");
	}
	http_answer_json(req, atomic_load(&b->status), "{\"v\":1,\"desired\":3}");
	atomic_fetch_add(&b->asks, 1);
}

static void on_cluster(void *arg, struct http_req *req)
{
	struct both *b = arg;
	if (str_ends(http_req_path(req), "/scale")) {
		snprintf(b->scaled, sizeof(b->scaled), "%.*s", STR_ARG(http_req_path(req)));
		snprintf(b->patch, sizeof(b->patch), "%.*s", STR_ARG(http_req_body(req)));
		atomic_fetch_add(&b->patches, 1);
	}
	http_answer_json(req, 200, "{}");
}

static bool yes(void *arg)
{
	(void)arg;
	return true;
}

static bool serves_all(void *arg, const char *ns)
{
	(void)arg;
	(void)ns;
	return true;
}

static void wait_for(atomic_int *n, int at_least)
{
	struct deadline by = deadline_in(30000);
	while (atomic_load(n) < at_least && !deadline_passed(by))
		clock_sleep_ms(10);
	assert_true(atomic_load(n) >= at_least);
}

/* Of this CR: whom the scaler is asked for, and what is patched. */
static void wish_reaches_scale(const char *text, const char *asked, const char *scaled)
{
	struct both b = { .status = 503 };
	struct http_route routes[] = {
		{ .path = "/v1/*", .handler = on_pool, .arg = &b },
		{ .path = "/apis/*", .handler = on_cluster, .arg = &b },
	};
	struct http_server_config config = { .listen = "127.0.0.1:0",
		                             .routes = routes,
		                             .n_routes = 2 };
	struct http_server *server = NULL;
	_cleanup_(kube_config_freep) struct kube_config *k = NULL;
	_cleanup_(observe_store_freep) struct observe_store *store =
		observe_store_new(ignore_change, NULL);
	struct act_scale *scale = NULL;
	struct err err = ERR_INIT;
	autofree char *token = xasprintf("/tmp/roost-observe-test.%d", (int)getpid());
	_cleanup_json_ json_t *cr = parse(text);
	assert_int_equal(http_server_start(&config, &server, &err), 0);
	autofree char *url = xasprintf("http://127.0.0.1:%d", http_server_port(server));
	autofree char *file =
		xasprintf("current-context: a\ncontexts:\n- {name: a, context: {cluster: "
	                  "c}}\nclusters:\n- {name: c, cluster: {server: '%s'}}\n",
	                  url);
	assert_int_equal(kube_config_parse(str_of(file), NULL, &k, &err), 0);
	observe_store_event(store, 0, KUBE_PUT, cr);
	assert_int_equal(fd_write_file(token, "t0ken\nolder\n", 12, 0600, &err), 0);
	struct act_scale_config sc = { .kube = k,
		                       .url = url,
		                       .token_file = token,
		                       .store = store,
		                       .may_write = yes,
		                       .serves = serves_all };
	assert_int_equal(act_scale_start(&sc, &scale, &err), 0);
	/* 503: nothing happens. */
	wait_for(&b.asks, 2);
	assert_int_equal(atomic_load(&b.patches), 0);
	assert_string_equal(b.path, asked);
	assert_string_equal(b.auth, "Bearer t0ken"); /* the file's first line */
	atomic_store(&b.status, 200);
	wait_for(&b.patches, 1);
	act_scale_free(scale);
	unlink(token);
	/* Held within maxReplicas, and only for the CR that was looked at. */
	assert_string_equal(b.patch,
	                    "{\"metadata\":{\"resourceVersion\":\"7\"},\"spec\":{\"replicas\":2}}");
	assert_string_equal(b.scaled, scaled);
	http_server_stop(server, 0);
}

#define SCALED(kind, part)                                                                         \
	"{\"kind\":\"" kind "\",\"metadata\":{\"namespace\":\"n\",\"name\":\"c\","                 \
	"\"resourceVersion\":\"7\"},\"spec\":{\"" part "\":{\"replicas\":1,\"roostAutoscaling\":{" \
	"\"minReplicas\":1,\"maxReplicas\":2}}}}"

static void the_scalers_wish_reaches_scale(void **state)
{
	(void)state;
	wish_reaches_scale(SCALED("StarRocksCluster", "starRocksCnSpec"),
	                   "/v1/namespaces/n/clusters/c/pools/cn",
	                   "/apis/starrocks.com/v1/namespaces/n/starrocksclusters/c/scale");
	wish_reaches_scale(SCALED("StarRocksWarehouse", "template"),
	                   "/v1/namespaces/n/clusters/c-warehouse/pools/cn",
	                   "/apis/starrocks.com/v1/namespaces/n/starrockswarehouses/c/scale");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(statements),
		cmocka_unit_test(wishes),
		cmocka_unit_test(the_scalers_wish_reaches_scale),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
