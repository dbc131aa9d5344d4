#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "operator/observe/conf.h"

static struct observe_conf *cache;
static int gets;

static json_t *config_map(const char *version)
{
	return json_pack("{s:{s:s, s:s, s:s}, s:{s:s}}", "metadata", "namespace", "n", "name", "m",
	                 "resourceVersion", version, "data", "fe.conf", version);
}

static int read_for(const char *cluster, char **ret)
{
	struct err err = ERR_INIT;
	return observe_conf_get(cache, NULL, cluster, "n", "m", "fe.conf", ret, &err);
}

/* During the first GET, the ConfigMap changes and another cluster's GET fails. */
__typeof__(kube_get) __wrap_kube_get;
int __wrap_kube_get(struct kube_client *kube, const struct kube_ref *ref, json_t **ret,
                    struct err *err)
{
	(void)kube;
	(void)ref;
	const int number = ++gets;
	if (number == 2)
		return err_set(err, -ETIMEDOUT, "the API server did not respond");
	*ret = config_map(number == 1 ? "1" : "2");
	if (number == 1) {
		_cleanup_json_ json_t *edited = config_map("2");
		autofree char *text = NULL;
		observe_conf_event(cache, KUBE_PUT, edited);
		assert_int_equal(read_for("n/other", &text), -ETIMEDOUT);
	}
	return 0;
}

static void ignore_change(void *arg, const char *cluster)
{
	(void)arg;
	(void)cluster;
}

static void an_outdated_response_is_not_cached(void **state)
{
	autofree char *first = NULL, *second = NULL;
	(void)state;
	cache = observe_conf_new(ignore_change, NULL);
	assert_int_equal(read_for("n/c", &first), 0);
	assert_int_equal(read_for("n/c", &second), 0);
	assert_string_equal(first, "1");
	assert_string_equal(second, "2");
	observe_conf_free(cache);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(an_outdated_response_is_not_cached) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
