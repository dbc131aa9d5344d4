/* Uploads the objects of a write, each as soon as it is complete, so that the write need not fit the local disk. Parquet files of
 * tables get checksums first (engine/common/formats/parquet_sums.h).
 *
 * Thread: node_uploads_add() is safe. Errors: -1, with the context's failure set. */
#ifndef ROOST_ENGINE_WORKER_NODE_UPLOAD_H
#define ROOST_ENGINE_WORKER_NODE_UPLOAD_H

#include "engine/worker/node/node_priv.h"

/* NULL unless the output is of kind "objects". */
struct node_uploads *node_uploads_new(struct node_ctx *c, const json_t *output);
/* Takes EXEC_UPLOAD_FILE of that number, and returns when there is room for another. */
int node_uploads_add(struct node_uploads *u, uint64_t number);
/* Uploads the remaining objects of the executor's reply, and appends an OBJECT (rpc.h) for each of the reply's to the list. */
int node_uploads_finish(struct node_uploads *u, const json_t *objects, json_t *list);
/* Tries to delete the uploaded objects that were not listed. NULL is allowed. */
void node_uploads_free(struct node_uploads *u);

#endif
