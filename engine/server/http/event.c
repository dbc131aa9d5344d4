/* POST /api/mv/event: objects have changed, as S3's notifications or EventBridge tell it. */
#include <curl/curl.h>

#include "engine/server/http/front_priv.h"
#include "lib/data/json.h"

enum { RECORDS_MAX = 1000 };

/* S3 writes a key as a form does, EventBridge as it is or so: both are tried. */
static bool notify(struct front *f, const json_t *s3, json_t *views)
{
	autofree char *path =
		xasprintf("%s/%s", data_text(s3, "bucket.name"), data_text(s3, "object.key"));
	if (!*data_text(s3, "bucket.name") || !*data_text(s3, "object.key"))
		return false;
	f->config.event(f->config.arg, path, views);
	for (char *at = path; (at = strchr(at, '+'));)
		*at = ' ';
	char *decoded = curl_easy_unescape(NULL, path, 0, NULL);
	if (decoded)
		f->config.event(f->config.arg, decoded, views);
	curl_free(decoded);
	return true;
}

void front_event(void *front, struct http_req *r)
{
	struct front *f = front;
	_cleanup_json_ json_t *event = NULL, *views = json_object();
	if (!front_admits_operator(f, r))
		return;
	(void)data_json_parse(http_req_body(r), &event, NULL);
	const json_t *records = data_get(event, "Records");
	bool any = notify(f, data_get(event, "detail"), views);
	DATA_EACH(record, json_array_size(records) > RECORDS_MAX ? NULL : records)
		any |= notify(f, data_get(record, "s3"), views);
	if (!any)
		http_answer_error(
			r, 400,
			"an event of EventBridge, or one of S3 with 1 to 1000 Records, is wanted");
	else if (!json_object_size(views))
		http_answer_error(r, 404,
		                  "no materialized view with REFRESH ASYNC reads that prefix");
	else
		front_answer(r, 200,
		             json_pack("{s:s, s:o}", "status", "OK", "views", data_keys(views)));
}
