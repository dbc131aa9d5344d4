/* Runs a cluster's restores, backups and expiries, one at a time. All state is in their status. */
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/resources_priv.h"
#include "operator/act/snapshots.h"

enum { POSTPONED_MS = 5000, RETRY_MS = 15000, RETRY_MAX_MS = 600000, EXPIRY_CHECK_MS = 60000 };
enum { BACKUP_RETRY_MAX_MS = 3600 * 1000 };

static void report_result(struct act_pass *p, const json_t *object, const struct act_snapshot *s,
                          const struct err *failure)
{
	const char *phase = !failure || s->verb == ACT_EXPIRE ? "Completed"
	                    : s->final                        ? "Failed"
	                                                      : "Pending";
	json_t *status = json_pack("{s:s, s:o}", "phase", phase,
	                           failure ? "lastFailureTime" : "completionTime",
	                           act_backup_time(clock_real_ms()));
	if (!failure)
		json_object_update_new(status,
		                       json_pack("{s:s, s:s}", "snapshot", s->name, "clusterUID",
		                                 data_text(p->target, "uid")));
	if (!failure && s->verb == ACT_RESTORE)
		json_object_set_new(status, "request", act_restore_request(object));
	json_object_update(status, s->status);
	if (s->bytes)
		json_object_update_new(status,
		                       json_pack("{s:I, s:I}", "bytes", (json_int_t)s->bytes,
		                                 "uploadedBytes", (json_int_t)s->uploaded_bytes));
	act_backup_report(p, object, status, !failure,
	                  !failure                ? phase
	                  : s->verb == ACT_EXPIRE ? "ExpiryFailed"
	                                          : s->reason,
	                  failure ? failure->msg : "");
}

static void carry_out(struct act_pass *p, const json_t *object, enum act_snapshot_verb verb,
                      bool skip_empty)
{
	struct err err = ERR_INIT;
	const struct kube_ref ref = observe_resource_ref(object);
	const char *field = verb == ACT_RESTORE ? "spec.snapshot" : "status.snapshot";
	autofree char *name = verb == ACT_BACK_UP ? xasprintf("%.200s-%.8s", ref.name,
	                                                      data_text(object, "metadata.uid"))
	                                          : xstrdup(data_text(object, field));
	_cleanup_json_ json_t *status = json_object();
	struct act_snapshot s = { .verb = verb,
		                  .name = name,
		                  .target = p->target,
		                  .repository = data_get(object, "spec.repository"),
		                  .spec = data_get(object, "spec"),
		                  .status = status,
		                  .skip_empty = skip_empty,
		                  .should_stop = act_pass_should_stop,
		                  .arg = p };
	/* During a retry the cause of the last failure stays visible. */
	if (verb != ACT_EXPIRE && !data_get(object, "status.lastFailureTime"))
		act_backup_report(p, object, json_pack("{s:s}", "phase", "Running"), false,
		                  "Running", "");
	int rc = act_snapshot_run(p->kube, &s, &err);
	act_pass_again(p, POSTPONED_MS);
	if (act_pass_should_stop(p))
		return;
	log_info("cluster=%s %s=%s snapshot=%s %s", p->cluster, ref.kind->kind, ref.name, name,
	         rc < 0               ? err.msg
	         : verb == ACT_EXPIRE ? "expired"
	                              : "completed");
	if (rc == 0 && verb == ACT_EXPIRE)
		(void)act_pass_delete(p, object, &err);
	else
		report_result(p, object, &s, rc < 0 ? &err : NULL);
}

static const char *obstacle(const struct act_pass *p, enum act_snapshot_verb verb)
{
	if (verb != ACT_RESTORE || act_cluster_obstacle(p->cr))
		return act_pass_obstacle(p);
	return data_get(p->target, "host") && act_cluster_can_restore(data_get(p->cr, "status"))
	               ? NULL
	               : "the cluster is not ready";
}

static bool may_start(struct act_pass *p, const json_t *object, enum act_snapshot_verb verb)
{
	int64_t since = llabs(clock_real_ms() - act_backup_ms(object, "status.lastFailureTime"));
	if (since < RETRY_MS) {
		act_pass_again(p, RETRY_MS - since);
		return false;
	}
	const char *why = obstacle(p, verb);
	if (why)
		act_pass_again(p, POSTPONED_MS);
	if (why && !act_backup_is_finished(object))
		act_backup_report(p, object, json_pack("{s:s}", "phase", "Pending"), false,
		                  "ClusterUnavailable", why);
	return !why;
}

struct restores {
	const struct act_pass *pass;
	const char *snapshot;
	bool incomplete, use_snapshot;
};

static int note_restore(void *arg, json_t *restore)
{
	struct restores *r = arg;
	if (!data_is(restore, "spec.cluster", data_text(r->pass->cr, "metadata.name")) ||
	    data_get(restore, "metadata.deletionTimestamp"))
		return 0;
	r->incomplete |= act_restore_is_outstanding(r->pass, restore);
	r->use_snapshot |=
		!act_backup_is_finished(restore) && data_is(restore, "spec.snapshot", r->snapshot);
	return 0;
}

/* The restores are read live, because their watch may lag behind that of the backups. An incomplete one holds backups only while the
 * cluster is empty, since a snapshot of nothing would count as a success. Returns whether the pass ends. */
static bool run_backup(struct act_pass *p, const json_t *backup, enum act_snapshot_verb verb)
{
	struct restores r = { .pass = p, .snapshot = data_text(backup, "status.snapshot") };
	const struct kube_list_query q = { .kind = &OBSERVE_RESTORE_KIND,
		                           .ns = data_text(backup, "metadata.namespace") };
	if (!may_start(p, backup, verb))
		return false;
	if (kube_list(p->kube, &q, note_restore, &r, NULL, &(struct err)ERR_INIT) != 0) {
		act_pass_again(p, POSTPONED_MS);
		return true;
	}
	if (verb == ACT_EXPIRE && r.use_snapshot)
		return false;
	carry_out(p, backup, verb, verb == ACT_BACK_UP && r.incomplete);
	return true;
}

/* When a finished job may run again. The pause grows with the job's age, because each attempt may copy much data. */
static int64_t retry_at_ms(const json_t *job, int64_t pause_max_ms)
{
	int64_t ended = act_backup_ms(job, data_is(job, "status.phase", "Failed")
	                                           ? "status.lastFailureTime"
	                                           : "status.completionTime");
	int64_t pause = (ended - act_backup_ms(job, "metadata.creationTimestamp")) / 2;
	return ended + (pause < RETRY_MS ? RETRY_MS : pause > pause_max_ms ? pause_max_ms : pause);
}

/* Returns whether the pass ends. */
static bool retry_backup(struct act_pass *p, const json_t *schedule)
{
	const json_t *failed = act_backup_to_retry(p, schedule);
	if (!failed)
		return false;
	const int64_t left_ms = retry_at_ms(failed, BACKUP_RETRY_MAX_MS) - clock_real_ms();
	if (left_ms > 0)
		act_pass_again(p, left_ms);
	return left_ms <= 0 && run_backup(p, failed, ACT_BACK_UP);
}

/* A cluster that still awaits its finished restore is of no use: the restore has failed, or the FE has lost its catalog. */
static bool is_due_again(struct act_pass *p, const json_t *restore)
{
	if (!act_restore_is_initial(p->cr, restore) || !data_is(p->answer, "restore", "awaited"))
		return false;
	act_pass_again(p, POSTPONED_MS);
	return data_get_int(p->answer, "at_ms", 0) > retry_at_ms(restore, RETRY_MAX_MS);
}

static bool must_run(struct act_pass *p, const json_t *restore)
{
	if (act_backup_is_finished(restore))
		return is_due_again(p, restore);
	if (!act_restore_is_withdrawn(p->cr, restore))
		return true;
	act_backup_report(p, restore, json_pack("{s:s}", "phase", "Failed"), false, "Withdrawn",
	                  "spec.restore was removed from the cluster");
	return false;
}

/* A job takes long, so the next one waits for a new pass. */
void act_reconcile_jobs(struct act_pass *p)
{
	DATA_EACH(restore, act_pass_list(p, &OBSERVE_RESTORE_KIND)) {
		if (!must_run(p, restore) || !may_start(p, restore, ACT_RESTORE))
			continue;
		carry_out(p, restore, ACT_RESTORE, false);
		return;
	}
	DATA_EACH(backup, act_pass_list(p, &OBSERVE_BACKUP_KIND))
		if (!act_backup_is_finished(backup) && run_backup(p, backup, ACT_BACK_UP))
			return;
	DATA_EACH(schedule, act_pass_list(p, &OBSERVE_SCHEDULE_KIND)) {
		const json_t *expired = act_backup_expired(p, schedule);
		act_pass_again(p, EXPIRY_CHECK_MS);
		if (retry_backup(p, schedule))
			return;
		if (expired && run_backup(p, expired, ACT_EXPIRE))
			return;
	}
}
