/* Builds the summaries of some files within a query: codes for all their rows, then the groupings, then a pass over each file. */
#include <errno.h>
#include <sys/param.h>

#include "engine/executor/preagg/summary_priv.h"
#include "engine/executor/scan/transfer.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum {
	ROWS_PER_SUMMARY_ROW = 8,
	FEW_CODES =
		4096, /* a file with so few numbers, such as a month's days, gets its own grouping */
};

struct job { /* one file */
	struct preagg_pass pass;
	struct buf own[PREAGG_DIMENSIONS_MAX], summary;
	struct err err;
};

struct build {
	struct preagg_summarizer *summarizer;
	const struct preagg_file *sample; /* all files need its dimensions */
	uint64_t rows;
	struct scan_source source; /* shares the columns and parts of the query's */
	struct preagg_program program;
	struct preagg_draft drafts[PREAGG_DIMENSIONS_MAX];
	struct job *jobs;
	size_t n_jobs;
};

static void build_free(struct build *b)
{
	for (size_t i = 0; i < b->source.units.n; i++)
		free(b->source.units.v[i].mask);
	vec_free(&b->source.units);
	preagg_program_release(&b->program);
	for (size_t i = 0; i < PREAGG_DIMENSIONS_MAX; i++) {
		scan_cache_release(b->drafts[i].proposal.block);
		buf_free(&b->drafts[i].shared);
		for (size_t k = 0; k < b->n_jobs; k++)
			buf_free(&b->jobs[k].own[i]);
	}
	for (size_t k = 0; k < b->n_jobs; k++)
		buf_free(&b->jobs[k].summary);
	free(b->jobs);
	free(b);
}
DEFINE_CLEANUP(struct build, build_free)

static void open_source(struct build *b, struct preagg_file *const *files, size_t n)
{
	const struct scan_source *from = b->summarizer->preagg->job.source;
	struct scan_source *s = &b->source;
	memcpy(s->token, from->token, sizeof(s->token));
	s->token[0] = '-'; /* its read-ahead is its own */
	s->columns = from->columns;
	s->parts = from->parts;
	s->schemas = from->schemas;
	s->cancelled = from->cancelled;
	for (size_t i = 0; i < n; i++) {
		const struct segment *segment = s->parts.v[files[i]->part].file->segment;
		uint64_t first = 0;
		for (uint32_t g = 0; g < segment->n_groups; first += segment->group_rows[g++])
			vec_push(&s->units, (struct scan_unit){ .part = files[i]->part,
			                                        .group = g,
			                                        .size = segment->group_rows[g],
			                                        .rows = segment->group_rows[g],
			                                        .first = first });
		s->estimate = s->rows += segment->rows;
	}
}

static int unsuitable(struct err *err)
{
	return err_set(err, -E2BIG, "the files cannot have this summary");
}

/* The bounds that the query has proved cover only its own row groups. */
static int open_program(struct build *b, struct err *err)
{
	const struct preagg_summarizer *x = b->summarizer;
	if (preagg_program_init(&b->program, json_object_get(x->preagg->job.scan, "steps"),
	                        &b->source, err) < 0)
		return unsuitable(err);
	for (const struct preagg_state *s = x->states.v; s < x->states.v + x->states.n; s++) {
		const struct preagg_step *step = &b->program.steps[s->step];
		if (s->kind == PREAGG_KEEPS_GREATEST && preagg_step_is_wide(step))
			return unsuitable(err);
		if (s->kind != PREAGG_COUNTS_VALUES || preagg_step_runs_for_count(step))
			preagg_program_need(&b->program, s->step, PREAGG_FOR_MEASURES);
	}
	return 0;
}

/* More would cost more than the summaries save. */
static uint32_t most_codes(const struct build *b, const struct preagg_dimension *d)
{
	const bool by_class = d->key && json_object_get(d->key->json, "sql") && !d->filters.n;
	return by_class && b->source.rows > PREAGG_NO_CLASS ? PREAGG_GROUPING_CODES_MAX - 1
	                                                    : PREAGG_NO_CLASS - 1;
}

static int open_key(struct build *b, struct preagg_dimension *d, struct preagg_key *k,
                    struct err *err)
{
	*k = (struct preagg_key){
		.column = d->column, .step = d->step, .unit = d->unit, .nulls = true
	};
	k->about = d->step == SIZE_MAX ? &b->source.columns.v[d->column] : &k->computed;
	if (d->is_coded) {
		k->dictionary = preagg_dimension_dictionary(b->summarizer, d);
		return k->dictionary ? 0 : unsuitable(err);
	}
	__int128 min = 0, max = 1;
	if (d->step == SIZE_MAX) {
		const struct preagg_zone z = preagg_zone_of(&b->source, d->column);
		min = z.min <= z.max ? z.min - ((__int128)z.min % d->unit + d->unit) % d->unit : 0;
		max = z.min <= z.max ? z.max : 0;
	} else {
		const struct preagg_step *step = &b->program.steps[d->step];
		preagg_program_need(&b->program, d->step, PREAGG_FOR_MEASURES);
		max = step->type.id == XCHG_BOOLEAN ? max : step->bound;
		min = step->type.id == XCHG_BOOLEAN ? min : -max;
	}
	/* The limit of periods is that of preagg_key_open(). */
	if ((max - min) / d->unit >= most_codes(b, d) ||
	    (d->unit > 1 && (min < INT64_MIN / 4 || max > INT64_MAX / 4 ||
	                     max - min >= (__int128)(INT32_MAX / 2) * 60000000)))
		return unsuitable(err);
	k->min = (int64_t)min;
	k->max_code = (uint32_t)((max - min) / d->unit) + 1;
	return 0;
}

static void encode_unit(void *arg, struct scan_cursor *c)
{
	struct build *b = arg;
	for (size_t i = 0; i < b->summarizer->n_dimensions && !c->reader.err.code; i++) {
		struct preagg_key *k = &b->drafts[i].key;
		if (k->dictionary)
			preagg_key_encode(k, c);
		if (k->dictionary && k->max_code > most_codes(b, &b->summarizer->dimensions[i]))
			(void)unsuitable(&c->reader.err);
	}
}

static int open_keys(struct build *b, struct err *err)
{
	struct preagg_summarizer *x = b->summarizer;
	int rc = open_program(b, err);
	for (size_t i = 0; rc == 0 && i < x->n_dimensions; i++)
		if (preagg_file_needs(b->sample, i))
			rc = open_key(b, &x->dimensions[i], &b->drafts[i].key, err);
	if (rc == 0)
		rc = scan_apply_filters(&b->source, x->preagg->job.threads, encode_unit, b, err);
	for (size_t i = 0; rc == 0 && i < x->n_dimensions; i++) {
		struct preagg_dimension *d = &x->dimensions[i];
		struct preagg_key *k = &b->drafts[i].key;
		if (!k->dictionary)
			continue;
		/* With all codes of the dictionary, later builds arrive at the same grouping. */
		const uint32_t known = preagg_dictionary_size(k->dictionary);
		k->max_code = known <= most_codes(b, d) ? known : k->max_code;
		if (d->key && d->key->max_code < k->max_code)
			d->key->max_code = k->max_code;
	}
	return rc;
}

/* Of the groupings that the files have now, the one that has learned most. */
static const struct preagg_grouping *finest(const struct preagg_dimension *d)
{
	const struct preagg_grouping *most = NULL;
	for (size_t i = 0; i < d->proofs.n; i++)
		if (!most || d->proofs.v[i]->grouping->head.n_classes > most->head.n_classes)
			most = d->proofs.v[i]->grouping;
	return most;
}

static struct preagg_zone zone_of_file(struct build *b, const struct preagg_file *f, size_t column)
{
	const struct scan_unit *units = b->source.units.v;
	size_t first = 0, end = b->source.units.n;
	while (first < end && units[first].part != f->part)
		first++;
	while (first < end && units[end - 1].part != f->part)
		end--;
	struct scan_source own = { .columns = b->source.columns, .parts = b->source.parts };
	own.units.v = b->source.units.v + first;
	own.units.n = end - first;
	return preagg_zone_of(&own, column);
}

static bool group(struct build *b, struct job *job, size_t dimension)
{
	const struct preagg_dimension *d = &b->summarizer->dimensions[dimension];
	const struct preagg_file *f = job->pass.file;
	struct preagg_draft *draft = &b->drafts[dimension];
	const struct preagg_key *k = &draft->key;
	const struct preagg_zone z = d->is_coded || d->step != SIZE_MAX
	                                     ? (struct preagg_zone){ .min = 1 }
	                                     : zone_of_file(b, f, d->column);
	const __int128 first = ((__int128)z.min - k->min) / k->unit + 1,
		       last = ((__int128)z.max - k->min) / k->unit + 1;
	if (z.min <= z.max && z.min >= k->min && last <= k->max_code && last - first < FEW_CODES) {
		struct buf *own = &job->own[dimension];
		const bool fits =
			preagg_draft_write(d, draft, (uint32_t)first, (uint32_t)last,
		                           f->block ? f->proofs[dimension]->grouping : NULL, own);
		job->pass.groupings[dimension] = buf_str(own);
		return fits;
	}
	if (!draft->shared.len &&
	    !preagg_draft_write(d, draft, 1, k->max_code, finest(d), &draft->shared))
		return false;
	job->pass.groupings[dimension] = buf_str(&draft->shared);
	return true;
}

/* Of a summary. The block cache would refuse a larger one. */
static size_t most_bytes(const struct preagg_summarizer *x)
{
	enum { MEMORY_SHARE = 256, ALWAYS_BYTES = 3 << 20 };
	const size_t share = (size_t)x->preagg->job.memory_limit / MEMORY_SHARE;
	return MIN(MAX(share, (size_t)ALWAYS_BYTES), (size_t)PREAGG_SUMMARY_BYTES_MAX);
}

static int group_all(struct build *b, struct preagg_file *const *files, struct err *err)
{
	struct preagg_summarizer *x = b->summarizer;
	for (size_t i = 0; i < x->n_dimensions; i++) {
		b->drafts[i].shared = (struct buf)BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
		if (preagg_file_needs(b->sample, i))
			preagg_draft_propose(x, i, &b->drafts[i]);
	}
	for (size_t k = 0; k < b->n_jobs; k++) {
		struct job *job = &b->jobs[k];
		job->summary = (struct buf)BUF_INIT(most_bytes(x));
		job->pass =
			(struct preagg_pass){ .summarizer = x,
			                      .file = files[k],
			                      .source = &b->source,
			                      .program = &b->program,
			                      .drafts = b->drafts,
			                      .max_rows = files[k]->account.rows /
			                                  (x->forced ? 1 : ROWS_PER_SUMMARY_ROW) };
		for (size_t i = 0; i < x->n_dimensions; i++) {
			job->own[i] = (struct buf)BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
			if (preagg_file_needs(b->sample, i) && !group(b, job, i))
				return unsuitable(err);
		}
	}
	return 0;
}

static void run_job(void *arg, size_t i)
{
	struct job *job = &((struct job *)arg)[i];
	(void)preagg_summarize(&job->pass, &job->summary, &job->err);
}

int preagg_build(struct preagg_summarizer *x, struct preagg_file *const *files, size_t n,
                 struct err *err)
{
	_cleanup_(build_freep) struct build *b = xcalloc(1, sizeof(*b));
	struct err why = ERR_INIT;
	b->summarizer = x;
	b->sample = files[0];
	b->jobs = xcalloc(n, sizeof(*b->jobs));
	b->n_jobs = n;
	open_source(b, files, n);
	int rc = open_keys(b, &why);
	if (rc == 0 && preagg_classify_lookups(x->preagg, err) < 0)
		return err->code;
	if (rc == 0)
		rc = group_all(b, files, &why);
	if (rc == 0)
		thread_each(n, x->preagg->job.threads, run_job, b->jobs);
	for (size_t i = 0; i < n; i++) {
		const struct job *job = &b->jobs[i];
		const int outcome = rc < 0 ? rc : job->err.code;
		if (outcome == -E2BIG && !x->forced)
			preagg_budget_refuse(files[i]->account);
		if (outcome < 0)
			continue;
		preagg_store_add(x, files[i], buf_str(&job->summary), job->pass.groupings);
		x->stats.built++;
	}
	return 0;
}
