#include "engine/executor/output/objects.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "engine/common/segment/compression.h"
#include "engine/common/segment/segment.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/output/handover.h"
#include "engine/executor/output/output.h"
#include "engine/executor/types/parquet.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { GROUP_ROWS = 8 * SEGMENT_GROUP_ROWS }; /* so that the scan cuts it into full pages */

int64_t duck_rows_per_object(const json_t *output)
{
	int64_t rows = data_get_int(output, "rows_per_object", 0);
	return rows > 0 ? rows : (int64_t)16 * GROUP_ROWS;
}

/* Moves the files that COPY wrote to <stem><n>.parquet, and lists those with rows. */
static int collect(const struct duck_copy *c, const char *stem, duckdb_result *stats,
                   const json_t *uploads, json_t *list, struct err *err)
{
	size_t handed = 0;
	for (idx_t i = 0; i < duckdb_row_count(stats); i++) {
		int64_t rows = duckdb_value_int64(stats, 1, i);
		char *from = duckdb_value_varchar(stats, 0, i);
		json_t *upload = json_object_get(uploads, from);
		handed += upload != NULL;
		autofree char *path = xasprintf("%s%zu.parquet", stem, json_array_size(list));
		struct stat st = { 0 };
		bool moved = rows && rename(from, path) == 0 && stat(path, &st) == 0;
		duckdb_free(from);
		if (rows == 0)
			continue;
		if (!moved)
			return err_errno(err, "could not move an object to %s", path);
		json_t *answer = json_pack("{s:s, s:I, s:I}", "path", path, "rows",
		                           (json_int_t)rows, "bytes", (json_int_t)st.st_size);
		(void)json_object_set(answer, "upload", upload);
		(void)json_object_update(answer, c->fields);
		(void)json_array_append_new(list, answer);
	}
	INVARIANT(handed == json_object_size(uploads), err);
	return 0;
}

static void write_statement(const struct duck_copy *c, const char *target, struct buf *sql)
{
	const json_t *output = c->stage->output, *lake = data_get(output, "lake");
	int64_t rows = duck_rows_per_object(output), group = MIN(rows, GROUP_ROWS);
	group = c->group_rows ? MIN(group, c->group_rows) : group;
	(void)buf_adds(sql, "COPY (");
	if (lake)
		duck_lake_select(sql, lake);
	else
		duck_parquet_select(sql, c->stage->columns);
	(void)buf_addf(sql, " FROM (%s)) TO ", buf_cstr(c->rows));
	sql->overflow |= c->rows->overflow;
	duck_literal(sql, target);
	int level = segment_compression_of(data_get_str(output, "compression"));
	(void)buf_addf(sql, " (FORMAT parquet, COMPRESSION %s",
	               level == SEGMENT_COMPRESSION_LZ4 ? "lz4_raw" : "zstd");
	if (!level &&
	    c->group_rows) /* sorting scatters the repetitions that higher levels search for */
		level = 1;
	if (level > 0)
		(void)buf_addf(sql, ", COMPRESSION_LEVEL %d", level);
	if (c->in_order)
		(void)buf_adds(sql, ", PRESERVE_ORDER true");
	else
		(void)buf_addf(sql, ", ROW_GROUPS_PER_FILE %" PRId64, (rows + group - 1) / group);
	/* V2's delta encodings decode faster, but not every reader of a lake has them. */
	(void)buf_addf(sql,
	               ", ROW_GROUP_SIZE %" PRId64 ", ROW_GROUP_SIZE_BYTES %" PRId64
	               ", RETURN_STATS true%s",
	               group, duck_row_group_bytes(c->stage->t),
	               lake ? ", FIELD_IDS {" : ", PARQUET_VERSION V2");
	duck_lake_ids(sql, json_object_get(lake, "fields"));
	(void)buf_adds(sql, lake ? "})" : ")");
}

static int execute(struct duck_session *s, const char *sql, duckdb_result *ret, struct err *err)
{
	duckdb_prepared_statement statement = NULL;
	duckdb_pending_result pending = NULL;
	int rc = duck_prepare(s, sql, &statement, err);
	if (rc == 0 && duckdb_pending_prepared(statement, &pending) == DuckDBError)
		rc = duck_fail(s, DUCKDB_ERROR_INVALID, duckdb_pending_error(pending), err);
	if (rc == 0)
		(void)duck_wait(pending);
	if (rc == 0 && duckdb_execute_pending(pending, ret) == DuckDBError)
		rc = duck_fail(s, duckdb_result_error_type(ret), duckdb_result_error(ret), err);
	duckdb_destroy_pending(&pending);
	duckdb_destroy_prepare(&statement);
	return rc;
}

int duck_objects_copy(const struct duck_copy *c, json_t *list, struct err *err)
{
	const json_t *output = c->stage->output;
	autofree char *stem = xasprintf("%s/%s%s", data_text(output, "dir"),
	                                data_text(output, "prefix"), c->infix);
	autofree char *target = xasprintf("%s.writing", stem);
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	duckdb_result stats = { 0 };
	write_statement(c, target, &sql);
	int rc = sql.overflow ? err_set(err, -E2BIG, "the statement is too large")
	                      : fd_rm_rf(target, err);
	if (rc < 0)
		return rc;
	struct duck_handover *handover = duck_handover_begin(&c->stage->t->session, target);
	rc = execute(c->session, buf_cstr(&sql), &stats, err);
	_cleanup_json_ json_t *uploads = duck_handover_end(handover, err);
	if (!uploads)
		rc = err->code;
	if (rc == 0)
		rc = collect(c, stem, &stats, uploads, list, err);
	duckdb_destroy_result(&stats);
	(void)fd_rm_rf(target, &(struct err)ERR_INIT);
	return rc;
}
