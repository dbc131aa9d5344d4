/* Adds the rows of summaries to a query's cells. */
#include <errno.h>

#include "engine/executor/preagg/batch.h"
#include "engine/executor/preagg/compound.h"
#include "engine/executor/preagg/summary_priv.h"
#include "lib/base/invariant.h"
#include "lib/base/thread.h"

struct folding {
	struct preagg_summarizer *summarizer;
	struct preagg_hash *table;
	const size_t *from; /* by word of the query's cells: that of the summaries */
	const struct preagg_summary *summary;
	const struct preagg_file *file;
	uint64_t read, kept; /* These row counts feed the statistics. */
	size_t n;            /* of the batch */
	uint32_t rows[PREAGG_BATCH], slots[PREAGG_BATCH];
	uint64_t combinations[PREAGG_BATCH];
	int64_t values[PREAGG_BATCH], counts[PREAGG_BATCH], highs[PREAGG_BATCH];
	int32_t classes[][PREAGG_BATCH]; /* The classes of a batch, for each key. */
};

/* The proof of the dimension by which the file's summary is sorted; NULL if it has none. */
static const struct preagg_proof *first_proof(const struct preagg_file *f)
{
	uint32_t dimensions = f->dimensions;
	for (size_t i = 0; i < ((const struct preagg_summary *)f->block->data)->head.first; i++)
		dimensions &= dimensions - 1;
	return dimensions ? f->proofs[__builtin_ctz(dimensions)] : NULL;
}

static bool keeps_any(const struct preagg_file *f)
{
	bool keeps = true;
	for (size_t i = 0; i < PREAGG_DIMENSIONS_MAX; i++)
		keeps &= !preagg_file_needs(f, i) || f->proofs[i]->kept.n;
	return keeps;
}

uint64_t preagg_fold_rows(const struct preagg_file *f)
{
	const struct preagg_summary *s = f->block->data;
	const struct preagg_proof *first = first_proof(f);
	uint64_t rows = first ? 0 : s->head.rows;
	for (size_t i = 0; first && i < first->kept.n; i++)
		rows += s->starts[first->kept.v[i] + 1] - s->starts[first->kept.v[i]];
	return keeps_any(f) ? rows : 0;
}

static int match_words(const struct preagg_summarizer *x, size_t *from, struct err *err)
{
	const struct preagg *p = x->preagg;
	for (size_t at = 1; at < p->words.n; at++) {
		const struct preagg_word *w = &p->words.v[at];
		const enum preagg_word_kind kind =
			w->kind == PREAGG_ADDS ? PREAGG_ADDS_WIDE : w->kind;
		for (size_t i = 0; i < x->states.n; i++) {
			const struct preagg_state *s = &x->states.v[i];
			if (s->kind == kind && s->step == w->input && s->flip == w->flip)
				from[at] = s->word;
		}
		INVARIANT(from[at] || w->kind == PREAGG_CARRIES || w->kind == PREAGG_CONTINUES,
		          err);
	}
	return 0;
}

static void gather(const struct folding *m, size_t word, int64_t *out)
{
	preagg_packed_gather(m->summary->words[word], m->rows, m->n, out);
}

/* Returns whether a sum is too large. */
static bool add_word(struct folding *m, size_t at)
{
	const enum preagg_word_kind kind = m->summarizer->preagg->words.v[at].kind;
	uint64_t *restrict cells = m->table->cells + at;
	const size_t width = m->table->width, n = m->n;
	const uint32_t *slots = m->slots;
	const int64_t *values = m->values;
	bool overflow = false;
	gather(m, m->from[at], m->values);
	if (kind == PREAGG_ADDS_WIDE || kind == PREAGG_KEEPS_WIDE)
		gather(m, m->from[at] + 1, m->highs);
	for (size_t i = 0; kind == PREAGG_COUNTS_VALUES && i < n; i++)
		cells[slots[i] * width] += (uint64_t)m->counts[i] - (uint64_t)values[i];
	for (size_t i = 0; kind == PREAGG_ADDS && i < n; i++)
		cells[slots[i] * width] += (uint64_t)values[i];
	for (size_t i = 0; kind == PREAGG_ADDS_WIDE && i < n; i++) {
		preagg_add_wide(&cells[slots[i] * width], values[i]);
		cells[slots[i] * width + 1] += (uint64_t)m->highs[i];
		overflow |= preagg_sum_is_too_large(cells[slots[i] * width + 1]);
	}
	for (size_t i = 0; kind == PREAGG_ADDS_REALS && i < n; i++) {
		double real;
		memcpy(&real, &values[i], sizeof(real));
		preagg_add_real(&cells[slots[i] * width], real);
	}
	for (size_t i = 0; kind == PREAGG_KEEPS_GREATEST && i < n; i++) {
		uint64_t *cell = &cells[slots[i] * width];
		*cell = (uint64_t)values[i] > *cell ? (uint64_t)values[i] : *cell;
	}
	for (size_t i = 0; kind == PREAGG_KEEPS_WIDE && i < n; i++)
		preagg_keep_wide(&cells[slots[i] * width], (uint64_t)values[i],
		                 (uint64_t)m->highs[i]);
	return overflow;
}

static void combine(struct folding *m, const struct preagg_packed *classes, const int32_t *to,
                    uint64_t stride)
{
	size_t kept = 0;
	preagg_packed_gather(classes, m->rows, m->n, m->values);
	for (size_t i = 0, n = m->n; i < n; i++) {
		const int32_t class = to[(uint16_t)m->values[i]];
		m->combinations[kept] = m->combinations[i] + (uint64_t)class * stride;
		m->rows[kept] = m->rows[i];
		kept += class != PREAGG_DROPPED;
	}
	m->n = kept;
}

/* The other keys are the first dimensions, and every file needs those. */
static void combine_compounds(struct folding *m)
{
	const struct preagg *p = m->summarizer->preagg;
	bool dropped[PREAGG_BATCH] = { false };
	const size_t n = m->n;
	size_t kept = 0;
	for (size_t key = 0, dimension = 0; key < p->n_groups; key++) {
		const struct preagg_key *k = &p->keys[key];
		int32_t *classes = m->classes[key];
		if (!k->is_compound) {
			const int32_t *to = m->file->proofs[dimension]->to;
			preagg_packed_gather(m->summary->classes[dimension++], m->rows, n,
			                     m->values);
			for (size_t i = 0; i < n; i++)
				classes[i] = to[(uint16_t)m->values[i]];
			continue;
		}
		preagg_compound_classify(p->keys, k, m->classes, n);
		for (size_t i = 0; i < n; i++) {
			m->combinations[i] += (uint64_t)classes[i] * k->stride;
			dropped[i] |= classes[i] == PREAGG_DROPPED;
		}
	}
	for (size_t i = 0; i < n; i++) {
		m->combinations[kept] = m->combinations[i];
		m->rows[kept] = m->rows[i];
		kept += !dropped[i];
	}
	m->n = kept;
}

static int add_batch(struct folding *m, struct err *err)
{
	struct preagg_summarizer *x = m->summarizer;
	struct preagg *p = x->preagg;
	uint8_t added[PREAGG_BATCH];
	m->read += m->n;
	memset(m->combinations, 0, m->n * sizeof(*m->combinations));
	for (size_t i = 0, at = 0; i < x->n_dimensions; i++)
		if (preagg_file_needs(m->file, i))
			combine(m, m->summary->classes[at++], m->file->proofs[i]->to,
			        x->dimensions[i].key ? x->dimensions[i].key->stride : 0);
	if (p->has_compounds)
		combine_compounds(m);
	if (p->hashed && preagg_hash_make_room(p, m->table, err) < 0)
		return err->code;
	if (p->hashed)
		preagg_hash_add(m->table, m->combinations, m->n, m->slots, added);
	for (size_t i = 0; !p->hashed && i < m->n; i++)
		m->slots[i] = (uint32_t)m->combinations[i];
	gather(m, 0, m->counts);
	uint64_t kept = 0;
	for (size_t i = 0; i < m->n; i++) {
		m->table->cells[m->slots[i] * m->table->width] += (uint64_t)m->counts[i];
		kept += (uint64_t)m->counts[i];
	}
	m->kept += kept;
	for (size_t at = 1; at < p->words.n; at++)
		if (m->from[at] && add_word(m, at))
			return preagg_sum_overflow(err);
	m->n = 0;
	return 0;
}

static int add_file(struct folding *m, const struct preagg_file *f, struct err *err)
{
	const struct preagg_summary *s = m->summary = f->block->data;
	const struct preagg_proof *first = first_proof(f);
	m->file = f;
	m->rows[0] = 0;
	m->n = first ? 0 : s->head.rows;
	for (size_t i = 0; first && i < first->kept.n; i++) {
		const uint32_t *start = &s->starts[first->kept.v[i]];
		for (uint32_t row = start[0], end = start[1]; row < end; row++) {
			m->rows[m->n++] = row;
			if (m->n == PREAGG_BATCH && add_batch(m, err) < 0)
				return err->code;
		}
	}
	return add_batch(m, err);
}

struct pass { /* threads take files from one list, each into its own table */
	struct preagg_summarizer *summarizer;
	const size_t *from;
	atomic_size_t next;
	_Atomic uint64_t read, kept;
	atomic_bool failed;
	struct err *err;
};

static int add_files(struct pass *pass, struct folding *m, struct err *err)
{
	const struct preagg_summarizer *x = m->summarizer;
	const atomic_bool *cancelled = x->preagg->job.source->cancelled;
	for (size_t i = pass->next++; i < x->files.n && !pass->failed; i = pass->next++) {
		const struct preagg_file *f = &x->files.v[i];
		if (cancelled && *cancelled)
			return err_set(err, -ECANCELED, "cancelled");
		if (f->is_taken && keeps_any(f) && add_file(m, f, err) < 0)
			return err->code;
	}
	return 0;
}

static void fold_on_thread(void *arg, size_t thread)
{
	struct pass *pass = arg;
	struct preagg *p = pass->summarizer->preagg;
	struct err err = ERR_INIT;
	autofree struct folding *m = xmalloc(sizeof(*m) + p->n_groups * sizeof(*m->classes));
	m->summarizer = pass->summarizer;
	m->table = &p->tables.v[thread];
	m->from = pass->from;
	m->read = m->kept = 0;
	if (!p->hashed) { /* with the spare slot of batch.h */
		m->table->cells = preagg_words_new((p->combinations + 1) * p->width);
		m->table->capacity = p->combinations;
	}
	if (add_files(pass, m, &err) < 0 && !atomic_exchange(&pass->failed, true))
		*pass->err = err;
	pass->read += m->read;
	pass->kept += m->kept;
}

/* Folds the summaries into the first `threads` tables. */
static int fold(struct preagg_summarizer *x, unsigned threads, struct err *err)
{
	autofree size_t *from = xcalloc(x->preagg->words.n, sizeof(*from));
	struct pass pass = { .summarizer = x, .from = from, .err = err };
	if (match_words(x, from, err) < 0)
		return err->code;
	/* The scanned files may have brought new values, and with them new classes. */
	for (const struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++)
		if (f->is_taken && !preagg_prove(x, f))
			return err_set(err, -EINVAL, "a lookup has changed its result");
	thread_each(threads, threads, fold_on_thread, &pass);
	x->stats.read += pass.read;
	x->stats.kept += pass.kept;
	return pass.failed ? err->code : 0;
}

int preagg_fold_into_array(struct preagg_summarizer *x, unsigned threads, struct err *err)
{
	struct preagg *p = x->preagg;
	while (p->tables.n < threads)
		vec_push(&p->tables, (struct preagg_hash){ .width = p->width });
	return fold(x, threads, err);
}

static int move_cells(struct preagg *p, const struct preagg_hash *from, struct preagg_hash *to,
                      struct err *err)
{
	for (size_t slot = 0; slot < from->capacity; slot++) {
		const uint64_t *cell = from->cells + slot * from->width,
			       key = cell[from->width - 1] - 1;
		uint32_t place = 0;
		uint8_t added = 0;
		if (key == UINT64_MAX)
			continue;
		if (preagg_hash_make_room(p, to, err) < 0)
			return err->code;
		preagg_hash_add(to, &key, 1, &place, &added);
		memcpy(to->cells + place * to->width, cell, to->width * sizeof(*cell));
	}
	return 0;
}

/* The scan's tables each have a share of the combinations, so they first become one. */
int preagg_fold_into_hash(struct preagg_summarizer *x, struct err *err)
{
	struct preagg *p = x->preagg;
	int rc = 0;
	while (rc == 0 && p->tables.n > 1) {
		const struct preagg_hash last = p->tables.v[--p->tables.n];
		rc = move_cells(p, &last, p->tables.v, err);
		free(last.cells);
		preagg_unreserve(p, last.capacity * last.width * sizeof(*last.cells));
	}
	while (rc == 0 && p->spilled.n)
		rc = move_cells(p, &p->spilled.v[--p->spilled.n], p->tables.v, err);
	return rc < 0 ? rc : fold(x, 1, err);
}
