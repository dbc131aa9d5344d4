#include "engine/sql/plancache/store.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { UNIT = 4096, UNITS = 16 };

struct session {
	int64_t answers[SQL_ON_VIEW + 1];
	unsigned asked; /* A mask with a bit for each kind that was asked. */
};

static bool answer(void *session, const struct sql_dependency *d, struct sql_answer *ret)
{
	struct session *s = session;
	s->asked |= 1U << d->kind;
	*ret = sql_answer_number(s->answers[d->kind]);
	return true;
}

static void put(struct sql_store *store, const char *key, const char *value,
                const struct session *s, unsigned kinds)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies all = { 0 };
	for (unsigned kind = 0; kind < ARRAY_LEN(s->answers); kind++)
		if (kinds >> kind & 1)
			sql_dependencies_add(
				&all, (struct sql_dependency){ kind, .answer = sql_answer_number(
									     s->answers[kind]) });
	sql_blob_put(store, key, str_of(value), &all);
}

/* Returns the value's first letter, or 0. */
static char get(struct sql_store *store, const char *key, struct session *s)
{
	_cleanup_(sql_blob_dropp) struct sql_blob *b =
		sql_blob_get(store, key, (struct sql_resolver){ answer, s });
	return *(b ? b->bytes.p : "");
}

static void every_kind_invalidates(void **state)
{
	(void)state;
	_cleanup_(sql_store_freep) struct sql_store *store = sql_store_new(UNITS, UNIT, 0);
	struct session s = { 0 };
	for (size_t kind = 0; kind < ARRAY_LEN(s.answers); kind++) {
		put(store, "k", "a", &s, ~0U);
		assert_int_equal(get(store, "k", &s), 'a');
		s.answers[kind]++;
		assert_int_equal(get(store, "k", &s), 0);
	}
}

static void notes_evict_only_notes(void **state)
{
	(void)state;
	static const struct sql_entry_type note = { .size = sizeof(struct sql_entry),
		                                    .is_note = true };
	_cleanup_(sql_store_freep) struct sql_store *store = sql_store_new(UNITS, UNIT, 0);
	struct session s = { 0 };
	char key[16];
	put(store, "k", "a", &s, 0);
	for (unsigned i = 0; i < 2 * UNITS; i++) {
		(void)snprintf(key, sizeof(key), "note %u", i);
		sql_store_put(store, key, sql_entry_new(&note, NULL), 0);
	}
	assert_int_equal(get(store, "k", &s), 'a');
	_cleanup_(sql_entry_dropp) struct sql_entry *last =
		sql_store_get(store, key, &note, (struct sql_resolver){ answer, &s });
	assert_non_null(last);
	assert_int_equal(sql_store_bytes(store), (1 + UNITS / 4) * UNIT);
}

static void variants_with_other_questions_coexist(void **state)
{
	(void)state;
	_cleanup_(sql_store_freep) struct sql_store *store = sql_store_new(UNITS, UNIT, 0);
	const unsigned kinds = 1U << SQL_ON_PRIVILEGE | 1U << SQL_ON_POLICY;
	struct session a = { .answers[SQL_ON_POLICY] = 1 }, b = { .answers[SQL_ON_POLICY] = 2 },
		       c = { .answers[SQL_ON_POLICY] = 3 }, denied = a;
	put(store, "k", "a", &a, kinds);
	put(store, "k", "b", &b, kinds | 1U << SQL_ON_DATE);
	put(store, "k", "c", &c, kinds);
	assert_int_equal(get(store, "k", &a), 'a');
	assert_int_equal(get(store, "k", &b), 'b');
	assert_int_equal(get(store, "k", &c), 'c');
	denied.answers[SQL_ON_PRIVILEGE] = 1;
	assert_int_equal(get(store, "k", &denied), 0);
	assert_int_equal(denied.asked, 1U << SQL_ON_PRIVILEGE);
}

static void two_answers_to_one_question_are_not_stored(void **state)
{
	(void)state;
	_cleanup_(sql_store_freep) struct sql_store *store = sql_store_new(UNITS, UNIT, 0);
	_cleanup_(sql_dependencies_clear) struct sql_dependencies all = { 0 };
	for (int i = 0; i < 3; i++)
		sql_dependencies_add(
			&all,
			(struct sql_dependency){ SQL_ON_DATE, .answer = sql_answer_number(i % 2) });
	sql_blob_put(store, "k", str_of("a"), &all);
	assert_int_equal(sql_store_bytes(store), 0);
}

static void the_least_recently_used_is_evicted(void **state)
{
	(void)state;
	_cleanup_(sql_store_freep) struct sql_store *store = sql_store_new(2, UNIT, 0);
	struct session s = { 0 };
	put(store, "1", "a", &s, 0);
	put(store, "2", "b", &s, 0);
	assert_int_equal(get(store, "1", &s), 'a');
	put(store, "3", "c", &s, 0);
	assert_int_equal(get(store, "2", &s), 0);
	assert_int_equal(get(store, "1", &s), 'a');
	assert_int_equal(sql_store_bytes(store), 2 * UNIT);
}

static void *read_and_replace(void *store)
{
	struct session s = { 0 };
	for (int i = 0; i < 2000; i++) {
		if (i % 7 == 0)
			put(store, "k", "a", &s, 1U << SQL_ON_USER);
		assert_int_equal(get(store, "k", &s), 'a');
	}
	return NULL;
}

static void an_entry_may_be_replaced_while_it_is_read(void **state)
{
	(void)state;
	_cleanup_(sql_store_freep) struct sql_store *store = sql_store_new(UNITS, UNIT, 0);
	pthread_t threads[3];
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_create(&threads[i], NULL, read_and_replace, store), 0);
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_kind_invalidates),
		cmocka_unit_test(notes_evict_only_notes),
		cmocka_unit_test(variants_with_other_questions_coexist),
		cmocka_unit_test(two_answers_to_one_question_are_not_stored),
		cmocka_unit_test(the_least_recently_used_is_evicted),
		cmocka_unit_test(an_entry_may_be_replaced_while_it_is_read),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
