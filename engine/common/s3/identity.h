/* AWS credentials, and calls to services other than S3.
 *
 * IDENTITY: {access_key, secret_key, session_token?} or {source:"default"|"web_identity"|"instance"}; with role_arn, external_id?
 * that role is assumed; region, sts_endpoint? select the STS. "default" is the SDKs' chain: keys in the environment, web identity, the
 * profile, the container's endpoint (EKS Pod Identity, ECS), IMDSv2; their variables are the SDKs'. Each process fetches its own, so temporary
 * keys never travel, and a long query gets new ones.
 * Vended keys add ends (ms since 1970), prefix, others:[IDENTITY…]? for other prefixes, and renew:{url, token?, oauth:{url, form}?,
 * signer:IDENTITY?, service, region, headers?}.
 * Thread: safe; one thread fetches for all, and keys are cached until five minutes before they expire. Errors: -EACCES, or the network's. */
#ifndef ROOST_ENGINE_S3_IDENTITY_H
#define ROOST_ENGINE_S3_IDENTITY_H

#include "engine/common/s3/s3.h"
#include "lib/net/http_client.h"

struct s3_keys {
	char access[257], secret[1025], token[16 * 1024 + 1];
	int64_t ends_ts;
};
int s3_keys_get(const json_t *identity, struct s3_keys *ret, struct err *err);
/* After a service has rejected them as expired. False: they cannot be renewed. */
bool s3_keys_expire(const json_t *identity);

#define S3_VENDED_HEADER "X-Iceberg-Access-Delegation: vended-credentials"
/* The item whose "prefix" matches most of an s3:// path; borrowed, or NULL. */
const json_t *s3_longest_prefix(const json_t *list, const char *path);
/* From a REST catalog's response, for a path: Iceberg's properties, and the IDENTITY in them or NULL. Both are new. */
json_t *s3_vended_config(const json_t *answer, const char *path);
json_t *s3_vended_identity(const json_t *answer, const char *path);
int s3_vended_renew(const json_t *identity, json_t **ret, struct err *err);

/* Of StarRocks' properties that begin with prefix ("aws.s3."). "": it is not there. */
const char *s3_property(const json_t *properties, const char *prefix, const char *name);
const char *s3_region_of(const json_t *properties, const char *prefix);
char *s3_endpoint_of(const json_t *properties, const char *prefix, const char *service);
json_t *s3_identity_of(const json_t *properties, const char *prefix); /* NULL: they name none */
/* rpc.h's S3 without its bucket, of "aws.s3.…"; NULL: they name no identity. */
json_t *s3_of_properties(const json_t *properties);
json_t *s3_with_identity(const json_t *properties, json_t *identity /* stolen */);
/* "s3://bucket/key", also s3a and s3n. */
bool s3_split_path(struct str path, struct str *ret_bucket, struct str *ret_key);

struct s3_service {
	const json_t *identity; /* NULL: the call is not signed */
	const char *name, *region;
	const char *target; /* X-Amz-Target, or NULL */
	bool once;  /* it changes something: tried again only when it was throttled or never sent */
	bool local; /* on this machine: never through a proxy */
	const json_t *headers; /* ["Name: value"…], which are not signed; or NULL */
};
/* With retries; any status is an answer. A signed URL's query is sorted. call: one header at most; its idle timeout is the first try's. */
int s3_service_call(const struct s3_service *service, struct http_call call, struct http_reply *ret,
                    struct err *err);
/* The explanation in a JSON error of Iceberg, OAuth 2 or AWS, or ""; malloc'd. */
char *s3_service_reason(const json_t *answer);

#endif
