/* The block cache of an executor: footers, decoded pages, Bloom filters and delete vectors of segments.
 *
 * A path identifies a segment's bytes, so a hit needs no system call. No descriptor stays open: a deleted file frees its disk space.
 * Thread: safe; slots are spread over many locks, and memory is freed outside them.
 * Limits: unpinned blocks are evicted beyond the capacity; pinned ones count toward it. */
#ifndef ROOST_ENGINE_SCAN_CACHE_H
#define ROOST_ENGINE_SCAN_CACHE_H

#include "engine/executor/scan/path.h"

enum scan_priority { /* a block displaces one of a higher priority only if that has been idle for minutes */
	             SCAN_PASSING, /* a page of a column larger than the cache: it uses only free room */
	             SCAN_BULKY, /* a page of a column that would displace much */
	             SCAN_ORDINARY,
	             SCAN_COSTLY, /* it saves far more work than a page of its size, and is always admitted */
	             SCAN_PRIORITIES
};

struct scan_block {
	void *data;
	void (*free_data)(void *data); /* NULL: free(). Set by whoever put the block */
	/* The cache's own. */
	_Atomic size_t bytes;
	struct scan_shard *shard; /* NULL: it never had a slot */
	int64_t used_us;
	/* The bytes that scan_cache_retain() has counted, or 0 if the block is not retained. */
	size_t lasting_bytes;
	unsigned pins;
	enum scan_priority priority;
	bool transient, is_file;
	struct scan_block **slot, *newer, *older;
};

struct scan_pages { /* one column of a file, by row group */
	const struct segment_page_info *zones;
	struct scan_block **pages, **codes; /* slots */
};

enum { SCAN_LONG_VALUE_BYTES = 16 << 10 };

struct scan_file {
	struct scan_block block;
	struct segment *segment;
	struct scan_parquet *parquet; /* NULL: the file is a segment */
	bool long_values;             /* a full vector of them takes tens of megabytes or more */
	bool indexed;                 /* a column has stored Bloom filters */
	char *path;
	uint64_t id;                         /* hash of the path */
	uint64_t serial;                     /* never reused in this process */
	struct scan_block **pages, **blooms; /* slots, as segment->pages; see also bloom.h */
	struct scan_block **codes; /* slots, as pages: their rows as codes of a shared dictionary */
	struct scan_block **fingerprints; /* slots, by row group: see deletes.c */
	struct scan_block *deletes;       /* slot */
	struct scan_block *buckets;       /* slot: see input/share.c */
	struct map *paths; /* the scan_pages of the derived columns that queries have read */
};

void scan_cache_set_capacity(size_t bytes);
size_t scan_cache_capacity(void);
size_t scan_cache_used(void);

/* A segment or a Parquet file (parquet.h), pinned until scan_cache_release(&file->block). Errors name the file. */
int scan_cache_open(const char *path, struct scan_file **ret, struct err *err);
bool scan_cache_has(const char *path); /* Returns true if the file can be opened without a read. */
/* A column of a pinned file that is computed from its stored ones, such as a path. Equal keys must mean equal pages. */
typedef struct segment_page_info (*scan_zone_fn)(const void *arg, uint32_t group);
struct scan_pages scan_cache_derived(struct scan_file *f, const char *key, scan_zone_fn zone,
                                     const void *arg);
/* The next open reads the file again. */
void scan_cache_forget(const char *path);

/* Slots belong to a file that the caller has pinned. Results are pinned; get returns NULL for an empty slot. */
struct scan_block *scan_cache_get(struct scan_block **slot);
/* Takes over data, a single allocation, and replaces what the slot holds. slot NULL: its release frees it. */
struct scan_block *scan_cache_put(struct scan_block **slot, void *data, size_t bytes);
struct scan_block *scan_cache_put_as(enum scan_priority priority, struct scan_block **slot,
                                     void *data, size_t bytes);
/* For one of n such blocks that a scan reads. */
enum scan_priority scan_cache_priority(size_t bytes, size_t n);
/* Takes over a page, which is one of n in its column that the scan reads. */
struct scan_block *scan_cache_put_page(struct scan_block **slot, struct segment_page *page,
                                       size_t n);
/* Of a pinned block: counts more memory for it; empties its slot. */
void scan_cache_grow(struct scan_block *b, size_t bytes);
void scan_cache_drop(struct scan_block *b);
/* Retains a pinned block. No other kind displaces it for a day after its last use, while retained blocks take at most half of the
 * capacity. */
void scan_cache_retain(struct scan_block *b);
void scan_cache_pin(struct scan_block *b);     /* once more, of an open file */
void scan_cache_release(struct scan_block *b); /* NULL is allowed */

#endif
