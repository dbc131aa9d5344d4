#include "scaler/serve/document.h"

#include "lib/base/clock.h"

struct serve_change serve_change_of(const struct policy_decision *decision,
                                    const struct source_snapshot *snap)
{
	const struct source_snapshot whole = source_whole_queue(*snap);
	return (struct serve_change){ *decision, whole.pending, whole.running,
		                      whole.oldest_wait_s };
}

static void add_reason(struct buf *out, const char *reason)
{
	for (const char *c = reason; *c; c++)
		if (*c != '"' && *c != '\\' && *c >= ' ' && *c <= '~')
			(void)buf_addc(out, *c);
}

static void add_cause(const struct serve_document *p, struct buf *out)
{
	const struct serve_change c = p->change->decision.desired == p->decision->desired
	                                      ? *p->change
	                                      : serve_change_of(p->decision, p->snap);
	(void)buf_adds(out, "\",\"cause\":\"");
	add_reason(out, c.decision.reason);
	(void)buf_addf(out, " (queries: %lld queued, %lld running; longest wait: %.1f s)",
	               (long long)c.pending, (long long)c.running, c.oldest_wait_s);
}

void serve_document_write(const struct serve_document *p, struct buf *out)
{
	const struct source_snapshot whole = source_whole_queue(*p->snap), *s = &whole;
	(void)buf_addf(
		out,
		"{\"v\":1,\"desired\":%lld,\"active\":%d,\"current\":%lld,\"draining\":%lld,"
		"\"queue\":{\"pending\":%lld,\"oldest_wait_s\":%.3f,\"required_slots\":%lld,"
		"\"off\":%s},"
		"\"running\":%lld,\"age_ms\":%lld,\"ts\":%.3f,\"epoch\":%lld,\"fe_epoch\":%lld,"
		"\"reason\":\"",
		(long long)p->decision->desired, p->decision->active ? 1 : 0, (long long)s->nodes,
		(long long)s->draining, (long long)s->pending, s->oldest_wait_s,
		(long long)s->slots_asked, s->unqueued ? "true" : "false", (long long)s->running,
		(long long)p->age_ms, (double)(clock_real_ms() - p->age_ms) / 1000,
		(long long)p->epoch, (long long)s->epoch);
	add_reason(out, p->decision->reason);
	add_cause(p, out);
	if (p->forecast_error) {
		(void)buf_adds(out, "\",\"forecast_error\":\"");
		add_reason(out, p->forecast_error);
	}
	(void)buf_adds(out, "\"}");
}
