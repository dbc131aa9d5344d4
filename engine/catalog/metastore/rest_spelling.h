/* What rest.c and rest_spelling.c share. Errors and threads are as in metastore.h. */
#ifndef ROOST_ENGINE_METASTORE_REST_SPELLING_H
#define ROOST_ENGINE_METASTORE_REST_SPELLING_H

#include "engine/catalog/metastore/metastore.h"

/* In a path, this mark stands for the server's separator of namespace levels. */
#define REST_LEVEL_MARK "\x1f"

int metastore_rest_namespaces(struct metastore *m, bool nested, json_t *names);
/* The TABLE that the server returns for the name, without a link. */
int metastore_rest_load(struct metastore *m, const char *db, const char *name, json_t **ret);

/* Gives the TABLE a link if the server lists it under another spelling. A name of ASCII letters, digits, _ and - costs no request. */
int metastore_rest_find_spelling(struct metastore *m, json_t *table);

#endif
