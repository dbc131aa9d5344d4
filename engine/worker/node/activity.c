#include "engine/worker/node/activity.h"

#include <stdatomic.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"

static struct colstats {
	atomic_int_fast64_t succeeded, failed, bytes, us;
} writes, base, cumulative, clones;

static struct {
	const char *path, *type;
	atomic_int_fast64_t count;
} txn_requests[] = { { "/rpc/v1/load/begin", "begin", 0 },
	             { "/rpc/v1/load/commit", "commit", 0 },
	             { "/rpc/v1/load/abort", "rollback", 0 } };

void node_activity_task(const json_t *output, const json_t *answer, int64_t took_us)
{
	if (!data_is(output, "kind", "tablets") && !data_is(output, "kind", "objects"))
		return;
	struct colstats *t = &writes;
	if (data_get(output, "compaction"))
		t = data_is(output, "compaction", "base") ? &base : &cumulative;
	atomic_fetch_add(answer ? &t->succeeded : &t->failed, 1);
	t->bytes += data_get_int(answer, "bytes", 0);
	t->us += took_us;
}

void node_activity_clone(bool succeeded)
{
	atomic_fetch_add(succeeded ? &clones.succeeded : &clones.failed, 1);
}

void node_activity_fe_call(const char *path)
{
	for (size_t i = 0; i < ARRAY_LEN(txn_requests); i++)
		txn_requests[i].count += strcmp(path, txn_requests[i].path) == 0;
}

static void add_requests(struct buf *out, const char *name, const char *type,
                         const struct colstats *t)
{
	prom_series(out, name, (double)(t->succeeded + t->failed), "type", type, "status", "total",
	            NULL);
	prom_series(out, name, (double)t->failed, "type", type, "status", "failed", NULL);
}

void node_activity_metrics(struct buf *out)
{
	static const char requests[] = "starrocks_be_engine_requests_total",
			  compacted[] = "starrocks_be_compaction_bytes_total",
			  pushes[] = "starrocks_be_push_requests_total",
			  txns[] = "starrocks_be_txn_request";
	prom_family(out, requests, "counter", "Compaction and clone tasks.");
	add_requests(out, requests, "base_compaction", &base);
	add_requests(out, requests, "cumulative_compaction", &cumulative);
	add_requests(out, requests, "clone", &clones);
	prom_family(out, compacted, "counter", "Bytes written by compaction.");
	prom_series(out, compacted, (double)base.bytes, "type", "base", NULL);
	prom_series(out, compacted, (double)cumulative.bytes, "type", "cumulative", NULL);
	prom_family(out, pushes, "counter", "Write tasks of SQL statements.");
	prom_series(out, pushes, (double)writes.succeeded, "status", "SUCCESS", NULL);
	prom_series(out, pushes, (double)writes.failed, "status", "FAIL", NULL);
	prom_single(out, "starrocks_be_push_request_duration_us", "counter",
	            "Time spent in write tasks of SQL statements.", (double)writes.us);
	prom_family(out, txns, "counter", "Transaction requests that loads sent to the FE.");
	for (size_t i = 0; i < ARRAY_LEN(txn_requests); i++)
		prom_series(out, txns, (double)txn_requests[i].count, "type", txn_requests[i].type,
		            NULL);
}
