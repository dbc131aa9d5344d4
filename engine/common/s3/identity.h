/* As whom a process speaks to AWS, and calls of other services than S3.
 *
 * IDENTITY: {access_key, secret_key, session_token?} or {source:"default"|"web_identity"|"instance"}; with role_arn, external_id?
 * that role is assumed; region, sts_endpoint? say where. "default" is the SDKs' chain: keys in the environment, web identity, the
 * container's endpoint (EKS Pod Identity, ECS), IMDSv2; their variables are the SDKs'. Each process asks for itself, so temporary
 * keys never travel, and a long query gets new ones.
 * Thread: safe; keys are kept for the whole process until five minutes before they end. Errors: -EACCES, or the network's. */
#ifndef ROOST_ENGINE_S3_IDENTITY_H
#define ROOST_ENGINE_S3_IDENTITY_H

#include "engine/common/s3/s3.h"
#include "lib/net/http_client.h"

struct s3_keys {
	char access[257], secret[1025], token[8192];
	int64_t ends_ts;
};
int s3_keys_get(const json_t *identity, struct s3_keys *ret, struct err *err);

/* Of StarRocks' properties that begin with prefix ("aws.s3."). "": it is not there. */
const char *s3_property(const json_t *properties, const char *prefix, const char *name);
const char *s3_region_of(const json_t *properties, const char *prefix);
char *s3_endpoint_of(const json_t *properties, const char *prefix, const char *service);
json_t *s3_identity_of(const json_t *properties, const char *prefix); /* NULL: they name none */
/* rpc.h's S3 without its bucket, of "aws.s3.…"; NULL: they name no identity. */
json_t *s3_of_properties(const json_t *properties);
/* "s3://bucket/key", also s3a and s3n. */
bool s3_split_path(struct str path, struct str *ret_bucket, struct str *ret_key);

struct s3_service {
	const struct s3_keys *keys; /* NULL: the call is not signed */
	const char *name, *region;
	const char *target; /* X-Amz-Target, or NULL */
	bool once;          /* it changes something: tried again only when it was throttled */
};
/* With retries; any status is an answer. A signed URL's query is sorted. call: one header at most. */
int s3_service_call(struct http_client *c, const struct s3_service *service, struct http_call call,
                    struct http_reply *ret, struct err *err);

#endif
