/* From a folder to a catalog: one that is there, one that is founded, one that is taken over from other front ends. */
#include <errno.h>
#include <sys/random.h>
#include <unistd.h>

#include "engine/catalog/meta/ids_conflict.h"
#include "engine/catalog/log/log.h"
#include "engine/catalog/log/log_format.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/raft/raft.h"
#include "engine/catalog/meta/read_view.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define ALONE "go-on-alone" /* a file beside the log: see docs/high-availability.md */
enum { LOOK_MS = 20, SAY_MS = 10 * 1000, ALONE_MS = 10 * 1000 };

struct opening {
	struct meta *meta;
	bool several; /* others have this log, so not all of it need be committed */
	bool alone;   /* but they are lost */
	struct meta_quorum_config quorum;
	VEC(struct raft_entry) entries;
};

static int on_snapshot(void *arg, uint64_t index, struct str bytes, struct err *err)
{
	struct opening *o = arg;
	struct meta_state *s = &o->meta->state;
	int rc = meta_snapshot_decode(bytes, s, err);
	if (rc == 0)
		meta_written_ids_assume(o->meta);
	atomic_store(&o->meta->cluster_id, s->cluster_id);
	atomic_store(&o->meta->level, s->level);
	o->quorum.base = index;
	o->quorum.base_quorum =
		json_deep_copy(s->quorum); /* counts of references are one thread's */
	o->quorum.base_term = (uint64_t)data_get_int(s->quorum, "term", 0);
	return rc;
}

static uint64_t on_term(void *arg)
{
	return ((struct opening *)arg)->quorum.base_term;
}

static int on_entry(void *arg, const struct meta_log_record *r, struct err *err)
{
	struct opening *o = arg;
	_cleanup_json_ json_t *command = NULL;
	_cleanup_json_ json_t *result = NULL;
	if (o->several) {
		char *copy = xmalloc(r->bytes.len + 1);
		memcpy(copy, r->bytes.p, r->bytes.len);
		vec_push(&o->entries,
		         (struct raft_entry){ r->index, r->term, { copy, r->bytes.len } });
		if (r->index > o->quorum.promise.commit)
			return 0;
	}
	int rc = data_json_parse(r->bytes, &command, err);
	if (rc == 0)
		rc = meta_apply_at(o->meta, r->index, command, &result, err);
	/* A refusal was a refusal when it was submitted, too: the state has not changed. */
	return rc == -EBADMSG || rc == -EINVAL
	               ? err_wrap(err, "record %llu", (unsigned long long)r->index)
	               : 0;
}

static int found(struct meta *m, struct err *err)
{
	uint32_t id = 0;
	if (meta_upgrade_check_hold(meta_upgrade_limit(m), err) < 0)
		return err->code;
	if (getrandom(&id, sizeof(id), 0) != (ssize_t)sizeof(id))
		return err_errno(err, "getrandom");
	json_t *p = json_pack("{s:I, s:I, s:i}", "cluster_id", (json_int_t)(id % INT32_MAX) + 1,
	                      "ts", (json_int_t)clock_real_ms(), "level", meta_upgrade_limit(m));
	return meta_submit(m, META_FOUND, p, NULL, err);
}

/* This disk's log becomes one that others may have: all of it is committed, and a snapshot. */
int meta_begin_quorum(struct meta *m, uint64_t id, struct err *err)
{
	struct meta_quorum_config c = { .meta = m, .promise = { .id = id } };
	uint64_t last = meta_log_last(m->log);
	meta_make_snapshot(m);
	if (meta_log_bytes(m->log))
		return err_set(err, SQL_ERR(1105), "the catalog's snapshot failed");
	c.promise.commit = c.base = last;
	c.base_quorum = m->state.quorum;
	c.base_term = c.promise.term = (uint64_t)data_get_int(m->state.quorum, "term", 0);
	int rc = meta_raft_state_write(m->config.dir, &c.promise, err);
	return rc < 0 ? rc : meta_quorum_start(&c, err);
}

/* A crash came between the first entry that names front ends and the promise. */
static int begin_again(struct meta *m, struct err *err)
{
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends_decode(m->state.quorum, f), members = 0;
	uint64_t id = 0;
	for (size_t i = 0; i < n; i++) {
		members += f[i].id != 0;
		id = f[i].id ? (uint64_t)f[i].id : id;
	}
	free(f);
	if (members != 1)
		return err_set(err, -EBADMSG,
		               "%s/quorum is missing, and with it what this front end promised to "
		               "others: empty the folder, and it joins anew",
		               m->config.dir);
	return meta_begin_quorum(m, id, err);
}

/* A person said that the others are lost: this one goes on alone, under an id that none of them knows. What only they had is given
 * up, and what is in this log counts, whether or not it was committed. */
static int go_on_alone(struct opening *o, struct err *err)
{
	struct meta *m = o->meta;
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends_decode(m->state.quorum, f), own = 0;
	uint64_t term = o->entries.n ? o->entries.v[o->entries.n - 1].term : o->quorum.base_term;
	term = term > o->quorum.promise.term ? term : o->quorum.promise.term;
	term = meta_generation_next(term); /* so the others can never come back */
	while (own < n && (uint64_t)f[own].id != o->quorum.promise.id)
		own++;
	if (own == n) {
		free(f);
		return err_set(err, -EINVAL, "%s: this front end has no catalog to go on with",
		               m->config.dir);
	}
	f[own].id = (int64_t)meta_raft_state_new_id();
	f[own].voter = true;
	f[own].observer = false;
	_cleanup_json_ json_t *result = NULL;
	_cleanup_json_ json_t *command = json_pack("{s:s, s:o}", "c", "quorum", "p",
	                                           meta_frontends_encode(term, &f[own], 1));
	uint64_t id = (uint64_t)f[own].id;
	free(f);
	autofree char *text = data_json_text(command);
	autofree char *asked = xasprintf("%s/" ALONE, m->config.dir);
	const struct meta_log_record r = { meta_log_last(m->log) + 1, term, str_of(text) };
	int rc = meta_log_store(m->log, &r, 1, err);
	if (rc == 0)
		rc = meta_apply_at(m, r.index, command, &result, err);
	if (rc == 0)
		rc = meta_begin_quorum(m, id, err);
	if (rc < 0)
		return rc;
	log_warn("the other front ends are given up: they serve nobody before their disks are "
	         "emptied");
	return unlink(asked) < 0 ? err_errno(err, "%s", asked) : 0;
}

/* Until the leader has sent the catalog. */
static int wait_to_be_taken(struct meta *m, struct err *err)
{
	int64_t next = clock_mono_ms() + SAY_MS;
	while (meta_cluster_id(m) == 0) {
		if (m->config.stop && m->config.stop(m->config.arg))
			return err_set(err, -ECANCELED, "ended before the cluster took it");
		if (clock_mono_ms() > next) {
			log_info("waiting for the catalog from %s",
			         m->config.helper ? m->config.helper : "the cluster's leader");
			next += SAY_MS;
		}
		clock_sleep_ms(LOOK_MS);
	}
	return 0;
}

/* The only voter leads as soon as it has opened its term: whoever comes next finds it so. */
static void wait_to_lead(struct meta *m)
{
	struct deadline by = deadline_in(ALONE_MS);
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends(m, f), voters = 0;
	bool is_one = false;
	for (size_t i = 0; i < n; i++) {
		voters += f[i].voter;
		is_one = is_one || (f[i].voter && f[i].self);
	}
	free(f);
	while (voters == 1 && is_one && !meta_leads(m) && !deadline_passed(by))
		clock_sleep_ms(1);
}

static int go_on(struct opening *o, struct err *err)
{
	struct meta *m = o->meta;
	bool is_new = meta_log_last(m->log) == 0;
	if (o->several && !o->alone && o->quorum.promise.commit > meta_log_last(m->log))
		return err_set(
			err, -EBADMSG,
			"%s: the log ends with change %llu, and this front end has had %llu: "
			"somebody has changed the files. Empty the folder (in Kubernetes, delete "
			"the claim), and it joins anew",
			m->config.dir, (unsigned long long)meta_log_last(m->log),
			(unsigned long long)o->quorum.promise.commit);
	if (!o->several && m->state.quorum)
		return begin_again(m, err);
	if (o->alone) {
		int done = go_on_alone(o, err);
		if (done == 0)
			wait_to_lead(m);
		return done;
	}
	if (!o->several && !(is_new && m->config.helper))
		return m->state.cluster_id ? 0 : found(m, err);
	int rc = 0;
	if (!o->several) {
		o->quorum.promise.id = meta_raft_state_new_id();
		rc = meta_raft_state_write(m->config.dir, &o->quorum.promise, err);
	}
	o->quorum.meta = m;
	o->quorum.entries = o->entries.v;
	o->quorum.n_entries = o->entries.n;
	if (rc == 0)
		rc = meta_quorum_start(&o->quorum, err);
	if (rc == 0)
		rc = wait_to_be_taken(m, err);
	if (rc == 0)
		wait_to_lead(m);
	return rc;
}

static void copy_config(struct meta_config *to, const struct meta_config *c)
{
	*to = *c;
	to->dir = xstrdup(c->dir);
	to->host = c->host ? xstrdup(c->host) : NULL;
	to->listen_address = c->listen_address ? xstrdup(c->listen_address) : NULL;
	to->token_file = c->token_file ? xstrdup(c->token_file) : NULL;
	to->version = c->version ? xstrdup(c->version) : NULL;
	to->helper = c->helper ? xstrdup(c->helper) : NULL;
}

void meta_config_free(struct meta_config *c)
{
	const char *const texts[] = { c->dir,        c->host,    c->listen_address,
		                      c->token_file, c->version, c->helper };
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		free((char *)(uintptr_t)texts[i]);
}

int meta_open_as(const struct meta_config *config, struct meta **ret, struct err *err)
{
	struct meta *m = xcalloc(1, sizeof(*m));
	struct opening o = { .meta = m };
	copy_config(&m->config, config);
	meta_state_init(&m->state);
	m->level = m->state.level;
	pthread_rwlock_init(&m->lock, NULL);
	pthread_rwlock_init(&m->answer.lock, NULL);
	pthread_mutex_init(&m->writer, NULL);
	pthread_mutex_init(&m->readers_lock, NULL);
	pthread_mutex_init(&m->materialized.lock, NULL);
	pthread_mutex_init(&m->members, NULL);
	meta_txns_init(&m->txns);
	m->views = meta_read_views_new();
	const struct meta_log_replay replay = {
		.snapshot = on_snapshot, .term = on_term, .entry = on_entry, .arg = &o
	};
	int rc = meta_raft_state_read(config->dir, &o.quorum.promise, err);
	o.several = rc == 0;
	if (o.quorum.promise.past)
		rc = err_set(err, -ESTALE, META_PAST, config->dir);
	autofree char *alone = xasprintf("%s/" ALONE, config->dir);
	o.alone = o.several && fd_exists(alone);
	if (o.alone)
		o.quorum.promise.commit = UINT64_MAX;
	if (rc >= 0)
		rc = meta_log_open(config->dir, &replay, &m->log, err);
	if (rc == 0) {
		meta_log_seal(m->log, m->level);
		rc = go_on(&o, err);
	}
	for (size_t i = 0; i < o.entries.n; i++)
		free((char *)(uintptr_t)o.entries.v[i].bytes.p);
	vec_free(&o.entries);
	json_decref(o.quorum.base_quorum);
	if (rc < 0)
		meta_close(m);
	else
		*ret = m;
	return rc;
}

int meta_open(const char *dir, struct meta **ret, struct err *err)
{
	const struct meta_config c = { .dir = dir };
	return meta_open_as(&c, ret, err);
}
