/* The files of this FE's last commit to a table, which the next statement does not download. The metadata file grows with each snapshot,
 * so the next commit encodes only the new one. */
#pragma once

#include "engine/catalog/lake/lake_priv.h"

struct lake_encoded {
	json_t *metadata; /* It is borrowed, and must not change afterwards. */
	struct buf text;
	json_t *lists; /* The text of each growing list's items, by the list's name. */
};

struct lake_encoded lake_encode(const struct lake_table *t, json_t *metadata);
void lake_encoded_release(struct lake_encoded *e);

/* `staged` is the metastore's record of the committed file. */
void lake_keep_written(const struct lake_table *t, const struct lake_encoded *e, json_t *staged);
/* Gives a TABLE its metadata, if it names the cached file. */
void lake_take_written(const struct lake_table *t, json_t *table);
/* manifest.c: caches a manifest or a manifest list that has just been written. */
int lake_keep_manifest(const struct lake_table *t, const char *path, struct str file, bool is_list);
