#include "engine/import/workbook.h"

#include <ctype.h>

#include "engine/common/types/value.h"
#include "lib/base/fd.h"

enum {
	STRINGS_MAX = 1 << 30,
	INDEX_MAX = 16 << 20, /* bytes of the list of sheets, and of the styles */
	CELL_MAX = 1 << 20,
	DAY_MS = 86400000,
	EPOCH_1900 = 25569, /* the serial number of 1970-01-01 */
	EPOCH_1904 = 24107,
	LEAP_DAY_1900 = 60, /* which Excel counts although it did not exist */
	SERIAL_MAX = 2957003,
	PADDED_MAX = 38,
	MERGES_MAX = 1 << 20,
	REPEATED_MAX = 4096, /* bytes of a merged cell */
	FORMULA_MAX = 8192,
	PLACES_MAX = 10, /* of a column that is inferred as DECIMAL */
};

/* STYLE_PADDED + n: a code of n digits with leading zeros. STYLE_FIXED + n: a number with n decimal places. */
enum {
	STYLE_NUMBER,
	STYLE_DATE,
	STYLE_TIME,
	STYLE_FIXED,
	STYLE_PADDED = STYLE_FIXED + PLACES_MAX + 1
};

struct merge { /* over several rows */
	uint64_t first, last;
	size_t column;
};
struct repeated { /* by column */
	uint64_t first, last;
	char *text; /* as CSV */
};

struct book {
	const struct import_job *job;
	struct import_input *in;
	struct err *err;
	XML_Parser parser;
	void (*open)(struct book *b, const char *tag, const char **attributes);
	void (*close)(struct book *b, const char *tag);

	char *relation, *path; /* of the chosen sheet */
	struct buf sheets;     /* their names */
	size_t n_sheets;
	bool from_1904, in_styles, collecting, phonetic;
	json_t *formats; /* styles, by numFmtId */
	VEC(uint8_t) styles;
	struct buf strings;
	VEC(uint32_t) ends; /* of each shared string */

	struct buf text, out;
	char type[16];
	bool formula, in_formula, total_row, has_value;
	struct buf expression;
	json_t *shared_totals; /* {si: true} of the shared formulas that sum their column */
	char shared[16];
	VEC(struct merge) merges;
	size_t next_merge, merged_numbers;
	struct repeated *repeated;
	int64_t records, filled;
	size_t style, column, written, width;
	uint64_t row;
	int fd; /* negative while the width is measured */
	int64_t size;
};

static const char *local_name(const char *name)
{
	const char *colon = strchr(name, ':');
	return colon ? colon + 1 : name;
}

static const char *attribute(const char **attributes, const char *name)
{
	for (; *attributes; attributes += 2)
		if (strcmp(local_name(*attributes), name) == 0)
			return attributes[1];
	return "";
}

static void fail(struct book *b, const char *problem)
{
	(void)err_set(b->err, -EINVAL, "row %llu, column %zu: %s", (unsigned long long)b->row,
	              b->column + 1, problem);
}

static void on_open(void *arg, const char *name, const char **attributes)
{
	struct book *b = arg;
	const char *tag = local_name(name);
	b->phonetic |= strcmp(tag, "rPh") == 0;
	b->collecting = !b->phonetic && (strcmp(tag, "t") == 0 || strcmp(tag, "v") == 0);
	if (b->open && !b->err->code)
		b->open(b, tag, attributes);
}

static void on_close(void *arg, const char *name)
{
	struct book *b = arg;
	b->phonetic &= strcmp(local_name(name), "rPh") != 0;
	b->collecting = b->in_formula = false;
	if (b->close && !b->err->code)
		b->close(b, local_name(name));
	if (b->err->code)
		(void)XML_StopParser(b->parser, XML_FALSE);
}

static void on_text(void *arg, const char *text, int len)
{
	struct book *b = arg;
	if (b->in_formula)
		(void)buf_add(&b->expression, text, (size_t)len);
	if (b->collecting && buf_add(&b->text, text, (size_t)len) < 0)
		fail(b, "a cell exceeds 1 MiB");
}

static int parse(struct book *b, const char *member, int64_t max,
                 void (*open)(struct book *, const char *, const char **),
                 void (*close)(struct book *, const char *))
{
	b->open = open;
	b->close = close;
	b->parser = XML_ParserCreate(NULL);
	buf_reset(&b->text);
	XML_SetUserData(b->parser, b);
	XML_SetElementHandler(b->parser, on_open, on_close);
	XML_SetCharacterDataHandler(b->parser, on_text);
	int rc = import_zip_parse(b->in, member, MIN(max, b->job->temp_max), b->parser, b->err);
	XML_ParserFree(b->parser);
	return rc;
}

static void open_index(struct book *b, const char *tag, const char **attributes)
{
	const char *wanted = b->job->options.sheet, *name = attribute(attributes, "name");
	if (strcmp(tag, "workbookPr") == 0)
		b->from_1904 = import_is_one_of(str_of(attribute(attributes, "date1904")),
		                                IMPORT_WORDS("1", "true"));
	if (strcmp(tag, "sheet") != 0)
		return;
	const bool hidden = *attribute(attributes, "state") &&
	                    strcmp(attribute(attributes, "state"), "visible") != 0;
	if (!hidden && b->job->sheets)
		json_array_append_new(b->job->sheets, json_string(name));
	if (!wanted && hidden)
		return;
	(void)buf_addf(&b->sheets, "%s'%s'", b->n_sheets++ ? ", " : "", name);
	if (!b->relation && (!wanted || str_caseeqs(str_of(name), wanted)))
		b->relation = xstrdup(attribute(attributes, "id"));
}

static void open_relation(struct book *b, const char *tag, const char **attributes)
{
	const char *target = attribute(attributes, "Target");
	if (!b->path && strcmp(tag, "Relationship") == 0 &&
	    strcmp(attribute(attributes, "Id"), b->relation) == 0)
		b->path = *target == '/' ? xstrdup(target + 1) : xasprintf("xl/%s", target);
}

/* Letters in quotes, in brackets or after an escape are not placeholders. */
static int style_of_code(const char *code)
{
	bool date = false, time = false, month = false;
	size_t zeros = strspn(code, "0");
	if (zeros > 1 && zeros <= PADDED_MAX && !code[zeros])
		return STYLE_PADDED + (int)zeros;
	for (const char *p = code; *p; p++) {
		const char *end = *p == '"'   ? strchr(p + 1, '"')
		                  : *p == '[' ? strchr(p, ']')
		                              : NULL;
		if (end && *p == '[' && strspn(p + 1, "hHmMsS") == (size_t)(end - p - 1))
			return STYLE_NUMBER; /* a duration, in days */
		if (end || (p[1] && strchr("\\_*", *p))) {
			p = end ? end : p + 1;
			continue;
		}
		date |= strchr("dDyY", *p) != NULL;
		time |= strchr("hHsS", *p) != NULL;
		month |= *p == 'm' || *p == 'M';
	}
	const char *point = strstr(code, "0.0");
	const size_t places = point && !strpbrk(code, "%") ? strspn(point + 2, "0") : 0;
	if (date || month || time)
		return date || !time ? STYLE_DATE : STYLE_TIME;
	return places <= PLACES_MAX ? STYLE_FIXED + (int)places : STYLE_NUMBER;
}

static int builtin_style(const char *id)
{
	uint64_t n = 0;
	(void)str_to_u64(str_of(id), &n);
	if (n == 2 || n == 4 || n == 7 || n == 8 || n == 39 || n == 40 || n == 43 || n == 44)
		return STYLE_FIXED + 2;
	if ((n >= 18 && n <= 21) || n == 32 || n == 33 || n == 45 || n == 47)
		return STYLE_TIME;
	return (n >= 14 && n <= 22) || (n >= 27 && n <= 36) || (n >= 50 && n <= 58) ? STYLE_DATE
	                                                                            : STYLE_NUMBER;
}

static void open_style(struct book *b, const char *tag, const char **attributes)
{
	const char *id = attribute(attributes, "numFmtId");
	const json_t *custom = json_object_get(b->formats, id);
	b->in_styles |= strcmp(tag, "cellXfs") == 0;
	if (strcmp(tag, "numFmt") == 0)
		json_object_set_new(
			b->formats, id,
			json_integer(style_of_code(attribute(attributes, "formatCode"))));
	else if (b->in_styles && strcmp(tag, "xf") == 0)
		vec_push(&b->styles,
		         (uint8_t)(custom ? json_integer_value(custom) : builtin_style(id)));
}

static void close_style(struct book *b, const char *tag)
{
	b->in_styles &= strcmp(tag, "cellXfs") != 0;
}

static void close_string(struct book *b, const char *tag)
{
	if (strcmp(tag, "si") != 0)
		return;
	if (buf_add(&b->strings, buf_cstr(&b->text), b->text.len) < 0)
		fail(b, "the workbook has more than 1 GiB of text");
	vec_push(&b->ends, (uint32_t)b->strings.len);
	buf_reset(&b->text);
}

/* Control characters are stored as _x000D_, and a literal _x as _x005F_x. */
static void add_string(struct buf *out, struct str s)
{
	(void)buf_addc(out, '"');
	for (size_t i = 0; i < s.len; i++) {
		char c = s.p[i];
		if (s.len - i >= 7 && memcmp(s.p + i, "_x00", 4) == 0 && s.p[i + 6] == '_' &&
		    s.p[i + 4] >= '0' && s.p[i + 4] <= '7' && isxdigit((uint8_t)s.p[i + 5])) {
			c = (char)strtol((char[]){ s.p[i + 4], s.p[i + 5], 0 }, NULL, 16);
			i += 6;
		}
		(void)buf_add(out, (char[]){ c, c }, c == '"' ? 2 : 1);
	}
	(void)buf_addc(out, '"');
}

/* An amount that is shown as 900.00 is a DECIMAL, even in a month without cents. */
static void pad_places(struct buf *out, size_t start, int places)
{
	const char *number = buf_cstr(out) + start, *point = strchr(number, '.');
	if (strpbrk(number, "en"))
		return;
	int have = point ? (int)strlen(point + 1) : 0;
	if (!point)
		(void)buf_addc(out, '.');
	for (; have < places; have++)
		(void)buf_addc(out, '0');
}

static void add_number(struct book *b)
{
	const size_t start = b->out.len;
	char text[TYPES_TIME_TEXT];
	double n = 0;
	int style = b->style < b->styles.n ? b->styles.v[b->style] : STYLE_NUMBER;
	if (str_to_double(str_trim(buf_str(&b->text)), &n) < 0) {
		fail(b, "a number is invalid");
	} else if (style == STYLE_NUMBER || style >= STYLE_FIXED || n < 0 ||
	           n > (double)SERIAL_MAX) {
		const int places =
			style > STYLE_FIXED && style < STYLE_PADDED ? style - STYLE_FIXED : 0;
		if (strspn(b->text.p, "0123456789") == b->text.len)
			for (int i = (int)b->text.len; i < style - STYLE_PADDED; i++)
				(void)buf_addc(&b->out, '0');
		if (strspn(b->text.p, "-0123456789") == b->text.len)
			(void)buf_adds(&b->out, b->text.p);
		else
			import_add_result(&b->out, n, places);
		if (places)
			pad_places(&b->out, start, places);
	} else {
		int64_t epoch =
			b->from_1904 ? EPOCH_1904 : EPOCH_1900 - (n < (double)LEAP_DAY_1900);
		int64_t ms = (int64_t)(n * (double)DAY_MS + 0.5);
		bool time = style == STYLE_TIME && ms < DAY_MS;
		types_time_text((ms - epoch * DAY_MS) * 1000, !time && ms % DAY_MS == 0, text);
		(void)buf_adds(&b->out, time ? text + strlen("1899-12-31 ") : text);
	}
}

/* Fills the field at b->written if it is empty and lies under a merged cell. */
static void repeat_merged(struct book *b)
{
	const struct repeated *r = &b->repeated[b->written];
	if (!b->has_value && r->text && b->row > r->first && b->row <= r->last) {
		(void)buf_adds(&b->out, r->text);
		b->filled++;
	}
	b->has_value = false;
}

static void move_to(struct book *b, size_t column)
{
	for (; b->written < column; b->written++) {
		repeat_merged(b);
		(void)buf_addc(&b->out, ',');
	}
}

/* Some systems export amounts as text. cell: as CSV. */
static bool is_amount(struct str cell)
{
	struct import_value v;
	if (cell.len < 2 || *cell.p != '"')
		return false;
	const struct str text = import_trim((struct str){ cell.p + 1, cell.len - 2 });
	return import_parse(text, READ_NUMBER, &v) &&
	       (v.shape.currencies || memchr(text.p, '.', text.len) ||
	        memchr(text.p, ',', text.len));
}

/* A repeated amount would count twice. */
static void keep_merged(struct book *b, size_t start)
{
	struct repeated *r = &b->repeated[b->column];
	const int style = b->style < b->styles.n ? b->styles.v[b->style] : STYLE_NUMBER;
	if (r->first != b->row || r->text)
		return;
	if (*b->type && strcmp(b->type, "n") != 0
	            ? !is_amount(str_of(buf_cstr(&b->out) + start))
	            : style == STYLE_DATE || style == STYLE_TIME || style > STYLE_PADDED) {
		if (b->out.len - start > REPEATED_MAX)
			fail(b, "a merged cell exceeds 4 KiB; unmerge it");
		r->text = xstrdup(buf_cstr(&b->out) + start);
	} else if (!b->merged_numbers++) {
		import_doubt(
			b->in, b->in->accepted & IMPORT_ACCEPT_EMPTY,
			"format an integer code as text to repeat it, or specify --accept empty",
			"numbers in merged cells, as in row %llu, column %zu, are stored once "
			"and the other rows get NULL",
			(unsigned long long)b->row, b->column + 1);
	}
}

static void add_cell(struct book *b)
{
	move_to(b, b->column);
	const size_t start = b->out.len;
	uint64_t at = 0;
	if (strcmp(b->type, "s") == 0) {
		if (str_to_u64(buf_str(&b->text), &at) < 0 || at >= b->ends.n) {
			fail(b, "a shared string is missing");
			return;
		}
		size_t from = at ? b->ends.v[at - 1] : 0;
		add_string(&b->out,
		           (struct str){ buf_cstr(&b->strings) + from, b->ends.v[at] - from });
	} else if (strcmp(b->type, "b") == 0) {
		(void)buf_adds(&b->out, *b->text.p == '0' ? "false" : "true");
	} else if (!*b->type || strcmp(b->type, "n") == 0) {
		add_number(b);
	} else {
		add_string(&b->out, buf_str(&b->text));
	}
	b->has_value = true;
	keep_merged(b, start);
}

static void add_merge(struct book *b, const char *range)
{
	struct import_reference from, to;
	if (!import_take_reference(&range, &from) || *range != ':')
		return;
	range++;
	if (!import_take_reference(&range, &to) || to.row <= from.row ||
	    from.column >= IMPORT_COLUMNS_MAX)
		return;
	if (b->merges.n == MERGES_MAX)
		fail(b, "the sheet has too many merged cells");
	vec_push(&b->merges, (struct merge){ from.row, to.row, from.column });
}

static void begin_merges(struct book *b)
{
	for (; b->next_merge < b->merges.n && b->merges.v[b->next_merge].first <= b->row;
	     b->next_merge++) {
		const struct merge *m = &b->merges.v[b->next_merge];
		free(b->repeated[m->column].text);
		b->repeated[m->column] = (struct repeated){ m->first, m->last, NULL };
	}
}

/* Only the first cell of a shared formula has its text. */
static void end_formula(struct book *b)
{
	const bool total = b->expression.len ? !b->expression.overflow &&
	                                               import_sums_column(buf_cstr(&b->expression),
	                                                                  b->column, b->row)
	                                     : json_object_get(b->shared_totals, b->shared) != NULL;
	if (total && *b->shared && json_object_size(b->shared_totals) < IMPORT_TOTALS_MAX)
		json_object_set_new(b->shared_totals, b->shared, json_true());
	b->total_row |= total;
}

static void open_cell(struct book *b, const char *tag, const char **attributes)
{
	const char *place = attribute(attributes, "r");
	uint64_t n = 0;
	if (strcmp(tag, "row") == 0) {
		n = str_to_u64(str_of(place), &n) == 0 ? n : b->row + 1;
		for (size_t blank = 0; b->fd >= 0 && ++b->row < n && blank < IMPORT_COLUMNS_MAX;
		     blank++, b->records++)
			(void)buf_addc(&b->out, '\n');
		b->row = n;
		b->column = b->written = 0;
		b->total_row = b->has_value = false;
		if (b->fd >= 0)
			begin_merges(b);
	} else if (strcmp(tag, "mergeCell") == 0 && b->fd < 0) {
		add_merge(b, attribute(attributes, "ref"));
	} else if (strcmp(tag, "f") == 0) {
		b->formula = b->in_formula = true;
		buf_reset(&b->expression);
		(void)snprintf(b->shared, sizeof(b->shared), "%s", attribute(attributes, "si"));
	} else if (strcmp(tag, "c") == 0) {
		for (; *place >= 'A' && *place <= 'Z' && n < UINT32_MAX; place++)
			n = n * 26 + (uint64_t)(*place - 'A' + 1);
		if (n && n - 1 < b->column)
			fail(b, "the cells are out of order");
		b->column = n ? n - 1 : b->column;
		b->style = str_to_u64(str_of(attribute(attributes, "s")), &n) == 0 ? n : 0;
		(void)snprintf(b->type, sizeof(b->type), "%s", attribute(attributes, "t"));
		b->formula = false;
		buf_reset(&b->text);
	}
}

static void flush(struct book *b)
{
	b->size += (int64_t)b->out.len;
	if (b->out.overflow || b->size > b->job->temp_max)
		fail(b, "the sheet is too large");
	else if (fd_write_all(b->fd, buf_cstr(&b->out), b->out.len, b->err) == 0 &&
	         !b->job->progress(b->job->arg, "Converting", b->size, 0))
		(void)err_set(b->err, -ECANCELED, "cancelled");
	buf_reset(&b->out);
}

static void close_cell(struct book *b, const char *tag)
{
	if (strcmp(tag, "c") == 0) {
		if (b->formula && !b->text.len && strcmp(b->type, "str") != 0)
			fail(b, "a formula has no result; open and save the workbook in Excel");
		else if (b->formula && import_is_stale(buf_str(&b->expression), buf_str(&b->text)))
			fail(b, "the formulas have not been calculated; open and save the workbook "
			        "in Excel, or export the report as CSV");
		else if (b->text.len && b->column >= IMPORT_COLUMNS_MAX)
			fail(b, "the sheet has too many columns");
		else if (b->text.len && b->fd >= 0)
			add_cell(b);
		else if (b->text.len)
			b->width = MAX(b->width, b->column + 1);
		b->column++;
	} else if (strcmp(tag, "f") == 0 && b->fd >= 0) {
		end_formula(b);
	} else if (strcmp(tag, "row") == 0 && b->fd >= 0) {
		if (b->written || b->has_value) { /* a blank row stays blank */
			move_to(b, b->width - 1);
			repeat_merged(b);
		}
		for (; b->written + 1 < b->width; b->written++)
			(void)buf_addc(&b->out, ',');
		(void)buf_addc(&b->out, '\n');
		b->records++;
		if (b->total_row && !b->in->checked)
			vec_push(&b->in->formulas, b->records);
		if (b->in->formulas.n > IMPORT_TOTALS_MAX)
			fail(b, "the sheet has too many totals rows");
		if (b->out.len >= IMPORT_CHUNK)
			flush(b);
	}
}

static int find_sheet(struct book *b)
{
	int rc = parse(b, "xl/workbook.xml", INDEX_MAX, open_index, NULL);
	if (rc == IMPORT_END)
		return err_set(b->err, -EINVAL,
		               "ZIP archives other than .xlsx workbooks are not supported; extract "
		               "the archive, or save the sheet as CSV");
	if (rc == 0 && (!b->relation || (b->n_sheets > 1 && !b->job->options.sheet)))
		return err_set(b->err, -EINVAL,
		               "specify --sheet with one of the workbook's sheets: %s",
		               buf_cstr(&b->sheets));
	return rc < 0 ? rc : parse(b, "xl/_rels/workbook.xml.rels", INDEX_MAX, open_relation, NULL);
}

static int convert(struct book *b)
{
	if (find_sheet(b) < 0 ||
	    parse(b, "xl/styles.xml", INDEX_MAX, open_style, close_style) < 0 ||
	    parse(b, "xl/sharedStrings.xml", STRINGS_MAX, NULL, close_string) < 0 ||
	    parse(b, b->path ? b->path : "", INT64_MAX, open_cell, close_cell) < 0)
		return b->err->code;
	if (!b->width)
		return err_set(b->err, -EINVAL, "the sheet is empty");
	b->row = 0;
	import_sort_lines(&b->merges);
	b->fd = fd_temp_file(b->job->temp_dir, b->err);
	if (b->fd >= 0 && parse(b, b->path, INT64_MAX, open_cell, close_cell) == 0)
		flush(b);
	if (b->filled)
		(void)buf_adds(&b->in->notes, "Note: text and dates in merged cells are repeated "
		                              "in each of their rows\n");
	return b->err->code;
}

int import_workbook_convert(const struct import_job *job, struct import_input *in, struct err *err)
{
	struct err why = ERR_INIT;
	struct book b = { .job = job,
		          .in = in,
		          .err = &why,
		          .sheets = BUF_INIT(ERR_MSG_MAX / 2),
		          .formats = json_object(),
		          .strings = BUF_INIT(STRINGS_MAX),
		          .text = BUF_INIT(CELL_MAX),
		          .out = BUF_INIT(IMPORT_ROW_MAX),
		          .expression = BUF_INIT(FORMULA_MAX),
		          .shared_totals = json_object(),
		          .repeated = xcalloc(IMPORT_COLUMNS_MAX, sizeof(struct repeated)),
		          .fd = -1 };
	int rc = convert(&b);
	fd_closep(rc < 0 ? &b.fd : &in->fd);
	if (rc == 0) {
		in->fd = b.fd;
		in->size = b.size;
		in->workbook = true;
	}
	for (size_t i = 0; i < IMPORT_COLUMNS_MAX; i++)
		free(b.repeated[i].text);
	free(b.repeated);
	json_decref(b.shared_totals);
	vec_free(&b.merges);
	buf_free(&b.expression);
	free(b.relation);
	free(b.path);
	json_decref(b.formats);
	vec_free(&b.styles);
	vec_free(&b.ends);
	buf_free(&b.sheets);
	buf_free(&b.strings);
	buf_free(&b.text);
	buf_free(&b.out);
	return rc < 0 ? err_set(err, rc, "%s", why.msg) : 0;
}
