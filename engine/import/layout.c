/* Detects the separator, title rows and header of a CSV file from its first records. */
#include "engine/import/import_priv.h"

enum { RECORDS = 200, PREAMBLE_MAX = 20, MASK_COLUMNS = 64, NUMBERED_MIN = 6 };

struct record {
	size_t index, fields, extent;         /* extent: up to the last field that is not empty */
	uint64_t typed, text, years, periods; /* by column; periods: also 202601 and dates */
	uint64_t last, rising; /* the last integer; how many are 1 more than the one before */
	uint64_t names[2];     /* hashes of the last two texts */
	bool comment, padded, repeats;
};

struct survey { /* of the records that are not blank */
	struct record records[RECORDS];
	size_t n, width, matching;
	bool has_tabs; /* within a field */
};

/* 2026, 202601, 2026012 (SAP's fiscal period) or 20260131 */
static bool is_period(uint64_t n)
{
	static const uint64_t forms[][2] = { { 1, 0 }, { 100, 53 }, { 1000, 16 }, { 10000, 1231 } };
	for (size_t i = 0; i < ARRAY_LEN(forms); i++)
		if (n / forms[i][0] >= 1900 && n / forms[i][0] <= 2100 &&
		    n % forms[i][0] <= forms[i][1] && (!i || n % forms[i][0]))
			return true;
	return false;
}

static void classify(struct str field, size_t column, struct record *r)
{
	struct str text = import_trim(field);
	struct import_value v;
	uint64_t bit = column < MASK_COLUMNS ? 1ULL << column : 0, year = 0;
	if (text.len)
		r->extent = column + 1;
	r->padded |= column && text.len && *field.p == ' ';
	if (!bit || import_is_missing(text))
		return;
	bool typed = str_to_u64(text, &year) == 0;
	bool period = typed && is_period(year);
	r->rising += typed && year == r->last + 1;
	r->last = year;
	for (unsigned reading = 1; !typed && reading & READ_SCALAR; reading <<= 1) {
		typed = import_parse(text, reading, &v);
		period = typed && reading & READ_DATE;
	}
	const uint64_t name = str_hash(text, 0);
	r->repeats |= name == r->names[0] || name == r->names[1];
	r->names[column % 2] = name;
	r->periods |= period ? bit : 0;
	*(typed ? &r->typed : &r->text) |= bit;
	r->years |= year >= 1900 && year <= 2100 ? bit : 0;
}

static void survey(struct str head, bool complete, const struct import_layout *l, struct survey *s)
{
	autofree char *scratch = xmalloc(head.len + 1);
	autofree struct str *fields = xcalloc(IMPORT_COLUMNS_MAX, sizeof(*fields));
	*s = (struct survey){ .width = 1 };
	for (size_t index = 0; head.len && s->n < RECORDS; index++) {
		size_t n = csv_scan(&l->csv, &(struct csv_scan){ 0 }, head);
		if (!n && !complete && s->n)
			break;
		struct str line = import_cut_record(&head, n);
		struct record r = { .index = index, .comment = str_starts(line, "#") };
		r.fields = csv_split(&l->csv, line, scratch, fields, IMPORT_COLUMNS_MAX);
		if (r.fields == CSV_MALFORMED) {
			r.fields = 1;
			fields[0] = line;
		}
		for (size_t i = 0; i < MIN(r.fields, IMPORT_COLUMNS_MAX); i++) {
			const struct str field = fields[i].p ? fields[i] : STR_LIT("null");
			s->has_tabs |= memchr(field.p, '\t', field.len) != NULL;
			classify(field, i, &r);
		}
		if (r.extent && index >= l->skip)
			s->records[s->n++] = r;
	}
	for (size_t i = 0; i < s->n; i++) {
		size_t width = s->records[i].fields, matching = 0;
		for (size_t k = i; k < s->n; k++)
			matching += s->records[k].fields == width;
		/* A separator that occurs in a few rows only is part of the text. */
		bool credible = i == 0 || (matching > 1 && 2 * matching > s->n - i);
		if (width > 1 && credible && matching > s->matching) {
			s->width = width;
			s->matching = matching;
		}
	}
}

static void set_separator(struct import_layout *l, char separator)
{
	csv_mark_init(&l->csv.separator, (char[]){ separator, 0 });
}

/* The comma comes last and loses ties, because it also occurs in numbers and text. */
static char best_separator(struct str head, bool complete, struct import_layout *l,
                           struct survey *s)
{
	char best = ',';
	size_t most = 0;
	for (const char *c = "\t;|,"; *c; c++) {
		set_separator(l, *c);
		survey(head, complete, l, s);
		size_t score = 2 * s->matching + (s->n && s->records[0].fields > 1 ? 3 : 0);
		if (s->matching && score > most) {
			best = *c;
			most = score;
			l->other_separator = 0;
		} else if (best == '\t' && score == most && !s->has_tabs) {
			l->other_separator = *c;
		}
	}
	return best;
}

static size_t count_titles(const struct survey *s)
{
	size_t extent = 0, n = 0;
	for (size_t i = 0; i < s->n; i++)
		if (s->records[i].fields == s->width)
			extent = MAX(extent, s->records[i].extent);
	for (; n + 1 < s->n; n++) {
		const struct record *r = &s->records[n];
		bool odd = r->fields != s->width;
		if (!(r->comment && odd) && !(r->extent < extent && (r->extent <= 2 || odd)))
			break;
	}
	return n;
}

/* Whether the record has text in a column that holds only numbers or dates below it. */
static bool labels_columns(const struct survey *s, size_t at)
{
	uint64_t typed = 0, text = 0;
	for (size_t i = at + 1; i < s->n; i++) {
		typed |= s->records[i].typed;
		text |= s->records[i].text;
	}
	return at < s->n && s->records[at].text & typed & ~text;
}

/* Without such evidence, the narrow row before it could be the header, and this one data. */
static bool follows_title(const struct survey *s, size_t at)
{
	const struct record *r = &s->records[at], *title = r - 1;
	if (at > PREAMBLE_MAX && title->extent > 1) /* they may be a table of their own */
		return title->comment;
	return title->comment || r->index > title->index + 1 ||
	       (title->extent == 1 && r->extent > 2) || (at + 1 < s->n && r->text & r[1].typed) ||
	       labels_columns(s, at);
}

/* Whether the record could name the periods of a budget, with amounts below them. */
static bool names_periods(const struct survey *s, size_t at)
{
	const struct record *r = &s->records[at];
	uint64_t amounts = 0;
	for (size_t i = at + 1; i < s->n; i++)
		amounts |= s->records[i].typed & ~s->records[i].periods;
	if (r->rising >= NUMBERED_MIN && at + 1 < s->n && r[1].rising < NUMBERED_MIN)
		return true;
	return r->typed == r->periods &&
	       (r->years & (r->years - 1) || r->periods & ~r->years & amounts);
}

static int filled(const struct record *r)
{
	return __builtin_popcountll(r->text | r->typed);
}

/* The header ends where the amounts begin. Returns a later record than the first if the columns show that it does so there. */
static size_t last_header_row(const struct survey *s, size_t first)
{
	size_t last = first;
	bool data = false;
	int widest = 0;
	for (size_t i = first + 1; i + 1 < s->n && i < first + PREAMBLE_MAX; i++) {
		const struct record *r = &s->records[i];
		const bool labels = !r->typed && (r->extent > 1 || !data) && labels_columns(s, i);
		const struct record *line =
			r + 1 + (filled(r + 1) == 1 && !r[1].typed && i + 2 < s->n);
		const uint64_t amounts = line->typed & ~line->periods;
		/* The first column is no proof: its codes may begin with a few words. */
		data |= r[-1].typed != r[-1].periods;
		widest = MAX(widest, filled(r - 1));
		if (labels ? r->index > r[-1].index + 1 || (amounts && filled(r) > widest) ||
		                     (!data && i + 2 < s->n &&
		                      (amounts >> 1 || (i == first + 1 && !r[-1].typed)))
		           : !data && filled(r) > widest && r->years & (r->years - 1) & amounts &&
		                     names_periods(s, i))
			last = i;
	}
	return last;
}

static int detect_header(const struct survey *s, size_t first, struct import_layout *l,
                         struct err *err)
{
	const struct record *r = &s->records[first], *last = &s->records[last_header_row(s, first)],
			    *top = last;
	l->header = !r->typed;
	/* Rows above belong to the header until it gives each column a name of its own. */
	while (top > r && top->index == top[-1].index + 1 && top[-1].extent > 1 &&
	       top[-1].fields == top->fields &&
	       (top->repeats || (top == last && filled(top) <= filled(top - 1))))
		top--;
	const bool named = !r->typed || labels_columns(s, first) || names_periods(s, first);
	if (last > r)
		return err_set(err, -EINVAL,
		               "the header seems to end in row %zu; specify --skip %zu --header "
		               "%td, or --header %d if that row is data",
		               last->index + 1, top->index, last - top + 1, named || first);
	for (size_t i = first; r->typed && i; i--) /* headings follow the first blank row */
		top = s->records[i].index > s->records[i - 1].index + 1 ? &s->records[i] : top;
	if (first && (r->typed || !follows_title(s, first)))
		return err_set(
			err, -EINVAL,
			"row %zu has more fields than the rows before it, but may not be the "
			"header; specify --skip %zu --header %d if it is %s, or other values, or "
			"--separator",
			r->index + 1, (named ? r : top)->index, named,
			named ? "the header" : "data");
	if (r->typed && named)
		return err_set(
			err, -EINVAL,
			"row %zu could be a header or data; specify --header 1 or --header 0",
			r->index + 1);
	return 0;
}

int import_detect_layout(struct str head, bool complete, const struct import_options *o,
                         struct import_layout *ret, struct err *err)
{
	struct survey s;
	char separator = o->separator;
	*ret = (struct import_layout){ .skip = o->skip, .header = o->header };
	csv_dialect_init(&ret->csv, NULL);
	ret->csv.enclose = o->unquoted ? CSV_NONE : '"';
	ret->csv.escape = o->backslash ? '\\' : CSV_NONE;
	ret->csv.controls = o->backslash;
	size_t eol = strcspn(head.p, "\r\n");
	if (head.p[eol] == '\r' && head.p[eol + strspn(head.p + eol, "\r")] != '\n')
		csv_mark_init(&ret->csv.delimiter, "\r");
	if (eol == 5 && str_starts(head, "sep=")) { /* Excel's hint */
		separator = separator ? separator : head.p[4];
		ret->skip = MAX(ret->skip, 1);
	}
	set_separator(ret, separator ? separator : best_separator(head, complete, ret, &s));
	survey(head, complete, ret, &s);
	if (!s.n)
		return err_set(err, -EINVAL, "the file has no rows");
	size_t first = o->has_skip || (o->has_header && !o->header) ? 0 : count_titles(&s);
	ret->skip = s.records[first].index;
	ret->width = s.records[first].fields;
	for (size_t i = first; o->ragged && i < s.n; i++)
		ret->width = MAX(ret->width, s.records[i].extent);
	if (ret->width > IMPORT_COLUMNS_MAX)
		return err_set(err, -E2BIG, "the file has %zu columns; the limit is %d", ret->width,
		               IMPORT_COLUMNS_MAX);
	int rc = o->has_header ? 0 : detect_header(&s, first, ret, err);
	ret->csv.trim = ret->header && s.records[first].padded;
	return rc;
}

struct str import_cut_record(struct str *rest, size_t scanned)
{
	struct str record = { rest->p, scanned ? scanned - 1 : rest->len };
	size_t used = scanned ? scanned : rest->len;
	*rest = (struct str){ rest->p + used, rest->len - used };
	while (record.len && record.p[record.len - 1] == '\r')
		record.len--;
	return record;
}
