#include "engine/executor/scan/function.h"

#include <errno.h>

#include "engine/common/segment/locator.h"
#include "engine/executor/scan/output.h"
#include "engine/executor/scan/pushdown.h"
#include "engine/executor/scan/top.h"
#include "engine/executor/types/named.h"

enum {
	LONG_SCAN_ROWS = 16 << 20,
	/* A chunk is returned unfilled after so many row groups or bytes, so that a LIMIT ends the scan early. */
	CHUNK_UNITS = 32,
	CHUNK_BYTES = 2 << 20,
	RETURNED_ROW_COST = 512,  /* in the unit of scan_predicate_cost() */
	DUCKDB_FILTER_FACTOR = 5, /* DuckDB assumes that a filter keeps a fifth */
};

struct global {
	struct scan_source *source;
	struct scan_ranking *ranking;
	atomic_size_t next;
};

struct local {
	struct scan_cursor *cursor;
	VEC(struct scan_output) outputs;
	size_t selected, done;
	uint16_t rows[SEGMENT_GROUP_ROWS + 8];
};

void scan_function_fail(duckdb_v2_error_info_handle *error, int code, const char *message)
{
	(void)duckdb_v2_error_info_set_code(*error, code == -ENOMEM
	                                                    ? DUCKDB_V2_ERROR_RESOURCE_OUT_OF_MEMORY
	                                                    : DUCKDB_V2_ERROR_IO_GENERAL);
	(void)duckdb_v2_error_info_set_text(*error, DUCK_V2_STR(message));
}

bool scan_function_add_column(duckdb_v2_table_function_bind_info_handle result,
                              duckdb_v2_context_handle context, const char *name,
                              const char *type_name, duckdb_v2_error_info_handle *error)
{
	_cleanup_(duckdb_v2_logical_type_destroy) duckdb_v2_logical_type_handle type = NULL;
	duckdb_v2_factory_handle factory = NULL;
	return !duckdb_v2_context_get_factory(context, &factory, error) &&
	       duck_type_named(factory, type_name, &type, error) &&
	       !duckdb_v2_table_function_bind_add_result_column(result, DUCK_V2_STR(name), type,
	                                                        error);
}

static bool add_column(duckdb_v2_table_function_bind_info_handle result,
                       duckdb_v2_context_handle context, const struct scan_column *c,
                       duckdb_v2_error_info_handle *error)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SEGMENT_PAGE_MAX);
	for (size_t i = 0; i < c->dictionary.n; i++) {
		(void)buf_adds(&text, i ? ", " : "ENUM(");
		buf_add_quoted(&text, c->dictionary.v[i].p, '\'');
	}
	(void)buf_adds(&text, c->dictionary.n ? ")" : c->type_name);
	return scan_function_add_column(result, context, c->name, buf_cstr(&text), error);
}

static void unbind(void *data)
{
	struct scan_source *s = data;
	s->readers--;
	scan_source_release(s);
}

char *scan_function_token(duckdb_v2_function_bind_info_handle info)
{
	duckdb_v2_value_handle argument = NULL;
	duckdb_v2_str text = { "", 0 };
	(void)duckdb_v2_function_bind_get_arg_value(info, 0, &argument, NULL);
	(void)duckdb_v2_value_get_varchar(argument, &text, NULL);
	char *token = xstrndup(text.len ? text.ptr : "", text.len);
	(void)duckdb_v2_value_destroy(&argument);
	return token;
}

static void on_bind(duckdb_v2_function_bind_info_handle info,
                    duckdb_v2_table_function_bind_info_handle result,
                    duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	autofree char *token = scan_function_token(info);
	struct scan_source *s = scan_source_find(token);
	if (!s) {
		scan_function_fail(error, -EIO, "no such input");
		return;
	}
	s->readers++;
	(void)duckdb_v2_function_bind_set_bind_data(
		info, &(duckdb_v2_opaque){ .ptr = s, .destroy = unbind }, NULL);
	for (size_t i = 0; i < s->columns.n; i++)
		if (!add_column(result, context, &s->columns.v[i], error))
			return;
	uint64_t rows =
		(s->estimate + 1) * (s->repeated && !s->residual ? DUCKDB_FILTER_FACTOR : 1);
	(void)duckdb_v2_table_function_bind_set_cardinality(result, rows, false, NULL);
	if (s->rows > SCAN_ORDERED_ROWS)
		(void)duckdb_v2_table_function_bind_set_order_preservation(
			result, DUCKDB_V2_ORDER_PRESERVATION_NO_ORDER, NULL);
}

static void on_filters(duckdb_v2_table_function_filter_pushdown_info_handle info,
                       duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *source = NULL;
	(void)context;
	if (!duckdb_v2_table_function_filter_pushdown_get_bind_data(info, &source, error))
		scan_pushdown(source, info);
}

static void global_free(void *data)
{
	struct global *g = data;
	scan_ranking_free(g->ranking);
	free(g);
}

/* The work of the remaining row groups, in returned rows. A row that a filter drops costs far less than one that DuckDB gets. */
static uint64_t work_of(const struct scan_cursor *c)
{
	const struct scan_source *s = c->source;
	uint64_t rows = 0, cost = s->columns.n;
	for (size_t i = 0; i < s->units.n; i++)
		rows += s->units.v[i].size;
	for (size_t i = 0; i < c->steps.n; i++)
		cost += c->steps.v[i].cost;
	return s->estimate + rows * cost / RETURNED_ROW_COST;
}

/* Each thread builds a hash table of its own, which is wasted on few rows or on a busy node. A long scan may outlast the other tasks. */
static size_t useful_threads(const struct scan_cursor *c)
{
	const struct scan_source *s = c->source;
	size_t all = 1 + s->units.n / 4, share = s->threads + s->rows / LONG_SCAN_ROWS;
	size_t busy = 1 + work_of(c) / SCAN_ROWS_PER_THREAD;
	all = busy < all ? busy : all;
	return s->threads && share < all ? share : all;
}

static void on_start(duckdb_v2_table_function_init_global_info_handle info,
                     duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *data = NULL;
	uint64_t rows = 0;
	(void)context;
	if (duckdb_v2_table_function_init_global_get_bind_data(info, &data, error))
		return;
	struct global *g = xcalloc(1, sizeof(*g));
	struct scan_source *s = g->source = data;
	g->ranking = s->top.rows ? scan_ranking_new(s) : NULL;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	/* Waking more threads costs a point lookup more than its scan. */
	for (size_t i = 0; rows < SCAN_ROWS_PER_THREAD && i < s->units.n; i++) {
		scan_cursor_move(c, &s->units.v[i]);
		rows += scan_cursor_prunes(c, s->judged) ? 0 : c->rows;
	}
	(void)duckdb_v2_table_function_init_global_set_max_threads(
		info, rows < SCAN_ROWS_PER_THREAD ? 1 : useful_threads(c), NULL);
	(void)duckdb_v2_table_function_init_global_set_global_state(
		info, &(duckdb_v2_opaque){ .ptr = g, .destroy = global_free }, NULL);
}

static void local_free(void *data)
{
	struct local *l = data;
	struct scan_source *s = l->cursor->source;
	for (size_t i = 0; i < l->outputs.n; i++)
		scan_shape_freep(&l->outputs.v[i].shape);
	vec_free(&l->outputs);
	scan_cursor_free(l->cursor);
	scan_source_release(s);
	free(l);
}

static void on_thread(duckdb_v2_table_function_init_local_info_handle info,
                      duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *data = NULL;
	idx_t n = 0, column = 0;
	(void)context;
	if (duckdb_v2_table_function_init_local_get_bind_data(info, &data, error))
		return;
	struct scan_source *s = scan_source_find(((struct scan_source *)data)->token);
	struct local *l = memset(xmalloc(sizeof(*l)), 0, offsetof(struct local, rows));
	l->cursor = scan_cursor_new(s);
	(void)duckdb_v2_table_function_init_local_get_column_count(info, &n, NULL);
	for (idx_t i = 0; i < n; i++) {
		(void)duckdb_v2_table_function_init_local_get_column_index(info, i, &column, NULL);
		vec_push(&l->outputs,
		         (struct scan_output){
				 .column = column < s->columns.n ? &s->columns.v[column] : NULL });
	}
	(void)duckdb_v2_table_function_init_local_set_local_state(
		info, &(duckdb_v2_opaque){ .ptr = l, .destroy = local_free }, NULL);
}

static bool next_unit(struct global *g, struct local *l)
{
	struct scan_cursor *c = l->cursor;
	size_t i = scan_cursor_take(c, &g->next);
	if (i >= g->source->units.n)
		return false;
	scan_source_advance(g->source);
	if (!g->ranking)
		scan_cursor_move(c, &g->source->units.v[i]);
	l->selected = g->ranking ? scan_ranking_filter(g->ranking, c, i) : scan_cursor_filter(c);
	l->done = 0;
	if (l->selected)
		(void)scan_kernels()->select(c->mask, segment_words(c->rows), l->rows);
	return true;
}

/* Returns about the bytes that the values take. */
static size_t materialize_column(struct local *l, struct scan_output *o, size_t n, duckdb_vector v,
                                 size_t at)
{
	struct scan_cursor *c = l->cursor;
	const size_t column = (size_t)(o->column - c->source->columns.v);
	autofree struct segment_page *few =
		n == l->selected ? scan_cursor_rows(c, column, l->rows, n) : NULL;
	const struct segment_page *p = few ? few : scan_cursor_page(c, column);
	uint16_t all[SEGMENT_FEW_ROWS];
	if (!p)
		return 0;
	for (uint16_t i = 0; few && i < SEGMENT_FEW_ROWS; i++)
		all[i] = i;
	o->mapped &= l->done > 0;
	const int rc = scan_output_rows(o, p, few ? all : l->rows + l->done, n, v, at);
	if (rc < 0)
		(void)err_set(&c->reader.err, rc, "segment %s: %s column '%s'", c->part->file->path,
		              rc == -ENOMEM ? "no memory for" : "could not decode",
		              o->column->name);
	return p->entries ? p->offsets[p->entries] * n / p->entries : 0;
}

/* Returns about the bytes that the rows take. */
static size_t materialize(struct local *l, size_t n, duckdb_data_chunk chunk, size_t at)
{
	size_t bytes = 0;
	for (size_t i = 0; i < l->outputs.n; i++)
		if (l->outputs.v[i].column)
			bytes += materialize_column(l, &l->outputs.v[i], n,
			                            duckdb_data_chunk_get_vector(chunk, i), at);
	l->done += n;
	return bytes;
}

static void on_chunk(duckdb_v2_table_function_exec_info_handle info,
                     duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *global = NULL, *local = NULL;
	duckdb_v2_data_chunk_handle chunk = NULL;
	(void)context;
	(void)duckdb_v2_table_function_exec_get_global_state(info, &global, NULL);
	(void)duckdb_v2_table_function_exec_get_local_state(info, &local, NULL);
	(void)duckdb_v2_table_function_exec_get_output_chunk(info, &chunk, NULL);
	struct local *l = local;
	struct scan_cursor *c = l->cursor;
	size_t filled = 0, units = 0, bytes = 0;
	while (filled < XCHG_BLOCK_ROWS && bytes < CHUNK_BYTES && !c->reader.err.code) {
		size_t left = l->selected - l->done,
		       n = left < XCHG_BLOCK_ROWS - filled ? left : XCHG_BLOCK_ROWS - filled;
		if (n)
			bytes += materialize(l, n, (duckdb_data_chunk)chunk, filled);
		else if ((filled && ++units > CHUNK_UNITS) || !next_unit(global, l))
			break;
		filled += n;
	}
	c->counters[SCAN_ROWS_RETURNED] += filled;
	scan_cursor_report(c);
	if (!filled)
		scan_reader_close(&c->reader);
	if (c->reader.err.code)
		scan_function_fail(error, c->reader.err.code, c->reader.err.msg);
	else
		duckdb_data_chunk_set_size((duckdb_data_chunk)chunk, filled);
}

bool scan_function_create(duckdb_v2_connection_handle con, const char *name,
                          duckdb_v2_table_function_handle *f)
{
	duckdb_v2_factory_handle factory = NULL;
	duckdb_v2_function_signature_handle signature = NULL;
	duckdb_v2_logical_type_handle text = NULL;
	const bool failed = duckdb_v2_connection_get_factory(con, &factory, NULL) ||
	                    duckdb_v2_table_function_create(factory, f, NULL) ||
	                    duckdb_v2_table_function_set_name(*f, DUCK_V2_STR(name), NULL) ||
	                    duckdb_v2_table_function_get_signature(*f, &signature, NULL) ||
	                    duckdb_v2_factory_create_type_from_text(factory, DUCK_V2_STR("VARCHAR"),
	                                                            &text, NULL) ||
	                    duckdb_v2_function_signature_add_parameter(
				    signature, DUCK_V2_STR("token"), text, NULL,
				    DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY, NULL);
	(void)duckdb_v2_logical_type_destroy(&text);
	return !failed;
}

int scan_register(duckdb_v2_connection_handle con, struct err *err)
{
	duckdb_v2_table_function_handle f = NULL;
	bool failed = !scan_function_create(con, SCAN_FUNCTION, &f) ||
	              duckdb_v2_table_function_set_projection_pushdown(f, true, NULL) ||
	              duckdb_v2_table_function_set_bind_callback(f, on_bind, NULL) ||
	              duckdb_v2_table_function_set_filter_pushdown_callback(f, on_filters, NULL) ||
	              duckdb_v2_table_function_set_init_global_callback(f, on_start, NULL) ||
	              duckdb_v2_table_function_set_init_local_callback(f, on_thread, NULL) ||
	              duckdb_v2_table_function_set_exec_callback(f, on_chunk, NULL) ||
	              duckdb_v2_connection_register_table_function(con, f, NULL);
	(void)duckdb_v2_table_function_destroy(&f);
	return failed ? err_set(err, -EIO, "cannot register " SCAN_FUNCTION) : 0;
}
