/* Jobs that write only delete vectors. In a Duplicate Key table they merge the many vectors of a file. In a key table they store
 * the vectors that scans derive, for whole partitions, so that a restarted or new node need not read the keys. */
#include "engine/catalog/state/files/vectors.h"
#include "engine/catalog/state/volume.h"
#include "engine/sql/jobs/compaction_policy.h"
#include "engine/sql/query/fileset/marks.h"
#include "lib/data/json.h"

struct file {
	const char *name;
	int64_t partition;
	uint64_t group; /* files are sorted by partition and then by this */
	uint64_t rows, bytes, resolved;
	uint64_t
		source; /* two files of a key table share no key if their tablets differ, or their writes do not */
	bool vector, busy;
};

struct chooser {
	const struct sql_compaction_settings *settings;
	const json_t *taken; /* by the other new jobs */
	bool keyed, local;
	VEC(struct file) files;
	sql_compaction_jobs *out;
	size_t first_job;
};

static void add_file(struct chooser *c, struct meta_file_ref f, uint64_t bytes, uint64_t source)
{
	if (c->keyed ? f.marks->vector : !f.marks->id)
		return;
	vec_push(&c->files,
	         (struct file){ f.name, f.partition, c->keyed ? source : f.marks->id, *f.rows,
	                        bytes, f.marks->resolved, source, f.marks->vector,
	                        f.version <= c->settings->pinned ||
	                                json_object_get(c->taken, f.name) ||
	                                json_object_get(c->settings->busy, f.name) });
}

static int by_group(const void *left, const void *right)
{
	const struct file *a = left, *b = right;
	if (a->partition != b->partition)
		return a->partition < b->partition ? -1 : 1;
	return (a->group > b->group) - (a->group < b->group);
}

/* first to end: a key table's partition, or a data file and its vectors. */
static bool is_due(const struct chooser *c, const struct file *first, const struct file *end)
{
	bool overlaps = false, resolved = true;
	uint64_t rows = 0;
	for (const struct file *f = first; f < end; f++) {
		if (f->busy)
			return false;
		rows += f->rows;
		resolved &= f->resolved && f->resolved == first->resolved;
		overlaps |= f > first && (c->local ? f->source == f[-1].source
		                                   : f->source != f[-1].source || !f->source);
	}
	return c->keyed ? overlaps && !resolved && rows >= c->settings->vector_rows
	                : end - first > SQL_COMPACTION_FILES;
}

static void add_to_job(struct chooser *c, const struct file *first, const struct file *end)
{
	struct sql_compaction_job *job =
		c->out->n > c->first_job ? &c->out->v[c->out->n - 1] : NULL;
	if (!job || job->cost >= SQL_COMPACTION_FILES_MAX || job->bytes >= SQL_COMPACTION_BYTES) {
		job = vec_more(c->out);
		*job = (struct sql_compaction_job){ json_object(), .vectors = true };
	}
	for (const struct file *f = first; f < end; f++) {
		job->cost++;
		job->bytes += c->keyed || f->vector ? f->bytes : 0;
		if (!f->vector)
			json_object_set_new(job->files, f->name, json_true());
	}
}

/* The scan derives vectors only from cached key columns that all files have alike. */
static bool can_resolve(const struct meta_table *t, uint64_t rows)
{
	for (size_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].key && t->columns[i].past)
			return false;
	return t->keys_type != META_KEYS_AGGREGATE && !meta_table_is_uncached(t) && t->rows >= rows;
}

void sql_compaction_choose_vectors(const struct meta_table *t,
                                   const struct sql_compaction_settings *settings,
                                   sql_compaction_jobs *out)
{
	if (!settings->marks || t->view || json_object_get(t->properties, META_MATERIALIZED))
		return;
	_cleanup_json_ json_t *taken = json_object();
	struct chooser c = { settings,
		             taken,
		             t->keys_type != META_KEYS_DUPLICATE,
		             t->storage == META_LOCAL,
		             .out = out,
		             .first_job = out->n };
	if ((c.keyed && !can_resolve(t, settings->vector_rows)) || !sql_marks_possible(t))
		return;
	for (size_t i = 0; i < out->n; i++)
		json_object_update(taken, out->v[i].files);
	for (uint32_t i = 0; i < t->n_tablets; i++)
		for (uint32_t k = 0; k < t->tablets[i].n_rowsets; k++)
			add_file(&c, meta_file_at(t, (struct meta_file_place){ i, k, 0 }),
			         t->tablets[i].rowsets[k].bytes, i);
	for (uint32_t i = 0; i < t->n_objects; i++)
		add_file(&c, meta_file_at(t, (struct meta_file_place){ 0, i, 0 }),
		         t->objects[i].bytes, t->objects[i].write);
	struct file *v = c.files.v;
	if (c.files.n)
		qsort(v, c.files.n, sizeof(*v), by_group);
	for (size_t i = 0, end = 0; i < c.files.n; i = end) {
		while (end < c.files.n && v[end].partition == v[i].partition &&
		       (c.keyed || v[end].group == v[i].group))
			end++;
		if (is_due(&c, v + i, v + end))
			add_to_job(&c, v + i, v + end);
	}
	vec_free(&c.files);
}
