#include "engine/sql/jobs/compaction_policy.h"

#include <string.h>

#include "engine/catalog/state/buckets.h"
#include "engine/catalog/state/sort_key.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/common/rowset.h"
#include "engine/planner/rewrite/rewrite.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { OBJECT_COST = 4, OLD_FORMAT_COST = 16 };

struct file {
	const char *name;
	int64_t partition, version;
	uint64_t bytes;
	bool deletes, old_format;
	bool wasted; /* scans read it in vain: many of its rows are hidden, or it is not sorted */
	bool held;   /* a file of another list is in the way */
	bool split;  /* a mixed object that is due, whatever the number of files */
	bool alone;  /* other lists have newer files of its partition */
	bool above;  /* or older ones */
};

/* Files that are taken together or not at all. */
struct unit {
	const struct file *first, *end;
	uint64_t bytes;
	size_t count, cost; /* count: toward SQL_COMPACTION_FILES */
	bool busy, deletes, old_format, wasted;
};

struct chooser {
	const struct sql_compaction_settings *settings;
	sql_compaction_jobs *out;
	bool local, keyed;
	uint32_t order, old_order; /* that files should have, or 0; of those that record none */
	bool splits;               /* of the jobs that are added */
	VEC(struct file) files;    /* of one tablet */
	VEC(struct unit) units; /* of one partition: newest first if keyed, else smallest first */
	size_t batch[2];        /* by `tombstones`: 1 + the job that further partitions may join */
};

void sql_compaction_jobs_clear(sql_compaction_jobs *jobs)
{
	for (size_t i = 0; i < jobs->n; i++)
		json_decref(jobs->v[i].files);
	vec_free(jobs);
}

static int newest_first(const void *left, const void *right)
{
	const struct file *a = left, *b = right;
	if (a->partition != b->partition)
		return a->partition < b->partition ? -1 : 1;
	return (a->version < b->version) - (a->version > b->version);
}

static int smallest_first(const void *left, const void *right)
{
	const struct unit *a = left, *b = right;
	return (a->bytes > b->bytes) - (a->bytes < b->bytes);
}

/* A result is ordered after all files of its version, so a key table's job takes whole versions. The objects of one write count
 * once: another write would leave as many. */
static void make_units(struct chooser *c, const struct file *first, const struct file *end)
{
	struct unit *u = NULL;
	c->units.n = 0;
	for (const struct file *f = first; f < end; f++) {
		if (!u || f->version != f[-1].version ||
		    ((c->local || f->split || f->wasted || f[-1].wasted) && !c->keyed)) {
			u = vec_more(&c->units);
			*u = (struct unit){ .first = f };
		}
		u->end = f + 1;
		u->bytes += f->bytes;
		u->count = c->local ? u->count + 1 : 1;
		u->cost += f->old_format ? OLD_FORMAT_COST : c->local ? 1 : OBJECT_COST;
		u->old_format |= f->old_format;
		u->busy |= f->held || json_object_get(c->settings->busy, f->name) != NULL;
		u->deletes |= f->deletes;
		u->wasted |= f->wasted;
	}
	if (!c->keyed && c->units.n > 1)
		qsort(c->units.v, c->units.n, sizeof(*u), smallest_first);
}

/* The end of the longest run from `from` that is due and within the limits; 0: none is. */
static size_t due_run(const struct chooser *c, size_t from, size_t least, uint64_t bytes_max,
                      size_t cost_max)
{
	size_t end = 0, count = 0, cost = 0;
	uint64_t bytes = 0;
	for (size_t i = from; i < c->units.n; i++) {
		const struct unit *u = &c->units.v[i];
		count += u->count;
		cost += u->cost;
		if (u->busy || cost > cost_max || bytes + u->bytes > bytes_max)
			break;
		if (count >= least && (i == from || u->bytes <= SQL_COMPACTION_SHARE * bytes))
			end = i + 1;
		bytes += u->bytes;
	}
	return end;
}

static void add_job(struct chooser *c, size_t from, size_t end)
{
	struct sql_compaction_job run = { 0 };
	for (size_t i = from; i < end; i++) {
		run.bytes += c->units.v[i].bytes;
		run.cost += c->units.v[i].cost;
		run.depth += c->units.v[i].first->split ? 0 : c->units.v[i].count;
		run.tombstones |=
			c->units.v[i].deletes &&
			(end < c->units.n || c->settings->pinned || c->units.v[i].first->above);
	}
	/* All results of a job get its newest version, which must not pass a file that stays. */
	const struct file *newest = c->units.v[from].first;
	bool joins = !newest->split && (!c->keyed || (from == 0 && !newest->alone));
	size_t alone = 0, *batch = joins ? &c->batch[run.tombstones] : &alone;
	struct sql_compaction_job *job = *batch ? &c->out->v[*batch - 1] : NULL;
	if (!job || job->bytes + run.bytes > SQL_COMPACTION_SMALL_BYTES ||
	    job->cost + run.cost > SQL_COMPACTION_FILES_MAX) {
		job = vec_more(c->out);
		*job = (struct sql_compaction_job){ json_object(), .tombstones = run.tombstones,
			                            .splits = c->splits || newest->split };
		*batch = c->out->n;
	}
	job->bytes += run.bytes;
	job->cost += run.cost;
	job->depth = run.depth > job->depth ? run.depth : job->depth;
	for (size_t i = from; i < end; i++) {
		c->units.v[i].busy = true;
		for (const struct file *f = c->units.v[i].first; f < c->units.v[i].end; f++)
			json_object_set_new(job->files, f->name, json_true());
	}
}

/* Overwritten rows should not stay for ever. Shared-data tables are left alone, since a job would start a CN. */
static size_t least_files(const struct chooser *c, int64_t newest)
{
	return c->local && c->keyed && newest <= c->settings->cold_version ? 2
	                                                                   : SQL_COMPACTION_FILES;
}

static void choose_conversions(struct chooser *c)
{
	const struct unit *v = c->units.v;
	for (size_t from = 0; from < c->units.n; from++) {
		size_t end = from, cost = 0;
		for (uint64_t bytes = 0; end < c->units.n && v[end].old_format && !v[end].busy;
		     end++) {
			bytes += v[end].bytes;
			cost += v[end].cost;
			if (end > from &&
			    (bytes > SQL_COMPACTION_SMALL_BYTES || cost > SQL_COMPACTION_FILES_MAX))
				break;
		}
		if (end > from)
			add_job(c, from, end);
	}
}

/* An object that is `alone` keeps its version: a bucket may have files of the next one. */
static void choose_splits(struct chooser *c)
{
	const struct unit *v = c->units.v;
	for (size_t from = 0; from < c->units.n; from++) {
		size_t end = from, cost = 0;
		for (uint64_t bytes = 0; end < c->units.n && v[end].first->split && !v[end].busy;
		     end++) {
			bytes += v[end].bytes;
			cost += v[end].cost;
			if (end > from &&
			    (v[end].first->alone || bytes > SQL_COMPACTION_BYTES / 2 ||
			     cost > SQL_COMPACTION_FILES_MAX))
				break;
		}
		if (end > from)
			add_job(c, from, end);
	}
}

static void choose_in_partition(struct chooser *c, const struct file *first, const struct file *end)
{
	static const uint64_t limits[] = { SQL_COMPACTION_SMALL_BYTES, SQL_COMPACTION_BYTES };
	size_t least = least_files(c, first->version);
	make_units(c, first, end);
	choose_splits(c);
	for (size_t k = 0; k < ARRAY_LEN(limits); k++) {
		for (size_t i = 0; i < c->units.n; i++) {
			size_t to = due_run(c, i, least, limits[k], SQL_COMPACTION_FILES_MAX);
			if (to)
				add_job(c, i, to);
		}
	}
	/* Base compaction: only this drops the overwritten rows of a file that is larger than a job. */
	size_t from = c->units.n;
	while (c->keyed && from && !c->units.v[from - 1].busy)
		from--;
	if (from + 1 < c->units.n && due_run(c, from, least, UINT64_MAX, SIZE_MAX) == c->units.n)
		add_job(c, from, c->units.n);
	if (c->settings->converts)
		choose_conversions(c);
	for (size_t i = 0; i < c->units.n; i++)
		if (c->units.v[i].wasted && !c->units.v[i].busy)
			add_job(c, i, i + 1);
}

/* Spares the sort most partitions with few files. A collision only lets more through. */
static void drop_settled(struct chooser *c)
{
	size_t slots = 2 * c->files.n + 1, kept = 0;
	autofree uint32_t *weights = xcalloc(slots, sizeof(*weights));
	for (size_t i = 0; i < c->files.n; i++) {
		const struct file *f = &c->files.v[i];
		size_t least = f->split || f->wasted || (f->old_format && c->settings->converts)
		                       ? 1
		                       : least_files(c, f->version);
		weights[(uint64_t)f->partition % slots] += (uint32_t)(SQL_COMPACTION_FILES / least);
	}
	for (size_t i = 0; i < c->files.n; i++)
		if (c->files.v[i].version > c->settings->pinned &&
		    weights[(uint64_t)c->files.v[i].partition % slots] >= SQL_COMPACTION_FILES)
			c->files.v[kept++] = c->files.v[i];
	c->files.n = kept;
}

static void choose_in_tablet(struct chooser *c)
{
	drop_settled(c);
	struct file *v = c->files.v;
	if (c->files.n)
		qsort(v, c->files.n, sizeof(*v), newest_first);
	for (size_t i = 0, end = 0; i < c->files.n; i = end) {
		while (end < c->files.n && v[end].partition == v[i].partition)
			end++;
		choose_in_partition(c, v + i, v + end);
	}
	c->files.n = c->batch[0] = c->batch[1] = 0;
}

static bool is_wasted(const struct chooser *c, uint64_t rows, uint32_t order,
                      const struct meta_marks *marks)
{
	if (c->order && (order ? order : c->old_order) != c->order &&
	    rows >= SQL_COMPACTION_SORT_ROWS)
		return true;
	return c->settings->marks && marks->deleted >= SQL_COMPACTION_DELETED_ROWS &&
	       marks->deleted * SQL_COMPACTION_DELETED_SHARE >= rows + meta_marks_removed(marks);
}

struct partition { /* what its buckets and its mixed objects must know of each other */
	int64_t id;
	int64_t newest_split, oldest_mixed; /* versions; 0: there is none */
	int64_t mixed_rows;
	bool used;
};

static struct partition *find_partition(struct partition *slots, size_t n, int64_t id)
{
	size_t at = (uint64_t)id % n;
	while (slots[at].used && slots[at].id != id)
		at = (at + 1) % n;
	slots[at].id = id;
	slots[at].used = true;
	return &slots[at];
}

/* In a key table, files that may share keys keep their order. A bucket's files therefore wait for older mixed objects, which are split. */
static void add_object(struct chooser *c, const struct meta_table *t, const struct meta_object *o,
                       const struct partition *p)
{
	struct file f = { o->key,
		          o->partition,
		          o->version,
		          o->bytes,
		          .deletes = o->deletes,
		          .wasted = is_wasted(c, o->rows, o->order, &o->marks) };
	if (o->bucket) {
		f.alone = c->keyed && p->oldest_mixed;
		f.held = f.alone && o->version >= p->oldest_mixed;
	} else if (meta_object_buckets(t)) {
		f.above = p->newest_split > 0;
		f.alone = c->keyed && o->version <= p->newest_split;
		f.split = f.alone || (c->settings->splits && p->mixed_rows >= meta_split_rows(t));
	}
	if (c->keyed || f.split || f.wasted ||
	    o->rows < META_OBJECT_ROWS / 2) /* a full one would be cut as it was */
		vec_push(&c->files, f);
}

static void choose_objects(struct chooser *c, const struct meta_table *t)
{
	size_t n = 2 * t->n_objects + 1, buckets = meta_object_buckets(t);
	autofree struct partition *partitions = xcalloc(n, sizeof(*partitions));
	/* Lists by bucket, the mixed objects first: 1 + the position of the first object, and of the next. */
	autofree size_t *first = xcalloc(buckets + 1, sizeof(*first));
	autofree size_t *next = xcalloc(t->n_objects + 1, sizeof(*next));
	for (size_t i = t->n_objects; i-- > 0;) {
		const struct meta_object *o = &t->objects[i];
		if (o->marks.vector)
			continue;
		struct partition *p = find_partition(partitions, n, o->partition);
		if (o->bucket && o->version > p->newest_split)
			p->newest_split = o->version;
		if (!o->bucket && (!p->oldest_mixed || o->version < p->oldest_mixed))
			p->oldest_mixed = o->version;
		p->mixed_rows += o->bucket ? 0 : (int64_t)o->rows;
		if (!INVARIANT_HOLDS(o->bucket <= buckets))
			return;
		next[i] = first[o->bucket];
		first[o->bucket] = i + 1;
	}
	for (size_t list = 0; list <= buckets; list++) {
		for (size_t at = first[list]; at; at = next[at - 1])
			add_object(c, t, &t->objects[at - 1],
			           find_partition(partitions, n, t->objects[at - 1].partition));
		c->splits = list > 0;
		choose_in_tablet(c);
	}
}

/* A refresh replaces the files of one unit of a materialized view, so units are converted one by one and never merged. */
static json_t *unit_to_convert(const struct meta_table *t)
{
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++)
			if (!rpc_is_segment(t->tablets[i].rowsets[k].id))
				return rewrite_unit_files(t->properties,
				                          t->tablets[i].rowsets[k].id);
	return NULL;
}

void sql_compaction_choose(const struct meta_table *t,
                           const struct sql_compaction_settings *settings, sql_compaction_jobs *out)
{
	bool view = json_object_get(t->properties, META_MATERIALIZED);
	_cleanup_json_ json_t *only =
		view && settings->converts && !json_object_size(settings->busy) ? unit_to_convert(t)
										: NULL;
	if (t->view || (view && !only))
		return;
	struct chooser c = { settings,
		             out,
		             .local = t->storage == META_LOCAL,
		             .keyed = t->keys_type != META_KEYS_DUPLICATE,
		             .order = settings->sorts && !view ? meta_sort_order(t) : 0,
		             .old_order = meta_sort_order_before_16(t) };
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets[k];
			if (!r->marks.vector && (!only || json_object_get(only, r->id)))
				vec_push(&c.files,
				         (struct file){ r->id, r->partition, r->version, r->bytes,
				                        .deletes = r->deletes,
				                        .wasted = is_wasted(&c, r->rows, r->order,
				                                            &r->marks),
				                        .old_format = !rpc_is_segment(r->id) });
		}
		choose_in_tablet(&c);
	}
	choose_objects(&c, t);
	vec_free(&c.files);
	vec_free(&c.units);
}
