/* Applies spec.continuous of RoostScheduledBackups, and reports in their status.continuous. The FE writes the recovery points itself, so
 * they do not depend on the operator. */
#include "lib/data/json.h"
#include "operator/act/resources_priv.h"
#include "operator/act/snapshots.h"

enum { RETRY_MS = 10000, RESYNC_MS = 60000 };

/* Returns status.continuous. spec NULL: the backup is stopped, except in a cluster that is being deleted, which needs it to the end. */
static json_t *apply(struct act_pass *p, const json_t *spec, bool *ret_hibernated)
{
	struct err err = ERR_INIT;
	struct act_snapshot s = { .verb = ACT_CONTINUE,
		                  .target = p->target,
		                  .repository = data_get(spec, "repository"),
		                  .spec = spec,
		                  .should_stop = act_pass_should_stop,
		                  .arg = p,
		                  .status = json_pack("{s:n, s:n}", "reason", "message"),
		                  .reason = "ClusterUnavailable" };
	if (!spec && (!p->cr || data_get(p->cr, "metadata.deletionTimestamp")))
		return s.status;
	/* Its data does not change, so this is no failure. */
	*ret_hibernated = data_get_bool(p->cr, "spec.hibernate", false);
	if (*ret_hibernated)
		return s.status;
	const char *why = act_pass_obstacle(p);
	if (why || act_snapshot_run(p->kube, &s, &err) < 0)
		json_object_update_new(s.status,
		                       json_pack("{s:s, s:o}", "reason", s.reason, "message",
		                                 data_json_string(why ? why : err.msg, "?")));
	return s.status;
}

/* status: stolen; NULL removes it. */
static void report(struct act_pass *p, const json_t *schedule, json_t *status)
{
	_cleanup_json_ json_t *patch = json_pack("{s:{s:o?}}", "status", "continuous", status);
	(void)act_pass_patch(p, schedule, "status", patch, &(struct err)ERR_INIT);
}

static bool is_continuous(const json_t *schedule)
{
	return data_get_bool(schedule, "spec.continuous", false);
}

/* The memory says that the FE's backup may be running, so that it is stopped after its schedule is deleted. */
void act_reconcile_continuous(struct act_pass *p)
{
	_cleanup_json_ json_t *schedules = json_array();
	const json_t *oldest = NULL;
	bool hibernated = false;
	DATA_EACH(one, act_pass_list(p, &OBSERVE_SCHEDULE_KIND)) {
		if (is_continuous(one) || data_get(one, "status.continuous"))
			json_array_append(schedules, one);
		if (is_continuous(one) && !oldest)
			oldest = one;
	}
	if (!json_array_size(schedules) && !p->memory)
		return;
	_cleanup_json_ json_t *status = apply(p, data_get(oldest, "spec"), &hibernated);
	bool pending = hibernated || data_get_str(status, "reason");
	DATA_EACH(one, schedules) {
		if (one == oldest || (!oldest && pending))
			report(p, one, json_incref(status));
		else if (is_continuous(one))
			report(p, one,
			       json_pack("{s:s, s:s+}", "reason", "Duplicate", "message",
			                 "the cluster's continuous backup belongs to ",
			                 data_text(oldest, "metadata.name")));
		else
			report(p, one, NULL);
	}
	p->memory = oldest || pending ? json_true() : NULL;
	if (p->memory)
		act_pass_again(p, pending || !data_get(status, "latest") ? RETRY_MS : RESYNC_MS);
}
