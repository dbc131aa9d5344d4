#include "engine/executor/task/task.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>

#include "engine/common/rpc.h"
#include "engine/executor/db/parameters.h"
#include "engine/executor/load/files.h"
#include "engine/executor/input/input.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/load/load.h"
#include "engine/executor/db/meter.h"
#include "engine/executor/task/literals.h"
#include "engine/executor/task/names.h"
#include "engine/executor/task/operators.h"
#include "engine/executor/output/output.h"
#include "engine/executor/input/preagg.h"
#include "engine/executor/input/prepared.h"
#include "engine/executor/db/scan.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/output/stats.h"
#include "engine/executor/db/ids.h"
#include "engine/executor/db/losses.h"
#include "engine/executor/output/marks.h"
#include "engine/executor/scan/declined.h"
#include "lib/base/clock.h"
#include "lib/data/fast.h"
#include "lib/data/json.h"

json_t *duck_refusal(const struct err *err)
{
	json_t *message = json_string(err->msg); /* NULL when the cut went through a character */
	if (!message)
		message = json_string_nocheck("statement failed");
	return json_pack("{s:b, s:{s:s, s:o, s:i, s:i}}", "ok", 0, "error", "code",
	                 duck_rpc_code(err->code), "message", message, "cause",
	                 (int)rpc_general_cause((enum rpc_cause)err->cause), "detail", err->cause);
}

void duck_task_input(struct duck_task *t, const char *name, const char *select)
{
	duck_names_use(t);
	vec_push(&t->inputs,
	         (struct duck_input){ .name = xstrdup(name), .select = xstrdup(select) });
}

int duck_task_sql(struct duck_task *t, const json_t *ast, char **ret, struct err *err)
{
	if (json_array_size(data_get(ast, "statements")) != 1)
		return err_set(err, -EINVAL, "ast: exactly one statement is wanted");
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE_MAX / 4);
	if (!data_fast_dump(ast, false, &text))
		return err_set(err, -EINVAL, "ast: not JSON");
	static const char sql[] = "SELECT json_deserialize_sql($1::VARCHAR::JSON)";
	*ret = duck_prepared_call(t->session.duck, sql, buf_str(&text));
	int rc = *ret ? 0 : duck_call(&t->session, sql, text.p, ret, err);
	if (rc == 0 && !*ret)
		rc = err_set(err, -EINVAL, "ast: no statement");
	return rc < 0 ? err_wrap(err, "ast") : 0;
}

int duck_task_prepare(struct duck_task *t, duckdb_prepared_statement *ret, struct err *err)
{
	duckdb_prepared_statement statement = NULL;
	int rc = duck_prepare(&t->session, t->fragment, &statement, err);
	if (rc < 0)
		return rc;
	if (duckdb_prepared_statement_type(statement) != DUCKDB_STATEMENT_TYPE_SELECT) {
		duckdb_destroy_prepare(&statement);
		return err_set(err, -EINVAL, "sql: a task is one SELECT");
	}
	*ret = statement;
	return 0;
}

static int settings(struct duck_task *t, const json_t *request, struct err *err)
{
	const char *name = NULL;
	json_t *value = NULL;
	json_object_foreach(data_get(request, "settings"), name, value)
	{
		if (strcmp(name, "disabled_optimizers") != 0 || !json_is_string(value))
			return err_set(err, -EINVAL,
			               "settings: only disabled_optimizers is known, not %s", name);
		t->session.optimizers = json_string_value(value);
	}
	return 0;
}

static int inputs(struct duck_task *t, const json_t *request, struct err *err)
{
	size_t i = 0;
	json_t *input = NULL;
	/* The other inputs of a change with unique keys are only looked up. A write that aggregates reads as a report does. */
	t->reads_once = (!data_get(request, "inputs.1") ||
	                 data_get_bool(request, "output.merge.unique", false)) &&
	                !data_is(request, "output.kind", "exchange") &&
	                !data_get(request, "inputs.0.hints.preagg");
	t->scans = t->preagg ? NULL : data_get(request, "inputs.0.hints.preagg.scans");
	t->imports = data_get(request, "inputs.0.lake.files");
	json_array_foreach(data_get(request, "inputs"), i, input)
	{
		int rc = (data_get(input, "lake.files") ? duck_files_input : duck_input)(t, input,
		                                                                         err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static void close_inputs(struct duck_task *t)
{
	for (size_t i = 0; i < t->sources.n; i++)
		scan_source_release(t->sources.v[i]);
	vec_free(&t->sources);
	for (size_t i = 0; i < t->tokens.n; i++) {
		duck_scan_drop(t->tokens.v[i]);
		free(t->tokens.v[i]);
	}
	vec_free(&t->tokens);
	for (size_t i = 0; i < t->inputs.n; i++) {
		free(t->inputs.v[i].name);
		free(t->inputs.v[i].select);
		free(t->inputs.v[i].filtered);
	}
	vec_free(&t->inputs);
	t->input_bytes = t->input_rows = 0;
}

static int own_statement(struct duck_task *t, const json_t *request, struct err *err)
{
	int rc = duck_fragment(t, request, err);
	if (rc == 0)
		rc = duck_top(t, err);
	return rc < 0 ? rc : duck_segments_plan(t, json_object_get(request, "inputs"), err);
}

/* Whether the decoder has given up on a file since the task opened it. suspects: the query then avoids files like it. */
static bool find_declined(const struct duck_task *t, bool suspects)
{
	bool found = false;
	for (size_t i = 0; i < t->sources.n; i++)
		for (size_t k = 0; k < t->sources.v[i]->parts.n; k++) {
			const struct scan_file *file = t->sources.v[i]->parts.v[k].file;
			if (!file || !scan_is_declined(file))
				continue;
			found = true;
			if (suspects)
				scan_suspect_schema(file, t->query);
		}
	return found;
}

/* That of the hint "preagg" if its scans succeed, else the task's own. */
static int choose_statement(struct duck_task *t, const json_t *request, struct err *err)
{
	enum { RESTARTS_MAX = 3 };
	bool again = true;
	for (int restarts = 0; again; restarts++) {
		const enum duck_preagg_outcome outcome =
			duck_preagg(t, json_object_get(request, "inputs"));
		if (outcome == DUCK_PREAGG_DONE)
			return 0;
		if (outcome != DUCK_PREAGG_GAVE_UP)
			break;
		again = find_declined(t, restarts == RESTARTS_MAX) && restarts < RESTARTS_MAX;
		if (again)
			duck_preagg_close(t);
		close_inputs(t);
		if (inputs(t, request, err) < 0)
			return err->code;
	}
	return own_statement(t, request, err);
}

static int output(struct duck_task *t, const json_t *request, json_t *reply, struct err *err)
{
	static const struct {
		const char *kind;
		int (*write)(struct duck_task *t, const json_t *output, json_t *reply,
		             struct err *err);
	} kinds[] = {
		{ "exchange", duck_output_exchange },
		{ "tablets", duck_output_tablets },
		{ "objects", duck_output_objects },
		{ "schema", duck_output_schema },
	};
	const json_t *to = data_get(request, "output");
	const char *kind = data_get_str(to, "kind");
	if (json_object_get(to, "unload"))
		return duck_files_output(t, to, reply, err);
	if (json_object_get(t->form, "literals") && duck_output_takes_parameters(to) &&
	    duck_literals_extract(t, err) < 0)
		return err->code;
	if (json_object_get(to, "marks"))
		return duck_output_marks(t, to, reply, err);
	if (kind && strcmp(kind, "stats") == 0)
		return duck_output_stats(t, request, reply, err);
	for (size_t i = 0; kind && i < ARRAY_LEN(kinds); i++)
		if (strcmp(kind, kinds[i].kind) == 0)
			return kinds[i].write(t, to, reply, err);
	return err_set(err, -EINVAL, "output.kind: exchange, tablets, objects or stats is wanted");
}

/* Whether DuckDB has so much to do that measuring it costs little in comparison. */
static bool operators_matter(const struct duck_task *t)
{
	enum { FEW_ROWS = 65536, FEW_BYTES = 1 << 20 };
	const struct duck_preagg_totals scans = duck_preagg_totals(t);
	const char *name = NULL;
	if (t->kept)
		return false;
	if (duck_preagg_groups(t, &name))
		return scans.groups > FEW_ROWS;
	if (scans.input_rows)
		return t->input_rows + scans.groups > scans.input_rows + FEW_ROWS;
	/* Joins and table functions can make many rows of few. */
	return t->inputs.n != 1 || t->input_rows > FEW_ROWS || t->input_bytes > FEW_BYTES;
}

static int profiled_output(struct duck_task *t, const json_t *request, int64_t began_ms,
                           json_t *reply, json_t **ret_operators, struct err *err)
{
	const bool always = data_get_bool(request, "profile", false);
	const int64_t slow_ms = data_get_int(request, "operators_ms", -1),
		      from_us = clock_mono_us();
	if (always)
		duck_preagg_profile(t);
	const bool measured = always || (slow_ms >= 0 && operators_matter(t));
	int rc = measured ? duck_operators_enable(t, err) : 0;
	if (rc == 0)
		rc = output(t, request, reply, err);
	duck_parameters_clear();
	if (rc != 0 || !(always || (slow_ms >= 0 && clock_mono_ms() - began_ms >= slow_ms)))
		return rc;
	*ret_operators =
		measured ? duck_operators(t, json_object_get(request, "inputs"), reply, slow_ms < 0)
			 : duck_operators_unmeasured(reply, clock_mono_us() - from_us);
	duck_preagg_operators(t, *ret_operators);
	return 0;
}

static void add_counters(const struct duck_task *t, const struct duck_usage *used, json_t *stats)
{
	const int64_t spilled = used->spill_bytes + (int64_t)duck_preagg_totals(t).spill_bytes;
	(void)json_object_set_new(stats, "preagg", duck_preagg_stats(t));
	(void)json_object_set_new(stats, "losses", duck_losses_take(t->session.con));
	if (spilled)
		(void)json_object_set_new(stats, "spill_bytes", json_integer(spilled));
}

static void cancel(void *task)
{
	duck_task_cancel(task);
}

static int64_t peak_memory(void)
{
	struct rusage u;
	return getrusage(RUSAGE_SELF, &u) < 0 ? 0 : u.ru_maxrss * 1024;
}

json_t *duck_task_run(struct duck *d, struct duck_task *t, const json_t *request)
{
	struct err err = ERR_INIT;
	int64_t began = clock_mono_ms();
	int64_t limit = data_get_int(request, "cpu.limit_ms", 0),
		before = data_get_int(request, "cpu.used_ms", 0);
	struct duck_usage used = { .over = cancel, .arg = t };
	if (limit > 0)
		used.cpu_limit_us = limit > before ? 1000 * (limit - before) : 1;
	duck_meter_begin(d->meter, &used);
	_cleanup_json_ json_t *reply = json_pack("{s:b}", "ok", 1);
	json_t *operators = NULL;
	/* What is planned already has a connection. */
	bool kept =
		json_object_get(request, "kept") || data_get_bool(request, "form.listed", false);
	t->session.duck = d;
	t->session.optimizers = "";
	if (data_is(request, "output.kind", "exchange"))
		t->query = segment_hash_bytes(str_of(data_text(request, "query")));
	int rc = kept ? 0 : duck_session_connect(&t->session, &err);
	if (rc == 0)
		rc = settings(t, request, &err);
	if (rc == 0)
		rc = inputs(t, request, &err);
	used.input_bytes = (int64_t)t->input_bytes;
	if (rc == 0)
		rc = choose_statement(t, request, &err);
	if (rc == 0)
		rc = profiled_output(t, request, began, reply, &operators, &err);
	for (size_t i = 0; rc < 0 && i < t->tokens.n; i++)
		if (duck_scan_is_lost(t->tokens.v[i]))
			rc = err.code = -EBADMSG;
	rc = duck_load_finish(t, rc, &err);
	duck_ids_finish(t, reply);
	duck_meter_end(d->meter, &used);
	/* An interrupt may surface as another failure. */
	if (limit > 0 && used.cpu_us > used.cpu_limit_us)
		rc = err_cause(
			&err, RPC_CAUSE_LIMIT,
			err_set(&err, -EINVAL,
		                "exceed big query cpu limit: current is %lld000000ns but limit is "
		                "%lld000000ns",
		                (long long)before + used.cpu_us / 1000, (long long)limit));
	else if (used.evicted)
		rc = duck_out_of_memory(d, "the query's data cannot be spilled", ERR_MSG_MAX, &err);
	else if (rc < 0 && atomic_load(&t->session.cancelled))
		(void)err_set(&err, -ECANCELED, "cancelled");
	if (rc < 0) {
		json_decref(reply);
		(void)find_declined(t, true);
		duck_lake_blame(t, json_object_get(request, "inputs"), &err);
		reply = duck_refusal(&err);
	}
	(void)json_object_set_new(reply, "stats",
	                          json_pack("{s:I, s:I, s:I, s:I, s:I, s:o*, s:o*}", "wall_ms",
	                                    (json_int_t)(clock_mono_ms() - began), "cpu_ms",
	                                    (json_int_t)((used.cpu_us + 500) / 1000), "mem",
	                                    (json_int_t)used.bytes, "peak_mem",
	                                    (json_int_t)peak_memory(), "input_bytes",
	                                    (json_int_t)t->input_bytes, "scan",
	                                    duck_segments_stats(t), "operators", operators));
	add_counters(t, &used, json_object_get(reply, "stats"));
	if (t->load)
		(void)json_object_set(reply, "load", t->load);
	return TAKE_PTR(reply);
}

void duck_task_cancel(struct duck_task *t)
{
	atomic_store(&t->session.cancelled, true);
	if (atomic_load(&t->session.open))
		duckdb_interrupt(t->session.con);
	duckdb_connection other = atomic_load(&t->session.other);
	if (other)
		duckdb_interrupt(other);
}

void duck_task_close(struct duck_task *t)
{
	duck_names_use(NULL);
	duck_prepared_give(t);
	for (size_t i = 0; i < t->attached.n; i++)
		duck_attach_drop(&t->session, t->attached.v[i]);
	vec_free(&t->attached);
	if (t->session.duck)
		duck_attach_sweep(&t->session);
	duck_session_close(&t->session);
	duck_load_close(t);
	duck_preagg_close(t);
	close_inputs(t);
	for (size_t i = 0; i < t->edits.n; i++)
		free(t->edits.v[i].text);
	vec_free(&t->edits);
	free(TAKE_PTR(t->sql));
	json_decref(TAKE_PTR(t->form));
	free(t->fragment);
	json_decref(t->load);
	t->load = NULL;
	t->fragment = NULL;
}
