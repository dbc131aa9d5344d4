/* The cache of the roost.io resources, when watch events and responses to writes arrive out of order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/data/json.h"
#include "operator/observe/resources.h"

struct stage {
	struct observe_resources *cache;
	json_t *edited; /* by cluster */
	json_t *object; /* the last one that user() made */
};

static void on_change(void *arg, const struct kube_kind *kind, const char *cluster, bool edited)
{
	(void)kind;
	json_object_set_new(((struct stage *)arg)->edited, cluster, json_boolean(edited));
}

static const json_t *user(struct stage *s, const char *cluster, int version, int generation)
{
	json_decref(s->object);
	s->object = json_pack("{s:s, s:{s:s, s:s, s:s, s:o, s:i}, s:{s:s}}", "kind", "RoostUser",
	                      "metadata", "namespace", "n", "name", "ann", "uid", "u",
	                      "resourceVersion", json_sprintf("%d", version), "generation",
	                      generation, "spec", "cluster", cluster);
	json_object_clear(s->edited);
	return s->object;
}

static void event(struct stage *s, enum kube_change change, const json_t *object)
{
	observe_resources_event(s->cache, &OBSERVE_USER_KIND, "n", change, object);
}

/* 0: the cluster has no user; -1: unknown. */
static int64_t generation_in(struct stage *s, const char *cluster)
{
	_cleanup_json_ json_t *all = observe_resources_of(s->cache, &OBSERVE_USER_KIND, cluster);
	return all ? data_get_int(all, "0.metadata.generation", 0) : -1;
}

static int start(void **state)
{
	struct stage *s = *state = xcalloc(1, sizeof(*s));
	s->cache = observe_resources_new(on_change, s);
	s->edited = json_object();
	event(s, KUBE_LIST_BEGIN, NULL);
	event(s, KUBE_PUT, user(s, "a", 10, 1));
	event(s, KUBE_LIST_END, NULL);
	return 0;
}

static int stop(void **state)
{
	struct stage *s = *state;
	observe_resources_free(s->cache);
	json_decref(s->edited);
	json_decref(s->object);
	free(s);
	return 0;
}

static void an_edit_moves_it_to_another_cluster(void **state)
{
	struct stage *s = *state;
	event(s, KUBE_PUT, user(s, "a", 11, 1));
	assert_true(json_is_false(json_object_get(s->edited, "n/a")));
	event(s, KUBE_PUT, user(s, "b", 12, 2));
	assert_true(data_get_bool(s->edited, "n/a", false) &&
	            data_get_bool(s->edited, "n/b", false));
	assert_int_equal(generation_in(s, "n/a"), 0);
	assert_int_equal(generation_in(s, "n/b"), 2);
}

static void late_arrivals_undo_nothing(void **state)
{
	struct stage *s = *state;
	observe_resources_patched(s->cache, user(s, "a", 12, 3));
	event(s, KUBE_PUT, user(s, "a", 11, 2));
	assert_int_equal(generation_in(s, "n/a"), 3);
	observe_resources_deleted(s->cache, user(s, "a", 12, 3));
	event(s, KUBE_PUT, user(s, "a", 12, 3));
	assert_int_equal(generation_in(s, "n/a"), 0);
	event(s, KUBE_DELETED, user(s, "a", 14, 3));
	observe_resources_patched(s->cache, user(s, "a", 13, 3));
	assert_int_equal(generation_in(s, "n/a"), 0);
	observe_resources_created(s->cache, user(s, "a", 15, 1));
	event(s, KUBE_DELETED, user(s, "a", 14, 3));
	assert_int_equal(generation_in(s, "n/a"), 1);
}

static void only_a_listing_proves_an_absence(void **state)
{
	struct stage *s = *state;
	assert_int_equal(generation_in(s, "other/a"), -1);
	event(s, KUBE_LIST_BEGIN, NULL);
	event(s, KUBE_PUT, user(s, "a", 10, 1));
	event(s, KUBE_LIST_END, NULL);
	assert_int_equal(json_object_size(s->edited), 0);
	event(s, KUBE_LIST_BEGIN, NULL);
	observe_resources_unlisted(s->cache, &OBSERVE_USER_KIND, "n");
	assert_int_equal(generation_in(s, "n/a"), -1);
	event(s, KUBE_LIST_BEGIN, NULL);
	event(s, KUBE_LIST_END, NULL);
	assert_int_equal(generation_in(s, "n/a"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_edit_moves_it_to_another_cluster, start, stop),
		cmocka_unit_test_setup_teardown(late_arrivals_undo_nothing, start, stop),
		cmocka_unit_test_setup_teardown(only_a_listing_proves_an_absence, start, stop),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
