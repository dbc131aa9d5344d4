#include "engine/executor/lake/lake_reader.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "engine/common/formats/field.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

struct shared {
	atomic_size_t next;
	idx_t n, columns[];
};

struct cursor {
	const struct duck_lake_reader *reader;
	struct str bytes;
	void *state;
	size_t file;
	int64_t row;
};

int duck_lake_map(const char *path, struct str *ret, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st = { 0 };
	void *p = fd >= 0 && fstat(fd, &st) == 0
	                  ? mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0)
	                  : MAP_FAILED;
	if (p == MAP_FAILED)
		return err_errno(err, "could not read the file");
	*ret = (struct str){ p, (size_t)st.st_size };
	return 0;
}

void duck_lake_unmap(struct str *bytes)
{
	if (bytes->p)
		(void)munmap((void *)(uintptr_t)TAKE_PTR(bytes->p), bytes->len);
}

static duckdb_logical_type type_of(const json_t *field)
{
	size_t n = json_array_size(field_kids(field));
	autofree duckdb_logical_type *kids = xcalloc(n + 1, sizeof(duckdb_logical_type));
	autofree const char **names = xcalloc(n + 1, sizeof(*names));
	struct xchg_column c = { 0 };
	if (!n && xchg_type_parse(data_text(field, "type"), &c, NULL) == 0)
		return duck_type_new(&c);
	DATA_EACH(kid, field_kids(field)) {
		kids[kid_at] = type_of(kid);
		names[kid_at] = data_text(kid, "name");
	}
	duckdb_logical_type type = data_is(field, "kind", "list") ? duckdb_create_list_type(kids[0])
	                           : data_is(field, "kind", "map")
	                                   ? duckdb_create_map_type(kids[0], kids[1])
	                                   : duckdb_create_struct_type(kids, names, n);
	while (n--)
		duckdb_destroy_logical_type(&kids[n]);
	return type;
}

static void add_column(duckdb_bind_info info, const char *name, duckdb_logical_type type)
{
	duckdb_bind_add_result_column(info, name, type);
	duckdb_destroy_logical_type(&type);
}

static void argument_free(void *argument)
{
	json_decref(argument);
}

static void bind(duckdb_bind_info info)
{
	struct err err = ERR_INIT;
	json_t *argument = NULL;
	duckdb_value value = duckdb_bind_get_parameter(info, 0);
	char *text = duckdb_get_varchar(value);
	if (data_json_parse(str_of(text), &argument, &err) < 0)
		duckdb_bind_set_error(info, err.msg);
	duckdb_free(text);
	duckdb_destroy_value(&value);
	duckdb_bind_set_bind_data(info, argument, argument_free);
	DATA_EACH(field, field_kids(argument))
		add_column(info, data_text(field, "name"), type_of(field));
	add_column(info, DUCK_LAKE_FILE, duckdb_create_logical_type(DUCKDB_TYPE_BIGINT));
	add_column(info, DUCK_LAKE_ROW, duckdb_create_logical_type(DUCKDB_TYPE_BIGINT));
	idx_t rows = 0;
	DATA_EACH(file, json_object_get(argument, "files"))
		rows += (idx_t)data_get_int(file, "rows", 1);
	duckdb_bind_set_cardinality(info, rows, false);
}

static void init(duckdb_init_info info)
{
	idx_t n = duckdb_init_get_column_count(info);
	struct shared *s = xcalloc(1, sizeof(*s) + n * sizeof(idx_t));
	for (; s->n < n; s->n++)
		s->columns[s->n] = duckdb_init_get_column_index(info, s->n);
	duckdb_init_set_init_data(info, s, free);
	duckdb_init_set_max_threads(
		info, json_array_size(json_object_get(duckdb_init_get_bind_data(info), "files")));
}

static void cursor_close(struct cursor *c)
{
	if (c->state)
		c->reader->close(TAKE_PTR(c->state));
	duck_lake_unmap(&c->bytes);
	c->row = 0;
}

static void cursor_free(void *c)
{
	cursor_close(c);
	free(c);
}

static void init_thread(duckdb_init_info info)
{
	struct cursor *c = xcalloc(1, sizeof(*c));
	c->reader = duckdb_init_get_extra_info(info);
	duckdb_init_set_init_data(info, c, cursor_free);
}

static int read_rows(const json_t *argument, struct shared *s, struct cursor *c,
                     const duckdb_vector *vectors, struct err *err)
{
	const json_t *files = json_object_get(argument, "files");
	int rc = 0;
	while (rc == 0 && (!c->state || (rc = c->reader->read(c->state, vectors, err)) == 0)) {
		cursor_close(c);
		const json_t *file = json_array_get(files, c->file = s->next++);
		if (!file)
			return 0;
		rc = duck_lake_map(data_text(file, "path"), &c->bytes, err);
		if (rc == 0)
			rc = c->reader->open(argument, file, c->bytes, &c->state, err);
	}
	return rc < 0 ? err_wrap(err, "%s", data_text(json_array_get(files, c->file), "path")) : rc;
}

static void scan(duckdb_function_info info, duckdb_data_chunk out)
{
	const json_t *argument = duckdb_function_get_bind_data(info);
	struct shared *s = duckdb_function_get_init_data(info);
	struct cursor *c = duckdb_function_get_local_init_data(info);
	struct err err = ERR_INIT;
	size_t own = json_array_size(field_kids(argument));
	autofree duckdb_vector *vectors = xcalloc(own + 2, sizeof(duckdb_vector));
	for (idx_t i = 0; i < s->n; i++)
		if (s->columns[i] < own + 2)
			vectors[s->columns[i]] = duckdb_data_chunk_get_vector(out, i);
	int n = read_rows(argument, s, c, vectors, &err);
	if (n < 0) {
		duckdb_function_set_error(info, err.msg);
		return;
	}
	for (size_t k = 0; k < 2; k++) {
		int64_t *to = vectors[own + k] ? duckdb_vector_get_data(vectors[own + k]) : NULL;
		for (int i = 0; to && i < n; i++)
			to[i] = k ? c->row + i : (int64_t)c->file;
	}
	c->row += n;
	duckdb_data_chunk_set_size(out, (idx_t)n);
}

duckdb_state duck_lake_readers_register(duckdb_connection con)
{
	static const struct duck_lake_reader *const readers[] = { &duck_orc_reader,
		                                                  &duck_text_reader, NULL };
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	duckdb_state state = duck_lake_functions_register(con);
	for (size_t i = 0; state == DuckDBSuccess && readers[i]; i++) {
		duckdb_table_function f = duckdb_create_table_function();
		duckdb_table_function_set_name(f, readers[i]->name);
		duckdb_table_function_set_extra_info(f, (void *)(uintptr_t)readers[i], NULL);
		duckdb_table_function_add_parameter(f, text);
		duckdb_table_function_set_bind(f, bind);
		duckdb_table_function_set_init(f, init);
		duckdb_table_function_set_local_init(f, init_thread);
		duckdb_table_function_set_function(f, scan);
		duckdb_table_function_supports_projection_pushdown(f, true);
		state = duckdb_register_table_function(con, f);
		duckdb_destroy_table_function(&f);
	}
	duckdb_destroy_logical_type(&text);
	return state;
}
