/* Applies the readings that the sums prove, and reconciles what they leave. */
#include "engine/import/report.h"

enum {
	PASSES_MAX = 3,      /* such as subtotals above their lines, results, and a grand total */
	REPEATS_MAX = 5,     /* unmarked groups of one line, for each larger group */
	SPLIT_LINES = 3,     /* into which a list commonly splits an amount */
	CERTAIN_LINES = 200, /* among which one certain sum counts */
};

/* A lone total of all rows. Round amounts count only if the user expects a total. */
static bool holds_at_end(struct report *r, const struct report_outline *o)
{
	const struct report_match m = o->found.match;
	const struct report_row *row = o->found.row;
	if (o->upward && (!row->depth[BY_LABEL] || o->found.lack & r->texts))
		return m.addends > !row->label.word;
	if (o->upward)
		return o->found.sums && !m.wrong && m.digits > REPORT_DIGITS && !m.taxed;
	if (!o->found.sums || (m.addends <= 2 && o->found.postings))
		return false;
	const bool possible = r->strings && !r->negative;
	r->warnings[WARN_ROUND] = possible ? row->line : 0;
	return o->found.convincing || row->label.balance || (possible && r->in->skips_totals);
}

/* Whether the totals that a mark finds are a pattern, and no coincidence. */
static bool holds(const struct report *r, const struct report_outline *o)
{
	const struct report_found *f = &o->found;
	const int64_t lines = o->items[o->n].lines, repeats = f->n - f->sums;
	const bool most = 2 * o->loose <= lines, pattern = most && o->totals > 1;
	const bool journal =
		2 * f->postings > f->n || (r->journal && o->mark > BY_RUN && !o->upward);
	if (f->misses >= f->n || (o->mark >= BY_INDENT && journal && !f->nested))
		return false;
	if (o->mark == BY_SHAPE)
		return f->lack & o->common && (!o->upward || pattern) &&
		       (f->convincing || (f->sums ? most : !o->loose && pattern));
	if (o->ranked && f->convincing) /* a trial balance may have one account with subaccounts */
		return pattern || (o->mark >= BY_PREFIX && o->mark <= BY_INDENT);
	if (o->ranked)
		return pattern && f->sums > 2 * ((o->loose > 0) + f->misses);
	if (repeats > (r->leads && !o->upward ? 0 : REPEATS_MAX * (o->totals - repeats)))
		return false;
	if (o->loose || o->upward)
		return (f->convincing > 1 && most) ||
		       (o->loose && o->mark > BY_RUN && f->certain > MIN(lines / CERTAIN_LINES, 3));
	return f->convincing || o->label.word || (f->sums > 1 + r->negative && r->texts);
}

/* A list can have an amount beside its parts, as an allocation or a payslip does. Sums alone do not tell it from a flat report. */
static bool may_be_list(const struct report *r, const struct report_outline *o)
{
	const int64_t lines = o->items[o->n].lines - o->loose;
	if (r->forces || r->labelled || r->proven || o->found.simple < o->totals || o->found.nested)
		return false;
	if (o->mark == BY_PREFIX || o->mark == BY_ZEROS)
		return o->loose && o->totals == 1;
	return o->mark + o->upward >= BY_SUM && lines <= SPLIT_LINES * o->totals;
}

/* Zero unless the reading holds. Among readings with the same sums, one with a mark and without loose lines wins. */
static int64_t score(struct report *r, unsigned reading)
{
	const struct report_outline *o = import_outline(r, reading, READ_TRY);
	const bool own = o->found.n, proven = r->proven >> reading & 1;
	const int64_t gaps = own && o->ranked ? 0 : 3 * o->loose - (o->first_loose == r->last_line);
	r->journal |= reading == 2 * BY_RUN && 2 * o->found.postings > o->found.n;
	r->usual = reading ? r->usual : o->common & o->any;
	if (own ? !proven && !(o->mark == BY_END ? holds_at_end(r, o) : holds(r, o))
	        : !o->closes || o->found.misses || o->found.row)
		return 0;
	if (own && may_be_list(r, o)) {
		r->warnings[WARN_SPLIT] = o->found.row->line;
		return 0;
	}
	const bool marked = own ? o->mark < BY_END : !reading;
	return o->points + marked + (o->found.misses ? 1 : MAX(4 - gaps, 1));
}

static void apply(struct report *r, unsigned reading)
{
	const struct report_outline *o = import_outline(r, reading, READ_APPLY);
	const report_shape numbers = r->described & ~r->texts;
	if (o->found.n && !o->ranked && o->mark != BY_END) {
		r->flat |= !o->upward || o->mark >= BY_RUN;
		r->total_shape = o->found.row->shape;
		r->in->may_be_journal |= !o->upward && 2 * o->found.named > MAX(o->totals, 2);
	}
	/* A total above its lines is also their heading, unless the outline is incomplete. */
	if (o->upward && o->mark != BY_END && !r->leads) {
		r->leads = true;
		r->in->totals_lead = o->mark < BY_RUN || o->loose <= 1 || !r->ended;
		r->titled = o->mark != BY_LABEL &&
		            (o->found.alike || !(o->found.lack & o->common & ~numbers));
	}
}

void import_settle(struct report *r)
{
	unsigned applied = 0, unfinished = 0;
	for (int pass = 0; pass < (r->ended ? PASSES_MAX : 1); pass++) {
		unsigned best = 0;
		int64_t most = 0;
		for (unsigned reading = 0; reading < 2 * REPORT_MARKS; reading++) {
			if (reading / 2 == BY_END ? !r->ended : r->dropped >> reading & 1)
				continue;
			const int64_t points = score(r, reading);
			unfinished |= (unsigned)r->outline.unfinished << reading;
			best = points > most ? reading : best;
			most = MAX(most, points);
			if (!reading && !r->outline.loose)
				break;
		}
		if (!most)
			break;
		/* Codes can show inner totals above their lines, and outer ones below. */
		best += best == 2 * BY_PREFIX && score(r, best + 1) && !r->outline.found.misses;
		apply(r, best);
		applied |= 1U << best;
	}
	r->skims = !applied && !unfinished;
	r->proven |= applied;
	/* The first group may be longer than a window. */
	const unsigned late =
		r->proven ? 0 : 2U << 2 * BY_SHAPE | (r->journal ? 0 : 1U << 2 * BY_RUN);
	r->dropped = ~(r->proven | unfinished | late | 1U | (r->leads ? 0 : 1U << 2 * BY_SHAPE));
}

static void doubt_row(const struct report *r, size_t kind)
{
	static const struct {
		const char *text, *remedy; /* A remedy comes before that of --accept. */
		bool about_total;          /* --totals force decides it. */
	} doubts[WARN_KINDS] = {
		[WARN_ROUND] = { "may be a total, but counts as data",
		                 "--totals skip if it is the sum of the rows above", false },
		[WARN_SPLIT] = { "is the sum of adjacent rows, but counts as data",
		                 "--totals force if such rows are totals", false },
		[WARN_BALANCE] = { "is a closing balance, but counts as data", NULL, false },
		[WARN_LOOSE] = { "is in none of the totals, and counts as data", NULL, true },
		[WARN_LABEL] = { "may be a total, but counts as data because it is not the sum of "
		                 "the rows above",
		                 NULL, false },
		[WARN_UNCHECKED] = { "is skipped as a total, but has no amount to reconcile", NULL,
		                     true },
	};
	struct import_input *in = r->in;
	const long long line = r->warnings[kind];
	const bool about_total = doubts[kind].about_total;
	autofree char *omit = xasprintf("--omit %lld if it is no data", line);
	autofree char *remedy = xasprintf("specify %s, or --accept rows to load it",
	                                  doubts[kind].remedy ? doubts[kind].remedy : omit);
	import_doubt(in, about_total ? r->forces : in->accepted & IMPORT_ACCEPT_ROWS,
	             about_total ? REPORT_FORCE : remedy, "%s %lld %s", in->unit, line,
	             doubts[kind].text);
}

void import_reconcile(struct report *r)
{
	const char *average = "the column is taken for an average or a code, and is not reconciled";
	const struct report_outline *o = import_outline(r, 0, READ_JUDGE);
	struct import_input *in = r->in;
	if (in->totals.n && !in->mismatch && o->loose && (o->expects || (r->flat && !r->omits)))
		in->mismatch = xasprintf("%s: %s %lld is in none of the totals, and may be one",
		                         in->name, in->unit, (long long)o->first_loose);
	r->warnings[WARN_LOOSE] = in->totals.n && !in->mismatch ? o->first_loose : 0;
	for (size_t i = in->totals.n ? WARN_LOOSE : 0; i < WARN_KINDS; i++)
		if (r->warnings[i])
			doubt_row(r, i);
	for (const struct report_amount *a = r->amounts; a < r->amounts + r->n_amounts; a++)
		if (!a->carried || a->carried < a->added) /* or it is a running balance */
			import_differs(r, a->difference,
			               a->added || a->implausible ? NULL : average);
	import_differs(r, r->rounded, "the difference is taken for rounding");
	import_differs(r, r->halved, "it is taken for one side of a journal");
}
