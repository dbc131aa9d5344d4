/* Reads files of external tables through the cache. A Parquet file's column names come from its footer. */
#include <errno.h>

#include "engine/common/formats/field.h"
#include "engine/worker/node/node_priv.h"
#include "engine/worker/node/jdbc.h"
#include "lib/data/json.h"

struct get {
	struct node_ctx *ctx;
	const json_t *input;
	struct node_lake_file *file;
	struct err err;
};

int node_lake_target(const struct node_object *o, struct s3_target *ret, struct err *err)
{
	return s3_target_in(json_object_get(o->lake, "s3"),
	                    str_of(data_text(o->object, "lake.bucket")), ret, err);
}

static int pin(struct get *g, struct node_object o, json_t *item)
{
	_cleanup_s3_target_ struct s3_target s3 = { 0 };
	struct node_object_file file = { 0 };
	o.lake = g->input;
	o.owner = data_text(g->input, "lake.owner");
	int rc = node_lake_target(&o, &s3, &g->err);
	if (rc == 0)
		rc = node_object_fetch(g->ctx, &o, &file, &g->err);
	if (rc < 0)
		return rc;
	autofree char *path = file.path;
	if (file.cached)
		vec_push(&g->file->pinned, file.cached);
	return json_object_update_new(
		item, json_pack("{s:s, s:b, s:o}", "path", path, "native", file.native, "shown",
	                        json_sprintf("s3://%s/%s", s3.bucket, data_text(o.object, "key"))));
}

/* False: one of them cannot be kept decoded. */
static bool add_read(const json_t *all, const json_t *wanted, json_t *read)
{
	bool plain = true;
	DATA_EACH(field, wanted) {
		json_t *found =
			data_get_bool(field, "partition", false) ? NULL : field_match(all, field);
		if (found && !field_by_name(read, data_text(found, "name"))) {
			json_t *copy = json_copy(found);
			json_object_set(copy, "read_as", json_object_get(field, "at"));
			json_array_append_new(read, copy);
		}
		plain = plain && !field_kids(found) && !json_object_get(found, "nanos");
	}
	return plain;
}

static int pin_parquet(struct get *g, const json_t *object)
{
	_cleanup_json_ json_t *all = NULL, *read = json_array();
	json_t *item = g->file->item;
	const struct node_object footer = { .lake = g->input,
		                            .object = object,
		                            .owner = data_text(g->input, "lake.owner") };
	int rc = node_object_fields(g->ctx, &footer, &all, &g->err);
	if (rc < 0)
		return rc;
	bool plain = add_read(all, data_get(g->input, "lake.fields"), read), positions = false;
	DATA_EACH(gone, json_object_get(item, "gone")) {
		positions |= !field_kids(gone);
		(void)add_read(all, field_kids(gone), read);
	}
	/* They would hide DuckDB's own of these names. */
	if (positions && field_by_name(all, "file_row_number"))
		return err_set(&g->err, -EINVAL,
		               "position deletes beside a column called file_row_number are not "
		               "supported");
	json_object_update_new(item, json_pack("{s:O, s:b}", "fields", read, "alone",
	                                       field_by_name(all, "file_index") != NULL));
	return pin(g,
	           (struct node_object){
			   .object = object, .columns = read, .packed = !plain || positions },
	           item);
}

int node_lake_get(struct node_ctx *c, const json_t *input, const json_t *object,
                  struct node_lake_file *ret)
{
	if (data_get(input, "lake.jdbc"))
		return node_jdbc_get(c, input, object, ret);
	struct get g = { c, input, ret, ERR_INIT };
	json_t *item = ret->item = json_deep_copy(json_object_get(object, "lake"));
	int rc = 0;
	if (json_object_get(item, "rows"))
		return 0;
	json_object_set_new(item, "estimate", json_integer(data_get_int(object, "rows", 1)));
	DATA_EACH(gone, json_object_get(item, "gone")) {
		json_t *here = json_pack(
			"{s:O*, s:O*, s:O*}", "fields", data_get(gone, "lake.fields"), "offset",
			data_get(gone, "lake.offset"), "estimate", data_get(gone, "rows"));
		rc = rc < 0 ? rc
		            : pin(&g, (struct node_object){ .object = gone, .whole = true }, here);
		json_array_set_new(gone_all, gone_at, here);
	}
	if (rc == 0)
		rc = json_object_get(item, "format")
		             ? pin(&g, (struct node_object){ .object = object, .whole = true },
		                   item)
		             : pin_parquet(&g, object);
	return rc == 0 ? 0 : node_lake_fail(c, input, &g.err);
}

int node_lake_fail(struct node_ctx *c, const json_t *input, struct err *err)
{
	int rc = err->code;
	(void)err_wrap(err, RPC_LAKE_TABLE "%s", data_text(input, "lake.table"));
	bool anywhere =
		rc == -ENOENT || rc == -ESTALE || rc == -EBADMSG || rc == -EACCES || rc == -EINVAL;
	if (anywhere)
		err->cause = (int)rpc_lake_cause(rc);
	return node_ctx_fail_err(c, err);
}

/* An executor knows its copy's path alone. */
static void rename_file(struct node_ctx *c, const json_t *input, const json_t *item)
{
	const char *path = data_text(item, "path");
	autofree char *message = xstrdup(c->fail->message);
	const char *at = *path ? strstr(message, path) : NULL;
	if (at) {
		c->fail->cause = RPC_CAUSE_LAKE;
		(void)snprintf(c->fail->message, sizeof(c->fail->message),
		               RPC_LAKE_TABLE "%s: %.*s%s%s", data_text(input, "lake.table"),
		               (int)(at - message), message, data_text(item, "shown"),
		               at + strlen(path));
	}
	DATA_EACH(gone, json_object_get(item, "gone"))
		rename_file(c, input, gone);
}

void node_lake_release(struct node_ctx *c, const json_t *input, struct node_lake_file *f)
{
	(void)pthread_mutex_lock(c->fail_lock);
	if (c->fail->code)
		rename_file(c, input, f->item);
	(void)pthread_mutex_unlock(c->fail_lock);
	for (size_t i = 0; i < f->pinned.n; i++)
		store_cache_release(c->node->cache, f->pinned.v[i]);
	vec_free(&f->pinned);
	json_decref(f->item);
}
