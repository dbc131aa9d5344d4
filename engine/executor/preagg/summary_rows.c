/* The pass over a file's rows that computes its summary. */
#include <errno.h>
#include <math.h>
#include <sys/param.h>

#include "engine/common/types/divisor.h"
#include "engine/executor/preagg/batch.h"
#include "engine/executor/preagg/summary_priv.h"

enum { FEW_SLOTS = 4096, WRITTEN_SLOTS_PER_US = 50 };
enum { GROWTH_STEP_BYTES = 128 << 10 };

struct axis { /* a dimension that the file needs */
	struct preagg_key *key;
	uint16_t *classes; /* by that key's code */
	uint64_t stride;
	struct preagg_view view;
	uint32_t scratch[SEGMENT_GROUP_ROWS];
};

struct preagg_summing {
	const struct preagg_pass *pass;
	struct preagg *preagg;
	struct preagg_summary_head head;
	struct axis *axes;
	struct scan_cursor *cursor;
	struct preagg_register *registers;
	/* The position of each word in a cell, as in preagg_summary_rows. */
	size_t places[PREAGG_SUMMARY_WORDS_MAX];
	struct preagg_hash table;
	/* The previous table, which still has the cells from slot `copied` on. */
	struct preagg_hash outgrown;
	size_t copied;
	uint64_t n_combinations, added_rows;
	bool hashed;
	bool is_torn; /* True if only some rows of a row group were added. */
	/* The position at which the pass continues. next_row counts only rows that are not deleted. */
	size_t next_unit, next_row;
	uint64_t combinations[PREAGG_BATCH];
	uint32_t slots[PREAGG_BATCH];
	uint16_t rows[SEGMENT_GROUP_ROWS + 8];
};

static int too_large(struct err *err)
{
	return err_set(err, -E2BIG, "the summary has too many rows");
}

static size_t bytes_of(const struct preagg_hash *h)
{
	return h->capacity * h->width * sizeof(*h->cells);
}

static bool has_room(const struct preagg_hash *h)
{
	return h->n + PREAGG_BATCH <= h->capacity / 8 * 5;
}

/* Gives the table more slots, all empty. The caller copies the old ones, and releases them. */
static int enlarge(struct preagg *p, struct preagg_hash *h, struct preagg_hash *ret_old,
                   struct err *err)
{
	struct preagg_hash larger = { NULL, h->width, h->n, 3 * (h->n + PREAGG_BATCH) };
	if (larger.capacity > UINT32_MAX || preagg_reserve(p, bytes_of(&larger), NULL) < 0)
		return err_set(err, -ENOMEM, "the groups exceed their memory");
	larger.cells = preagg_words_new(larger.capacity * larger.width);
	*ret_old = *h;
	*h = larger;
	return 0;
}

static void release_table(struct preagg *p, struct preagg_hash *h)
{
	free(h->cells);
	preagg_unreserve(p, bytes_of(h));
	*h = (struct preagg_hash){ 0 };
}

int preagg_hash_make_room(struct preagg *p, struct preagg_hash *h, struct err *err)
{
	struct preagg_hash old = { 0 };
	if (has_room(h))
		return 0;
	if (enlarge(p, h, &old, err) < 0)
		return err->code;
	preagg_hash_copy(&old, 0, old.capacity, h);
	release_table(p, &old);
	return 0;
}

/* The page faults of a larger table can take as long as a short query, so it is filled in steps. Returns false if steps remain. */
static bool continue_growth(struct preagg_summing *m, const struct preagg_pace *pace)
{
	const size_t step = GROWTH_STEP_BYTES / (m->table.width * sizeof(*m->table.cells));
	do {
		const size_t first = m->copied;
		m->copied = MIN(first + step, m->outgrown.capacity);
		preagg_hash_copy(&m->outgrown, first, m->copied, &m->table);
	} while (m->copied < m->outgrown.capacity && preagg_pace_allows(pace, 0));
	if (m->copied < m->outgrown.capacity)
		return false;
	release_table(m->preagg, &m->outgrown);
	m->copied = 0;
	return true;
}

/* Returns the grouping's number of classes. */
static uint32_t open_axis(struct axis *a, struct preagg_key *k, struct str grouping)
{
	const struct preagg_grouping_head head = preagg_grouping_head_of(grouping);
	const char *classes = grouping.p + sizeof(head);
	const size_t skipped = head.unit ? (size_t)((head.min - k->min) / head.unit) : 0,
		     bytes = (k->max_code + 1UL) * sizeof(uint16_t);
	a->key = k;
	a->classes = memset(xmalloc(bytes), 0xff, bytes);
	memcpy(a->classes, classes, sizeof(uint16_t));
	memcpy(a->classes + 1 + skipped, classes + sizeof(uint16_t),
	       (head.n_codes - 1) * sizeof(uint16_t));
	return head.n_classes;
}

/* Returns the words of a cell. Those that the bounds prove to be 0 are left out, since cache misses take most of a large pass's time. */
static size_t place_words(struct preagg_summing *m)
{
	const struct preagg_summarizer *x = m->pass->summarizer;
	size_t n = 1;
	for (size_t i = 0; i < x->states.n; i++) {
		const struct preagg_state *s = &x->states.v[i];
		const struct preagg_step *step = &m->pass->program->steps[s->step];
		const bool is_zero = s->kind == PREAGG_COUNTS_VALUES && !step->nullable;
		m->places[s->word] = is_zero ? SIZE_MAX : n++;
		if (s->kind != PREAGG_ADDS_WIDE && s->kind != PREAGG_KEEPS_WIDE)
			continue;
		const bool fits = s->kind == PREAGG_ADDS_WIDE && !preagg_step_is_wide(step) &&
		                  step->bound * m->pass->file->account.rows <= INT64_MAX;
		m->places[s->word + 1] = fits ? SIZE_MAX : n++;
	}
	return n;
}

static bool carries(const struct preagg_summing *m, const struct preagg_state *s)
{
	return s->kind == PREAGG_ADDS_WIDE && m->places[s->word + 1] != SIZE_MAX;
}

static int lay_out(struct preagg_summing *m, struct err *err)
{
	const struct preagg_pass *pass = m->pass;
	const struct preagg_summarizer *x = pass->summarizer;
	struct preagg_summary_head *h = &m->head;
	int64_t slots = 1;
	double least = 2;
	for (size_t i = 0; i < x->n_dimensions; i++) {
		if (!preagg_file_needs(pass->file, i))
			continue;
		const uint32_t at = h->n_dimensions++;
		h->groupings[at] = preagg_digest(pass->groupings[i]);
		h->n_classes[at] =
			open_axis(&m->axes[at], &pass->drafts[i].key, pass->groupings[i]);
		m->axes[at].stride = (uint64_t)slots;
		if (__builtin_mul_overflow(slots, h->n_classes[at], &slots))
			return too_large(err);
		/* Later queries probably restrict the same dimension, and then skip its other classes. */
		if (pass->drafts[i].keeps < least && h->n_classes[at] > 2) {
			least = pass->drafts[i].keeps;
			h->first = at;
		}
	}
	m->n_combinations = (uint64_t)slots;
	m->hashed = (uint64_t)slots > FEW_SLOTS + pass->max_slots;
	m->table.width = place_words(m) + m->hashed;
	if (m->hashed)
		return 0;
	if (preagg_reserve(m->preagg, (size_t)slots * m->table.width * sizeof(uint64_t), NULL) < 0)
		return err_set(err, -ENOMEM, "the groups exceed their memory");
	m->table.capacity = (size_t)slots;
	m->table.cells = preagg_words_new(m->table.capacity * m->table.width);
	return 0;
}

/* Returns whether all rows have a class. */
SEGMENT_INLINE bool combine(unsigned width, bool run, const struct axis *a, const uint16_t *rows,
                            size_t n, uint64_t *restrict combinations)
{
	const struct preagg_view view = a->view;
	const uint16_t *classes = a->classes;
	const uint64_t stride = a->stride;
	const size_t start = rows[0];
	uint32_t beyond = 0;
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++) {
		uint32_t class = classes[preagg_code(width, view, run ? start + i : rows[i])];
		__asm__("" : "+r"(class)); /* an emulated gather is slower */
		beyond |= class + 1;
		combinations[i] += class * stride;
	}
	return beyond <= PREAGG_NO_CLASS;
}

/* Consecutive rows need no index. */
static bool add_axis(const struct axis *a, const uint16_t *rows, size_t n, uint64_t *combinations)
{
	if (rows[0] + n - 1 == rows[n - 1])
		return SEGMENT_BY_WIDTH(a->view.width, combine, true, a, rows, n, combinations);
	return SEGMENT_BY_WIDTH(a->view.width, combine, false, a, rows, n, combinations);
}

static bool code_step(struct axis *a, const struct preagg_register *r, const uint16_t *rows,
                      size_t n)
{
	bool within = true;
	for (size_t i = 0; i < n; i++) {
		const uint64_t distance = (uint64_t)r->values[i] - (uint64_t)a->key->min;
		within &= !r->valid[i] || distance < a->key->max_code;
		a->scratch[rows[i]] = r->valid[i] ? (uint32_t)distance + 1 : 0;
	}
	return within;
}

/* Returns whether a sum is too large. */
static bool update_state(struct preagg_summing *m, const struct preagg_state *s, size_t n)
{
	const struct preagg_step *step = &m->pass->program->steps[s->step];
	const struct preagg_register *r = &m->registers[s->step];
	const uint32_t *slots = m->slots;
	uint64_t *restrict cells = m->table.cells + m->places[s->word];
	const size_t width = m->table.width;
	const bool wide = preagg_step_is_wide(step), has_carries = carries(m, s);
	bool overflow = false;
	for (size_t i = 0; s->kind == PREAGG_COUNTS_VALUES && i < n; i++)
		cells[slots[i] * width] += !r->valid[i];
	for (size_t i = 0; s->kind == PREAGG_ADDS_WIDE && !has_carries && i < n; i++)
		cells[slots[i] * width] += (uint64_t)r->values[i] & -(uint64_t)r->valid[i];
	for (size_t i = 0; has_carries && i < n; i++) {
		preagg_add_wide(&cells[slots[i] * width],
		                (wide ? preagg_wide_value(r, i) : r->values[i]) &
		                        -(int64_t)r->valid[i]);
		overflow |= wide && preagg_sum_is_too_large(cells[slots[i] * width + 1]);
	}
	for (size_t i = 0; s->kind == PREAGG_ADDS_REALS && i < n; i++)
		preagg_add_real(&cells[slots[i] * width],
		                r->valid[i] ? preagg_real(r->values[i]) : 0);
	for (size_t i = 0; s->kind == PREAGG_KEEPS_GREATEST && i < n; i++) {
		const uint64_t value = r->valid[i] ? (uint64_t)r->values[i] ^ s->flip : 0;
		uint64_t *cell = &cells[slots[i] * width];
		*cell = value > *cell ? value : *cell;
	}
	if (s->kind == PREAGG_KEEPS_WIDE)
		preagg_keep_wide_values(step, r, s->flip, slots, n, cells, width);
	return overflow;
}

/* Returns how many of so many equally likely combinations the rows are expected to have. */
static double expected_distinct(double combinations, uint64_t rows)
{
	return -combinations * expm1(-(double)rows / combinations);
}

/* Extrapolates from the combinations so far. Skew and clustering only lower the estimate. A file that lists its combinations in cycles
 * can mislead it, so it never leads to a refusal, and a full pass follows once the coarse summary misses a literal. */
static bool will_be_too_large(const struct preagg_summing *m)
{
	enum { SAMPLE_ROWS = 1 << 15, BISECTIONS = 12 };
	if (!m->pass->extrapolates || !m->hashed || m->added_rows < SAMPLE_ROWS)
		return false;
	double least = (double)m->table.n, most = (double)m->n_combinations;
	for (int i = 0; i < BISECTIONS; i++) {
		const double middle = sqrt(least * most);
		if (expected_distinct(middle, m->added_rows) < (double)m->table.n)
			least = middle;
		else
			most = middle;
	}
	return expected_distinct(least, m->pass->file->account.rows) > (double)m->pass->max_rows;
}

/* A large table exceeds the processor's caches. This loop loads both ends of each cell early, so that the states' loops find them. */
static void count_rows(struct preagg_hash table, const uint32_t *slots, size_t n)
{
	enum { AHEAD = 48, CACHED_WORDS = 1 << 15 };
	const size_t ahead = table.capacity * table.width > CACHED_WORDS ? AHEAD : 0;
	for (size_t i = 0; i < n + ahead; i++) {
		if (ahead && i < n) {
			const uint64_t *cell = &table.cells[slots[i] * table.width];
			__builtin_prefetch(cell, 1);
			__builtin_prefetch(cell + table.width - 1, 1);
		}
		if (i >= ahead)
			table.cells[slots[i - ahead] * table.width]++;
	}
}

/* Returns PREAGG_PAUSED, and adds no row, if the table is still growing. */
static int add_batch(struct preagg_summing *m, const uint16_t *rows, size_t n,
                     const struct preagg_pace *pace, struct err *err)
{
	const struct preagg_summarizer *x = m->pass->summarizer;
	uint8_t added[PREAGG_BATCH];
	if (!preagg_program_run(m->pass->program, PREAGG_FOR_MEASURES, m->cursor, NULL, rows, n,
	                        m->registers))
		return err->code;
	m->is_torn = true;
	memset(m->combinations, 0, n * sizeof(*m->combinations));
	for (struct axis *a = m->axes; a < m->axes + m->head.n_dimensions; a++)
		if ((preagg_key_is_computed(a->key) &&
		     !code_step(a, &m->registers[a->key->step], rows, n)) ||
		    !add_axis(a, rows, n, m->combinations))
			return err_set(err, -EIO, "a value is outside its zone map");
	if (m->hashed && !has_room(&m->table)) {
		if (enlarge(m->preagg, &m->table, &m->outgrown, err) < 0)
			return err->code;
		if (!continue_growth(m, pace))
			return PREAGG_PAUSED;
	}
	if (m->hashed)
		preagg_hash_add(&m->table, m->combinations, n, m->slots, added);
	for (size_t i = 0; !m->hashed && i < n; i++)
		m->slots[i] = (uint32_t)m->combinations[i];
	count_rows(m->table, m->slots, n);
	for (size_t i = 0; i < x->states.n; i++) {
		const struct preagg_state *s = &x->states.v[i];
		if (m->places[s->word] != SIZE_MAX && update_state(m, s, n))
			return preagg_sum_overflow(err);
	}
	m->added_rows += n;
	return m->table.n > m->pass->max_rows || will_be_too_large(m) ? too_large(err) : 0;
}

/* Returns false if the pass has paused within the row group. Any error is in the cursor. */
static bool add_unit(struct preagg_summing *m, const struct preagg_pace *pace)
{
	struct scan_cursor *c = m->cursor;
	struct axis *end = m->axes + m->head.n_dimensions;
	size_t n = scan_cursor_filter(c);
	n = scan_kernels()->select(c->mask, n ? segment_words(c->rows) : 0, m->rows);
	for (struct axis *a = m->axes; n && a < end; a++)
		if (!preagg_key_view_zone(a->key, c, &a->view))
			n = preagg_key_view(a->key, c, m->rows, n, a->scratch, &a->view) ? n : 0;
	int rc = c->reader.err.code;
	while (rc == 0 && m->next_row < n) {
		const size_t batch = MIN(n - m->next_row, (size_t)PREAGG_BATCH);
		rc = add_batch(m, m->rows + m->next_row, batch, pace, &c->reader.err);
		m->next_row += rc == 0 ? batch : 0;
	}
	for (struct axis *a = m->axes; a < end; a++)
		scan_cache_release(TAKE_PTR(a->view.block));
	return rc != PREAGG_PAUSED;
}

/* Gives each sum's high word the meaning that it has in a summary. */
static void adjust_carries(struct preagg_summing *m)
{
	const struct preagg_summarizer *x = m->pass->summarizer;
	for (size_t i = 0; i < x->states.n; i++) {
		const struct preagg_state *s = &x->states.v[i];
		for (size_t slot = 0; carries(m, s) && slot < m->table.capacity; slot++) {
			uint64_t *sum = m->table.cells + slot * m->table.width + m->places[s->word];
			sum[1] += sum[0] >> 63;
		}
	}
}

static int write_cells(struct preagg_summing *m, struct buf *out, struct err *err)
{
	struct preagg_summary_head *h = &m->head;
	const struct preagg_hash table = m->table;
	const size_t most = MIN(table.capacity, m->pass->max_rows), dimensions = h->n_dimensions;
	autofree const uint64_t **cells = (const uint64_t **)xmalloc((most + 1) * sizeof(*cells));
	size_t rows = 0;
	for (size_t slot = 0; slot < table.capacity && rows <= most; slot++) {
		cells[rows] = table.cells + slot * table.width;
		rows += *cells[rows] != 0;
	}
	if (rows > most)
		return too_large(err);
	autofree uint16_t *classes = xmalloc((rows * dimensions + 1) * sizeof(*classes));
	struct types_divisor divisors[PREAGG_DIMENSIONS_MAX];
	const struct types_divisor width = types_divisor_of(table.width);
	for (size_t d = 0; d < dimensions; d++)
		divisors[d] = types_divisor_of(h->n_classes[d]);
	for (size_t row = 0; row < rows; row++) {
		uint64_t combination =
			m->hashed ? cells[row][table.width - 1] - 1
				  : types_divide64((uint64_t)(cells[row] - table.cells), width);
		for (size_t d = 0; d < dimensions; d++) {
			const uint64_t rest = types_divide64(combination, divisors[d]);
			classes[row * dimensions + d] =
				(uint16_t)(combination - rest * h->n_classes[d]);
			combination = rest;
		}
	}
	h->rows = (uint32_t)rows;
	adjust_carries(m);
	preagg_summary_write(*h, (struct preagg_summary_rows){ classes, cells, m->places }, out);
	return out->overflow ? too_large(err) : 0;
}

void preagg_summing_free(struct preagg_summing *m)
{
	for (size_t i = 0; i < m->head.n_dimensions; i++)
		free(m->axes[i].classes);
	free(m->axes);
	free(m->registers);
	release_table(m->preagg, &m->table);
	release_table(m->preagg, &m->outgrown);
	free(m);
}

int preagg_summing_new(const struct preagg_pass *pass, struct preagg_summing **ret, struct err *err)
{
	_cleanup_(preagg_summing_freep) struct preagg_summing *m = xcalloc(1, sizeof(*m));
	m->pass = pass;
	m->preagg = pass->summarizer->preagg;
	m->head.name = pass->file->name;
	m->head.n_words = (uint32_t)pass->summarizer->n_words;
	m->axes = xcalloc(pass->summarizer->n_dimensions + 1, sizeof(*m->axes));
	m->registers = preagg_registers_new(pass->program);
	if (lay_out(m, err) < 0)
		return err->code;
	*ret = TAKE_PTR(m);
	return 0;
}

size_t preagg_summing_bytes(const struct preagg_summing *m)
{
	size_t bytes = sizeof(*m) + m->pass->program->n * sizeof(*m->registers) +
	               bytes_of(&m->table) + bytes_of(&m->outgrown);
	for (size_t i = 0; i < m->head.n_dimensions; i++)
		bytes += sizeof(*m->axes) + m->axes[i].key->max_code * sizeof(uint16_t);
	return bytes;
}

int preagg_summarize(struct preagg_summing *m, struct scan_source *source, struct preagg_pace *pace,
                     struct buf *out, struct err *err)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(source);
	c->reader.groups = m->pass->scan_groups;
	m->cursor = c;
	if (m->outgrown.cells) {
		pace->has_begun = true;
		if (!continue_growth(m, pace))
			return PREAGG_PAUSED;
	}
	for (; m->next_unit < source->units.n; m->next_unit++, m->next_row = 0) {
		if (pace->rows >= pace->max_rows || !preagg_pace_allows(pace, 0))
			return PREAGG_PAUSED;
		pace->has_begun = true;
		m->is_torn = false;
		scan_cursor_move(c, &source->units.v[m->next_unit]);
		if (!add_unit(m, pace))
			return PREAGG_PAUSED;
		if (c->reader.err.code && !m->is_torn)
			return c->reader.err.code == -ECANCELED ? PREAGG_PAUSED : PREAGG_UNREADABLE;
		if (c->reader.err.code) {
			*err = c->reader.err;
			return err->code;
		}
		pace->rows += c->rows;
	}
	if (!preagg_pace_allows(pace, (int64_t)(m->table.capacity / WRITTEN_SLOTS_PER_US)))
		return PREAGG_PAUSED;
	pace->has_begun = true;
	return write_cells(m, out, err);
}
