/* Gives each backend the location label "zone:NAME" of its Node, so that the FE distributes replicas over zones. */
#include <ctype.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/fe_priv.h"
#include "operator/observe/metrics.h"

enum { LABEL_MAX = 80, STATEMENT_MAX = 1024, CACHE_MS = 60 * 60 * 1000 };

/* For all clusters: {nodes: {name: label or ""}, labels: {label: true}}. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *cache;
static int64_t cached_ms;

static bool recall(const char *kind, const char *key, char out[LABEL_MAX])
{
	pthread_mutex_lock(&lock);
	if (!cache)
		cache = json_pack("{s:{}, s:{}}", "nodes", "labels");
	if (clock_mono_ms() - cached_ms > CACHE_MS) {
		json_object_clear(json_object_get(cache, "nodes"));
		cached_ms = clock_mono_ms();
	}
	const json_t *known = json_object_get(json_object_get(cache, kind), key);
	(void)snprintf(out, LABEL_MAX, "%s", data_str(known).p);
	pthread_mutex_unlock(&lock);
	return known != NULL;
}

/* "" if the Node has no zone or cannot be read. */
static void label_of(struct ask *a, const char *name, char out[LABEL_MAX])
{
	const struct kube_ref ref = { &KUBE_NODE, NULL, name, NULL };
	_cleanup_json_ json_t *node = NULL;
	struct err err = ERR_INIT;
	if (recall("nodes", name, out))
		return;
	int rc = kube_get(a->kube, &ref, &node, &err);
	if (rc == KUBE_FORBIDDEN)
		log_warn("node=%s its backends get no zone label: the operator is not authorized "
		         "to get Nodes",
		         name);
	else if (rc != 0 && rc != KUBE_NOT_FOUND)
		return;
	const char *zone = data_text(node, "metadata.labels.topology\\.kubernetes\\.io/zone");
	(void)snprintf(out, LABEL_MAX, "%s%s", *zone ? "zone:" : "", zone);
	/* StarRocks accepts only lower-case letters, digits and underscores. */
	for (char *c = *zone ? out + strlen("zone:") : out; *c; c++)
		*c = (char)(isalnum((unsigned char)*c) ? tolower((unsigned char)*c) : '_');
	pthread_mutex_lock(&lock);
	json_object_set_new(json_object_get(cache, "nodes"), name, json_string(out));
	json_object_set_new(json_object_get(cache, "labels"), out, json_true());
	pthread_mutex_unlock(&lock);
}

static void set_label(struct ask *a, struct mysqlc *sql, json_t *row, const char *label)
{
	_cleanup_buf_ struct buf text = BUF_INIT(STATEMENT_MAX);
	_cleanup_mysqlc_result_ struct mysqlc_result result = { 0 };
	_cleanup_json_ json_t *intent = json_copy(row);
	struct err err = ERR_INIT;
	json_object_set_new(intent, "do", json_string("modify_backend"));
	if (act_statement(intent, &text) < 0 ||
	    buf_addf(&text, " SET (\"labels.location\" = \"%s\")", label) < 0 ||
	    !a->config->may_write(a->config->arg))
		return;
	int rc = mysqlc_query(sql, text.p, a->by, &result, &err);
	observe_count_statement(text.p, rc == 0 ? "ok" : (rc > 0 ? "refused" : "failed"));
	if (rc == 0)
		log_info("cluster=%s/%s statement=\"%s\" done", data_text(a->target, "ns"),
		         data_text(a->target, "name"), text.p);
	else /* an older engine, until its upgrade */
		log_debug("statement=\"%s\" %s", text.p, err.msg);
}

void act_label_zones(struct ask *a, struct mysqlc *sql)
{
	DATA_EACH(row, json_object_get(a->answer, "backends")) {
		const char *node = json_string_value(
			json_object_get(data_get(a->target, "want.zones"), data_text(row, "host")));
		const char *has = data_text(row, "location");
		char label[LABEL_MAX], unused[LABEL_MAX];
		if (!node || deadline_passed(a->by))
			continue;
		label_of(a, node, label);
		/* A label that is no Node's zone is the administrator's. */
		if (*label && strcmp(has, label) != 0 && (!*has || recall("labels", has, unused)))
			set_label(a, sql, row, label);
	}
}
