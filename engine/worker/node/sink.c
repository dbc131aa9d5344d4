/* Outputs: exchange files stay here, rowsets go to their replicas, objects to their bucket; all of it before the
 * answer is given. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/common/exchange/growing.h"
#include "engine/worker/node/replicate.h"
#include "engine/common/rowset.h"
#include "engine/common/segment/segment.h"
#include "engine/worker/node/running.h"
#include "engine/worker/node/upload.h"
#include "engine/worker/node/warm.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static bool is_kind(const json_t *output, const char *kind)
{
	return strcmp(data_get_str(output, "kind"), kind) == 0;
}

/* Without a scratch folder: the file is made only for an output that is too large for the answer. */
char *node_sink_path(const struct node_ctx *c)
{
	if (c->scratch)
		return xasprintf("%s/out.rx", c->scratch);
	return xasprintf("%s/work/%s-%d-%d-%d.rx", store_spill_root(c->node->spill), c->id.query,
	                 c->id.stage, c->id.task, c->id.attempt);
}

void node_sink_abandon(struct node_ctx *c)
{
	autofree char *path = c->scratch ? NULL : node_sink_path(c);
	if (!path)
		return;
	autofree char *withheld = xasprintf("%s" XCHG_WITHHELD, path);
	(void)unlink(withheld);
	(void)unlink(path);
}

json_t *node_sink_request(struct node_ctx *c, const json_t *output)
{
	json_t *request = json_pack("{s:O}", "kind", json_object_get(output, "kind"));
	static const char *const same[] = { "partitions",      "keys",        "codec",
		                            "columns",         "sort",        "distribution",
		                            "rows_per_object", "merge",       "route",
		                            "compression",     "index",       "lake",
		                            "unload",          "compaction",  "import",
		                            "buckets",         "split_rows",  "marks",
		                            "data_files",      "marked_twice" };
	for (size_t i = 0; i < ARRAY_LEN(same); i++) {
		json_t *value = json_object_get(output, same[i]);
		if (value)
			(void)json_object_set(request, same[i], value);
	}
	if (is_kind(output, "exchange")) {
		autofree char *path = node_sink_path(c);
		if (!json_object_get(request, "keys"))
			(void)json_object_set_new(request, "keys", json_array());
		(void)json_object_set(request, "queue", json_object_get(output, "queue"));
		(void)json_object_set_new(request, "path", json_string(path));
		return request;
	}
	(void)json_object_set_new(request, "dir", json_string(c->scratch));
	(void)json_object_set_new(request, "prefix", json_string("out-"));
	if (is_kind(output, "tablets"))
		(void)json_object_set_new(request, "buckets",
		                          json_integer((json_int_t)json_array_size(
						  json_object_get(output, "tablets"))));
	return request;
}

/* A path of the executor's reply must lie in the scratch folder: what a broken executor names is not touched. */
static const char *made_path(struct node_ctx *c, const json_t *made, const char *field)
{
	const char *path = data_get_str(made, field);
	size_t len = strlen(c->scratch);
	if (path && strncmp(path, c->scratch, len) == 0 && path[len] == '/' && !strstr(path, "/.."))
		return path;
	(void)node_ctx_fail(c, RPC_E_INTERNAL, true, "the executor names no file of its own");
	return NULL;
}

/* == rowsets ================================================================================================= */
static const json_t *target_of(const json_t *output, int64_t bucket)
{
	size_t i;
	json_t *t;
	json_array_foreach(json_object_get(output, "tablets"), i,
	                   t) if (data_get_int(t, "bucket", -1) == bucket) return t;
	return NULL;
}

static int name_rowset(struct node_ctx *c, const json_t *output, const json_t *made,
                       struct node_new_rowset *out)
{
	out->target = target_of(output, data_get_int(made, "bucket", -1));
	out->path = made_path(c, made, "path");
	if (!out->path)
		return -1;
	if (!out->target || store_crc_parse(data_get_str(made, "crc"), &out->rowset.crc) < 0)
		return node_ctx_fail(c, RPC_E_INTERNAL, false,
		                     "the executor made a rowset of an unknown bucket");
	out->table = data_get_int(output, "table", 0);
	out->rowset.bytes = data_get_int(made, "bytes", -1);
	out->rowset.tablet = data_get_int(out->target, "id", 0);
	fd_random_hex(out->rowset.id, RPC_ID_LEN / 2);
	if (str_ends(str_of(out->path), SEGMENT_SUFFIX) || json_object_get(made, "marks"))
		rpc_mark_segment(out->rowset.id);
	out->answer = json_pack(
		"{s:O*, s:I, s:s, s:I, s:I, s:s, s:O*}", "bounds", json_object_get(made, "bounds"),
		"tablet", (json_int_t)out->rowset.tablet, "id", out->rowset.id, "rows",
		(json_int_t)data_get_int(made, "rows", 0), "bytes", (json_int_t)out->rowset.bytes,
		"crc", data_get_str(made, "crc"), "partition", json_object_get(made, "partition"));
	(void)json_object_set(out->answer, "marks", json_object_get(made, "marks"));
	return 0;
}

static int finish_rowsets(struct node_ctx *c, const json_t *output, const json_t *reply,
                          json_t *list)
{
	const json_t *all = json_object_get(reply, "rowsets");
	autofree struct node_new_rowset *rowsets =
		xcalloc(json_array_size(all) + 1, sizeof(*rowsets));
	DATA_EACH(made, all) {
		if (name_rowset(c, output, made, &rowsets[made_at]) < 0)
			return -1;
		(void)json_array_append_new(list, rowsets[made_at].answer);
	}
	int rc = node_replicate(c, rowsets, json_array_size(all));
	for (size_t i = 0; rc == 0 && i < json_array_size(all); i++)
		node_warmer_add_rowset(c->node->warmer, rowsets[i].table, &rowsets[i].rowset);
	return rc;
}

/* == objects ================================================================================================= */
static int finish_objects(struct node_ctx *c, const json_t *output, const json_t *reply,
                          json_t *answer)
{
	json_t *list = json_object_get(answer, "objects");
	const json_t *objects = json_object_get(reply, "objects");
	DATA_EACH(made, objects)
		if (!made_path(c, made, "path"))
			return -1;
	struct node_uploads *own = c->uploads ? NULL : node_uploads_new(c, output);
	int rc = node_uploads_finish(own ? own : c->uploads, objects, list);
	node_uploads_free(own);
	/* The answer's bytes become part of the table's size, so they include the checksums. */
	int64_t bytes = data_get_int(answer, "bytes", 0);
	DATA_EACH(stored, list) {
		const int64_t size = data_get_int(stored, "bytes", 0);
		bytes += size - data_get_int(json_array_get(objects, stored_at), "bytes", size);
	}
	(void)json_object_set_new(answer, "bytes", json_integer(bytes));
	return rc;
}

int node_sink_finish(struct node_ctx *c, const json_t *output, const json_t *reply, json_t *answer)
{
	struct err err = ERR_INIT;
	if (is_kind(output, "exchange")) {
		if (json_object_get(reply, "data") || json_object_get(output, "queue"))
			return 0;
		autofree char *path = node_sink_path(c);
		if (node_bucket_put(c, path, answer) < 0)
			return -1;
		if (store_spill_commit(c->node->spill, &c->id, path, &err) < 0)
			return node_ctx_fail_err(c, &err);
		store_spill_hold(c->node->spill, c->id.query, c->by.at_ms);
		return 0;
	}
	bool tablets = is_kind(output, "tablets");
	json_t *list = json_array(), *piece;
	size_t i;
	(void)json_object_set_new(answer, tablets ? "rowsets" : "objects", list);
	int rc = tablets ? finish_rowsets(c, output, reply, list)
	                 : finish_objects(c, output, reply, answer);
	json_array_foreach(list, i, piece)
	{
		if (!i)
			(void)json_object_update_new(
				piece,
				json_pack("{s:O*, s:O*, s:O*, s:O*}", "id_ranges",
			                  data_get(reply, "id_ranges"), "max_id",
			                  data_get(reply, "max_id"), "generated_ids",
			                  data_get(reply, "load.generated_ids"), "explicit_ids",
			                  data_get(reply, "load.explicit_ids")));
		if (!json_object_get(piece, "marks"))
			(void)json_object_set(piece, "order", json_object_get(output, "order"));
		if (data_get_bool(output, "op", false))
			(void)json_object_set_new(piece, "deletes", json_true());
	}
	return rc;
}
