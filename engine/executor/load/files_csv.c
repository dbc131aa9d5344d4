#include "engine/executor/load/files_csv.h"

#include "engine/common/exchange/text.h"
#include "engine/common/segment/value.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/functions/values.h"
#include "engine/executor/types/keys.h"
#include "lib/data/json.h"

#define FUNCTION "roost_csv_row"
#define NULL_TEXT "\\N"

enum { SHORT_BYTES = 12 };

struct dialect {
	json_t *options; /* The options own the strings below, and list the column names. */
	struct str separator, delimiter, quote, escape;
	struct str marks[3];         /* The escape precedes these in a value. Some may be empty. */
	bool special[UINT8_MAX + 1]; /* A value without these bytes is written as it is. */
	bool is_in_numbers;          /* A number or a time may have such a byte. */
};

struct column {
	struct xchg_column type;
	struct duck_vector values;
	size_t width;
};

struct lines {
	const struct dialect *dialect;
	const struct column *columns;
	size_t n_columns;
	struct buf text;
	char *refusal;
};

static struct str option(const json_t *options, const char *name, const char *absent)
{
	const char *given = data_get_str(options, name);
	return str_of(given ? given : absent);
}

static struct dialect *dialect_new(const char *text)
{
	json_t *o = text ? json_loads(text, 0, NULL) : NULL;
	struct dialect *d = xmalloc(sizeof(*d));
	*d = (struct dialect){ .options = o,
		               .separator = option(o, "column_separator", "\t"),
		               .delimiter = option(o, "row_delimiter", "\n"),
		               .quote = option(o, "enclose", ""),
		               .escape = option(o, "escape", data_text(o, "enclose")) };
	d->marks[0] = d->escape;
	d->marks[1] = d->quote.len ? d->quote : d->separator;
	d->marks[2] = d->quote.len ? d->quote : d->delimiter;
	for (size_t i = 0; i < ARRAY_LEN(d->marks); i++) {
		if (!d->marks[i].len)
			continue;
		d->special[(uint8_t)*d->marks[i].p] = true;
		d->is_in_numbers |= strchr("0123456789-.: infty", *d->marks[i].p) != NULL;
	}
	d->special['\\'] = true;
	return d;
}

static void dialect_free(void *arg)
{
	struct dialect *d = arg;
	json_decref(d->options);
	free(d);
}

static void *dialect_copy(void *arg)
{
	const struct dialect *d = arg;
	autofree char *text = data_json_text(d->options);
	return dialect_new(text);
}

static void bind_dialect(duckdb_bind_info info)
{
	char *text = duck_first_argument(info);
	duckdb_scalar_function_set_bind_data(info, dialect_new(text), dialect_free);
	duckdb_scalar_function_set_bind_data_copy(info, dialect_copy);
	duckdb_free(text);
}

static void refuse(struct lines *l, size_t column, const char *why)
{
	const json_t *names = json_object_get(l->dialect->options, "names");
	if (!l->refusal)
		l->refusal = xasprintf("A value of column %s %s",
		                       data_str(json_array_get(names, column)).p, why);
}

/* Returns the length of the mark with which the text begins, or 0. */
static size_t leading_mark(const struct dialect *d, struct str text)
{
	for (const struct str *m = d->marks; m < d->marks + ARRAY_LEN(d->marks); m++)
		if (m->len && m->len <= text.len && memcmp(text.p, m->p, m->len) == 0)
			return m->len;
	return 0;
}

/* Without an escape character, the string \N would be read as NULL, also in quotes. */
static void add_escaped(struct lines *l, size_t column, struct str value)
{
	const struct dialect *d = l->dialect;
	const bool is_header = json_object_get(d->options, "header");
	if (!is_header && str_eqs(value, NULL_TEXT)) {
		if (!d->escape.len || str_eq(d->escape, d->quote))
			refuse(l, column,
			       "is \\N, which would be read as NULL; set \"csv.escape\"");
		(void)buf_add(&l->text, d->escape.p, d->escape.len);
		(void)buf_adds(&l->text, NULL_TEXT);
		return;
	}
	while (value.len) {
		const size_t mark = d->special[(uint8_t)*value.p] ? leading_mark(d, value) : 0,
			     n = mark ? mark : 1;
		if (mark && !d->escape.len)
			refuse(l, column,
			       "contains the column separator or the row delimiter; set "
			       "\"csv.enclose\"");
		(void)buf_add(&l->text, d->escape.p, mark ? d->escape.len : 0);
		(void)buf_add(&l->text, value.p, n);
		value = (struct str){ value.p + n, value.len - n };
	}
}

SEGMENT_INLINE char *reserve(struct buf *b, size_t bytes)
{
	return b->cap > b->len + bytes ? b->p + b->len : buf_reserve(b, bytes);
}

SEGMENT_INLINE void add_mark(struct buf *b, struct str mark)
{
	char *to = mark.len == 1 ? reserve(b, 1) : NULL;
	if (to) {
		*to = *mark.p;
		b->len++;
	} else if (mark.len) {
		(void)buf_add(b, mark.p, mark.len);
	}
}

/* At least SHORT_BYTES can be read from the value's start. */
SEGMENT_INLINE void add_text(struct lines *l, size_t column, struct str value)
{
	char *to = reserve(&l->text, value.len + SHORT_BYTES);
	bool is_special = false;
	for (size_t i = 0; i < value.len; i++)
		is_special |= l->dialect->special[(uint8_t)value.p[i]];
	if (is_special || !to) {
		add_escaped(l, column, value);
		return;
	}
	if (value.len <= SHORT_BYTES)
		memcpy(to, value.p, SHORT_BYTES);
	else
		memcpy(to, value.p, value.len);
	l->text.len += value.len;
}

static void add_number(struct lines *l, size_t column, size_t row)
{
	const struct column *c = &l->columns[column];
	char own[XCHG_VALUE_TEXT];
	char *direct = l->dialect->is_in_numbers ? NULL : reserve(&l->text, sizeof(own)),
	     *to = direct ? direct : own;
	const uint8_t *value = (const uint8_t *)c->values.data + row * c->width;
	size_t len = (size_t)(xchg_value_text(&c->type, value, c->width, to) - to);
	const bool has_fraction = c->type.type == XCHG_TIMESTAMP && memchr(to, '.', len);
	while (has_fraction && to[len - 1] == '0')
		len--;
	if (direct)
		l->text.len += len;
	else
		add_text(l, column, (struct str){ own, len });
}

static void add_line(struct lines *l, size_t row)
{
	for (size_t i = 0; i < l->n_columns; i++) {
		const struct column *c = &l->columns[i];
		if (i)
			add_mark(&l->text, l->dialect->separator);
		if (!duck_is_valid(&c->values, row)) {
			(void)buf_add(&l->text, NULL_TEXT, strlen(NULL_TEXT));
			continue;
		}
		add_mark(&l->text, l->dialect->quote);
		if (c->width)
			add_number(l, i, row);
		else
			add_text(l, i, duck_text_at(&c->values, row));
		add_mark(&l->text, l->dialect->quote);
	}
}

static void write_lines(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	const size_t n = duckdb_data_chunk_get_column_count(args) - 1;
	autofree struct column *columns = xcalloc(n + 1, sizeof(*columns));
	for (size_t i = 0; i < n; i++) {
		columns[i].values = duck_vector_of(duckdb_data_chunk_get_vector(args, i + 1));
		duck_vector_type(columns[i].values.vector, &columns[i].type);
		columns[i].width = xchg_width(&columns[i].type);
	}
	struct lines l = { .dialect = duckdb_scalar_function_get_bind_data(info),
		           .columns = columns,
		           .n_columns = n,
		           .text = BUF_INIT(INT32_MAX) };
	for (size_t i = 0, rows = duckdb_data_chunk_get_size(args); i < rows && !l.refusal; i++) {
		l.text.len = 0;
		add_line(&l, i);
		if (l.text.overflow && !l.refusal)
			l.refusal = xstrdup("Cannot write a CSV row of more than 2 GiB");
		duckdb_unsafe_vector_assign_string_element_len(out, i, buf_cstr(&l.text),
		                                               l.text.len);
	}
	if (l.refusal)
		duckdb_scalar_function_set_error(info, l.refusal);
	free(l.refusal);
	buf_free(&l.text);
}

duckdb_state duck_csv_register(duckdb_connection con)
{
	return duck_variadic_register(con, FUNCTION, DUCKDB_TYPE_VARCHAR, bind_dialect,
	                              write_lines);
}

/* DuckDB formats the types that the function does not. */
static void add_argument(const struct xchg_column *c, const char *name, struct buf *sql)
{
	autofree char *wide = duck_decimal256_text(c, name);
	const bool is_native = (c->type >= XCHG_TINYINT && c->type <= XCHG_HUGEINT) ||
	                       (c->type >= XCHG_DECIMAL && c->type <= XCHG_TIMESTAMP);
	if (wide)
		(void)buf_adds(sql, wide);
	else if (is_native)
		duck_cast(sql, c, name);
	else
		(void)buf_addf(sql, "%s(%s)::VARCHAR",
		               c->type == XCHG_NESTED ? "to_json"
		               : c->type == XCHG_BLOB ? "hex"
		                                      : "",
		               name);
}

void duck_csv_row(const json_t *csv, const struct duck_columns *columns, bool header,
                  struct buf *sql)
{
	_cleanup_json_ json_t *options = json_deep_copy(csv);
	json_t *names = json_array();
	for (size_t i = 0; i < columns->n; i++)
		json_array_append_new(names, json_string(columns->v[i].name));
	json_object_set_new(options, "names", names);
	json_object_set(options, "header", header ? json_true() : NULL);
	autofree char *text = data_json_text(options);
	(void)buf_adds(sql, FUNCTION "(");
	duck_literal(sql, text);
	for (size_t i = 0; i < columns->n; i++) {
		autofree char *name = xasprintf("c%zu", i);
		(void)buf_adds(sql, ", ");
		if (header)
			duck_literal(sql, columns->v[i].name);
		else
			add_argument(&columns->v[i], name, sql);
	}
	(void)buf_addc(sql, ')');
}
