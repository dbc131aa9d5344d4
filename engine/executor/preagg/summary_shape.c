/* What a scan needs of a summary, and the names under which its files have one. */
#include <inttypes.h>

#include "engine/executor/preagg/summary_priv.h"
#include "engine/executor/scan/deletes.h"
#include "engine/executor/scan/file_zones.h"
#include "engine/executor/scan/value.h"
#include "lib/data/json.h"

enum { LEAST_ROWS = 2 * SEGMENT_GROUP_ROWS, NAME_MAX_BYTES = 1 << 20 };

struct naming {
	struct preagg_summarizer *summarizer;
	struct scan_source *source;
	struct segment_digest *steps; /* equal for equal expressions */
	struct buf states;
	struct segment_digest dimensions[PREAGG_DIMENSIONS_MAX];
	uint32_t always;                           /* the dimensions that every file needs */
	VEC(size_t) computed;                      /* the columns that steps read */
	VEC(const struct scan_predicate *) others; /* filters that no dimension can apply */
	struct buf text;
};

static void name_steps(struct naming *n, const struct preagg *p)
{
	DATA_EACH(json, json_object_get(p->job.scan, "steps")) {
		_cleanup_json_ json_t *own = json_copy((json_t *)json);
		(void)json_object_del(own, "args");
		autofree char *text = json_dumps(own, JSON_COMPACT | JSON_SORT_KEYS);
		buf_reset(&n->text);
		(void)buf_adds(&n->text, text);
		DATA_EACH(arg, json_object_get(json, "args"))
			(void)buf_add(&n->text, &n->steps[json_integer_value(arg)],
			              sizeof(*n->steps));
		n->steps[json_at] = preagg_digest(buf_str(&n->text));
		if (preagg_step_is_stored(&p->program.steps[json_at]))
			vec_push(&n->computed, p->program.steps[json_at].column);
	}
}

static void add_state(struct naming *n, enum preagg_word_kind kind, size_t step, uint64_t flip)
{
	struct preagg_summarizer *x = n->summarizer;
	for (size_t i = 0; i < x->states.n; i++) {
		const struct preagg_state *s = &x->states.v[i];
		if (s->kind == kind && s->step == step && s->flip == flip)
			return;
	}
	vec_push(&x->states, (struct preagg_state){ kind, step, x->n_words, flip });
	x->n_words += kind == PREAGG_ADDS_WIDE || kind == PREAGG_KEEPS_WIDE ? 2 : 1;
	if (kind == PREAGG_KEEPS_WIDE)
		(void)buf_addc(&n->states, 'w');
	(void)buf_addc(&n->states, kind == PREAGG_COUNTS_VALUES ? 'c'
	                           : !flip                      ? 's'
	                           : flip == INT64_MAX          ? '<'
	                                                        : '>');
	(void)buf_add(&n->states, &n->steps[step], sizeof(*n->steps));
}

/* Each has a count, since the zone maps of another query may allow NULLs. */
static bool add_measure(struct naming *n, const struct preagg_program *program, const json_t *json)
{
	const bool sum = data_is(json, "op", "sum"), max = data_is(json, "op", "max"),
		   min = data_is(json, "op", "min");
	size_t step = (size_t)data_get_int(json, "step", -1);
	if (data_is(json, "op", "rows") || data_is(json, "op", "total_rows"))
		return true;
	if (step >= program->n || !(sum || max || min || data_is(json, "op", "count")))
		return false;
	const bool real = program->steps[step].type.id == XCHG_DOUBLE;
	step = preagg_program_origin(program, step, sum ? &(__int128){ 0 } : NULL);
	add_state(n, PREAGG_COUNTS_VALUES, step, 0);
	if (sum)
		add_state(n, real ? PREAGG_ADDS_REALS : PREAGG_ADDS_WIDE, step, 0);
	if (min || max)
		add_state(n,
		          program->steps[step].has_wide_extremes ? PREAGG_KEEPS_WIDE
		                                                 : PREAGG_KEEPS_GREATEST,
		          step, max ? 1ULL << 63 : INT64_MAX);
	return n->summarizer->n_words <= PREAGG_SUMMARY_WORDS_MAX;
}

static bool add_dimension(struct preagg_summarizer *x, struct preagg_dimension d)
{
	if (x->n_dimensions == PREAGG_DIMENSIONS_MAX)
		return false;
	x->dimensions[x->n_dimensions++] = d;
	return true;
}

static bool add_key(struct preagg_summarizer *x, struct preagg_key *k)
{
	const bool repeatable =
		!json_object_get(k->json, "sql") || json_object_get(k->json, "inputs");
	if (!repeatable || k->unnests || k->by_cuts || data_get_int(k->json, "operands", 0))
		return false;
	/* The classes of its components determine that of a compound key. */
	return k->is_compound ||
	       add_dimension(x, (struct preagg_dimension){
					.key = k,
					.column = preagg_key_is_computed(k) ? SIZE_MAX : k->column,
					.step = k->step,
					.unit = k->unit,
					.is_coded = k->dictionary != NULL,
					.dictionary = k->dictionary });
}

static bool add_filter(struct preagg_summarizer *x, const struct scan_source *s,
                       const struct scan_predicate *filter)
{
	const size_t column = scan_predicate_column(filter);
	const struct scan_type *type = column < s->columns.n ? &s->columns.v[column].type : NULL;
	if (!type || scan_is_float(type) || type->id == XCHG_NESTED || type->id == XCHG_TIMESTAMP)
		return false;
	size_t at = 0;
	while (at < x->n_dimensions && x->dimensions[at].column != column)
		at++;
	if (at == x->n_dimensions &&
	    (type->kind == SEGMENT_WIDE ||
	     !add_dimension(x, (struct preagg_dimension){ .column = column,
	                                                  .step = SIZE_MAX,
	                                                  .unit = 1,
	                                                  .is_coded = type->kind != SEGMENT_INT })))
		return false;
	vec_push(&x->dimensions[at].filters, filter);
	return true;
}

struct preagg_dictionary *preagg_dimension_dictionary(const struct preagg_summarizer *x,
                                                      struct preagg_dimension *d)
{
	const struct preagg_job *job = &x->preagg->job;
	if (!d->dictionary)
		d->dictionary = preagg_dictionary_open(
			data_get_int(job->scan, "table", 0), &job->source->columns.v[d->column],
			(size_t)job->memory_limit / PREAGG_DICTIONARY_SHARE);
	return d->dictionary;
}

/* Filters make a grouping finer, so they give it another name. Those on dates come and go with the file, and do not. */
static struct segment_digest name_dimension(struct naming *n, const struct preagg_dimension *d)
{
	const struct scan_column *c = d->step == SIZE_MAX ? &n->source->columns.v[d->column] : NULL;
	buf_reset(&n->text);
	(void)buf_addf(&n->text, "%d %d %d %" PRId64 " %" PRId64 " %s", d->key != NULL, d->is_coded,
	               c && d->filters.n && c->type.id != XCHG_DATE, d->unit,
	               d->key ? data_get_int(d->key->json, "form", 0) : 0, c ? c->name : "");
	if (!c)
		(void)buf_add(&n->text, &n->steps[d->step], sizeof(*n->steps));
	return preagg_digest(buf_str(&n->text));
}

static bool passes_whole(const struct scan_predicate *filter, struct scan_cursor *c, uint32_t part)
{
	const struct segment *segment = c->source->parts.v[part].file->segment;
	struct scan_unit unit = { .part = part };
	bool all = true;
	if (scan_file_passes(&c->source->parts.v[part], filter))
		return true;
	for (; all && unit.group < segment->n_groups; unit.group++) {
		unit.first += unit.size;
		unit.rows = unit.size = segment->group_rows[unit.group];
		scan_cursor_point(c, &unit);
		all = scan_predicate_classify(filter, c) == SCAN_ALL_ROWS;
	}
	c->unit = NULL;
	return all;
}

/* False: a filter needs the rows themselves. */
static bool choose_dimensions(const struct naming *n, struct scan_cursor *c, struct preagg_file *f)
{
	const struct preagg_summarizer *x = n->summarizer;
	for (size_t i = 0; i < n->others.n; i++)
		if (!passes_whole(n->others.v[i], c, f->part))
			return false;
	f->dimensions = n->always;
	for (size_t i = 0; i < x->n_dimensions; i++) {
		const struct preagg_dimension *d = &x->dimensions[i];
		for (size_t k = 0; !preagg_file_needs(f, i) && k < d->filters.n; k++)
			f->dimensions |= (uint32_t)!passes_whole(d->filters.v[k], c, f->part) << i;
	}
	return true;
}

/* Adds where the file has the column's values; the name of a path column stands for its path.
 * *stores: cleared if a later process might read other values there. */
static bool name_column(struct naming *n, struct preagg_file *f, size_t column, bool *stores)
{
	const struct scan_part *part = &n->source->parts.v[f->part];
	const struct scan_column *c = &n->source->columns.v[column];
	const struct scan_origin *o = &part->map[column];
	if (o->kind == SCAN_VIRTUAL)
		return false;
	autofree char *origin = scan_origin_name(o, c->type.kind);
	(void)buf_addf(&n->text, "%s %s;", origin, c->type_name);
	*stores &= !o->zone.history;
	if (!f->column && o->column >= 0)
		f->column = part->file->segment->columns[o->column].name;
	return true;
}

static void name_deletes(struct naming *n, const struct scan_part *part)
{
	const struct scan_deletes *d = part->deletes ? part->deletes->data : NULL;
	const struct segment *s = part->file->segment;
	if (!d || !d->rows)
		return;
	const struct segment_digest digests[] = {
		preagg_digest((struct str){ (const char *)d->bits, d->bytes - sizeof(*d) }),
		preagg_digest((struct str){ (const char *)s->group_rows,
		                            s->n_groups * sizeof(*s->group_rows) })
	};
	(void)buf_add(&n->text, digests, sizeof(digests));
}

static bool name_file(struct naming *n, struct preagg_file *f)
{
	const struct preagg_summarizer *x = n->summarizer;
	const struct scan_part *part = &n->source->parts.v[f->part];
	bool named = true, stores = part->is_parquet;
	buf_reset(&n->text);
	(void)buf_addf(&n->text, "%zu %d ", x->states.n, __builtin_popcount(f->dimensions));
	(void)buf_add(&n->text, buf_cstr(&n->states), n->states.len);
	for (size_t i = 0; i < x->n_dimensions; i++)
		if (preagg_file_needs(f, i))
			(void)buf_add(&n->text, &n->dimensions[i], sizeof(*n->dimensions));
	f->account = (struct preagg_account){ segment_hash_bytes(buf_str(&n->text)) +
		                                      (uint64_t)data_get_int(x->preagg->job.scan,
		                                                             "table", 0),
		                              part->file->id, part->file->segment->rows };
	/* In the order of the dimensions and steps, so that columns that exchange their names give another name. */
	for (size_t i = 0; i < n->computed.n; i++) {
		(void)buf_addf(&n->text, "%s=", n->source->columns.v[n->computed.v[i]].name);
		named &= name_column(n, f, n->computed.v[i], &stores);
	}
	for (size_t i = 0; i < x->n_dimensions; i++)
		if (preagg_file_needs(f, i) && x->dimensions[i].step == SIZE_MAX)
			named &= name_column(n, f, x->dimensions[i].column, &stores);
	(void)buf_addf(&n->text, "%" PRIu64, part->file->segment->rows);
	name_deletes(n, part);
	f->name = preagg_digest(buf_str(&n->text));
	named &= f->column &&
	         !n->text.overflow; /* without a stored column there is nothing to save */
	f->column = stores ? f->column : NULL;
	return named;
}

/* Zone maps have the counts and extremes of whole columns, so only a build would read their pages. */
static bool saves_reading(const struct preagg_summarizer *x, const struct preagg_file *f)
{
	bool saves = f->dimensions;
	for (size_t i = 0; i < x->states.n; i++) {
		const struct preagg_state *s = &x->states.v[i];
		saves |= (s->kind != PREAGG_COUNTS_VALUES && s->kind != PREAGG_KEEPS_GREATEST) ||
		         !preagg_step_is_stored(&x->preagg->program.steps[s->step]);
	}
	return saves;
}

static void list_files(struct naming *n)
{
	struct preagg_summarizer *x = n->summarizer;
	struct scan_source *s = n->source;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	for (size_t at = 0, end = 0; at < s->units.n; at = end) {
		struct preagg_file f = { .part = s->units.v[at].part };
		const struct scan_part *part = &s->parts.v[f.part];
		for (; end < s->units.n && s->units.v[end].part == f.part; end++)
			f.rows += s->units.v[end].size;
		f.is_whole = end - at == part->n_groups;
		if (!part->is_temporary && (x->forced || part->file->segment->rows >= LEAST_ROWS) &&
		    choose_dimensions(n, c, &f) && saves_reading(x, &f) && name_file(n, &f))
			vec_push(&x->files, f);
	}
}

static bool list_dimensions(struct naming *n)
{
	struct preagg_summarizer *x = n->summarizer;
	struct preagg *p = x->preagg;
	bool all = true;
	for (size_t i = 0; all && i < p->n_keys; i++)
		all = add_key(x, &p->keys[i]);
	if (all && p->where != SIZE_MAX)
		all = add_dimension(x, (struct preagg_dimension){
					       .column = SIZE_MAX, .step = p->where, .unit = 1 });
	n->always = (1U << x->n_dimensions) - 1;
	for (size_t i = 0; all && i < n->source->filters.n; i++)
		if (!add_filter(x, n->source, n->source->filters.v[i]))
			vec_push(&n->others, n->source->filters.v[i]);
	for (size_t i = 0; i < x->n_dimensions; i++)
		n->dimensions[i] = name_dimension(n, &x->dimensions[i]);
	return all;
}

static void naming_release(struct naming *n)
{
	free(n->steps);
	buf_free(&n->states);
	buf_free(&n->text);
	vec_free(&n->computed);
	vec_free(&n->others);
}

bool preagg_shape_open(struct preagg_summarizer *x)
{
	const struct preagg *p = x->preagg;
	_cleanup_(naming_release) struct naming n = { .summarizer = x,
		                                      .source = p->job.source,
		                                      .steps = xcalloc(p->program.n + 1,
		                                                       sizeof(*n.steps)),
		                                      .states = BUF_INIT(NAME_MAX_BYTES),
		                                      .text = BUF_INIT(NAME_MAX_BYTES) };
	bool all = p->n_keys == p->n_groups && !json_object_get(p->job.scan, "first");
	x->n_words = 1;
	name_steps(&n, p);
	DATA_EACH(measure, json_object_get(p->job.scan, "measures"))
		all = all && add_measure(&n, &p->program, measure);
	if (all && list_dimensions(&n))
		list_files(&n);
	return x->files.n > 0;
}
