#include <errno.h>

#include "engine/common/background/background.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"

enum { FIRST_MS = 500, LONGEST_MS = 30000 };

bool background_is_outage(const struct err *err)
{
	if (err->cause && err->cause != RPC_CAUSE_UNKNOWN)
		return err->cause == RPC_CAUSE_UNAVAILABLE || err->cause == RPC_CAUSE_CROWDED ||
		       err->cause == RPC_CAUSE_RESULT_LOST;
	switch (err->code) {
	case SQL_ERR(1105): /* a node, its storage or the leader failed */
	case SQL_ERR(1205): /* lock wait */
	case SQL_ERR(1213): /* conflict */
	case SQL_ERR(1412): /* expired snapshot */
	case SQL_ERR(5905): /* no worker */
		return true;
	default:
		return rpc_lake_cause(err->code) == RPC_CAUSE_UNAVAILABLE;
	}
}

bool background_is_transient(const struct err *err)
{
	return background_is_outage(err) || err->cause == RPC_CAUSE_DENIED ||
	       err->code == -EACCES || err->code == SQL_ERR(3024);
}

int64_t background_backoff_ms(unsigned failures)
{
	int64_t ms = FIRST_MS;
	for (; failures > 1 && ms < LONGEST_MS; failures--)
		ms *= 2;
	return ms < LONGEST_MS ? ms : LONGEST_MS;
}
