#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/state.h"

#include "lib/data/json.h"

static int check_frontend(const json_t *j, struct err *err)
{
	static const char *const ports[] = { "edit_log_port", "http_port", "query_port",
		                             "rpc_port" };
	int64_t n = 0;
	if (!meta_name(j, "host", err))
		return SQL_ERR(1064);
	int rc = meta_int(j, "id", 0, INT64_MAX, &n, err);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(ports); i++)
		rc = meta_int(j, ports[i], i == 0, 65535, &n, err);
	if (rc == 0 && data_get_bool(j, "voter", false) && data_get_int(j, "id", 0) == 0)
		rc = err_set(err, SQL_ERR(1064), "voter: has not joined");
	return rc;
}

int meta_apply_quorum(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	int64_t term = 0;
	const json_t *list = json_object_get(p, "frontends");
	int rc = meta_int(p, "term", 0, INT64_MAX, &term, err);
	if (rc < 0)
		return rc;
	if (!json_is_array(list) || json_array_size(list) == 0 ||
	    json_array_size(list) > META_FRONTENDS_MAX)
		return err_set(err, SQL_ERR(1064), "frontends: 1 to %d are wanted",
		               META_FRONTENDS_MAX);
	for (size_t i = 0; rc == 0 && i < json_array_size(list); i++)
		rc = check_frontend(json_array_get(list, i), err);
	if (rc < 0)
		return rc;
	json_decref(s->quorum);
	s->quorum = json_deep_copy(p);
	*ret_result = json_object();
	return 0;
}

size_t meta_frontends_decode(const json_t *quorum, struct meta_frontend out[META_FRONTENDS_MAX])
{
	const json_t *list = json_object_get(quorum, "frontends");
	size_t n = json_array_size(list);
	for (size_t i = 0; i < n && i < META_FRONTENDS_MAX; i++) {
		const json_t *j = json_array_get(list, i);
		const char *host = data_get_str(j, "host"), *version = data_get_str(j, "version");
		out[i] = (struct meta_frontend){
			.id = data_get_int(j, "id", 0),
			.edit_log_port = (int)data_get_int(j, "edit_log_port", 0),
			.http_port = (int)data_get_int(j, "http_port", 0),
			.query_port = (int)data_get_int(j, "query_port", 0),
			.rpc_port = (int)data_get_int(j, "rpc_port", 0),
			.observer = data_get_bool(j, "observer", false),
			.voter = data_get_bool(j, "voter", false),
			.added_ts = data_get_int(j, "added_ts", 0),
			.start_ts = data_get_int(j, "start_ts", 0),
		};
		(void)snprintf(out[i].host, sizeof(out[i].host), "%s", host ? host : "");
		(void)snprintf(out[i].version, sizeof(out[i].version), "%s",
		               version ? version : "");
	}
	return n;
}

json_t *meta_frontends_encode(uint64_t term, const struct meta_frontend *f, size_t n)
{
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(
			list,
			json_pack("{s:I, s:s, s:i, s:i, s:i, s:i, s:b, s:b, s:I, s:I, s:s}", "id",
		                  (json_int_t)f[i].id, "host", f[i].host, "edit_log_port",
		                  f[i].edit_log_port, "http_port", f[i].http_port, "query_port",
		                  f[i].query_port, "rpc_port", f[i].rpc_port, "observer",
		                  f[i].observer, "voter", f[i].voter, "added_ts",
		                  (json_int_t)f[i].added_ts, "start_ts", (json_int_t)f[i].start_ts,
		                  "version", f[i].version));
	return json_pack("{s:I, s:o}", "term", (json_int_t)term, "frontends", list);
}
