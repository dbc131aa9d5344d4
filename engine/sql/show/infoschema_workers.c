#include "engine/sql/show/infoschema_workers.h"

#include "engine/cluster/nodes/inspect.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/show/infoschema_admin.h"
#include "engine/sql/show/infoschema_nodes.h"
#include "lib/net/prom.h"
#include "lib/data/json.h"

json_t *sql_inspect_workers(struct sql_session *s, const char *what)
{
	json_t *answers = cluster_inspect(s->server->cluster, what);
	DATA_EACH(answer, answers)
		if (!json_object_get(answer, what))
			sql_warn(s, 1105, "The rows of node %lld are missing: %s",
			         (long long)data_get_int(answer, "node", 0),
			         data_get(answer, "error") ? data_text(answer, "error")
			                                   : "it runs an older version");
	return answers;
}

void sql_infoschema_be_configs(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers =
		sql_is_operator(s) ? sql_inspect_workers(s, "config") : NULL;
	DATA_EACH(answer, answers) {
		const char *name;
		json_t *value;
		json_object_foreach(json_object_get(answer, "config"), name, value)
		{
			autofree char *text = json_dumps(value, JSON_ENCODE_ANY);
			sql_rows_addf(rows, "%lld", (long long)data_get_int(answer, "node", 0));
			sql_rows_add(rows, name);
			sql_rows_add(rows, json_is_string(value) ? json_string_value(value) : text);
			sql_rows_add(rows, json_is_string(value)    ? "string"
			                   : json_is_boolean(value) ? "bool"
			                                            : "int64");
			sql_rows_add(rows, NULL);
			sql_rows_add(rows, "0");
		}
	}
}

/* A log quotes rejected rows, so only the load's user and operators see it. */
void sql_infoschema_tracking_logs(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers = sql_inspect_workers(s, "error_logs");
	struct meta *m = s->server->meta;
	bool all = sql_is_operator(s);
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_load *l; (l = meta_next_load(m, &at));) {
		autofree char *txn = xasprintf("%lld", (long long)l->txn);
		DATA_EACH(answer, all || strcmp(l->user, s->user) == 0 ? answers : NULL) {
			DATA_EACH(text,
			          json_object_get(json_object_get(answer, "error_logs"), txn)) {
				sql_rows_addn(rows, 2, txn);
				sql_rows_add(rows, l->label);
				sql_rows_add(rows, l->db);
				sql_rows_add(rows, json_string_value(text));
				sql_rows_add(rows, NULL);
			}
		}
	}
	meta_rdunlock(m);
}

struct metrics {
	struct sql_rows *rows;
	const char *node;
};

static int add_metric(void *arg, struct str name, const struct prom_label *labels, size_t n,
                      double value)
{
	const struct metrics *m = arg;
	const size_t prefix = str_starts(name, "starrocks_be_") || str_starts(name, "starrocks_fe_")
	                              ? strlen("starrocks_be_")
	                              : 0;
	_cleanup_buf_ struct buf text = BUF_INIT(UINT16_MAX);
	for (size_t i = 0; i < n; i++)
		(void)buf_addf(&text, "%s%.*s=%.*s", i ? "," : "", STR_ARG(labels[i].name),
		               STR_ARG(labels[i].value));
	sql_rows_add(m->rows, m->node);
	sql_rows_addf(m->rows, "%.*s", (int)(name.len - prefix), name.p + prefix);
	sql_rows_add(m->rows, buf_cstr(&text));
	sql_rows_addf(m->rows, "%.0f", value);
	return 0;
}

void sql_add_metrics(struct sql_rows *rows, const char *node, const char *text)
{
	(void)prom_parse(str_of(text), add_metric, &(struct metrics){ rows, node }, NULL);
}

void sql_infoschema_be_metrics(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers =
		sql_is_operator(s) ? sql_inspect_workers(s, "metrics") : NULL;
	DATA_EACH(answer, answers) {
		autofree char *node = xasprintf("%lld", (long long)data_get_int(answer, "node", 0));
		sql_add_metrics(rows, node, data_text(answer, "metrics"));
	}
}
