/* Which files of a scan are answered by summaries, and which get one now. */
#include <sys/param.h>

#include "engine/executor/preagg/summary_priv.h"
#include "lib/base/clock.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

/* Nanoseconds for a row. */
enum { TEST_NS = 3, AGGREGATE_NS = 5, BUILD_NS = 16 };

static uint64_t build_ns(const struct preagg_file *f)
{
	return f->account.rows * BUILD_NS;
}

/* Without a summary, for each row. */
static double scan_ns(const struct preagg_summarizer *x)
{
	double passing = x->passing;
	for (size_t i = 0; i < x->n_dimensions; i++) {
		const struct preagg_key *k = x->dimensions[i].key;
		passing *= k && k->classes && k->dictionary ? k->classes->keeps : 1;
	}
	return (double)TEST_NS + (double)AGGREGATE_NS * passing;
}

static bool is_due(const struct preagg_summarizer *x, const struct preagg_file *f)
{
	if (x->reads_only)
		return false;
	return x->forced || (!f->is_queued && preagg_budget_allows(f->account, build_ns(f)));
}

/* Storing a finished summary can take longer than scanning a small file, so that is paced too. */
static void find_queued(struct preagg_summarizer *x)
{
	int64_t until_us = 0;
	for (struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++) {
		const uint64_t before = x->stats.built;
		preagg_queue_find(
			x, f, preagg_store_has_room(x) && (!before || clock_mono_us() < until_us));
		if (x->stats.built > before)
			until_us = (before ? until_us : preagg_pace_before_scan(x)) +
			           (int64_t)preagg_pace_scan_us(x, f);
	}
}

void preagg_summaries_open(struct preagg *p)
{
	const int64_t mode = data_get_int(p->job.scan, "summaries", PREAGG_SUMMARIES_OFF);
	const struct scan_source *s = p->job.source;
	uint64_t rows = 1;
	preagg_queue_sweep(p->job.memory_limit);
	if (mode == PREAGG_SUMMARIES_OFF || s->once)
		return;
	struct preagg_summarizer *x = p->summarizer = xcalloc(1, sizeof(*x));
	x->preagg = p;
	x->forced = mode == PREAGG_SUMMARIES_FORCE;
	x->reads_only = mode == PREAGG_SUMMARIES_READ;
	for (size_t i = 0; i < s->units.n; i++)
		rows += s->units.v[i].size;
	x->passing = (double)s->estimate / (double)rows;
	if (!preagg_shape_open(x))
		return;
	x->has_filters = s->filters.n > 0;
	x->began_us = clock_mono_us();
	if (!x->forced) {
		preagg_lessons_open(x);
		find_queued(x);
	}
	x->building_us = clock_mono_us() - x->began_us;
	for (size_t i = 0; i < x->files.n && preagg_store_has_room(x); i++)
		if (!x->files.v[i].block)
			preagg_store_find(x, &x->files.v[i]);
	for (const struct preagg_file *f = x->files.v; !x->expected && f != vec_end(&x->files); f++)
		x->expected = f->block || f->is_queued || is_due(x, f);
}

bool preagg_summaries_expected(const struct preagg *p)
{
	return p->summarizer && p->summarizer->expected;
}

/* Lookups of numbers have pruned further row groups since the files were listed. */
static void count_rows(struct preagg_summarizer *x)
{
	const struct scan_source *s = x->preagg->job.source;
	autofree uint64_t *rows = xcalloc(s->parts.n, sizeof(*rows));
	for (size_t i = 0; i < s->units.n; i++)
		rows[s->units.v[i].part] += s->units.v[i].size;
	for (size_t i = 0; i < x->files.n; i++)
		x->files.v[i].rows = rows[x->files.v[i].part];
}

/* Larger files first, since a refusal also holds for smaller ones. */
static int by_shape_and_size(const void *a, const void *b)
{
	const struct preagg_file *f = *(struct preagg_file *const *)a,
				 *g = *(struct preagg_file *const *)b;
	if (f->dimensions != g->dimensions)
		return f->dimensions < g->dimensions ? -1 : 1;
	return (f->account.rows < g->account.rows) - (f->account.rows > g->account.rows);
}

/* Lists the scanned files whose is_queued equals `queued`. The caller frees the list. */
static struct preagg_file **list_missing(const struct preagg_summarizer *x, bool queued,
                                         size_t *ret_n)
{
	struct preagg_file **missing = (struct preagg_file **)xcalloc(x->files.n, sizeof(*missing));
	*ret_n = 0;
	for (struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++)
		if (f->rows && !f->is_taken && f->is_queued == queued)
			missing[(*ret_n)++] = f;
	qsort((void *)missing, *ret_n, sizeof(*missing), by_shape_and_size);
	return missing;
}

struct batch { /* A batch of files with the same dimensions. */
	struct preagg_summarizer *summarizer;
	struct preagg_file *files[PREAGG_BUILD_FILES_MAX];
	struct preagg_build *builds[PREAGG_BUILD_FILES_MAX];
	size_t n;
};

static void force_build(void *arg, size_t i)
{
	struct batch *b = arg;
	struct preagg_pace pace = { .until_us = INT64_MAX,
		                    .max_rows = UINT64_MAX,
		                    .cancelled = b->summarizer->preagg->job.source->cancelled };
	if (b->builds[i] && preagg_build_continue(b->builds[i], &pace) != 0)
		preagg_build_free(TAKE_PTR(b->builds[i]));
}

static int begin_batch(struct batch *b, int64_t until_us, struct err *err)
{
	struct preagg_summarizer *x = b->summarizer;
	if (!preagg_budget_may_postpone(b->files[0]->account))
		until_us = INT64_MAX;
	if (preagg_builds_begin(x, b->files, b->n, until_us, b->builds, err) < 0)
		return err->code;
	if (x->forced)
		thread_each(b->n, x->preagg->job.threads, force_build, b);
	for (size_t i = 0; i < b->n; i++) {
		struct preagg_file *f = b->files[i];
		if (!b->builds[i])
			continue;
		if (x->forced)
			preagg_build_deliver(b->builds[i], x, f);
		else
			f->is_queued = preagg_budget_spend(f->account, build_ns(f));
		(f->is_queued ? preagg_queue_add : preagg_build_free)(b->builds[i]);
	}
	return 0;
}

static int begin_builds(struct preagg_summarizer *x, struct err *err)
{
	enum { FILES_PER_BATCH = 16 };
	const struct preagg_job *job = &x->preagg->job;
	const size_t most = MIN(MAX(FILES_PER_BATCH, job->threads), PREAGG_BUILD_FILES_MAX);
	const int64_t began_us = clock_mono_us();
	int64_t until_us = INT64_MAX;
	size_t n = 0;
	autofree struct preagg_file **missing = list_missing(x, false, &n);
	for (size_t at = 0; at < n && preagg_store_has_room(x) && clock_mono_us() < until_us;) {
		struct batch b = { .summarizer = x };
		const uint32_t dimensions = missing[at]->dimensions;
		for (; at < n && missing[at]->dimensions == dimensions && b.n < most; at++)
			if (is_due(x, missing[at]))
				b.files[b.n++] = missing[at];
		if (!b.n || (!x->forced && !preagg_queue_has_room(job->memory_limit)))
			continue;
		if (!x->forced && until_us == INT64_MAX)
			until_us = preagg_pace_before_scan(x);
		if (begin_batch(&b, until_us, err) < 0) {
			/* The attempt is paid for, or each run would repeat it and leave its rows to DuckDB. */
			for (size_t i = 0; !x->forced && i < n; i++)
				(void)preagg_budget_spend(missing[i]->account,
				                          build_ns(missing[i]));
			return err->code;
		}
	}
	x->building_us += clock_mono_us() - began_us;
	return 0;
}

/* After the scan, its time is known and its pages are in the caches. */
static void continue_builds(struct preagg_summarizer *x, bool has_scanned)
{
	if (!x || !x->files.n || x->forced || x->reads_only || x->has_continued)
		return;
	size_t n = 0;
	autofree struct preagg_file **queued = list_missing(x, true, &n);
	x->has_continued = true;
	if (has_scanned)
		preagg_pace_measure(x);
	if (!n)
		return;
	struct preagg_pace pace = preagg_pace_after_scan(x, has_scanned);
	preagg_queue_continue(x, queued, n, &pace);
}

static int prove_all(struct preagg_summarizer *x, struct err *err)
{
	bool any = false;
	for (size_t i = 0; i < x->files.n; i++)
		any |= x->files.v[i].rows && x->files.v[i].block;
	if (any && preagg_classify_lookups(x->preagg, err) < 0)
		return err->code;
	for (struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++)
		f->is_taken = f->rows && preagg_prove(x, f);
	return 0;
}

static void set_aside(struct preagg_summarizer *x)
{
	struct scan_source *s = x->preagg->job.source;
	autofree bool *taken = xcalloc(s->parts.n, sizeof(*taken));
	size_t kept = 0;
	for (const struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++) {
		taken[f->part] = f->is_taken;
		x->stats.files += f->is_taken;
		x->stats.rows += f->is_taken ? f->rows : 0;
	}
	for (size_t i = 0; i < s->units.n; i++) {
		if (taken[s->units.v[i].part])
			vec_push(&x->units, s->units.v[i]);
		else
			s->units.v[kept++] = s->units.v[i];
	}
	s->units.n = kept;
}

int preagg_summaries_take(struct preagg *p, struct err *err)
{
	struct preagg_summarizer *x = p->summarizer;
	if (!x || !x->files.n)
		return 0;
	count_rows(x);
	if (!x->expected) /* a key may have another dictionary by now */
		return 0;
	/* A build may give the keys more codes, and with them other classes. */
	if (prove_all(x, err) < 0 || begin_builds(x, err) < 0 || prove_all(x, err) < 0)
		return err->code;
	set_aside(x);
	return x->units.n ? 0 : preagg_check_rows(p, err);
}

bool preagg_is_summarized(const struct preagg *p)
{
	return p->summarizer && p->summarizer->units.n;
}

int preagg_summaries_cover(struct preagg *p, int (*step)(struct preagg *p, struct err *err),
                           struct err *err)
{
	const struct preagg_summarizer *x = p->summarizer;
	struct scan_source *s = p->job.source;
	if (!preagg_is_summarized(p))
		return step(p, err);
	for (size_t i = 0; i < x->units.n; i++)
		vec_push(&s->units, x->units.v[i]);
	s->estimate += x->stats.rows;
	const int rc = step(p, err);
	s->estimate -= x->stats.rows;
	s->units.n -= x->units.n;
	return rc;
}

uint64_t preagg_summaries_rows(const struct preagg *p)
{
	uint64_t rows = 0;
	for (size_t i = 0; preagg_is_summarized(p) && i < p->summarizer->files.n; i++) {
		const struct preagg_file *f = &p->summarizer->files.v[i];
		rows += f->is_taken ? preagg_fold_rows(f) : 0;
	}
	return rows;
}

static int fill(struct preagg *p, unsigned threads, struct err *err)
{
	if (!preagg_is_summarized(p))
		return preagg_fill_cells(p, threads, err);
	p->regrouped =
		false; /* the few rows that are left say nothing about the number of groups */
	int rc = p->hashed ? 0 : preagg_fold_into_array(p->summarizer, threads, err);
	if (rc == 0)
		rc = preagg_fill_cells(p, threads, err);
	return rc == 0 && p->hashed ? preagg_fold_into_hash(p->summarizer, err) : rc;
}

int preagg_summaries_fill(struct preagg *p, unsigned threads, struct err *err)
{
	const int rc = fill(p, threads, err);
	if (rc == 0 && p->summarizer)
		preagg_lessons_learn(p->summarizer);
	/* The rest of the statement may need their memory. */
	for (size_t i = 0; p->summarizer && i < p->summarizer->files.n; i++)
		scan_cache_release(TAKE_PTR(p->summarizer->files.v[i].block));
	continue_builds(p->summarizer, rc == 0);
	return rc;
}

struct preagg_summary_stats preagg_summary_stats(const struct preagg *p)
{
	return p->summarizer ? p->summarizer->stats : (struct preagg_summary_stats){ 0 };
}

void preagg_summaries_close(struct preagg *p)
{
	struct preagg_summarizer *x = TAKE_PTR(p->summarizer);
	if (!x)
		return;
	continue_builds(x, false);
	/* Only filters make such a scan read all rows. */
	const double ns = p->ended_early && !x->has_filters ? 0 : scan_ns(x);
	for (const struct preagg_file *f = x->files.v; f != vec_end(&x->files); f++) {
		if (f->rows && !x->forced)
			preagg_budget_note(f->account, (uint64_t)(ns * (double)f->rows),
			                   f->is_taken);
		scan_cache_release(f->block);
	}
	for (struct preagg_dimension *d = x->dimensions; d < x->dimensions + x->n_dimensions; d++) {
		for (size_t i = 0; i < d->proofs.n; i++) {
			scan_cache_release(d->proofs.v[i]->block);
			free(d->proofs.v[i]->to);
			vec_free(&d->proofs.v[i]->kept);
			free(d->proofs.v[i]);
		}
		scan_cache_release(d->lesson);
		vec_free(&d->proofs);
		vec_free(&d->filters);
		if (!d->key)
			preagg_dictionary_close(d->dictionary);
	}
	for (size_t i = 0; i < x->units.n; i++)
		free(x->units.v[i].mask);
	vec_free(&x->units);
	vec_free(&x->states);
	vec_free(&x->files);
	free(x);
}
