/* Inside the room: what the rowset index looks like.
 *
 * Thread: fields below `lock` are read and written under it. */
#ifndef ROOST_ENGINE_STORE_STORE_PRIV_H
#define ROOST_ENGINE_STORE_STORE_PRIV_H

#include <pthread.h>

#include "engine/worker/store/store.h"
#include "engine/common/level/lock.h"
#include "engine/common/rowset.h"
#include "lib/base/map.h"
#include "lib/base/str.h"

#define STORE_DATA(rowset_id) (rpc_is_segment(rowset_id) ? "segment" : "duckdb")
#define STORE_SUM "sum"

enum { STORE_LINGERING_MAX = 256 };

struct store_lingering { /* a deleted file that is still open elsewhere */
	int fd;
	int64_t bytes;
};

struct store_volume {
	char *root;
	struct level_lock lock;
	dev_t device;
	int64_t bytes; /* of its rowsets; under the store's lock */
	struct store_lingering lingering[STORE_LINGERING_MAX]; /* likewise */
	size_t n_lingering;
};

struct store_entry {
	struct store_volume *volume;
	struct store_rowset rowset;
	int64_t installed_ms;
	int64_t verified_ms; /* 0: not since the start */
	unsigned pins;
	bool damaged;
	bool retired; /* it is deleted with its last pin */
};

struct store_health {
	pthread_mutex_t lock;
	pthread_cond_t wake;
	pthread_t thread;
	bool runs, stop;
	int64_t began_ms;   /* of the running probe; 0: none */
	struct err failure; /* of the last one */
};

struct store {
	struct store_health health;
	bool has_candidates;             /* at the start */
	pthread_mutex_t candidates_lock; /* before `lock` */
	struct map *candidates;          /* rowset id -> its path in quarantine/ */
	struct store_volume volumes[STORE_VOLUMES_MAX];
	size_t n_volumes;
	size_t quarantined;
	pthread_mutex_t lock;
	struct map *rowsets; /* "TABLET/ROWSET" -> struct store_entry */
	struct map *tablets; /* "TABLET" -> size_t, its rowsets here */
	uint64_t next_tmp;
	size_t damaged;
	int64_t scrub_ms; /* when this round of verifying all began */
};

char *store_key(int64_t tablet, const char *rowset);
char *store_file(const struct store_volume *v, int64_t tablet, const char *rowset,
                 const char *ending);
void store_index_add(struct store *s, struct store_volume *v, const struct store_rowset *rowset,
                     int64_t installed_ms);

/* Fills the index from the disk; moves what is torn to quarantine/. */
int store_scan(struct store *s, struct store_volume *v, struct err *err);
int store_volume_add(struct store *s, struct str root, struct err *err);
/* The volume that has the rowset; for a new one, the least full. Takes the lock. */
struct store_volume *store_volume_for(struct store *s, int64_t tablet, const char *rowset);
void store_quarantine_scan(struct store *s, const struct store_volume *v);
/* Installs the rowset from quarantine/ if it is there and intact. */
void store_quarantine_recover(struct store *s, const struct store_rowset *rowset);
int store_health_start(struct store *s, struct err *err);
void store_health_stop(struct store *s);
/* Under the lock. */
bool store_remove_files(struct store_volume *v, const struct store_rowset *rowset);
/* Under the lock. Takes over the descriptor of a file that may have been deleted; -1 is allowed. */
void store_watch_deleted(struct store_volume *v, int fd);

#endif
