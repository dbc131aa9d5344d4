/* Asks an FE whether it offers warehouses. */
#include <errno.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/observe/ask.h"

enum { FEATURE_MS = 1000 };

/* Returns 1 if the FE's features include multi-warehouse, 0 if not, and -EPROTO if the body is not JSON. */
static int is_offered(struct str body)
{
	_cleanup_json_ json_t *reply = NULL;
	size_t i;
	const json_t *f;
	if (data_json_parse(body, &reply, NULL) < 0)
		return -EPROTO;
	json_array_foreach(json_object_get(reply, "features"), i, f)
	{
		const char *name = data_get_str(f, "name");
		if (name && strcmp(name, "multi-warehouse") == 0)
			return 1;
	}
	return 0;
}

void observe_warehouse_feature(struct ask *a, struct http_client *http)
{
	const json_t *target = a->target;
	_cleanup_buf_ struct buf url = BUF_INIT(512);
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct err err = ERR_INIT;
	buf_adds(&url, "http://");
	http_host_port(data_get_str(target, "host"),
	               (int)data_get_int(target, "host_http_port", 8030), &url);
	buf_adds(&url, "/api/v2/feature");
	struct http_call call = { .url = url.p, .by = deadline_in(FEATURE_MS) };
	if (observe_http(a, http, call, &reply, &err) != 0 ||
	    (reply.status != 200 && reply.status != 404))
		return;
	int rc = reply.status == 404
	                 ? 0
	                 : is_offered((struct str){ buf_cstr(&reply.body), reply.body.len });
	if (rc >= 0)
		json_object_set_new(a->answer, "multi_warehouse", json_boolean(rc));
}
