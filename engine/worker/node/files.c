/* What FILES() names in a bucket: the objects that match, and the columns of the first. */
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "engine/worker/node/node_priv.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { FILES_MAX = 100000, FILES_MS = 60 * 1000, LIST_MAX = 10 * 1000 * 1000 };

struct found {
	const char *pattern;
	json_t *objects;
	size_t seen;
};

/* A * stands for what one folder has, as in StarRocks. */
static int on_entry(void *arg, const struct s3_xml_entry *e)
{
	struct found *f = arg;
	if (++f->seen > LIST_MAX || json_array_size(f->objects) > FILES_MAX)
		return 1;
	if (e->bytes > 0 && fnmatch(f->pattern, e->key, FNM_PATHNAME) == 0)
		json_array_append_new(f->objects,
		                      json_pack("{s:s, s:s, s:I}", "key", e->key, "etag", e->etag,
		                                "bytes", (json_int_t)e->bytes));
	return 0;
}

static int list(struct node_ctx *c, const struct s3_target *s3, const char *pattern,
                json_t *objects)
{
	struct err err = ERR_INIT;
	struct found found = { .pattern = pattern, .objects = objects };
	const struct s3_wait wait = { .by = c->by, .should_stop = c->should_stop, .arg = c->arg };
	autofree char *prefix = xstrndup(pattern, strcspn(pattern, "*?["));
	struct s3_client *client = node_s3_take(c->node, &err);
	int rc = client ? s3_list(client, s3, prefix, &wait, on_entry, &found, &err) : -EIO;
	if (client)
		node_s3_give(c->node, client);
	if (rc < 0)
		return node_ctx_fail(c, RPC_E_SQL, false, "FILES(): %s", err.msg);
	if (rc > 0)
		return node_ctx_fail(c, RPC_E_SQL, false, "FILES(): more than %d files match",
		                     FILES_MAX);
	if (json_array_size(objects) == 0)
		return node_ctx_fail(c, RPC_E_SQL, false,
		                     "FILES(): nothing in bucket %s matches %s", s3->bucket,
		                     pattern);
	return 0;
}

/* By the executor, which reads the footer alone. */
static int columns(struct node_ctx *c, const struct s3_target *s3, const json_t *object,
                   json_t **ret)
{
	struct store_cached *file = NULL;
	_cleanup_json_ json_t *reply = NULL;
	bool native = false;
	if (node_object_get(c, s3, object, NULL, &file, &native) < 0)
		return -1;
	json_t *request =
		json_pack("{s:s, s:s, s:[], s:{s:s, s:s}}", "op", "run", "sql", "SELECT 1",
	                  "inputs", "output", "kind", "schema", "path", store_cached_path(file));
	int rc = node_run_exec(c, request, &reply);
	store_cache_release(c->node->cache, file);
	if (rc < 0) {
		autofree char *why = xstrdup(c->fail->message);
		c->fail->code = NULL;
		return node_ctx_fail(c, RPC_E_SQL, false, "FILES(): %s is no Parquet file: %s",
		                     data_get_str(object, "key"), why);
	}
	*ret = json_incref(json_object_get(reply, "columns"));
	return 0;
}

static int serve(struct node_ctx *c, const struct node_ask *a)
{
	_cleanup_s3_target_ struct s3_target s3 = { 0 };
	_cleanup_json_ json_t *objects = json_array(), *schema = NULL;
	struct err err = ERR_INIT;
	const char *pattern = data_get_str(a->message, "pattern");
	if (!pattern || s3_target_decode(json_object_get(a->message, "s3"), &s3, &err) < 0)
		return node_ctx_fail(c, RPC_E_SQL, false, "FILES(): %s",
		                     pattern ? err.msg : "a path is wanted");
	int rc = list(c, &s3, pattern, objects);
	if (rc == 0)
		rc = columns(c, &s3, json_array_get(objects, 0), &schema);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *answer = json_pack("{s:i, s:O, s:O}", "v", RPC_VERSION, "objects",
	                                          objects, "columns", schema);
	autofree char *text = data_json_text(answer);
	http_answer_json(a->req, 200, text);
	return 0;
}

void node_rpc_files(void *arg, struct http_req *req)
{
	struct node *n = arg;
	json_t *message = node_message(req);
	if (message)
		node_ask_run(n->stats_pool,
		             &(struct node_ask){ n, req, message, deadline_in(FILES_MS), serve });
}
