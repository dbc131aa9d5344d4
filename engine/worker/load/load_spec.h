/* What the headers of a Stream Load ask for, in the executor's words.
 *
 * Thread: plain values. What StarRocks knows and we do not do yet is refused by the header's name. */
#ifndef ROOST_ENGINE_NODE_LOAD_SPEC_H
#define ROOST_ENGINE_NODE_LOAD_SPEC_H

#include <jansson.h>

#include "lib/base/err.h"
#include "lib/data/unpack.h"

enum { NODE_LABEL_MAX = 128, NODE_LOAD_DEFAULT_S = 600, NODE_LOAD_MAX_S = 259200 };

/* Of PRIMARY KEY tables: whether rows come or keys go. */
enum node_load_op {
	NODE_OP_NONE,
	NODE_OP_FIELD /* each row says so in __op */,
	NODE_OP_EXPRESSION,
	NODE_OP_UPSERT,
	NODE_OP_DELETE
};

struct node_load_spec {
	enum node_load_op op;
	char label[NODE_LABEL_MAX + 1]; /* "": the FE makes one */
	const char *format;
	bool columnar; /* Parquet or ORC, rather than CSV or JSON */
	int64_t timeout_ms;
	json_t *columns;     /* names of the "columns" header; empty when there is none */
	json_t *expressions; /* [{name, sql}…]: columns that are no field */
	char *where;         /* NULL: none */
	bool negative;       /* sums are taken off, not added */
	json_t *partitions;  /* names; NULL: rows may lie in any */
	bool partial;        /* the columns that are not loaded stay */
	char *condition; /* merge_condition: a column that must not be less than before; NULL: none */
	bool packed;     /* as compression says */
	enum data_unpack compression;
	int64_t merge_ms; /* how long others may join its transaction; 0: none does */
	json_t *headers; /* those that decide how rows are loaded, as given: equal headers mean equal treatment */
	json_t *warnings; /* for the response */
	json_t *options;  /* of the executor's INPUT "file" */
};
/* header(arg, name): the header's text or NULL. -EINVAL names the header and what is allowed. */
int node_load_spec(const char *(*header)(void *arg, const char *name), void *arg,
                   struct node_load_spec *ret, struct err *err);
void node_load_spec_free(struct node_load_spec *s);

#endif
