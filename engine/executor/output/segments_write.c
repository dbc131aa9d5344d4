/* A task's rows into segments: the rowsets of a write, or the cached columns of a Parquet object. */
#include <errno.h>
#include <stdio.h>

#include "engine/executor/db/losses.h"
#include "engine/executor/memtable/memtable.h"
#include "engine/executor/input/prepared.h"
#include "engine/executor/output/output.h"
#include "engine/executor/output/partition.h"
#include "engine/executor/output/repeats.h"
#include "engine/executor/output/stage.h"
#include "engine/executor/input/segments.h"
#include "engine/common/segment/compression.h"
#include "lib/base/trim.h"
#include "lib/data/json.h"

enum {
	MEMORY_SHARE = 5,            /* of the executor's memory, for all memtables */
	IMPORT_RUN_BYTES = 32 << 20, /* for each thread */
	COMPACTION_RUN_BYTES = 8 << 20,
	EXPANSION = 6, /* of stored bytes in a memtable, roughly */
};

struct writing {
	struct memtable_config config;
	struct segment_column *columns;
	struct scan_type *types;
	VEC(size_t) sort;
	json_t *described; /* owns the columns' type names */
	struct memtable *memtable;
	struct duck_repeats *repeats; /* If it is set, the rows must not repeat a key. */
};

enum { REPEATED_KEYS = 1 };

static void writing_clear(struct writing *w)
{
	memtable_freep(&w->memtable);
	duck_repeats_freep(&w->repeats);
	json_decref(w->described);
	vec_free(&w->sort);
	free(w->columns);
	free(w->types);
}

static int writing_open(struct writing *w, const struct duck_stage *s, const char *prefix,
                        struct err *err)
{
	const struct duck_session *session = &s->t->session;
	size_t n = s->columns->n;
	w->columns = xcalloc(n, sizeof(*w->columns));
	w->types = xcalloc(n, sizeof(*w->types));
	w->described = json_array();
	for (size_t i = 0; i < n; i++) {
		const struct xchg_column *c = &s->columns->v[i];
		json_array_append_new(w->described, duck_column_json(c));
		const char *type = data_text(json_array_get(w->described, i), "type");
		if (!scan_type_of(c, &w->types[i]))
			return err_set(err, -EINVAL, "Cannot store column '%s' of type %s", c->name,
			               type);
		w->columns[i] = (struct segment_column){
			.name = c->name,
			.type = type,
			.kind = w->types[i].kind,
			.compression =
				segment_compression_of(data_get_str(s->output, "compression")),
			.split = true,
			.indexed = data_has(json_object_get(s->output, "index"), c->name)
		};
	}
	DATA_EACH(name, json_object_get(s->output, "sort")) {
		vec_push(&w->sort, duck_columns_find(s->columns, data_str(name).p));
		if (w->sort.v[name_at] == n)
			return err_set(err, -EINVAL, "output: no column %s", data_str(name).p);
	}
	w->config = (struct memtable_config){ w->columns,
		                              w->types,
		                              n,
		                              w->sort.v,
		                              w->sort.n,
		                              prefix,
		                              (size_t)session->duck->memory_limit / MEMORY_SHARE,
		                              (unsigned)session->duck->threads,
		                              &session->cancelled,
		                              .spilled = mem_trim,
		                              .shares = true };
	return 0;
}

static int add_rows(void *arg, duckdb_vector rows, size_t n, struct err *err)
{
	const struct writing *w = arg;
	if (w->repeats)
		duck_repeats_add(w->repeats, rows, n);
	return memtable_add(w->memtable, rows, n, err);
}

static int write_rows(struct writing *w, struct duck_task *t, const struct buf *sql,
                      struct err *err)
{
	w->memtable = memtable_new(&w->config);
	struct duck_emit e = { .arg = w, .take_vector = add_rows };
	int rc = sql->overflow ? err_set(err, -E2BIG, "the statement is too large")
	                       : duck_prepared_emit(t, buf_cstr(sql), &e, err);
	if (rc < 0)
		return rc;
	return w->repeats && duck_repeats_found(w->repeats) ? REPEATED_KEYS
	                                                    : memtable_finish(w->memtable, err);
}

static int write_buckets(struct writing *w, const struct duck_stage *s, int64_t buckets,
                         struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	const int rc = duck_stage_select(s, buckets, &sql, err);
	return rc < 0 ? rc : write_rows(w, s->t, &sql, err);
}

/* Writes a small load as if its keys were unique. After REPEATED_KEYS nothing is written, and the load must be read again. */
static int write_unmerged(struct writing *w, const struct duck_stage *s, int64_t buckets,
                          struct err *err)
{
	enum { SMALL_LOAD_BYTES = 1 << 20 };
	const struct duck_task *t = s->t;
	json_t *merge = json_object_get(s->output, "merge");
	if (!merge || json_object_get(merge, "how") || data_get_bool(merge, "unique", false) ||
	    !t->loads || t->imports || t->inputs.n != 1 || t->input_bytes > SMALL_LOAD_BYTES)
		return REPEATED_KEYS;
	w->repeats = duck_repeats_new(s->columns, json_object_get(merge, "keys"));
	if (!w->repeats)
		return REPEATED_KEYS;
	_cleanup_json_ json_t *output = json_copy((json_t *)s->output);
	(void)json_object_del(output, "merge");
	const int rc =
		write_buckets(w, &(struct duck_stage){ s->t, output, s->columns }, buckets, err);
	duck_repeats_free(TAKE_PTR(w->repeats));
	if (rc == REPEATED_KEYS) {
		memtable_free(TAKE_PTR(w->memtable));
		json_decref(duck_losses_take(
			t->session.con)); /* The second reading counts them again. */
	}
	return rc;
}

/* Where expressions partition, the catalog prunes by the bounds of their columns. */
static int add_bounds(const struct duck_stage *s, const char *aggregate, json_t *answer,
                      struct err *err)
{
	struct scan_source *source = NULL;
	autofree char *text = NULL;
	int rc = duck_segment_open(s->t, data_text(answer, "path"), &source, err);
	if (rc < 0)
		return rc;
	autofree char *table = duck_source_table(source),
		      *sql = xasprintf("SELECT CAST(to_json(%s) AS VARCHAR) FROM %s", aggregate,
	                               table);
	rc = duck_value(&s->t->session, sql, &text, err);
	scan_cache_forget(data_text(answer, "path"));
	if (text)
		json_object_set_new(answer, "bounds", json_loads(text, 0, NULL));
	return rc;
}

/* Stream Load and Routine Load bound their input. Other writes spill early, so that memory does not grow with the source. */
static size_t run_bytes(const struct duck_stage *s, const struct memtable_config *config)
{
	if (json_object_get(s->output, "compaction"))
		return (size_t)COMPACTION_RUN_BYTES * config->threads;
	if (s->t->imports || json_object_get(s->output, "import"))
		return (size_t)IMPORT_RUN_BYTES * config->threads;
	return !s->t->loads && s->t->input_bytes * EXPANSION > config->budget ? config->budget / 4
	                                                                      : 0;
}

int duck_stage_drain(const struct duck_stage *s, const struct buf *rows,
                     const struct memtable_drain *to, struct err *err)
{
	autofree char *prefix =
		xasprintf("%s/%s", data_text(s->output, "dir"), data_text(s->output, "prefix"));
	_cleanup_(writing_clear) struct writing w = { 0 };
	int rc = writing_open(&w, s, prefix, err);
	w.config.run_bytes = run_bytes(s, &w.config);
	w.config.drain = to;
	return rc < 0 ? rc : write_rows(&w, s->t, rows, err);
}

int duck_segments_write(const struct duck_stage *s, int64_t buckets, json_t **ret_list,
                        struct err *err)
{
	autofree char *prefix =
		xasprintf("%s/%s", data_text(s->output, "dir"), data_text(s->output, "prefix"));
	_cleanup_(writing_clear) struct writing w = { 0 };
	_cleanup_buf_ struct buf bounds = BUF_INIT(DUCK_SQL_MAX);
	int rc = writing_open(&w, s, prefix, err);
	w.config.run_bytes = run_bytes(s, &w.config);
	if (rc == 0)
		rc = write_unmerged(&w, s, buckets, err);
	if (rc == REPEATED_KEYS)
		rc = write_buckets(&w, s, buckets, err);
	if (rc < 0)
		return rc;
	const bool bounded =
		duck_part_bounds(&bounds, s->columns, json_object_get(s->output, "partitions"));
	_cleanup_json_ json_t *list = json_array();
	for (const struct memtable_file *f;
	     rc == 0 && (f = memtable_file(w.memtable, json_array_size(list)));) {
		json_t *answer = json_pack("{s:I, s:s, s:I, s:I, s:o, s:o*}", "bucket",
		                           (json_int_t)f->bucket, "path", f->path, "rows",
		                           (json_int_t)f->rows, "bytes", (json_int_t)f->bytes,
		                           "crc", json_sprintf("%08x", f->crc), "partition",
		                           json_loads(f->partition, JSON_DECODE_ANY, NULL));
		if (json_array_append_new(list, answer) < 0)
			return err_set(err, -EINVAL, "output.dir is not UTF-8");
		if (bounded)
			rc = add_bounds(s, buf_cstr(&bounds), answer, err);
	}
	if (rc == 0)
		*ret_list = TAKE_PTR(list);
	return rc;
}
