/* Parquet files whose values the decoder gave up on. The scan fails, and later ones leave them to DuckDB's reader.
 *
 * Thread: safe. Limits: a mark expires, or is displaced by another. */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_DECLINED_H
#define ROOST_ENGINE_EXECUTOR_SCAN_DECLINED_H

#include "engine/executor/scan/cache.h"

struct scan_source;
/* Whether a column chunk that it reads is so large that the values of one group may exceed the decoder's limit. */
bool scan_may_decline(const struct scan_source *s);
void scan_decline(const struct scan_file *f);
bool scan_is_declined(const struct scan_file *f);
/* Records that a value contradicted the file's statistics, which no reader uses from then on. The record is also stored in the data
 * cache, where it outlives the process. */
void scan_refute(const struct scan_file *f);
bool scan_is_refuted(const char *path);
/* A task has few attempts, and a table's other files may have the same defect. So that query avoids all files with the schema. */
void scan_suspect_schema(const struct scan_file *f, uint64_t query);
bool scan_is_suspect(const struct scan_file *f, uint64_t query);

#endif
