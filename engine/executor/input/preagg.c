#include "engine/executor/input/preagg.h"

#include <errno.h>

#include "engine/common/exec/preagg.h"
#include "engine/executor/preagg/preagg.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/input/input.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

struct scanned {
	struct preagg *preagg;
	const json_t *json;
	uint64_t rows, groups;
	int64_t us;
};

struct duck_preagg {
	const json_t *inputs;
	VEC(struct scanned) scans;
	struct err why; /* it gave up */
	bool profiled;
};

static struct duck_input *input_named(const struct duck_task *t, const char *name)
{
	for (size_t i = 0; i < t->inputs.n; i++)
		if (strcmp(t->inputs.v[i].name, name) == 0)
			return &t->inputs.v[i];
	return NULL;
}

/* A token in the statement's text would keep it out of the cache of parsed statements. */
static void name_table(struct duck_task *t, const char *name, const char *token)
{
	t->row_tables = t->row_tables ? t->row_tables : json_object();
	json_object_set_new(t->row_tables, name, json_string(token));
}

static int open_reader(void *arg, struct err *err)
{
	(void)arg;
	(void)err;
	return 0;
}

/* The dimension's scan learns of its filter only after DuckDB has bound it, so DuckDB would build the join's hash table of the whole
 * dictionary. */
static void estimate_dimension(const struct duck_task *t, const json_t *key)
{
	const struct duck_input *in = input_named(t, data_text(key, "inputs.0"));
	const double matches = (double)data_get_int(key, "matches", 0),
		     values = (double)data_get_int(key, "values", 0);
	if (in && in->source && !data_get(key, "inputs.1") && matches > 0 && matches < values)
		in->source->estimate = (uint64_t)((double)in->source->rows * matches / values) + 1;
}

static int select_key(void *arg, const json_t *key, const char *table, struct preagg_reader *reader,
                      struct err *err)
{
	struct duck_task *t = arg;
	struct duck_emit emit = { .open = open_reader,
		                  .take = reader->take,
		                  .arg = reader->arg,
		                  .columns = &reader->columns };
	name_table(t, PREAGG_DICTIONARY, table);
	estimate_dimension(t, key);
	int rc = duck_emit(&t->session, data_text(key, "sql"), &emit, err);
	return rc == DUCK_EMIT_UNSUPPORTED ? err_set(err, -EINVAL, "an attribute is not supported")
	                                   : rc;
}

static int select_anew(void *arg, const json_t *key, const char *table,
                       struct preagg_reader *reader, struct err *err)
{
	struct duck_task *t = arg;
	const __typeof__(t->inputs) own = t->inputs;
	const uint64_t bytes = t->input_bytes, rows = t->input_rows;
	const size_t sources = t->sources.n;
	_cleanup_json_ json_t *inputs = json_array();
	DATA_EACH(name, json_object_get(key, "inputs")) {
		const struct duck_input *in = input_named(t, data_str(name).p);
		if (!in || !in->source)
			return err_set(err, -EINVAL, "an input cannot be read twice");
		json_array_append(inputs, json_array_get(t->preagg->inputs, (size_t)(in - own.v)));
	}
	int rc = 0;
	memset(&t->inputs, 0, sizeof(t->inputs));
	DATA_EACH(input, inputs)
		rc = rc < 0 ? rc : duck_input(t, input, err);
	if (rc == 0)
		rc = select_key(t, key, table, reader, err);
	for (size_t i = 0; i < t->inputs.n; i++) {
		free(t->inputs.v[i].name);
		free(t->inputs.v[i].select);
		free(t->inputs.v[i].filtered);
	}
	vec_free(&t->inputs);
	while (t->sources.n > sources)
		scan_source_release(t->sources.v[--t->sources.n]);
	t->inputs = own;
	t->input_bytes = bytes;
	t->input_rows = rows;
	return rc;
}

/* A path identifies a segment's bytes. */
static char *identify_inputs(void *arg, const json_t *key)
{
	const struct duck_task *t = arg;
	const json_t *names = json_object_get(key, "inputs");
	_cleanup_json_ json_t *all = json_array();
	DATA_EACH(name, names) {
		const struct duck_input *in = input_named(t, data_str(name).p);
		if (!in || !in->source)
			return NULL;
		json_t *input =
			json_copy(json_array_get(t->preagg->inputs, (size_t)(in - t->inputs.v)));
		(void)json_object_del(input, "hints");
		json_t *lake = json_copy(json_object_get(input, "lake"));
		(void)json_object_del(lake, "told"); /* for EXPLAIN, with the metadata's age */
		(void)json_object_set_new(input, "lake", lake);
		json_array_append_new(all, input);
	}
	return names ? data_json_text(all) : NULL;
}

static int run_scan(struct duck_task *t, const json_t *json, struct err *err)
{
	const struct duck_input *in = input_named(t, data_text(json, "input"));
	const struct duck *d = t->session.duck;
	struct scanned one = { .json = json, .us = -clock_mono_us() };
	const struct preagg_job job = { json,
		                        in->source,
		                        in->source->threads ? in->source->threads
		                                            : (unsigned)d->threads,
		                        d->memory_limit,
		                        select_key,
		                        select_anew,
		                        identify_inputs,
		                        t };
	int rc = preagg_run(&job, &one.preagg, err);
	if (rc < 0)
		return rc;
	one.us += clock_mono_us();
	struct preagg_table *result = preagg_result(one.preagg);
	one.rows = in->source->estimate + in->source->counters[SCAN_ROWS_TOP] +
	           preagg_summary_stats(one.preagg).kept;
	one.groups = result ? result->rows : in->source->estimate;
	vec_push(&t->preagg->scans, one);
	if (result)
		name_table(t, data_text(json, "name"), preagg_table_open(result));
	return 0;
}

static void free_scans(struct duck_preagg *p)
{
	for (size_t i = 0; i < p->scans.n; i++)
		preagg_free(p->scans.v[i].preagg);
	vec_free(&p->scans);
}

static int run_scans(struct duck_task *t, const json_t *hint, struct err *err)
{
	int rc = 0;
	t->is_direct = true;
	DATA_EACH(json, json_object_get(hint, "scans"))
		rc = rc < 0 ? rc : run_scan(t, json, err);
	if (rc < 0)
		return rc;
	t->fragment = xstrdup(data_text(hint, "sql"));
	t->is_query = true;
	t->order = data_is(hint, "order", "none")     ? DUCK_UNSORTED
	           : data_is(hint, "order", "sorted") ? DUCK_SORTED
	                                              : DUCK_PERHAPS_SORTED;
	return 0;
}

enum duck_preagg_outcome duck_preagg(struct duck_task *t, const json_t *inputs)
{
	const json_t *hint = NULL;
	DATA_EACH(input, inputs)
		hint = hint ? hint : data_get(input, "hints.preagg");
	if (!hint)
		return DUCK_PREAGG_UNUSED;
	t->preagg = xcalloc(1, sizeof(*t->preagg));
	t->preagg->inputs = inputs;
	DATA_EACH(json, json_object_get(hint, "scans")) {
		const struct duck_input *in = input_named(t, data_text(json, "input"));
		if (in && in->source)
			continue;
		if (in && !data_get(json_array_get(inputs, (size_t)(in - t->inputs.v)), "files.0"))
			return DUCK_PREAGG_UNUSED; /* no rows */
		(void)err_set(&t->preagg->why, -EINVAL,
		              "many of its rows need a conversion or another reader");
		return DUCK_PREAGG_UNUSED;
	}
	if (run_scans(t, hint, &t->preagg->why) == 0)
		return DUCK_PREAGG_DONE;
	free_scans(t->preagg);
	(void)json_object_clear(t->row_tables);
	return DUCK_PREAGG_GAVE_UP;
}

struct duck_preagg_totals duck_preagg_totals(const struct duck_task *t)
{
	struct duck_preagg_totals all = { 0 };
	for (size_t i = 0; t->preagg && i < t->preagg->scans.n; i++) {
		const struct scanned *s = &t->preagg->scans.v[i];
		all.input_rows += input_named(t, data_text(s->json, "input"))->source->rows;
		all.groups += s->groups;
		all.spill_bytes += preagg_spilled_bytes(s->preagg);
	}
	return all;
}

void duck_preagg_operators(const struct duck_task *t, json_t *operators)
{
	for (size_t i = 0; operators && t->preagg && i < t->preagg->scans.n; i++) {
		const struct scanned *s = &t->preagg->scans.v[i];
		_cleanup_buf_ struct buf detail = BUF_INIT(4096);
		(void)buf_adds(&detail, data_text(s->json, "input"));
		DATA_EACH(key, json_object_get(s->json, "keys"))
			if (!json_object_get(key, "match"))
				(void)buf_addf(&detail, "%s%s", key_at ? ", " : " BY ",
				               json_object_get(key, "step")
				                       ? "an expression"
				                       : data_text(key, "column"));
		if (preagg_spilled_bytes(s->preagg))
			(void)buf_addf(&detail, "; spilled %zu bytes",
			               preagg_spilled_bytes(s->preagg));
		json_array_append_new(
			operators,
			json_pack("{s:i, s:s, s:o, s:I, s:I}", "depth", 1, "name",
		                  preagg_result(s->preagg) ? "SCAN_AGGREGATE" : "SCAN_FIRST_ROWS",
		                  "detail", data_json_string(buf_cstr(&detail), ""), "rows",
		                  (json_int_t)s->groups, "time_us", (json_int_t)s->us));
	}
}

json_t *duck_preagg_stats(const struct duck_task *t)
{
	json_int_t rows = 0, groups = 0;
	if (!t->preagg || (!t->preagg->scans.n && !t->preagg->why.code))
		return NULL;
	if (!t->preagg->scans.n)
		return json_pack("{s:o}", "why",
		                 data_json_string(t->preagg->why.msg, "a lookup failed"));
	struct preagg_summary_stats all = { 0 };
	for (size_t i = 0; i < t->preagg->scans.n; i++) {
		const struct preagg_summary_stats one =
			preagg_summary_stats(t->preagg->scans.v[i].preagg);
		all.files += one.files;
		all.rows += one.rows;
		all.read += one.read;
		all.built += one.built;
		rows += (json_int_t)t->preagg->scans.v[i].rows;
		groups += (json_int_t)t->preagg->scans.v[i].groups;
	}
	json_t *summaries =
		all.files || all.built
			? json_pack("{s:I, s:I, s:I, s:I}", "files", (json_int_t)all.files, "rows",
	                            (json_int_t)all.rows, "read", (json_int_t)all.read, "built",
	                            (json_int_t)all.built)
			: NULL;
	return json_pack("{s:I, s:I, s:o*}", "rows", rows, "groups", groups, "summaries",
	                 summaries);
}

void duck_preagg_profile(struct duck_task *t)
{
	if (t->preagg)
		t->preagg->profiled = true;
}

const struct preagg_table *duck_preagg_groups(const struct duck_task *t, const char **ret_name)
{
	bool only = false;
	if (!t->preagg || t->preagg->scans.n != 1 || t->preagg->profiled)
		return NULL;
	DATA_EACH(input, t->preagg->inputs)
		only |= data_get_bool(input, "hints.preagg.groups_only", false);
	*ret_name = data_text(t->preagg->scans.v->json, "name");
	return only ? preagg_result(t->preagg->scans.v->preagg) : NULL;
}

void duck_preagg_close(struct duck_task *t)
{
	if (t->preagg)
		free_scans(t->preagg);
	free(TAKE_PTR(t->preagg));
	json_decref(TAKE_PTR(t->row_tables));
}
