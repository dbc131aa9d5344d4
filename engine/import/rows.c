/* Reads the rows of one CSV or JSON file and maps their fields to columns. */
#include "engine/common/formats/literal.h"
#include "engine/import/parquet_rows.h"
#include "engine/import/warnings.h"

enum {
	NAME_MAX_BYTES = 240,
	TOKEN_MAX = 16,
	FOOTER_BYTES_MAX = 4096,
	EXAMPLES = 5,
	LISTED_MAX = 1000, /* line numbers of skipped rows */
	DOUBTED_MAX = 50,  /* the same, in an error */
	EXAMPLE_BYTES = 40
};

static int invalid(const struct import_rows *r, const char *problem, struct err *err)
{
	return err_set(err, -EINVAL, "%s %lld: %s", r->place.unit, (long long)r->place.number,
	               problem);
}

static int next_record(struct import_rows *r, struct str *ret, struct err *err)
{
	size_t n;
	int rc = 0;
	while (!(n = csv_scan(&r->layout.csv, &(struct csv_scan){ 0 }, r->in->rest)) && rc == 0)
		rc = import_input_more(r->in, err);
	if (rc < 0 || !r->in->rest.len)
		return rc;
	*ret = import_cut_record(&r->in->rest, n);
	r->bytes = ret->len;
	r->place.number = ++r->lines;
	for (const char *p = ret->p;
	     !r->in->workbook && (p = memchr(p, '\n', (size_t)(ret->p + ret->len - p))); p++)
		r->lines++;
	return 0;
}

static struct str first_filled(const struct import_rows *r, size_t from, size_t n)
{
	struct str text = { "", 0 };
	for (size_t i = from; !text.len && i < n; i++)
		text = r->fields[i].p ? str_trim(r->fields[i]) : STR_LIT("\\N");
	return text;
}

static bool only_remains(const struct import_input *in, const char *characters)
{
	return in->offset == in->size && strspn(in->rest.p, characters) >= in->rest.len;
}

/* Whether no later row has text beyond its first field. */
static bool only_notes_remain(const struct import_rows *r)
{
	const struct csv_dialect *csv = &r->layout.csv;
	const char padding[] = { *csv->separator.text, ' ', '\t', 0 };
	char scratch[FOOTER_BYTES_MAX];
	struct str rest = r->in->rest, field;
	for (size_t left = sizeof(scratch); rest.len;) {
		struct str note =
			import_cut_record(&rest, csv_scan(csv, &(struct csv_scan){ 0 }, rest));
		while (note.len && strchr(padding, note.p[note.len - 1]))
			note.len--;
		if (note.len >= left || csv_split(csv, note, scratch, &field, 1) > 1)
			return false;
		left -= note.len;
	}
	return true;
}

/* A totals row or a note ends the table if only notes follow it. */
static bool begins_footer(const struct import_rows *r, struct str label, bool note)
{
	return r->layout.width > 1 && r->in->offset == r->in->size &&
	       (note || import_name_ends_table(label)) &&
	       (only_remains(r->in, " \t\r\n,;|\"") || only_notes_remain(r));
}

/* The cell that makes the row resemble a total. */
static struct str total_label(const struct import_rows *r, struct str otherwise)
{
	for (size_t i = 0; i < r->im->columns.n; i++)
		if (&r->cells[i] != r->title_cell && r->cells[i].text.p &&
		    import_label_classify(r->cells[i].text, i).word)
			return r->cells[i].text;
	return otherwise;
}

/* Whether the current row is known to be no data; then it is counted. */
static bool skips(struct import_rows *r, struct str label, bool header)
{
	struct import_input *in = r->in;
	const bool stops = in->mismatch && r->im->job->options.totals != IMPORT_TOTALS_FORCE;
	const int64_t line = r->place.number, listed = stops              ? DOUBTED_MAX
	                                               : in->mismatch     ? INT64_MAX
	                                               : in->skips_totals ? LISTED_MAX
	                                                                  : EXAMPLES;
	if (!header && !(in->footer && line >= in->footer) &&
	    !import_is_listed(&in->totals, &r->next_total, line))
		return false;
	label = import_clip(in->mismatch ? total_label(r, label) : label, EXAMPLE_BYTES);
	if (in->skipped < (in->mismatch && !stops ? LISTED_MAX : EXAMPLES))
		(void)buf_addf(&in->examples, "%s%s %lld ('%.*s')", in->skipped ? ", " : "",
		               r->place.unit, (long long)line, STR_ARG(label));
	else if (in->skipped < listed)
		(void)buf_addf(&in->examples, ", %lld", (long long)line);
	else if (in->skipped == listed)
		(void)buf_adds(&in->examples,
		               stops ? " and others (--dry-run with it lists all)" : " and others");
	in->skipped++;
	return true;
}

int import_by_line(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

static bool omits(struct import_rows *r)
{
	const size_t first = r->next_omitted;
	while (r->next_omitted < r->omit.n && r->omit.v[r->next_omitted] == r->place.number)
		r->next_omitted++;
	r->in->skipped_headings += r->next_omitted > first;
	return r->next_omitted > first;
}

/* Skips blank rows. *ret_n: the number of fields. */
static int next_filled(struct import_rows *r, struct str *ret_record, size_t *ret_n,
                       struct err *err)
{
	do {
		int rc = next_record(r, ret_record, err);
		if (rc != 0)
			return rc;
		*ret_n = csv_split(&r->layout.csv, *ret_record,
		                   buf_reserve(&r->scratch, ret_record->len + 1), r->fields,
		                   IMPORT_COLUMNS_MAX);
		if (*ret_n > IMPORT_COLUMNS_MAX)
			return invalid(r,
			               *ret_n == CSV_MALFORMED
			                       ? "a quote is misplaced or not closed; if quotes "
			                         "are ordinary text, specify --quote none, or "
			                         "--escape backslash for \\\""
			                       : "too many fields",
			               err);
	} while (!first_filled(r, 0, *ret_n).len);
	return 0;
}

/* Tolerates empty fields after the last column. */
static int check_width(struct import_rows *r, size_t n, struct err *err)
{
	const size_t width = r->layout.width;
	for (; r->im->job->options.ragged && n < width; n++)
		r->fields[n] = STR_LIT("");
	if (n >= width && !first_filled(r, width, n).len)
		return 0;
	return err_set(
		err, -EINVAL,
		"%s %lld: expected %zu fields but found %zu; check its quoting, or specify %s",
		r->place.unit, (long long)r->place.number, width, n,
		r->in->workbook ? "--ragged or --skip" : "--ragged, --separator or --skip");
}

/* The header ends with a separator, and this row with a value. A short row that ends with a separator has lost some other field. */
static bool lacks_last_separator(const struct import_rows *r, struct str record, size_t n)
{
	return r->layout.header && n + 1 == r->layout.width &&
	       r->im->columns.v[r->column_of[n]].unnamed &&
	       (first_filled(r, n - 1, n).len || str_ends(record, "\""));
}

static void set_cells(struct import_rows *r, size_t n)
{
	const unsigned readings = READ_SCALAR & ~r->im->job->options.excluded;
	for (size_t i = 0; i < r->layout.width; i++) {
		const struct str f = r->fields[i];
		r->cells[r->column_of[i]] =
			(struct import_cell){ i < n && f.p && f.len ? f : (struct str){ 0 },
			                      readings };
	}
}

static int next_data(struct import_rows *r, struct str *ret_record, struct err *err)
{
	for (;;) {
		const int64_t before = r->lines;
		struct err why;
		size_t n = 0;
		int rc = next_filled(r, ret_record, &n, err);
		if (rc != 0)
			return rc;
		if (omits(r))
			continue;
		const struct str label = first_filled(r, 0, n);
		/* A single cell after a blank row. */
		const bool note = r->place.number > before + 1 && !first_filled(r, 1, n).len;
		const bool detects = r->im->job->options.totals != IMPORT_TOTALS_KEEP;
		if (!r->in->footer && detects && begins_footer(r, label, note)) {
			r->in->last_total = note ? 0 : r->place.number;
			r->in->footer = r->place.number + !note;
		}
		set_cells(r, n);
		/* A printed report repeats its header on each page. */
		const bool header = detects && n > 1 && ret_record->len == r->header_bytes &&
		                    str_hash(*ret_record, 0) == r->header_hash;
		if (skips(r, label, header)) {
			if (!header)
				(void)import_heading_apply(r, true);
			continue;
		}
		if (r->place.number == r->in->last_total ||
		    lacks_last_separator(r, *ret_record, n) || check_width(r, n, &why) == 0)
			return 0;
		if (r->im->decided && r->im->sampled)
			return IMPORT_MISFIT;
		if (!r->im->decided && r->malformed++ < EXAMPLES)
			import_problem(r->im, NULL, "%s: %s", r->in->name, why.msg);
	}
}

/* A workbook's text cells are quoted. Its numbers have a decimal point, whatever mark the text uses. */
static void mark_numbers(struct import_rows *r, struct str record)
{
	bool quoted = false;
	for (size_t i = 0, field = 0; i < record.len && field < r->layout.width; i++) {
		struct import_cell *cell = &r->cells[r->column_of[field]];
		quoted ^= record.p[i] == '"';
		if (!quoted && record.p[i] == '.') {
			cell->readings = (cell->readings & ~(unsigned)READ_COMMA) | READ_POINT;
			r->im->columns.v[r->column_of[field]].numeric_cells = true;
		}
		field += !quoted && record.p[i] == ',';
	}
}

/* Marks the cells that are the word NULL without quotes. A workbook's quotes are not the user's. */
static void mark_nulls(struct import_rows *r, struct str record)
{
	const struct csv_dialect *csv = &r->layout.csv;
	bool quoted = false, any = false;
	for (size_t i = 0; i < r->layout.width; i++)
		any |= import_is_marker(r->cells[r->column_of[i]].text);
	for (size_t i = 0, field = 0; any && i < record.len && field < r->layout.width; i++) {
		struct import_cell *cell = &r->cells[r->column_of[field]];
		const char c = record.p[i];
		if ((c | ' ') == 'n' && (!quoted || r->in->workbook) &&
		    import_is_marker(cell->text))
			cell->readings |= READ_MARKER;
		if (c == csv->enclose && (quoted || !i || record.p[i - 1] == c ||
		                          record.p[i - 1] == *csv->separator.text || csv->trim))
			quoted = !quoted;
		r->im->quotes_strings |= quoted && !r->in->workbook;
		field += !quoted && c == *csv->separator.text;
		i += c == csv->escape;
	}
}

static int next_csv(struct import_rows *r, struct err *err)
{
	struct str record = { "", 0 };
	do {
		const int rc = next_data(r, &record, err);
		if (rc != 0)
			return rc;
	} while (!import_heading_apply(r, false));
	if (r->in->workbook)
		mark_numbers(r, record);
	mark_nulls(r, record);
	return 0;
}

/* Appends to a column name, without control characters and within the length limit. */
static void add_name(struct buf *name, struct str part)
{
	part = import_trim(part.p ? part : STR_LIT(""));
	bool space = true;
	for (size_t i = 0;
	     i < part.len && (name->len < NAME_MAX_BYTES || (part.p[i] & 0xc0) == 0x80); i++) {
		bool control = (uint8_t)part.p[i] < ' ';
		if (!control && space && name->len)
			(void)buf_addc(name, ' ');
		if (!control)
			(void)buf_addc(name, part.p[i]);
		space = control;
	}
}

static int map_field(struct import_rows *r, size_t field, struct buf *name, struct err *err)
{
	bool unnamed = !name->len;
	size_t *column = &r->column_of[field];
	if (!r->layout.header)
		(void)buf_adds(name, data_text(json_array_get(r->im->target, field), "0"));
	if (!name->len)
		(void)buf_addf(name, "column_%zu", field + 1);
	int rc = import_column_named(r->im, buf_str(name), column, err);
	for (size_t len = name->len, suffix = field + 1; rc == 0 && r->cells[*column].readings;
	     suffix++) {
		name->len = len;
		(void)buf_addf(name, "_%zu", suffix);
		rc = import_column_named(r->im, buf_str(name), column, err);
	}
	if (rc == 0) {
		r->cells[*column].readings = READ_SCALAR;
		r->im->columns.v[*column].unnamed =
			unnamed && (r->layout.header || (field + 1 == r->layout.width &&
		                                         field >= json_array_size(r->im->target)));
	}
	return rc;
}

static int map_title(struct import_rows *r, struct err *err)
{
	size_t at = 0;
	const int rc = import_column_named(r->im, STR_LIT(IMPORT_HEADING), &at, err);
	if (rc == 0 && !r->cells[at].readings) {
		r->title_cell = &r->cells[at];
		r->title_cell->readings = READ_NONE;
	}
	return rc;
}

static int open_csv(struct import_rows *r, struct err *err)
{
	struct import_layout *l = &r->layout;
	struct str skipped = { "", 0 };
	size_t before = r->im->columns.n;
	struct import_options o = r->im->job->options;
	o.separator = r->in->workbook ? ',' : o.separator;
	int rc = import_detect_layout(r->in->rest, r->in->offset == r->in->size, &o, l, err);
	if (rc < 0)
		return rc;
	autofree struct buf *names = xcalloc(l->width, sizeof(*names));
	for (size_t i = 0; i < l->width; i++)
		names[i].max = IMPORT_CHUNK;
	for (size_t i = 0; rc == 0 && i < l->skip; i++)
		rc = next_record(r, &skipped, err);
	for (size_t row = 0; rc == 0 && row < l->header; row++) {
		size_t n = 0;
		if ((rc = next_filled(r, &skipped, &n, err)) == 0)
			rc = check_width(r, n, err);
		r->header_bytes = rc ? 0 : skipped.len;
		r->header_hash = rc ? 0 : str_hash(skipped, 0);
		for (size_t i = 0; rc == 0 && i < l->width; i++)
			if (!str_eq(buf_str(&names[i]),
			            import_trim(r->fields[i].p ? r->fields[i] : STR_LIT(""))))
				add_name(&names[i], r->fields[i]); /* once for a merged cell */
	}
	for (size_t i = 0; i < l->width; buf_free(&names[i++]))
		rc = rc ? rc : map_field(r, i, &names[i], err);
	if (rc == 0 && r->im->titled)
		rc = map_title(r, err);
	for (size_t i = 0; rc == 0 && before && !r->im->decided && i < r->im->columns.n; i++)
		if ((i >= before || !r->cells[i].readings) && !r->im->columns.v[i].unnamed)
			return err_set(err, -EINVAL,
			               "column '%s' is not in all files; load them separately",
			               r->im->columns.v[i].name);
	r->copyable = !r->omit.n && l->width == r->im->columns.n && !l->csv.trim &&
	              *l->csv.delimiter.text == '\n' && strchr(",;|\t", *l->csv.separator.text);
	for (size_t i = 0; i < l->width; i++)
		r->copyable &= r->column_of[i] == i;
	return rc == IMPORT_END ? err_set(err, -EINVAL, "the file has no rows") : rc;
}

/* Moves past the punctuation between objects. */
static int seek_object(struct import_rows *r, struct err *err)
{
	struct str *rest = &r->in->rest;
	for (;;) {
		if (literal_accept(rest, r->in_array ? ']' : '[')) {
			r->in_array = !r->in_array;
		} else if (!literal_accept(rest, ',')) {
			if (rest->len)
				return *rest->p == '{' ? 0
				                       : invalid(r, "expected a JSON object", err);
			int rc = import_input_more(r->in, err);
			if (rc != 0)
				return rc > 0 && r->in_array
				               ? invalid(r,
				                         "the JSON array is not closed; the file "
				                         "may be truncated",
				                         err)
				               : rc;
		}
	}
}

static int next_object(struct import_rows *r, struct str *ret, struct err *err)
{
	int rc = seek_object(r, err);
	while (rc == 0) {
		struct str rest = r->in->rest, object;
		if (literal_json(&rest, &object) && literal_open(object, "{}", ret)) {
			r->in->rest = rest;
			return 0;
		}
		/* No token spans lines, so an error before a line end is not caused by the window's end. */
		bool incomplete = !memchr(rest.p, '\n', rest.len) || rest.len < TOKEN_MAX;
		if (!incomplete || (rc = import_input_more(r->in, err)) == IMPORT_END)
			return invalid(r, "invalid or incomplete JSON", err);
	}
	return rc;
}

/* API responses wrap their rows: {"count": 2, "items": [{…}, {…}]}. */
static bool unwrap(struct import_rows *r, struct str members)
{
	struct str key, value, name = { "", 0 }, array = { "", 0 };
	size_t arrays = 0;
	if (r->place.number > 1 || r->in_array || !only_remains(r->in, " \t\r\n"))
		return false;
	while (literal_next(&members, &key, &value)) {
		struct str inside = value;
		if (literal_accept(&inside, '[') && literal_accept(&inside, '{')) {
			arrays++;
			name = key;
			array = value;
		}
	}
	if (arrays != 1)
		return false;
	import_note(r->im,
	            "%s: reading only the array %.*s; to load the object as one row, enclose it "
	            "in [ ]\n",
	            r->in->name, STR_ARG(name));
	r->in->rest = array;
	return true;
}

/* A JSON string is converted only if it is an ISO date, or if the column's type or an option asks for it. */
static unsigned string_readings(const struct import_rows *r, struct import_column *c,
                                struct str text)
{
	const unsigned excluded = r->im->job->options.excluded;
	struct import_value v;
	unsigned readings = READ_NONE;
	if (c->stored_as_number || excluded & READ_NUMBER)
		readings |= READ_NUMBER;
	else if (!r->im->decided && !c->quoted_values && c->untyped <= 1 && text.len)
		c->quoted_values = import_parse(text, READ_POINT, &v) && v.shape.scale;
	if (c->stored_as_date || excluded & READ_DATE ||
	    (text.len > 7 && text.p[4] == '-' && text.p[7] == '-'))
		readings |= READ_DATE;
	return readings & ~excluded;
}

static int read_member(struct import_rows *r, size_t position, struct str key, struct str value,
                       struct err *err)
{
	size_t *column = &r->column_of[position % IMPORT_COLUMNS_MAX];
	key = literal_text(key, &r->scratch);
	if (*column >= r->im->columns.n || !str_eqs(key, r->im->columns.v[*column].name)) {
		_cleanup_buf_ struct buf name = BUF_INIT(IMPORT_CHUNK);
		add_name(&name, key);
		int rc = import_column_named(r->im, name.len ? buf_str(&name) : STR_LIT("column"),
		                             column, err);
		if (rc != 0)
			return rc;
	}
	struct import_cell *cell = &r->cells[*column];
	if (cell->readings)
		return err_set(
			err, -EINVAL,
			"object %lld: duplicate key '%.*s' (column names are case-insensitive)",
			(long long)r->place.number, STR_ARG(key));
	struct str text = literal_text(value, &r->scratch);
	cell->readings = literal_is_quoted(value)
	                         ? string_readings(r, &r->im->columns.v[*column], text)
	                 : *value.p == '{' || *value.p == '[' ? READ_JSON
	                                                      : READ_POINT | READ_BOOL;
	if (text.p) {
		cell->text = (struct str){ r->text.p + r->text.len, text.len };
		(void)buf_add(&r->text, text.p, text.len);
	}
	return 0;
}

static int next_json(struct import_rows *r, struct err *err)
{
	struct str members = { "", 0 }, key, value;
	r->place.number++;
	int rc = next_object(r, &members, err);
	if (rc == 0 && unwrap(r, members))
		rc = next_object(r, &members, err);
	memset(r->cells, 0, r->im->columns.n * sizeof(*r->cells));
	r->bytes = members.len;
	buf_reset(&r->text);
	(void)buf_reserve(&r->text, members.len + 1); /* cells point into it, so it must not move */
	for (size_t i = 0; rc == 0 && literal_next(&members, &key, &value); i++)
		rc = read_member(r, i, key, value, err);
	return rc;
}

static bool is_json(const struct import_input *in)
{
	struct str head = in->rest;
	(void)literal_accept(&head, '[');
	return import_is_one_of(str_of(strrchr(in->name, '.')),
	                        IMPORT_WORDS(".json", ".jsonl", ".ndjson")) ||
	       (literal_accept(&head, '{') &&
	        (literal_accept(&head, '"') || literal_accept(&head, '}')));
}

static int open_text(struct import_rows *r, struct err *err)
{
	struct import *im = r->im;
	struct import_input *in = r->in;
	const struct import_options *o = &im->job->options;
	for (const char *p = o->omit; p && *p; p += strspn(p, ", ")) {
		vec_push(&r->omit, strtoll(p, NULL, 10));
		p += strcspn(p, ", ");
	}
	import_sort_lines(&r->omit);
	if (import_input_rewind(in, o->encoding, err) < 0)
		return err->code;
	r->scratch.max = r->text.max = in->window.max + 1;
	in->json = !o->separator && !in->workbook && is_json(in);
	in->unit = r->in->json ? "object" : in->workbook ? "row" : "line";
	r->place = (struct import_place){ in->name, in->unit, 0 };
	in->skipped = in->skipped_headings = 0;
	buf_reset(&in->examples);
	if (r->in->json &&
	    (o->has_skip || o->has_header || o->unquoted || o->backslash || o->ragged))
		import_note(im, "Warning: CSV options are ignored for %s\n", in->name);
	return r->in->json ? 0 : open_csv(r, err);
}

int import_rows_open(struct import *im, struct import_input *in, struct import_rows **ret,
                     struct err *err)
{
	_cleanup_(import_rows_closep) struct import_rows *r = xcalloc(1, sizeof(*r));
	r->im = im;
	r->in = in;
	const int rc = in->parquet ? import_parquet_open(r, err) : open_text(r, err);
	if (rc == 0)
		*ret = TAKE_PTR(r);
	return rc < 0 ? err_wrap(err, "%s", in->name) : rc;
}

int import_rows_next(struct import_rows *r, struct err *err)
{
	int rc = r->parquet    ? import_parquet_next(r, err)
	         : r->in->json ? next_json(r, err)
	                       : next_csv(r, err);
	while (rc == 0 && r->in->json &&
	       (omits(r) || skips(r, r->cells->text.p ? r->cells->text : STR_LIT(""), false)))
		rc = next_json(r, err);
	if (rc == IMPORT_END && r->next_omitted < r->omit.n)
		rc = err_set(err, -EINVAL, "--omit needs data rows, but %s %lld is not one",
		             r->place.unit, (long long)r->omit.v[r->next_omitted]);
	return rc < 0 ? err_wrap(err, "%s", r->in->name) : rc;
}

void import_rows_close(struct import_rows *r)
{
	import_input_release(r->in);
	if (r->parquet)
		import_parquet_close(r->parquet);
	if (r->report) {
		import_warnings_free(r->warnings);
		import_model_free(r->report);
	}
	buf_free(&r->scratch);
	buf_free(&r->text);
	for (size_t i = 0; i < IMPORT_KEY_COLUMNS; i++)
		buf_free(&r->keys[i]);
	buf_free(&r->title);
	vec_free(&r->titles);
	vec_free(&r->omit);
	json_decref(r->samples);
	free(r);
}
