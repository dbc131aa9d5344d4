/* Reads from an FE what it knows of its nodes, tablets and load. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/mysql/cells.h"
#include "operator/observe/ask.h"
#include "operator/observe/metrics.h"

enum { LOAD_MS = 1000, UNKNOWN_PATH = 1064 };

/* ---- lists ---- */
/* Left out when the FE has no such value. */
static void set_known(json_t *object, const char *key, int64_t value)
{
	if (value >= 0)
		json_object_set_new(object, key, json_integer(value));
}

static bool truth(const struct mysqlc_result *r, size_t row, const char *column)
{
	const char *text = mysqlc_cell(r, row, column);
	return text && str_caseeqs(str_of(text), "true");
}

int64_t observe_cached_bytes(const char *text)
{
	static const char units[] = "KMGTP";
	const char *at = text ? strstr(text, "DiskUsage: ") : NULL;
	char *end = NULL;
	double n = at ? strtod(at + 11, &end) : 0;
	if (!at || end == at + 11 || !(n >= 0))
		return 0;
	const char *unit = *end ? strchr(units, *end) : NULL;
	for (const char *u = units; unit && u <= unit; u++)
		n *= 1024;
	return n < 1e15 ? (int64_t)n : INT64_C(1000000000000000);
}

static json_t *row_json(const struct mysqlc_result *r, size_t i, bool backend)
{
	const char *host = mysqlc_cell(r, i, "IP");
	if (!host || !*host)
		return NULL;
	json_t *row = json_pack("{s:s, s:I, s:b}", "host", host, "port",
	                        (json_int_t)mysqlc_int(r, i, "HeartbeatPort", 9050), "alive",
	                        truth(r, i, "Alive"));
	if (!row)
		return NULL;
	if (backend) {
		const char *location = mysqlc_cell(r, i, "Location");
		if (location)
			json_object_set_new(row, "location", json_string(location));
		set_known(row, "id", mysqlc_int(r, i, "BackendId", -1));
		set_known(row, "started_ms", mysqlc_time_ms(r, i, "LastStartTime", -1));
		json_object_set_new(row, "decommissioned",
		                    json_boolean(truth(r, i, "SystemDecommissioned") ||
		                                 truth(r, i, "ClusterDecommissioned")));
		json_object_set_new(row, "tablets",
		                    json_integer(mysqlc_int(r, i, "TabletNum", -1)));
		return row;
	}
	const char *house = mysqlc_cell(r, i, "WarehouseName");
	if (house)
		json_object_set_new(row, "warehouse", json_string(house));
	const char *cache = mysqlc_cell(r, i, "DataCacheMetrics");
	json_object_set_new(row, "running", json_integer(mysqlc_int(r, i, "NumRunningQueries", 0)));
	if (cache)
		json_object_set_new(row, "cached_bytes", json_integer(observe_cached_bytes(cache)));
	return row;
}

json_t *observe_frontend(const struct mysqlc_result *r, size_t i)
{
	const char *host = mysqlc_cell(r, i, "IP");
	const char *role = mysqlc_cell(r, i, "Role");
	if (!host || !*host || !role)
		return NULL;
	json_t *row = json_pack("{s:s, s:I, s:s, s:b, s:b}", "host", host, "port",
	                        (json_int_t)mysqlc_int(r, i, "EditLogPort", 9010), "role", role,
	                        "join", truth(r, i, "Join"), "alive", truth(r, i, "Alive"));
	set_known(row, "started_ms", mysqlc_time_ms(r, i, "StartTime", -1));
	set_known(row, "heartbeat_ms", mysqlc_time_ms(r, i, "LastHeartbeat", -1));
	return row;
}

json_t *observe_backend(const struct mysqlc_result *r, size_t i)
{
	return row_json(r, i, true);
}

json_t *observe_node(const struct mysqlc_result *r, size_t i)
{
	return row_json(r, i, false);
}

int observe_list(struct ask *a, struct mysqlc *sql, const char *statement, observe_row_fn row,
                 json_t **ret, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	int rc = mysqlc_query(sql, statement, a->by, &r, err);
	observe_count_statement(statement, rc == 0 ? "ok" : (rc > 0 ? "refused" : "failed"));
	if (rc != 0)
		return rc;
	json_t *rows = json_array();
	for (size_t i = 0; i < r.n_rows; i++) {
		json_t *one = row(&r, i);
		if (one)
			json_array_append_new(rows, one);
	}
	*ret = rows;
	return 0;
}

static int ask_list(struct ask *a, struct mysqlc *sql, const char *statement, const char *key,
                    observe_row_fn row, struct err *err)
{
	json_t *rows = NULL;
	int rc = observe_list(a, sql, statement, row, &rows, err);
	if (rc == 0)
		json_object_set_new(a->answer, key, rows);
	return rc;
}

/* Heartbeat times leave the rows, or every answer would differ from the one before. */
static void take_clock(json_t *answer)
{
	DATA_EACH(row, json_object_get(answer, "frontends")) {
		if (data_is(row, "role", "LEADER"))
			set_known(answer, "clock_ms", data_get_int(row, "heartbeat_ms", -1));
		json_object_del(row, "heartbeat_ms");
	}
}

/* ---- what is asked only while a step wants to know it ---- */
/* Tablets that are short of a replica, and those that wait for their repair or are in it. */
static int ask_health(struct ask *a, struct mysqlc *sql, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result all = { 0 }, repair = { 0 };
	int64_t under = -1, cloning = 0, unrepairable = 0;
	int rc = mysqlc_query(sql, "SHOW PROC '/statistic'", a->by, &all, err);
	for (size_t i = 0; rc == 0 && i < all.n_rows; i++) {
		const char *id = mysqlc_cell(&all, i, "DbId");
		if (!id || !str_caseeqs(str_of(id), "total"))
			continue;
		under = mysqlc_int(&all, i, "UnhealthyTabletNum", -1);
		cloning = mysqlc_int(&all, i, "CloningTabletNum", 0);
	}
	if (rc == 0 && under < 0) {
		(void)err_set(err, -EPROTO,
		              "SHOW PROC '/statistic' has no total of UnhealthyTabletNum");
		rc = MYSQLC_REFUSED;
	}
	int64_t bad = under + cloning;
	if (bad > 0 && data_get_bool(a->target, "want.below", false))
		rc = observe_unrepairable(a, sql, &unrepairable, err);
	if (rc == MYSQLC_REFUSED)
		json_object_set_new(a->answer, "health_error", json_string(err->msg));
	if (rc != 0)
		return rc == MYSQLC_REFUSED ? 0 : rc;
	/* The scheduler retries those tablets for ever, so its queue never empties. */
	if (unrepairable > 0 && unrepairable <= bad)
		bad -= unrepairable;
	else
		rc = mysqlc_query(sql, "SHOW PROC '/cluster_balance'", a->by, &repair, err);
	for (size_t i = 0; rc == 0 && i < repair.n_rows; i++) {
		const char *item = mysqlc_cell(&repair, i, "Item");
		if (item &&
		    (strcmp(item, "pending_tablets") == 0 || strcmp(item, "running_tablets") == 0))
			bad += mysqlc_int(&repair, i, "Number", 0);
	}
	if (rc != 0 && rc != MYSQLC_REFUSED)
		return rc;
	json_object_set_new(a->answer, "unhealthy", json_integer(bad));
	json_object_set_new(a->answer, "under_replicated", json_integer(under));
	json_object_set_new(a->answer, "cloning", json_integer(cloning));
	return 0;
}

bool observe_replicas_to_spare(const struct ask *a, struct mysqlc *sql)
{
	_cleanup_json_ json_t *now = json_object(), *least = observe_least_replicated(a, sql);
	struct err err = ERR_INIT;
	struct ask again = *a;
	again.answer = now;
	return data_get_int(least, "replicas", 0) >= 2 &&
	       ask_list(&again, sql, "SHOW BACKENDS", "backends", observe_backend, &err) == 0 &&
	       ask_health(&again, sql, &err) == 0 && data_get_int(now, "unhealthy", -1) == 0;
}

static int ask_restore(struct ask *a, struct mysqlc *sql, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	int rc = mysqlc_query(sql, "SHOW PROC '/restore'", a->by, &r, err);
	if (rc != 0 && !(rc == MYSQLC_REFUSED && r.server_errno == UNKNOWN_PATH))
		return rc;
	json_object_set_new(a->answer, "restore",
	                    json_string(rc != 0 || !r.n_rows      ? "unsupported"
	                                : truth(&r, 0, "Awaited") ? "awaited"
	                                                          : "done"));
	return 0;
}

static json_t *volume_json(const struct mysqlc_result *r, size_t i)
{
	return json_pack("{s:s*, s:s*, s:s*, s:s*, s:s*}", "name", mysqlc_cell(r, i, "Name"),
	                 "location", mysqlc_cell(r, i, "Location"), "endpoint",
	                 mysqlc_cell(r, i, "Endpoint"), "state", mysqlc_cell(r, i, "State"),
	                 "error", mysqlc_cell(r, i, "ErrMsg"));
}

/* The FE returns its last results at once. Engines before 0.5.0 reject the path, and then nothing is reported. */
static int ask_storage(struct ask *a, struct mysqlc *sql, struct err *err)
{
	int rc = ask_list(a, sql, "SHOW PROC '/storage_health'", "storage", volume_json, err);
	return rc == MYSQLC_REFUSED ? 0 : rc;
}

int observe_cluster(struct ask *a, struct mysqlc *sql, struct err *err)
{
	int rc = ask_list(a, sql, "SHOW BACKENDS", "backends", observe_backend, err);
	if (rc == 0)
		rc = ask_list(a, sql, "SHOW COMPUTE NODES", "nodes", observe_node, err);
	if (rc == 0)
		rc = ask_list(a, sql, "SHOW FRONTENDS", "frontends", observe_frontend, err);
	take_clock(a->answer);
	if (rc == 0 && data_get_bool(a->target, "want.replication", false))
		rc = observe_replication(a, sql, err);
	if (rc == 0 && data_get_bool(a->target, "want.health", false))
		rc = ask_health(a, sql, err);
	if (rc == 0 && data_get_bool(a->target, "want.queue", false))
		rc = observe_query_queue(a, sql, err);
	if (rc == 0 && data_get(a->target, "restore"))
		rc = ask_restore(a, sql, err);
	if (rc == 0 && data_get_bool(a->target, "engine", false) &&
	    !json_object_get(a->target, "warehouse"))
		rc = ask_storage(a, sql, err);
	int64_t draining = data_get_int(a->target, "want.tables_on", 0);
	if (rc == 0 && draining > 0)
		json_object_set_new(a->answer, "remaining", observe_tables_on(a, draining));
	return rc;
}

/* Roost's own FE tells what runs where; without it the lists serve. */
void observe_load(struct ask *a, struct http_client *http)
{
	_cleanup_buf_ struct buf url = BUF_INIT(512);
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	json_t *load = NULL;
	struct err err = ERR_INIT;
	buf_adds(&url, "http://");
	http_host_port(data_get_str(a->target, "host"),
	               (int)data_get_int(a->target, "host_http_port", 8030), &url);
	buf_adds(&url, "/api/roost/load");
	struct http_call call = { .url = url.p, .by = deadline_in(LOAD_MS) };
	if (observe_http(a, http, call, &reply, &err) != 0 || reply.status != 200 ||
	    data_json_parse((struct str){ buf_cstr(&reply.body), reply.body.len }, &load, &err) < 0)
		return;
	json_object_set_new(a->answer, "load", load);
	/* A change of the load alone causes no step. */
	json_object_set(a->answer, "feature_level", json_object_get(load, "feature_level"));
}
