/* The files that a pipe loaded long ago, as fingerprints of 24 bytes, so that it still loads each only once.
 *
 * is.archive: {files, bytes, chunks:{"0": fingerprints, "1": …}}, from feature level 17 on. Chunks never change. An entry of is.seen overrides
 * the fingerprints of its key, and a later chunk an earlier one. Thread: one owner. */
#ifndef ROOST_ENGINE_CATALOG_META_PIPE_ARCHIVE_H
#define ROOST_ENGINE_CATALOG_META_PIPE_ARCHIVE_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

/* An index of the chunks, which follows them as they grow. Initialize with { 0 }. */
struct meta_pipe_archive {
	struct meta_pipe_fingerprint *sorted;
	size_t n, chunks;
};
void meta_pipe_archive_release(struct meta_pipe_archive *a);

/* Whether the archive has the object {key, etag, md5?} with that ETag or that MD5. */
bool meta_pipe_archive_has(struct meta_pipe_archive *a, const json_t *is, const json_t *object);
/* Whether it has the object's key, in any version. */
bool meta_pipe_archive_has_key(struct meta_pipe_archive *a, const json_t *is, const json_t *object);
/* If is.seen has more than `limit` loaded files: the fields that archive the oldest, whose keys are appended to `keys`. Otherwise NULL. */
json_t *meta_pipe_archive_excess(const json_t *is, size_t limit, json_t *keys);
/* Archives every loaded file in a copy of a pipe's definition. */
void meta_pipe_archive_all(json_t *is);

#endif
