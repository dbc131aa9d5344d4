/* Credentials that an Iceberg REST catalog vends (LoadTableResult and StorageCredential in its specification). */
#include <errno.h>

#include "engine/common/s3/identity.h"
#include "lib/data/json.h"

enum { RENEW_MS = 60 * 1000 };

const json_t *s3_longest_prefix(const json_t *list, const char *path)
{
	const json_t *best = NULL;
	size_t longest = 0;
	path += strcspn(path, ":"); /* s3, s3a and s3n are one scheme */
	DATA_EACH(item, list) {
		const char *prefix = data_text(item, "prefix"),
			   *rest = prefix + strcspn(prefix, ":");
		if (str_starts(str_of(prefix), "s3") && str_starts(str_of(path), rest) &&
		    strlen(rest) >= longest) {
			best = item;
			longest = strlen(rest);
		}
	}
	return best;
}

json_t *s3_vended_config(const json_t *answer, const char *path)
{
	json_t *config = json_object();
	json_object_update(config, json_object_get(answer, "config"));
	json_object_update(
		config,
		json_object_get(
			s3_longest_prefix(json_object_get(answer, "storage-credentials"), path),
			"config"));
	return config;
}

json_t *s3_vended_identity(const json_t *answer, const char *path)
{
	_cleanup_json_ json_t *config = s3_vended_config(answer, path);
	int64_t ends = INT64_MAX;
	(void)str_to_i64(str_of(s3_property(config, "s3.", "session-token-expires-at-ms")), &ends);
	if (!*s3_property(config, "s3.", "access-key-id"))
		return NULL;
	return json_pack("{s:s, s:s, s:s, s:I, s:s}", "access_key",
	                 s3_property(config, "s3.", "access-key-id"), "secret_key",
	                 s3_property(config, "s3.", "secret-access-key"), "session_token",
	                 s3_property(config, "s3.", "session-token"), "ends", (json_int_t)ends,
	                 "prefix", path);
}

static int ask(const struct s3_service *service, struct http_call call, json_t **ret,
               struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	call.by = deadline_in(RENEW_MS);
	call.body_max = JSON_TEXT_MAX;
	int rc = s3_service_call(service, call, &reply, err);
	if (rc < 0)
		return rc;
	rc = data_json_parse(buf_str(&reply.body), ret, err);
	if (reply.status == 200)
		return rc;
	autofree char *why = s3_service_reason(*ret);
	return err_set(err, -EACCES, "HTTP %d%s%s", reply.status, *why ? ": " : "", why);
}

int s3_vended_renew(const json_t *identity, json_t **ret, struct err *err)
{
	const json_t *how = json_object_get(identity, "renew");
	const struct s3_service service = { .identity = json_object_get(how, "signer"),
		                            .name = data_text(how, "service"),
		                            .region = data_text(how, "region"),
		                            .headers = json_object_get(how, "headers") };
	_cleanup_json_ json_t *login = NULL, *answer = NULL;
	int rc = 0;
	if (json_object_get(how, "oauth"))
		rc = ask(&service,
		         (struct http_call){ .method = "POST",
		                             .url = data_text(how, "oauth.url"),
		                             .body = str_of(data_text(how, "oauth.form")),
		                             .content_type = HTTP_FORM },
		         &login, err);
	if (rc == 0)
		rc = ask(&service,
		         (struct http_call){ .method = "GET",
		                             .url = data_text(how, "url"),
		                             .headers = (const char *[]){ S3_VENDED_HEADER, NULL },
		                             .bearer = login ? data_get_str(login, "access_token")
		                                             : data_get_str(how, "token") },
		         &answer, err);
	if (rc == 0 && !(*ret = s3_vended_identity(answer, data_text(identity, "prefix"))))
		rc = err_set(err, -EACCES, "the response has none");
	return rc < 0 ? err_set(err, -EACCES,
	                        "could not renew the REST catalog's vended credentials: %s",
	                        err->msg)
	              : 0;
}
