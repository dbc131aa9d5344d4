#include "engine/scheduler/profile/cause.h"

#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

static const double MANY_ROWS = 100000, MULTIPLIES = 5, MIB = 1 << 20;

static double number(const json_t *j, const char *path)
{
	return data_get_num(j, path, 0);
}

static size_t largest(const json_t *list, const char *key)
{
	size_t at = 0;
	DATA_EACH(one, list)
		if (number(one, key) > number(json_array_get(list, at), key))
			at = one_at;
	return at;
}

/* The rows of the leaves and table functions below an operator. Operators are listed parents first. */
static double input_rows(const json_t *operators, size_t parent)
{
	const double depth = number(json_array_get(operators, parent), "depth");
	double rows = 0;
	for (size_t i = parent + 1; number(json_array_get(operators, i), "depth") > depth &&
	                            i < json_array_size(operators);
	     i++) {
		const json_t *one = json_array_get(operators, i);
		if (number(json_array_get(operators, i + 1), "depth") <= number(one, "depth") ||
		    data_is(one, "name", "UNNEST") || data_is(one, "name", "INOUT_FUNCTION"))
			rows += number(one, "rows");
	}
	return rows;
}

static bool is_join(const json_t *op)
{
	static const char *const joins[] = { "HASH_JOIN",         "NESTED_LOOP_JOIN",
		                             "BLOCKWISE_NL_JOIN", "PIECEWISE_MERGE_JOIN",
		                             "IE_JOIN",           "CROSS_PRODUCT" };
	for (size_t i = 0; i < ARRAY_LEN(joins); i++)
		if (data_is(op, "name", joins[i]))
			return true;
	return false;
}

static char *multiplying_join(const json_t *stage)
{
	const json_t *operators = json_object_get(stage, "operators");
	const double most = number(json_array_get(operators, largest(operators, "rows")), "rows");
	DATA_EACH(one, operators) {
		const double rows = number(one, "rows");
		if (!is_join(one) || rows < MANY_ROWS || rows < most ||
		    rows < number(stage, "preagg.rows"))
			continue;
		const double inputs = input_rows(operators, one_at);
		if (rows >= MULTIPLIES * inputs)
			return xasprintf("a join multiplied %.0f input rows into %.0f; check that "
			                 "its condition covers the whole key",
			                 inputs, rows);
	}
	return NULL;
}

static char *spill(const json_t *stage)
{
	const double mib = number(stage, "spill_bytes") / MIB;
	return mib < 1 ? NULL
	               : xasprintf("memory ran short, and %.0f MiB were spilled to disk", mib);
}

static bool mostly_waited(const json_t *stage)
{
	return number(stage, "cpu_ms") < number(stage, "task_ms") / 2;
}

static char *cold_cache(const json_t *stage)
{
	const double mib = number(stage, "remote_bytes") / MIB;
	if (mib < 0.1 || !mostly_waited(stage))
		return NULL;
	/* The outputs of other stages may come from there too. */
	return xasprintf("%s%.1f MiB were read from object storage",
	                 data_get(stage, "links.0") ? "" : "the cache was cold, and ", mib);
}

static const json_t *slowest_operator(const json_t *stage)
{
	const json_t *operators = json_object_get(stage, "operators");
	return json_array_get(operators, largest(operators, "time_us"));
}

static char *unpruned_scan(const json_t *stage)
{
	const json_t *top = slowest_operator(stage);
	const double rows = number(stage, "scan.rows"), discarded = number(stage, "scan.predicate");
	if (rows < MANY_ROWS || discarded < 0.9 * rows ||
	    !(!data_get(stage, "operators.1") || data_is(top, "name", "SCAN") ||
	      data_is(top, "name", "SCAN_AGGREGATE")))
		return NULL;
	return xasprintf("the scan read and discarded %.0f of %.0f rows, which no partition, sort "
	                 "key or index pruned",
	                 discarded, rows);
}

static char *busy_worker(const json_t *stage)
{
	return mostly_waited(stage) ? xasprintf("tasks used %.0f ms of CPU time in %.0f ms, and "
	                                        "otherwise waited for a core or for I/O",
	                                        number(stage, "cpu_ms"), number(stage, "task_ms"))
	                            : NULL;
}

static char *slow_operator(const json_t *stage)
{
	const json_t *top = slowest_operator(stage);
	const double ms = number(top, "time_us") / 1000;
	if (!top || ms < number(stage, "task_ms") / 4)
		return NULL;
	if (data_is(top, "name", "OUTPUT") && !data_get(stage, "operators.1"))
		return xasprintf(
			"the operators took %.0f ms together; EXPLAIN ANALYZE measures each", ms);
	return xasprintf("%s was the slowest operator (%.0f ms)", data_text(top, "name"), ms);
}

/* Interrupted tasks report no duration, so the stages that did finish must not be blamed for their time. */
static char *unfinished_stage(const json_t *profile)
{
	const json_t *stages = json_object_get(profile, "stages");
	double finished_ms = 0;
	DATA_EACH(stage, stages)
		finished_ms += number(stage, "wall_ms");
	if (!data_get(profile, "error") || finished_ms >= number(profile, "run_ms") / 2)
		return NULL;
	DATA_EACH(stage, stages)
		if (number(stage, "done") < number(stage, "tasks"))
			return xasprintf(
				"Stage %zu had finished %.0f of %.0f tasks when the query stopped.",
				stage_at, number(stage, "done"), number(stage, "tasks"));
	return NULL;
}

static char *execution_cause(const json_t *profile)
{
	static char *(*const rules[])(const json_t *) = { multiplying_join, spill,
		                                          cold_cache,       unpruned_scan,
		                                          busy_worker,      slow_operator };
	const json_t *stages = json_object_get(profile, "stages");
	const size_t slowest = largest(stages, "task_ms");
	double measured = 0;
	DATA_EACH(stage, stages)
		measured += number(stage, "task_ms");
	/* Failed tasks and earlier attempts have left no measurements. */
	if (measured < number(profile, "run_ms") / 4)
		return number(profile, "attempts") > 1
		               ? xasprintf("The statement needed %.0f attempts.",
		                           number(profile, "attempts"))
		               : NULL;
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		autofree char *cause = rules[i](json_array_get(stages, slowest));
		if (cause)
			return xasprintf("In stage %zu, %s.", slowest, cause);
	}
	return NULL;
}

char *profile_cause(const json_t *profile)
{
	const double total = number(profile, "total_ms"), queued = number(profile, "queue_ms"),
		     planned = number(profile, "plan_ms"), sent = number(profile, "send_ms");
	const char *reason = data_get_str(profile, "wait_reason");
	if (queued > total / 2)
		return xasprintf("The query waited for %.0f of %.0f ms (%s).", queued, total,
		                 reason ? reason : "queue");
	if (planned > total / 2)
		return xasprintf("Planning, including waits for metadata and statistics, took %.0f "
		                 "of %.0f ms.",
		                 planned, total);
	if (sent > total / 2)
		return xasprintf("Sending the result to the client took %.0f of %.0f ms.", sent,
		                 total);
	char *unfinished = unfinished_stage(profile);
	return unfinished ? unfinished : execution_cause(profile);
}
