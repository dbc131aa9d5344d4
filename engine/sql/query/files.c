/* FILES(): Parquet files of a bucket as a table, for as long as the statement runs. */
#include <string.h>

#include "engine/scheduler/coord/coord.h"
#include "engine/parser/grammar/create_table.h"
#include "engine/common/rpc.h"
#include "engine/common/s3/identity.h"
#include "engine/sql/session/may.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

enum { ASK_MS = 65 * 1000, ROW_BYTES = 50 };

static const char *option(const json_t *options, const char *name)
{
	return json_string_value(json_object_get(options, name));
}

static int check_options(const json_t *options, struct err *err)
{
	static const char *const known[] = { "path",
		                             "format",
		                             "aws.s3.access_key",
		                             "aws.s3.secret_key",
		                             "aws.s3.region",
		                             "aws.s3.endpoint",
		                             "aws.s3.enable_ssl",
		                             "aws.s3.enable_path_style_access",
		                             "aws.s3.use_instance_profile",
		                             "aws.s3.session_token",
		                             "aws.s3.iam_role_arn",
		                             "aws.s3.external_id",
		                             "aws.s3.sts.endpoint",
		                             "aws.s3.sts.region",
		                             "aws.s3.use_web_identity_token_file",
		                             "aws.s3.use_aws_sdk_default_behavior" };
	const char *name;
	json_t *value;
	json_object_foreach((json_t *)(uintptr_t)options, name, value)
	{
		size_t i = 0;
		while (i < ARRAY_LEN(known) && strcmp(known[i], name) != 0)
			i++;
		if (i == ARRAY_LEN(known))
			return err_set(err, SQL_ERR(1235), "FILES() knows no \"%.100s\"", name);
	}
	const char *format = option(options, "format");
	if (format && strcasecmp(format, "parquet") != 0)
		return err_set(
			err, SQL_ERR(1235),
			"FILES() reads Parquet, not %.40s: take a Stream Load for CSV and JSON",
			format);
	if (!option(options, "path"))
		return err_set(err, SQL_ERR(1064),
		               "FILES() needs a \"path\": s3://bucket/folder/*");
	return 0;
}

/* Without keys it is read as the cluster reads the tables of everybody: by fe.conf, or as the nodes are known to AWS. */
static int target(const struct sql_query_context *cx, const json_t *options, struct str bucket,
                  json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *s3 = s3_of_properties(options), *own = NULL;
	bool borrowed = !s3 || data_get(s3, "identity.source");
	if (borrowed && cx->server->s3_json && !data_get(s3, "identity.role_arn"))
		(void)data_json_parse(str_of(cx->server->s3_json), &own, NULL);
	bool named = option(options, "aws.s3.access_key") && option(options, "aws.s3.secret_key");
	if (!s3 && (!own || named))
		return err_set(err, SQL_ERR(1064),
		               "FILES() needs \"aws.s3.access_key\" and \"aws.s3.secret_key\"");
	if (borrowed && cx->session && strcmp(cx->user, "root") != 0 &&
	    !sql_is_operator(cx->session))
		return err_set(
			err, SQL_ERR(5203),
			"Access denied; without keys of one's own FILES() takes those of the "
			"cluster, and the OPERATE privilege on SYSTEM");
	*ret = json_incref(own && (!s3 || !json_object_get(own, "identity")) ? own : s3);
	json_object_set_new(*ret, "bucket", json_stringn(bucket.p, bucket.len));
	return 0;
}

/* Any worker can look. */
static int ask(struct sql_query *q, const json_t *s3, const char *pattern, json_t **ret,
               struct err *err)
{
	const struct coord_node *node = NULL;
	sql_query_look_at_nodes(q);
	for (size_t i = 0; i < q->n_nodes; i++)
		if (!node || q->nodes[i].role == META_CN)
			node = &q->nodes[i];
	if (!node)
		return err_set(err, SQL_ERR(5905),
		               "No alive backend or compute node in warehouse default_warehouse.");
	_cleanup_json_ json_t *message =
		json_pack("{s:i, s:O, s:s}", "v", RPC_VERSION, "s3", s3, "pattern", pattern);
	const struct coord_question question = { node->rpc, "/rpc/v1/files", message,
		                                 .by = deadline_in(ASK_MS) };
	return coord_ask(q->cx->server->coord, &question, ret, err);
}

/* What a table here can have for a type of Parquet's. */
static char *type_of(const char *type)
{
	static const char *const others[][2] = {
		{ "UTINYINT", "SMALLINT" },
		{ "USMALLINT", "INTEGER" },
		{ "UINTEGER", "BIGINT" },
		{ "UBIGINT", "HUGEINT" },
	};
	struct sql_type_name name;
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (strcmp(type, others[i][0]) == 0)
			return xstrdup(others[i][1]);
	if (strncmp(type, "TIMESTAMP", 9) == 0)
		return xstrdup("TIMESTAMP");
	return xstrdup(sql_type_of(type, &name) ? name.type : "VARCHAR");
}

static struct plan_table *table_of(const json_t *answer, json_t *s3, const char *path)
{
	struct plan_table *t = xcalloc(1, sizeof(*t));
	const json_t *columns = json_object_get(answer, "columns");
	const json_t *objects = json_object_get(answer, "objects");
	uint64_t id = 0;
	t->db = xstrdup("");
	t->name = xstrdup("files");
	t->storage = META_BUCKET;
	t->s3 = json_incref(s3);
	t->columns = xcalloc(json_array_size(columns) + 1, sizeof(*t->columns));
	t->objects = xcalloc(json_array_size(objects) + 1, sizeof(*t->objects));
	for (; t->n_columns < json_array_size(columns); t->n_columns++) {
		const json_t *c = json_array_get(columns, t->n_columns);
		t->columns[t->n_columns] =
			(struct plan_column){ .name = xstrdup(data_get_str(c, "name")),
			                      .type = type_of(data_get_str(c, "type")) };
	}
	for (; t->n_objects < json_array_size(objects); t->n_objects++) {
		const json_t *o = json_array_get(objects, t->n_objects);
		struct plan_object *to = &t->objects[t->n_objects];
		to->key = xstrdup(data_get_str(o, "key"));
		to->etag = xstrdup(data_get_str(o, "etag"));
		to->bytes = data_get_int(o, "bytes", 0);
		to->rows = to->bytes / ROW_BYTES + 1;
		t->bytes += to->bytes;
		t->rows += to->rows;
		id = str_hash(str_of(to->key), id) ^ str_hash(str_of(to->etag), id);
	}
	/* No table's id is as large; the same files are the same one. */
	t->id = (int64_t)((id ^ str_hash(str_of(path), 0)) >> 2 | 1ULL << 61);
	t->version = 1;
	return t;
}

int sql_files_target(const struct sql_query_context *cx, const json_t *options, json_t **ret_s3,
                     const char **ret_key, struct err *err)
{
	struct str bucket, key;
	int rc = check_options(options, err);
	if (rc < 0)
		return rc;
	if (!s3_split_path(str_of(option(options, "path")), &bucket, &key) || !key.len)
		return err_set(err, SQL_ERR(1064),
		               "FILES(): \"path\" is s3://bucket/folder/file, not %.200s",
		               option(options, "path"));
	*ret_key = key.p;
	return target(cx, options, bucket, ret_s3, err);
}

int sql_files_table(void *arg, const char *text, struct plan_table **ret, struct err *err)
{
	struct sql_query *q = arg;
	_cleanup_json_ json_t *options = NULL, *s3 = NULL, *answer = NULL;
	const char *key = NULL;
	q->momentary = true; /* files come and go */
	if (data_json_parse(str_of(text), &options, err) < 0)
		return err->code = SQL_ERR(1064);
	int rc = sql_files_target(q->cx, options, &s3, &key, err);
	if (rc == 0)
		rc = ask(q, s3, key, &answer, err);
	if (rc == 0)
		*ret = table_of(answer, s3, option(options, "path"));
	return rc;
}
