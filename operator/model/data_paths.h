/* The directories in which an FE keeps its catalog and a BE its tables. Thread: pure functions. */
#ifndef ROOST_OPERATOR_MODEL_DATA_PATHS_H
#define ROOST_OPERATOR_MODEL_DATA_PATHS_H

#include "operator/model/cluster.h"

/* Returns a new array of the paths in meta_dir or storage_root_path of conf, or of the image's default. Variables are replaced if the manifest
 * gives their value. */
json_t *model_data_paths(const struct model_part *p, enum model_role role, struct str conf);
/* The caller frees the result. */
char *model_default_data_path(const struct model_part *p, enum model_role role);

const char *model_data_key(enum model_role role); /* Returns "meta_dir" or "storage_root_path". */

/* A key of a ConfigMap or a Secret. The strings belong to the cluster's resource. */
struct model_file {
	bool secret;
	const char *name, *key;
};

/* Finds the entry of configMaps or secrets that gives a role its configuration file. It knows more spellings than conf_map,
 * which must stay as it is because pod templates depend on it. */
bool model_mounted_conf(const struct model_part *p, enum model_role role, struct model_file *ret);

/* Like model_mounted_conf(), but falls back to conf_map. */
bool model_conf_file(const struct model_part *p, enum model_role role, struct model_file *ret);
bool model_is_conf_map(const struct model_part *p, const struct model_file *file);

/* The keys of fe.conf whose files Roost's FE reads again while it runs; NULL ends the list. */
extern const char *const MODEL_RELOADED_KEYS[];
/* Returns whether this key of an entry of `secrets` is such a file. */
bool model_is_reloaded(struct str conf, const json_t *mount, const char *key);

/* Returns the length of the normalized directory if it is `path` or a parent of it. Returns -1 otherwise, and for a relative path. */
int model_path_depth(const char *directory, const char *path);

#endif
