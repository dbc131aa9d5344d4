/* For quorum_test.c: three FEs in one process, connected over loopback. */
#ifndef ROOST_ENGINE_META_QUORUM_FIXTURE_H
#define ROOST_ENGINE_META_QUORUM_FIXTURE_H

#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/catalog/state/frontends.h"
#include "engine/catalog/meta/peers.h"
#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/raft/wire.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { FES = 3, PATIENCE_MS = 300 * 1000 };

struct fes {
	char dir[64], token[96];
	char *folders[FES], helper[32];
	int ports[FES], level_hold;
	struct meta *m[FES];
};

/* A busy machine makes leaders lose their place. While this is an FE's number, nobody else is heard who asks for that place. */
static _Atomic uint64_t only_candidate;
/* Whether this one still says that it leads when it tells its heir, who may lead a moment later. */
static _Atomic(struct meta *) watched;
static atomic_bool led_on;

/* In place of meta_peers_send(): Makefile. */
__typeof__(meta_peers_send) __real_meta_peers_send, __wrap_meta_peers_send;
void __wrap_meta_peers_send(struct meta_peers *p, uint64_t id, const char *address,
                            struct str message)
{
	autofree struct raft_entry *entries = xcalloc(RAFT_BATCH_MAX, sizeof(*entries));
	struct str rest = message;
	struct raft_message m = { 0 };
	struct err err = ERR_INIT;
	(void)raft_decode(&rest, entries, &m, &err);
	uint64_t only = atomic_load(&only_candidate);
	if (m.kind == RAFT_PREVOTE && only && m.from != only)
		return;
	struct meta *leaves = m.kind == RAFT_TIMEOUT_NOW ? atomic_exchange(&watched, NULL) : NULL;
	if (leaves)
		atomic_store(&led_on, meta_leads(leaves));
	__real_meta_peers_send(p, id, address, message);
}

static inline void let_anybody_lead(void)
{
	atomic_store(&only_candidate, 0);
}

/* Each is held until all are chosen: the kernel may give one that was closed again at once. */
static inline void free_ports(int ports[FES])
{
	int fds[FES];
	for (int i = 0; i < FES; i++) {
		struct sockaddr_in sa = { .sin_family = AF_INET,
			                  .sin_addr = { htonl(INADDR_LOOPBACK) } };
		socklen_t len = sizeof(sa);
		fds[i] = socket(AF_INET, SOCK_STREAM, 0);
		assert_int_equal(bind(fds[i], (struct sockaddr *)&sa, len), 0);
		assert_int_equal(getsockname(fds[i], (struct sockaddr *)&sa, &len), 0);
		ports[i] = ntohs(sa.sin_port);
	}
	for (int i = 0; i < FES; i++)
		close(fds[i]);
}

static inline int make(void **state)
{
	struct fes *f = xcalloc(1, sizeof(*f));
	struct err err = ERR_INIT;
	(void)snprintf(f->dir, sizeof(f->dir), "/tmp/roost-quorum-XXXXXX");
	if (!mkdtemp(f->dir))
		return -1;
	(void)snprintf(f->token, sizeof(f->token), "%s/token", f->dir);
	free_ports(f->ports);
	for (int i = 0; i < FES; i++)
		f->folders[i] = xasprintf("%s/%d", f->dir, i);
	(void)snprintf(f->helper, sizeof(f->helper), "127.0.0.1:%d", f->ports[0]);
	*state = f;
	let_anybody_lead();
	return fd_write_file(f->token, "secret\n", 7, 0600, &err);
}

static inline int drop(void **state)
{
	struct fes *f = *state;
	struct err err = ERR_INIT;
	for (int i = FES - 1; i >= 0; i--)
		meta_close(f->m[i]);
	for (int i = 0; i < FES; i++)
		free(f->folders[i]);
	int rc = fd_rm_rf(f->dir, &err);
	free(f);
	return rc;
}

static inline void open_fe(struct fes *f, int i, const char *helper)
{
	struct err err = ERR_INIT;
	const struct meta_config c = { .dir = f->folders[i],
		                       .host = "127.0.0.1",
		                       .listen_address = "127.0.0.1",
		                       .token_file = f->token,
		                       .version = "test",
		                       .edit_log_port = f->ports[i],
		                       .start_ts = clock_real_ms(),
		                       .level_hold = f->level_hold,
		                       .helper = helper };
	int rc = meta_open_as(&c, &f->m[i], &err);
	if (rc < 0)
		print_error("%s\n", err.msg);
	assert_int_equal(rc, 0);
}

static inline void close_fe(struct fes *f, int i)
{
	meta_close(f->m[i]);
	f->m[i] = NULL;
}

#define WAIT_FOR(condition)                                                                   \
	for (struct deadline by_ = deadline_in(PATIENCE_MS); !(condition); clock_sleep_ms(5)) \
		if (deadline_passed(by_))                                                     \
	fail_msg("never: %s", #condition)

static inline int create_once(struct meta *m, const char *db)
{
	struct err err = ERR_INIT;
	return meta_submit(m, META_CREATE_DATABASE,
	                   json_pack("{s:s, s:b}", "name", db, "if_not_exists", false), NULL, &err);
}

/* On a busy machine leaders change, and between two of them nothing is done. */
static inline int create(struct meta *m, const char *db)
{
	struct deadline by = deadline_in(PATIENCE_MS);
	int rc = 0;
	do
		rc = create_once(m, db);
	while (rc == -EAGAIN && !deadline_passed(by));
	return rc;
}

static inline bool has(struct meta *m, const char *db)
{
	meta_rdlock(m);
	bool there = meta_has_db(m, db);
	meta_rdunlock(m);
	return there;
}

static inline int leader(struct fes *f)
{
	for (int i = 0; i < FES; i++)
		if (f->m[i] && meta_leads(f->m[i]))
			return i;
	return -1;
}

/* Waits for a leader, and keeps it that: see only_candidate. */
static inline int keep_leader(struct fes *f)
{
	struct meta_frontend it;
	int at = -1;
	do {
		let_anybody_lead();
		WAIT_FOR((at = leader(f)) >= 0 && meta_leader(f->m[at], &it) && it.self);
		atomic_store(&only_candidate, (uint64_t)it.id);
	} while (!meta_leads(f->m[at]));
	return at;
}

/* Only a leader knows them. */
static inline size_t voters(struct meta *m)
{
	struct meta_frontend all[META_FRONTENDS_MAX];
	size_t n = meta_frontends(m, all), found = 0;
	for (size_t i = 0; i < n; i++)
		found += all[i].voter && all[i].alive;
	return found;
}

/* All three, with the first kept as leader. */
static inline void gather(struct fes *f)
{
	struct err err = ERR_INIT;
	open_fe(f, 0, NULL);
	assert_int_equal(create(f->m[0], "before"), 0);
	for (int i = 1; i < FES; i++) {
		assert_int_equal(meta_add_frontend(f->m[0], "127.0.0.1", f->ports[i], false, &err),
		                 0);
		if (i == 1)
			assert_int_equal(keep_leader(f), 0);
		open_fe(f, i, f->helper);
		WAIT_FOR(voters(f->m[0]) == (size_t)i + 1);
	}
}

#endif
