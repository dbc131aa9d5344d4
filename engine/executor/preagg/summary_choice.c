/* Chooses the groupings of a build, and with them the limits of its pass. */
#include <sys/param.h>

#include "engine/executor/preagg/summary_recipe.h"

enum {
	ROWS_PER_NARROW_ROW = 2, /* A narrow report skips most of its summary. */
	ROWS_PER_SLOT = 4,
	FEW_CODES =
		4096, /* a file with so few numbers, such as a month's days, gets its own grouping */
};

/* Of the groupings that the files have now, the one that has learned most. */
static const struct preagg_grouping *finest(const struct preagg_dimension *d)
{
	const struct preagg_grouping *most = NULL;
	for (size_t i = 0; i < d->proofs.n; i++)
		if (!most || d->proofs.v[i]->grouping->head.n_classes > most->head.n_classes)
			most = d->proofs.v[i]->grouping;
	return most;
}

static bool group(struct preagg_build *build, const struct preagg_file *f, size_t dimension)
{
	struct preagg_recipe *b = build->recipe;
	const struct preagg_dimension *d = &b->summarizer->dimensions[dimension];
	struct scan_source source = preagg_build_source(build);
	struct preagg_draft *draft = &b->drafts[dimension];
	const struct preagg_key *k = &draft->key;
	const struct preagg_zone z = d->is_coded || d->step != SIZE_MAX
	                                     ? (struct preagg_zone){ .min = 1 }
	                                     : preagg_zone_of(&source, d->column);
	const __int128 first = ((__int128)z.min - k->min) / k->unit + 1,
		       last = ((__int128)z.max - k->min) / k->unit + 1;
	if (z.min <= z.max && z.min >= k->min && last <= k->max_code && last - first < FEW_CODES) {
		struct buf *own = &build->own[dimension];
		buf_reset(own);
		const bool fits =
			preagg_draft_write(d, draft, (uint32_t)first, (uint32_t)last,
		                           f->block ? f->proofs[dimension]->grouping : NULL, own);
		build->pass.groupings[dimension] = buf_str(own);
		return fits;
	}
	if (!draft->shared.len &&
	    !preagg_draft_write(d, draft, 1, k->max_code, finest(d), &draft->shared))
		return false;
	build->pass.groupings[dimension] = buf_str(&draft->shared);
	return true;
}

static bool is_narrow(const struct preagg_draft *draft)
{
	return preagg_keeps_few(draft->keeps);
}

static bool has_proposal(const struct preagg_draft *draft)
{
	return draft->proposal.classes || draft->labels;
}

/* Returns true if narrow queries have different literals, and no proposal foresees those of later ones. */
static bool is_learning(const struct preagg_recipe *b, size_t dimension)
{
	const struct preagg_dimension *d = &b->summarizer->dimensions[dimension];
	const struct preagg_draft *draft = &b->drafts[dimension];
	bool refuted = false;
	for (size_t i = 0; i < d->proofs.n; i++)
		refuted |= d->proofs.v[i]->to && !d->proofs.v[i]->holds;
	return !has_proposal(draft) &&
	       ((refuted && is_narrow(draft)) ||
	        preagg_lesson_has_varied(b->summarizer, b->sample, dimension));
}

/* Learning takes a build for each new literal. A class for each value ends it, if the summary of an average file is sure to be small enough. */
static bool end_learning(struct preagg_build *build, const struct preagg_file *f, size_t dimension)
{
	const struct preagg_summarizer *x = build->recipe->summarizer;
	struct preagg_draft *draft = &build->recipe->drafts[dimension];
	const uint32_t codes = preagg_grouping_head_of(build->pass.groupings[dimension]).n_codes;
	/* Another file of the batch may need all codes of the key. */
	if (draft->by_lesson || !is_learning(build->recipe, dimension) ||
	    draft->key.max_code >= PREAGG_NO_CLASS)
		return true;
	double combinations = codes, rows = 0;
	for (size_t i = 0; i < x->n_dimensions; i++)
		if (i != dimension && preagg_file_needs(f, i))
			combinations *= preagg_grouping_head_of(build->pass.groupings[i]).n_classes;
	for (size_t i = 0; i < x->files.n; i++)
		rows += (double)x->files.v[i].account.rows / (double)x->files.n;
	const double row_bytes =
		(double)(x->n_words * sizeof(uint64_t) + x->n_dimensions * sizeof(uint16_t));
	if (combinations * (double)ROWS_PER_NARROW_ROW > rows ||
	    combinations * row_bytes > (double)build->summary.max)
		return true;
	draft->by_value = true;
	buf_reset(&draft->shared);
	return group(build, f, dimension);
}

/* Returns true if earlier queries gave most values a class of their own, which this query does not need. */
static bool inherits_values(const struct preagg_dimension *d, const struct preagg_draft *draft,
                            struct preagg_grouping_head head)
{
	enum { OTHER_CLASSES = 3 }; /* NULL, dropped and unseen values */
	return d->key && d->key->classes && !d->filters.n && !has_proposal(draft) &&
	       head.n_classes > d->key->classes->n + OTHER_CLASSES &&
	       head.n_classes > head.n_codes / 2;
}

/* A larger array than the usual one must fit the memory of paused passes, or its build would be dropped again and again. */
static uint64_t most_slots(const struct preagg_summarizer *x, uint64_t rows, uint64_t part)
{
	const uint64_t bytes = (uint64_t)x->preagg->job.memory_limit / PREAGG_PASSES_SHARE;
	return MAX(rows / ROWS_PER_SLOT, MIN(rows / part, bytes / (x->n_words * sizeof(uint64_t))));
}

static bool could_learn(const struct preagg_recipe *b, size_t dimension)
{
	return !b->summarizer->forced && preagg_file_needs(b->sample, dimension) &&
	       preagg_lesson_suits(&b->summarizer->dimensions[dimension],
	                           b->drafts[dimension].key.max_code);
}

/* Returns true if a dimension that the query restricts has many more classes than the query needs. */
static bool can_coarsen(const struct preagg_build *build)
{
	enum { LEAST_GAIN = 8 };
	const struct preagg_recipe *b = build->recipe;
	bool can = false;
	for (size_t i = 0; i < b->summarizer->n_dimensions; i++) {
		const struct preagg_key *k = b->summarizer->dimensions[i].key;
		const uint64_t needed = k && k->classes ? k->classes->n + 1UL : 2;
		can |= could_learn(b, i) && !b->drafts[i].by_lesson && b->drafts[i].keeps < 1 &&
		       preagg_grouping_head_of(build->pass.groupings[i]).n_classes >
		               LEAST_GAIN * needed;
	}
	return can;
}

/* Lessons begin with the build that may turn out too large, so that they are ready for the next. */
void preagg_recipe_extend_lessons(struct preagg_recipe *b)
{
	for (size_t i = 0; i < b->summarizer->n_dimensions; i++)
		if (could_learn(b, i))
			preagg_lesson_extend(b->summarizer, b->sample, i, &b->drafts[i].key);
}

bool preagg_build_choose_groupings(struct preagg_build *build, const struct preagg_file *f)
{
	const struct preagg_recipe *b = build->recipe;
	const size_t n = b->summarizer->n_dimensions;
	uint64_t part = PREAGG_ROWS_PER_SUMMARY_ROW;
	for (size_t i = 0; i < n; i++)
		if (preagg_file_needs(f, i) && !group(build, f, i))
			return false;
	for (size_t i = 0; i < n; i++) {
		if (!preagg_file_needs(f, i))
			continue;
		/* The later builds of a batch refer to its shared groupings. */
		if (f == b->sample && !end_learning(build, f, i))
			return false;
		/* A refusal of the classes that narrow runs chose would also end their builds. */
		if (is_narrow(&b->drafts[i]) ||
		    inherits_values(&b->summarizer->dimensions[i], &b->drafts[i],
		                    preagg_grouping_head_of(build->pass.groupings[i])))
			part = ROWS_PER_NARROW_ROW;
	}
	build->pass.max_rows = f->account.rows / (b->summarizer->forced ? 1 : part);
	/* A retry that fails returns to coarse summaries, whichever query began it. */
	const bool was_retried = preagg_budget_was_retried(f->account);
	build->pass.can_coarsen = can_coarsen(build) || (was_retried && !b->is_coarse);
	build->pass.extrapolates = build->pass.can_coarsen && !was_retried;
	build->pass.max_slots = most_slots(b->summarizer, f->account.rows, part);
	return true;
}

bool preagg_recipe_propose(struct preagg_recipe *b)
{
	/* The file's summary does not answer this query. A class for each value would, so it is worth a full pass. */
	if (b->sample->block && !b->summarizer->forced)
		preagg_budget_retry_once(b->sample->account);
	b->is_coarse = preagg_budget_is_coarse(b->sample->account);
	for (size_t i = 0; i < b->shape.n_dimensions; i++) {
		b->drafts[i].by_lesson = b->is_coarse && could_learn(b, i);
		b->drafts[i].shared = (struct buf)BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
		if (preagg_file_needs(b->sample, i) &&
		    !preagg_draft_propose(b->summarizer, i, b->until_us, &b->drafts[i]))
			return false;
	}
	return true;
}
