/* One poll of one FE: the plan's statements, then the observation, then the settings that follow from it. */
#include <errno.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/fe_priv.h"
#include "operator/observe/metrics.h"

static int enable_query_queue(struct ask *a, struct mysqlc *sql, struct err *err)
{
	static const char set[] = "SET GLOBAL enable_query_queue_select = true";
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	if (!json_is_false(data_get(a->answer, "queue")) ||
	    !data_get_bool(a->target, "want.queue_on", false) ||
	    !a->config->may_write(a->config->arg))
		return 0;
	int rc = mysqlc_query(sql, set, a->by, &r, err);
	if (rc == MYSQLC_REFUSED) {
		observe_count_statement(set, "refused");
		json_object_set_new(a->answer, "queue_refused", json_string(err->msg));
		return 0;
	}
	observe_count_statement(set, rc == 0 ? "ok" : "failed");
	if (rc != 0)
		return rc;
	log_info("cluster=%s/%s the query queue is on: its nodes follow it",
	         data_get_str(a->target, "ns"), data_get_str(a->target, "name"));
	return observe_query_queue(a, sql, err);
}

static int poll_by_sql(struct ask *a, const json_t *intents, struct err *err)
{
	_cleanup_(mysqlc_closep) struct mysqlc *sql = NULL;
	int rc = act_open(a, &sql, err);
	if (rc != 0)
		return rc;
	DATA_EACH(intent, intents)
		act_carry_out(a, sql, intent);
	rc = observe_cluster(a, sql, err);
	if (rc == 0)
		rc = enable_query_queue(a, sql, err);
	if (rc == 0)
		act_label_zones(a, sql);
	return rc;
}

json_t *act_fe_poll(struct kube_client *kube, struct http_client *http, const json_t *target,
                    const json_t *intents, const struct act_fe_config *config, int64_t ms)
{
	struct ask a = { kube, target, config, deadline_in(ms), json_object() };
	struct err err = ERR_INIT;
	observe_metric_add(OBSERVE_SQL_ASKS, 1);
	observe_certificate(&a);
	int rc = data_get_str(target, "host")
	                 ? poll_by_sql(&a, intents, &err)
	                 : err_set(&err, -EHOSTUNREACH, "the FE Service has no address yet");
	if (rc > 0)
		act_user_doubt(&a);
	json_object_set_new(a.answer, "ok", json_boolean(rc == 0));
	if (rc != 0) {
		observe_metric_add(OBSERVE_SQL_FAILURES, 1);
		json_object_set_new(a.answer, "error", json_string(err.msg));
	} else if (json_object_get(target, "warehouse")) {
		observe_warehouse_feature(&a, http);
	} else if (data_get_bool(target, "engine", false)) {
		act_drain(&a, http, intents);
		observe_load(&a, http);
	}
	return a.answer;
}
