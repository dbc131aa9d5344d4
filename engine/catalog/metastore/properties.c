#include "engine/catalog/metastore/properties.h"

#include <ctype.h>

#include "engine/catalog/metastore/jdbc.h"
#include "engine/catalog/metastore/metastore_priv.h"
#include "lib/data/base64.h"

#define ICEBERG "iceberg.catalog."
#define OAUTH "credential token scope audience resource oauth2-server-uri "
#define BASIC "rest.auth.basic.username rest.auth.basic.password "
#define AWS                                                                            \
	"region endpoint enable_ssl access_key secret_key session_token iam_role_arn " \
	"external_id sts.endpoint sts.region use_aws_sdk_default_behavior "            \
	"use_instance_profile use_web_identity_token_file "

static const struct {
	const struct metastore_kind *kind; /* NULL: all but JDBC */
	const char *prefix; /* NULL: ICEBERG or none, as metastore_property() reads */
	const char *names;
} known[] = {
	{ NULL, "", "type iceberg.catalog.type hive.metastore.type unified.metastore.type" },
	{ NULL, NULL,
	  "warehouse enable_recursive_listing enable_metastore_cache enable_remote_file_cache "
	  "enable_iceberg_metadata_cache metastore_cache_refresh_interval_sec "
	  "metastore_cache_ttl_sec remote_file_cache_ttl_sec iceberg_meta_cache_ttl_sec "
	  "iceberg_table_cache_refresh_interval_sec" },
	{ NULL, "aws.s3.",
	  AWS "enable_path_style_access sse.type sse.key requester_pays multipart.part_size" },
	{ &metastore_hive, NULL, "hive.metastore.uris" },
	{ &metastore_glue, "aws.glue.", AWS "catalog_id resource_share_type" },
	{ &metastore_glue, "aws.lakeformation.", "endpoint" },
	{ &metastore_glue, NULL, "hive.metastore.glue.catalogid" },
	{ &metastore_rest, NULL,
	  "uri prefix vended-credentials-enabled rest.nested-namespace-enabled "
	  "rest.sigv4-enabled rest.signing-name rest.signing-region rest.access-key-id "
	  "rest.secret-access-key rest.session-token" },
	{ &metastore_jdbc, "", "type jdbc_uri user password driver_url driver_class" },
};

static bool is_among(const char *word, const char *words, bool (*equals)(struct str, const char *))
{
	for (struct str rest = str_of(words), one; str_split(&rest, ' ', &one);)
		if (equals(one, word))
			return true;
	return false;
}

static const char *without(const char *prefix, const char *key)
{
	return str_starts(str_of(key), prefix) ? key + strlen(prefix) : key;
}

static bool has_auth_type(const struct metastore *m, const char *types)
{
	return is_among(metastore_property(m, "rest.auth.type"), types, str_caseeqs);
}

const char *metastore_oauth(const struct metastore *m, const char *name)
{
	autofree char *dotted = xasprintf("oauth2.%s", without("oauth2-", name));
	const char *value = metastore_property(m, dotted);
	const bool has_other_login =
		metastore_is_signed(m) || *metastore_property(m, "oauth2.token");
	if (*value || has_auth_type(m, "none basic") ||
	    (has_other_login && !*metastore_property(m, "oauth2.credential")))
		return value;
	return metastore_property(m, name);
}

bool metastore_is_signed(const struct metastore *m)
{
	const char *enabled = metastore_property(m, "rest.sigv4-enabled");
	return *enabled ? strcasecmp(enabled, "true") == 0 : has_auth_type(m, "sigv4");
}

static bool has_token_or_signature(const struct metastore *m)
{
	return metastore_is_signed(m) || *metastore_oauth(m, "credential") ||
	       *metastore_oauth(m, "token");
}

static bool uses_basic(const struct metastore *m)
{
	return has_auth_type(m, "basic") && *metastore_property(m, "rest.auth.basic.username") &&
	       !has_token_or_signature(m);
}

/* A property cannot replace the headers that frame or authenticate a request. */
static bool may_send(const struct metastore *m, const char *header, const char *value)
{
	for (const char *c = header; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr("-_.", *c))
			return false;
	if (!*header || strpbrk(value, "\r\n"))
		return false;
	if (strcasecmp(header, "authorization") == 0)
		return !has_token_or_signature(m) && !uses_basic(m);
	if (strcasecmp(header, "x-iceberg-access-delegation") == 0)
		return strstr(value, "vended-credentials") !=
		       NULL; /* remote signing is not supported */
	if (strncasecmp(header, "x-amz-", strlen("x-amz-")) == 0)
		return !metastore_is_signed(m);
	return !is_among(header,
	                 "host connection content-length content-type transfer-encoding "
	                 "accept-encoding expect",
	                 str_caseeqs);
}

static bool rest_obeys(const struct metastore *m, const char *name, const char *value)
{
	if (str_starts(str_of(name), "header."))
		return may_send(m, without("header.", name), value);
	if (is_among(name, OAUTH, str_eqs))
		return strcmp(metastore_oauth(m, name), value) == 0;
	if (str_starts(str_of(name), "oauth2."))
		return is_among(without("oauth2.", name),
		                "credential token scope audience resource server-uri", str_eqs);
	if (is_among(name, BASIC, str_eqs))
		return uses_basic(m);
	if (!is_among(name, "rest.auth.type security", str_eqs))
		return false;
	const char *in_use = metastore_is_signed(m)      ? "sigv4"
	                     : has_token_or_signature(m) ? "oauth2"
	                     : uses_basic(m)             ? "basic"
	                                                 : "none";
	return strcasecmp(value, in_use) == 0;
}

bool metastore_obeys(const struct metastore *m, const char *key)
{
	const char *name = without(ICEBERG, key), *value = s3_property(m->properties, "", key);
	const bool prevails = strcmp(metastore_property(m, name), value) == 0;
	if (strcmp(key, METASTORE_LAKE_FORMATION) == 0)
		return m->kind == &metastore_glue && is_among(value, "true false", str_caseeqs);
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		const char *prefix = known[i].prefix;
		if (known[i].kind ? known[i].kind != m->kind : m->kind == &metastore_jdbc)
			continue;
		if ((prefix ? str_starts(str_of(key), prefix) : prevails) &&
		    is_among(prefix ? without(prefix, key) : name, known[i].names, str_eqs))
			return true;
	}
	return m->kind == &metastore_rest && prevails && rest_obeys(m, name, value);
}

bool metastore_is_header(const char *key)
{
	return str_starts(str_of(without(ICEBERG, key)), "header.");
}

static bool needs_enabling(const char *key)
{
	const char *name = without(ICEBERG, key);
	return metastore_is_header(key) || strcmp(key, METASTORE_LAKE_FORMATION) == 0 ||
	       is_among(name, OAUTH BASIC "oauth2.audience oauth2.resource", str_eqs);
}

void metastore_enable_properties(json_t *is)
{
	_cleanup_json_ json_t *keys = data_keys(json_object_get(is, "properties")),
			      *enabled = json_object();
	DATA_EACH(key, keys)
		if (needs_enabling(data_str(key).p))
			json_object_set(enabled, data_str(key).p, json_true());
	if (json_object_size(enabled))
		json_object_set(is, "enabled", enabled);
}

json_t *metastore_enabled_properties(const json_t *is)
{
	json_t *properties = json_copy(json_object_get(is, "properties"));
	_cleanup_json_ json_t *keys = data_keys(properties);
	DATA_EACH(key, keys)
		if (needs_enabling(data_str(key).p) &&
		    !json_object_get(json_object_get(is, "enabled"), data_str(key).p))
			(void)json_object_del(properties, data_str(key).p);
	return properties;
}

json_t *metastore_headers(const struct metastore *m)
{
	_cleanup_json_ json_t *keys = data_keys((json_t *)m->properties);
	json_t *lines = json_array();
	DATA_EACH(key, keys) {
		const char *name = without(ICEBERG, data_str(key).p),
			   *value = metastore_property(m, name);
		if (str_starts(str_of(name), "header.") && *value &&
		    metastore_obeys(m, data_str(key).p))
			json_array_append_new(
				lines, json_sprintf("%s: %s", without("header.", name), value));
	}
	if (uses_basic(m)) {
		autofree char *pair =
			xasprintf("%s:%s", metastore_property(m, "rest.auth.basic.username"),
		                  metastore_property(m, "rest.auth.basic.password"));
		autofree char *encoded = data_base64_encode(str_of(pair));
		json_array_append_new(lines, json_sprintf("Authorization: Basic %s", encoded));
	}
	return lines;
}
