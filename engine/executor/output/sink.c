#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/executor/lake/lake.h"
#include "engine/executor/output/output.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/output/stage.h"
#include "engine/executor/types/parquet.h"
#include "engine/common/segment/compression.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

/* Sums rows and bytes of the list into the answer and hands it the list. */
static void total(json_t *reply, const char *name, json_t *list /* stolen */)
{
	int64_t rows = 0, bytes = 0;
	size_t i = 0;
	json_t *item = NULL;
	json_array_foreach(list, i, item)
	{
		rows += data_get_int(item, "rows", 0);
		bytes += data_get_int(item, "bytes", 0);
	}
	(void)json_object_set_new(reply, "rows", json_integer((json_int_t)rows));
	(void)json_object_set_new(reply, "bytes", json_integer((json_int_t)bytes));
	(void)json_object_set_new(reply, name, list);
}

static int needs_dir(const json_t *output, struct err *err)
{
	if (!data_get_str(output, "dir") || !data_get_str(output, "prefix"))
		return err_set(err, -EINVAL, "output: dir and prefix are needed");
	return 0;
}

int duck_check_fragment(struct duck_task *t, struct err *err)
{
	duckdb_extracted_statements parsed = NULL; /* enough for a query, and cheaper than a plan */
	bool whole = t->is_query && t->session.con &&
	             duckdb_extract_statements(t->session.con, t->fragment, &parsed) == 1;
	duckdb_destroy_extracted(&parsed);
	if (whole)
		return 0;
	duckdb_prepared_statement statement = NULL;
	int rc = duck_task_prepare(t, &statement, err);
	duckdb_destroy_prepare(&statement);
	return rc;
}

int duck_output_tablets(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	int64_t buckets = data_get_int(output, "buckets", 0);
	if (buckets < 1 || buckets > UINT32_MAX)
		return err_set(err, -EINVAL, "output.buckets: %" PRId64 ", at least 1", buckets);
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int rc = needs_dir(output, err);
	if (rc == 0)
		rc = duck_columns_parse(data_get(output, "columns"), &columns, err);
	if (rc == 0)
		rc = duck_check_fragment(t, err);
	_cleanup_(duck_stage_close) struct duck_stage stage = { .t = t,
		                                                .output = output,
		                                                .columns = &columns };
	json_t *list = NULL;
	if (rc == 0 && !data_get_bool(output, "legacy", false))
		rc = duck_segments_write(&stage, buckets, &list, err);
	else if (rc == 0 && (rc = duck_stage_open(&stage, buckets, err)) == 0)
		rc = duck_stage_rowsets(&stage, &list, err);
	if (rc == 0)
		total(reply, "rowsets", list);
	return rc;
}

/* Moves the files that COPY wrote into folder to dir/prefix<n>.parquet, and lists those with rows. */
static int collect_objects(const json_t *output, const char *folder, duckdb_result *stats,
                           const json_t *piece, json_t *list, struct err *err)
{
	idx_t n = duckdb_row_count(stats), at = json_array_size(list);
	for (idx_t i = 0; i < n; i++) {
		char *from = duckdb_value_varchar(stats, 0, i);
		int64_t rows = duckdb_value_int64(stats, 1, i);
		autofree char *path =
			xasprintf("%s/%s%" PRIu64 ".parquet", data_get_str(output, "dir"),
		                  data_get_str(output, "prefix"), (uint64_t)at);
		struct stat st = { 0 };
		bool moved = rows > 0 && rename(from, path) == 0 && stat(path, &st) == 0;
		duckdb_free(from);
		if (rows > 0 && !moved)
			return err_errno(err, "cannot move an object of %s", folder);
		if (rows == 0)
			continue;
		at++;
		json_t *answer = json_pack("{s:s, s:I, s:I}", "path", path, "rows",
		                           (json_int_t)rows, "bytes", (json_int_t)st.st_size);
		duck_stage_describe(piece, answer);
		(void)json_array_append_new(list, answer);
	}
	return 0;
}

int64_t duck_row_group_bytes(const struct duck_task *t)
{
	enum { LEAST = 24 << 20, MOST = 256 << 20, MEMORY_SHARE = 8 };
	int64_t bytes = t->session.duck->memory_limit / MEMORY_SHARE / t->session.duck->threads;
	return bytes < LEAST ? LEAST : bytes > MOST ? MOST : bytes;
}

/* piece: of the staged rows; NULL: all of the fragment, which is not staged. */
static int copy_objects(const struct duck_stage *s, const char *folder, const json_t *piece,
                        json_t *list, struct err *err)
{
	enum { GROUP = 122880 };
	struct duck_task *t = s->t;
	const json_t *output = s->output;
	int64_t rows = data_get_int(output, "rows_per_object", 0);
	rows = rows > 0 ? rows : 16 * GROUP;
	int64_t group = rows < GROUP ? rows : GROUP;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	const json_t *lake = data_get(output, "lake");
	(void)buf_adds(&sql, "COPY (");
	if (lake)
		duck_lake_select(&sql, lake);
	else
		duck_parquet_select(&sql, s->columns);
	(void)buf_adds(&sql, " FROM (");
	if (piece)
		duck_stage_piece(s, piece, &sql);
	else
		duck_stage_rows(s, &sql);
	(void)buf_adds(&sql, ")) TO ");
	duck_literal(&sql, folder);
	int level = segment_compression_of(data_get_str(output, "compression"));
	(void)buf_addf(&sql, " (FORMAT parquet, COMPRESSION %s",
	               level == SEGMENT_COMPRESSION_LZ4 ? "lz4_raw" : "zstd");
	if (level > 0)
		(void)buf_addf(&sql, ", COMPRESSION_LEVEL %d", level);
	/* V2's delta encodings decode faster, but not every reader of a lake has them. */
	(void)buf_addf(&sql,
	               ", ROW_GROUP_SIZE %" PRId64 ", ROW_GROUP_SIZE_BYTES %" PRId64
	               ", ROW_GROUPS_PER_FILE %" PRId64 ", RETURN_STATS true%s",
	               group, duck_row_group_bytes(t), (rows + group - 1) / group,
	               lake ? ", FIELD_IDS {" : ", PARQUET_VERSION V2");
	duck_lake_ids(&sql, json_object_get(lake, "fields"));
	(void)buf_adds(&sql, lake ? "})" : ")");
	duckdb_prepared_statement statement = NULL;
	int rc = duck_prepare(&t->session, buf_cstr(&sql), &statement, err);
	if (rc < 0)
		return rc;
	duckdb_result stats = { 0 };
	if (duckdb_execute_prepared(statement, &stats) == DuckDBError)
		rc = duck_fail(&t->session, duckdb_result_error_type(&stats),
		               duckdb_result_error(&stats), err);
	if (rc == 0)
		rc = collect_objects(output, folder, &stats, piece, list, err);
	duckdb_destroy_result(&stats);
	duckdb_destroy_prepare(&statement);
	return rc;
}

/* Each partition is a file of its own, so its rows are put together first. */
static int copy_partitions(struct duck_stage *s, const char *folder, json_t *list, struct err *err)
{
	int rc = duck_stage_open(s, 1, err);
	for (size_t i = 0; rc == 0 && i < json_array_size(s->pieces); i++) {
		rc = copy_objects(s, folder, json_array_get(s->pieces, i), list, err);
		if (rc == 0)
			rc = fd_rm_rf(folder, err);
	}
	return rc;
}

int duck_output_objects(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int rc = needs_dir(output, err);
	if (rc == 0)
		rc = duck_columns_parse(data_get(output, "columns"), &columns, err);
	if (rc == 0)
		rc = duck_check_fragment(t, err);
	if (rc < 0)
		return rc;
	autofree char *folder = xasprintf("%s/%s.writing", data_get_str(output, "dir"),
	                                  data_get_str(output, "prefix"));
	rc = fd_rm_rf(folder, err);
	_cleanup_(duck_stage_close) struct duck_stage stage = { .t = t,
		                                                .output = output,
		                                                .columns = &columns };
	json_t *list = json_array();
	if (rc == 0)
		rc = data_get(output, "partitions") || data_get(output, "lake.partitions.0")
		             ? copy_partitions(&stage, folder, list, err)
		             : copy_objects(&stage, folder, NULL, list, err);
	DATA_EACH(object, data_get(output, "lake") ? list : NULL)
		rc = rc < 0 ? rc : duck_lake_bounds(t, object, err);
	struct err ignored = ERR_INIT;
	(void)fd_rm_rf(folder, &ignored);
	if (rc < 0) {
		DATA_EACH(object, list)
			(void)unlink(data_text(object, "path"));
		json_decref(list);
		return rc;
	}
	total(reply, "objects", list);
	return 0;
}
