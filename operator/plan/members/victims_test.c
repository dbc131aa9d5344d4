/* Which compute nodes leave, and that the FE is told before. */
#include "operator/plan/testworld.h"

#define NODE(ip, running, cached, draining)                                               \
	"{\"address\":\"10.0.2." ip "\",\"running\":" running ",\"cached_bytes\":" cached \
	",\"slots\":2,\"draining\":" draining ",\"role\":\"cn\"}"
#define MIB "048576" /* after a digit: that many MiB, nearly */

/* Three compute nodes of Roost's own engine, of which `want` are to stay. */
static json_t *leaving(int want, const char *nodes)
{
	json_t *w = settled(1, 3);
	autofree char *fe = xasprintf("{\"nodes\":[],\"load\":{\"nodes\":[%s]}}", nodes);
	data_set(w, "cr.metadata.annotations", parse("{\"roost.io/engine\":\"true\"}"));
	data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(want));
	set_fe(w, 100, fe);
	return w;
}

static int64_t shall(const json_t *plan)
{
	return data_get_int(write_of(plan, "apply", "c-cn"), "object.spec.replicas", 3);
}

/* "drain 60: 10.0.2.1 10.0.2.2", for each intent of that kind. */
static char *marks(const json_t *plan)
{
	struct buf out = BUF_INIT(1000);
	size_t i, j;
	const json_t *x, *n;
	json_array_foreach(json_object_get(plan, "intents"), i, x)
	{
		if (strcmp(data_get_str(x, "do"), "drain") != 0)
			continue;
		assert_string_equal(data_get_str(x, "fes.0"), "10.0.0.1");
		(void)buf_addf(&out, "%s%lld:", out.len ? "; " : "",
		               (long long)data_get_int(x, "seconds", -1));
		json_array_foreach(json_object_get(x, "nodes"), j, n)(void)
			buf_addf(&out, " %s", json_string_value(n) + strlen("10.0.2."));
	}
	return buf_take(&out);
}

static void since(json_t *w, int64_t ago_s, const char *pods)
{
	autofree char *text =
		xasprintf("{\"since\":%lld,\"pods\":[%s]}", (long long)(NOW - ago_s), pods);
	data_set(w, "cr.status.starRocksCnStatus.drain", parse(text));
}

static void work_first_then_the_cache(void **state)
{
	(void)state;
	static const struct {
		const char *nodes, *marks;
		int want;
	} cases[] = {
		{ NODE("0", "0", "9" MIB, "false") "," NODE("1", "0", "1" MIB, "false") "," NODE(
			  "2", "0", "5" MIB, "false"),
		  "60: 1", 2 },
		{ NODE("0", "0", "9" MIB, "false") "," NODE("1", "2", "0", "false") "," NODE(
			  "2", "1", "5" MIB, "false"),
		  "60: 0 2", 1 },
		/* A blacklisted one goes first, or else keeps its mark. */
		{ NODE("0", "0", "0", "false") "," NODE(
			  "1", "0", "8" MIB,
			  "true,\"blacklisted\":true") "," NODE("2", "0", "9" MIB,
		                                                "true,\"blacklisted\":true"),
		  "60: 1", 2 },
		/* A full cache never weighs as much as one query. */
		{ NODE("0", "0", "900000000000000000",
		       "false") "," NODE("1", "1", "0", "false") "," NODE("2", "1", "0", "false"),
		  "60: 0", 2 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = leaving(cases[i].want, cases[i].nodes);
		_cleanup_json_ json_t *plan = plan_of(w);
		autofree char *said = marks(plan);
		if (strcmp(said, cases[i].marks) != 0)
			fail_msg("case %zu: %s", i, said);
		/* Told first: nobody leaves yet, and no cost is written. */
		assert_int_equal(shall(plan), 3);
		assert_null(write_like(plan, "cost", "Pod", NULL));
		assert_int_equal(data_get_int(plan, "status.starRocksCnStatus.drain.since", 0),
		                 NOW);
	}
}

static void they_leave_when_nothing_runs_there(void **state)
{
	(void)state;
	static const struct {
		const char *nodes;
		int ago_s, want, shall;
	} cases[] = {
		/* Not marked yet; marked a moment ago; still at work. */
		{ NODE("0", "0", "0", "false"), 9, 2, 3 },
		{ NODE("0", "0", "0", "true"), 1, 2, 3 },
		{ NODE("0", "3", "0", "true"), 9, 2, 3 },
		{ NODE("0", "0", "0", "true"), 9, 2, 2 },
		/* One of two is done: it goes, the other is waited for. */
		{ NODE("0", "0", "0", "true") "," NODE("1", "1", "0",
		                                       "true") "," NODE("2", "9", "0", "false"),
		  9, 1, 2 },
		/* Long enough: the pod's own grace period is next. */
		{ NODE("0", "3", "0", "true"), 110, 2, 2 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *nodes =
			xasprintf("%s%s", cases[i].nodes,
		                  strstr(cases[i].nodes, "2.1\"")
		                          ? ""
		                          : "," NODE("1", "9", "0", "false") "," NODE("2", "9", "0",
		                                                                      "false"));
		_cleanup_json_ json_t *w = leaving(cases[i].want, nodes);
		since(w, cases[i].ago_s, "\"c-cn-x0\"");
		_cleanup_json_ json_t *plan = plan_of(w);
		if (shall(plan) != cases[i].shall)
			fail_msg("case %zu: %lld", i, (long long)shall(plan));
		if (cases[i].shall < 3) /* the ReplicaSet is told whom to take */
			assert_true(strtoll(data_get_str(write_of(plan, "cost", "c-cn-x0"), "cost"),
			                    NULL, 10) < 0);
		assert_int_equal(data_get(plan, "status.starRocksCnStatus.drain") != NULL,
		                 cases[i].shall > cases[i].want);
	}
}

static void drain_seconds_is_the_limit(void **state)
{
	(void)state;
	for (int limit = 0; limit <= 600; limit += 300) {
		_cleanup_json_ json_t *w = leaving(
			2, NODE("0", "1", "0", "true") "," NODE("1", "2", "0", "false") "," NODE(
				   "2", "2", "0", "false"));
		data_set(w, "cr.spec.starRocksCnSpec.drainSeconds", json_integer(limit));
		since(w, 300, "\"c-cn-x0\"");
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_int_equal(shall(plan), limit <= 300 ? 2 : 3);
	}
}

#define LONG_QUERIES                \
	NODE("0", "1", "0", "true") \
	"," NODE("1", "4", "0", "false") "," NODE("2", "9", "0", "false")

static void an_autoscaled_cn_waits_for_its_queries(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = leaving(2, LONG_QUERIES);
	data_set(w, "cr.spec.starRocksCnSpec.roostAutoscaling.maxReplicas", json_integer(9));
	since(w, 3600, "\"c-cn-x0\"");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_int_equal(shall(plan), 3);
	data_set(w, "cr.spec.starRocksCnSpec.drainSeconds", json_integer(600));
	_cleanup_json_ json_t *limited = plan_of(w);
	assert_int_equal(shall(limited), 2);
}

/* The operator has just started, or the FE's last answer is too old. */
static void a_drain_is_remembered_until_the_fe_answers(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = leaving(2, LONG_QUERIES);
	since(w, 100, "\"c-cn-x0\"");
	json_object_del(w, "fe");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_int_equal(shall(plan), 3);
	assert_true(json_equal(data_get(plan, "status.starRocksCnStatus.drain"),
	                       data_get(w, "cr.status.starRocksCnStatus.drain")));
}

static void a_missing_load_document_removes_no_busy_cn(void **state)
{
	(void)state;
	for (int running = 0; running < 2; running++) {
		_cleanup_json_ json_t *w = leaving(2, "");
		autofree char *fe = xasprintf(
			"{\"nodes\":[{\"host\":\"10.0.2.0\",\"running\":%d},{\"host\":\"10.0.2.1\","
			"\"running\":4},{\"host\":\"10.0.2.2\",\"running\":9}]}",
			running);
		set_fe(w, 100, fe);
		_cleanup_json_ json_t *first = plan_of(w);
		assert_int_equal(shall(first), 2 + running);
		since(w, 9, "\"c-cn-x0\"");
		_cleanup_json_ json_t *later = plan_of(w);
		assert_int_equal(shall(later), 3);
	}
}

static void only_queries_extend_a_drain(void **state)
{
	(void)state;
	static const char *const unconfirmed[] = {
		NODE("0", "0", "0", "false") "," NODE("1", "4", "0",
		                                      "false") "," NODE("2", "9", "0", "false"),
		NODE("1", "4", "0", "false") "," NODE("2", "9", "0", "false"),
	};
	for (size_t i = 0; i < ARRAY_LEN(unconfirmed); i++) {
		_cleanup_json_ json_t *w = leaving(2, unconfirmed[i]);
		data_set(w, "cr.spec.starRocksCnSpec.roostAutoscaling.maxReplicas",
		         json_integer(9));
		since(w, 110, "\"c-cn-x0\"");
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_int_equal(shall(plan), 2);
	}
}

static void a_cn_that_is_chosen_later_gets_the_whole_time(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = leaving(1, LONG_QUERIES);
	since(w, 110, "\"c-cn-x0\"");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_int_equal(shall(plan), 3);
	assert_int_equal(data_get_int(plan, "status.starRocksCnStatus.drain.since", 0), NOW);
}

/* Who was chosen stays chosen, so that no second one cools down for nothing; but one that runs much less may go sooner. */
static void the_choice_holds(void **state)
{
	(void)state;
	static const struct {
		const char *nodes, *marks;
	} cases[] = {
		{ NODE("0", "1", "9" MIB,
		       "true") "," NODE("1", "1", "0", "false") "," NODE("2", "1", "0", "false"),
		  "60: 0" },
		{ NODE("0", "2", "0", "true") "," NODE("1", "1", "9" MIB,
		                                       "false") "," NODE("2", "3", "0", "false"),
		  "0: 0; 60: 1" },
		{ NODE("0", "9", "0", "true") "," NODE("1", "6", "0",
		                                       "false") "," NODE("2", "8", "0", "false"),
		  "60: 0" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = leaving(2, cases[i].nodes);
		since(w, 9, "\"c-cn-x0\"");
		_cleanup_json_ json_t *plan = plan_of(w);
		autofree char *said = marks(plan);
		if (strcmp(said, cases[i].marks) != 0)
			fail_msg("case %zu: %s", i, said);
		assert_int_equal(shall(plan), 3);
	}
}

static void marks_are_taken_back(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w =
		leaving(3, NODE("0", "2", "0", "true") "," NODE("1", "0", "0", "false") "," NODE(
				   "2", "0", "0", "false"));
	since(w, 9, "\"c-cn-x0\"");
	_cleanup_json_ json_t *plan = plan_of(w);
	autofree char *said = marks(plan);
	assert_string_equal(said, "0: 0");
	/* Until the FE says so: the next step must not forget it. */
	assert_string_equal(data_get_str(plan, "status.starRocksCnStatus.drain.pods.0"), "c-cn-x0");
	data_set(w, "fe.load.nodes.0.draining", json_false());
	_cleanup_json_ json_t *done = plan_of(w);
	autofree char *nothing = marks(done);
	assert_string_equal(nothing, "");
	assert_null(data_get(done, "status.starRocksCnStatus.drain"));
	data_set(w, "fe.at_ms", json_integer(NOW_MS - 9000)); /* an old answer says nothing of it */
	_cleanup_json_ json_t *old = plan_of(w);
	assert_non_null(data_get(old, "status.starRocksCnStatus.drain"));
	/* Two less were wanted, now one: the dearer one serves again. */
	_cleanup_json_ json_t *v =
		leaving(2, NODE("0", "2", "0", "true") "," NODE("1", "1", "0", "false") "," NODE(
				   "2", "0", "0", "true"));
	since(v, 9, "\"c-cn-x0\",\"c-cn-x2\"");
	_cleanup_json_ json_t *less = plan_of(v);
	autofree char *then = marks(less);
	assert_string_equal(then, "0: 0; 60: 2");
	/* A mark that was on its way when its node was no choice any more: nobody remembers it but the FE. */
	_cleanup_json_ json_t *x =
		leaving(2, NODE("0", "2", "0", "true") "," NODE("1", "1", "0", "false") "," NODE(
				   "2", "0", "0", "true"));
	since(x, 9, "\"c-cn-x2\"");
	_cleanup_json_ json_t *late = plan_of(x);
	autofree char *forgotten = marks(late);
	assert_string_equal(forgotten, "0: 0; 60: 2");
	/* Fewer are asked for already, and the ReplicaSet is slow: its victim gets no work meanwhile. */
	_cleanup_json_ json_t *u = leaving(2, NODE("0", "0", "0", "true"));
	data_set(object_of(u, "Deployment/c-cn"), "spec.replicas", json_integer(2));
	since(u, 9, "\"c-cn-x0\"");
	_cleanup_json_ json_t *slow = plan_of(u);
	autofree char *none = marks(slow);
	assert_string_equal(none, "");
	assert_int_equal(data_get_int(slow, "status.starRocksCnStatus.drain.since", 0), NOW - 9);
}

/* An FE of StarRocks' own takes no marks: costs alone say who goes. */
static void starrocks_goes_by_cost(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = settled(1, 3);
	data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(2));
	set_fe(w, 100,
	       "{\"nodes\":[{\"host\":\"10.0.2.0\",\"alive\":true,\"running\":0,"
	       "\"cached_bytes\":5000000},{\"host\":\"10.0.2.1\",\"alive\":true,\"running\":0,"
	       "\"cached_bytes\":3000000},{\"host\":\"10.0.2.2\",\"alive\":true,\"running\":1,"
	       "\"cached_bytes\":0}]}");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_int_equal(shall(plan), 2);
	assert_int_equal(json_array_size(json_object_get(plan, "intents")), 0);
	assert_string_equal(data_get_str(write_of(plan, "cost", "c-cn-x0"), "cost"), "4");
	assert_string_equal(data_get_str(write_of(plan, "cost", "c-cn-x1"), "cost"), "-999999998");
	assert_string_equal(data_get_str(write_of(plan, "cost", "c-cn-x2"), "cost"), "1000000");
}

/* As a ReplicaSet does: what does not serve goes before what does. */
static void what_does_not_serve_goes_first(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w =
		leaving(2, NODE("0", "0", "0", "false") "," NODE("1", "0", "0", "false"));
	data_set(pod_of(w, "c-cn-x2"), "status.conditions.0.status", json_string("False"));
	_cleanup_json_ json_t *plan = plan_of(w);
	/* The FE does not know it: nothing to wait for. */
	assert_int_equal(shall(plan), 2);
	assert_true(strtoll(data_get_str(write_of(plan, "cost", "c-cn-x2"), "cost"), NULL, 10) < 0);
}

/* The answer is older than the node: what runs there is not known yet. */
static void what_joined_since_is_asked_for(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = leaving(2, "");
	since(w, 9, "\"c-cn-x0\"");
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_int_equal(shall(plan), 3);
	assert_true(data_get_int(plan, "requeue_ms", 0) > 0);
}

#define BUSY NODE("0", "5", "0", "false") "," NODE("1", "0", "0", "false")

/* c-cn-x0 and, if `both`, c-cn-x1 are on a Node that has drifted. */
static json_t *drifted(int want, const char *nodes, bool both)
{
	json_t *w = leaving(want, nodes);
	data_set(w, "nodes.old.planned", json_string("karpenter.sh/disrupted"));
	data_set(pod_of(w, "c-cn-x0"), "spec.nodeName", json_string("old"));
	data_set(pod_of(w, "c-cn-x1"), "spec.nodeName", json_string(both ? "old" : "node"));
	return w;
}

static void expect(const json_t *w, int replicas, const char *marked)
{
	_cleanup_json_ json_t *plan = plan_of(w);
	autofree char *said = marks(plan);
	assert_int_equal(shall(plan), replicas);
	assert_string_equal(said, marked);
	assert_null(write_like(plan, "drain", "Pod", NULL));
}

static void a_drifted_cn_serves_until_its_replacement_has_joined(void **state)
{
	(void)state;
	static const char all[] = BUSY "," NODE("2", "0", "0", "false");
	_cleanup_json_ json_t *one = drifted(3, all, false), *two = drifted(3, all, true);
	_cleanup_json_ json_t *joining = drifted(2, BUSY, false), *joined = drifted(2, all, false);
	_cleanup_json_ json_t *idle = drifted(0, all, false);
	expect(one, 4, "");
	expect(two, 5, "");
	expect(joining, 3, "");
	expect(joined, 3, "60: 0");
	expect(idle, 3, "60: 0 1 2");
	/* Its replacement could land on the same Node, again and again. */
	data_set(pod_of(one, "c-cn-x0"), "spec.tolerations", parse("[{\"operator\":\"Exists\"}]"));
	expect(one, 3, "");
}

static void expect_write(const json_t *w, const char *verb, bool expected)
{
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_int_equal(write_of(plan, verb, "c-cn-x0") != NULL, expected);
	assert_null(write_of(plan, verb, "c-cn-x1"));
}

static void a_cn_is_detached_if_an_autoscaler_writes_the_deployment(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = drifted(3, BUSY, false);
	expect_write(w, "detach", false);
	data_set(w, "objects.ScaledObject/own",
	         parse("{\"kind\":\"ScaledObject\",\"spec\":{\"scaleTargetRef\":{\"name\":\"c-cn\"}"
	               "}}"));
	expect(w, 3, "");
	expect_write(w, "detach", true);
	/* c-cn-x2 now stands for the replacement, which is ready but has not joined. */
	data_set(pod_of(w, "c-cn-x0"), "metadata.labels.pod-template-hash",
	         json_string("detached"));
	data_set(object_of(w, "Deployment/c-cn"), "spec.replicas", json_integer(2));
	expect_write(w, "detach", false);
	expect_write(w, "drain", false);
	json_array_append_new(data_get(w, "fe.load.nodes"), parse(NODE("2", "0", "0", "false")));
	expect_write(w, "drain", true);
	json_object_del(json_object_get(w, "objects"), "ScaledObject/own");
	expect_write(w, "drain", true);
}

/* c-cn-x0 is on a Node whose spot notice came a minute ago. */
static json_t *noticed(double p95_s)
{
	json_t *w = drifted(3, BUSY "," NODE("2", "0", "0", "false"), false);
	data_set(w, "nodes.old.notice", json_string("SpotInterrupted"));
	data_set(w, "nodes.old.notice_at", json_string("2027-01-15T07:59:00Z"));
	data_set(w, "fe.load.cn.service_time_s.p95", json_real(p95_s));
	data_set(pod_of(w, "c-cn-x0"), "metadata.labels.pod-template-hash", json_string("h"));
	return w;
}

static void a_cn_serves_through_a_notice_while_queries_can_finish(void **state)
{
	(void)state;
	static const struct {
		double p95_s;
		int later_s;
		bool serves;
	} cases[] = { { 1, 0, true },  { 1, 39, true },   { 1, 40, false },
		      { 20, 9, true }, { 20, 10, false }, { 1e30, 0, false } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *w = noticed(cases[i].p95_s);
		data_set(w, "now_ms", json_integer(NOW_MS + 1000LL * cases[i].later_s));
		data_set(w, "fe.at_ms", json_incref(json_object_get(w, "now_ms")));
		expect_write(w, "detach", cases[i].serves);
		expect_write(w, "drain", !cases[i].serves);
	}
	_cleanup_json_ json_t *w = noticed(1), *plan = plan_of(w);
	assert_string_equal(data_text(write_of(plan, "annotate", "c-cn-x0"), "key"),
	                    "karpenter.sh/do-not-disrupt");
	assert_in_range(data_get_int(plan, "requeue_ms", 0), 1, 40000);
	expect(w, 3, "");
	/* A taint has no time; after the operator's restart, the pod's annotation has. */
	json_object_del(data_get(w, "nodes.old"), "notice_at");
	expect_write(w, "drain", false);
	data_set(pod_of(w, "c-cn-x0"), "metadata.annotations",
	         parse("{\"roost.io/noticed-at\":\"2027-01-15T07:58:00.000Z\"}"));
	expect_write(w, "drain", true);
}

static void a_detached_cn_is_no_part_of_a_scale_in(void **state)
{
	(void)state;
	_cleanup_json_ json_t *w = noticed(1);
	data_set(pod_of(w, "c-cn-x0"), "metadata.labels.pod-template-hash",
	         json_string("detached"));
	add_pod(w, "cn", "c-cn-x3", NULL, false);
	expect(w, 3, "");
	data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(2));
	expect(w, 2, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_drifted_cn_serves_until_its_replacement_has_joined),
		cmocka_unit_test(a_cn_is_detached_if_an_autoscaler_writes_the_deployment),
		cmocka_unit_test(work_first_then_the_cache),
		cmocka_unit_test(they_leave_when_nothing_runs_there),
		cmocka_unit_test(drain_seconds_is_the_limit),
		cmocka_unit_test(the_choice_holds),
		cmocka_unit_test(an_autoscaled_cn_waits_for_its_queries),
		cmocka_unit_test(a_drain_is_remembered_until_the_fe_answers),
		cmocka_unit_test(a_missing_load_document_removes_no_busy_cn),
		cmocka_unit_test(only_queries_extend_a_drain),
		cmocka_unit_test(a_cn_that_is_chosen_later_gets_the_whole_time),
		cmocka_unit_test(a_cn_serves_through_a_notice_while_queries_can_finish),
		cmocka_unit_test(a_detached_cn_is_no_part_of_a_scale_in),
		cmocka_unit_test(marks_are_taken_back),
		cmocka_unit_test(starrocks_goes_by_cost),
		cmocka_unit_test(what_does_not_serve_goes_first),
		cmocka_unit_test(what_joined_since_is_asked_for),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
