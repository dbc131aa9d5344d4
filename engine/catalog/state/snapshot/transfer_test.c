#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/state/level.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { LABEL_BYTES = 1000, LABELS = 9000 }; /* more than an export carries */

static char *label_of(int number)
{
	return xasprintf("%0*d", LABEL_BYTES, number);
}

static bool is_committed(struct meta_state *s, int number)
{
	autofree char *label = label_of(number);
	return meta_state_label_finished(s, "d", label);
}

static void the_newest_retained_labels_are_restored(void **state)
{
	char dir[] = "/tmp/roost-transfer-XXXXXX";
	struct err err = ERR_INIT;
	struct meta *m = NULL;
	_cleanup_json_ json_t *exported = NULL;
	_cleanup_(meta_state_free) struct meta_state restored;
	(void)state;
	meta_state_init(&restored);
	assert_non_null(mkdtemp(dir));
	assert_int_equal(meta_open(dir, &m, &err), 0);
	assert_int_equal(meta_submit(m, META_RAISE_LEVEL,
	                             json_pack("{s:i}", "level", META_LEVEL_13), NULL, &err),
	                 0);
	for (int i = 1; i <= LABELS; i++) {
		autofree char *label = label_of(i), *key = xasprintf("d/%s", label);
		json_object_set_new(m->state.old_labels, key, json_integer(i));
	}
	assert_int_equal(meta_export(m, &exported, &err), 0);
	meta_close(m);
	assert_int_equal(fd_rm_rf(dir, &err), 0);

	restored.level = META_LEVEL_13;
	json_object_set_new(exported, "name", json_string("monday"));
	assert_int_equal(meta_apply_restore_cluster(&restored, exported, NULL, &err), 0);
	assert_true(is_committed(&restored, LABELS));
	assert_true(is_committed(&restored, LABELS / 4));
	assert_false(is_committed(&restored, 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		the_newest_retained_labels_are_restored) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
