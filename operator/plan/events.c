/* The Events of a reconciliation, including those for status changes. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum { EVENT_MESSAGE_MAX = 1000 };

void step_event(struct step *s, const char *type, const char *reason, const char *fmt, ...)
{
	char message[EVENT_MESSAGE_MAX];
	va_list ap;
	va_start(ap, fmt);
	vsnprintf(message, sizeof(message), fmt, ap);
	va_end(ap);
	json_array_append_new(s->events,
	                      json_pack("{s:s, s:s, s:o}", "type", type, "reason", reason,
	                                "message", data_json_string(message, "(not UTF-8)")));
}

static bool differs(const json_t *a, const json_t *b, const char *key)
{
	const char *x = data_get_str(a, key), *y = data_get_str(b, key);
	return !x || !y || strcmp(x, y) != 0;
}

/* Switches that a person turned: there while they are on. */
static void switched(struct step *s, const json_t *was, const json_t *is, const char *type,
                     const char *off)
{
	bool before = step_condition_is(step_condition_in(was, type), "True");
	const json_t *c = step_condition_in(is, type);
	bool now = step_condition_is(c, "True");
	if (now && !before)
		step_event(s, "Normal", type, "%s", data_get_str(c, "message"));
	else if (before && !now)
		step_event(s, "Normal", off, "no longer %s", type);
}

static void warn_of(struct step *s, const json_t *was, const json_t *is, const char *type)
{
	const json_t *c = step_condition_in(is, type);
	if (c && differs(c, step_condition_in(was, type), "reason"))
		step_event(s, "Warning", type, "%s", data_text(c, "message"));
}

void step_transitions(struct step *s, const json_t *status)
{
	const json_t *was = data_get(json_object_get(s->world, "cr"), "status");
	const json_t *bad = step_condition_in(status, "Degraded"),
		     *old = step_condition_in(was, "Degraded");
	bool degraded = step_condition_is(bad, "True");
	if (degraded && (!step_condition_is(old, "True") || differs(bad, old, "reason") ||
	                 differs(bad, old, "message")))
		step_event(s, "Warning", data_get_str(bad, "reason"), "%s",
		           data_get_str(bad, "message"));
	else if (!degraded && step_condition_is(old, "True"))
		step_event(s, "Normal", "Recovered", "%s is over", data_get_str(old, "reason"));
	/* Of a cluster that was never said to be not ready, the status says enough. */
	const json_t *ready = step_condition_in(status, "Ready");
	if (step_condition_is(ready, "True") && !s->everyday.asleep &&
	    step_condition_is(step_condition_in(was, "Ready"), "False"))
		step_event(s, "Normal", "Ready", "%s", data_get_str(ready, "message"));
	warn_of(s, was, status, "ScalingFailed");
	warn_of(s, was, status, "BackupFailing");
	switched(s, was, status, "Paused", "Unpaused");
	switched(s, was, status, "Hibernated", "Resumed");
	switched(s, was, status, "ScalingPaused", "ScalingResumed");
	switched(s, was, status, "AnotherOperator", "OneOperator");
	switched(s, was, status, "RightsMissing", "RightsGiven");
	switched(s, was, status, "QueryQueueOff", "QueryQueueOn");
}
