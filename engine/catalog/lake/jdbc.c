/* The remote condition may pass more rows than the query's, which is applied again, but never fewer. */
#include "engine/catalog/lake/jdbc.h"

#include "engine/common/jdbc/jdbc.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { CONDITION_MAX = 256 * 1024, VALUE_BYTES = 8 };

/* Whether every server reads its literal alike, whatever the column's character set. */
static bool is_portable(struct types_type type, struct datum d)
{
	const int64_t first_day = -719162, last_day = 2932896; /* years 1 to 9999 */
	const int64_t unit = type.kind == TYPES_DATE ? 1 : 86400000000;
	for (size_t i = 0; i < d.text.len; i++)
		if (d.text.p[i] < ' ' || d.text.p[i] > '~')
			return false;
	return d.known && (!types_is_time(type) ||
	                   (d.number / unit > first_day && d.number / unit <= last_day));
}

static const char *key_of(const json_t *field)
{
	return data_text(field, data_get(field, "key") ? "key" : "read");
}

/* The server rejects other text for a uuid column. */
static bool is_uuid(struct str text)
{
	static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
	for (size_t i = 0; i < text.len && form[i]; i++)
		if (form[i] == '-' ? text.p[i] != '-' : !strchr("0123456789abcdef", text.p[i]))
			return false;
	return text.len == strlen(form);
}

static bool add_comparison(struct buf *out, const char *before, const json_t *field, const char *op,
                           struct datum d)
{
	const struct types_type type = lake_type(field);
	_cleanup_buf_ struct buf text = BUF_INIT(CONDITION_MAX);
	const char *collate = data_get_str(field, "collate");
	const json_int_t margin = data_get_int(field, "margin", 0);
	d.number += *op == '<' ? margin : -margin;
	if (!is_portable(type, d) || (data_get_bool(field, "uuid", false) && !is_uuid(d.text)))
		return false;
	datum_print(type.kind == TYPES_BOOLEAN ? types_of(TYPES_TINYINT) : type, d, &text);
	out->overflow |= text.overflow;
	(void)buf_addf(out, "%s%s %s ", before, key_of(field), op);
	if (type.kind == TYPES_VARCHAR) {
		/* A computed column does not take precedence over a bare literal of another collation. */
		(void)buf_adds(out, collate ? "CONVERT(" : "");
		jdbc_add_literal(out, data_get_bool(field, "postgres", false), buf_cstr(&text));
		(void)buf_adds(out, collate ? collate : "");
	} else if (types_is_exact(type)) {
		(void)buf_adds(out, buf_cstr(&text));
	} else {
		(void)buf_adds(&text, data_get_bool(field, "utc", false) ? "+00" : "");
		buf_add_quoted(out, buf_cstr(&text), '\'');
	}
	return true;
}

static bool add_range(struct buf *out, const json_t *field, const struct lake_test *t)
{
	if (t->low.known && t->high.known && datum_compare(t->low, t->high) == 0 &&
	    !data_get(field, "margin"))
		return add_comparison(out, "", field, "=", t->low);
	if (lake_type(field).kind == TYPES_VARCHAR) /* collations order differently */
		return false;
	bool low = add_comparison(out, "", field, ">=", t->low);
	return add_comparison(out, low ? " AND " : "", field, "<=", t->high) || low;
}

/* False: all rows pass, and what was appended is to be dropped. */
static bool add_test(struct buf *out, const json_t *fields, const struct lake_test *t)
{
	const json_t *field = json_array_get(fields, t->column);
	if (t->kind == LAKE_RANGE)
		return add_range(out, field, t);
	if (t->kind == LAKE_NULL || t->kind == LAKE_NOT_NULL) {
		(void)buf_addf(out, "%s IS %sNULL", key_of(field),
		               t->kind == LAKE_NULL ? "" : "NOT ");
		return t->kind == LAKE_NOT_NULL || !data_get_bool(field, "zero_dates", false);
	}
	if (t->kids.n == 1)
		return add_test(out, fields, t->kids.v);
	bool any = false;
	for (size_t i = 0; i < t->kids.n; i++) {
		const size_t start = out->len;
		(void)buf_adds(out, !any ? "(" : t->kind == LAKE_ANY ? " OR " : " AND ");
		if (add_test(out, fields, &t->kids.v[i]))
			any = true;
		else if (t->kind == LAKE_ANY)
			return false;
		else
			out->len = start;
	}
	(void)buf_addc(out, ')');
	return any;
}

int lake_jdbc_files(const struct lake_table *t, const struct lake_wanted *wanted,
                    struct lake_files *ret)
{
	_cleanup_buf_ struct buf rest = BUF_INIT(CONDITION_MAX);
	json_int_t rows = data_get_int(t->is, "estimate", 1);
	char key[FD_UUID];
	fd_random_uuid(key);
	(void)buf_adds(&rest, " WHERE ");
	if (!add_test(&rest, t->fields, &wanted->test) || rest.overflow)
		buf_reset(&rest);
	if (wanted->limit) {
		(void)buf_addf(&rest, " LIMIT %lld", (long long)wanted->limit);
		rows = rows < wanted->limit ? rows : wanted->limit;
	}
	return json_array_append_new(
		ret->objects, json_pack("{s:s, s:s, s:I, s:I, s:{s:s+}}", "key", key, "etag", "",
	                                "bytes", rows * VALUE_BYTES, "rows", rows, "lake", "from",
	                                data_text(t->is, "from"), buf_cstr(&rest)));
}
