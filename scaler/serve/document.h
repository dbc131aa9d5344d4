/* A pool's JSON document, which KEDA and the operator read. Thread: pure functions. */
#pragma once

#include "lib/base/buf.h"
#include "scaler/policy/policy.h"

/* A decision's reason describes a change for only one snapshot, which a client that polls would miss. */
struct serve_change {
	struct policy_decision decision;
	int64_t pending, running;
	double oldest_wait_s;
};
struct serve_change serve_change_of(const struct policy_decision *decision,
                                    const struct source_snapshot *snap);

struct serve_document {
	const struct policy_decision *decision;
	const struct serve_change *change;
	const struct source_snapshot *snap;
	const char *forecast_error; /* It may be NULL. */
	int64_t epoch, age_ms;
};
void serve_document_write(const struct serve_document *p, struct buf *out);
