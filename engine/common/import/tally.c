#include "engine/common/import/tally.h"

#include <math.h>
#include <sys/param.h>

enum {
	AMOUNTS_MAX = 64,   /* numeric columns that are compared; all are summed */
	SHAPE_COLUMNS = 64, /* two bits each */
	HYPOTHESES = 6,
	LEVELS = 6,
	STALE_ROWS = 1000,
	SINGLES_MAX = 8,  /* consecutive groups of one row that nothing else marks as groups */
	REPEATS_MAX = 10, /* groups of one row for each larger group, unless they have labels */
	ROUNDING_MAX =
		5, /* units in the last place by which a total may differ from its rounded addends */
	ROUNDED_MIN = 10000, /* units; a smaller total must be exact */
	/* Evidence counts the decimal digits that would have to agree by chance. */
	SURE = 3,
	MARKED = 3, /* for a row that lacks a field, or has a label such as "Total" */
	MISMATCH = 2,
	COLUMN = 1 << 24, /* one more column that adds up outweighs all earlier matches */
};

typedef unsigned __int128 shape_t; /* which fields are filled, and which begin with a digit */

/* Sums wrap around, which keeps their differences exact. */
struct mark {
	uint64_t sum, addends;
};

struct boundary { /* where a group may begin */
	struct mark at[AMOUNTS_MAX];
	int64_t row;
	int level; /* of the total that ends here */
};

struct hypothesis {
	struct boundary starts[LEVELS];
	int depth, singles;
	shape_t common, lacked;  /* that all detail rows have; that some total lacks */
	shape_t total_shape;     /* of the last total, if it lacks anything */
	int64_t totals, sums;    /* sums: totals of several rows */
	int64_t groups, repeats; /* totals of several detail rows; of one, without a label */
	int64_t named, postings,
		blanks; /* with a value of their own; like journal lines; other repeats */
	int64_t evidence, odd_evidence, last_evidence, covered, last_row;
	int64_t alike, alike_line; /* rows that look like its totals, but do not add up */
	int64_t unfilled_line;     /* of the last detail row without amounts */
	bool labelled, unmarked_repeat;
	bool marks_groups; /* its last total of detail rows has a label and lacks a field */
	uint32_t found;    /* its last total in t->found, from 1 */
};

struct found {
	int64_t line;
	uint32_t previous;
	bool in_journal; /* it is a total even if the rows are a journal's */
};

struct amount {
	struct import_column *column;
	size_t index;
	int64_t value, previous; /* of the current row and the one before */
	bool negative;           /* some value was */
};

struct match {
	int evidence, codes;       /* codes: integers that may be account numbers */
	uint64_t addends, columns; /* columns: that add up, and not to zero */
	bool taxed, stray;         /* stray: it has an amount where the group has none */
};

struct import_tally {
	size_t n_columns, n_amounts, n_compared, n_hypotheses;
	const struct import_column *columns;
	struct amount *amounts;
	bool detect, overflowed, has_text, after_gap;
	const struct str *fields;
	struct buf above; /* the texts of the previous row, while there may be totals */
	int64_t rows, line, last_line; /* rows: those with amounts */
	shape_t shape, previous_shape;
	struct mark sums[AMOUNTS_MAX]; /* of the earlier rows */
	struct boundary section;       /* after the last heading or unusual row */
	struct hypothesis
		all[HYPOTHESES + 1]; /* the first: there are no totals; the last is scratch */
	VEC(struct found) found;
	import_lines suspects; /* rows that lack a field and mention a word such as "total" */
	bool last_labelled;    /* the last row lacks a field and has a label such as "Total" */
	struct heading {       /* a row that may be the total of the rows below it */
		int64_t values[AMOUNTS_MAX], line;
		struct boundary below;
		shape_t shape;
		bool odd;
	} first, heading;
	import_lines leading;
	int64_t headings, leading_evidence;
};

struct import_tally *import_tally_new(struct import *im, bool detect)
{
	struct import_tally *t = xcalloc(1, sizeof(*t));
	t->columns = im->columns.v;
	t->n_columns = im->columns.n;
	t->amounts = xcalloc(im->columns.n, sizeof(*t->amounts));
	for (size_t i = 0; i < im->columns.n; i++) {
		struct import_column *c = &im->columns.v[i];
		if (c->type == IMPORT_EXACT || c->type == IMPORT_DOUBLE)
			t->amounts[t->n_amounts++] = (struct amount){ .column = c, .index = i };
		t->has_text |= c->type == IMPORT_STRING;
	}
	t->n_compared = MIN(t->n_amounts, AMOUNTS_MAX);
	t->detect = detect && t->n_amounts;
	t->n_hypotheses = 1;
	t->above.max = IMPORT_CHUNK;
	t->all->depth = 1;
	t->all->starts->level = LEVELS;
	t->all->common = ~(shape_t)0;
	return t;
}

void import_tally_free(struct import_tally *t)
{
	if (!t)
		return;
	vec_free(&t->found);
	vec_free(&t->leading);
	vec_free(&t->suspects);
	buf_free(&t->above);
	free(t->amounts);
	free(t);
}

static inline bool is_null(struct str field)
{
	return *field.p == '\\'; /* a string with a backslash is quoted */
}

static __int128 real_units(struct str text)
{
	double n = 0;
	(void)str_to_double(text, &n);
	n *= pow(10, IMPORT_REAL_SCALE);
	return fabs(n) < 1e30 ? (__int128)round(n) : 0;
}

/* The value in units of the column's last decimal place. */
static inline __int128 units(struct str text, int scale)
{
	const char *p = text.p + (*text.p == '-'), *end = text.p + text.len;
	unsigned __int128 n = 0;
	for (; p < end && *p != '.'; p++)
		n = n * 10 + (unsigned)(*p - '0');
	for (p++; scale > 0; scale--, p++)
		n = n * 10 + (p < end ? (unsigned)(*p - '0') : 0);
	return (__int128)(*text.p == '-' ? -n : n);
}

/* False if the row has no amounts. */
static inline bool read_amounts(struct import_tally *t)
{
	bool any = false;
	for (struct amount *a = t->amounts; a < t->amounts + t->n_amounts; a++) {
		const struct str field = t->fields[a->index];
		struct import_column *c = a->column;
		const __int128 value = is_null(field)             ? 0
		                       : c->type == IMPORT_DOUBLE ? real_units(field)
		                                                  : units(field, c->shape.scale);
		c->sum_overflows |= __builtin_add_overflow(c->sum, value, &c->sum);
		a->previous = a->value;
		a->value = (int64_t)value;
		any |= !is_null(field);
	}
	return any;
}

static inline shape_t shape_of(const struct import_tally *t)
{
	uint64_t filled = 0, digit = 0;
	for (size_t i = 0; i < MIN(t->n_columns, SHAPE_COLUMNS); i++) {
		const char first = *t->fields[i].p;
		filled |= (uint64_t)(first != '\\') << i;
		digit |= (uint64_t)((unsigned)(first - '0') < 10 &&
		                    t->columns[i].type == IMPORT_STRING)
		         << i;
	}
	return (shape_t)digit << SHAPE_COLUMNS | filled;
}

static bool has_label(const struct import_tally *t, bool whole)
{
	return import_has_total_label(t->columns, t->fields, t->n_columns, whole);
}

static inline uint64_t magnitude(int64_t n)
{
	return n < 0 ? -(uint64_t)n : (uint64_t)n;
}

static int significant_digits(uint64_t n)
{
	int digits = 0;
	while (n && n % 10 == 0)
		n /= 10;
	for (; n; n /= 10)
		digits++;
	return digits;
}

/* Compares values with the sums of the rows since `from`. Without addends, it is no total. */
static struct match compare(const struct import_tally *t, const int64_t *values,
                            const struct boundary *from, bool odd)
{
	struct match m = { 0 };
	int mismatches = 0, bonus = 0;
	for (size_t i = 0; i < t->n_compared; i++) {
		const struct import_column *c = t->amounts[i].column;
		const uint64_t addends = t->sums[i].addends - from->at[i].addends,
			       size = magnitude(values[i]),
			       off = magnitude((int64_t)(t->sums[i].sum - from->at[i].sum -
		                                         (uint64_t)values[i]));
		const bool rounded = size >= ROUNDED_MIN && addends > 1 &&
		                     (c->shape.scale || odd) &&
		                     off <= MIN((addends + 1) / 2, ROUNDING_MAX);
		m.stray |= size && !addends && c->shape.scale;
		if (!addends || (!size && (off || !odd)))
			continue;
		const int64_t previous = t->amounts[i].previous,
			      step = (int64_t)((uint64_t)values[i] - (uint64_t)previous);
		const bool serial =
			!c->shape.scale && values[i] == t->amounts[i].value && step == 1;
		if (serial || (off && !rounded)) { /* row numbers: 3 follows 1 and 2 */
			mismatches++;
			m.codes += !serial && !c->shape.scale && step;
			continue;
		}
		m.taxed |= addends == 2 && import_is_tax(previous, step);
		m.addends = MAX(m.addends, addends);
		m.columns += size != 0;
		if (addends > 1)
			m.evidence += significant_digits(magnitude(
					      (int64_t)(t->sums[i].sum - from->at[i].sum))) -
			              (off != 0);
		if (addends > 2 && !t->amounts[i].negative) /* such a sum is larger than any row */
			bonus = MAX(bonus, (int)MIN(addends - 2, SURE));
	}
	m.evidence += bonus;
	if (!odd)
		m.evidence -= MISMATCH * mismatches;
	if (m.evidence < (m.addends > 1 && !odd) || (m.stray && !m.columns))
		m.addends = 0;
	return m;
}

/* The test that most rows fail. */
static inline bool may_match(const struct import_tally *t, const struct boundary *from,
                             uint64_t times)
{
	for (size_t i = 0; i < t->n_compared; i++)
		if (t->sums[i].sum - from->at[i].sum - times * (uint64_t)t->amounts[i].value +
		            ROUNDING_MAX <=
		    (uint64_t)2 * ROUNDING_MAX)
			return true;
	return false;
}

static void add_row(const struct import_tally *t, struct mark *to)
{
	for (size_t i = 0; i < t->n_compared; i++) {
		to[i].sum += (uint64_t)t->amounts[i].value;
		to[i].addends += t->amounts[i].value != 0;
	}
}

/* A boundary before the current row. */
static void set_boundary(const struct import_tally *t, struct boundary *b)
{
	memcpy(b->at, t->sums, t->n_compared * sizeof(*b->at));
	b->row = t->rows;
}

static void set_boundary_after(const struct import_tally *t, struct boundary *b)
{
	set_boundary(t, b);
	add_row(t, b->at);
	b->row++;
}

static int64_t score(const struct hypothesis *h)
{
	return h->evidence + h->odd_evidence + h->totals;
}

/* The totals lack a field that the other rows have. */
static bool is_odd(const struct hypothesis *h)
{
	return h->lacked & h->common && h->alike <= h->totals;
}

static bool most(const struct hypothesis *h, int64_t totals)
{
	return totals > 1 && 2 * totals > h->totals;
}

/* The last line of a journal entry repeats the amount of the others, like a subtotal. */
static bool is_journal(const struct hypothesis *h)
{
	if ((h->unmarked_repeat && h->marks_groups) || most(h, h->postings))
		return true;
	const bool many = h->repeats > REPEATS_MAX * h->groups && 2 * h->blanks <= h->repeats;
	return h->repeats > h->groups && (many || !is_odd(h) || h->alike > 1);
}

/* A subtotal has at most a name of its own, and often an empty field. A journal's line has its own account, side or text. */
static void classify(const struct import_tally *t, struct hypothesis *h, struct match m)
{
	const int own =
		m.codes + import_own_texts(t->columns, t->fields, t->n_columns, buf_str(&t->above));
	const bool full = !(uint64_t)(h->common & ~t->shape),
		   posting = m.addends == 1 ? own > 1 || full : own && own + m.taxed + full > 2;
	h->named += own > 0;
	h->postings += posting;
	h->blanks += m.addends == 1 && !posting;
}

/* Makes the current row a total of h. start: an index of h->starts, or h->depth for the section. */
static void take(struct import_tally *t, struct hypothesis *h, int start, struct match m)
{
	const shape_t lacks = h->common & ~t->shape;
	const bool labelled = has_label(t, false);
	int level = 0;
	for (int i = start + 1; i < h->depth; i++)
		level = MAX(level, h->starts[i].level + 1);
	if (!level && !labelled)
		classify(t, h, m);
	h->covered += t->rows + 1 - MAX(h->last_row, start < h->depth ? 0 : t->section.row);
	if (start == h->depth) /* the rows before the section belong to no group */
		for (; h->depth > 1 && !h->starts[h->depth - 1].level; h->depth--)
			continue;
	else
		h->depth = start + (h->starts[start].level > level);
	h->depth = MIN(MAX(h->depth, 1), LEVELS - 1);
	for (int i = 0; i < h->depth; i++)
		add_row(t, h->starts[i].at); /* a total is no addend */
	set_boundary_after(t, &h->starts[h->depth]);
	h->starts[h->depth++].level = level;
	h->last_evidence = m.evidence + (labelled ? MARKED : 0);
	h->evidence += h->last_evidence;
	h->odd_evidence += !lacks ? 0 : m.addends > 1 ? MARKED + 1 : 1;
	h->labelled |= labelled && m.addends > 1 && m.evidence >= SURE;
	h->singles = m.addends > 1 || lacks || labelled ? 0 : h->singles + 1;
	h->lacked |= lacks;
	h->total_shape = lacks ? t->shape : 0;
	h->totals++;
	h->sums += m.addends > 1;
	h->marks_groups = level && h->groups ? h->marks_groups : labelled && lacks;
	h->unmarked_repeat |= m.addends == 1 && !labelled && !lacks;
	h->groups += m.addends > 1 && !level;
	h->repeats += m.addends == 1 && !labelled;
	h->last_row = t->rows + 1;
	vec_push(&t->found, (struct found){ t->line, h->found,
	                                    m.addends > 1 && m.evidence >= SURE &&
	                                            (labelled || (level && lacks)) });
	h->found = (uint32_t)t->found.n;
}

/* Keeps in the scratch hypothesis the best way for the current row to be a total. */
static void try_as_total(struct import_tally *t, const struct hypothesis *h, int64_t *best)
{
	const bool odd = t->rows && h->common & ~t->shape, sectioned = t->section.row > h->last_row;
	int64_t values[AMOUNTS_MAX];
	for (int start = h->depth - !sectioned; start >= 0; start--) {
		const struct boundary *from = start < h->depth ? &h->starts[start] : &t->section;
		/* A journal's total may count only its debits, which are half of its amounts. */
		const uint64_t sides = may_match(t, from, 1) ? 1 : 2;
		if (sides == 2 && !(odd && may_match(t, from, 2) && has_label(t, true)))
			continue;
		for (size_t i = 0; i < t->n_compared; i++)
			values[i] = (int64_t)(sides * (uint64_t)t->amounts[i].value);
		const struct match m = compare(t, values, from, odd);
		if (!m.addends || (h->singles == SINGLES_MAX && m.addends == 1 && !odd) ||
		    (from == &t->section && !odd && m.evidence < SURE && !has_label(t, false)))
			continue;
		if (!odd && start >= h->depth - 1 &&
		    (m.addends == 1 ? h->total_shape || h->labelled : h->marks_groups) &&
		    !has_label(t, false))
			continue; /* it is unlike the earlier totals */
		/* A labelled total must not depend on taking a journal's lines for subtotals. */
		const bool preferred = odd && !is_journal(h) && has_label(t, true);
		const int64_t result = score(h) + m.evidence + (odd ? MARKED : 0) +
		                       (int64_t)m.columns * COLUMN + (preferred ? INT32_MAX : 0);
		if (result <= *best)
			continue;
		t->overflowed |= t->found.n >= IMPORT_TOTALS_MAX;
		if (t->overflowed)
			return;
		*best = result;
		t->all[HYPOTHESES] = *h;
		take(t, &t->all[HYPOTHESES], start, m);
	}
}

static void add_detail(const struct import_tally *t, struct hypothesis *h)
{
	if (h->total_shape != t->shape)
		h->common &= t->shape;
	else if (!h->alike++)
		h->alike_line = t->line;
}

/* A journal's repeats must not displace the hypothesis with its real totals. */
static bool is_weaker(const struct hypothesis *a, const struct hypothesis *b)
{
	return is_journal(a) != is_journal(b) ? is_journal(a) : score(a) < score(b);
}

static void follow_hypotheses(struct import_tally *t)
{
	int64_t best = -1;
	size_t weakest = 1;
	for (size_t i = 0; i < t->n_hypotheses; i++) {
		struct hypothesis *h = &t->all[i];
		if (i && t->rows - h->last_row > STALE_ROWS + 2 * h->covered && !is_odd(h) &&
		    !h->labelled) {
			*h = t->all[--t->n_hypotheses];
			i--;
			continue;
		}
		try_as_total(t, h, &best);
		add_detail(t, h);
	}
	if (best < 0)
		return;
	for (size_t i = 2; i < t->n_hypotheses; i++)
		weakest = is_weaker(&t->all[i], &t->all[weakest]) ? i : weakest;
	t->all[t->n_hypotheses < HYPOTHESES ? t->n_hypotheses++ : weakest] = t->all[HYPOTHESES];
}

static void begin_heading(const struct import_tally *t, struct heading *h)
{
	for (size_t i = 0; i < t->n_compared; i++)
		h->values[i] = t->amounts[i].value;
	set_boundary_after(t, &h->below);
	h->line = t->line;
	h->shape = t->shape;
}

static void end_heading(struct import_tally *t)
{
	if (!t->heading.odd || t->leading.n >= IMPORT_TOTALS_MAX)
		return;
	const struct match m = compare(t, t->heading.values, &t->heading.below, true);
	t->headings++;
	if (!m.addends)
		return;
	t->leading_evidence += m.evidence + (m.addends > 1);
	vec_push(&t->leading, t->heading.line);
}

/* Pivot tables and outlines put a total above its group. */
static inline void follow_headings(struct import_tally *t)
{
	if (!t->rows)
		begin_heading(t, &t->first);
	if (t->rows == 1)
		t->first.odd = t->shape & ~t->first.shape;
	if (t->rows == t->heading.below.row)
		t->heading.odd = t->rows && t->shape & ~t->heading.shape;
	if (t->rows && !(t->previous_shape & ~t->shape))
		return;
	end_heading(t);
	begin_heading(t, &t->heading);
	t->heading.odd = false;
}

/* A row without amounts is no note if it has the other fields of the detail rows. */
static void add_unfilled(struct import_tally *t)
{
	const shape_t shape = shape_of(t);
	shape_t excused = shape;
	if (__builtin_popcountll((uint64_t)shape) < 2)
		return;
	for (size_t i = 0; i < t->n_amounts && t->amounts[i].index < SHAPE_COLUMNS; i++)
		excused |= (shape_t)1 << t->amounts[i].index;
	for (size_t i = 0; i < t->n_hypotheses; i++)
		if (!(t->all[i].common & ~excused))
			t->all[i].unfilled_line = t->line;
}

void import_tally_add(struct import_tally *t, const struct str *fields, int64_t line)
{
	t->fields = fields;
	const bool has_amounts = read_amounts(t);
	if (!t->detect)
		return;
	t->after_gap |= !has_amounts || line > t->line + 1; /* a heading, or blank rows */
	t->line = line;
	if (!has_amounts) {
		add_unfilled(t);
		return;
	}
	t->shape = shape_of(t);
	/* An opening balance lacks fields of the rows after it. */
	const bool begins = t->after_gap || (t->rows && t->shape & ~t->previous_shape &&
	                                     !(t->previous_shape & ~t->shape));
	const bool suspect = t->rows && t->previous_shape & ~t->shape &&
	                     (t->all->common & ~t->shape || t->n_hypotheses > 1) &&
	                     has_label(t, false);
	t->last_labelled = suspect && has_label(t, true);
	if (suspect && t->suspects.n < IMPORT_TOTALS_MAX)
		vec_push(&t->suspects, line);
	follow_hypotheses(t);
	follow_headings(t);
	buf_reset(&t->above);
	if (t->n_hypotheses > 1 || t->rows < STALE_ROWS)
		import_keep_texts(t->columns, fields, t->n_columns, &t->above);
	if (begins)
		set_boundary(t, &t->section);
	t->after_gap = false;
	add_row(t, t->sums);
	for (size_t i = 0; i < t->n_compared; i++)
		t->amounts[i].negative |= t->amounts[i].value < 0;
	t->previous_shape = t->shape;
	t->last_line = line;
	t->rows++;
}

static bool is_sure(const struct import_tally *t, const struct hypothesis *h)
{
	const bool covers = 2 * h->covered >= t->rows;
	if (h->labelled || (is_odd(h) && h->evidence + h->odd_evidence > SURE))
		return true;
	if (h->last_row == t->rows)
		return h->last_evidence >= SURE ||
		       (covers && (h->evidence > 2 * h->sums || (most(h, h->blanks) && !h->alike)));
	return covers && h->sums > 1 && h->evidence > 4 * h->sums + SURE;
}

static const struct hypothesis *best_hypothesis(const struct import_tally *t, bool sure)
{
	const struct hypothesis *best = NULL;
	for (const struct hypothesis *h = t->all + 1; h < t->all + t->n_hypotheses; h++)
		if ((sure ? is_sure(t, h)
		          : t->has_text && h->last_row == t->rows && h->sums &&
		                     2 * h->covered >= t->rows) &&
		    (!best || is_weaker(best, h)))
			best = h;
	return best;
}

static void add_leading(struct import_tally *t, struct import_input *in)
{
	end_heading(t);
	const struct match top = compare(t, t->first.values, &t->first.below, t->first.odd);
	if (t->leading_evidence >= SURE && 2 * (int64_t)t->leading.n > t->headings)
		for (size_t i = 0; i < t->leading.n; i++)
			vec_push(&in->totals, t->leading.v[i]);
	else if (top.addends > 1 && top.evidence + (t->first.odd ? MARKED : 0) > SURE)
		vec_push(&in->totals, t->first.line);
}

int import_tally_end(struct import_tally *t, struct import_input *in, struct err *err)
{
	if (!t->detect)
		return 0;
	const struct hypothesis *h = best_hypothesis(t, true), *weak = best_hypothesis(t, false);
	if (h && t->overflowed)
		return err_set(
			err, -E2BIG,
			"%s has more than %d totals rows; remove them, or specify --totals keep",
			in->name, IMPORT_TOTALS_MAX);
	if (!h)
		add_leading(t, in);
	if (!h && weak && in->skips_totals && !in->totals.n)
		h = weak;
	int64_t repeat = 0; /* the first line of a journal that looks like a subtotal */
	bool ends = t->last_labelled;
	for (uint32_t at = h ? h->found : 0; at; at = t->found.v[at - 1].previous) {
		const struct found *f = &t->found.v[at - 1];
		if (is_journal(h) && !f->in_journal) {
			repeat = f->line;
			continue;
		}
		vec_push(&in->totals, f->line);
		ends |= f->line == t->last_line;
	}
	if (ends) {
		vec_push(&in->totals, t->last_line);
		in->footer = MAX(t->last_line, (h ? h : t->all)->unfilled_line) + 1;
	}
	in->doubtful = h && is_odd(h) && !(ends && h->alike_line == t->last_line) ? h->alike_line
	               : weak && !in->totals.n && !in->footer                     ? t->last_line
	                                                                          : 0;
	if (repeat)
		in->doubtful = repeat;
	in->repeats = repeat != 0;
	import_sort_totals(in, &t->suspects, h && !is_journal(h) && most(h, h->named));
	return 0;
}
