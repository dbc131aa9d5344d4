/* ORC files as a table function; each thread takes whole files. */
#include "engine/common/formats/orc.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "engine/executor/runtime/lake.h"
#include "engine/common/formats/field.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { ITEMS_MAX = 1 << 26 }; /* of a column's lists in one chunk */

struct file {
	struct str bytes;
	struct orc *orc;
	size_t number;
	uint64_t left; /* rows of its stripe */
};

struct bound {
	json_t *paths, *fields;
};

struct shared {
	atomic_size_t next;
	idx_t n, columns[];
};

static void file_close(struct file *f)
{
	orc_close(f->orc);
	if (f->bytes.p)
		(void)munmap((void *)(uintptr_t)f->bytes.p, f->bytes.len);
	*f = (struct file){ .orc = NULL };
}

static int file_open(const char *path, struct file *f, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	void *p = fd >= 0 && fstat(fd, &st) == 0
	                  ? mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0)
	                  : MAP_FAILED;
	if (p == MAP_FAILED)
		return err_errno(err, "cannot read it");
	f->bytes = (struct str){ p, (size_t)st.st_size };
	return orc_open(f->bytes, &f->orc, err);
}

int duck_orc_fields(const char *path, json_t **ret, struct err *err)
{
	__attribute__((cleanup(file_close))) struct file f = { .orc = NULL };
	if (file_open(path, &f, err) < 0)
		return err_set(err, -EINVAL, "%s: %s", path, err->msg);
	*ret = json_incref(orc_fields(f.orc));
	return 0;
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

static void bound_free(void *p)
{
	struct bound *b = p;
	json_decref(b->paths);
	json_decref(b->fields);
	free(b);
}

static void bind(duckdb_bind_info info)
{
	__attribute__((cleanup(file_close))) struct file first = { .orc = NULL };
	struct bound *b = xcalloc(1, sizeof(*b));
	struct err err = ERR_INIT;
	duckdb_value list = duckdb_bind_get_parameter(info, 0);
	duckdb_bind_set_bind_data(info, b, bound_free);
	b->paths = json_array();
	for (idx_t i = 0; i < duckdb_get_list_size(list); i++) {
		duckdb_value item = duckdb_get_list_child(list, i);
		char *path = duckdb_get_varchar(item);
		json_array_append_new(b->paths, json_string_nocheck(path));
		duckdb_free(path);
		duckdb_destroy_value(&item);
	}
	duckdb_destroy_value(&list);
	if (file_open(data_text(b->paths, "0"), &first, &err) < 0) {
		duckdb_bind_set_error(info, err.msg);
		return;
	}
	b->fields = json_incref(orc_fields(first.orc));
	DATA_EACH(field, b->fields)
		add_column(info, data_text(field, "name"), type_of(field));
	if (!field_by_name(b->fields, "file_index"))
		add_column(info, "file_index", duckdb_create_logical_type(DUCKDB_TYPE_BIGINT));
	duckdb_bind_set_cardinality(info, orc_rows(first.orc) * json_array_size(b->paths), false);
}

static void init(duckdb_init_info info)
{
	const struct bound *b = duckdb_init_get_bind_data(info);
	idx_t n = duckdb_init_get_column_count(info);
	struct shared *s = xcalloc(1, sizeof(*s) + n * sizeof(idx_t));
	for (; s->n < n; s->n++)
		s->columns[s->n] = duckdb_init_get_column_index(info, s->n);
	duckdb_init_set_init_data(info, s, free);
	duckdb_init_set_max_threads(info, json_array_size(b->paths));
}

static void file_free(void *f)
{
	file_close(f);
	free(f);
}

static void init_thread(duckdb_init_info info)
{
	duckdb_init_set_init_data(info, xcalloc(1, sizeof(struct file)), file_free);
}

/* == rows ==================================================================================================== */
static void set_null(const struct orc_column *c, duckdb_vector v, idx_t at)
{
	duckdb_vector_ensure_validity_writable(v);
	duckdb_validity_set_row_invalid(duckdb_vector_get_validity(v), at);
	for (size_t i = 0; c->kind == ORC_STRUCT && i < c->n_kids; i++)
		set_null(c->kids[i], duckdb_struct_vector_get_child(v, i), at);
}

static size_t width_of(const struct orc_column *c)
{
	static const uint8_t widths[ORC_KINDS] = {
		1, 1, 2, 4, 8, 4, 8, [ORC_TIMESTAMP] = 8, [ORC_DATE] = 4, [ORC_INSTANT] = 8
	};
	return c->kind != ORC_DECIMAL ? widths[c->kind]
	       : c->precision <= 4    ? 2
	       : c->precision <= 9    ? 4
	       : c->precision <= 18   ? 8
	                              : 16;
}

static int fill(struct orc *o, const struct orc_column *c, duckdb_vector v, idx_t at, idx_t n,
                struct err *err);

static int fill_kids(struct orc *o, const struct orc_column *c, duckdb_vector v, idx_t at, idx_t n,
                     struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < c->n_kids; i++)
		rc = fill(o, c->kids[i],
		          c->kind == ORC_LIST ? v : duckdb_struct_vector_get_child(v, i), at, n,
		          err);
	return rc;
}

static int fill(struct orc *o, const struct orc_column *c, duckdb_vector v, idx_t at, idx_t n,
                struct err *err)
{
	bool list = c->kind == ORC_LIST || c->kind == ORC_MAP;
	void *data = c->kind == ORC_STRUCT ? NULL : duckdb_vector_get_data(v);
	idx_t first = list ? duckdb_list_vector_get_size(v) : 0, items = first;
	size_t width = width_of(c);
	struct orc_value x;
	int rc = 0;
	for (; n && rc == 0 && (rc = orc_next(o, c, &x, err)) == 0; at++, n--) {
		if (list)
			((duckdb_list_entry *)data)[at] =
				(duckdb_list_entry){ items, (idx_t)x.number };
		if (x.null)
			set_null(c, v, at);
		else if (list)
			items += (idx_t)x.number;
		else if (c->kind == ORC_STRUCT)
			rc = fill_kids(o, c, v, at, 1, err);
		else if (width)
			memcpy((char *)data + at * width,
			       x.bytes.p ? (const void *)x.bytes.p : &x.number, width);
		else
			duckdb_vector_assign_string_element_len(v, at, x.bytes.p, x.bytes.len);
	}
	if (rc < 0 || !list)
		return rc;
	if (items > ITEMS_MAX || duckdb_list_vector_reserve(v, items) == DuckDBError)
		return err_set(err, -E2BIG, "its arrays are too long");
	(void)duckdb_list_vector_set_size(v, items);
	return fill_kids(o, c, duckdb_list_vector_get_child(v), first, items - first, err);
}

/* Until it has rows, or there are no more files. */
static int advance(const struct bound *b, struct shared *s, struct file *f, struct err *err)
{
	int rc = 0;
	while (rc == 0 && !f->left) {
		rc = f->orc ? orc_next_stripe(f->orc, &f->left, err) : ORC_END;
		if (rc != ORC_END)
			continue;
		file_close(f);
		f->number = s->next++;
		if (f->number < json_array_size(b->paths))
			rc = file_open(data_str(json_array_get(b->paths, f->number)).p, f, err);
		if (rc == 0 && !json_equal(b->fields, orc_fields(f->orc)))
			rc = err_set(err, -EINVAL, "it has other columns");
	}
	return rc;
}

static void scan(duckdb_function_info info, duckdb_data_chunk out)
{
	const struct bound *b = duckdb_function_get_bind_data(info);
	struct shared *s = duckdb_function_get_init_data(info);
	struct file *f = duckdb_function_get_local_init_data(info);
	struct err err = ERR_INIT;
	int rc = advance(b, s, f, &err);
	idx_t n = f->left < duckdb_vector_size() ? f->left : duckdb_vector_size();
	for (idx_t i = 0; rc == 0 && i < s->n; i++) {
		duckdb_vector v = duckdb_data_chunk_get_vector(out, i);
		const struct orc_column *root = orc_root(f->orc);
		if (s->columns[i] < root->n_kids)
			rc = fill(f->orc, root->kids[s->columns[i]], v, 0, n, &err);
		for (idx_t k = 0; s->columns[i] == root->n_kids && k < n; k++)
			((int64_t *)duckdb_vector_get_data(v))[k] = (int64_t)f->number;
	}
	f->left -= n;
	duckdb_data_chunk_set_size(out, rc == 0 ? n : 0);
	if (rc < 0 && err_wrap(&err, "%s", data_str(json_array_get(b->paths, f->number)).p))
		duckdb_function_set_error(info, err.msg);
}

duckdb_state duck_orc_register(duckdb_connection con)
{
	duckdb_table_function f = duckdb_create_table_function();
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR),
			    list = duckdb_create_list_type(text);
	duckdb_table_function_set_name(f, "roost_orc");
	duckdb_table_function_add_parameter(f, list);
	duckdb_table_function_set_bind(f, bind);
	duckdb_table_function_set_init(f, init);
	duckdb_table_function_set_local_init(f, init_thread);
	duckdb_table_function_set_function(f, scan);
	duckdb_table_function_supports_projection_pushdown(f, true);
	duckdb_state state = duckdb_register_table_function(con, f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_logical_type(&list);
	duckdb_destroy_table_function(&f);
	return state;
}
