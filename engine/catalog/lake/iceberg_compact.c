/* Chooses the batches of a compaction, and commits them (compaction.h). */
#include "engine/catalog/lake/compaction.h"
#include "engine/catalog/lake/iceberg_append.h"
#include "engine/catalog/lake/iceberg_conflict.h"
#include "engine/catalog/lake/iceberg_live.h"
#include "lib/base/invariant.h"

enum { SMALL_BYTES = 256 << 20, BATCH_FILES = 10 * 1000 };
#define BATCH_BYTES ((int64_t)4 << 30)
/* In the background, a partition needs BACKGROUND_FILES data and delete files. A file with fewer deletes than these limits must be at most
 * SIZE_RATIO times as large as the smaller ones together, so that each row is rewritten only a few times. */
enum { BACKGROUND_FILES = 5, MANY_DELETES = 20, DELETED_SHARE = 10, SIZE_RATIO = 4 };

struct lake_compaction {
	struct lake_compaction_options options;
	struct lake_compaction_totals totals;
	json_t *scopes;  /* The set of partitions to compact, or NULL for all. */
	json_t *written; /* The paths that earlier batches have added. */
	/* Files with a higher sequence number are skipped. It is -1 before the first batch. */
	int64_t horizon;
	struct batch {
		json_t *paths;
		json_t *read; /* The result of describe_inputs(). */
		int64_t rows, bytes;
		bool has_deletes;
	} batch;
};

bool lake_is_maintained(const struct lake_table *t)
{
	return !t->rows && strcasecmp(lake_property(t, LAKE_MAINTENANCE), "true") == 0;
}

struct lake_compaction *lake_compaction_new(struct lake_compaction_options options)
{
	struct lake_compaction *c = xmalloc(sizeof(*c));
	options.small_bytes = options.small_bytes ? options.small_bytes : SMALL_BYTES;
	options.batch_bytes = options.batch_bytes ? options.batch_bytes : BATCH_BYTES;
	*c = (struct lake_compaction){ .options = options,
		                       .written = json_object(),
		                       .horizon = -1 };
	return c;
}

static void batch_clear(struct batch *b)
{
	json_decref(b->paths);
	json_decref(b->read);
	*b = (struct batch){ 0 };
}

void lake_compaction_free(struct lake_compaction *c)
{
	if (!c)
		return;
	batch_clear(&c->batch);
	json_decref(c->scopes);
	json_decref(c->written);
	free(c);
}

struct lake_compaction_totals lake_compaction_totals(const struct lake_compaction *c)
{
	return c->totals;
}

int lake_compaction_output(struct lake_table *t, json_t **ret)
{
	return lake_output(t, ret) < 0 ? err_wrap(t->m->err, "cannot compact it") : 0;
}

int lake_compaction_limit(struct lake_compaction *c, const struct lake_table *t,
                          const json_t *paths)
{
	_cleanup_(lake_live_release) struct lake_live live = { 0 };
	const int rc = lake_live_read(&live, t);
	json_decref(c->scopes);
	c->scopes = json_object();
	for (size_t i = 0; i < live.data.n; i++)
		if (lake_live_is_in(paths, &live.data.v[i]))
			json_object_set_new_nocheck(c->scopes, live.data.v[i].scope, json_true());
	return rc;
}

/* == the batch =============================================================================================== */
typedef VEC(const struct lake_live_file *) file_list;

static bool may_change(const struct lake_compaction *c, const struct lake_table *t,
                       const struct lake_live_file *f)
{
	return (!c->scopes || json_object_get(c->scopes, f->scope)) &&
	       lake_spec_is_writable(t, f->spec);
}

static bool has_earlier_spec(const struct lake_table *t, const struct lake_live_file *f)
{
	return f->spec != data_get_int(t->metadata, "default-spec-id", 0);
}

/* Returns whether the file is worth rewriting even alone. */
static bool is_outdated(const struct lake_compaction *c, const struct lake_table *t,
                        const struct lake_live_file *f)
{
	if (c->options.is_background)
		return f->deletes >= MANY_DELETES ||
		       f->deleted_rows > f->entry->rows / DELETED_SHARE;
	return c->options.rewrites_all || f->deletes || has_earlier_spec(t, f);
}

/* Chooses among the files of one partition. A writer's own files have at least half of the full size. */
static void choose_in_partition(const struct lake_compaction *c, const struct lake_table *t,
                                const struct lake_live_file *files, size_t n, file_list *ret)
{
	const int64_t small_rows = lake_rows_per_file(t) / 2;
	int64_t rows = 0, inputs = 0;
	bool any_outdated = false;
	for (const struct lake_live_file *f = files; f < files + n; f++) {
		if (f->sequence > c->horizon || lake_live_is_in(c->written, f) ||
		    !may_change(c, t, f))
			continue;
		const bool outdated = is_outdated(c, t, f),
			   small = f->entry->rows < small_rows &&
		                   f->entry->bytes < c->options.small_bytes;
		if (!outdated && !small)
			continue;
		vec_push(ret, f);
		any_outdated |= outdated;
		rows += f->entry->rows;
	}
	for (; c->options.is_background && ret->n; ret->n--) {
		const struct lake_live_file *largest = ret->v[ret->n - 1];
		rows -= largest->entry->rows;
		if (is_outdated(c, t, largest) || largest->entry->rows / SIZE_RATIO <= rows)
			break;
	}
	for (size_t i = 0; i < ret->n; i++)
		inputs += 1 + ret->v[i]->deletes;
	if (!any_outdated &&
	    (ret->n < 2 || (c->options.is_background && inputs < BACKGROUND_FILES)))
		ret->n = 0;
}

/* A partition is divided only if it exceeds a batch by itself. Returns false if the batch is full. */
static bool add_partition(struct lake_compaction *c, const file_list *files)
{
	struct batch *b = &c->batch;
	const size_t before = json_object_size(b->paths);
	int64_t bytes = b->bytes;
	size_t fitting = 0;
	while (fitting < files->n && before + fitting < BATCH_FILES &&
	       ((bytes += files->v[fitting]->entry->bytes) <= c->options.batch_bytes ||
	        before + fitting < 2))
		fitting++;
	for (size_t i = 0; i < fitting && (!before || fitting == files->n); i++) {
		lake_live_add_to(b->paths, files->v[i]);
		b->bytes += files->v[i]->entry->bytes;
	}
	return fitting == files->n;
}

static void choose_files(struct lake_compaction *c, const struct lake_table *t,
                         const struct lake_live *live)
{
	file_list files = { 0 };
	bool has_room = true;
	for (size_t first = 0, end = 0; has_room && first < live->data.n; first = end) {
		while (end < live->data.n && live->data.v[end].scope == live->data.v[first].scope)
			end++;
		files.n = 0;
		choose_in_partition(c, t, &live->data.v[first], end - first, &files);
		has_room = add_partition(c, &files);
	}
	vec_free(&files);
	for (size_t i = 0; i < live->data.n; i++) {
		if (!lake_live_is_in(c->batch.paths, &live->data.v[i]))
			continue;
		c->batch.rows += live->data.v[i].entry->rows;
		c->batch.has_deletes |= live->data.v[i].deletes != 0;
	}
}

static void count_input(json_t *inputs, const struct lake_live_file *f)
{
	autofree char *key = xasprintf("%lld %s %.*s", (long long)f->sequence, f->scope,
	                               STR_ARG(f->entry->path));
	json_object_set_new_nocheck(
		inputs, key, json_integer(json_integer_value(json_object_get(inputs, key)) + 1));
}

/* Returns a new multiset of the files that decide the batch's rows. Later equality deletes are not among them, since they apply to the
 * new files too, unless the rows move to the partitions of another spec. */
static json_t *describe_inputs(const struct lake_compaction *c, const struct lake_table *t,
                               const struct lake_live *live)
{
	_cleanup_json_ json_t *scopes =
		json_pack("{s:b}", "", json_object_size(c->batch.paths) > 0);
	const int64_t start = data_get_int(t->snapshot, "sequence-number", 0);
	json_t *inputs = json_object();
	bool moves = false;
	for (size_t i = 0; i < live->data.n; i++) {
		const struct lake_live_file *f = &live->data.v[i];
		if (!lake_live_is_in(c->batch.paths, f))
			continue;
		count_input(inputs, f);
		json_object_set_new_nocheck(scopes, f->scope, json_true());
		moves |= has_earlier_spec(t, f);
	}
	for (size_t i = 0; i < live->deletes.n; i++) {
		const struct lake_live_file *f = &live->deletes.v[i];
		const struct str named = f->entry->referenced;
		bool counts = json_is_true(json_object_get(scopes, f->scope));
		if (f->entry->content == LAKE_POSITIONS && named.len)
			counts = json_object_getn(c->batch.paths, named.p, named.len) != NULL;
		else if (f->entry->content != LAKE_POSITIONS && f->sequence > start)
			counts = moves && *f->scope;
		if (counts)
			count_input(inputs, f);
	}
	return inputs;
}

/* Returns the delete files that the batch makes needless, as a new set. Those that are newer than its snapshot may apply to its new files. */
static json_t *needless_deletes(const struct lake_compaction *c, const struct lake_table *t,
                                const struct lake_live *live)
{
	const int64_t start = data_get_int(t->snapshot, "sequence-number", 0);
	json_t *needless = lake_live_dangling(live, c->batch.paths);
	for (size_t i = 0; i < live->deletes.n; i++) {
		const struct lake_live_file *f = &live->deletes.v[i];
		if (f->sequence > start || !may_change(c, t, f))
			(void)json_object_deln(needless, f->entry->path.p, f->entry->path.len);
	}
	return needless;
}

int lake_compaction_choose(struct lake_compaction *c, struct lake_table *t)
{
	_cleanup_(lake_live_release) struct lake_live live = { 0 };
	batch_clear(&c->batch);
	t->only = c->batch.paths = json_object();
	if (lake_live_read(&live, t) < 0)
		return t->m->err->code;
	if (c->horizon < 0)
		c->horizon = data_get_int(t->snapshot, "sequence-number", 0);
	choose_files(c, t, &live);
	c->batch.read = describe_inputs(c, t, &live);
	if (json_object_size(c->batch.paths))
		return 0;
	_cleanup_json_ json_t *needless = needless_deletes(c, t, &live);
	return json_object_size(needless) ? 0 : LAKE_COMPACTED;
}

/* == the commit ============================================================================================== */
struct replacement {
	const struct lake_compaction *compaction;
	const struct lake_table *table;
	json_t *removed;
};

/* The files are compared instead of the commits, so rollbacks and expired snapshots need no rules of their own. */
static int validate(const void *arg, const struct lake_table *now)
{
	const struct replacement *r = arg;
	const struct batch *b = &r->compaction->batch;
	_cleanup_(lake_live_release) struct lake_live live = { 0 };
	int rc = lake_validate_definition(r->table, now);
	if (rc != 0 || (rc = lake_live_read(&live, now)) < 0)
		return rc;
	_cleanup_json_ json_t *inputs = describe_inputs(r->compaction, r->table, &live);
	if (!json_equal(inputs, b->read))
		return lake_conflict(now, "changed the files that were being compacted");
	json_object_clear(r->removed);
	json_object_update(r->removed, b->paths);
	return json_object_update_new(r->removed, needless_deletes(r->compaction, r->table, &live));
}

static int check_rows(const struct batch *b, const struct lake_commit *commit)
{
	INVARIANT(b->has_deletes ? commit->data.rows <= b->rows : commit->data.rows == b->rows,
	          commit->t->m->err);
	return 0;
}

int lake_compaction_commit(struct lake_compaction *c, const struct lake_table *t,
                           const json_t *output, const json_t *objects)
{
	_cleanup_json_ json_t *removed = json_object();
	_cleanup_(lake_commit_release) struct lake_commit commit = lake_commit_of(t);
	const struct replacement replacement = { c, t, removed };
	commit.compacted = t->snapshot;
	commit.removed = removed;
	commit.validate = validate;
	commit.arg = &replacement;
	int rc = lake_commit_add_data(&commit, output, objects);
	if (rc == 0)
		rc = check_rows(&c->batch, &commit);
	if (rc == 0)
		rc = lake_commit_run(&commit);
	if (rc == LAKE_CONFLICT || (rc < 0 && !commit.tried))
		lake_discard(t, output, objects, commit.manifests);
	if (rc == LAKE_CONFLICT) /* The next attempt takes the other commit's files too. */
		c->horizon = -1;
	if (rc != 0)
		return rc;
	DATA_EACH(object, objects) {
		_cleanup_json_ json_t *path =
			lake_object_path(t, data_text(output, "s3.bucket"), object);
		json_object_set_new_nocheck(c->written, json_string_value(path), json_true());
	}
	c->totals.rewritten += (int64_t)json_object_size(c->batch.paths);
	c->totals.deletes +=
		(int64_t)(json_object_size(removed) - json_object_size(c->batch.paths));
	c->totals.added += commit.data.files;
	return 0;
}
