/* Reads the rows in one direction, groups them by their totals, and counts the evidence for the reading. */
#include "engine/import/report.h"

enum { FEW_LINES = 8, LEVELS_MAX = 5 }; /* whose sum one payment can reach; of open groups */

/* A subtotal has at most a name of its own. A journal's line has its own account, side, document or date. */
static bool is_posting(const struct report_outline *o, struct report_match m)
{
	const struct report_row *lower = o->upward ? o->neighbour : o->row;
	const int own = lower->own + (m.addends <= 2 && !o->upward && !o->ranked ? m.codes : 0);
	if ((lower->turns && (m.addends > 1 || o->upward)) ||
	    (o->dated && (o->upward || o->ranked || o->mark >= BY_SUM)) ||
	    (!o->lacks && o->row->label.document && o->neighbour->label.document))
		return true;
	if (o->mark == BY_INDENT || m.equal > 3 || (o->upward && o->lacks))
		return false;
	if (own > 1)
		return m.addends <= 2 || own < o->texts;
	return !o->lacks && (m.addends == 1 ? o->record : own && m.taxed);
}

static bool miss(struct report_outline *o)
{
	o->found.misses++;
	if (o->mode != READ_TRY)
		import_differs(o->report, import_match_difference(o), NULL);
	if (o->proposed) /* outer levels add up what it states */
		memcpy(o->sums, o->row->values, o->report->n_amounts * sizeof(*o->sums));
	o->match = (struct report_match){ .unchecked = true };
	return true;
}

/* Counts a total that the mark proposed, unless the next window may have more of its lines. */
static bool weigh(struct report_outline *o, struct report_match m)
{
	struct report_row *row = o->row, *far = o->items[o->start].row;
	const bool posting = is_posting(o, m), sure = m.sums && m.digits >= REPORT_SURE;
	row->pinned |= m.sums && m.convincing && !posting;
	if (far->deferred) {
		const struct report_difference d = import_match_difference(o);
		if (m.addends > REPORT_EDGE && 2 * report_abs(d.stated) > report_abs(d.sum))
			row->pinned = o->unfinished = true;
		o->match = (struct report_match){ .unchecked = true };
		row->deferred = true;
		return !o->ranked; /* it groups for this reading only, so that outer totals wait too */
	}
	if (!m.sums && m.equal < m.wrong)
		return miss(o);
	o->found.row = o->found.row && !o->upward ? o->found.row : row;
	o->found.match = m;
	o->found.n += m.equal > 0;
	o->found.sums += m.sums;
	o->found.convincing += m.sums && m.convincing;
	o->found.certain += sure && !m.taxed && m.digits + m.equal - m.wrong >= 2 * REPORT_SURE;
	o->found.nested += sure && o->after == ROW_TOTAL && !row->turns && !o->neighbour->turns;
	o->found.simple += m.equal == (o->ranked ? m.multiples : 1);
	o->found.alike += o->after == ROW_TOTAL && o->neighbour->shape == row->shape;
	o->found.postings += posting;
	o->found.named += !o->named && row->own + m.codes > 0;
	o->found.lack &= ~row->shape & o->previous;
	o->start -= o->named;
	return true;
}

/* Whether a row that does not add up says that it is a total. Compares it with the group that it most likely means. */
static bool claims(struct report_outline *o)
{
	const bool grand = o->word == WORD_ALONE && o->label.word != WORD_ALONE;
	const bool labelled = o->word >= WORD_TOTAL && !o->record;
	const bool like_others = o->row->label.style == o->label.style && o->after == ROW_LINE;
	size_t start = o->after == ROW_LINE && !grand ? o->items[o->n - 1].run : 0;
	for (size_t i = o->n; labelled && !o->upward && i && (!o->named || start == i); i--)
		if (import_label_names(o->row, o->items[i - 1].name)) {
			o->named = true;
			start = i - 1;
		}
	if ((import_match_from(o, start).wrong && o->balance) || o->row->declared)
		return true;
	return labelled && ((o->lacks && o->row->label.side) ||
	                    (o->texts <= 2 && (o->named || like_others || o->word >= WORD_PHRASE)));
}

/* A label alone may be a name, such as the vendor Total. Other totals, a heading, an empty field or the amount must support it. */
static bool is_wrong_total(const struct report *r, const struct report_outline *o, bool claim)
{
	const struct report_row *row = o->row;
	const struct report_difference d = import_match_difference(o);
	const __int128 *flows = r->amounts[d.amount].flows;
	const __int128 sum = report_abs(o->n ? d.sum : flows[0] + flows[1]);
	const bool sparse = r->usual & ~row->shape, report = r->in->totals.n;
	const bool footer = o->last && o->match.addends >= FEW_LINES;
	const bool expected = o->named || footer || (r->in->skips_totals && o->match.addends != 1);
	const __int128 off = report_abs(report_abs(d.stated) - sum);
	const bool near = o->match.addends > 2 && off && 200 * off < sum && o->texts == 1;
	const bool large = near || (expected && 3 * off < sum && (claim || d.stated > 0)) ||
	                   (footer && d.stated > sum && !flows[1]);
	if (claim)
		return report || sparse || large || row->declared || r->forces ||
		       (o->word == WORD_ALONE
		                ? o->last
		                : o->word == WORD_PHRASE && !row->label.may_be_name) ||
		       (o->n && o->items[o->named ? o->start : 0].kind == ROW_HEADING);
	if (o->word >= WORD_TOTAL)
		return near || (report && sparse) || (o->last && r->in->mismatch && !o->dated) ||
		       (row->label.style == r->style && (!o->record || o->word >= o->label.word)) ||
		       (o->last && !o->record && (large || r->flat || (sparse && o->texts <= 2)));
	if (o->after == ROW_TOTAL && !(r->leads && row->shape == r->total_shape))
		return o->word == WORD_RESULT && !o->record ? d.stated != 0 : sparse && o->last;
	return sparse && (r->leads || (r->flat && o->after == ROW_LINE)) &&
	       row->shape == r->total_shape;
}

/* Whether a row that no reading explains is omitted all the same. */
static bool judge(struct report *r, struct report_outline *o, bool suspect, bool claim)
{
	const struct report_row *row = o->row;
	const bool odd = o->lacks & r->usual ? o->word || (o->last && !row->shape)
	                                     : o->last && o->word == WORD_TOTAL;
	if (suspect && is_wrong_total(r, o, claim))
		return miss(o);
	if (suspect && !r->warnings[WARN_LABEL] && (claim || (odd && o->texts <= 1)))
		r->warnings[WARN_LABEL] = row->line;
	if (row->declared) {
		(void)import_match_from(o, 0);
		r->warnings[WARN_UNCHECKED] = r->n_amounts && !r->only_text ? row->line : 0;
	}
	return row->declared;
}

static void push(struct report_outline *o, struct report_item item, const __int128 *values)
{
	const size_t width = o->report->n_amounts;
	struct report_item *at = &o->items[o->n];
	/* An opening balance lacks fields of the lines after it. */
	const bool begins = item.kind == ROW_LINE &&
	                    (o->after_claim || o->common & o->row->shape & ~o->previous);
	const bool joins =
		o->n && at[-1].kind == item.kind && at[-1].level == item.level && !begins &&
		(item.kind == ROW_TOTAL || !(o->upward ? o->neighbour : o->row)->after_gap);
	at[1].lines = at->lines + item.lines;
	item.lines = at->lines;
	item.run = joins ? at[-1].run : o->n;
	*at = item;
	o->after = item.kind;
	for (size_t i = 0, k = o->n++ * width; i < width; i++, k++)
		o->report->before[k + width] = o->report->before[k] + values[i];
}

/* Ends the heading of the group that begins at `start`, if it has one. */
static void close_heading(struct report *r, const struct report_outline *o, size_t start)
{
	const struct report_item *item = &o->items[start];
	const bool opened = !o->named && start > 1 && item->kind == ROW_LINE &&
	                    item[-1].kind == ROW_LINE && import_names_heading(o, start - 1);
	item -= opened ? 2 : 0; /* the total excludes the opening balance */
	const int texts = report_texts(r, item->row->shape);
	r->fields.named |= o->named || opened ? item->row->shape & o->row->shape : 0;
	if (texts > 1 && item + 1 < o->items + o->n && strcmp(item->name, item[1].name) == 0)
		return; /* a line like the next, whose amounts are empty */
	if (item->kind == ROW_HEADING || (item->kind == ROW_LINE && o->named && texts == 1)) {
		item->row->end = o->row->line;
		item->row->named = o->named || opened;
	}
}

static void close_group(struct report *r, struct report_outline *o)
{
	struct report_row *row = o->row;
	const struct report_item *items = o->items;
	const bool below = !o->upward && o->start < o->n;
	size_t start = o->start;
	int level = 0;
	for (size_t i = start; i < o->n; i++)
		level = MAX(level, items[i].level);
	if (below && !o->named && !level && start && items[start].kind == ROW_LINE &&
	    items[start - 1].kind == ROW_HEADING)
		start = items[start - 1].run;
	const struct report_item group = {
		row,       below ? items[start].name : row->name,  ROW_TOTAL,
		level + 1, items[o->n].lines - items[start].lines, 0
	};
	o->points += o->match.sums ? 1 + o->match.convincing + !o->match.wrong : 0;
	o->closes |= !row->deferred;
	import_match_record(o);
	if (o->mode != READ_TRY && !row->deferred) {
		row->end = o->upward ? MAX(items[start].row->line, items[start].row->end) : 0;
		if (below)
			close_heading(r, o, start);
		for (size_t i = start; i < o->n; i++)
			items[i].row->grouped = true;
		row->kind = ROW_TOTAL;
		row->level = group.level;
		row->lines = group.lines;
		row->pinned = false;
		memmove(row->name, group.name, REPORT_NAME);
		memcpy(row->values, o->sums, r->n_amounts * sizeof(*o->sums));
		r->style = r->style || o->word < WORD_TOTAL || !below ? r->style : row->label.style;
		if (r->in->totals.n <= IMPORT_TOTALS_MAX)
			vec_push(&r->in->totals, row->line);
	}
	o->n = start;
	o->claimed = start < o->claimed ? 0 : o->claimed;
	push(o, group, o->sums);
}

/* Updates what is known of the lines. */
static void observe(struct report_outline *o, const struct report_row *row, bool total)
{
	report_shape lacks = total ? o->lacks : o->common & ~row->shape;
	for (int bit = 0; lacks; bit++, lacks >>= 1)
		if (lacks & 1 && (o->lacking[bit] += total ? -1 : 1) > 1)
			o->common &= ~((report_shape)1 << bit);
	for (size_t i = 0; !total && row->lines <= 1 && i < o->report->n_amounts; i++) {
		struct report_column *c = &o->columns[i];
		c->last = row->present[i] ? row->values[i] : c->last;
		c->optional |= !row->present[i];
		c->least = c->least || c->most ? MIN(c->least, row->values[i]) : row->values[i];
		c->most = MAX(c->most, row->values[i]);
	}
	o->any |= o->previous = total ? o->previous : row->shape;
	o->label = total && o->word >= WORD_TOTAL ? row->label : o->label;
	o->totals += total && !row->deferred;
}

static void read_row(struct report *r, struct report_outline *o, struct report_row *row)
{
	const bool open = !row->grouped && row->kind != ROW_TOTAL && row->lines <= 1;
	const bool has_date = row->shape & r->texts & ~r->strings;
	o->row = row;
	o->word = row->turns && row->label.word == WORD_PART ? WORD_NONE : row->label.word;
	o->texts = report_texts(r, row->shape);
	o->dated = row->shape & r->dates;
	o->last = r->ended && row->line == (o->upward ? r->first_line : r->last_line);
	o->lacks = o->common & o->previous & ~row->shape;
	o->record = o->texts > 1 && !(o->lacks & ~(report_shape)(has_date ? r->strings : 0));
	o->balance = row->label.balance && o->after == ROW_TOTAL && !o->record;
	o->named = o->proposed = false;
	row->deferred = o->upward && !r->ended && row->line >= r->line - REPORT_EDGE;
	bool total = open && o->n && r->n_amounts && import_find_total(o) &&
	             (!o->proposed || weigh(o, o->match));
	const bool marked = row->declared ? !r->only_text : !r->only_codes && (o->word || o->lacks);
	const bool line = !total && row->kind == ROW_LINE, suspect = open && line && marked;
	const bool claim = suspect && claims(o);
	if (suspect && o->lacks && o->upward && !r->ended && !o->ranked && !row->deferred)
		row->deferred = o->waiting++ < LEVELS_MAX;
	row->pinned |= claim || (suspect && r->usual & ~row->shape);
	total = total || (open && o->mode == READ_JUDGE && (o->n || r->ended) &&
	                  judge(r, o, suspect, claim));
	o->expects |= line && o->word == WORD_RESULT && !o->dated && o->after == ROW_LINE &&
	              !o->neighbour->grouped;
	o->expects |= o->last && !line && o->word == WORD_ALONE;
	const struct report_item item = { row, row->name, row->kind, row->level, row->lines, 0 };
	if (total)
		close_group(r, o);
	else if (!row->grouped)
		push(o, item, row->values);
	o->after_claim = claim && !total;
	row->claims = o->after_claim && (o->named || o->word == WORD_TOTAL);
	if (o->after_claim && !o->claimed && o->match.addends && o->mode != READ_JUDGE)
		o->claimed = o->n;
	if (total || (!claim && !row->deferred && row->kind != ROW_HEADING))
		observe(o, row, total || row->kind == ROW_TOTAL);
}

struct report_outline *import_outline(struct report *r, unsigned reading, enum report_mode mode)
{
	struct report_outline *o = &r->outline;
	*o = (struct report_outline){ .report = r, .items = r->items, .mode = mode };
	o->mark = (enum report_mark)(reading / 2);
	o->upward = reading % 2;
	o->ranked = reading && o->mark < BY_SHAPE;
	o->common = o->found.lack = ~(report_shape)0;
	for (size_t i = 0; i < r->n_rows; i++, o->neighbour = o->row)
		read_row(r, o, r->rows[o->upward ? r->n_rows - 1 - i : i]);
	for (size_t i = o->n; i--;) {
		const struct report_row *row = o->items[i].row;
		const bool opening = i + 1 < o->n && o->items[i + 1].kind != ROW_LINE &&
		                     !o->upward && o->common & o->previous & ~row->shape &&
		                     !row->label.word && row->lines == 1;
		if ((o->items[i].kind == ROW_LINE || row->deferred) && row->lines) {
			o->loose += opening ? 0 : o->items[i + 1].lines - o->items[i].lines;
			o->first_loose = row->line;
		}
	}
	return o;
}
