/* Reads the rows again, upward and downward, for each way of marking levels. Read upward, a total above its lines follows them. */
#include <sys/param.h>
#include <unistd.h>

#include <zstd.h>

#include "engine/common/formats/bytes.h"
#include "engine/import/report.h"
#include "lib/base/fd.h"

enum { MISSES_MAX = 20, CERTAIN_LINES = 200, PROVEN_GROWTH = 32 };

static size_t row_bytes(const struct report *r)
{
	return offsetof(struct report_row, values) + r->n_amounts * sizeof(*r->row.values);
}

/* Compressed, the rows take about as much space as their text. */
static void write_block(struct report *r)
{
	const size_t room = ZSTD_compressBound(r->rows.len),
		     start = r->ends.n ? r->ends.v[r->ends.n - 1] : 0;
	autofree char *packed = xmalloc(room);
	const size_t n = ZSTD_compress(packed, room, r->rows.p, r->rows.len, 1);
	if (ZSTD_isError(n))
		(void)err_set(&r->err, -ENOMEM, "could not compress a temporary file");
	else if (start + n > (size_t)r->job->temp_max)
		(void)err_set(&r->err, -E2BIG, "the report is too large");
	else if (r->spill >= 0 || (r->spill = import_temp_file(r->job->temp_dir, &r->err)) >= 0)
		(void)fd_write_all(r->spill, packed, n, &r->err);
	vec_push(&r->ends, start + n);
	buf_reset(&r->rows);
}

static int read_block(struct report *r, size_t number)
{
	const size_t start = number ? r->ends.v[number - 1] : 0, n = r->ends.v[number] - start;
	autofree char *packed = xmalloc(n);
	r->block_number = number;
	buf_reset(&r->block);
	if (pread(r->spill, packed, n, (off_t)start) != (ssize_t)n)
		return err_errno(&r->err, "could not read a temporary file");
	return bytes_unpack(BYTES_ZSTD, (struct str){ packed, n }, REPORT_EXAMINED * row_bytes(r),
	                    &r->block, &r->err);
}

static bool recall(struct report *r, size_t row)
{
	const size_t size = row_bytes(r), number = row / REPORT_EXAMINED;
	const bool spilled = number < r->ends.n, cached = r->block.len && r->block_number == number;
	if (r->err.code || (spilled && !cached && read_block(r, number) < 0))
		return false;
	memcpy(&r->row, (spilled ? r->block.p : r->rows.p) + row % REPORT_EXAMINED * size, size);
	*r->row.name = *r->row.caption = 0;
	return true;
}

/* Bit 0 of a reading is its direction, and the other bits are its convention. */
static void read_tree(struct report *r, unsigned reading)
{
	struct report_outline *o = &r->tree;
	import_outline_reset(r, o, reading / 2);
	o->upward = reading % 2 == 0;
	for (size_t i = 0; i < r->kept && o->found.misses < o->found.n + MISSES_MAX &&
	                   recall(r, o->upward ? r->kept - 1 - i : i);
	     i++)
		import_outline_add_node(r, o);
}

/* Zero unless the sums prove the tree. Levels that nothing marks need more proof. A few certain sums among other rows score 1, which stops the load. */
static int64_t score(const struct report *r, const struct report_outline *o)
{
	const int64_t loose = import_loose_lines(o, &(int64_t){ 0 });
	const bool marked = o->convention < BY_SUM;
	const bool journal = !o->found.nested &&
	                     (report_is_journal(o) || (!marked && !o->upward &&
	                                               report_is_journal(&r->outlines[BY_AMOUNT])));
	if (journal && o->convention >= BY_INDENT)
		return 0;
	/* A trial balance may have a single account with subaccounts. */
	const bool local =
		o->convention >= BY_PREFIX && o->convention <= BY_INDENT && o->found.convincing;
	if (o->found.misses >= o->found.n ||
	    (!local && (o->totals.n < 2 || 2 * loose > o->lines)) ||
	    (marked && !loose && !o->found.misses ? !o->found.sums
	                                          : o->found.convincing <= !marked))
		return !marked && loose && CERTAIN_LINES * o->found.certain > o->lines;
	return 1 + 2 * o->found.convincing + marked +
	       (o->found.misses || (!marked && loose) ? 0 : 3);
}

/* Whether the tree may hold once the rest of the file is read. */
static bool is_unfinished(const struct report_outline *o)
{
	const struct report_column *c = &o->columns[o->forced.amount];
	return o->convention < BY_SUM && o->upward && o->found.misses <= REPORT_LEVELS &&
	       (o->found.n > o->found.postings ||
	        2 * report_abs(o->forced.stated) > c->inflow - c->outflow);
}

bool import_tree_find(struct report *r, bool trial)
{
	unsigned best = 0;
	int64_t most = 0;
	r->replays = true;
	for (uint64_t left = r->readings; left; left &= left - 1) {
		const unsigned reading = (unsigned)__builtin_ctzll(left);
		read_tree(r, reading);
		const int64_t points = score(r, &r->tree);
		if (points ? !r->tree.upward && r->tree.totals.n <= r->outlines[BY_SHAPE].totals.n
		           : !is_unfinished(&r->tree))
			r->readings &= ~(1ULL << reading);
		best = points > most ? reading : best;
		most = MAX(most, points);
		/* In a long file, a trial needs only one tree, and no tree is better than one that explains every row. */
		if (reading == best && r->ends.n &&
		    (trial ? r->readings >> reading & 1
		           : !r->tree.found.misses &&
		                     !import_loose_lines(&r->tree, &(int64_t){ 0 })))
			break;
	}
	if (most && !trial && best != 2 * r->tree.convention + !r->tree.upward)
		read_tree(r, best);
	r->replays = false;
	return most;
}

/* Trials on the rows so far end the keeping of a file that has no tree. */
void import_tree_keep(struct report *r)
{
	(void)buf_add(&r->rows, &r->row, row_bytes(r));
	if (++r->kept % REPORT_EXAMINED)
		return;
	if (r->kept >= r->next_trial)
		r->next_trial = r->kept * (import_tree_find(r, true) ? PROVEN_GROWTH : 2);
	if (recall(r, r->kept - 1) && r->readings)
		write_block(r);
}

void import_tree_summarize(struct report *r, struct report_outline *o)
{
	const struct report_outline *tree = &r->tree;
	import_outline_reset(r, o, BY_LABEL);
	r->replays = true;
	r->first.line = 0;
	int64_t inside = 0;
	for (size_t i = 0, group = 0; i < r->kept && recall(r, i); i++) {
		const int64_t line = r->row.line;
		bool total = line == inside && !tree->upward;
		for (; group < tree->blanks.n && tree->blanks.v[group].line <= line; group++) {
			total = tree->upward && line > inside;
			inside = MAX(inside, tree->blanks.v[group].end);
		}
		if (line <= inside && !total)
			continue;
		r->row.label.word = total ? WORD_NONE : r->row.label.word;
		r->row.declared &= !total;
		r->near_end = line == r->last_line;
		if (!r->first.line && r->row.has_amounts)
			r->first = r->row;
		import_outline_add(r, o);
	}
}
