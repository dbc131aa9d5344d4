/* Parquet files whose values the decoder gave up on. The task fails, and its next attempt leaves them to DuckDB's reader.
 *
 * Thread: safe. Limits: a mark expires, or is displaced by another. */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_DECLINED_H
#define ROOST_ENGINE_EXECUTOR_SCAN_DECLINED_H

#include "engine/executor/scan/cache.h"

void scan_decline(const struct scan_file *f);
bool scan_is_declined(const struct scan_file *f);

#endif
