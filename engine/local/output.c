#include "engine/local/output.h"

#include <ctype.h>
#include <errno.h>
#include <sys/param.h>
#include <wchar.h>

#include "lib/base/vec.h"

/* Column widths come from the first rows only. */
enum { MEASURED_ROWS = 1000, MEASURED_BYTES = 8 << 20, WIDTH_MAX = 200, BINARY_CHARSET = 63 };

struct printer {
	MYSQL_RES *result;
	const MYSQL_FIELD *fields;
	size_t n, *widths;
	struct str *names, *cells;
	uint64_t rows;
};

int local_parse_format(struct str name, enum local_format *ret, struct err *err)
{
	static const char *const names[] = { "table", "vertical", "csv", "json" };
	for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
		if (str_caseeqs(name, names[i])) {
			*ret = i;
			return 0;
		}
	}
	return err_set(err, -EINVAL, "unknown format '%.*s': expected table, vertical, csv or json",
	               STR_ARG(name));
}

size_t local_print_text(struct str text, bool keep_newlines, FILE *to)
{
	size_t width = 0;
	for (size_t i = 0, n; i < text.len; i += n) {
		wchar_t c = 0;
		char escaped[8];
		n = mbrtowc(&c, text.p + i, text.len - i, &(mbstate_t){ 0 });
		struct str shown = { text.p + i, n };
		if ((c >= ' ' && (c < 0x7f || c > 0x9f)) || (keep_newlines && c == '\n')) {
			width += (size_t)abs(wcwidth(c));
		} else {
			(void)snprintf(escaped, sizeof(escaped), "\\x%02x", (uint8_t)text.p[i]);
			shown = str_of(c == '\n' ? "\\n" : c == '\t' ? "\\t" : escaped);
			width += shown.len;
			n = 1;
		}
		if (to)
			(void)fwrite(shown.p, 1, shown.len, to);
	}
	return width;
}

static bool fetch(struct printer *p)
{
	MYSQL_ROW row = local_interrupts || ferror(stdout) ? NULL : mysql_fetch_row(p->result);
	const unsigned long *lengths = row ? mysql_fetch_lengths(p->result) : NULL;
	for (size_t i = 0; row && i < p->n; i++)
		p->cells[i] = (struct str){ row[i], lengths[i] };
	p->rows += row != NULL;
	return row;
}

static struct str or_null(struct str cell)
{
	return cell.p ? cell : STR_LIT("NULL");
}

static bool is_number(const MYSQL_FIELD *f)
{
	return IS_NUM(f->type) && f->type != MYSQL_TYPE_TIMESTAMP;
}

static void print_rule(const struct printer *p)
{
	for (size_t i = 0; i < p->n; i++)
		for (size_t k = 0; k < p->widths[i] + 3; k++)
			(void)putchar(k ? '-' : '+');
	(void)puts("+");
}

/* Prints and consumes one line of each cell. A + marks a cell that continues; returns whether any does. */
static bool print_table_line(const struct printer *p, struct str *cells)
{
	bool continues = false;
	for (size_t i = 0; i < p->n; i++) {
		struct str line = STR_LIT("");
		(void)str_split(&cells[i], '\n', &line);
		size_t width = local_print_text(line, false, NULL);
		int padding = (int)(MAX(p->widths[i], width) - width),
		    before = is_number(&p->fields[i]) ? padding : 0;
		(void)printf("| %*s", before, "");
		(void)local_print_text(line, false, stdout);
		(void)printf("%*s%c", padding - before, "", cells[i].p ? '+' : ' ');
		continues |= cells[i].p != NULL;
	}
	(void)puts("|");
	return continues;
}

static void print_table_row(const struct printer *p, const struct str *cells)
{
	autofree struct str *rest = xcalloc(p->n, sizeof(*rest));
	for (size_t i = 0; i < p->n; i++)
		rest[i] = or_null(cells[i]);
	for (bool continues = true; continues;)
		continues = print_table_line(p, rest);
}

static void measure(const struct printer *p, const struct str *cells)
{
	for (size_t i = 0; i < p->n; i++) {
		for (struct str rest = or_null(cells[i]), line; str_split(&rest, '\n', &line);) {
			size_t width = local_print_text(line, false, NULL);
			p->widths[i] = MAX(p->widths[i], MIN(width, WIDTH_MAX));
		}
	}
}

static void print_table(struct printer *p)
{
	VEC(struct str) held = { 0 };
	bool more = true;
	measure(p, p->names);
	for (size_t bytes = 0;
	     p->rows < MEASURED_ROWS && bytes < MEASURED_BYTES && (more = fetch(p));) {
		measure(p, p->cells);
		for (size_t i = 0; i < p->n; i++) {
			struct str cell = or_null(p->cells[i]);
			vec_push(&held,
			         (struct str){ memcpy(xmalloc(cell.len + 1), cell.p, cell.len),
			                       cell.len });
			bytes += cell.len;
		}
	}
	print_rule(p);
	print_table_row(p, p->names);
	print_rule(p);
	for (size_t i = 0; i < held.n; i += p->n)
		print_table_row(p, &held.v[i]);
	while (more && fetch(p))
		print_table_row(p, p->cells);
	if (p->rows)
		print_rule(p);
	for (size_t i = 0; i < held.n; i++)
		free((char *)held.v[i].p);
	vec_free(&held);
}

static void print_vertical_row(const struct printer *p)
{
	(void)printf("-- row %llu --\n", (unsigned long long)p->rows);
	for (size_t i = 0; i < p->n; i++) {
		(void)local_print_text(p->names[i], false, stdout);
		(void)fputs(": ", stdout);
		(void)local_print_text(or_null(p->cells[i]), true, stdout);
		(void)putchar('\n');
	}
}

/* NULL is an empty field, and the empty string is "". */
static void print_csv_row(const struct printer *p, const struct str *cells)
{
	for (size_t i = 0; i < p->n; i++) {
		struct str s = cells[i];
		const char *quote = s.p && (!s.len || strcspn(s.p, ",\"\r\n") < s.len) ? "\"" : "";
		(void)fputs(quote, stdout);
		for (size_t k = 0; k < s.len; k++) {
			if (s.p[k] == '"')
				(void)putchar_unlocked('"');
			(void)putchar_unlocked(s.p[k]);
		}
		(void)fputs(quote, stdout);
		(void)putchar(i + 1 < p->n ? ',' : '\n');
	}
}

static void add_json_value(const MYSQL_FIELD *f, struct str s, struct buf *out)
{
	if (!s.p) {
		(void)buf_adds(out, "null");
	} else if (is_number(f) && s.len && isdigit((uint8_t)s.p[s.len - 1])) {
		(void)buf_add(out, s.p, s.len);
	} else if (f->charsetnr == BINARY_CHARSET && f->type >= MYSQL_TYPE_TINY_BLOB) {
		(void)buf_adds(out, "\"0x");
		for (size_t i = 0; i < s.len; i++)
			(void)buf_addf(out, "%02x", (uint8_t)s.p[i]);
		(void)buf_addc(out, '"');
	} else {
		data_json_add_string(out, s);
	}
}

static void print_json_row(const struct printer *p)
{
	_cleanup_buf_ struct buf line = BUF_INIT(SIZE_MAX / 2); /* the row is in memory already */
	for (size_t i = 0; i < p->n; i++) {
		(void)buf_addc(&line, i ? ',' : '{');
		data_json_add_string(&line, p->names[i]);
		(void)buf_addc(&line, ':');
		add_json_value(&p->fields[i], p->cells[i], &line);
	}
	(void)printf("%s}\n", buf_cstr(&line));
}

uint64_t local_print_result(MYSQL_RES *result, enum local_format format)
{
	size_t n = mysql_num_fields(result);
	autofree size_t *widths = xcalloc(n, sizeof(*widths));
	autofree struct str *names = xcalloc(n, sizeof(*names)),
			    *cells = xcalloc(n, sizeof(*cells));
	struct printer p = { result, mysql_fetch_fields(result), n, widths, names, cells, 0 };
	for (size_t i = 0; i < n; i++)
		names[i] = str_of(p.fields[i].name);
	if (format == LOCAL_TABLE)
		print_table(&p);
	if (format == LOCAL_CSV)
		print_csv_row(&p, names);
	while (format != LOCAL_TABLE && fetch(&p)) {
		if (format == LOCAL_CSV)
			print_csv_row(&p, cells);
		else if (format == LOCAL_JSON)
			print_json_row(&p);
		else
			print_vertical_row(&p);
	}
	return p.rows;
}
