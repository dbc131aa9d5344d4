/* Exports the catalog as a snapshot and later log records, and initializes a metadata directory from them. */
#ifndef ROOST_ENGINE_META_COPY_H
#define ROOST_ENGINE_META_COPY_H

#include "engine/catalog/log/log_format.h"
#include "engine/catalog/state/meta.h"
#include "lib/base/buf.h"
#include "lib/base/str.h"

#define META_COPY_MAX META_LOG_SNAPSHOT_MAX

/* Changes wait meanwhile, readers do not. ret_generation: of its front ends (quorum.h). */
int meta_copy(struct meta *m, struct buf *out, int64_t *ret_index, uint64_t *ret_generation,
              struct err *err);
/* The records applied after that index, as a log segment. It fails if a snapshot has replaced any. */
int meta_copy_log(struct meta *m, int64_t after, struct buf *out, int64_t *ret_index,
                  struct err *err);
/* Whether the folder has a catalog, or is about to get that of a cluster. */
bool meta_has_catalog(const char *dir);
/* meta_open_as() of that empty folder then opens the copied catalog, with this front end as the only one, in the next generation: so no
 * disk of before can come back. Ids that were given after the copy are not given again. logs: of meta_copy_log(), in order; they may overlap. */
int meta_restore(const struct meta_config *config, struct str copy, const struct str *logs,
                 size_t n_logs, struct err *err);

#endif
