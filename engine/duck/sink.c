#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/duck/index.h"
#include "engine/duck/lake.h"
#include "engine/duck/merge.h"
#include "engine/duck/output.h"
#include "engine/duck/part.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

#define STAGE "temp.main.\"__roost_stage\""
#define PART "\"__roost_part\""

/* One value of the target: the fragment's column, cast; NULL where none may be stops the statement. */
static void target_value(const struct duck_columns *columns, size_t i, struct buf *sql)
{
	char source[32];
	(void)snprintf(source, sizeof(source), "c%zu", i);
	if (columns->nullable[i]) {
		duck_cast(sql, &columns->v[i], source);
		return;
	}
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(&text, "Column '%s' cannot be null", columns->v[i].name);
	(void)buf_addf(sql, "CASE WHEN %s IS NULL THEN error(", source);
	duck_literal(sql, buf_cstr(&text));
	(void)buf_adds(sql, ") ELSE ");
	duck_cast(sql, &columns->v[i], source);
	(void)buf_adds(sql, " END");
}

/* SELECT the target's columns FROM the fragment, matched by position. */
static void plain_select(struct duck_task *t, const struct duck_columns *columns, struct buf *sql)
{
	(void)buf_adds(sql, "SELECT ");
	for (size_t i = 0; i < columns->n; i++) {
		(void)buf_adds(sql, i ? ", " : "");
		target_value(columns, i, sql);
		(void)buf_adds(sql, " AS ");
		duck_ident(sql, columns->v[i].name);
	}
	(void)buf_addf(sql, " FROM (%s\n) AS f(", t->fragment);
	for (size_t i = 0; i < columns->n; i++)
		(void)buf_addf(sql, "%sc%zu", i ? ", " : "", i);
	(void)buf_addc(sql, ')');
}

/* The same, with the values of generated columns. */
static void whole_select(struct duck_task *t, const json_t *output,
                         const struct duck_columns *columns, struct buf *sql)
{
	bool any = false;
	DATA_EACH(c, json_object_get(output, "columns")) {
		const char *value = data_get_str(c, "generated.sql");
		if (!value)
			continue;
		(void)buf_adds(sql, any ? ", " : "SELECT * REPLACE (");
		duck_cast(sql, &columns->v[c_at], value);
		(void)buf_adds(sql, " AS ");
		duck_ident(sql, columns->v[c_at].name);
		any = true;
	}
	(void)buf_adds(sql, any ? ") FROM (" : "");
	plain_select(t, columns, sql);
	(void)buf_adds(sql, any ? ")" : "");
}

/* The same, with each key once when the table wants it so. */
static void target_select(struct duck_task *t, const json_t *output,
                          const struct duck_columns *columns, struct buf *sql)
{
	const json_t *merge = data_get(output, "merge");
	if (!merge) {
		whole_select(t, output, columns, sql);
		return;
	}
	_cleanup_buf_ struct buf rows = BUF_INIT(DUCK_SQL_MAX);
	whole_select(t, output, columns, &rows);
	duck_merge_write(sql, columns, merge, buf_cstr(&rows));
}

/* "a", "b": the named columns, or all when `names` is empty and `all`. */
static int name_list(const struct duck_columns *columns, const json_t *names, bool all,
                     const char *prefix, const char *suffix, struct buf *sql, struct err *err)
{
	size_t n = json_array_size(names);
	for (size_t i = 0; i < (n ? n : all ? columns->n : 0); i++) {
		const char *name =
			n ? json_string_value(json_array_get(names, i)) : columns->v[i].name;
		size_t at = duck_columns_find(columns, name ? name : "");
		if (at == columns->n)
			return err_set(err, -EINVAL, "output: no column %s", name ? name : "?");
		(void)buf_addf(sql, "%s%s", i ? ", " : "", prefix);
		duck_ident(sql, columns->v[at].name);
		(void)buf_adds(sql, suffix);
	}
	return 0;
}

/* RPC_BUCKET_HASH over the distribution columns (all, for a random distribution), then sorted by bucket and key. */
static int stage(struct duck_task *t, const json_t *output, const struct duck_columns *columns,
                 int64_t buckets, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), keys = BUF_INIT(DUCK_SQL_MAX);
	int rc = name_list(columns, data_get(output, "distribution"), true, "CAST(", " AS VARCHAR)",
	                   &keys, err);
	if (rc < 0)
		return rc;
	(void)buf_addf(&sql,
	               "CREATE TEMP TABLE \"__roost_stage\" AS SELECT *, "
	               "CAST(hash(%s) %% %" PRId64 " AS UINTEGER) AS \"__roost_bucket\", ",
	               buf_cstr(&keys), buckets);
	const json_t *partitions = data_get(output, "partitions");
	if (partitions)
		rc = duck_part(&sql, columns, partitions, err);
	else if (data_get(output, "lake"))
		duck_lake_part(&sql, data_get(output, "lake"));
	else
		(void)buf_adds(&sql, "CAST(NULL AS VARCHAR)");
	if (rc < 0)
		return rc;
	(void)buf_adds(&sql, " AS " PART " FROM (");
	target_select(t, output, columns, &sql);
	(void)buf_adds(&sql, ") ORDER BY \"__roost_bucket\", " PART);
	buf_reset(&keys);
	rc = name_list(columns, data_get(output, "sort"), false, "", "", &keys, err);
	if (rc == 0 && keys.len)
		(void)buf_addf(&sql, ", %s", buf_cstr(&keys));
	return rc < 0 ? rc : duck_run(&t->session, buf_cstr(&sql), err);
}

static int file_crc(const char *path, uint32_t *ret_crc, uint64_t *ret_bytes, struct err *err)
{
	enum { PIECE = 1024 * 1024 };
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return err_set(err, -EIO, "cannot read %s", path);
	autofree char *piece = xmalloc(PIECE);
	*ret_crc = 0;
	*ret_bytes = 0;
	for (;;) {
		ssize_t n = read(fd, piece, PIECE);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_set(err, -EIO, "cannot read %s", path);
		if (n == 0)
			return 0;
		*ret_crc = crc32c(*ret_crc, piece, (size_t)n);
		*ret_bytes += (uint64_t)n;
	}
}

static void remove_rowset(const char *path)
{
	autofree char *wal = xasprintf("%s.wal", path);
	(void)unlink(path);
	(void)unlink(wal);
}

static int run_and_reset(struct duck_task *t, struct buf *sql, struct err *err)
{
	int rc = duck_run(&t->session, buf_cstr(sql), err);
	buf_reset(sql);
	return rc;
}

/* FROM the staged rows of one bucket and partition; piece: [bucket, rows, partition]. */
static void from_piece(struct buf *sql, const json_t *piece)
{
	const char *part = json_string_value(json_array_get(piece, 2));
	(void)buf_addf(sql, " FROM " STAGE " WHERE \"__roost_bucket\" = %" PRId64,
	               (int64_t)json_integer_value(json_array_get(piece, 0)));
	if (!part)
		return;
	(void)buf_adds(sql, " AND " PART " = ");
	duck_literal(sql, part);
}

/* What the answer says of a piece beside its size. */
static void add_part(json_t *answer, const json_t *piece)
{
	const char *text = json_string_value(json_array_get(piece, 2));
	json_t *part = text ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
	if (part)
		(void)json_object_set_new(answer, "partition", part);
	if (json_is_array(json_array_get(piece, 3)))
		(void)json_object_set(answer, "bounds", json_array_get(piece, 3));
}

/* Writes one rowset file from the staged rows of a piece: table t, checkpointed and closed. */
static int write_rowset(struct duck_task *t, const json_t *output,
                        const struct duck_columns *columns, const json_t *piece, const char *path,
                        struct err *err)
{
	static atomic_ulong counter;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	autofree char *name = xasprintf("w%lu", atomic_fetch_add(&counter, 1));
	remove_rowset(path);
	(void)buf_adds(&sql, "ATTACH ");
	duck_literal(&sql, path);
	(void)buf_addf(&sql, " AS %s (TYPE duckdb)", name);
	int rc = run_and_reset(t, &sql, err);
	if (rc < 0)
		return rc;
	(void)buf_addf(&sql, "CREATE TABLE %s.main.t AS SELECT ", name);
	rc = name_list(columns, NULL, true, "", "", &sql, err);
	from_piece(&sql, piece);
	if (rc == 0)
		rc = run_and_reset(t, &sql, err);
	if (rc == 0)
		rc = duck_index_write(&t->session, output, name, err);
	(void)buf_addf(&sql, "CHECKPOINT %s", name);
	if (rc == 0)
		rc = run_and_reset(t, &sql, err);
	buf_reset(&sql);
	(void)buf_addf(&sql, "DETACH %s", name);
	duckdb_result result; /* not duck_run(): a cancelled task detaches, too */
	(void)duckdb_query(t->session.con, buf_cstr(&sql), &result);
	duckdb_destroy_result(&result);
	if (rc < 0)
		remove_rowset(path);
	return rc;
}

/* The staged buckets and partitions with their rows, as [[bucket, rows, partition, bounds]…]. */
static int staged_pieces(struct duck_task *t, const json_t *output,
                         const struct duck_columns *columns, json_t **ret, struct err *err)
{
	autofree char *text = NULL;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(
		&sql,
		"SELECT CAST(coalesce(to_json(list(json_array(b, n, p, e))), '[]') AS VARCHAR) "
		"FROM (SELECT CAST(\"__roost_bucket\" AS BIGINT), count(*), " PART ", ");
	duck_part_bounds(&sql, columns, json_object_get(output, "partitions"));
	(void)buf_adds(&sql, " FROM " STAGE " GROUP BY 1, 3 ORDER BY 1, 3) AS pieces(b, n, p, e)");
	int rc = duck_value(&t->session, buf_cstr(&sql), &text, err);
	if (rc < 0)
		return rc;
	json_error_t why;
	*ret = json_loads(text ? text : "[]", 0, &why);
	return *ret ? 0 : err_set(err, -EIO, "buckets: %s", why.text);
}

static int add_rowset(struct duck_task *t, const json_t *output, const struct duck_columns *columns,
                      const json_t *piece, json_t *list, struct err *err)
{
	int64_t number = json_integer_value(json_array_get(piece, 0));
	int64_t rows = json_integer_value(json_array_get(piece, 1));
	char part[24] = "";
	if (json_is_string(json_array_get(piece, 2)))
		(void)snprintf(part, sizeof(part), "-%zu", json_array_size(list));
	autofree char *path = xasprintf("%s/%s%" PRId64 "%s.duckdb", data_get_str(output, "dir"),
	                                data_get_str(output, "prefix"), number, part);
	uint32_t crc = 0;
	uint64_t bytes = 0;
	int rc = write_rowset(t, output, columns, piece, path, err);
	if (rc == 0)
		rc = file_crc(path, &crc, &bytes, err);
	if (rc < 0)
		return rc;
	char hex[9];
	(void)snprintf(hex, sizeof(hex), "%08x", crc);
	json_t *answer =
		json_pack("{s:I, s:s, s:I, s:I, s:s}", "bucket", (json_int_t)number, "path", path,
	                  "rows", (json_int_t)rows, "bytes", (json_int_t)bytes, "crc", hex);
	add_part(answer, piece);
	(void)json_array_append_new(list, answer);
	return 0;
}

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

static void remove_all(const json_t *list)
{
	size_t i = 0;
	json_t *item = NULL;
	json_array_foreach(list, i, item) remove_rowset(data_get_str(item, "path"));
}

static int needs_dir(const json_t *output, struct err *err)
{
	if (!data_get_str(output, "dir") || !data_get_str(output, "prefix"))
		return err_set(err, -EINVAL, "output: dir and prefix are needed");
	return 0;
}

/* The fragment stands inside our statement from here on: that it is one whole SELECT is made sure before. */
static int check_fragment(struct duck_task *t, struct err *err)
{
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
		rc = check_fragment(t, err);
	if (rc == 0)
		rc = stage(t, output, &columns, buckets, err);
	_cleanup_json_ json_t *staged = NULL;
	if (rc == 0)
		rc = staged_pieces(t, output, &columns, &staged, err);
	if (rc < 0)
		return rc;
	json_t *list = json_array();
	for (size_t i = 0; i < json_array_size(staged) && rc == 0; i++)
		rc = add_rowset(t, output, &columns, json_array_get(staged, i), list, err);
	if (rc < 0) {
		remove_all(list);
		json_decref(list);
		return rc;
	}
	total(reply, "rowsets", list);
	return 0;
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
		add_part(answer, piece);
		(void)json_array_append_new(list, answer);
	}
	return 0;
}

/* piece: of the staged rows; NULL: all of the fragment, which is not staged. */
static int copy_objects(struct duck_task *t, const json_t *output, const char *folder,
                        const struct duck_columns *columns, const json_t *piece, json_t *list,
                        struct err *err)
{
	enum { GROUP = 122880 };
	int64_t rows = data_get_int(output, "rows_per_object", 0);
	rows = rows > 0 ? rows : 16 * GROUP;
	int64_t group = rows < GROUP ? rows : GROUP;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	const json_t *lake = data_get(output, "lake");
	(void)buf_adds(&sql, "COPY (");
	duck_lake_select(&sql, lake);
	(void)buf_adds(&sql, lake ? " FROM (" : "");
	if (piece) {
		(void)buf_adds(&sql, "SELECT ");
		(void)name_list(columns, NULL, true, "", "", &sql, err);
		from_piece(&sql, piece);
	} else {
		target_select(t, output, columns, &sql);
	}
	(void)buf_adds(&sql, lake ? ")) TO " : ") TO ");
	duck_literal(&sql, folder);
	(void)buf_addf(&sql,
	               " (FORMAT parquet, COMPRESSION zstd, ROW_GROUP_SIZE %" PRId64
	               ", ROW_GROUPS_PER_FILE %" PRId64 ", RETURN_STATS true%s",
	               group, (rows + group - 1) / group, lake ? ", FIELD_IDS {" : "");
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
static int copy_partitions(struct duck_task *t, const json_t *output, const char *folder,
                           const struct duck_columns *columns, json_t *list, struct err *err)
{
	_cleanup_json_ json_t *staged = NULL;
	int rc = stage(t, output, columns, 1, err);
	if (rc == 0)
		rc = staged_pieces(t, output, columns, &staged, err);
	for (size_t i = 0; rc == 0 && i < json_array_size(staged); i++) {
		rc = copy_objects(t, output, folder, columns, json_array_get(staged, i), list, err);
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
		rc = check_fragment(t, err);
	if (rc < 0)
		return rc;
	autofree char *folder = xasprintf("%s/%s.writing", data_get_str(output, "dir"),
	                                  data_get_str(output, "prefix"));
	rc = fd_rm_rf(folder, err);
	json_t *list = json_array();
	if (rc == 0)
		rc = data_get(output, "partitions") || data_get(output, "lake.partitions.0")
		             ? copy_partitions(t, output, folder, &columns, list, err)
		             : copy_objects(t, output, folder, &columns, NULL, list, err);
	DATA_EACH(object, data_get(output, "lake") ? list : NULL)
		rc = rc < 0 ? rc : duck_lake_bounds(t, object, err);
	struct err ignored = ERR_INIT;
	(void)fd_rm_rf(folder, &ignored);
	if (rc < 0) {
		remove_all(list);
		json_decref(list);
		return rc;
	}
	total(reply, "objects", list);
	return 0;
}

int duck_output_schema(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	const char *path = data_get_str(output, "path");
	autofree char *text = NULL;
	json_t *columns = json_array();
	if (!path)
		return err_set(err, -EINVAL, "output.path is needed");
	(void)buf_adds(&sql, "SELECT string_agg(column_name || chr(1) || column_type, chr(2)) FROM "
	                     "(DESCRIBE SELECT * FROM read_parquet(");
	duck_literal(&sql, path);
	(void)buf_adds(&sql, "))");
	int rc = duck_value(&t->session, buf_cstr(&sql), &text, err);
	struct str rest = str_of(text ? text : ""), column;
	while (rc == 0 && text && str_split(&rest, '\2', &column)) {
		struct str name;
		if (str_split(&column, '\1', &name))
			json_array_append_new(columns,
			                      json_pack("{s:s%, s:s%}", "name", name.p, name.len,
			                                "type", column.p, column.len));
	}
	json_object_set_new(reply, "columns", columns);
	return rc;
}
