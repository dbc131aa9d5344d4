/* roost_json_build(layout, VARCHAR...): json_object, json_array and to_json in one pass, for planner/query/exact_json.c.
 *
 * The layout is a constant: '{', '[' or '=' (a single value), then a letter for each argument: 'k' for a key, 'v' for a result of
 * DuckDB's to_json, and 't' for text, which is embedded if it is JSON and quoted otherwise. */
#include "engine/executor/functions/json_build.h"

#include "engine/common/types/json.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum {
	VALUE_MAX = 16 << 20,
	DOUBLE_DIGITS = 17,
	PLAIN_DIGITS = 21,
	PLAIN_ZEROS = 6,
	EXPONENT_MAX = 400
};

struct member {
	struct duck_vector key, value;
	bool is_text;
	size_t position;
	struct buf label; /* the quoted key and its colon */
};

struct builder {
	char opening;
	struct member *members;
	size_t n;
	struct buf out, scratch;
};

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* Writes 0.digits * 10^point as DuckDB writes a DOUBLE in JSON. */
static void add_digits(struct buf *out, const char *digits, int n, int point)
{
	if (point > PLAIN_DIGITS || point <= -PLAIN_ZEROS) {
		(void)buf_addf(out, "%c%s%.*se%d", *digits, n > 1 ? "." : "", n - 1, digits + 1,
		               point - 1);
		return;
	}
	for (int i = point > 0 ? 0 : point - 1; i < n || i <= point; i++) {
		if (i == point)
			(void)buf_addc(out, '.');
		(void)buf_add(out, i >= 0 && i < n ? digits + i : "0", 1);
	}
}

/* Respells an unsigned fraction without changing its value. False: a DOUBLE cannot hold it. */
static bool add_fraction(struct buf *out, const char *p, size_t len)
{
	char digits[DOUBLE_DIGITS] = { 0 };
	const size_t mantissa = strspn(p, "0123456789.");
	const long exponent = mantissa < len ? strtol(p + mantissa + 1, NULL, 10) : 0;
	int point = (int)strspn(p, "0123456789"), seen = 0, n = 0;
	for (size_t i = 0; i < mantissa; i++) {
		if (p[i] == '.' || (p[i] == '0' && !seen)) {
			point -= p[i] == '0';
			continue;
		}
		if (seen++ < DOUBLE_DIGITS)
			digits[seen - 1] = p[i];
		n = p[i] == '0' ? n : seen;
	}
	if (n > DOUBLE_DIGITS || exponent > EXPONENT_MAX || exponent < -EXPONENT_MAX)
		return false;
	add_digits(out, digits, n, n ? point + (int)exponent : 1);
	return true;
}

/* Appends normalized JSON. False: it would be nested too deeply. */
static bool embed(struct buf *out, const char *p, int level)
{
	const char *pending = p;
	for (; *p; p++) {
		level -= *p == ']' || *p == '}';
		if (level >= TYPES_JSON_LEVELS)
			return false;
		level += *p == '[' || *p == '{';
		if (*p == '"') {
			for (p++; *p != '"'; p++)
				p += *p == '\\';
		} else if (*p == '-' && p[1] == '0' && strcspn(p, ",]}") == 2) {
			(void)buf_add(out, pending, (size_t)(p - pending));
			pending = p + 1;
		} else if (is_digit(*p)) {
			const size_t len = strcspn(p, ",]}");
			if (strspn(p, "0123456789") < len) {
				(void)buf_add(out, pending, (size_t)(p - pending));
				pending = add_fraction(out, p, len) ? p + len : p;
			}
			p += len - 1;
		}
	}
	return buf_add(out, pending, (size_t)(p - pending)) == 0;
}

/* DuckDB writes NaN and the infinities as bare words, which become strings here. */
static bool add_converted(struct builder *b, struct str text)
{
	const size_t start = b->out.len;
	if (types_json_normal(text, &b->out))
		return true;
	_cleanup_buf_ struct buf quoted = BUF_INIT(TYPES_JSON_QUOTE_GROWTH * text.len);
	b->out.len = start;
	buf_reset(&b->scratch);
	return types_json_quote(text, &quoted) &&
	       types_json_unquote(buf_str(&quoted), &b->scratch) &&
	       types_json_normal(buf_str(&b->scratch), &b->out);
}

/* buf_add(), inline for the many short parts. */
static inline bool put(struct buf *out, const char *text, size_t len)
{
	if (out->len + len >= out->cap || out->len + len > out->max || out->overflow)
		return buf_add(out, text, len) == 0;
	*(char *)mempcpy(out->p + out->len, text, len) = '\0';
	out->len += len;
	return true;
}

static inline size_t skip_digits(struct str text, size_t at)
{
	while (at < text.len && is_digit(text.p[at]))
		at++;
	return at;
}

/* The length of a number such as 12 or -12.50 as embed() spells it. 0: the text is something else. */
static size_t plain_number(struct str text)
{
	const size_t sign = text.len && *text.p == '-', point = skip_digits(text, sign);
	if (point == sign || text.p[sign] == '0')
		return 0;
	if (point == text.len)
		return point;
	if (text.p[point] != '.' || point + 1 == text.len || text.len > DOUBLE_DIGITS ||
	    skip_digits(text, point + 1) < text.len)
		return 0;
	while (text.len > point + 2 && text.p[text.len - 1] == '0')
		text.len--;
	return text.len;
}

static bool add_string(struct buf *out, struct str text)
{
	bool plain = true;
	for (size_t i = 0; i < text.len; i++)
		plain &= (unsigned char)text.p[i] >= ' ' && text.p[i] != '"' && text.p[i] != '\\';
	if (plain)
		return put(out, "\"", 1) && put(out, text.p, text.len) && put(out, "\"", 1);
	data_json_add_string(out, text);
	return true;
}

static bool add_value(struct builder *b, const struct member *m, idx_t at)
{
	if (!duck_is_valid(&m->value, at))
		return b->opening != '=' && buf_adds(&b->out, "null") == 0;
	const struct str text = duck_text_at(&m->value, at);
	if (!m->is_text)
		return text.len && is_digit(*text.p) ? put(&b->out, text.p, text.len)
		                                     : add_converted(b, text);
	const size_t number = plain_number(text);
	if (number)
		return put(&b->out, text.p, number);
	buf_reset(&b->scratch);
	return types_json_normal(text, &b->scratch)
	               ? embed(&b->out, buf_cstr(&b->scratch), b->opening != '=')
	               : add_string(&b->out, text);
}

static int by_label(const void *a, const void *b)
{
	const struct member *x = a, *y = b;
	int order = strcmp(buf_cstr(&x->label), buf_cstr(&y->label));
	return order ? order : (x->position > y->position) - (x->position < y->position);
}

/* Constant keys are quoted and sorted once for the vector. False: a key is NULL. */
static bool sort_keys(struct builder *b, idx_t at)
{
	bool changed = false;
	for (struct member *m = b->members; m < b->members + b->n; m++) {
		const char *key = (const char *)&DUCK_AT(duckdb_string_t, &m->key, at);
		if (!duck_is_valid(&m->key, at))
			return false;
		if (at && memcmp(key, key - sizeof(duckdb_string_t), sizeof(duckdb_string_t)) == 0)
			continue;
		buf_reset(&m->label);
		data_json_add_string(&m->label, duck_text_at(&m->key, at));
		(void)buf_adds(&m->label, ": ");
		changed = true;
	}
	if (changed)
		qsort(b->members, b->n, sizeof(*b->members), by_label);
	return true;
}

static bool build_row(struct builder *b, idx_t at)
{
	buf_reset(&b->out);
	if (b->opening != '=')
		(void)put(&b->out, &b->opening, 1);
	for (const struct member *m = b->members; m < b->members + b->n; m++) {
		if (m > b->members)
			(void)put(&b->out, ", ", 2);
		if (m->label.len)
			(void)put(&b->out, m->label.p, m->label.len);
		if (m->label.overflow || !add_value(b, m, at))
			return false;
	}
	if (b->opening != '=')
		(void)put(&b->out, b->opening == '{' ? "}" : "]", 1);
	return !b->out.overflow;
}

static void builder_release(struct builder *b)
{
	for (size_t i = 0; i < b->n; i++)
		buf_free(&b->members[i].label);
	free(b->members);
	buf_free(&b->out);
	buf_free(&b->scratch);
}

static bool builder_open(struct builder *b, duckdb_data_chunk input)
{
	const struct duck_vector first = duck_vector_of(duckdb_data_chunk_get_vector(input, 0));
	if (!duck_is_valid(&first, 0) ||
	    duck_text_at(&first, 0).len != duckdb_data_chunk_get_column_count(input))
		return false;
	const struct str layout = duck_text_at(&first, 0);
	const size_t step = *layout.p == '{' ? 2 : 1;
	b->opening = *layout.p;
	b->members = xcalloc(layout.len, sizeof(*b->members));
	for (size_t i = step; i < layout.len; i += step)
		b->members[b->n++] = (struct member){
			.key = duck_vector_of(duckdb_data_chunk_get_vector(input, i - 1)),
			.value = duck_vector_of(duckdb_data_chunk_get_vector(input, i)),
			.is_text = layout.p[i] == 't',
			.position = i,
			.label = BUF_INIT(VALUE_MAX),
		};
	return true;
}

static void build(duckdb_function_info info, duckdb_data_chunk input, duckdb_vector output)
{
	_cleanup_(builder_release) struct builder b = { .out = BUF_INIT(VALUE_MAX),
		                                        .scratch = BUF_INIT(VALUE_MAX) };
	const idx_t n = duckdb_data_chunk_get_size(input);
	const char *error = n && !builder_open(&b, input)
	                            ? "The JSON layout does not match the arguments"
	                            : NULL;
	duckdb_vector_ensure_validity_writable(output);
	const struct duck_vector out = duck_vector_of(output);
	for (idx_t at = 0; at < n && !error; at++) {
		if (b.opening == '{' && !sort_keys(&b, at))
			error = "JSON key cannot be NULL";
		else if (build_row(&b, at))
			(void)duck_put_text(&out, at, buf_str(&b.out));
		else
			duckdb_validity_set_row_invalid(out.valid, at);
	}
	if (error)
		duckdb_scalar_function_set_error(info, error);
}

duckdb_state duck_json_build_register(duckdb_connection con)
{
	_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type text =
		duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	_cleanup_(duckdb_destroy_scalar_function) duckdb_scalar_function f =
		duckdb_create_scalar_function();
	duckdb_scalar_function_set_name(f, "roost_json_build");
	duckdb_scalar_function_add_parameter(f, text);
	duckdb_scalar_function_set_varargs(f, text);
	duckdb_scalar_function_set_return_type(f, text);
	duckdb_scalar_function_set_special_handling(f);
	duckdb_scalar_function_set_function(f, build);
	return duckdb_register_scalar_function(con, f);
}
