#include "engine/catalog/meta/checkpoint.h"

#include <errno.h>

#include "engine/catalog/log/log.h"
#include "engine/catalog/meta/quorum.h"
#include "engine/common/background/background.h"
#include "lib/base/log.h"
#include "lib/base/trim.h"
#include "lib/data/json.h"

enum {
	SNAPSHOT_EVERY = 8 * 1024 * 1024, /* bytes of log */
	SMALL_ENTRIES = 5000,             /* are encoded in about 10 ms */
};

struct meta_checkpoint {
	struct meta *meta;
	pthread_t thread;
	uint64_t index; /* 0: it failed */
	atomic_bool done;
};

static bool is_small(const struct meta_state *s)
{
	size_t n = s->loads.n + json_object_size(s->old_labels);
	for (size_t i = 0; n <= SMALL_ENTRIES && i < s->tables.n; i++) {
		const struct meta_table *t = s->tables.v[i];
		n += t->n_columns + t->n_objects + (t->partitions ? t->partitions->n : 0);
		for (size_t k = 0; k < t->n_tablets; k++)
			n += 1 + t->tablets[k].n_rowsets;
	}
	return n <= SMALL_ENTRIES;
}

static int on_snapshot(void *state, uint64_t index, struct str bytes, struct err *err)
{
	(void)index;
	return meta_snapshot_decode(bytes, state, err);
}

static int on_record(void *state, uint64_t index, struct str bytes, struct err *err)
{
	struct meta_state *s = state;
	int rc = meta_apply_record(s, bytes, err);
	s->applied = (int64_t)index;
	return rc;
}

static struct meta_position position_of(const struct meta_state *s)
{
	return (struct meta_position){ (uint64_t)s->applied,
		                       (uint64_t)data_get_int(s->quorum, "term", 0) };
}

int meta_checkpoint_encode(struct meta *m, struct buf *out, struct meta_position *ret,
                           struct err *err)
{
	meta_rdlock(m);
	bool small = is_small(&m->state);
	*ret = position_of(&m->state);
	if (small)
		meta_snapshot_encode(&m->state, out);
	meta_rdunlock(m);
	if (small)
		return 0;
	_cleanup_(meta_state_free) struct meta_state s;
	meta_state_init(&s);
	const struct meta_log_replay replay = { .snapshot = on_snapshot,
		                                .record = on_record,
		                                .arg = &s };
	int rc = meta_log_read(m->log, ret->index, &replay, err);
	if (rc == 0) {
		meta_snapshot_encode(&s, out);
		*ret = position_of(&s);
		return 0;
	}
	log_warn("could not read the catalog's files; using the catalog in memory: %s", err->msg);
	meta_rdlock(m);
	meta_snapshot_encode(&m->state, out);
	*ret = position_of(&m->state);
	meta_rdunlock(m);
	return 0;
}

static int skip(void *arg, uint64_t index, struct str bytes, struct err *err)
{
	(void)arg, (void)index, (void)bytes, (void)err;
	return 0;
}

bool meta_checkpoint_verify(struct meta *m)
{
	const struct meta_log_replay replay = { .snapshot = skip, .record = skip };
	struct err err = ERR_INIT;
	for (int i = 0; i < 2; i++) /* a new snapshot may replace the files meanwhile */
		if (meta_log_read(m->log, (uint64_t)meta_last_applied(m), &replay, &err) == 0)
			return true;
	log_warn("the catalog's files are damaged and will be rewritten from memory: %s", err.msg);
	m->damaged = true;
	return false;
}

void meta_checkpoint_repair(struct meta *m)
{
	if (!meta_checkpoint_verify(m)) /* snapshots start after a command */
		(void)meta_submit(m, META_RESERVE_TXNS, json_pack("{s:i}", "n", 1), NULL,
		                  &(struct err)ERR_INIT);
}

/* A snapshot replaces the log, so it must be known to open. */
static int check_readable(struct str bytes, struct err *err)
{
	_cleanup_(meta_state_free) struct meta_state copy;
	meta_state_init(&copy);
	return meta_snapshot_decode(bytes, &copy, err);
}

/* Returns its index, or 0. A failure costs disk space, but no data. */
static uint64_t write_snapshot(struct meta *m)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(SIZE_MAX / 4);
	struct err err = ERR_INIT;
	struct meta_position at = { 0 };
	int rc = meta_log_rotate(m->log, &err);
	if (rc == 0)
		rc = meta_checkpoint_encode(m, &bytes, &at, &err);
	if (rc == 0)
		rc = check_readable(buf_str(&bytes), &err);
	if (rc == 0)
		rc = meta_log_snapshot_at(m->log, at.index, buf_str(&bytes), &err);
	/* The cost per command stays constant as the catalog grows. */
	m->snapshot_after = meta_log_bytes(m->log) + bytes.len / 2 + (rc < 0 ? SNAPSHOT_EVERY : 0);
	background_report(BACKGROUND_CATALOG_SNAPSHOT, rc < 0 ? &err : NULL, "catalog");
	return rc < 0 ? 0 : at.index;
}

static void *run(void *arg)
{
	struct meta_checkpoint *c = arg;
	c->index = write_snapshot(c->meta);
	mem_trim();
	c->done = true;
	return NULL;
}

static void announce(struct meta *m, uint64_t index)
{
	if (index && m->quorum)
		meta_quorum_snapshot_made(m->quorum, index);
}

void meta_checkpoint_wait(struct meta *m)
{
	autofree struct meta_checkpoint *c = TAKE_PTR(m->checkpoint);
	if (!c)
		return;
	(void)pthread_join(c->thread, NULL);
	announce(m, c->index);
}

void meta_checkpoint_poll(struct meta *m)
{
	bool due = atomic_exchange(&m->damaged, false) || m->state.resealed;
	m->state.resealed = false;
	if (m->checkpoint && (due || m->checkpoint->done))
		meta_checkpoint_wait(m);
	uint64_t bytes = meta_log_bytes(m->log);
	if (!due && (m->checkpoint || bytes <= SNAPSHOT_EVERY || bytes <= m->snapshot_after))
		return;
	autofree struct meta_checkpoint *c = xcalloc(1, sizeof(*c));
	c->meta = m;
	if (pthread_create(&c->thread, NULL, run, c) == 0)
		m->checkpoint = TAKE_PTR(c);
}

void meta_make_snapshot(struct meta *m)
{
	meta_checkpoint_wait(m);
	announce(m, write_snapshot(m));
}
