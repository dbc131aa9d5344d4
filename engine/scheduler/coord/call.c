#include "engine/scheduler/coord/coord_priv.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum { TOKEN_MAX = 4096 };

int coord_ask(struct coord *c, const struct coord_question *q, json_t **ret, struct err *err)
{
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	__attribute__((cleanup(http_reply_free))) struct http_reply reply = HTTP_REPLY_INIT;
	_cleanup_buf_ struct buf token = BUF_INIT(TOKEN_MAX);
	_cleanup_json_ json_t *answer = NULL;
	autofree char *url = xasprintf("http://%s%s", q->rpc, q->path),
		      *text = data_json_text(q->message);
	int rc = http_client_new(http_node_tls(), &http, err);
	if (rc == 0)
		rc = coord_token(c, &token, err);
	const struct http_call call = { .method = "POST",
		                        .url = url,
		                        .bearer = token.len ? buf_cstr(&token) : NULL,
		                        .body = str_of(text),
		                        .content_type = "application/json",
		                        .by = q->by,
		                        .should_stop = q->should_stop,
		                        .arg = q->arg,
		                        .body_max = RPC_BODY_MAX };
	if (rc == 0)
		rc = http_call(http, &call, &reply, err);
	if (rc == 0)
		rc = data_json_parse((struct str){ buf_cstr(&reply.body), reply.body.len }, &answer,
		                     err);
	if (rc < 0)
		return err->code = SQL_ERR(1105);
	const char *why = data_get_str(answer, "error.message");
	/* A worker that is busy or draining names no cause. */
	bool passes = reply.status == 503 || data_get_bool(answer, "error.retryable", false) ||
	              data_is(answer, "error.code", RPC_E_TIMEOUT) ||
	              data_is(answer, "error.code", RPC_E_CANCELLED);
	if (reply.status != 200)
		return err_cause(
			err,
			(int)data_get_int(answer, "error.cause",
		                          passes ? RPC_CAUSE_UNAVAILABLE : RPC_CAUSE_UNKNOWN),
			err_set(err, SQL_ERR(1064), "%.800s", why ? why : "the worker refused"));
	*ret = json_incref(answer);
	return 0;
}
