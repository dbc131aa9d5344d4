#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/background/background.h"
#include "engine/common/sqlerr.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"

enum { NAME_BYTES = 256, STREAKS_MAX = 1000, STREAK_MS = 3600 * 1000, LOG_MS = 60 * 1000 };
enum result { SUCCESS, RETRYING, FAILED, RESULTS };

static const char *const states[RESULTS] = { "SUCCESS", "RETRYING", "FAILED" };

/* The consecutive failures of a job. */
struct streak {
	char name[NAME_BYTES];
	int64_t first_ms, last_ms, logged_ms;
};

struct record {
	uint64_t runs[RESULTS];
	json_t *history
		[RESULTS]; /* oldest first; separate, so that successes displace no failure */
	VEC(struct streak) streaks;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct record records[BACKGROUND_TYPES];

const char *background_type_name(enum background_type type)
{
#define X(id, name) name,
	static const char *const names[] = { BACKGROUND_TYPE_LIST(X) };
#undef X
	return names[type];
}

static const char *error_type(const struct err *failure)
{
	return background_is_transient(failure) ? "transient" : "permanent";
}

static void expire_streaks(struct record *r)
{
	int64_t now = clock_mono_ms();
	for (size_t i = r->streaks.n; i-- > 0;)
		if (now - r->streaks.v[i].last_ms > STREAK_MS)
			r->streaks.v[i] = r->streaks.v[--r->streaks.n];
}

static bool take_streak(struct record *r, const char *name, struct streak *ret)
{
	expire_streaks(r);
	for (size_t i = 0; i < r->streaks.n; i++) {
		if (strncmp(r->streaks.v[i].name, name, NAME_BYTES - 1) != 0)
			continue;
		*ret = r->streaks.v[i];
		r->streaks.v[i] = r->streaks.v[--r->streaks.n];
		return true;
	}
	return false;
}

/* Removes the job's entry from the history, unless the job has had another result since. */
static json_t *take_entry(struct record *r, enum result result, const char *name)
{
	for (size_t k = SUCCESS; k < FAILED; k++) {
		DATA_EACH(entry, r->history[k]) {
			if (!data_is(entry, "name", name) || json_object_del(entry, "open") < 0 ||
			    k != result)
				continue;
			json_incref(entry);
			json_array_remove(r->history[k], entry_at);
			return entry;
		}
	}
	return NULL;
}

static void add_entry(enum background_type type, enum result result, const char *name,
                      const struct err *failure)
{
	struct record *r = &records[type];
	json_int_t now = clock_real_ms();
	_cleanup_json_ json_t *before = take_entry(r, result, name);
	json_t *entry = json_pack(
		"{s:s, s:o, s:s, s:I, s:I, s:I, s:b}", "type", background_type_name(type), "name",
		data_json_string(name, "?"), "state", states[result], "runs",
		(json_int_t)data_get_int(before, "runs", 0) + 1, "first",
		(json_int_t)data_get_int(before, "first", now), "last", now, "open", true);
	if (failure)
		json_object_update_new(entry, json_pack("{s:s, s:i, s:o}", "error_type",
		                                        error_type(failure), "code",
		                                        sql_err_no(failure->code), "error",
		                                        data_json_string(failure->msg, "failed")));
	if (!r->history[result])
		r->history[result] = json_array();
	if (json_array_size(r->history[result]) == BACKGROUND_HISTORY)
		json_array_remove(r->history[result], 0);
	json_array_append_new(r->history[result], entry);
	r->runs[result]++;
}

__attribute__((format(printf, 4, 0))) static void report(enum background_type type,
                                                         enum result result,
                                                         const struct err *failure,
                                                         const char *name, va_list args)
{
	struct record *r = &records[type];
	int64_t now = clock_mono_ms();
	struct streak s = { .first_ms = now, .logged_ms = now - LOG_MS };
	(void)vsnprintf(s.name, sizeof(s.name), name, args);
	pthread_mutex_lock(&lock);
	bool was_retrying = take_streak(r, s.name, &s),
	     logs = result == FAILED || now - s.logged_ms >= LOG_MS;
	s.last_ms = now;
	s.logged_ms = logs ? now : s.logged_ms;
	if (result == RETRYING && r->streaks.n < STREAKS_MAX)
		vec_push(&r->streaks, s);
	add_entry(type, result, s.name, failure);
	pthread_mutex_unlock(&lock);
	if (failure && logs)
		log_warn("job_type=%s job=\"%s\" state=%s error_type=%s %s",
		         background_type_name(type), s.name, states[result], error_type(failure),
		         failure->msg);
	else if (!failure && was_retrying)
		log_info("job_type=%s job=\"%s\" state=SUCCESS recovered after %lld s",
		         background_type_name(type), s.name, (long long)(now - s.first_ms) / 1000);
}

void background_report(enum background_type type, const struct err *failure, const char *name, ...)
{
	va_list args;
	va_start(args, name);
	report(type, failure ? RETRYING : SUCCESS, failure, name, args);
	va_end(args);
}

void background_give_up(enum background_type type, const struct err *failure, const char *name, ...)
{
	va_list args;
	va_start(args, name);
	report(type, FAILED, failure, name, args);
	va_end(args);
}

void background_forget(enum background_type type, const char *name)
{
	struct streak ended;
	pthread_mutex_lock(&lock);
	(void)take_streak(&records[type], name, &ended);
	pthread_mutex_unlock(&lock);
}

json_t *background_history(void)
{
	json_t *all = json_array();
	pthread_mutex_lock(&lock);
	for (const struct record *r = records; r < records + BACKGROUND_TYPES; r++)
		for (size_t k = 0; k < RESULTS; k++)
			DATA_EACH(entry, r->history[k])
				json_array_append_new(all, json_deep_copy(entry));
	pthread_mutex_unlock(&lock);
	return all;
}

/* Until the latest failure, so that a job that was dropped meanwhile raises no alert. */
static int64_t longest_streak_ms(struct record *r)
{
	int64_t longest = 0;
	expire_streaks(r);
	for (size_t i = 0; i < r->streaks.n; i++) {
		int64_t ms = r->streaks.v[i].last_ms - r->streaks.v[i].first_ms;
		longest = ms > longest ? ms : longest;
	}
	return longest;
}

void background_metrics(struct buf *out)
{
	static const char runs[] = "roost_fe_job_runs_total",
			  retrying[] = "roost_fe_job_retrying_seconds";
	pthread_mutex_lock(&lock);
	prom_family(out, runs, "counter", "Runs of background jobs by type and state");
	for (enum background_type t = 0; t < BACKGROUND_TYPES; t++)
		for (size_t k = 0; k < RESULTS; k++)
			prom_series(out, runs, (double)records[t].runs[k], "type",
			            background_type_name(t), "state", states[k], NULL);
	prom_family(out, retrying, "gauge",
	            "Longest time for which a background job of the type has kept failing");
	for (enum background_type t = 0; t < BACKGROUND_TYPES; t++)
		prom_series(out, retrying, (double)longest_streak_ms(&records[t]) / 1000, "type",
		            background_type_name(t), NULL);
	pthread_mutex_unlock(&lock);
}
