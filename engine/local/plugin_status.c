/* `kubectl roost status`. The Kubernetes status comes first, so that it is shown when no FE responds. */
#include <errno.h>

#include "engine/local/plugin.h"
#include "lib/data/base64.h"
#include "lib/mysql/client.h"
#include "lib/net/http_client.h"

enum { REQUEST_MS = 30000, DECISIONS_SHOWN = 5 };

static void print_resources(const struct local_plugin *p, FILE *out)
{
	_cleanup_json_ json_t *backups = NULL;
	const json_t *last = NULL;
	fprintf(out, "Cluster %s/%s\n", data_text(p->cluster, "metadata.namespace"), p->name);
	DATA_EACH(c, data_get(p->cluster, "status.conditions"))
		if (data_is(c, "status", "True"))
			fprintf(out, "  %s (%s): %s\n", data_text(c, "type"),
			        data_text(c, "reason"), data_text(c, "message"));
	if (data_get(p->cluster, "status.tls"))
		fprintf(out, "  TLS: %s\n", data_text(p->cluster, "status.tls.mode"));
	if (local_kubectl_get(p, "roostbackups", NULL, &backups, &(struct err)ERR_INIT) < 0)
		return;
	DATA_EACH(b, data_get(backups, "items"))
		if (data_is(b, "spec.cluster", p->name) &&
		    strcmp(data_text(b, "status.completionTime"),
		           data_text(last, "completionTime")) > 0)
			last = data_get(b, "status");
	fprintf(out, "  Last backup: %s %s\n", last ? data_text(last, "completionTime") : "none",
	        data_text(last, "snapshot"));
}

/* Row 0 is the heading. */
static struct str cell(const struct mysqlc_result *r, size_t row, const char *column)
{
	struct str text = str_of(row ? mysqlc_cell(r, row - 1, column) : column);
	if (strcmp(column, "IP") == 0 && strstr(text.p, ".svc"))
		text.len = strcspn(text.p, ".");
	return text;
}

void local_plugin_table(const struct mysqlc_result *r, const char *const *columns, FILE *out)
{
	VEC(size_t) widths = { 0 };
	for (size_t c = 0; columns[c]; c++) {
		size_t width = 0;
		for (size_t row = 0; row <= r->n_rows; row++)
			width = cell(r, row, columns[c]).len > width ? cell(r, row, columns[c]).len
			                                             : width;
		vec_push(&widths, columns[c + 1] ? width : 0);
	}
	for (size_t row = 0; row <= r->n_rows; row++) {
		for (size_t c = 0; c < widths.n; c++)
			fprintf(out, "  %-*.*s", (int)widths.v[c],
			        STR_ARG(cell(r, row, columns[c])));
		fputc('\n', out);
	}
	vec_free(&widths);
}

int local_plugin_connect(struct local_plugin *p, struct mysqlc **ret, struct err *err)
{
	struct mysqlc_address fe = { .host = "127.0.0.1",
		                     .user = "root",
		                     .password = getenv("MYSQL_PWD") };
	if (local_kubectl_forward(p, "fe", "query", &fe.port, err) < 0 ||
	    mysqlc_open(&fe, deadline_in(REQUEST_MS), ret, err) < 0)
		return -ENOTCONN;
	return 0;
}

static int print_nodes(struct local_plugin *p, FILE *out, struct err *err)
{
	static const struct {
		const char *title, *statement, *columns[7];
	} sections[] = {
		{ "FEs",
		  "SHOW FRONTENDS",
		  { "IP", "Role", "Alive", "ReplayedJournalId", "ErrMsg" } },
		{ "BEs",
		  "SHOW BACKENDS",
		  { "IP", "Alive", "SystemDecommissioned", "TabletNum", "UsedPct", "ErrMsg" } },
		{ "CNs", "SHOW COMPUTE NODES", { "IP", "Alive", "NumRunningQueries", "ErrMsg" } },
		{ "Replicas",
		  "SHOW PROC '/statistic'",
		  { "DbId", "DbName", "TabletNum", "ReplicaNum", "UnhealthyTabletNum" } },
	};
	_cleanup_(mysqlc_closep) struct mysqlc *sql = NULL;
	if (local_plugin_connect(p, &sql, err) < 0)
		return -ENOTCONN;
	for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
		_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
		int rc = mysqlc_query(sql, sections[i].statement, deadline_in(REQUEST_MS), &r, err);
		if (rc < 0)
			return rc;
		fprintf(out, "\n%s\n", sections[i].title);
		if (r.n_rows)
			local_plugin_table(&r, sections[i].columns, out);
		else
			fprintf(out, "  %s\n", rc ? err->msg : "none");
	}
	return 0;
}

static int fetch_overview(struct local_plugin *p, json_t **ret, struct err *err)
{
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	int port = 0;
	if (local_kubectl_forward(p, "fe", "http", &port, err) < 0 ||
	    http_client_new(NULL, &http, err) < 0)
		return err->code;
	autofree char *url = xasprintf("http://127.0.0.1:%d/api/roost/ui", port),
		      *login = xasprintf("root:%s", str_of(getenv("MYSQL_PWD")).p);
	autofree char *encoded = data_base64_encode(str_of(login)),
		      *header = xasprintf("Authorization: Basic %s", encoded);
	const struct http_call call = { .url = url,
		                        .headers = LOCAL_ARGS(header),
		                        .by = deadline_in(REQUEST_MS),
		                        .body_max = LOCAL_OUTPUT_MAX };
	if (http_call(http, &call, &reply, err) < 0)
		return err->code;
	return reply.status == 200
	               ? data_json_parse(buf_str(&reply.body), ret, err)
	               : err_set(err, -EIO, "the FE returned HTTP %d for its queue", reply.status);
}

int local_plugin_status(struct local_plugin *p, FILE *out, struct err *err)
{
	_cleanup_json_ json_t *overview = NULL;
	print_resources(p, out);
	if (local_plugin_password(p, err) < 0 || print_nodes(p, out, err) < 0)
		return -ENOTCONN;
	if (!data_is(p->cluster, "metadata.annotations.roost\\.io/engine", "true"))
		return 0;
	if (fetch_overview(p, &overview, err) < 0)
		return err->code;
	const json_t *queue = data_get(overview, "queue"),
		     *decisions = data_get(overview, "decisions");
	fprintf(out,
	        "\nQueue\n  %.0f running, %.0f waiting; longest wait for a CN: %.1f s\n\nScaling "
	        "decisions\n%s",
	        data_get_num(queue, "running", 0), data_get_num(queue, "pending", 0),
	        data_get_num(queue, "oldest_wait_s", 0),
	        json_array_size(decisions) ? "" : "  none since the leader FE started\n");
	DATA_EACH(decision, decisions) {
		char at[CLOCK_RFC3339_MAX];
		clock_rfc3339(data_get_int(decision, "at", 0), at);
		if (decision_at < DECISIONS_SHOWN)
			fprintf(out, "  %.19sZ  %s\n", at, data_text(decision, "text"));
	}
	return 0;
}
