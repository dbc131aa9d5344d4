/* StarRocks' properties aws.s3.… and aws.glue.…. */
#include "engine/common/s3/identity.h"
#include "engine/common/conf/aws.h"
#include "engine/common/s3/lake_formation.h"
#include "lib/data/json.h"

const char *s3_property(const json_t *properties, const char *prefix, const char *name)
{
	autofree char *key = xasprintf("%s%s", prefix, name);
	return data_str(json_object_get(properties, key)).p;
}

static bool is_on(const json_t *properties, const char *prefix, const char *name, bool absent)
{
	const char *value = s3_property(properties, prefix, name);
	return *value ? strcasecmp(value, "true") == 0 : absent;
}

const char *s3_region_of(const json_t *properties, const char *prefix)
{
	const char *region = s3_property(properties, prefix, "region");
	return *region ? region : conf_aws_region();
}

char *s3_endpoint_of(const json_t *properties, const char *prefix, const char *service)
{
	const char *endpoint = s3_property(properties, prefix, "endpoint");
	if (!*endpoint)
		return conf_aws_endpoint(service, s3_region_of(properties, prefix));
	return xasprintf("%s%s",
	                 strstr(endpoint, "://")                         ? ""
	                 : is_on(properties, prefix, "enable_ssl", true) ? "https://"
	                                                                 : "http://",
	                 endpoint);
}

json_t *s3_identity_of(const json_t *properties, const char *prefix)
{
	static const char *const sources[][2] = { { "use_aws_sdk_default_behavior", "default" },
		                                  { "use_instance_profile", "instance" },
		                                  { "use_web_identity_token_file",
		                                    "web_identity" } };
	static const char *const texts[][2] = { { "access_key", "access_key" },
		                                { "secret_key", "secret_key" },
		                                { "session_token", "session_token" },
		                                { "iam_role_arn", "role_arn" },
		                                { "external_id", "external_id" },
		                                { "sts.endpoint", "sts_endpoint" },
		                                { "sts.region", "region" } };
	_cleanup_json_ json_t *is = json_pack("{s:s}", "region", s3_region_of(properties, prefix));
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (*s3_property(properties, prefix, texts[i][0]))
			json_object_set_new(
				is, texts[i][1],
				json_string(s3_property(properties, prefix, texts[i][0])));
	if (json_object_get(is, "access_key") && json_object_get(is, "secret_key"))
		return TAKE_PTR(is);
	for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
		if (is_on(properties, prefix, sources[i][0], false)) {
			json_object_set_new(is, "source", json_string(sources[i][1]));
			return TAKE_PTR(is);
		}
	}
	return NULL;
}

static void add_options(const json_t *properties, const char *prefix, json_t *s3)
{
	static const char *const texts[][2] = { { "sse.type", "sse_type" },
		                                { "sse.key", "sse_key" } };
	struct str part = str_of(s3_property(properties, prefix, "multipart.part_size"));
	int64_t bytes = 0;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (*s3_property(properties, prefix, texts[i][0]))
			json_object_set_new(
				s3, texts[i][1],
				json_string(s3_property(properties, prefix, texts[i][0])));
	if (is_on(properties, prefix, "requester_pays", false))
		json_object_set(s3, "requester_pays", json_true());
	if (part.len)
		json_object_set_new(s3, "part_bytes",
		                    json_integer(str_to_i64(part, &bytes) < 0 ? 0 : bytes));
}

json_t *s3_of_properties(const json_t *properties)
{
	return s3_with_identity(properties, s3_identity_of(properties, "aws.s3."));
}

json_t *s3_with_identity(const json_t *properties, json_t *identity)
{
	static const char prefix[] = "aws.s3.";
	_cleanup_json_ json_t *is = identity;
	autofree char *endpoint = s3_endpoint_of(properties, prefix, "s3");
	bool plain = !json_object_get(is, "source") && !json_object_get(is, "role_arn") &&
	             !json_object_get(is, "session_token") &&
	             !json_object_get(is, S3_LAKE_FORMATION);
	bool by_path = is_on(properties, prefix, "enable_path_style_access",
	                     *s3_property(properties, prefix, "endpoint"));
	if (!is)
		return NULL;
	json_t *s3 =
		json_pack("{s:s, s:s, s:b, s:s, s:s, s:O*}", "endpoint", endpoint, "region",
	                  s3_region_of(properties, prefix), "path_style", by_path, "access_key",
	                  plain ? data_text(is, "access_key") : "", "secret_key",
	                  plain ? data_text(is, "secret_key") : "", "identity", plain ? NULL : is);
	add_options(properties, prefix, s3);
	return s3;
}

bool s3_split_path(struct str path, struct str *ret_bucket, struct str *ret_key)
{
	size_t scheme = str_starts(path, "s3://")                                  ? 5
	                : str_starts(path, "s3a://") || str_starts(path, "s3n://") ? 6
	                                                                           : 0;
	if (!scheme)
		return false;
	*ret_key = (struct str){ path.p + scheme, path.len - scheme };
	(void)str_split(ret_key, '/', ret_bucket);
	if (!ret_key->p)
		*ret_key = STR_LIT("");
	return ret_bucket->len;
}
