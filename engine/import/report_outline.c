/* Decides for each row whether it is a heading, a line, or the total of the last items. */
#include <sys/param.h>

#include "engine/import/report.h"

enum {
	RUNS_MAX = 8,  /* that a total without a label can add up */
	TERMS_MAX = 6, /* of a result such as a profit */
	OUTER_ITEMS = 32,
	CLAIMS_MAX = 1 << 14,
	JOURNAL_ENTRIES = 100, /* after which an outline of journal entries is abandoned */
	SURE_DIGITS = 5,
};

struct candidate { /* the current row as a total */
	report_shape lacks;
	bool record;  /* it has several texts, and a date or all fields of a line */
	bool balance; /* of the group above */
	size_t start; /* its first item */
	bool named;
	int tolerance; /* columns that need not add up, such as ratios */
	struct report_match match;
	__int128 *sums;
};

static __int128 *sums_before(const struct report *r, struct report_outline *o, size_t item)
{
	return item < o->n ? o->before + item * r->n_amounts : o->sums;
}

static bool follows(const struct report_outline *o, unsigned kind)
{
	return o->n && o->items[o->n - 1].kind == kind;
}

/* Merges the older items of each run, or else all older items but the outermost. */
static void compact(const struct report *r, struct report_outline *o, bool all)
{
	size_t n = 0;
	for (size_t i = 0; i < o->n; i++) {
		const bool begins = o->items[i].run == i;
		if (i < REPORT_ITEMS / 2 && (!begins || (all && i >= OUTER_ITEMS)))
			continue;
		memmove(sums_before(r, o, n), sums_before(r, o, i),
		        r->n_amounts * sizeof(*o->sums));
		memmove(&o->items[n], &o->items[i], sizeof(*o->items));
		o->items[n].run = begins || !n ? n : o->items[n - 1].run;
		n++;
	}
	o->n = n;
}

static void push(const struct report *r, struct report_outline *o, unsigned kind, bool begins)
{
	const struct report_row *row = &r->row;
	begins |= !follows(o, kind);
	if (!begins && !row->examined)
		return;
	if (o->n == REPORT_ITEMS) {
		compact(r, o, false);
		if (o->n > REPORT_ITEMS - OUTER_ITEMS)
			compact(r, o, true);
	}
	struct report_item *item = &o->items[o->n];
	*item = (struct report_item){ .kind = kind,
		                      .run = begins ? o->n : item[-1].run,
		                      .line = row->line,
		                      .lines = o->lines,
		                      .shape = row->shape,
		                      .rank = row->rank };
	memcpy(item->name, row->name, REPORT_NAME);
	o->n++;
	memcpy(sums_before(r, o, o->n - 1), o->sums, r->n_amounts * sizeof(*o->sums));
}

static struct report_match try_from(const struct report *r, struct report_outline *o, size_t start,
                                    struct candidate *c)
{
	const __int128 *before = sums_before(r, o, start);
	for (size_t i = 0; i < r->n_amounts; i++)
		c->sums[i] = o->sums[i] - before[i];
	c->start = start;
	c->match = import_match(r, o, &r->row, c->sums,
	                        start < o->n ? o->lines - o->items[start].lines : 0);
	return c->match;
}

/* A subtotal has at most a name of its own. A journal's line has its own account, side or text. */
static bool is_posting(const struct report *r, const struct candidate *c)
{
	const struct report_match m = c->match;
	const int own = r->row.own + (m.addends <= 2 ? m.codes : 0);
	if (r->row.turns && m.addends > 1)
		return true;
	if (own > 1)
		return m.addends <= 2 || own < report_texts(r, r->row.shape);
	return !c->lacks && (m.addends == 1 ? c->record : own && m.taxed);
}

static bool fits_label(const struct report *r, const struct report_outline *o,
                       const struct candidate *c)
{
	const struct report_row *row = &r->row;
	const struct report_match m = c->match;
	const bool begins = o->items[c->start].run == c->start;
	if (row->label.word == WORD_RESULT && !row->declared)
		return !c->record && report_is_exact(m) &&
		       (c->named ? o->items[c->start].kind == ITEM_HEADING
		                 : begins && m.addends > 1);
	if (c->record && !row->declared &&
	    row->label.word != WORD_PHRASE) /* a payment to Total Energies */
		return (begins || (c->named && m.addends > 1)) && m.equal > m.wrong && !m.missing &&
		       (m.addends > 2 || row->label.style == o->label.style || !row->label.column ||
		        (row->label.word == WORD_ALONE && m.addends > 1 && r->row.own == 1));
	const bool marked = c->named || c->lacks || row->declared || row->label.word >= WORD_PHRASE;
	if (!begins && !c->named)
		return m.equal > m.wrong &&
		       (report_is_convincing(m) || (row->declared && m.addends > 1));
	if (m.equal)
		return marked ||
		       (m.equal > m.wrong && (m.addends > 1 || row->label.word != WORD_PART));
	return marked && !m.wrong && !m.missing && row->label.word != WORD_PART &&
	       (row->has_amounts ? m.zeros : c->named);
}

/* Of the items from which most columns add up, takes the one that the label names, or else the nearest. */
static bool find_labelled(const struct report *r, struct report_outline *o, struct candidate *c)
{
	size_t best = o->n, longest = 0;
	int most = INT_MIN;
	for (size_t i = o->n; i--;) {
		const struct report_match m = try_from(r, o, i, c);
		if (m.equal - m.wrong < most || m.wrong > c->tolerance || (!m.equal && m.wrong)) {
			if (best < o->n && most > 0 && o->items[i].kind == ITEM_GROUP && longest)
				break;
			continue;
		}
		c->named = import_label_names(r, o->items[i].name);
		const size_t length =
			c->named ? 2 * strlen(o->items[i].name) + (o->items[i].kind == ITEM_HEADING)
				 : 0;
		const bool whole = !i && !longest && r->row.label.word == WORD_ALONE &&
		                   o->items[i].kind != ITEM_HEADING;
		if ((m.equal - m.wrong > most || length > longest || whole) &&
		    fits_label(r, o, c)) {
			best = i;
			most = m.equal - m.wrong;
			longest = length;
		}
	}
	const size_t run = best < o->n ? o->items[best].run : 0;
	if (!longest && run && run < best && o->items[run - 1].kind == ITEM_HEADING &&
	    import_label_names(r, o->items[run - 1].name))
		return false; /* it omits the first lines of the section that it names */
	c->named = longest;
	(void)try_from(r, o, best, c);
	return best < o->n;
}

/* Term k consists of the items from edges[k + 1] to edges[k]. */
static bool try_signs(const struct report *r, struct report_outline *o, const size_t *edges,
                      size_t terms, int digits, struct candidate *c)
{
	c->start = edges[terms];
	for (unsigned signs = 0; signs < 1U << terms; signs++) {
		memset(c->sums, 0, r->n_amounts * sizeof(*c->sums));
		for (size_t k = 0; k < terms; k++) {
			const __int128 *from = sums_before(r, o, edges[k + 1]),
				       *to = sums_before(r, o, edges[k]);
			for (size_t i = 0; i < r->n_amounts; i++)
				c->sums[i] += signs >> k & 1 ? from[i] - to[i] : to[i] - from[i];
		}
		const struct report_match m = c->match = import_match(
			r, o, &r->row, c->sums, digits ? 1 : o->lines - o->items[c->start].lines);
		if (digits ? report_is_exact(m) && m.digits >= digits
		           : !m.missing && m.wrong <= c->tolerance &&
		                     (m.equal > m.wrong ||
		                      (!r->row.nonzero && follows(o, ITEM_GROUP))))
			return true;
	}
	return false;
}

/* A result, such as a gross profit, adds and subtracts the last items or runs of its section. */
static bool find_result(const struct report *r, struct report_outline *o, bool by_runs,
                        struct candidate *c)
{
	const enum import_word word = r->row.label.word;
	const bool marked = r->row.declared || (word == WORD_RESULT && !c->record);
	size_t edges[TERMS_MAX + 1] = { o->n }, terms = 0, groups = 0;
	const struct report_claim *claim = o->claims.n ? &o->claims.v[o->claims.n - 1] : NULL;
	for (size_t i = o->n; terms < TERMS_MAX && i--;) {
		if (o->items[i].kind == ITEM_HEADING) {
			if (groups < terms || (!terms && !marked))
				return false;
			continue;
		}
		i = by_runs ? o->items[i].run : i;
		if (claim && claim->certain && claim->label.word <= WORD_RESULT &&
		    claim->difference.line >= o->items[i].line)
			return false; /* a wrong balance is no term */
		edges[++terms] = i;
		groups += o->items[i].kind == ITEM_GROUP;
		const bool several = terms > 1 || (by_runs && i + 1 < o->n);
		const int digits = marked                        ? 0
		                   : groups < terms || c->record ? SURE_DIGITS
		                   : word                        ? 1
		                                                 : REPORT_DIGITS;
		if ((marked ? groups || terms > 1 : groups && several) &&
		    try_signs(r, o, edges, terms, digits, c))
			return true;
	}
	return false;
}

static bool find_restated(const struct report *r, struct report_outline *o, struct candidate *c)
{
	const struct import_label *label = &r->row.label;
	const bool opened = o->n > 1 && o->items[o->n - 2].kind == ITEM_LINE;
	const size_t starts[] = { label->balance ? o->n - 1
		                  : label->side  ? 0
		                                 : o->items[o->n - 1].run,
		                  label->balance ? o->n - 1 - opened : 0 };
	if (label->side && o->after_claim)
		return false; /* it would hide a wrong total of the other sign */
	for (size_t k = 0; k < ARRAY_LEN(starts); k++) {
		size_t i = 0;
		(void)try_from(r, o, starts[k], c);
		while (i < r->n_amounts &&
		       (!r->amounts[i].measure || import_match_restates(r, o, c->sums, i)))
			i++;
		if (i < r->n_amounts)
			continue;
		if (!label->balance && !label->side)
			o->halved = import_match_difference(r, &r->row, c->sums);
		memcpy(c->sums, r->row.values, r->n_amounts * sizeof(*c->sums));
		c->match.addends = 0;
		return true;
	}
	return false;
}

static bool fits_unlabelled(const struct report *r, const struct candidate *c)
{
	const struct report_match m = c->match;
	const bool terse = (uint64_t)c->lacks & r->texts && report_texts(r, r->row.shape) <= 1;
	if (!m.equal)
		return terse && m.zeros && !m.wrong && !m.missing && m.addends > 1;
	if (c->record && r->row.shape & r->texts & ~r->strings && m.wrong > m.equal)
		return false; /* a dated sale of all the shares that were bought */
	return report_is_exact(m) ||
	       (report_is_convincing(m) &&
	        (terse || (!m.missing && m.digits >= REPORT_DIGITS + 2 * m.wrong)));
}

static bool find_unlabelled(const struct report *r, struct report_outline *o, struct candidate *c)
{
	for (size_t i = o->n, runs = 1; i; runs++) {
		i = runs < RUNS_MAX ? o->items[i - 1].run : 0;
		(void)try_from(r, o, i, c);
		if (c->match.wrong > c->tolerance || !fits_unlabelled(r, c))
			continue;
		c->named = i && o->items[i - 1].kind == ITEM_HEADING &&
		           import_label_names(r, o->items[i - 1].name);
		c->start -= c->named;
		const bool repeats =
			c->match.addends == 1 || (i + 1 == o->n && follows(o, ITEM_GROUP));
		/* The second line of an entry lacks the date of the first, but is no total. */
		const bool continues = o->lines == 1 && c->lacks & 1 &&
		                       report_texts(r, r->row.shape) &&
		                       c->lacks & r->texts & ~r->strings;
		if (continues || (repeats && o->label.word && !c->named && !c->lacks))
			continue;
		o->found.n++;
		o->found.sums += !repeats;
		o->found.convincing += !repeats && report_is_convincing(c->match);
		o->found.postings += is_posting(r, c);
		o->found.named += !c->named && r->row.own + c->match.codes > 0;
		o->found.lack &= ~r->row.shape & o->previous;
		o->found.shape = o->found.n > 1 ? o->found.shape : r->row.shape;
		return true;
	}
	return false;
}

static void count_lacking(struct report_outline *o, report_shape shape, int step)
{
	report_shape lacks = o->common & ~shape;
	for (int bit = 0; lacks; bit++, lacks >>= 1)
		if (lacks & 1 && (o->lacking[bit] += step) > 1)
			o->common &= ~((report_shape)1 << bit);
}

static void add_blank(struct report_outline *o, struct report_blank blank)
{
	if (o->blanks.n < (size_t)2 * IMPORT_TOTALS_MAX)
		vec_push(&o->blanks, blank);
}

/* Lists the heading of the group that begins at `start`, if it has one. */
static void close_heading(const struct report *r, struct report_outline *o, size_t start,
                          bool named)
{
	const struct report_item *item = &o->items[start];
	if (!named && start > 1 && item->kind == ITEM_LINE && item[-1].kind == ITEM_LINE &&
	    item[-2].kind == ITEM_HEADING && import_label_names(r, item[-2].name)) {
		item -= 2; /* the total excludes the opening balance */
		named = true;
	}
	const int texts = report_texts(r, item->shape);
	o->named |= named ? item->shape & r->row.shape : 0;
	if (texts > 1 && item + 1 < o->items + o->n && strcmp(item->name, item[1].name) == 0)
		return; /* a line like the next, whose amounts are empty */
	if (item->kind == ITEM_HEADING || (item->kind == ITEM_LINE && named && texts == 1))
		add_blank(o, (struct report_blank){ item->line, r->row.line, item->shape, named,
		                                    item->kind == ITEM_LINE });
}

static int level_from(const struct report_outline *o, size_t start)
{
	int level = 0;
	for (size_t i = start; i < o->n; i++)
		level = MAX(level, o->items[i].kind == ITEM_GROUP ? o->items[i].level + 1 : 0);
	return level;
}

static void merge(const struct report *r, struct report_outline *o, size_t start)
{
	struct report_item *item = &o->items[start];
	item->level = level_from(o, start);
	item->kind = ITEM_GROUP;
	item->rank = r->row.rank;
	item->run = start && item[-1].kind == ITEM_GROUP && item[-1].level == item->level
	                    ? item[-1].run
	                    : start;
	o->n = start + 1;
	vec_push(&o->totals, r->row.line);
}

static void close_group(struct report *r, struct report_outline *o, const struct candidate *c)
{
	const struct report_row *row = &r->row;
	size_t start = c->start;
	if (!c->named && !level_from(o, start) && start && o->items[start].kind == ITEM_LINE &&
	    o->items[start - 1].kind == ITEM_HEADING)
		start = o->items[start - 1].run;
	struct report_item *item = &o->items[start];
	close_heading(r, o, start, c->named);
	while (o->claims.n && o->claims.v[o->claims.n - 1].difference.line >= item->line) {
		const struct report_claim *claim = &o->claims.v[--o->claims.n];
		if (claim->difference.line == item->line && claim->after_line &&
		    claim->label.word == WORD_RESULT && row->label.word == WORD_RESULT)
			o->restart = item->line;
	}
	merge(r, o, start);
	if (row->label.word >= WORD_TOTAL) {
		o->label = row->label;
		o->first_style = o->first_style ? o->first_style : row->label.style;
	}
	count_lacking(o, row->shape | ~o->previous, -1);
	o->in_group = o->after_claim = false;
	o->closing = (struct report_match){ 0 };
	o->abandoned = o->totals.n > IMPORT_TOTALS_MAX ||
	               (o->found.n > JOURNAL_ENTRIES && report_is_journal(o));
	r->quiet = 0;
}

static bool find_items(const struct report *r, struct report_outline *o, struct candidate *c)
{
	const struct report_row *row = &r->row;
	const enum import_word word = row->label.word;
	if ((word || row->declared) && find_labelled(r, o, c))
		return true;
	c->named = false;
	if ((o->convention == BY_AMOUNT || (o->convention == BY_SHAPE && c->lacks)) &&
	    find_unlabelled(r, o, c))
		return true;
	if (!row->has_amounts || !row->examined)
		return false;
	/* The first line of a section is no result, although net income may equal assets less liabilities. */
	const bool first =
		follows(o, ITEM_HEADING) && o->items[o->n - 1].run == o->n - 1 && !row->declared;
	if (word < WORD_PHRASE && !first &&
	    (row->declared || word ||
	     (o->convention != BY_ONLY_LABEL && o->totals.n &&
	      (!c->record || follows(o, ITEM_GROUP)))) &&
	    (find_result(r, o, false, c) || find_result(r, o, true, c))) {
		for (size_t i = 0; i < r->n_amounts; i++)
			o->sums[i] = sums_before(r, o, c->start)[i] + c->sums[i];
		return true;
	}
	return word >= WORD_TOTAL && row->nonzero &&
	       (c->lacks || (row->label.side && !c->record)) && find_restated(r, o, c);
}

/* In a month without costs, a profit equals the income. So the reading in which all columns agree comes first. */
static bool find_total(const struct report *r, struct report_outline *o, struct candidate *c)
{
	const bool result = r->row.declared || r->row.label.word == WORD_RESULT;
	for (c->tolerance = result ? 0 : REPORT_AMOUNTS; !find_items(r, o, c);
	     c->tolerance += c->tolerance + 1)
		if ((size_t)c->tolerance >= r->n_amounts)
			return false;
	return true;
}

/* Compares a row that does not add up with the group that it most likely means. */
static struct report_claim claim_of(const struct report *r, struct report_outline *o,
                                    struct candidate *c)
{
	const struct report_row *row = &r->row;
	const enum import_word word = row->label.word;
	size_t start = follows(o, ITEM_LINE) && (word != WORD_ALONE || o->label.word == WORD_ALONE)
	                       ? o->items[o->n - 1].run
	                       : 0;
	c->named = false;
	for (size_t i = o->n; word >= WORD_TOTAL && !c->record && !c->named && i--;) {
		c->named = import_label_names(r, o->items[i].name);
		for (start = c->named ? i : start;
		     c->named && start && strcmp(o->items[start - 1].name, o->items[i].name) == 0;)
			start--;
	}
	(void)try_from(r, o, start, c);
	const struct report_difference d = import_match_difference(r, row, c->sums);
	/* A vendor's amount is often near a sum by chance, so that counts only where a total is expected. */
	const bool near =
		(c->named || (c->match.addends > 1 && r->in->skips_totals)) &&
		3 * report_abs(report_abs(d.stated) - report_abs(d.sum)) < report_abs(d.sum);
	const bool headed = o->n && o->items[c->named ? start : 0].kind == ITEM_HEADING;
	return (struct report_claim){ .difference = d,
		                      .only_label = !near && !headed && !c->lacks &&
		                                    !row->declared &&
		                                    (word != WORD_PHRASE || row->label.may_be_name),
		                      .label = row->label,
		                      .shape = row->shape,
		                      .lacks = c->lacks,
		                      .record = c->record,
		                      .certain = row->declared ||
		                                 (c->lacks && row->label.side && !c->record) ||
		                                 (c->balance && c->match.wrong) ||
		                                 (report_texts(r, row->shape) <= 2 && !c->record &&
		                                  (c->named || word >= WORD_PHRASE)),
		                      .after_group = follows(o, ITEM_GROUP),
		                      .after_line = follows(o, ITEM_LINE) };
}

static void add_line(const struct report *r, struct report_outline *o, bool claims)
{
	const struct report_row *row = &r->row;
	/* An opening balance lacks fields of the lines after it. */
	push(r, o, ITEM_LINE,
	     row->after_gap || o->after_claim || (o->common & row->shape & ~o->previous));
	import_match_add(r, o);
	o->after_claim = claims;
	if (claims)
		return;
	const bool titles = !o->in_group && o->any && report_texts(r, row->shape) == 1 &&
	                    report_texts(r, o->any) > 2;
	count_lacking(o, row->shape, 1);
	o->previous = row->shape;
	o->undated += !(row->shape & 1);
	o->again |= o->any & row->shape;
	o->unkeyed |= o->in_group ? 0 : ~row->shape;
	o->any |= row->shape;
	o->inner |= o->in_group ? row->shape : 0;
	o->in_group = !titles;
}

static void add_heading(const struct report *r, struct report_outline *o, bool record)
{
	const struct report_row *row = &r->row;
	if (row->declared) {
		vec_push(&o->totals, row->line);
		o->unchecked = row->line;
		return;
	}
	o->last_record = record ? row->line : o->last_record;
	if (!row->examined)
		return;
	push(r, o, ITEM_HEADING, row->after_gap);
	add_blank(o, (struct report_blank){ .line = row->line, .shape = row->shape });
	o->in_group = true;
}

void import_outline_add(struct report *r, struct report_outline *o)
{
	const struct report_row *row = &r->row;
	struct candidate c = { .sums = r->scratch };
	const uint64_t texts = (uint64_t)row->shape & r->texts;
	c.lacks = o->common & o->previous & ~row->shape;
	c.record = (!c.lacks || (texts & ~r->strings && !(c.lacks & ~(report_shape)r->strings))) &&
	           texts & (texts - 1);
	c.balance = row->label.balance && follows(o, ITEM_GROUP) && !c.record;
	if (o->n && ((c.balance && find_restated(r, o, &c)) || find_total(r, o, &c))) {
		import_match_record(r, o, row, c.sums, c.match.addends);
		close_group(r, o, &c);
		return;
	}
	if (row->examined && !row->declared)
		import_match_keys(r, o);
	if (!row->has_amounts) {
		add_heading(r, o, texts & (texts - 1) && !((uint64_t)c.lacks & r->texts));
		return;
	}
	bool claims = false;
	if (row->declared || (!r->only_codes && (row->label.word || c.lacks))) {
		const struct report_claim claim = claim_of(r, o, &c);
		claims = claim.certain;
		if (claims && r->job->options.totals == IMPORT_TOTALS_FORCE && o->n) {
			o->forced = o->n_forced++ ? o->forced : claim.difference;
			close_group(r, o, &c);
			return;
		}
		if (o->claims.n < (size_t)CLAIMS_MAX << claims)
			vec_push(&o->claims, claim);
	}
	if (r->near_end && o->convention == BY_LABEL) {
		o->closing = try_from(r, o, 0, &c);
		if (!fits_unlabelled(r, &c) || (c.match.addends <= 2 && is_posting(r, &c)))
			o->closing.addends = 0;
	}
	add_line(r, o, claims);
}

/* Without a mark, a sum must have more digits than agree by chance. */
static bool find_unmarked(const struct report *r, struct report_outline *o, struct candidate *c)
{
	for (size_t i = o->n, tries = 0; i && r->row.nonzero; tries++) {
		i = tries < OUTER_ITEMS              ? i - 1
		    : tries < OUTER_ITEMS + RUNS_MAX ? o->items[i - 1].run
		                                     : 0;
		const struct report_match m = try_from(r, o, i, c);
		const bool whole = !i || (o->convention >= BY_SUM && o->items[i].run == i);
		const bool repeats = !tries || m.addends < 2;
		if (m.equal && !m.missing &&
		    m.digits + MAX(m.equal - m.multiples - 3, 0) >=
		            (whole ? REPORT_DIGITS : SURE_DIGITS) + m.wrong &&
		    (!repeats || o->convention == BY_REPEAT))
			return true;
	}
	return false;
}

void import_outline_add_node(struct report *r, struct report_outline *o)
{
	const struct report_row *row = &r->row;
	const bool turns = (o->upward ? o->turns : row->turns) || (o->document && row->document);
	const int own = o->upward ? o->own : row->own;
	struct candidate c = { .sums = r->scratch, .start = o->n };
	o->own = row->own;
	o->document = row->document;
	o->turns = row->turns;
	while (c.start && import_outranks(o->convention, &row->rank, &o->items[c.start - 1].rank))
		c.start--;
	if (!c.start && o->n > 1 &&
	    !try_from(r, o, 0, &c).equal) /* the first row may be the grand total */
		c.start = try_from(r, o, 1, &c).equal > 0;
	const struct report_match *m = &c.match;
	const bool marked = c.start < o->n && row->has_amounts &&
	                    (try_from(r, o, c.start, &c).addends || m->zeros > m->wrong) &&
	                    m->equal + m->wrong + m->zeros;
	if (!marked && !((o->convention >= BY_SUM ? !(row->shape & r->dates) && !turns
	                                          : follows(o, ITEM_GROUP)) &&
	                 find_unmarked(r, o, &c))) {
		push(r, o, row->has_amounts ? ITEM_LINE : ITEM_HEADING,
		     o->n && import_outranks(o->convention, &o->items[o->n - 1].rank, &row->rank));
		if (row->has_amounts)
			import_match_add(r, o);
		return;
	}
	const bool sums = m->equal && m->addends > 1 && c.start + 1 < o->n;
	if (m->wrong && !sums && m->equal < m->wrong) {
		o->found.misses++;
		o->forced = import_match_difference(r, row, c.sums);
	} else {
		o->found.n += m->equal > 0;
		o->found.sums += sums;
		o->found.shares += sums && m->multiples == m->equal;
		o->found.convincing += sums && report_is_convincing(*m);
		o->found.certain += sums && !m->taxed && m->digits >= SURE_DIGITS &&
		                    m->digits + m->equal - m->wrong >= 2 * SURE_DIGITS;
		o->found.nested += sums && m->digits >= SURE_DIGITS && follows(o, ITEM_GROUP) &&
		                   !turns && (o->upward || !row->label.word);
		o->found.postings += turns || (row->shape | o->items[c.start].shape) & r->dates ||
		                     (o->convention != BY_INDENT &&
		                      (m->taxed || m->addends == 1 ||
		                       (own > 1 && own < report_texts(r, row->shape))));
		import_match_record(r, o, row, c.sums, m->addends);
	}
	for (size_t i = c.start; marked && i < o->n; i++)
		o->inner |= o->items[i].kind == ITEM_LINE ? o->items[i].shape : 0;
	for (size_t i = 0; i < r->n_amounts; i++) /* outer totals add up the rounded ones */
		o->sums[i] += row->present[i] ? row->values[i] - c.sums[i] : 0;
	const int64_t far = o->items[c.start].line;
	add_blank(o, (struct report_blank){ .line = MIN(far, row->line),
	                                    .end = MAX(far, row->line),
	                                    .shape = row->shape });
	merge(r, o, c.start);
}
