#include "engine/sql/plancache/store.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/lru.h"

/* The sessions of one key may be asked different questions, for example if a policy exempts some of them. */
enum { SIGNPOSTS = 4, DERIVED_KEY = 80, NOTES_SHARE = 4 };

struct sql_store {
	pthread_mutex_t lock;
	struct lru *by_key, *notes;
	size_t unit;
	int64_t max_age_ms;
};

/* A signpost has the dependencies of the latest variant that asked these questions. */
struct signpost {
	struct sql_entry entry;
	uint64_t questions; /* The hash of the questions whose answers vary. */
};
static const struct sql_entry_type signpost_type = { .size = sizeof(struct signpost) },
				   sighting_type = { .size = sizeof(struct sql_entry) };

/* == entries ================================================================================================= */
void *sql_entry_new(const struct sql_entry_type *type, const struct sql_dependencies *dependencies)
{
	struct sql_entry *e = xcalloc(1, type->size);
	e->type = type;
	e->users = 1;
	e->made_ms = clock_mono_ms();
	if (dependencies)
		sql_dependencies_merge(&e->dependencies, dependencies);
	return e;
}

void sql_entry_drop(struct sql_entry *e)
{
	if (!e || atomic_fetch_sub(&e->users, 1) > 1)
		return;
	if (e->type->clear)
		e->type->clear(e);
	sql_dependencies_clear(&e->dependencies);
	free(e);
}

static void drop(void *entry)
{
	sql_entry_drop(entry);
}

struct sql_store *sql_store_new(size_t units, size_t unit, int64_t max_age_ms)
{
	struct sql_store *s = xcalloc(1, sizeof(*s));
	(void)pthread_mutex_init(&s->lock, NULL);
	s->by_key = lru_new(units, drop);
	s->notes = lru_new(units / NOTES_SHARE, drop);
	s->unit = unit;
	s->max_age_ms = max_age_ms;
	return s;
}

void sql_store_free(struct sql_store *s)
{
	if (!s)
		return;
	lru_free(s->by_key);
	lru_free(s->notes);
	(void)pthread_mutex_destroy(&s->lock);
	free(s);
}

size_t sql_store_bytes(struct sql_store *s)
{
	if (!s)
		return 0;
	(void)pthread_mutex_lock(&s->lock);
	const size_t units = lru_weight(s->by_key) + lru_weight(s->notes);
	(void)pthread_mutex_unlock(&s->lock);
	return units * s->unit;
}

static struct lru *list_of(const struct sql_store *s, const struct sql_entry_type *type)
{
	return type->is_note ? s->notes : s->by_key;
}

/* The entry may have another type of the same list. */
static struct sql_entry *fetch(struct sql_store *s, const struct sql_entry_type *type,
                               const char *key)
{
	(void)pthread_mutex_lock(&s->lock);
	struct sql_entry *e = lru_get(list_of(s, type), key);
	if (e && s->max_age_ms && clock_mono_ms() - e->made_ms > s->max_age_ms) {
		lru_del(list_of(s, type), key);
		e = NULL;
	}
	if (e)
		atomic_fetch_add(&e->users, 1);
	(void)pthread_mutex_unlock(&s->lock);
	return e;
}

static void insert(struct sql_store *s, const char *key, struct sql_entry *e, size_t bytes)
{
	/* The key is stored twice. */
	bytes += e->type->size + 2 * strlen(key) + sql_dependencies_bytes(&e->dependencies);
	(void)pthread_mutex_lock(&s->lock);
	lru_put(list_of(s, e->type), key, e, (bytes + s->unit - 1) / s->unit);
	(void)pthread_mutex_unlock(&s->lock);
}

/* == variants ================================================================================================ */
/* Writes a digest of the key and of the answers that vary. `answers` may be NULL. */
static const char *derive_key(char purpose, const char *key, const struct sql_dependencies *answers,
                              char out[DERIVED_KEY])
{
	_cleanup_buf_ struct buf all = BUF_INIT(SIZE_MAX / 4);
	(void)buf_add(&all, key, strlen(key) + 1);
	for (size_t i = 0; answers && i < answers->list.n; i++)
		if (sql_dependency_varies(&answers->list.v[i]))
			(void)buf_add(&all, &answers->list.v[i].answer, sizeof(struct sql_answer));
	const struct sql_answer a = sql_answer_digest(buf_str(&all));
	(void)snprintf(out, DERIVED_KEY, "\n%c%" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx64,
	               purpose, a.words[0], a.words[1], a.words[2], a.words[3]);
	return out;
}

static const char *signpost_key(const char *key, unsigned number, char out[DERIVED_KEY])
{
	return number ? derive_key((char)('0' + number), key, NULL, out) : key;
}

/* Returns 0 if no answer varies. */
static uint64_t hash_questions(const struct sql_dependencies *all)
{
	uint64_t hash = 0;
	for (size_t i = 0; i < all->list.n; i++) {
		const struct sql_dependency *d = &all->list.v[i];
		if (sql_dependency_varies(d))
			hash = str_hash(str_of(d->text), str_hash(str_of(d->db), hash + d->kind)) |
			       1;
	}
	return hash;
}

/* The loop stops at a changed definition or a missing privilege, so that it evaluates no policy that binding would not evaluate. */
static bool answer_signpost(const struct sql_dependencies *all, struct sql_resolver resolver,
                            struct sql_dependencies *answered)
{
	for (size_t i = 0; i < all->list.n; i++) {
		struct sql_dependency d = all->list.v[i];
		if (d.kind == SQL_ON_ROWS) /* Another variant may read other tables. */
			continue;
		if (!resolver.answer(resolver.arg, &all->list.v[i], &d.answer))
			return false;
		if (!sql_dependency_varies(&d) &&
		    d.answer.words[0] != all->list.v[i].answer.words[0])
			return false;
		sql_dependencies_add(answered, d);
	}
	return true;
}

void *sql_store_get(struct sql_store *s, const char *key, const struct sql_entry_type *type,
                    struct sql_resolver resolver)
{
	char derived[DERIVED_KEY];
	bool is_signpost = true;
	for (unsigned i = 0; s && is_signpost && i < SIGNPOSTS; i++) {
		_cleanup_(sql_dependencies_clear) struct sql_dependencies answered = { 0 };
		_cleanup_(sql_entry_dropp) struct sql_entry *e =
			fetch(s, type, signpost_key(key, i, derived));
		is_signpost = e && e->type == &signpost_type;
		if (is_signpost && answer_signpost(&e->dependencies, resolver, &answered)) {
			sql_entry_drop(e);
			e = fetch(s, type, derive_key('v', key, &answered, derived));
		}
		if (e && e->type == type &&
		    sql_dependencies_hold(&e->dependencies, resolver, &answered))
			return TAKE_PTR(e);
	}
	return NULL;
}

static unsigned choose_signpost(struct sql_store *s, const char *key, uint64_t questions)
{
	char derived[DERIVED_KEY];
	unsigned oldest = 0;
	int64_t oldest_ms = INT64_MAX;
	for (unsigned i = 0; i < SIGNPOSTS; i++) {
		_cleanup_(sql_entry_dropp) struct sql_entry *e =
			fetch(s, &signpost_type, signpost_key(key, i, derived));
		if (!e || e->type != &signpost_type ||
		    ((const struct signpost *)e)->questions == questions)
			return i;
		if (e->made_ms < oldest_ms) {
			oldest = i;
			oldest_ms = e->made_ms;
		}
	}
	return oldest;
}

void sql_store_put(struct sql_store *s, const char *key, struct sql_entry *e, size_t bytes)
{
	char derived[DERIVED_KEY];
	if (!s || e->dependencies.unknown) {
		sql_entry_drop(e);
		return;
	}
	const uint64_t questions = hash_questions(&e->dependencies);
	if (questions) {
		struct signpost *p = sql_entry_new(&signpost_type, &e->dependencies);
		p->questions = questions;
		insert(s, signpost_key(key, choose_signpost(s, key, questions), derived), &p->entry,
		       0);
		key = derive_key('v', key, &e->dependencies, derived);
	}
	insert(s, key, e, bytes);
}

bool sql_store_has_seen(struct sql_store *s, const char *key)
{
	char derived[DERIVED_KEY];
	_cleanup_(sql_entry_dropp) struct sql_entry *e =
		fetch(s, &sighting_type, derive_key('s', key, NULL, derived));
	return e != NULL;
}

bool sql_store_recurs(struct sql_store *s, const char *key,
                      const struct sql_dependencies *dependencies)
{
	char derived[DERIVED_KEY];
	if (!s)
		return false;
	_cleanup_(sql_entry_dropp) struct sql_entry *e =
		fetch(s, &sighting_type, derive_key('s', key, dependencies, derived));
	if (!e)
		insert(s, derived, sql_entry_new(&sighting_type, NULL), 0);
	return e != NULL;
}

/* == blobs =================================================================================================== */
static void clear_blob(struct sql_entry *e)
{
	free((char *)((struct sql_blob *)e)->bytes.p);
}

static const struct sql_entry_type blob_type = { .size = sizeof(struct sql_blob),
	                                         .clear = clear_blob };

struct sql_blob *sql_blob_get(struct sql_store *s, const char *key, struct sql_resolver resolver)
{
	return sql_store_get(s, key, &blob_type, resolver);
}

void sql_blob_put(struct sql_store *s, const char *key, struct str bytes,
                  const struct sql_dependencies *dependencies)
{
	struct sql_blob *b = sql_entry_new(&blob_type, dependencies);
	b->bytes = (struct str){ memcpy(xcalloc(1, bytes.len + 1), bytes.p, bytes.len), bytes.len };
	sql_store_put(s, key, &b->entry, bytes.len);
}

void sql_blob_drop(struct sql_blob *b)
{
	sql_entry_drop((struct sql_entry *)b);
}
