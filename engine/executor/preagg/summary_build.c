/* Builds summaries. A query begins with codes for all rows of some files, and chooses the groupings (summary_choice.c). The pass over each
 * file follows in steps, from any query or in idle time. */
#include <errno.h>
#include <sys/param.h>

#include "engine/executor/preagg/summary_recipe.h"
#include "engine/executor/scan/transfer.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static void recipe_release(struct preagg_recipe *b)
{
	if (--b->refs)
		return;
	preagg_program_release(&b->program);
	scan_source_release(b->source);
	for (size_t i = 0; i < PREAGG_DIMENSIONS_MAX; i++)
		buf_free(&b->drafts[i].shared);
	vec_free(&b->shape.states);
	free(b);
}
DEFINE_CLEANUP(struct preagg_recipe, recipe_release)

static struct preagg_recipe *recipe_new(struct preagg_summarizer *x,
                                        struct preagg_file *const *files, size_t n)
{
	const struct preagg_job *job = &x->preagg->job;
	struct preagg_recipe *b = xcalloc(1, sizeof(*b));
	uint32_t parts[PREAGG_BUILD_FILES_MAX] = { 0 };
	for (size_t i = 0; i < n; i++)
		parts[i] = files[i]->part;
	b->refs = 1;
	b->source = scan_source_excerpt(job->source, parts, n);
	b->source->cancelled = job->source->cancelled;
	b->table = data_get_int(job->scan, "table", 0);
	b->memory.job.memory_limit = job->memory_limit;
	b->shape = (struct preagg_summarizer){ .preagg = &b->memory,
		                               .n_dimensions = x->n_dimensions,
		                               .n_words = x->n_words };
	for (size_t i = 0; i < x->states.n; i++)
		vec_push(&b->shape.states, x->states.v[i]);
	b->summarizer = x;
	b->sample = files[0];
	return b;
}

static int unsuitable(struct err *err)
{
	return err_set(err, -E2BIG, "the files cannot have this summary");
}

/* The bounds that the query has proved cover only its own row groups. */
static int open_program(struct preagg_recipe *b, struct err *err)
{
	const struct preagg_summarizer *x = b->summarizer;
	if (preagg_program_init(&b->program, json_object_get(x->preagg->job.scan, "steps"),
	                        b->source, err) < 0)
		return unsuitable(err);
	for (size_t i = 0; i < x->states.n; i++) {
		const struct preagg_state *s = &x->states.v[i];
		const struct preagg_step *step = &b->program.steps[s->step];
		if (s->kind == PREAGG_KEEPS_GREATEST && preagg_step_is_wide(step))
			return unsuitable(err);
		if (s->kind != PREAGG_COUNTS_VALUES || preagg_step_runs_for_count(step))
			preagg_program_need(&b->program, s->step, PREAGG_FOR_MEASURES);
	}
	return 0;
}

/* More would cost more than the summaries save. */
static uint32_t most_codes(const struct preagg_recipe *b, const struct preagg_dimension *d)
{
	const bool by_class = d->key && preagg_key_has_lookup(d->key) && !d->filters.n;
	return by_class && b->source->rows > PREAGG_NO_CLASS ? PREAGG_GROUPING_CODES_MAX - 1
	                                                     : PREAGG_NO_CLASS - 1;
}

static int open_key(struct preagg_recipe *b, struct preagg_dimension *d, struct preagg_key *k,
                    struct err *err)
{
	*k = (struct preagg_key){
		.column = d->column, .step = d->step, .unit = d->unit, .nulls = true
	};
	k->about = d->step == SIZE_MAX ? &b->source->columns.v[d->column] : &k->computed;
	if (d->is_coded) {
		k->dictionary = preagg_dimension_dictionary(b->summarizer, d);
		return k->dictionary ? 0 : unsuitable(err);
	}
	__int128 min = 0, max = 1;
	if (d->step == SIZE_MAX) {
		const struct preagg_zone z = preagg_zone_of(b->source, d->column);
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

/* The dictionaries remember which pages they cover, so a later run continues from here. */
static bool may_encode(struct preagg_recipe *b, const struct scan_cursor *c)
{
	const bool may = clock_mono_us() < b->until_us;
	if (!may)
		b->lacks_codes[c->unit->part] = true;
	return may;
}

static void encode_unit(void *arg, struct scan_cursor *c)
{
	struct preagg_recipe *b = arg;
	for (size_t i = 0; i < b->summarizer->n_dimensions && !c->reader.err.code; i++) {
		struct preagg_key *k = &b->drafts[i].key;
		if (k->dictionary && !preagg_dictionary_max(k->dictionary, c, k->column) &&
		    !may_encode(b, c))
			return;
		if (k->dictionary)
			preagg_key_encode(k, c);
		if (k->dictionary && k->max_code > most_codes(b, &b->summarizer->dimensions[i]))
			(void)unsuitable(&c->reader.err);
	}
}

static int open_keys(struct preagg_recipe *b, struct err *err)
{
	struct preagg_summarizer *x = b->summarizer;
	int rc = open_program(b, err);
	for (size_t i = 0; rc == 0 && i < x->n_dimensions; i++)
		if (preagg_file_needs(b->sample, i))
			rc = open_key(b, &x->dimensions[i], &b->drafts[i].key, err);
	if (rc == 0)
		rc = scan_apply_filters(b->source, x->preagg->job.threads, encode_unit, b, err);
	for (size_t i = 0; rc == 0 && i < x->n_dimensions; i++) {
		struct preagg_dimension *d = &x->dimensions[i];
		struct preagg_key *k = &b->drafts[i].key;
		if (!k->dictionary)
			continue;
		b->dictionary_ids[i] = preagg_dictionary_id(k->dictionary);
		/* With all codes of the dictionary, later builds arrive at the same grouping. */
		const uint32_t known = preagg_dictionary_size(k->dictionary);
		k->max_code = known <= most_codes(b, d) ? known : k->max_code;
		if (d->key && d->key->max_code < k->max_code)
			d->key->max_code = k->max_code;
	}
	return rc;
}

struct scan_source preagg_build_source(const struct preagg_build *build)
{
	const struct preagg_recipe *b = build->recipe;
	const struct preagg_file *f = &build->file;
	const struct scan_unit *units = b->source->units.v;
	size_t first = 0, end = b->source->units.n;
	while (first < end && units[first].part != f->part)
		first++;
	while (first < end && units[end - 1].part != f->part)
		end--;
	struct scan_source own = { .columns = b->source->columns,
		                   .parts = b->source->parts,
		                   .schemas = b->source->schemas };
	own.units.v = b->source->units.v + first;
	own.units.n = end - first;
	return own;
}

/* Of a summary. The block cache would refuse a larger one. */
static size_t most_bytes(const struct preagg_summarizer *x)
{
	enum { MEMORY_SHARE = 256, ALWAYS_BYTES = 3 << 20 };
	const size_t share = (size_t)x->preagg->job.memory_limit / MEMORY_SHARE;
	return MIN(MAX(share, (size_t)ALWAYS_BYTES), (size_t)PREAGG_SUMMARY_BYTES_MAX);
}

void preagg_build_free(struct preagg_build *build)
{
	preagg_summing_freep(&build->summing);
	for (size_t i = 0; i < PREAGG_DIMENSIONS_MAX; i++)
		buf_free(&build->own[i]);
	buf_free(&build->summary);
	recipe_release(build->recipe);
	free(build);
}
DEFINE_CLEANUP(struct preagg_build, preagg_build_free)

static int build_new(struct preagg_recipe *b, const struct preagg_file *f, uint32_t part,
                     struct preagg_build **ret, struct err *err)
{
	const struct preagg_summarizer *x = b->summarizer;
	_cleanup_(preagg_build_freep) struct preagg_build *build = xcalloc(1, sizeof(*build));
	b->refs++;
	build->recipe = b;
	build->file = (struct preagg_file){
		.part = part, .dimensions = f->dimensions, .account = f->account, .name = f->name
	};
	build->data = b->source->parts.v[part].file;
	build->summary = (struct buf)BUF_INIT(most_bytes(x));
	build->pass = (struct preagg_pass){ .summarizer = &b->shape,
		                            .file = &build->file,
		                            .scan_groups = x->preagg->job.source->units.n,
		                            .program = &b->program,
		                            .drafts = b->drafts };
	for (size_t i = 0; i < x->n_dimensions; i++)
		build->own[i] = (struct buf)BUF_INIT(PREAGG_SUMMARY_BYTES_MAX);
	if (!preagg_build_choose_groupings(build, f))
		return unsuitable(err);
	*ret = TAKE_PTR(build);
	return 0;
}

/* After lookups that have used up the run's share, large groupings wait for the next run, which finds those lookups cached. */
static bool postpones_groupings(const struct preagg_recipe *b)
{
	enum { MANY_CODES = 1 << 16 };
	uint64_t codes = 0;
	for (size_t i = 0; i < b->shape.n_dimensions; i++)
		codes += b->drafts[i].key.max_code;
	return codes > MANY_CODES && clock_mono_us() >= b->until_us &&
	       preagg_budget_postpones_once(b->sample->account);
}

/* A file's own groupings take a while, so some files may be left to later runs. Those prepare the batch again, so the more that has
 * cost, the more files share it. */
static int add_builds(struct preagg_recipe *b, struct preagg_file *const *files, size_t n,
                      int64_t began_us, struct preagg_build **ret, struct err *err)
{
	enum { LEAST_FILES = 4, PREPARATION_PART = 4 };
	if (b->is_coarse)
		preagg_recipe_extend_lessons(b);
	int rc = build_new(b, files[0], 0, &ret[0], err);
	if (rc == 0 && ret[0]->pass.can_coarsen)
		preagg_recipe_extend_lessons(b);
	const int64_t now_us = clock_mono_us(),
		      until_us = MAX(b->until_us, now_us + (now_us - began_us) / PREPARATION_PART);
	for (uint32_t i = 1; rc == 0 && i < n && (i < LEAST_FILES || clock_mono_us() < until_us);
	     i++)
		if (!b->lacks_codes[i])
			rc = build_new(b, files[i], i, &ret[i], err);
	return rc;
}

int preagg_builds_begin(struct preagg_summarizer *x, struct preagg_file *const *files, size_t n,
                        int64_t until_us, struct preagg_build **ret, struct err *err)
{
	const int64_t began_us = clock_mono_us();
	_cleanup_(recipe_releasep) struct preagg_recipe *b = recipe_new(x, files, n);
	struct err why = ERR_INIT;
	b->until_us = until_us;
	int rc = open_keys(b, &why);
	/* The query's own lookup of all codes comes last, since it may differ in each run. */
	const bool is_ready = rc == 0 && !b->lacks_codes[0] && preagg_recipe_propose(b);
	const bool has_failed = is_ready && preagg_classify_lookups(x->preagg, err) < 0;
	if (is_ready && !has_failed && !postpones_groupings(b))
		rc = add_builds(b, files, n, began_us, ret, &why);
	for (size_t i = 0; i < x->n_dimensions; i++)
		scan_cache_release(TAKE_PTR(b->drafts[i].proposal.block));
	if (rc == -E2BIG && !x->forced)
		preagg_budget_refuse(files[0]->account);
	return has_failed ? err->code : 0;
}

/* Returns false if the block cache has evicted a dictionary, so that the groupings have lost their codes. */
static bool open_dictionaries(const struct preagg_recipe *b, struct preagg_dictionary **ret)
{
	const size_t max_bytes = (size_t)b->memory.job.memory_limit / PREAGG_DICTIONARY_SHARE;
	for (size_t i = 0; i < b->shape.n_dimensions; i++) {
		if (!b->dictionary_ids[i])
			continue;
		ret[i] = preagg_dictionary_open(b->table, b->drafts[i].key.about, max_bytes);
		if (!ret[i] || preagg_dictionary_id(ret[i]) != b->dictionary_ids[i])
			return false;
	}
	return true;
}

int preagg_build_continue(struct preagg_build *build, struct preagg_pace *pace)
{
	struct preagg_dictionary *dictionaries[PREAGG_DIMENSIONS_MAX] = { 0 };
	struct scan_source source = preagg_build_source(build);
	struct err err = ERR_INIT;
	fd_random_hex(source.token, SCAN_TOKEN_LEN / 2); /* its read-ahead is its own */
	source.cancelled = pace->cancelled;
	source.once = pace->is_idle;
	int rc = open_dictionaries(build->recipe, dictionaries) ? 0 : -ESTALE;
	if (rc == 0 && !build->summing)
		rc = preagg_summing_new(&build->pass, &build->summing, &err);
	if (rc == 0)
		rc = preagg_summarize(build->summing, &source, pace, &build->summary, &err);
	if (rc <= 0 && build->summing)
		preagg_summing_free(TAKE_PTR(build->summing));
	for (size_t i = 0; i < PREAGG_DIMENSIONS_MAX; i++)
		preagg_dictionary_close(dictionaries[i]);
	return rc;
}

/* The two queries may differ in dimensions that the file does not need. */
void preagg_build_deliver(const struct preagg_build *build, struct preagg_summarizer *x,
                          struct preagg_file *f)
{
	struct str groupings[PREAGG_DIMENSIONS_MAX] = { 0 };
	for (uint32_t from = build->file.dimensions, to = f->dimensions; from && to;
	     from &= from - 1, to &= to - 1)
		groupings[__builtin_ctz(to)] = build->pass.groupings[__builtin_ctz(from)];
	preagg_store_add(x, f, buf_str(&build->summary), groupings);
	x->stats.built++;
}

size_t preagg_build_bytes(const struct preagg_build *build)
{
	const struct preagg_recipe *b = build->recipe;
	size_t own = sizeof(*build) + build->summary.len, shared = sizeof(*b);
	for (size_t i = 0; i < b->shape.n_dimensions; i++) {
		own += build->own[i].len;
		shared += b->drafts[i].shared.len;
	}
	if (b->source->parts.v[build->file.part].deletes) /* and the masks of its row groups */
		own += 2 * b->source->parts.v[build->file.part].deletes->bytes;
	return own + shared / b->refs;
}
