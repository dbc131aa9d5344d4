/* Applies a few new equality deletes without a scan. */
#include <sys/param.h>

#include "engine/executor/input/lake_deletes.h"
#include "engine/executor/input/lake_keys.h"
#include "lib/base/thread.h"

/* A scan reads more cold files than this faster, since it reads ahead. */
enum { COLD_FILES_MAX = 32 };

struct lookups {
	const struct job *job;
	const struct list *list;
	size_t first; /* The first of the list's files that have these keys. */
	struct duck_keys *keys;
	VEC(size_t) files;
	uint64_t rows; /* of those */
	atomic_bool failed;
	struct err *err;
};

struct lookup {
	const struct lookups *all;
	struct target *target;
};

static struct duck_keyed_file keyed(const struct job *j, size_t file)
{
	return (struct duck_keyed_file){ j->parts[file].file, j->table->files[file].fields };
}

static void hide_found(void *arg, uint64_t position, size_t newest)
{
	const struct lookup *l = arg;
	if (duck_lake_applies(l->target, (struct place){ l->all->list, l->all->first + newest }))
		duck_lake_hide(l->target, position);
}

static void look_up_in_file(void *arg, size_t i)
{
	struct lookups *all = arg;
	struct lookup l = { all, &all->job->targets[all->files.v[i]] };
	struct duck_key_search search = { hide_found, &l, all->rows,
		                          &all->job->table->task->session.cancelled, 0 };
	struct err err = ERR_INIT;
	if (!all->failed &&
	    duck_keys_search(all->keys, keyed(all->job, all->files.v[i]), &search, &err) < 0 &&
	    !atomic_exchange(&all->failed, true))
		*all->err = err;
}

/* A file without a cached bitmap is cold: its keys may have yet to be downloaded. */
static bool may_look_up(const struct job *j, const struct list *l, struct lack lack, size_t cold)
{
	const struct scan_part *part = &j->parts[lack.file];
	return part->file && (part->deletes || cold <= COLD_FILES_MAX) &&
	       l->n - lack.first <= DUCK_KEYS_FILES_MAX;
}

int duck_lake_look_up(const struct job *j, struct list *l, struct err *err)
{
	struct lookups all = { .job = j, .list = l, .first = l->n, .err = err };
	size_t cold = 0, left = 0;
	for (size_t i = 0; i < l->lacks.n; i++)
		cold += !j->parts[l->lacks.v[i].file].deletes;
	for (size_t i = 0; i < l->lacks.n; i++)
		if (may_look_up(j, l, l->lacks.v[i], cold))
			all.first = MIN(all.first, l->lacks.v[i].first);
	autofree const char **paths = (const char **)xcalloc(l->n - all.first + 1, sizeof(*paths));
	for (size_t i = all.first; i < l->n; i++)
		paths[i - all.first] = l->files[i].path;
	all.keys = all.first < l->n ? duck_keys_open(l->fields, paths, l->n - all.first) : NULL;
	if (!all.keys)
		return 0;
	l->unread = l->n;
	for (size_t i = 0; i < l->lacks.n; i++) {
		const struct lack lack = l->lacks.v[i];
		const struct scan_part *part = &j->parts[lack.file];
		if (!may_look_up(j, l, lack, cold) ||
		    !duck_keys_suit(all.keys, keyed(j, lack.file))) {
			l->lacks.v[left++] = lack;
			l->unread = MIN(l->unread, lack.first);
			continue;
		}
		if (!part->deletes)
			duck_keys_announce(all.keys, keyed(j, lack.file));
		vec_push(&all.files, lack.file);
		all.rows += part->file->segment->rows;
	}
	l->lacks.n = left;
	thread_each(all.files.n,
	            (unsigned)MIN((uint64_t)j->table->task->session.duck->threads,
	                          1 + all.rows / SCAN_ROWS_PER_THREAD),
	            look_up_in_file, &all);
	duck_keys_close(all.keys);
	vec_free(&all.files);
	return all.failed ? err->code : 0;
}
