#include "engine/server/http/register.h"

#include "engine/catalog/state/access/workload.h"
#include "engine/server/http/front_priv.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

static int add_node(struct meta *m, const json_t *request, struct err *err)
{
	const char *warehouse = data_get_str(request, "warehouse");
	if (warehouse && meta_warehouse_id(m, warehouse, &(int64_t){ 0 }, NULL) < 0 &&
	    meta_submit(m, META_CREATE_WAREHOUSE,
	                json_pack("{s:s, s:b}", "name", warehouse, "if_not_exists", true), NULL,
	                err) < 0)
		return err->code;
	return meta_submit(m, META_ADD_NODE,
	                   json_pack("{s:s*, s:s, s:s, s:I, s:I}", "warehouse", warehouse, "role",
	                             data_text(request, "role"), "host", data_text(request, "host"),
	                             "heartbeat_port",
	                             (json_int_t)data_get_int(request, "heartbeat_port", 0), "ts",
	                             (json_int_t)clock_real_ms()),
	                   NULL, err);
}

void front_register(void *front, struct http_req *r)
{
	struct front *f = front;
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *request = NULL;
	(void)data_json_parse(http_req_body(r), &request, NULL);
	const char *host = data_text(request, "host");
	int64_t port = data_get_int(request, "heartbeat_port", 0);
	bool be = data_is(request, "role", "be");
	if (!*host || port < 1 || port > UINT16_MAX ||
	    (be ? data_get(request, "warehouse") != NULL : !data_is(request, "role", "cn"))) {
		http_answer_error(r, 400,
		                  "the body must have role (be or cn), host and heartbeat_port; "
		                  "only a CN has a warehouse");
		return;
	}
	meta_rdlock(f->config.meta);
	bool known = meta_node_at(f->config.meta, be ? META_BE : META_CN, host, (int)port) != NULL;
	meta_rdunlock(f->config.meta);
	if (!known && add_node(f->config.meta, request, &err) < 0) {
		http_answer_error(r, 409, "%s", err.msg);
		return;
	}
	log_info("address=%s:%d registered with the cluster token", host, (int)port);
	cluster_kick(f->config.cluster);
	front_answer(r, 200, json_pack("{s:i}", "v", 1));
}
