/* `kubectl roost forecast`. It prints the document that the scaler stores (scaler/policy/outlook.h), so it needs neither the scaler's
 * token nor an FE. */
#include <errno.h>

#include "engine/local/plugin.h"

#define PLAN_ROW "  %-14s  %-11s  %-11s  %4s  %s\n"

static void print_day(const json_t *day, FILE *out)
{
	const int64_t at = data_get_int(day, "workingDay", 0);
	const json_t *periods = data_get(day, "periods");
	autofree char *date = xasprintf("%s %s", data_text(day, "weekday"), data_text(day, "date")),
		      *position =
			      at ? xasprintf("%lld (%lld)", (long long)at,
	                                     (long long)data_get_int(day, "workingDayFromEnd", 0))
				 : xstrdup("-");
	if (!json_array_size(periods))
		fprintf(out, PLAN_ROW, date, position, "-", "-", "no forecast");
	DATA_EACH(period, periods) {
		autofree char *time = xasprintf("%s-%s", data_text(period, "from"),
		                                data_text(period, "until")),
			      *nodes = xasprintf("%lld",
		                                 (long long)data_get_int(period, "replicas", 0));
		fprintf(out, PLAN_ROW, period_at ? "" : date, period_at ? "" : position, time,
		        nodes, data_text(period, "reason"));
	}
}

static void print_plan(const json_t *outlook, FILE *out)
{
	fprintf(out, "\nPlan\n");
	if (data_get(outlook, "error"))
		fprintf(out, "  The calendar is invalid, so only the queue scales the CNs: %s\n",
		        data_text(outlook, "error"));
	else if (!data_get_bool(outlook, "enabled", true))
		fprintf(out, "  The forecast is off (forecast.enabled).\n");
	else
		fprintf(out, PLAN_ROW, "Day", "Working day", "Time", "CNs", "Reason");
	DATA_EACH(day, data_get(outlook, "plan"))
		print_day(day, out);
}

static void print_usage(const json_t *days, FILE *out)
{
	fprintf(out, "\nNode hours\n%s", json_array_size(days) ? "" : "  none\n");
	DATA_EACH(day, days) {
		_cleanup_buf_ struct buf parts = BUF_INIT(LOCAL_OUTPUT_MAX);
		const char *reason;
		json_t *seconds;
		double total = 0;
		json_object_foreach(data_get(day, "nodeSeconds"), reason, seconds)
		{
			const double hours = json_number_value(seconds) / 3600;
			total += hours;
			(void)buf_addf(&parts, "%s%s %.1f", parts.len ? ", " : "", reason, hours);
		}
		fprintf(out, "  %s %s  %7.1f  %s\n", data_text(day, "weekday"),
		        data_text(day, "date"), total, buf_cstr(&parts));
	}
}

int local_plugin_forecast(const struct local_plugin *p, bool warehouse, FILE *out, struct err *err)
{
	autofree char *name =
		xasprintf("%s%s-roost-history", p->name, warehouse ? "-warehouse" : "");
	_cleanup_buf_ struct buf text = BUF_INIT(LOCAL_OUTPUT_MAX);
	_cleanup_json_ json_t *outlook = NULL;
	int rc = local_kubectl(p,
	                       LOCAL_ARGS("get", "--ignore-not-found",
	                                  "-o=jsonpath={.data.cn\\.forecast}", "--", "configmap",
	                                  name),
	                       NULL, &text, err);
	if (rc < 0)
		return rc;
	if (!text.len)
		return err_set(
			err, -ENOENT,
			"%s has no forecast yet. With roostAutoscaling, the scaler stores one "
			"within 10 minutes after the first CN has run",
			p->name);
	if (data_json_parse(buf_str(&text), &outlook, err) < 0)
		return err_wrap(err, "could not read the forecast in ConfigMap %s", name);
	fprintf(out, "Forecast for %s, as of %.19sZ. Days and times are in %s.\n", p->name,
	        data_text(outlook, "updated"), data_text(outlook, "timeZone"));
	print_plan(outlook, out);
	print_usage(data_get(outlook, "usage"), out);
	return 0;
}
