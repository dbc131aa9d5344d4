/* Rowsets of tablets on the local disk: immutable files that are whole, or not there.
 *
 * Thread: safe. Ownership: paths that are handed out are malloc'd; a pinned rowset is not deleted.
 * Layout under the root: data/TABLET/ROWSET.segment (.duckdb before format 12) with ROWSET.sum beside it (bytes and CRC-32C), tmp/ for what
 * is being written (emptied at start), quarantine/ for files that the start found torn.
 * A rowset appears by rename after its bytes are synced, and its folder is synced before success is reported:
 * after a crash it is there as it was installed, or not at all. One process owns a root (lock file). */
#ifndef ROOST_ENGINE_STORE_STORE_H
#define ROOST_ENGINE_STORE_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "engine/common/rpc.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"

enum { STORE_CRC_MAX = 9, STORE_PATH_MAX = 3072, STORE_VOLUMES_MAX = 32 };

struct store;

/* roots: one for each volume, separated by ";". -EBUSY: another process owns one. */
int store_open(const char *roots, struct store **ret, struct err *err);
void store_close(struct store *s);
DEFINE_CLEANUP(struct store, store_close)

/* 32 lower-case hexadecimal digits: ids of queries and rowsets become file names only after this. */
bool store_id_valid(const char *id);
/* 8 hexadecimal digits, and back (-EINVAL). */
void store_crc_text(uint32_t crc, char out[STORE_CRC_MAX]);
int store_crc_parse(const char *text, uint32_t *ret);

struct store_rowset {
	int64_t tablet;
	char id[RPC_ID_LEN + 1];
	int64_t bytes;
	uint32_t crc;
};

enum { STORE_ABSENT = 1, STORE_PRESENT = 2 };

/* Writes a rowset piece by piece (a replica that a peer sends). */
struct store_writer;
int store_writer_new(struct store *s, int64_t tablet, const char *rowset, struct store_writer **ret,
                     struct err *err);
int store_writer_add(struct store_writer *w, const void *data, size_t len, struct err *err);
/* Installs it; -EBADMSG when the checksum differs from crc. A rowset that is there with the same bytes is
 * success (STORE_PRESENT); with others -EEXIST. */
int store_writer_commit(struct store_writer *w, uint32_t crc, struct store_rowset *ret,
                        struct err *err);
void store_writer_free(struct store_writer *w); /* what was not committed disappears */
DEFINE_CLEANUP(struct store_writer, store_writer_free)

/* Installs a file of the first root's file system by moving it; checks it against the rowset's bytes and crc.
 * Outcomes as store_writer_commit(). */
int store_install(struct store *s, const char *path, const struct store_rowset *rowset,
                  struct err *err);

struct store_new_file {
	const char *path;
	struct store_rowset rowset;
	int rc; /* of store_install() */
	struct err err;
};
/* The same for many files. With one volume, those of a tablet share the fsyncs of its directory. */
void store_install_all(struct store *s, struct store_new_file *files, size_t n);

/* Installs `rowset` as a hard link to `source`. STORE_ABSENT: the source is not here, or cannot be linked. */
int store_link(struct store *s, const struct store_rowset *source,
               const struct store_rowset *rowset, struct err *err);

/* The path of a rowset for reading, pinned until store_unpin(). NULL: not here, or not with these
 * bytes and this checksum. */
struct store_entry *store_pin(struct store *s, const struct store_rowset *rowset, char **ret_path);
void store_unpin(struct store *s, struct store_entry *e);
/* Its file for sending. STORE_ABSENT. */
int store_read(struct store *s, int64_t tablet, const char *rowset, int *ret_fd,
               struct store_rowset *ret, struct err *err);
/* Not one that was found damaged. */
bool store_has(struct store *s, const struct store_rowset *rowset);
bool store_has_id(struct store *s, int64_t tablet, const char *rowset);

/* Bytes and crc of any file; whether they are the rowset's. */
int store_file_sum(const char *path, struct store_rowset *ret, struct err *err);
bool store_file_is(const char *path, const struct store_rowset *rowset);
/* Reads it, and remembers whether it is whole. */
bool store_verify(struct store *s, const struct store_rowset *rowset);
/* Verifies the next rowsets until so many bytes are read, each once a day at most; returns the bytes. */
int64_t store_scrub(struct store *s, int64_t bytes);

/* By tablet and id, for a rowset that has left the catalog. False if it is absent, or pinned: then the last store_unpin() deletes it. */
bool store_remove(struct store *s, const struct store_rowset *rowset);
/* Deletes every rowset older than grace_ms that keep does not want and nobody has pinned. */
typedef bool (*store_keep_fn)(void *arg, int64_t tablet, const char *rowset);
size_t store_keep(struct store *s, store_keep_fn keep, void *arg, int64_t grace_ms);

struct store_usage {
	size_t tablets, rowsets, quarantined /* by this start */, damaged /* found since */;
	int64_t bytes;                  /* of rowsets */
	int64_t disk_total, disk_avail; /* of the roots' file systems */
};
void store_usage(struct store *s, struct store_usage *ret);
/* Of deleted rowsets that some process has had open since the last call, on one device or (NULL) on all.
 * Call it regularly: it releases the space of those that are now closed. */
int64_t store_lingering_bytes(struct store *s, const dev_t *device);
/* Fails while the disk is nearly full, rejects writes or hangs. It does not wait for the disk. */
int store_check_writable(struct store *s, struct err *err);
/* Keeps releases below that feature level out of the volumes. One thread at a time. */
void store_seal(struct store *s, int level);
/* The root of volume i, or NULL past the last. ret, which may be NULL, gets its bytes and disk sizes. */
const char *store_volume(struct store *s, size_t i, struct store_usage *ret);

#endif
