/* Drops the warehouse of a StarRocksWarehouse that is being deleted. */
#include <string.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/fe_priv.h"
#include "operator/observe/metrics.h"

enum { STATEMENT_MAX = 256 };

/* Reads the CR live, and returns whether it has the expected UID and is being deleted. */
static bool leaving(struct kube_client *kube, const json_t *target)
{
	struct kube_ref ref = { &KUBE_WAREHOUSE, data_get_str(target, "warehouse.ns"),
		                data_get_str(target, "warehouse.name"), NULL };
	const char *uid = data_get_str(target, "warehouse.uid");
	_cleanup_json_ json_t *cr = NULL;
	struct err err = ERR_INIT;
	if (!ref.ns || !ref.name || !uid || kube_get(kube, &ref, &cr, &err) != 0)
		return false;
	const char *live = data_get_str(cr, "metadata.uid");
	return live && strcmp(live, uid) == 0 && data_get_str(cr, "metadata.deletionTimestamp");
}

static bool sql_name(const char *name)
{
	return name && *name && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] &&
	       strlen(name) <= 64;
}

void act_drop_warehouse(struct ask *a, struct mysqlc *sql, const json_t *intent)
{
	const char *name = data_get_str(intent, "warehouse");
	_cleanup_buf_ struct buf text = BUF_INIT(STATEMENT_MAX);
	_cleanup_mysqlc_result_ struct mysqlc_result result = { 0 };
	struct err err = ERR_INIT;
	if (!sql_name(name) || !leaving(a->kube, a->target) ||
	    !a->config->may_write(a->config->arg))
		return;
	/* The warehouse may never have been created. */
	(void)buf_addf(&text, "DROP WAREHOUSE IF EXISTS `%s`", name);
	int rc = mysqlc_query(sql, text.p, a->by, &result, &err);
	observe_metric_add(OBSERVE_SQL_STATEMENTS, 1);
	log_info("warehouse=%s/%s statement=\"%s\" %s", data_get_str(a->target, "warehouse.ns"),
	         data_get_str(a->target, "warehouse.name"), text.p, rc == 0 ? "done" : err.msg);
	if (rc == 0)
		json_object_set_new(a->answer, "dropped", json_string(name));
	else
		json_object_set_new(a->answer, "refused", json_sprintf("%s: %s", text.p, err.msg));
}
