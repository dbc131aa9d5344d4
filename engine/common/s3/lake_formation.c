#include "engine/common/s3/lake_formation.h"

#include <errno.h>

#include "engine/common/s3/request.h"
#include "lib/data/json.h"

enum { FETCH_MS = 40 * 1000, DURATION_S = 3600, ANSWER_MAX = 1024 * 1024 };

static const char *partition_of(const char *region)
{
	static const char *const partitions[][2] = { { "cn-", "aws-cn" },
		                                     { "us-gov-", "aws-us-gov" },
		                                     { "eusc-", "aws-eusc" } };
	for (size_t i = 0; i < ARRAY_LEN(partitions); i++)
		if (str_starts(str_of(region), partitions[i][0]))
			return partitions[i][1];
	return "aws";
}

/* The keys open whole files. Without SupportedPermissionTypes, Lake Formation refuses a grant that has filters. */
json_t *s3_lake_formation_table(const char *url, json_t *signer, const struct s3_glue_table *table)
{
	json_t *arn = json_sprintf("arn:%s:glue:%s:%s:table/%s/%s", partition_of(table->region),
	                           table->region, table->catalog_id, table->db, table->name);
	json_t *request = json_pack("{s:o, s:[s], s:i}", "TableArn", arn, "Permissions", "SELECT",
	                            "DurationSeconds", DURATION_S);
	return json_pack("{s:{s:s, s:s, s:O, s:o}}", S3_LAKE_FORMATION, "url", url, "region",
	                 table->region, "signer", signer, "request", request);
}

json_t *s3_lake_formation_partition(const json_t *of_table, const json_t *values,
                                    const char *prefix)
{
	json_t *how = json_deep_copy(json_object_get(of_table, S3_LAKE_FORMATION)),
	       *texts = json_array();
	DATA_EACH(value, values)
		json_array_append_new(texts,
		                      json_string(json_is_null(value) ? "__HIVE_DEFAULT_PARTITION__"
		                                                      : data_str(value).p));
	json_object_set_new(json_object_get(how, "request"), "Partition",
	                    json_pack("{s:o}", "Values", texts));
	return json_pack("{s:o, s:s}", S3_LAKE_FORMATION, how, "prefix", prefix);
}

void s3_lake_formation_allow_writes(json_t *identity)
{
	json_object_set_new(data_get(identity, S3_LAKE_FORMATION ".request"), "Permissions",
	                    json_pack("[s]", "ALL"));
}

int s3_lake_formation_check(const json_t *identity, struct err *err)
{
	if (!json_object_get(identity, S3_LAKE_FORMATION))
		return 0;
	autofree struct s3_keys *keys = xmalloc(sizeof(*keys));
	(void)s3_keys_expire(identity);
	return s3_keys_get(identity, keys, err);
}

static int refused(const struct http_reply *reply, const json_t *answer, struct err *err)
{
	autofree char *code = s3_error_code(reply), *why = s3_service_reason(answer);
	if (strstr(code, "PermissionTypeMismatch"))
		return err_set(
			err, -EACCES,
			"Lake Formation's grant has row, column or cell filters, which Roost "
			"cannot apply; grant the full table, and use Roost's policies (%s)",
			code);
	return err_set(err, -EACCES, "no credentials from Lake Formation: %s %s (HTTP %d)", code,
	               why, reply->status);
}

int s3_lake_formation_fetch(const json_t *identity, json_t **ret, struct err *err)
{
	const json_t *how = json_object_get(identity, S3_LAKE_FORMATION);
	const struct s3_service service = { .identity = json_object_get(how, "signer"),
		                            .name = "lakeformation",
		                            .region = data_text(how, "region") };
	struct str base = str_of(data_text(how, "url"));
	base.len -= str_ends(base, "/");
	autofree char *url = xasprintf("%.*s/GetTemporaryGlue%sCredentials", STR_ARG(base),
	                               data_get(how, "request.Partition") ? "Partition" : "Table");
	autofree char *body = data_json_text(json_object_get(how, "request"));
	const struct http_call call = { .method = "POST",
		                        .url = url,
		                        .body = str_of(body),
		                        .content_type = "application/json",
		                        .body_max = ANSWER_MAX,
		                        .by = deadline_in(FETCH_MS) };
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	_cleanup_json_ json_t *answer = NULL;
	int64_t ends_s = clock_real_ms() / 1000 + DURATION_S;
	if (s3_service_call(&service, call, &reply, err) < 0)
		return err_wrap(err, "no credentials from Lake Formation");
	(void)data_json_parse(buf_str(&reply.body), &answer, NULL);
	if (reply.status != 200)
		return refused(&reply, answer, err);
	const double expiration = json_number_value(json_object_get(answer, "Expiration"));
	if (expiration > 0 && expiration < (double)ends_s)
		ends_s = (int64_t)expiration;
	*ret = json_pack("{s:s, s:s, s:s, s:I}", "access_key", data_text(answer, "AccessKeyId"),
	                 "secret_key", data_text(answer, "SecretAccessKey"), "session_token",
	                 data_text(answer, "SessionToken"), "ends", (json_int_t)ends_s * 1000);
	return 0;
}
