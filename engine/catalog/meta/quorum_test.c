/* Tier: not in make test-quick. */
#include <pthread.h>
#include <signal.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/copy.h"
#include "engine/catalog/meta/quorum_fixture.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/common/sqlerr.h"
#include "lib/base/log.h"

static void all_have_what_one_said(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	WAIT_FOR(leader(f) == 0);
	assert_int_equal(create(f->m[0], "after"), 0);
	assert_int_equal(create(f->m[0], "after"),
	                 SQL_ERR(1007)); /* a refusal comes back as ever */
	for (int i = 0; i < FES; i++) {
		WAIT_FOR(has(f->m[i], "after"));
		assert_true(has(f->m[i], "before"));
		assert_int_equal(meta_cluster_id(f->m[i]), meta_cluster_id(f->m[0]));
	}
	/* A follower has its leader do it, and knows then what came of it. */
	assert_int_equal(create(f->m[1], "by a follower"), 0);
	assert_true(has(f->m[1], "by a follower"));
	assert_int_equal(create(f->m[2], "by a follower"), SQL_ERR(1007));
	for (int i = 0; i < 100; i++) { /* what one was told, another knows when it asks */
		char db[32];
		(void)snprintf(db, sizeof(db), "told%d", i);
		assert_int_equal(create(f->m[i % FES], db), 0);
		WAIT_FOR(meta_catch_up(f->m[(i + 1) % FES], deadline_in(PATIENCE_MS), &err) == 0);
		assert_true(has(f->m[(i + 1) % FES], db));
	}
	assert_int_equal(meta_add_frontend(f->m[2], "127.0.0.1", f->ports[1], false, &err),
	                 SQL_ERR(1064));
	assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[1], false, &err),
	                 SQL_ERR(1064));
	assert_int_equal(meta_drop_frontend(f->m[0], "127.0.0.1", f->ports[0], false, &err),
	                 SQL_ERR(1064));
}

struct change {
	struct meta *at;
	char db[32];
};

static void *create_beside(void *arg)
{
	const struct change *c = arg;
	(void)create(c->at, c->db);
	return NULL;
}

/* One follower applies a change while readers keep the leader and the other from doing so: neither may serve without it.
 * false: the leader lost its lease before the follower had the change. */
static bool is_shown_by_one(struct fes *f, struct change *c)
{
	struct err err = ERR_INIT;
	pthread_t thread;
	struct meta *first = f->m[1], *other = f->m[2];
	(void)snprintf(c->db, sizeof(c->db), "shown%lld", (long long)clock_mono_ms());
	meta_rdlock(c->at);
	meta_rdlock(other);
	assert_int_equal(pthread_create(&thread, NULL, create_beside, c), 0);
	while (!has(first, c->db) && meta_leads(c->at))
		clock_sleep_ms(2);
	bool shown = has(first, c->db);
	bool leader_serves = meta_catch_up(c->at, deadline_in(200), &err) == 0;
	bool other_serves = meta_catch_up(other, deadline_in(200), &err) == 0;
	meta_rdunlock(other);
	meta_rdunlock(c->at);
	(void)pthread_join(thread, NULL);
	assert_false(shown && (leader_serves || other_serves));
	return shown;
}

static void nobody_is_behind_what_another_has_shown(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	struct change c = { .at = f->m[0] };
	WAIT_FOR(meta_leads(c.at) && is_shown_by_one(f, &c));
	for (int i = 0; i < FES; i++) {
		WAIT_FOR(meta_catch_up(f->m[i], deadline_in(PATIENCE_MS), &err) == 0);
		assert_true(has(f->m[i], c.db));
	}
}

static void the_others_go_on(void **state)
{
	struct fes *f = *state;
	gather(f);
	assert_int_equal(create(f->m[0], "one"), 0);
	close_fe(f, 0);
	int now = keep_leader(f);
	assert_true(has(f->m[now], "one"));
	assert_int_equal(create(f->m[now], "two"), 0);
	open_fe(f, 0, NULL);
	WAIT_FOR(has(f->m[0], "two"));
	/* Two are gone: nothing is changed, and what is there is read. */
	close_fe(f, (now + 1) % FES);
	close_fe(f, (now + 2) % FES);
	WAIT_FOR(!meta_leads(f->m[now]));
	WAIT_FOR(meta_leaderless_ms(f->m[now]));
	assert_int_equal(create_once(f->m[now], "never"), -EAGAIN);
	assert_true(has(f->m[now], "two"));
	open_fe(f, (now + 1) % FES, NULL);
	assert_int_equal(create(f->m[keep_leader(f)], "three"), 0);
}

static void a_wiped_disk_joins_anew(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	struct meta_frontend before[META_FRONTENDS_MAX], now[META_FRONTENDS_MAX];
	gather(f);
	assert_int_equal(meta_frontends(f->m[0], before), FES);
	close_fe(f, 2);
	assert_int_equal(fd_rm_rf(f->folders[2], &err), 0);
	open_fe(f, 2, f->helper);
	WAIT_FOR(voters(f->m[0]) == FES);
	assert_int_equal(meta_frontends(f->m[0], now), FES);
	assert_int_equal(now[1].id, before[1].id);
	assert_int_not_equal(now[2].id, before[2].id);
	assert_true(has(f->m[2], "before"));
}

/* Down to one, which goes on alone and at once, also after a restart; who was dropped and is added again is back. */
static void members_leave_and_return(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	for (int i = 1; i < FES; i++) {
		assert_int_equal(meta_drop_frontend(f->m[0], "127.0.0.1", f->ports[i], false, &err),
		                 0);
		let_anybody_lead(); /* it is told when it asks for votes */
		WAIT_FOR(meta_is_dropped(f->m[i]));
		WAIT_FOR(keep_leader(f) == 0);
	}
	assert_int_equal(create(f->m[0], "alone"), 0);
	assert_false(has(f->m[1], "alone"));
	close_fe(f, 0);
	open_fe(f, 0, NULL);
	assert_int_equal(create(f->m[0], "alone_again"), 0);
	assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[1], false, &err), 0);
	WAIT_FOR(has(f->m[1], "alone_again"));
	WAIT_FOR(voters(f->m[0]) == 2);
}

/* This FE's next clock check lasts until it is dropped. The thread that checks also sends the hello. */
static _Atomic(struct meta *) slow_to_check;

__typeof__(meta_clocks_compare) __real_meta_clocks_compare, __wrap_meta_clocks_compare;
void __wrap_meta_clocks_compare(struct meta_quorum *q)
{
	struct meta *m = q->meta;
	struct deadline by = deadline_in(PATIENCE_MS);
	if (atomic_compare_exchange_strong(&slow_to_check, &m, NULL))
		while (!meta_is_dropped(m) && !deadline_passed(by))
			clock_sleep_ms(5);
	__real_meta_clocks_compare(q);
}

static void an_fe_that_is_dropped_during_a_clock_check_rejoins(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	atomic_store(&slow_to_check, f->m[1]);
	WAIT_FOR(!atomic_load(&slow_to_check));
	assert_int_equal(meta_drop_frontend(f->m[0], "127.0.0.1", f->ports[1], false, &err), 0);
	let_anybody_lead();
	WAIT_FOR(meta_is_dropped(f->m[1]));
	WAIT_FOR(keep_leader(f) == 0);
	assert_int_equal(create(f->m[0], "meanwhile"), 0);
	assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[1], false, &err), 0);
	WAIT_FOR(has(f->m[1], "meanwhile"));
	WAIT_FOR(voters(f->m[0]) == FES);
}

/* It never campaigns, so nobody tells it of the drop. */
static void a_dropped_observer_rejoins(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	open_fe(f, 0, NULL);
	assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[1], true, &err), 0);
	open_fe(f, 1, f->helper);
	assert_int_equal(create(f->m[0], "before"), 0);
	WAIT_FOR(has(f->m[1], "before"));
	assert_int_equal(meta_drop_frontend(f->m[0], "127.0.0.1", f->ports[1], true, &err), 0);
	assert_int_equal(create(f->m[0], "meanwhile"), 0);
	assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[1], true, &err), 0);
	WAIT_FOR(has(f->m[1], "meanwhile"));
}

static void a_dropped_fe_rejoins_without_a_helper(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	assert_int_equal(create(f->m[0], "all_vote"), 0);
	WAIT_FOR(has(f->m[2], "all_vote"));
	close_fe(f, 2);
	assert_int_equal(meta_drop_frontend(f->m[0], "127.0.0.1", f->ports[2], false, &err), 0);
	assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[2], false, &err), 0);
	assert_int_equal(create(f->m[0], "meanwhile"), 0);
	let_anybody_lead();
	open_fe(f, 2, NULL);
	WAIT_FOR(has(f->m[2], "meanwhile"));
}

static int replace_view_once(struct meta *m, const char *db, const char *query)
{
	struct err err = ERR_INIT;
	int rc = meta_submit(
		m, META_CREATE_VIEW,
		json_pack("{s:s, s:s, s:b, s:[{s:s, s:s, s:s}], s:{s:s, s:s, s:i, s:b}}", "db", db,
	                  "name", "v", "or_replace", true, "columns", "name", "a", "type", "BIGINT",
	                  "declared", "bigint", "view", "query", query, "db", db, "mode", 0,
	                  "own_names", false),
		NULL, &err);
	if (rc < 0)
		print_error("%s\n", err.msg);
	return rc;
}

static int replace_view(struct meta *m, const char *db, const char *query)
{
	struct deadline by = deadline_in(PATIENCE_MS);
	int rc = 0;
	do
		rc = replace_view_once(m, db, query);
	while (rc == -EAGAIN && !deadline_passed(by));
	return rc;
}

/* Ones that were away while the log was cut off behind several snapshots, and one that is new and never votes. */
static void who_slept_through_snapshots_catches_up(void **state)
{
	enum { MIB = 1024 * 1024, CHANGES = 40 };
	struct fes *f = *state;
	struct err err = ERR_INIT;
	struct meta_frontend all[META_FRONTENDS_MAX];
	gather(f);
	assert_int_equal(create(f->m[0], "d"), 0);
	close_fe(f, 2);
	autofree char *query = xmalloc(MIB / 2);
	memset(query, 'x', MIB / 2 - 1);
	query[MIB / 2 - 1] = '\0';
	for (int i = 0; i < CHANGES; i++)
		assert_int_equal(replace_view(f->m[0], "d", query), 0);
	assert_int_equal(create(f->m[0], "last"), 0);
	open_fe(f, 2, NULL);
	WAIT_FOR(has(f->m[2], "last"));
	WAIT_FOR(voters(f->m[0]) == FES);
	/* The others are gone, and so is nothing. */
	close_fe(f, 0);
	int now = keep_leader(f);
	assert_true(has(f->m[now], "last"));
	assert_int_equal(meta_drop_frontend(f->m[now], "127.0.0.1", f->ports[0], false, &err), 0);
	let_anybody_lead(); /* of two, the first is given the lead */
	assert_int_equal(fd_rm_rf(f->folders[0], &err), 0);
	assert_int_equal(meta_add_frontend(f->m[now], "127.0.0.1", f->ports[0], true, &err), 0);
	(void)snprintf(f->helper, sizeof(f->helper), "127.0.0.1:%d",
	               f->ports[3 - now]); /* who sends it on to the leader */
	open_fe(f, 0, f->helper);
	WAIT_FOR(has(f->m[0], "last"));
	assert_int_equal(meta_frontends(f->m[now], all), FES);
	assert_true(all[2].observer && !all[2].voter);
}

enum { WRITERS = 6, EACH = 40 };
struct writer {
	struct fes *fes;
	int number;
	bool made[EACH];
	pthread_t thread;
};

static void *write_some(void *arg)
{
	struct writer *w = arg;
	char db[32];
	for (int i = 0; i < EACH; i++) {
		int to = leader(w->fes);
		(void)snprintf(db, sizeof(db), "w%d_%d", w->number, i);
		w->made[i] = to >= 0 && create(w->fes->m[to], db) == 0;
	}
	return NULL;
}

/* Many changes on their way at once, while leadership goes round: what was answered is everywhere. */
static void changes_side_by_side(void **state)
{
	struct fes *f = *state;
	struct writer w[WRITERS];
	char db[32];
	int made = 0;
	gather(f);
	let_anybody_lead();
	for (int i = 0; i < WRITERS; i++) {
		w[i] = (struct writer){ .fes = f, .number = i };
		assert_int_equal(pthread_create(&w[i].thread, NULL, write_some, &w[i]), 0);
	}
	for (int i = 0; i < 5; i++) {
		clock_sleep_ms(20);
		int at = leader(f);
		if (at >= 0)
			meta_hand_over(f->m[at]);
	}
	for (int i = 0; i < WRITERS; i++)
		(void)pthread_join(w[i].thread, NULL);
	for (int i = 0; i < WRITERS * EACH; i++) {
		(void)snprintf(db, sizeof(db), "w%d_%d", i / EACH, i % EACH);
		for (int k = 0; w[i / EACH].made[i % EACH] && k < FES; k++)
			WAIT_FOR(has(f->m[k], db));
		made += w[i / EACH].made[i % EACH];
	}
	assert_true(made > 0);
}

/* Two disks of three are lost for good. */
static void a_person_can_let_one_go_on_alone(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	assert_int_equal(create(f->m[0], "one"), 0);
	WAIT_FOR(has(f->m[2], "one"));
	for (int i = 0; i < FES; i++)
		close_fe(f, i);
	autofree char *ask = xasprintf("%s/go-on-alone", f->folders[2]);
	assert_int_equal(fd_write_file(ask, "", 0, 0600, &err), 0);
	let_anybody_lead();
	open_fe(f, 2, NULL);
	assert_false(fd_exists(ask));
	assert_true(has(f->m[2], "one"));
	assert_int_equal(create(f->m[2], "two"), 0);
	close_fe(f, 2);
	open_fe(f, 2, NULL);
	assert_int_equal(create(f->m[keep_leader(f)], "three"), 0);
	assert_int_equal(fd_rm_rf(f->folders[1], &err), 0);
	assert_int_equal(meta_add_frontend(f->m[2], "127.0.0.1", f->ports[1], false, &err), 0);
	(void)snprintf(f->helper, sizeof(f->helper), "127.0.0.1:%d", f->ports[2]);
	open_fe(f, 1, f->helper);
	WAIT_FOR(has(f->m[1], "two"));
	WAIT_FOR(voters(f->m[2]) == 2);
}

/* Though they are the majority of what was: they hear of the one that went on, and never serve again. */
static void who_was_given_up_stays_away(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	struct meta *m = NULL;
	gather(f);
	assert_int_equal(create(f->m[0], "one"), 0);
	WAIT_FOR(has(f->m[2], "one"));
	for (int i = 0; i < FES; i++)
		close_fe(f, i);
	autofree char *ask = xasprintf("%s/go-on-alone", f->folders[2]);
	assert_int_equal(fd_write_file(ask, "", 0, 0600, &err), 0);
	let_anybody_lead();
	open_fe(f, 2, NULL);
	for (int i = 0; i < 2; i++)
		open_fe(f, i, NULL);
	for (int i = 0; i < 2; i++) {
		WAIT_FOR(meta_is_dropped(f->m[i]));
		assert_false(meta_leads(f->m[i]));
		assert_true(create_once(f->m[i], "never") < 0);
		close_fe(f, i);
		const struct meta_config again = { .dir = f->folders[i], .host = "127.0.0.1" };
		assert_int_equal(meta_open_as(&again, &m, &err), -ESTALE);
		assert_non_null(strstr(err.msg, "Empty the folder"));
	}
	assert_int_equal(create(f->m[2], "two"), 0);
	assert_false(has(f->m[2], "never"));
}

/* All disks are lost, but for what was copied. */
static void a_copy_begins_a_new_disk(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf copy = BUF_INIT(META_COPY_MAX);
	int64_t index = 0, id = 0;
	uint64_t generation = 7;
	gather(f);
	assert_int_equal(create(f->m[0], "one"), 0);
	assert_int_equal(meta_copy(f->m[0], &copy, &index, &generation, &err), 0);
	assert_int_equal(generation, 0);
	id = meta_cluster_id(f->m[0]);
	_cleanup_buf_ struct buf first = BUF_INIT(META_COPY_MAX), second = BUF_INIT(META_COPY_MAX);
	assert_int_equal(create(f->m[0], "two"), 0);
	assert_int_equal(meta_copy_log(f->m[0], index, &first, &index, &err), 0);
	assert_int_equal(create(f->m[0], "three"), 0);
	assert_int_equal(meta_copy_log(f->m[0], index, &second, &index, &err), 0);
	const struct str logs[] = { buf_str(&first), buf_str(&first), buf_str(&second) };
	assert_int_equal(create(f->m[0], "late"), 0);
	for (int i = 0; i < FES; i++) {
		close_fe(f, i);
		assert_int_equal(fd_rm_rf(f->folders[i], &err), 0);
	}
	let_anybody_lead();
	assert_int_equal(fd_mkdir_p(f->folders[1], 0700, &err), 0);
	assert_false(meta_has_catalog(f->folders[1]));
	const struct meta_config c = { .dir = f->folders[1],
		                       .host = "127.0.0.1",
		                       .version = "test",
		                       .edit_log_port = f->ports[1] };
	copy.p[copy.len / 2] ^= 1;
	assert_int_equal(meta_restore(&c, buf_str(&copy), NULL, 0, &err), -EBADMSG);
	copy.p[copy.len / 2] ^= 1;
	assert_int_equal(meta_restore(&c, buf_str(&copy), logs + 2, 1, &err), -EBADMSG);
	assert_int_equal(meta_restore(&c, buf_str(&copy), logs, 3, &err), 0);
	assert_true(meta_has_catalog(f->folders[1]));
	for (int i = 0; i < 2; i++) {
		open_fe(f, 1, NULL);
		assert_int_equal(meta_cluster_id(f->m[1]), id);
		assert_int_equal(meta_generation(f->m[1]), 1);
		assert_true(has(f->m[1], "one") && has(f->m[1], "two") && has(f->m[1], "three"));
		assert_int_equal(has(f->m[1], "late"), i);
		assert_int_equal(create(f->m[1], i ? "later" : "late"), 0);
		if (i == 0)
			close_fe(f, 1);
	}
	assert_int_equal(meta_add_frontend(f->m[1], "127.0.0.1", f->ports[2], false, &err), 0);
	(void)snprintf(f->helper, sizeof(f->helper), "127.0.0.1:%d", f->ports[1]);
	open_fe(f, 2, f->helper);
	WAIT_FOR(has(f->m[2], "later"));
}

/* As a Secret is rotated: the new one is added, comes first, is alone. */
static void the_token_may_change(void **state)
{
	static const char *const files[] = { "secret\nnew\n", "new\nsecret\n", "new\n" };
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		char db[8];
		(void)snprintf(db, sizeof(db), "d%zu", i);
		assert_int_equal(fd_write_file(f->token, files[i], strlen(files[i]), 0600, &err),
		                 0);
		assert_int_equal(create(f->m[1], db), 0);
		for (int k = 0; k < FES; k++)
			WAIT_FOR(has(f->m[k], db));
	}
}

/* Who leads then: the same, when its heir was slow. */
static int hand_over(struct fes *f, int from)
{
	let_anybody_lead();
	meta_hand_over(f->m[from]);
	return keep_leader(f);
}

static void leadership_is_handed_over(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	gather(f);
	atomic_store(&watched, f->m[0]);
	int now = 0;
	WAIT_FOR((now = hand_over(f, 0)) > 0);
	atomic_store(&watched, NULL);
	assert_false(atomic_load(&led_on));
	assert_int_equal(create(f->m[now], "after"), 0);
	WAIT_FOR(has(f->m[0], "after"));
	/* Of two, the first leads, so that the other can be dropped. */
	assert_int_equal(
		meta_drop_frontend(f->m[now], "127.0.0.1", f->ports[FES - now], false, &err), 0);
	WAIT_FOR(keep_leader(f) == 0);
	assert_int_equal(meta_drop_frontend(f->m[0], "127.0.0.1", f->ports[now], false, &err), 0);
	assert_int_equal(create(f->m[0], "alone"), 0);
}

/* As ADMIN SET FRONTEND CONFIG does; "" leaves it to each FE's configuration. */
static void hold(struct meta *m, const char *level)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *p =
		json_pack("{s:s, s:s}", "name", "roost.config." META_LEVEL_HOLD, "value", level);
	WAIT_FOR(meta_submit(m, META_SET_VARIABLE, json_incref(p), NULL, &err) == 0);
}

static void the_level_rises_when_every_fe_allows_it(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	f->level_hold = META_LEVEL_20;
	gather(f);
	int at = keep_leader(f), other = (at + 1) % FES;
	struct meta *m = f->m[at];
	close_fe(f, other);
	hold(m, "0");
	assert_int_equal(meta_upgrade(m, META_LEVEL_21, &err), 0);
	assert_int_equal(meta_level(m), META_LEVEL_20); /* one FE is down */
	hold(m, "20");
	open_fe(f, other, NULL);
	WAIT_FOR(meta_upgrade_survey(m, NULL).complete);
	assert_int_equal(meta_upgrade(m, META_LEVEL_21, &err), 0);
	assert_int_equal(meta_level(m), META_LEVEL_20); /* it is held */
	hold(m, "0");
	assert_int_equal(meta_upgrade(m, META_LEVEL_20, &err), 0);
	assert_int_equal(meta_level(m), META_LEVEL_20); /* a worker is older */
	WAIT_FOR(meta_upgrade(m, META_LEVEL_21, &err) == 0 && meta_level(m) == META_LEVEL_21);
	WAIT_FOR(meta_level(f->m[other]) == META_LEVEL_21);
	close_fe(f, other);
	open_fe(f, other, NULL);
	assert_int_equal(meta_level(f->m[other]), META_LEVEL_21);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_level_rises_when_every_fe_allows_it, make,
		                                drop),
		cmocka_unit_test_setup_teardown(all_have_what_one_said, make, drop),
		cmocka_unit_test_setup_teardown(nobody_is_behind_what_another_has_shown, make,
		                                drop),
		cmocka_unit_test_setup_teardown(the_others_go_on, make, drop),
		cmocka_unit_test_setup_teardown(a_wiped_disk_joins_anew, make, drop),
		cmocka_unit_test_setup_teardown(members_leave_and_return, make, drop),
		cmocka_unit_test_setup_teardown(an_fe_that_is_dropped_during_a_clock_check_rejoins,
		                                make, drop),
		cmocka_unit_test_setup_teardown(a_dropped_observer_rejoins, make, drop),
		cmocka_unit_test_setup_teardown(a_dropped_fe_rejoins_without_a_helper, make, drop),
		cmocka_unit_test_setup_teardown(leadership_is_handed_over, make, drop),
		cmocka_unit_test_setup_teardown(who_slept_through_snapshots_catches_up, make, drop),
		cmocka_unit_test_setup_teardown(changes_side_by_side, make, drop),
		cmocka_unit_test_setup_teardown(a_person_can_let_one_go_on_alone, make, drop),
		cmocka_unit_test_setup_teardown(who_was_given_up_stays_away, make, drop),
		cmocka_unit_test_setup_teardown(a_copy_begins_a_new_disk, make, drop),
		cmocka_unit_test_setup_teardown(the_token_may_change, make, drop),
	};
	(void)signal(SIGPIPE, SIG_IGN);
	(void)setenv("ROOST_LOG", "error", 0);
	log_init("test");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
