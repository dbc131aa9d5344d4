/* Finds the items of which the outline's current row is the total. */
#include "engine/import/report.h"

enum {
	NEAR_ITEMS = 32,   /* with which a group can begin; beyond them, only with a run */
	NAMED_ITEMS = 256, /* the same, for a labelled total */
	TERMS_MAX = 6,     /* of a result such as a profit */
};

static bool fits_label(const struct report_outline *o, struct report_match m)
{
	const struct report_item *first = &o->items[o->start];
	const struct report_row *row = o->row;
	const bool begins = first->run == o->start, sparse = (uint64_t)o->lacks;
	const bool alike = row->label.style == o->label.style;
	const bool marked = o->named || o->lacks || row->declared || o->word >= WORD_PHRASE;
	if (o->word == WORD_RESULT && !row->declared)
		return !o->record && m.exact &&
		       (o->named ? sparse || first->kind == ROW_HEADING
		                 : begins && m.addends > !(sparse && o->totals));
	if (o->record && !row->declared && o->word != WORD_PHRASE) /* a payment to Total Energies */
		return (begins || (o->named && m.addends > 1)) && m.equal > m.wrong && !m.missing &&
		       (m.addends > 2 || alike || !row->label.column ||
		        (o->word == WORD_ALONE && m.addends > 1 && row->own == 1));
	if (!begins && !o->named)
		return m.equal > m.wrong && m.addends > 1 &&
		       (row->declared ||
		        m.digits > (o->word == WORD_PART ? REPORT_SURE : REPORT_DIGITS - 1));
	if (m.equal)
		return marked || (m.equal > m.wrong && (m.addends > 1 || o->word != WORD_PART));
	return (marked || (alike && o->after != ROW_TOTAL)) && o->word != WORD_PART &&
	       (m.missing ? m.zeros && o->named && begins : m.zeros || o->named);
}

/* The less marks a total and the start of its group, the more digits must agree. */
static bool fits_unlabelled(const struct report_outline *o, struct report_match m)
{
	const uint64_t dates = o->report->texts & ~o->report->strings;
	const bool terse = o->lacks & o->report->texts && o->texts <= 1;
	const bool begins = !o->start || (!o->ranked && o->items[o->start].run == o->start);
	const bool lenient = !o->ranked && o->mark < BY_SUM;
	/* The second line of an entry lacks the date of the first, but is no total. */
	const bool second =
		o->items[o->n].lines == 1 && o->lacks & 1 && o->lacks & dates && o->texts;
	const bool plain = o->label.word && !o->lacks && !import_names_heading(o, o->start);
	const int digits = m.digits + MAX(m.equal - m.multiples - 3, 0) - m.wrong;
	if (!m.equal)
		return lenient && terse && m.zeros && !m.missing && (m.addends > 1 || o->found.n);
	if (o->upward && o->mark == BY_END && !o->row->depth[BY_LABEL])
		return !m.missing;
	if (o->upward && !o->lacks && o->items[o->start].row->label.word == WORD_RESULT)
		return false; /* income is not the total of costs and profit */
	if (o->record && o->row->shape & dates && m.wrong > m.equal)
		return false; /* a dated sale of all the shares that were bought */
	if (!m.sums && o->mark != BY_REPEAT && (!lenient || plain || (second && !o->upward)))
		return false;
	if (!lenient)
		return !m.missing && !o->dated && digits >= (begins ? REPORT_DIGITS : REPORT_SURE);
	return m.exact ||
	       (m.convincing && (terse || (!m.missing && m.digits >= REPORT_DIGITS + 2 * m.wrong)));
}

/* Of the items from which most columns add up, takes the one that the label names, or else the nearest. */
static bool find_sum(struct report_outline *o, bool labelled)
{
	const bool by_runs = !labelled && !o->ranked && o->mark < BY_SUM;
	const size_t near = by_runs ? 0 : labelled && !o->record ? NAMED_ITEMS : NEAR_ITEMS;
	const size_t runs = labelled || o->mark == BY_SHAPE ? o->n : NEAR_ITEMS;
	const size_t far = by_runs && o->mark == BY_END ? 0 : near + runs;
	size_t best = o->n, longest = 0;
	int most = INT_MIN;
	for (size_t i = o->n, tries = 0; i; tries++) {
		i = tries < near ? i - 1 : tries < far ? o->items[i - 1].run : 0;
		const struct report_item *item = &o->items[i];
		const struct report_match m = import_match_from(o, i);
		const int agree = m.equal - m.wrong, heading = item->kind == ROW_HEADING;
		const int tolerance = m.equal && (i >= o->claimed || agree > 0) ? o->tolerance : 0;
		if (agree < most && most > 0 && item->kind == ROW_TOTAL &&
		    (longest || tries > NEAR_ITEMS))
			break;
		if (agree < most || m.wrong > tolerance)
			continue;
		o->named = labelled && import_label_names(o->row, item->name);
		const size_t length = o->named ? 2 * strlen(item->name) + (size_t)heading : 0;
		/* The first lines of a run can cancel out. */
		const bool cancel = best < o->n && o->items[best].run == i && !item->level &&
		                    item->row->shape == o->items[best].row->shape;
		const bool whole =
			!longest && !heading && (cancel || (!i && o->word == WORD_ALONE));
		if ((agree == most && length <= longest && !whole) ||
		    (o->claimed && item->row->claims && !strstr(o->row->caption + 1, item->name)) ||
		    !(labelled ? fits_label(o, m) : fits_unlabelled(o, m)))
			continue;
		best = i;
		most = agree;
		longest = length;
		i = labelled || m.wrong ? i : 0;
	}
	o->named = longest || (!labelled && best < o->n && import_names_heading(o, best));
	(void)import_match_from(o, best);
	const size_t run = o->items[best].run; /* a section that it names must be whole */
	return best < o->n && (longest || run == best || !import_names_heading(o, run));
}

/* digits: 0 for a marked row. */
static bool try_signs(struct report_outline *o, const size_t *edges, size_t terms, int digits)
{
	const bool nil = !o->row->lines && o->after == ROW_TOTAL;
	/* The last line of a trial balance is the negated sum of the others. */
	for (unsigned signs = 0; signs + (!o->totals && o->n > terms) < 1U << terms; signs++) {
		const struct report_match m = import_match(o, edges, terms, signs, digits);
		if (digits ? m.exact && m.digits >= digits
		           : !m.missing && m.wrong <= o->tolerance && (m.equal > m.wrong || nil))
			return true;
	}
	return false;
}

/* A result, such as a gross profit, adds and subtracts the last items or runs of its section. */
static bool find_result(struct report_outline *o, bool by_runs)
{
	const bool marked = o->row->declared || (o->word == WORD_RESULT && !o->record);
	size_t edges[TERMS_MAX + 1] = { o->n }, terms = 0, groups = 0;
	for (size_t i = o->n; terms < TERMS_MAX && i--;) {
		if (o->items[i].kind == ROW_HEADING && (groups < terms || (!terms && !marked)))
			return false;
		if (o->items[i].kind == ROW_HEADING)
			continue;
		edges[++terms] = i = by_runs && i ? MAX(o->items[i].run, 1) : i;
		groups += o->items[i].kind == ROW_TOTAL;
		const bool unlikely = groups < terms
		                              ? !o->last || o->record
		                              : o->record && (o->dated || o->word != WORD_RESULT);
		const int digits = unlikely ? REPORT_SURE : o->word ? 1 : REPORT_DIGITS;
		if ((marked ? groups || terms > 1 : groups && i + 1 < o->n) &&
		    try_signs(o, edges, terms, marked ? 0 : digits))
			return true;
	}
	return false;
}

/* A balance restates the last group, with or without its opening balance. A total of one side restates a run or all rows. */
static bool find_restated(struct report_outline *o)
{
	const bool opened = o->n > 1 && o->items[o->n - 2].kind == ROW_LINE;
	if (o->word < WORD_TOTAL)
		return import_restates(o, o->n - 1) || import_restates(o, o->n - 1 - opened);
	return (!o->row->label.side && import_restates(o, o->items[o->n - 1].run)) ||
	       import_restates(o, 0);
}

/* Whether the row has deeper rows before it, even if it is not their sum. */
static bool find_ranked(struct report_outline *o)
{
	size_t start = o->n;
	while (start && import_outranks(o->mark, o->row, o->items[start - 1].row))
		start--;
	if (!start && o->n > 1 && !import_match_from(o, 0).equal)
		start = import_match_from(o, 1).equal > 0; /* after the grand total */
	const struct report_match m = import_match_from(o, start);
	return start < o->n && (m.addends || m.zeros > m.wrong) && m.equal + m.wrong + m.zeros;
}

static bool find_items(struct report_outline *o)
{
	const struct report_row *row = o->row;
	const bool labelled = o->word || row->declared, outer = o->after == ROW_TOTAL;
	const bool marked = o->mark == BY_SHAPE ? o->lacks != 0 : o->mark > BY_END || o->last;
	const bool proposed = o->mark < BY_SHAPE ? outer && o->found.n : marked;
	if (labelled && !o->upward && find_sum(o, true))
		return true;
	o->proposed = row->kind == ROW_LINE &&
	              ((o->ranked && find_ranked(o)) || (proposed && find_sum(o, false)));
	if (o->proposed || o->upward || o->ranked || o->claimed || row->kind != ROW_LINE)
		return o->proposed;
	/* The first line of a section is no result, although net income may equal assets less liabilities. */
	const bool first = o->after == ROW_HEADING && o->items[o->n - 1].run == o->n - 1;
	const bool likely =
		(o->mark || o->mode == READ_JUDGE) && o->totals && (!o->record || outer);
	if (o->word < WORD_PHRASE && (row->declared || (!first && (o->word || likely))) &&
	    (find_result(o, false) || find_result(o, true)))
		return true;
	return (o->word ? o->word >= WORD_TOTAL : outer && !o->record) && row->lines &&
	       (o->lacks || (row->label.side && !o->record)) && find_restated(o);
}

bool import_find_total(struct report_outline *o)
{
	if (o->balance && !o->upward && find_restated(o))
		return true;
	/* In a month without costs, a profit equals the income. So the match in which all columns agree comes first. */
	o->tolerance = o->row->declared || o->word == WORD_RESULT ? 0 : REPORT_AMOUNTS;
	for (; !find_items(o); o->tolerance += o->tolerance + 1)
		if ((size_t)o->tolerance >= o->report->n_amounts)
			return false;
	return true;
}
