#include "engine/sql/query/literal_rows.h"

#include <limits.h>
#include <strings.h>

#include "engine/sql/result/held.h"
#include "engine/common/exec/form.h"
#include "engine/common/rpc.h"
#include "engine/common/types/defaults.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/zone.h"
#include "engine/sql/query/literal_value.h"
#include "lib/base/clock.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

#define INPUT_NAME "__rows"
#define OMITTED SIZE_MAX

/* The rows must fit in a task's message as base64. Omitted columns can make them much larger than their text. */
enum { BYTES_MAX = RPC_BODY_MAX / 2, MS_PER_SECOND = 1000 };

struct column {
	const json_t *described;
	struct sql_literal_target target;
	size_t from; /* The position of its value in a row, or OMITTED. */
	bool is_generated, is_nullable;
	bool has_default;
	struct qp_cell fallback;
	struct buf data;
	uint32_t *offsets; /* Only strings have them. */
	uint8_t *validity;
};

struct conversion {
	const struct sql_literal_insert *in;
	struct column *columns;
	size_t n, rows;
	size_t room;             /* The number of bytes that further columns may take. */
	struct column *numbered; /* The column that needs AUTO_INCREMENT values, or NULL. */
	struct buf unescaped;
	char now[CLOCK_RFC3339_MAX];
};

static void conversion_release(struct conversion *c)
{
	for (size_t i = 0; i < c->n; i++) {
		buf_free(&c->columns[i].data);
		free(c->columns[i].offsets);
		free(c->columns[i].validity);
	}
	free(c->columns);
	buf_free(&c->unescaped);
}

/* == columns ================================================================================================= */
static size_t position_of(const struct sql_literal_insert *in, size_t at, const char *name)
{
	if (!in->asked->n)
		return at < in->rows->width ? at : OMITTED;
	for (size_t i = 0; i < in->asked->n; i++)
		if (strcasecmp(in->asked->columns[i], name) == 0)
			return i;
	return OMITTED;
}

/* Sets c->now to the value of now(), in the session's time zone. */
static bool read_clock(struct conversion *c)
{
	const struct sql_query_context *cx = c->in->cx;
	int offset = 0;
	if (!cx->now_ms ||
	    sql_zone_offset_at(*cx->zone ? cx->zone : "UTC", cx->now_ms / MS_PER_SECOND, &offset,
	                       &(struct err)ERR_INIT) < 0)
		return false;
	clock_sql(cx->now_ms + (int64_t)offset * MS_PER_SECOND, c->now);
	return true;
}

static void find_default(struct conversion *c, struct column *column)
{
	const char *text = data_get_str(column->described, "default");
	column->has_default = !types_default_is_uuid(text);
	if (json_object_get(column->described, "default_in_utc")) {
		column->has_default = column->target.column.type == XCHG_TIMESTAMP && read_clock(c);
		text = c->now;
	}
	column->fallback = (struct qp_cell){ text ? QP_CELL_STRING : QP_CELL_NULL, str_of(text) };
}

/* Returns false unless each value of a row has its own column, and that column is not generated. */
static bool match_columns(struct conversion *c)
{
	const struct sql_literal_insert *in = c->in;
	size_t matched = 0;
	DATA_EACH(described, json_object_get(in->output, "columns")) {
		struct column *column = &c->columns[c->n++];
		column->described = described;
		column->from = position_of(in, described_at, data_text(described, "name"));
		column->is_generated = json_object_get(described, "generated") != NULL;
		column->is_nullable = data_get_bool(described, "nullable", true);
		sql_literal_target_init(&column->target, data_text(described, "type"),
		                        data_get_str(described, "declared"));
		column->target.column.name = (char *)data_text(described, "name");
		find_default(c, column);
		const bool given = column->from != OMITTED;
		if (given ? column->is_generated : !in->asked->n && !column->is_generated)
			return false;
		matched += given;
	}
	return matched == in->rows->width && (!in->asked->n || matched == in->asked->n);
}

/* == values ================================================================================================== */
static struct qp_cell cell_at(const struct conversion *c, const struct column *column, size_t row)
{
	const struct qp_literal_rows *rows = c->in->rows;
	return column->from == OMITTED ? (struct qp_cell){ .kind = QP_CELL_DEFAULT }
	                               : rows->cells.v[row * rows->width + column->from];
}

/* The result is valid until the next call. */
static struct str unquote(struct conversion *c, struct str quoted)
{
	const struct str inside = { quoted.p + 1, quoted.len - 2 };
	if (!memchr(inside.p, '\\', inside.len) && !memchr(inside.p, *quoted.p, inside.len))
		return inside;
	buf_reset(&c->unescaped);
	(void)sql_token_bytes(&(struct sql_token){ .kind = SQL_TOK_STRING, .text = quoted },
	                      &c->unescaped);
	return buf_str(&c->unescaped);
}

static void set_valid(struct column *column, size_t row)
{
	column->validity[row / CHAR_BIT] |= (uint8_t)(1U << row % CHAR_BIT);
}

static bool is_valid(const struct column *column, size_t row)
{
	return column->validity[row / CHAR_BIT] >> row % CHAR_BIT & 1;
}

static bool add_value(struct conversion *c, struct column *column, size_t row)
{
	static const char zeros[sizeof(__int128)];
	struct qp_cell cell = cell_at(c, column, row);
	const bool is_default = cell.kind == QP_CELL_DEFAULT;
	if (is_default && !column->has_default)
		return false;
	if (is_default)
		cell = column->fallback;
	else if (cell.kind >= QP_CELL_STRING)
		cell.text = unquote(c, cell.text);
	if (cell.kind == QP_CELL_NULL)
		return (column->is_nullable || column->is_generated) &&
		       buf_add(&column->data, zeros, column->target.width) == 0;
	const size_t rounded = column->target.rounded;
	set_valid(column, row);
	/* Whether a rounded default is counted depends on how it is given, which the binder decides. */
	return sql_literal_put(&column->target, cell, &column->data) &&
	       (!is_default || column->target.rounded == rounded);
}

/* Returns true if no row gives the AUTO_INCREMENT column a value. If only some rows do, the statement is not converted. */
static bool needs_ids(const struct conversion *c, const struct column *column)
{
	bool is_blank = json_object_get(column->described, "numbered") != NULL;
	for (size_t row = 0; is_blank && row < c->rows; row++)
		is_blank = cell_at(c, column, row).kind <= QP_CELL_DEFAULT;
	return is_blank;
}

static bool convert_column(struct conversion *c, struct column *column)
{
	const size_t overhead = c->rows * (sizeof(*column->offsets) + sizeof(*column->validity));
	if (c->room <= overhead)
		return false;
	c->room -= overhead;
	column->data = (struct buf)BUF_INIT(c->room);
	column->validity = xcalloc(c->rows / CHAR_BIT + 1, 1);
	if (needs_ids(c, column)) {
		c->numbered = column;
		return true;
	}
	if (json_object_get(column->described, "numbered"))
		column->is_nullable = column->has_default = false;
	if (column->target.column.type == XCHG_VARCHAR)
		column->offsets = xcalloc(c->rows + 1, sizeof(*column->offsets));
	for (size_t row = 0; row < c->rows; row++) {
		if (!add_value(c, column, row))
			return false;
		if (column->offsets)
			column->offsets[row + 1] = (uint32_t)column->data.len;
	}
	c->room -= column->data.len;
	return true;
}

static int number_rows(struct conversion *c, struct err *err)
{
	struct column *column = c->numbered;
	int64_t id = 0;
	INVARIANT(c->in->reserve && column->target.width == sizeof(id), err);
	if (c->in->reserve(c->in->arg, (int64_t)c->rows, &id, err) < 0)
		return err->code;
	column->data = (struct buf)BUF_INIT(BYTES_MAX);
	for (size_t row = 0; row < c->rows; row++, id++) {
		set_valid(column, row);
		(void)buf_add(&column->data, &id, sizeof(id));
	}
	return 0;
}

/* == keys ==================================================================================================== */
static struct str value_at(const struct column *column, size_t row)
{
	const char *data = buf_cstr(&column->data);
	const uint32_t *offsets = column->offsets;
	return offsets ? (struct str){ data + offsets[row], offsets[row + 1] - offsets[row] }
	               : (struct str){ data + row * column->target.width, column->target.width };
}

static int compare_hashes(const void *left, const void *right)
{
	const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
	return (a > b) - (a < b);
}

/* A collision of hashes only makes the writer search for repeated keys. */
static bool has_unique_keys(const struct conversion *c, const json_t *merge)
{
	autofree uint64_t *hashes = xcalloc(c->rows, sizeof(*hashes));
	for (const struct column *column = c->columns; column < c->columns + c->n; column++) {
		/* The union of sketches changes even a single NULL. */
		if (column->target.column.type == XCHG_NULL && json_object_get(merge, "how"))
			return false;
		if (!data_has(json_object_get(merge, "keys"), column->target.column.name))
			continue;
		if (column->is_generated)
			return false;
		for (size_t row = 0; row < c->rows; row++) {
			const struct str value = value_at(column, row);
			hashes[row] =
				str_hash(value, hashes[row] + value.len + is_valid(column, row));
		}
	}
	qsort(hashes, c->rows, sizeof(*hashes), compare_hashes);
	for (size_t row = 1; row < c->rows; row++)
		if (hashes[row] == hashes[row - 1])
			return false;
	return true;
}

/* == the input =============================================================================================== */
static json_t *losses_of(const struct conversion *c)
{
	json_t *losses = json_object();
	for (const struct column *column = c->columns; column < c->columns + c->n; column++) {
		if (!column->target.rounded)
			continue;
		autofree char *label = xasprintf(PLAN_ROUNDED_LABEL, column->target.column.name);
		json_object_set_new(losses, label,
		                    json_integer((json_int_t)column->target.rounded));
	}
	return losses;
}

static int encode(const struct conversion *c, json_t **ret, struct err *err)
{
	autofree struct xchg_column *types = xcalloc(c->n, sizeof(*types));
	autofree struct xchg_vector *vectors = xcalloc(c->n, sizeof(*vectors));
	_cleanup_json_ json_t *columns = json_array();
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	autofree char *data = NULL;
	for (size_t i = 0; i < c->n; i++) {
		const struct column *column = &c->columns[i];
		types[i] = column->target.column;
		vectors[i] = (struct xchg_vector){ column->validity,
			                           (const uint8_t *)buf_cstr(&column->data),
			                           column->offsets };
		json_array_append_new(columns,
		                      json_pack("{s:s, s:s}", "name", types[i].name, "type",
		                                data_text(column->described, "type")));
	}
	if (sql_held_begin(types, c->n, RPC_BODY_MAX, &w, err) < 0 ||
	    xchg_writer_block(w, 0, &(struct xchg_block){ (uint32_t)c->rows, vectors }, err) < 0 ||
	    sql_held_base64(w, &data, err) < 0)
		return err->code;
	*ret = json_pack("{s:s, s:s, s:O, s:I, s:[{s:o}], s:o}", "name", INPUT_NAME, "kind",
	                 "exchange", "columns", columns, "rows", (json_int_t)c->rows, "parts",
	                 "data", json_string_nocheck(data), "losses", losses_of(c));
	return 0;
}

int sql_literal_rows_convert(const struct sql_literal_insert *in, json_t **ret, struct err *err)
{
	const size_t n = json_array_size(json_object_get(in->output, "columns"));
	_cleanup_(conversion_release) struct conversion c = {
		.in = in,
		.columns = xcalloc(n + 1, sizeof(*c.columns)),
		.rows = in->rows->rows,
		.room = BYTES_MAX,
		.unescaped = BUF_INIT(SQL_TEXT_MAX),
	};
	bool converts = c.rows && n <= XCHG_COLUMNS_MAX && match_columns(&c);
	for (size_t i = 0; converts && i < n; i++)
		converts = convert_column(&c, &c.columns[i]);
	*ret = NULL;
	if (!converts)
		return 0;
	if (c.numbered && number_rows(&c, err) < 0)
		return err->code;
	json_t *merge = json_object_get(in->output, "merge");
	if (merge)
		json_object_set_new(merge, "unique", json_boolean(has_unique_keys(&c, merge)));
	return encode(&c, ret, err);
}

void sql_literal_rows_attach(json_t *input, bool is_profiled, struct coord_stage *stage)
{
	const json_t *merge = json_object_get(stage->output, "merge");
	const bool streams = !merge || data_get_bool(merge, "unique", false);
	free(stage->sql);
	json_decref(stage->form);
	stage->sql = xstrdup("SELECT * FROM " INPUT_NAME);
	stage->form = json_pack("{s:s, s:b, s:b, s:b}", "order", "none", "plain", 1, "star", 1,
	                        "listed", streams && !is_profiled);
	exec_form_note_size(stage->form, json_array_size(json_object_get(input, "columns")), 0);
	json_array_append(stage->tasks->inputs, input);
}
