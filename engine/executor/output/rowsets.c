/* Writes a rowset for each bucket and partition. DuckDB compresses a row group on one thread, so small rowsets are written in
 * parallel. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "engine/executor/input/index.h"
#include "engine/executor/output/stage.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

/* A larger piece keeps DuckDB's own threads busy, and takes too long not to be interrupted. */
enum { SMALL_ROWS = 4 * 122880, WRITERS_MAX = 16 };

static int file_crc(const char *path, uint32_t *ret_crc, uint64_t *ret_bytes, struct err *err)
{
	enum { CHUNK_BYTES = 1024 * 1024 };
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return err_set(err, -EIO, "cannot read %s", path);
	autofree char *chunk = xmalloc(CHUNK_BYTES);
	*ret_crc = 0;
	*ret_bytes = 0;
	for (;;) {
		ssize_t n = read(fd, chunk, CHUNK_BYTES);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_set(err, -EIO, "cannot read %s", path);
		if (n == 0)
			return 0;
		*ret_crc = crc32c(*ret_crc, chunk, (size_t)n);
		*ret_bytes += (uint64_t)n;
	}
}

/* Table t, checkpointed and closed. A log is of no use: the file counts only once it is whole. */
static int write_rowset(const struct duck_stage *s, struct duck_session *by, const json_t *chunk,
                        const char *path, struct err *err)
{
	static atomic_ulong counter;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	autofree char *name = xasprintf("w%lu", atomic_fetch_add(&counter, 1));
	(void)unlink(path);
	(void)buf_adds(&sql, "ATTACH ");
	duck_literal(&sql, path);
	(void)buf_addf(&sql, " AS %s (TYPE duckdb, RECOVERY_MODE no_wal_writes)", name);
	int rc = duck_run(by, buf_cstr(&sql), err);
	if (rc < 0)
		return rc;
	buf_reset(&sql);
	(void)buf_addf(&sql, "CREATE TABLE %s.main.t AS ", name);
	duck_stage_piece(s, chunk, &sql);
	rc = duck_run(by, buf_cstr(&sql), err);
	if (rc == 0)
		rc = duck_index_write(by, s->output, name, err);
	autofree char *checkpoint = xasprintf("CHECKPOINT %s", name);
	if (rc == 0)
		rc = duck_run(by, checkpoint, err);
	duck_detach(by, name);
	return rc;
}

static int add_rowset(const struct duck_stage *s, struct duck_session *by, size_t at, json_t **ret,
                      struct err *err)
{
	const json_t *chunk = json_array_get(s->pieces, at);
	json_int_t bucket = data_get_int(chunk, "0", 0);
	char part[24] = "";
	if (json_is_string(json_array_get(chunk, 2)))
		(void)snprintf(part, sizeof(part), "-%zu", at);
	autofree char *path = xasprintf("%s/%s%lld%s.duckdb", data_get_str(s->output, "dir"),
	                                data_get_str(s->output, "prefix"), bucket, part);
	uint32_t crc = 0;
	uint64_t bytes = 0;
	int rc = write_rowset(s, by, chunk, path, err);
	if (rc == 0)
		rc = file_crc(path, &crc, &bytes, err);
	if (rc < 0) {
		(void)unlink(path);
		return rc;
	}
	*ret = json_pack("{s:I, s:s, s:O, s:I, s:o}", "bucket", bucket, "path", path, "rows",
	                 json_array_get(chunk, 1), "bytes", (json_int_t)bytes, "crc",
	                 json_sprintf("%08x", crc));
	duck_stage_describe(chunk, *ret);
	return 0;
}

struct writers {
	const struct duck_stage *stage;
	json_t **answers; /* by piece; NULL: it is not written */
	atomic_bool failed;
};

static void write_small(void *arg, size_t at)
{
	struct writers *w = arg;
	const struct duck_session *task = &w->stage->t->session;
	if (w->failed || task->cancelled ||
	    data_get_int(json_array_get(w->stage->pieces, at), "1", 0) > SMALL_ROWS)
		return;
	struct duck_session own = { .duck = task->duck, .optimizers = task->optimizers };
	struct err ignored = ERR_INIT;
	if (add_rowset(w->stage, &own, at, &w->answers[at], &ignored) < 0)
		w->failed = true;
	duck_session_close(&own);
}

int duck_stage_rowsets(const struct duck_stage *s, json_t **ret_list, struct err *err)
{
	size_t n = json_array_size(s->pieces);
	int threads = s->t->session.duck->threads, rc = 0;
	autofree json_t **answers = xcalloc(n + 1, sizeof(json_t *));
	struct writers w = { .stage = s, .answers = answers };
	if (n > 1 && threads > 1)
		thread_each(n, threads < WRITERS_MAX ? (unsigned)threads : WRITERS_MAX, write_small,
		            &w);
	/* What failed beside others, for want of memory perhaps, is tried alone. */
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = answers[i] ? 0 : add_rowset(s, &s->t->session, i, &answers[i], err);
	_cleanup_json_ json_t *list = json_array();
	for (size_t i = 0; i < n; i++) {
		if (rc < 0 && answers[i])
			(void)unlink(data_text(answers[i], "path"));
		(void)json_array_append_new(list, answers[i]);
	}
	if (rc == 0)
		*ret_list = TAKE_PTR(list);
	return rc;
}
