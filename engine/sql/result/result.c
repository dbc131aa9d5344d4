#include "engine/sql/result/result.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/common/types/mismatch.h"
#include "engine/common/exchange/block.h"
#include "engine/common/exchange/format.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "engine/common/exchange/wide_type.h"
#include "engine/common/types/narrowed.h"
#include "engine/sql/result/compact.h"
#include "lib/base/log.h"
#include "lib/base/mem.h"

enum { ROW_BYTES_MAX = 256 * 1024 * 1024 };

enum sql_type sql_result_type(enum xchg_type type)
{
	static const enum sql_type types[] = {
		[XCHG_BOOLEAN] = SQL_TYPE_BOOL,       [XCHG_TINYINT] = SQL_TYPE_TINYINT,
		[XCHG_SMALLINT] = SQL_TYPE_SMALLINT,  [XCHG_INTEGER] = SQL_TYPE_INT,
		[XCHG_BIGINT] = SQL_TYPE_BIGINT,      [XCHG_HUGEINT] = SQL_TYPE_DECIMAL,
		[XCHG_FLOAT] = SQL_TYPE_FLOAT,        [XCHG_DOUBLE] = SQL_TYPE_DOUBLE,
		[XCHG_DECIMAL] = SQL_TYPE_DECIMAL,    [XCHG_DATE] = SQL_TYPE_DATE,
		[XCHG_TIMESTAMP] = SQL_TYPE_DATETIME, [XCHG_VARCHAR] = SQL_TYPE_VARCHAR,
		[XCHG_BLOB] = SQL_TYPE_VARBINARY,     [XCHG_UTINYINT] = SQL_TYPE_SMALLINT,
		[XCHG_USMALLINT] = SQL_TYPE_INT,      [XCHG_UINTEGER] = SQL_TYPE_BIGINT,
		[XCHG_UBIGINT] = SQL_TYPE_DECIMAL,    [XCHG_NULL] = SQL_TYPE_NULL,
		[XCHG_NESTED] = SQL_TYPE_VARCHAR,
	};
	return type < ARRAY_LEN(types) ? types[type] : SQL_TYPE_VARCHAR;
}

struct types_type *sql_result_types(const struct types_type *types, size_t n)
{
	struct types_type *copy = xcalloc(n + 1, sizeof(*copy));
	for (size_t i = 0; types && i < n; i++)
		copy[i] = types[i].nested ? types_of(TYPES_UNKNOWN) : types[i];
	return copy;
}

/* A sum of integers, or a value that DuckDB has merged with one. */
static bool is_sum(const struct xchg_column *c, struct types_type type)
{
	return c->type == XCHG_HUGEINT && type.kind != TYPES_LARGEINT;
}

/* Whether all values of a 128-bit column of this block are those of 64 bits. */
static bool block_is_narrow(const struct xchg_vector *v, uint32_t rows)
{
	for (uint32_t i = 0; i < rows; i++) {
		if (v->validity && !(v->validity[i / 8] >> i % 8 & 1))
			continue;
		int64_t low = (int64_t)xchg_get_le(v->data + (size_t)16 * i, 8);
		int64_t high = (int64_t)xchg_get_le(v->data + (size_t)16 * i + 8, 8);
		if (high != (low < 0 ? -1 : 0))
			return false;
	}
	return true;
}

static bool may_compact(const struct xchg_column *c, struct types_type type,
                        const struct sql_sink *sink)
{
	return sink->compacts && types_is_widened(type) && xchg_is_decimal256(c);
}

/* What the values of a column decide about its type. */
struct survey {
	bool narrow; /* a sum that fits a BIGINT */
	bool may_compact;
	struct sql_extent extent;
};

/* Reads all rows first, but only when there is a candidate. */
static int survey_rows(struct xchg_reader *rows, const struct types_type *types,
                       const struct sql_sink *sink, struct survey *found, struct err *err)
{
	size_t n, left = 0;
	const struct xchg_column *columns = xchg_reader_columns(rows, &n);
	for (size_t i = 0; i < n; i++) {
		found[i].narrow = is_sum(&columns[i], types[i]);
		found[i].may_compact = may_compact(&columns[i], types[i], sink);
		left += found[i].narrow || found[i].may_compact;
	}
	if (left == 0)
		return 0;
	for (;;) {
		struct xchg_block b;
		int rc = xchg_reader_next(rows, &b, err);
		if (rc == XCHG_END)
			return xchg_reader_seek(rows, 0, 1, err);
		if (rc < 0)
			return rc;
		for (size_t i = 0; i < n; i++) {
			found[i].narrow = found[i].narrow && block_is_narrow(&b.columns[i], b.rows);
			if (found[i].may_compact)
				sql_extent_add(&found[i].extent, &b.columns[i], b.rows);
		}
	}
}

/* DuckDB may compute an integer in more bits, and gives 0.5 a digit before the point. */
static bool agrees(const struct xchg_column *c, struct types_type type)
{
	static const enum xchg_type same[TYPES_N] = {
		[TYPES_BOOLEAN] = XCHG_BOOLEAN,    [TYPES_FLOAT] = XCHG_FLOAT,
		[TYPES_DOUBLE] = XCHG_DOUBLE,      [TYPES_DATE] = XCHG_DATE,
		[TYPES_DATETIME] = XCHG_TIMESTAMP, [TYPES_VARCHAR] = XCHG_VARCHAR,
		[TYPES_VARBINARY] = XCHG_BLOB,     [TYPES_INTERVAL] = XCHG_VARCHAR,
	};
	if (type.kind <= TYPES_NULL || c->type == XCHG_NULL)
		return true;
	if (types_is_decimal(type))
		return (c->type == XCHG_DECIMAL || xchg_is_decimal256(c)) &&
		       (int)c->scale == type.scale &&
		       ((int)c->precision == type.precision ||
		        (type.precision == type.scale && (int)c->precision == type.scale + 1));
	if (types_is_integer(type))
		return (c->type >= XCHG_TINYINT && c->type <= XCHG_HUGEINT) ||
		       (c->type >= XCHG_UTINYINT && c->type <= XCHG_UBIGINT) ||
		       (type.origin.as_double && c->type == XCHG_DOUBLE);
	return c->type == same[types_stored(type).kind];
}

/* The rows are sent as they are: their values may well be right. */
static void check_type(const char *name, const struct xchg_column *c, struct types_type type)
{
	enum { TYPE_TEXT = 256 };
	char bound[TYPE_TEXT];
	_cleanup_buf_ struct buf computed = BUF_INIT(TYPE_TEXT);
	if (agrees(c, type))
		return;
	types_show(type, bound, sizeof(bound));
	(void)xchg_type_name(c, &computed);
	types_log_mismatch(name, bound, buf_cstr(&computed));
}

/* Larger sums of integers are DECIMAL, as MySQL's SUM() is: drivers make numbers of them. */
static struct sql_column column_of(const char *name, const struct xchg_column *c,
                                   struct types_type type, struct survey found)
{
	struct sql_column column = { .name = name,
		                     .type = sql_result_type(c->type),
		                     .precision = c->precision,
		                     .scale = c->scale };
	check_type(name, c, type);
	if (found.narrow)
		return (struct sql_column){ .name = name, .type = SQL_TYPE_BIGINT };
	if (type.kind == TYPES_TIME_STRING && c->type == XCHG_VARCHAR)
		return (struct sql_column){ .name = name, .type = SQL_TYPE_TIME };
	if (type.kind == TYPES_DECIMAL && c->type == XCHG_DECIMAL && agrees(c, type)) {
		column.precision = (unsigned)type.precision;
		column.declared = type.origin.declared;
	} else if (xchg_is_decimal256(c)) {
		column.type = SQL_TYPE_DECIMAL;
		column.compact_scale =
			found.may_compact ? sql_compact_scale(type, found.extent) : 0;
	} else if (c->type == XCHG_HUGEINT || c->type == XCHG_UBIGINT) {
		column.precision = TYPES_DECIMAL_MAX;
		column.scale = 0;
	} else {
		column.nested = c->type == XCHG_NESTED;
	}
	return column;
}

struct sql_column *sql_result_columns(const struct xchg_reader *rows, const char *const *names,
                                      const struct types_type *types, size_t n,
                                      const struct sql_sink *sink)
{
	size_t have = 0;
	const struct xchg_column *columns = xchg_reader_columns(rows, &have);
	autofree struct sql_column *shown = xcalloc(n + 1, sizeof(*shown));
	for (size_t i = 0; i < n; i++) {
		if (have != n || is_sum(&columns[i], types[i]) ||
		    may_compact(&columns[i], types[i], sink))
			return NULL;
		shown[i] = column_of(names[i], &columns[i], types[i], (struct survey){ 0 });
	}
	return TAKE_PTR(shown);
}

/* One row: every cell's text in one buffer, then the views into it, since it may move while it grows. */
static int send_row(const struct xchg_column *columns, size_t n, const struct xchg_block *b,
                    uint32_t row, struct buf *text, struct sql_cell *cells, struct sql_sink *sink,
                    struct err *err)
{
	buf_reset(text);
	for (size_t i = 0; i < n; i++) {
		size_t from = text->len;
		bool valid = xchg_cell_text(&columns[i], &b->columns[i], row, text);
		cells[i] = (struct sql_cell){ valid ? "" : NULL, text->len - from };
	}
	if (text->overflow)
		return err_set(err, SQL_ERR(1105),
		               "A result row exceeds the limit of %d bytes; select fewer or "
		               "shorter columns",
		               ROW_BYTES_MAX);
	size_t at = 0;
	for (size_t i = 0; i < n; i++) {
		if (cells[i].p && text->p)
			cells[i].p = text->p + at;
		at += cells[i].len;
	}
	return sink->row(sink, cells, n, err);
}

int sql_result_send(struct xchg_reader *rows, const char *const *names,
                    const struct types_type *types, size_t n, struct sql_sink *sink,
                    struct err *err)
{
	size_t have;
	const struct xchg_column *columns = xchg_reader_columns(rows, &have);
	if (have != n)
		return err_set(err, SQL_ERR(1105), "a result of %zu columns, not %zu", have, n);
	autofree struct sql_column *shown = xcalloc(n + 1, sizeof(*shown));
	autofree struct sql_cell *cells = xcalloc(n + 1, sizeof(*cells));
	autofree struct survey *found = xcalloc(n + 1, sizeof(*found));
	int rc = survey_rows(rows, types, sink, found, err);
	struct xchg_block b = { 0 };
	if (rc == 0)
		rc = xchg_reader_next(rows, &b, err);
	if (rc < 0)
		return rc == SQL_ERR(1317) ? rc : err_cause(err, RPC_CAUSE_RESULT_LOST, rc);
	for (size_t i = 0; i < n; i++)
		shown[i] = column_of(names[i], &columns[i], types[i], found[i]);
	rc = sink->columns(sink, shown, n, err);
	if (rc == 0 && sink->blocks) {
		rc = sink->blocks(sink, &b, rows, err);
		return rc < 0 ? rc : sink->done(sink, err);
	}
	_cleanup_buf_ struct buf text = BUF_INIT(ROW_BYTES_MAX);
	while (rc == 0) {
		if (b.rows && sink->cancelled && sink->cancelled(sink))
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		for (uint32_t i = 0; rc == 0 && i < b.rows; i++)
			rc = send_row(columns, n, &b, i, &text, cells, sink, err);
		if (rc == 0 && (rc = xchg_reader_next(rows, &b, err)) == XCHG_END)
			return sink->done(sink, err);
	}
	return rc;
}

int sql_result_send_lines(const json_t *lines, const char *const *names, size_t n,
                          struct sql_sink *sink, struct err *err)
{
	autofree struct sql_column *shown = xcalloc(n + 1, sizeof(*shown));
	autofree struct sql_cell *cells = xcalloc(n + 1, sizeof(*cells));
	for (size_t i = 0; i < n; i++)
		shown[i] = (struct sql_column){ .name = names[i], .type = SQL_TYPE_VARCHAR };
	int rc = sink->columns(sink, shown, n, err);
	size_t k;
	json_t *line;
	json_array_foreach(lines, k, line)
	{
		for (size_t i = 0; i < n; i++) {
			const json_t *cell = json_array_get(line, i);
			cells[i] = (struct sql_cell){ json_string_value(cell),
				                      json_string_length(cell) };
		}
		if (rc == 0)
			rc = sink->row(sink, cells, n, err);
	}
	return rc < 0 ? rc : sink->done(sink, err);
}
