#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/executor/types/convert.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/input/lookup.h"
#include "engine/executor/output/output.h"
#include "engine/executor/input/prepared.h"
#include "engine/executor/scan/declined.h"
#include "engine/common/exchange/growing.h"
#include "engine/common/exchange/shuffle.h"
#include "engine/common/rpc.h"
#include "engine/common/exchange/queue.h"
#include "engine/common/exchange/space.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/base/str.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

/* Plans the fragment, once more with casts when its columns are not all of exchanged types. */
static int plan(struct duck_task *t, duckdb_prepared_statement *ret, struct duck_columns *columns,
                struct err *err)
{
	int rc = duck_task_prepare(t, ret, err);
	if (rc < 0 || duck_columns_of(*ret, columns))
		return rc;
	duckdb_destroy_prepare(ret);
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), names = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "SELECT ");
	for (size_t i = 0; i < columns->n; i++) {
		char source[32];
		(void)snprintf(source, sizeof(source), "c%zu", i);
		(void)buf_adds(&sql, i ? ", " : "");
		duck_cast(&sql, &columns->v[i], source);
		(void)buf_adds(&sql, " AS ");
		duck_ident(&sql, columns->v[i].name);
		(void)buf_addf(&names, "%s%s", i ? ", " : "", source);
	}
	(void)buf_addf(&sql, " FROM (%s\n) AS f(%s)", t->fragment, buf_cstr(&names));
	duck_columns_clear(columns);
	rc = duck_prepare(&t->session, buf_cstr(&sql), ret, err);
	if (rc == 0 && !duck_columns_of(*ret, columns))
		rc = err_set(err, -EIO, "columns did not become exchangeable");
	return rc;
}

enum { SPACE_CHECK_BLOCKS = 8 };

struct sink {
	struct duck_columns columns;
	const json_t *output;
	size_t *keys;
	size_t n_keys;
	bool routed;           /* the last column takes the place of the hash */
	VEC(uint32_t) buckets; /* the partition of each, if the rows are to meet a table */
	uint32_t partitions;
	_Atomic uint32_t turn;
	enum xchg_codec codec;
	const struct duck_task *task;
	const char *path;
	pthread_mutex_t lock; /* of what follows, but for the shuffle */
	uint32_t blocks;
	char *withheld;               /* takes the place of path until the end, or NULL */
	int fd;                       /* of path; -1: not made */
	struct xchg_writer *writer;   /* for one partition */
	struct xchg_shuffle *shuffle; /* for several */
	struct xchg_queue *queue;     /* for a reader that runs at the same time */
};

static int check_space(int fd, struct err *err)
{
	if (fd < 0 || xchg_has_space(fd))
		return 0;
	return err_cause(err, RPC_CAUSE_LIMIT,
	                 err_set(err, -EINVAL,
	                         "The worker's volume has no space for this result; retry later, "
	                         "add a LIMIT, or use INSERT INTO FILES()"));
}

/* Replaces a 64-bit division for each row. */
static void reduce(const uint64_t *hash, uint32_t rows, uint32_t modulus, uint32_t *out)
{
	uint64_t inverse = UINT64_MAX / modulus;
	for (uint32_t i = 0; i < rows; i++) {
		uint64_t rest =
			hash[i] - (uint64_t)((unsigned __int128)hash[i] * inverse >> 64) * modulus;
		out[i] = (uint32_t)(rest >= modulus ? rest - modulus : rest);
	}
}

static int shuffle_block(struct sink *s, const struct xchg_block *b, struct err *err)
{
	INVARIANT(b->rows <= XCHG_BLOCK_ROWS, err);
	uint64_t hash[XCHG_BLOCK_ROWS] = { 0 };
	uint32_t partition[XCHG_BLOCK_ROWS];
	uint32_t turn = s->n_keys ? 0 : atomic_fetch_add(&s->turn, b->rows);
	for (uint32_t i = 0; (s->routed || !s->n_keys) && i < b->rows; i++)
		hash[i] = s->n_keys ? xchg_get_le(b->columns[s->columns.n - 1].data + 2 * (size_t)i,
		                                  2)
		                    : turn + i;
	for (const size_t *k = s->keys; !s->routed && k < s->keys + s->n_keys; k++)
		if (s->buckets.n)
			xchg_hash_like_buckets(&s->columns.v[*k], &b->columns[*k], b->rows,
			                       k == s->keys, hash);
		else
			xchg_hash(&s->columns.v[*k], &b->columns[*k], b->rows, hash);
	reduce(hash, b->rows, s->buckets.n ? (uint32_t)s->buckets.n : s->partitions, partition);
	for (uint32_t i = 0; s->buckets.n && i < b->rows; i++)
		partition[i] = s->buckets.v[partition[i]];
	return xchg_shuffle_add(s->shuffle, b, partition, err);
}

static int take_block(void *arg, const struct xchg_block *b, struct err *err)
{
	struct sink *s = arg;
	if (s->shuffle)
		return shuffle_block(s, b, err);
	_cleanup_buf_ struct buf raw = BUF_INIT(XCHG_BLOCK_BYTES), frames = BUF_INIT(SIZE_MAX / 4);
	int rc = xchg_block_frame(s->columns.v, s->columns.n, s->codec, b, 0, b->rows, &raw,
	                          &frames, err);
	if (rc < 0 || !b->rows)
		return rc;
	(void)pthread_mutex_lock(&s->lock);
	rc = xchg_writer_frames(s->writer, 0, buf_str(&frames), err);
	int fd = ++s->blocks % SPACE_CHECK_BLOCKS == 0 ? s->fd : -1;
	(void)pthread_mutex_unlock(&s->lock);
	return rc < 0 ? rc : check_space(fd, err);
}

static int push_block(struct duck_task *t, struct sink *s, const struct xchg_block *b,
                      struct err *err)
{
	enum { PAUSE_MS = 5 };
	int rc = 0;
	while ((rc = xchg_queue_push(s->queue, b, err)) == XCHG_QUEUE_WAIT &&
	       !atomic_load(&t->session.cancelled))
		clock_sleep_ms(PAUSE_MS);
	return rc < 0 ? rc
	              : check_space(++s->blocks % SPACE_CHECK_BLOCKS ? -1 : xchg_queue_fd(s->queue),
	                            err);
}

/* All that is left of the result. */
static int take_result(struct duck_task *t, struct sink *s, duckdb_result *result, struct err *err)
{
	_cleanup_(duck_converter_freep) struct duck_converter *c = duck_converter_new(&s->columns);
	struct xchg_block b;
	int rc = 0;
	while (rc == 0) {
		duckdb_data_chunk chunk = duckdb_fetch_chunk(*result);
		if (!chunk)
			break;
		if (duckdb_data_chunk_get_size(chunk) > 0)
			rc = duck_convert_chunk(c, chunk, &b, err);
		if (rc == 0 && duckdb_data_chunk_get_size(chunk) > 0)
			rc = s->queue ? push_block(t, s, &b, err) : take_block(s, &b, err);
		duckdb_destroy_data_chunk(&chunk);
		if (rc == 0 && atomic_load(&t->session.cancelled))
			rc = err_set(err, -ECANCELED, "cancelled");
	}
	return rc;
}

static int stream(struct duck_task *t, duckdb_prepared_statement statement, struct sink *s,
                  struct err *err)
{
	duckdb_pending_result pending = NULL;
	duckdb_result result = { 0 };
	int rc = 0;
	if (duckdb_pending_prepared_streaming(statement, &pending) == DuckDBError)
		rc = duck_fail(&t->session, DUCKDB_ERROR_INVALID, duckdb_pending_error(pending),
		               err);
	if (rc == 0)
		(void)duck_wait(pending);
	if (rc == 0 && duckdb_execute_pending(pending, &result) == DuckDBError)
		rc = duck_fail(&t->session, duckdb_result_error_type(&result),
		               duckdb_result_error(&result), err);
	if (rc == 0)
		rc = take_result(t, s, &result, err);
	/* The end of a stream and its failure look alike until one asks. */
	if (rc == 0 && duckdb_result_error(&result))
		rc = duck_fail(&t->session, duckdb_result_error_type(&result),
		               duckdb_result_error(&result), err);
	duckdb_destroy_result(&result);
	duckdb_destroy_pending(&pending);
	return rc;
}

static int find_keys(struct sink *s, const json_t *keys, struct err *err)
{
	s->n_keys = json_array_size(keys);
	s->keys = xcalloc(s->n_keys, sizeof(*s->keys));
	for (size_t i = 0; i < s->n_keys; i++) {
		const char *name = json_string_value(json_array_get(keys, i));
		s->keys[i] = duck_columns_find(&s->columns, name ? name : "");
		if (s->keys[i] == s->columns.n)
			return err_set(err, -EINVAL, "output.keys: no column %s",
			               name ? name : "?");
	}
	return 0;
}

/* -EIO whatever the reason: -ENOENT would read as an input that is lost. */
static int create(const char *path, struct err *err)
{
	int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd >= 0)
		return fd;
	(void)err_errno(err, "cannot create %s", path);
	err->code = -EIO;
	return -EIO;
}

static int open_spill(const char *path, struct err *err)
{
	autofree char *temp = xasprintf("%s.spill", path);
	int fd = create(temp, err);
	if (fd >= 0)
		(void)unlink(temp);
	return fd;
}

/* The output's file, made when the first byte goes there. */
static int late_file(void *arg, struct err *err)
{
	struct sink *s = arg;
	for (size_t i = 0; s->partitions == 1 && !s->withheld && i < s->task->sources.n; i++)
		if (scan_may_decline(s->task->sources.v[i]))
			s->withheld = xasprintf("%s" XCHG_WITHHELD, s->path);
	s->fd = create(s->withheld ? s->withheld : s->path, err);
	return s->fd;
}

static int open_writer(struct sink *s, enum xchg_codec codec, struct err *err)
{
	const struct duck_columns *c = &s->columns;
	int64_t max = data_get_int(s->output, "inline", 0);
	const struct xchg_room room = { max > 0 ? (size_t)max : 0, late_file, s };
	if (data_get_bool(s->output, "queue", false))
		return xchg_queue_open(s->path, false, c->v, c->n, &s->queue, err);
	if (s->partitions == 1)
		return xchg_writer_new_held(&room, c->v, c->n, codec, &s->writer, err);
	int fd = late_file(s, err);
	int spill = fd < 0 ? fd : open_spill(s->path, err);
	if (spill < 0)
		return spill;
	return xchg_shuffle_new(fd, spill, c->v, c->n, codec, s->partitions, &s->shuffle, err);
}

/* When the columns are known. */
static int open_sink(void *arg, struct err *err)
{
	static const char *const codecs[] = { "raw", "lz4", "zstd" };
	struct sink *s = arg;
	const char *name = data_get_str(s->output, "codec");
	size_t codec = XCHG_LZ4;
	for (size_t i = 0; name && i < ARRAY_LEN(codecs); i++)
		if (strcmp(name, codecs[i]) == 0)
			codec = i;
	s->codec = (enum xchg_codec)codec;
	DATA_EACH(partition, json_object_get(s->output, "buckets"))
		vec_push(&s->buckets, (uint32_t)json_integer_value(partition));
	int rc = find_keys(s, data_get(s->output, "keys"), err);
	return rc < 0 ? rc : open_writer(s, s->codec, err);
}

static void sink_clear(struct sink *s)
{
	duck_columns_clear(&s->columns);
	(void)pthread_mutex_destroy(&s->lock);
	free(s->keys);
	free(s->withheld);
	vec_free(&s->buckets);
	xchg_writer_free(s->writer);
	xchg_shuffle_free(s->shuffle);
	xchg_queue_close(s->queue);
	fd_closep(&s->fd);
}

/* A file that was never needed travels in the answer. */
static void add_data(const struct sink *s, json_t *reply)
{
	size_t len = 0;
	const void *held = s->writer ? xchg_writer_held(s->writer, &len) : NULL;
	if (!held)
		return;
	autofree char *text = data_base64_encode((struct str){ held, len });
	(void)json_object_set_new(reply, "data", json_string(text));
}

static int finish(struct sink *s, json_t *reply, struct err *err)
{
	const uint64_t *rows = NULL, *bytes = NULL;
	int rc = s->writer ? xchg_writer_finish(s->writer, &rows, &bytes, err)
	                   : xchg_shuffle_finish(s->shuffle, &rows, &bytes, err);
	if (rc < 0)
		return rc;
	if (s->withheld && rename(s->withheld, s->path) < 0) {
		(void)err_errno(err, "could not create %s", s->path);
		return err->code = -EIO;
	}
	json_t *partitions = json_array(), *columns = json_array();
	uint64_t all_rows = 0, all_bytes = 0;
	for (uint32_t i = 0; i < s->partitions; i++) {
		all_rows += rows[i];
		all_bytes += bytes[i];
		(void)json_array_append_new(partitions,
		                            json_pack("{s:I, s:I}", "rows", (json_int_t)rows[i],
		                                      "bytes", (json_int_t)bytes[i]));
	}
	for (size_t i = 0; i < s->columns.n; i++)
		(void)json_array_append_new(columns, duck_column_json(&s->columns.v[i]));
	(void)json_object_set_new(reply, "rows", json_integer((json_int_t)all_rows));
	(void)json_object_set_new(reply, "bytes", json_integer((json_int_t)all_bytes));
	(void)json_object_set_new(reply, "partitions", partitions);
	(void)json_object_set_new(reply, "columns", columns);
	if (s->writer && s->fd >= 0)
		(void)json_object_set_new(reply, "checksum",
		                          json_integer(xchg_writer_checksum(s->writer)));
	add_data(s, reply);
	return 0;
}

/* Over little data, planning costs most. MANY: the statement is to take the next path. */
enum { AT_ONCE_INPUT = 1024 * 1024, AT_ONCE_ROWS = XCHG_BLOCK_ROWS, MANY = 1 };

/* A large statement needs its own choice of optimizers, however little data it reads. */
static int emit_small(struct duck_task *t, struct duck_emit *e, struct err *err)
{
	const bool is_large =
		json_object_get(t->form, "wide") || json_object_get(t->form, "many_distinct");
	const int rc = is_large ? duck_session_ready(&t->session, err) : 0;
	return rc < 0 ? rc : duck_emit_small(&t->session, t->fragment, e, err);
}

static int run_at_once(struct duck_task *t, struct sink *s, struct err *err)
{
	const json_t *lookups = json_object_get(t->kept, "lookups");
	struct duck_emit e = { open_sink, take_block, s, &s->columns, .in_order = false };
	if (lookups)
		return duck_lookups(t, lookups, &e, err);
	/* Without a LIMIT the result may be as large as the input. */
	if (t->is_planned && t->order == DUCK_UNSORTED &&
	    t->input_bytes > AT_ONCE_ROWS * sizeof(int64_t) && !t->kept &&
	    !data_get_bool(t->form, "limit", false))
		return MANY;
	if (!t->is_select || t->input_bytes + t->input_rows * sizeof(int64_t) > AT_ONCE_INPUT)
		return MANY;
	duckdb_result result = { 0 };
	int rc = 0;
	if (!duck_prepared_select(t, AT_ONCE_ROWS + 1, &result)) {
		rc = emit_small(t, &e, err);
		if (rc != DUCK_EMIT_UNSUPPORTED)
			return rc;
		duck_columns_clear(&s->columns);
		return MANY;
	}
	if (!duck_columns_of_result(&result, &s->columns) ||
	    duckdb_row_count(&result) > AT_ONCE_ROWS) {
		duck_columns_clear(&s->columns);
		rc = MANY;
	}
	if (rc == 0)
		rc = open_sink(s, err);
	if (rc == 0)
		rc = take_result(t, s, &result, err);
	duckdb_destroy_result(&result);
	return rc;
}

/* Planning a report's last steps costs more than running them. */
static int run_prepared(struct duck_task *t, struct sink *s, struct err *err)
{
	duckdb_result result = { 0 };
	if (!duck_prepared_groups(t, &result) && !duck_prepared_merge(t, &result))
		return MANY;
	int rc = duck_columns_of_result(&result, &s->columns) ? open_sink(s, err) : MANY;
	if (rc == MANY)
		duck_columns_clear(&s->columns);
	if (rc == 0)
		rc = take_result(t, s, &result, err);
	duckdb_destroy_result(&result);
	return rc;
}

static int run_emitted(struct duck_task *t, struct sink *s, struct err *err)
{
	struct duck_emit e = { open_sink, take_block, s, &s->columns,
		               .in_order = t->order == DUCK_SORTED };
	int rc = t->is_query && t->order != DUCK_PERHAPS_SORTED
	                 ? duck_emit(&t->session, t->fragment, &e, err)
	                 : DUCK_EMIT_UNSUPPORTED;
	if (rc == DUCK_EMIT_UNSUPPORTED)
		duck_columns_clear(&s->columns);
	return rc == DUCK_EMIT_UNSUPPORTED ? MANY : rc;
}

static int run_streamed(struct duck_task *t, struct sink *s, struct err *err)
{
	duckdb_prepared_statement statement = NULL;
	int rc = plan(t, &statement, &s->columns, err);
	if (rc < 0)
		return rc;
	rc = open_sink(s, err);
	if (rc == 0)
		rc = stream(t, statement, s, err);
	duckdb_destroy_prepare(&statement);
	return rc;
}

int duck_output_exchange(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	const char *path = data_get_str(output, "path");
	int64_t partitions = data_get_int(output, "partitions", 1);
	if (!path || partitions < 1 || partitions > XCHG_PARTITIONS_MAX)
		return err_set(err, -EINVAL, "output: a path and 1 to %d partitions are needed",
		               XCHG_PARTITIONS_MAX);
	__attribute__((cleanup(sink_clear))) struct sink s = { .partitions = (uint32_t)partitions,
		                                               .task = t,
		                                               .path = path,
		                                               .output = output,
		                                               .lock = PTHREAD_MUTEX_INITIALIZER,
		                                               .fd = -1 };
	/* Only the task's own thread may wait for a reader; DuckDB's are shared. */
	if (data_get_bool(output, "queue", false))
		return run_streamed(t, &s, err);
	const json_t *route = json_object_get(output, "route");
	s.routed = route != NULL;
	if (route && duck_route(t, route, partitions, err) < 0)
		return err->code;
	int rc = route ? MANY : run_prepared(t, &s, err);
	if (rc == MANY && !route)
		rc = run_at_once(t, &s, err);
	if (rc == MANY)
		rc = run_emitted(t, &s, err);
	if (rc == MANY)
		rc = run_streamed(t, &s, err);
	if (rc == 0)
		rc = finish(&s, reply, err);
	if (rc < 0 && s.fd >= 0)
		(void)unlink(s.withheld ? s.withheld : path);
	return rc;
}
