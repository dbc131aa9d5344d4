#include "engine/sql/jobs/maintenance.h"

#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/meta/txn_lease.h"
#include "engine/catalog/state/meta.h"
#include "engine/sql/jobs/expiry.h"
#include "engine/sql/jobs/trash.h"
#include "engine/catalog/meta/checkpoint.h"
#include "engine/sql/session/audit.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"

enum { IDLE_MS = 50, BUSY_MS = 5, POLL_MS = 1000, PARTITIONS_MS = 60 * 1000 };

struct sql_maintenance {
	struct sql_server *server;
	pthread_t thread;
	atomic_bool stop;
	struct deadline files_due;
	struct sql_compaction *compaction;
};

static void check_files(struct sql_maintenance *u)
{
	enum { EVERY_MS = 10 * 60 * 1000 };
	if (!deadline_passed(u->files_due))
		return;
	u->files_due = deadline_in(EVERY_MS);
	sql_audit_expire(u->server->audit);
	meta_checkpoint_repair(u->server->meta);
}

static void *run(void *arg)
{
	struct sql_maintenance *u = arg;
	int64_t next = clock_mono_ms() + POLL_MS, minute = 0, seen = 0;
	while (!atomic_load(&u->stop)) {
		clock_sleep_ms(sql_compaction_tick(u->compaction) ? BUSY_MS : IDLE_MS);
		sql_audit_flush(u->server->audit);
		if (clock_mono_ms() < next)
			continue;
		next = clock_mono_ms() + POLL_MS;
		meta_txn_sweep_own(u->server->meta);
		check_files(u);
		int64_t applied = meta_last_applied(u->server->meta);
		if (applied != seen || clock_real_ms() / PARTITIONS_MS != minute) {
			seen = applied;
			minute = clock_real_ms() / PARTITIONS_MS;
			sql_maintain_partitions(u->server);
		}
		sql_trash_maintenance(u->server);
	}
	return NULL;
}

struct sql_compaction_stats sql_maintenance_stats(struct sql_maintenance *u)
{
	return u ? sql_compaction_stats(u->compaction) : (struct sql_compaction_stats){ 0 };
}

struct sql_maintenance *sql_maintenance_start(struct sql_server *server, uint64_t vector_rows)
{
	struct sql_maintenance *u = xcalloc(1, sizeof(*u));
	u->server = server;
	u->compaction = sql_compaction_new(server, vector_rows);
	if (pthread_create(&u->thread, NULL, run, u) != 0)
		abort();
	return u;
}

void sql_maintenance_stop(struct sql_maintenance *u)
{
	if (!u)
		return;
	atomic_store(&u->stop, true);
	(void)pthread_join(u->thread, NULL);
	sql_compaction_free(u->compaction);
	free(u);
}
