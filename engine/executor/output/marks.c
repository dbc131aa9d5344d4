#include "engine/executor/output/marks.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <roaring.h>
#include <zlib.h>

#include "engine/common/rpc.h"
#include "engine/executor/db/parameters.h"
#include "engine/executor/functions/values.h"
#include "engine/executor/output/output.h"
#include "engine/executor/output/positions.h"
#include "engine/executor/scan/nested.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

#define FUNCTION "roost_mark"

enum { TOKEN_LEN = 32, VECTOR_BYTES_MAX = 1 << 30 };

struct file {
	int64_t number;
	roaring_bitmap_t *rows;
};

struct marks {
	char token[TOKEN_LEN + 1];
	char *argument; /* The SQL for the token. */
	pthread_mutex_t lock;
	VEC(struct file) files; /* by number */
	uint64_t marked, dropped;
	const char *marked_twice; /* The message if the query has left this check to the writer. */
};

static struct {
	pthread_mutex_t lock;
	struct map *open; /* a task outlives its statement */
} registry = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void marks_open(struct marks *m)
{
	fd_random_hex(m->token, TOKEN_LEN / 2);
	size_t parameters = 0;
	(void)duck_parameters_get(&parameters);
	/* A statement with parameters has the same text in each run, which the token must not change. */
	m->argument = parameters ? xasprintf("$%zu", duck_parameters_add_string(m->token))
	                         : xasprintf("'%s'", m->token);
	pthread_mutex_lock(&registry.lock);
	registry.open = registry.open ? registry.open : map_new(NULL);
	map_put(registry.open, m->token, m);
	pthread_mutex_unlock(&registry.lock);
}

static void marks_close(struct marks *m)
{
	pthread_mutex_lock(&registry.lock);
	(void)map_del(registry.open, m->token);
	pthread_mutex_unlock(&registry.lock);
	for (size_t i = 0; i < m->files.n; i++)
		roaring_bitmap_free(m->files.v[i].rows);
	vec_free(&m->files);
	free(m->argument);
}

static struct marks *marks_named(struct str name)
{
	autofree char *token = str_dup(name);
	pthread_mutex_lock(&registry.lock);
	struct marks *m = registry.open ? map_get(registry.open, token) : NULL;
	pthread_mutex_unlock(&registry.lock);
	return m;
}

static const struct file *file_numbered(struct marks *m, int64_t number)
{
	size_t low = 0, high = m->files.n;
	while (low < high) {
		size_t middle = (low + high) / 2;
		if (m->files.v[middle].number < number)
			low = middle + 1;
		else
			high = middle;
	}
	if (low == m->files.n || m->files.v[low].number != number) {
		(void)vec_more(&m->files);
		memmove(&m->files.v[low + 1], &m->files.v[low],
		        (m->files.n - 1 - low) * sizeof(*m->files.v));
		m->files.v[low] = (struct file){ number, roaring_bitmap_create() };
	}
	return &m->files.v[low];
}

/* (token, row id or NULL, whether the row is dropped): whether it is written. */
static void mark(duckdb_function_info info, duckdb_data_chunk in, duckdb_vector out)
{
	const idx_t n = duckdb_data_chunk_get_size(in);
	const struct duck_vector ids = duck_vector_of(duckdb_data_chunk_get_vector(in, 1));
	const bool *drops = duckdb_vector_get_data(duckdb_data_chunk_get_vector(in, 2));
	bool *written = duckdb_vector_get_data(out);
	if (!n)
		return;
	struct marks *m = marks_named(
		scan_vector_string(duckdb_vector_get_data(duckdb_data_chunk_get_vector(in, 0))));
	if (!m) {
		duckdb_scalar_function_set_error(info, "no such write");
		return;
	}
	const struct file *f = NULL;
	pthread_mutex_lock(&m->lock);
	for (idx_t i = 0; i < n; i++) {
		written[i] = !drops[i];
		m->dropped += drops[i];
		if (!duck_is_valid(&ids, i))
			continue;
		const int64_t id = DUCK_AT(int64_t, &ids, i);
		if (!f || f->number != id >> RPC_ROW_ID_SHIFT)
			f = file_numbered(m, id >> RPC_ROW_ID_SHIFT);
		if (!roaring_bitmap_add_checked(f->rows, (uint32_t)id) && m->marked_twice) {
			duckdb_scalar_function_set_error(info, m->marked_twice);
			break;
		}
		m->marked++;
	}
	pthread_mutex_unlock(&m->lock);
}

int duck_marks_register(duckdb_connection con, struct err *err)
{
	static const duckdb_type parameters[] = { DUCKDB_TYPE_VARCHAR, DUCKDB_TYPE_BIGINT,
		                                  DUCKDB_TYPE_BOOLEAN };
	duckdb_scalar_function f = duckdb_create_scalar_function();
	for (size_t i = 0; i < ARRAY_LEN(parameters); i++) {
		duckdb_logical_type type = duckdb_create_logical_type(parameters[i]);
		duckdb_scalar_function_add_parameter(f, type);
		if (parameters[i] == DUCKDB_TYPE_BOOLEAN)
			duckdb_scalar_function_set_return_type(f, type);
		duckdb_destroy_logical_type(&type);
	}
	duckdb_scalar_function_set_name(f, FUNCTION);
	duckdb_scalar_function_set_volatile(f);
	duckdb_scalar_function_set_special_handling(f);
	duckdb_scalar_function_set_function(f, mark);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register " FUNCTION) : 0;
}

/* The Puffin blob deletion-vector-v1, with one 32-bit bitmap. */
static void encode(roaring_bitmap_t *rows, struct buf *out)
{
	enum { LENGTH_BYTES = 4, HEADER_BYTES = 16 };
	(void)roaring_bitmap_run_optimize(rows);
	size_t bytes = roaring_bitmap_portable_size_in_bytes(rows);
	(void)buf_addle(out, __builtin_bswap32((uint32_t)(HEADER_BYTES + bytes)), LENGTH_BYTES);
	(void)buf_adds(out, "\xd1\xd3\x39\x64");
	(void)buf_addle(out, 1, sizeof(uint64_t));
	(void)buf_addle(out, 0, sizeof(uint32_t));
	char *bitmap = buf_reserve(out, bytes);
	if (!bitmap)
		return;
	out->len += roaring_bitmap_portable_serialize(rows, bitmap);
	uLong crc = crc32_z(0, (const Bytef *)out->p + LENGTH_BYTES, out->len - LENGTH_BYTES);
	(void)buf_addle(out, __builtin_bswap32((uint32_t)crc), sizeof(uint32_t));
}

static int write_vector(const json_t *output, const struct file *f, json_t *list, struct err *err)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(VECTOR_BYTES_MAX);
	autofree char *path = xasprintf("%s/%s%" PRId64 ".vector", data_text(output, "dir"),
	                                data_text(output, "prefix"), f->number);
	const int64_t buckets = data_get_int(output, "buckets", 1);
	encode(f->rows, &bytes);
	if (bytes.overflow || buckets < 1)
		return err_set(err, -EINVAL, "Could not encode a delete vector");
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd < 0 || fd_write_all(fd, bytes.p, bytes.len, err) < 0)
		return err_set(err, -EIO, "Could not write %s: %s", path, strerror(errno));
	json_array_append_new(list, json_pack("{s:s, s:o*, s:i, s:I, s:o, s:{s:I, s:I}}", "path",
	                                      path, "bucket",
	                                      data_is(output, "kind", "tablets")
	                                              ? json_integer(f->number % buckets)
	                                              : NULL,
	                                      "rows", 0, "bytes", (json_int_t)bytes.len, "crc",
	                                      json_sprintf("%08x", crc32c(0, bytes.p, bytes.len)),
	                                      "marks", "number", (json_int_t)f->number, "deleted",
	                                      (json_int_t)roaring_bitmap_get_cardinality(f->rows)));
	return 0;
}

static int write_vectors(struct duck_task *t, const struct marks *m, const json_t *output,
                         json_t *reply, struct err *err)
{
	const char *field = data_is(output, "kind", "tablets") ? "rowsets" : "objects";
	_cleanup_json_ json_t *list = json_array();
	int64_t bytes = data_get_int(reply, "bytes", 0), rows = 0;
	for (size_t i = 0; i < m->files.n; i++) {
		const struct file *f = &m->files.v[i];
		const int rc =
			json_object_get(output, "lake")
				? duck_positions_write(t, output, f->number, f->rows, list, err)
				: write_vector(output, f, list, err);
		if (rc < 0)
			return rc;
	}
	DATA_EACH(vector, list) {
		bytes += data_get_int(vector, "bytes", 0);
		rows += data_get_int(vector, "marks.deleted", 0);
	}
	if ((uint64_t)rows != m->marked)
		return err_set(err, -EIO, "a statement would delete a row twice");
	json_object_set_new(data_get(list, "0.marks"), "dropped",
	                    json_integer((json_int_t)m->dropped));
	json_object_update_missing_new(reply, json_pack("{s:i, s:[]}", "rows", 0, field));
	json_object_set_new(reply, "bytes", json_integer(bytes));
	json_array_extend(json_object_get(reply, field), list);
	return 0;
}

static int mark_all(struct duck_task *t, const struct marks *m, struct err *err)
{
	autofree char *result = NULL, *sql = xasprintf("SELECT count(" FUNCTION
	                                               "(%s, r, true)) FROM (%s\n) AS f(r)",
	                                               m->argument, t->fragment);
	int64_t rows = 0;
	int rc = duck_value(&t->session, sql, &result, err);
	return rc < 0 || (str_to_i64(str_of(result), &rows) == 0 && (uint64_t)rows == m->marked)
	               ? rc
	               : err_set(err, -EIO, "a deleted row has no id");
}

/* DuckDB moves no filter through a volatile projection, so the function sees each row of the fragment once. */
static int write_rows(struct duck_task *t, const struct marks *m, const json_t *output,
                      json_t *reply, struct err *err)
{
	_cleanup_json_ json_t *rest = json_copy((json_t *)(uintptr_t)output);
	_cleanup_buf_ struct buf names = BUF_INIT(DUCK_SQL_MAX);
	json_t *columns = json_array();
	json_object_set_new(rest, "columns", columns);
	DATA_EACH(column, json_object_get(output, "columns")) {
		if (column_at + 2 >= json_array_size(json_object_get(output, "columns")))
			continue;
		json_array_append(columns, column);
		(void)buf_addf(&names, "%sc%zu", column_at ? ", " : "", column_at);
	}
	autofree char *fragment = t->fragment;
	t->fragment = xasprintf("SELECT %s FROM (SELECT *, " FUNCTION
	                        "(%s, r, op IS NOT DISTINCT FROM 1) AS written "
	                        "FROM (%s\n) AS f(%s, r, op)) WHERE written",
	                        buf_cstr(&names), m->argument, fragment, buf_cstr(&names));
	t->is_query = true;
	return (data_is(output, "kind", "tablets") ? duck_output_tablets
	                                           : duck_output_objects)(t, rest, reply, err);
}

int duck_output_marks(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	_cleanup_(marks_close) struct marks m = { .lock = PTHREAD_MUTEX_INITIALIZER,
		                                  .marked_twice =
		                                          data_get_str(output, "marked_twice") };
	marks_open(&m);
	int rc = duck_check_fragment(t, err);
	if (rc == 0)
		rc = data_is(output, "marks", "only") ? mark_all(t, &m, err)
		                                      : write_rows(t, &m, output, reply, err);
	return rc < 0 ? rc : write_vectors(t, &m, output, reply, err);
}
