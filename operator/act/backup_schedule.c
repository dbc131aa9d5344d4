/* What the backup resources need besides statements: schedules create RoostBackups and choose those that expire. */
#include "lib/data/json.h"
#include "operator/act/resources_priv.h"
#include "operator/model/cron.h"

#define LABEL "roost.io/schedule"

/* CLOCK_CHECK_MS: a step of the wall clock is noticed within it. */
enum { FAILURES_KEPT = 3, CLOCK_CHECK_MS = 60000, DAY_MS = 86400 * 1000 };
/* A backup that is due may wait this long for the one before it. */
enum { OVERDUE_MS = 60000 };

struct history {
	const json_t *unfinished, *last_finished, *last_success, *expired, *surplus_failure;
};

static bool is_past_retention(const json_t *schedule, const json_t *backup)
{
	int64_t days = (clock_real_ms() - act_backup_ms(backup, "status.completionTime")) / DAY_MS;
	return days >= data_get_int(schedule, "spec.retentionDays", 0) &&
	       days >= data_get_int(backup, "spec.retention.days", 0);
}

/* Only completed backups count towards spec.keep, so a failure never displaces one. */
static struct history review(const struct act_pass *p, const json_t *schedule)
{
	const json_t *backups = act_pass_list(p, &OBSERVE_BACKUP_KIND);
	struct history h = { 0 };
	int64_t completed = 0, failed = 0;
	for (size_t i = json_array_size(backups); i-- > 0;) {
		const json_t *b = json_array_get(backups, i);
		if (!json_equal(json_object_get(data_get(b, "metadata.labels"), LABEL),
		                data_get(schedule, "metadata.name")))
			continue;
		if (!act_backup_is_finished(b)) {
			h.unfinished = b;
			continue;
		}
		h.last_finished = h.last_finished ? h.last_finished : b;
		if (data_is(b, "status.phase", "Failed")) {
			if (++failed > FAILURES_KEPT)
				h.surplus_failure = b;
		} else if (++completed == 1) {
			h.last_success = b;
		} else if (
			completed > data_get_int(schedule, "spec.keep", INT64_MAX) && !h.expired &&
			is_past_retention(schedule, b) &&
			/* A recreated, empty cluster must not expire its predecessor's backups. */
			json_equal(data_get(b, "status.clusterUID"),
		                   data_get(h.last_success, "status.clusterUID"))) {
			h.expired = b;
		}
	}
	return h;
}

static json_t *backup_spec(const json_t *schedule)
{
	json_t *days = data_get(schedule, "spec.retentionDays");
	json_t *retention = days ? json_pack("{s:s++, s:O*, s:O}", "series",
	                                     data_text(schedule, "metadata.namespace"), "/",
	                                     data_text(schedule, "metadata.name"), "keep",
	                                     data_get(schedule, "spec.keep"), "days", days)
	                         : NULL;
	return json_pack("{s:O*, s:O*, s:o*}", "cluster", data_get(schedule, "spec.cluster"),
	                 "repository", data_get(schedule, "spec.repository"), "retention",
	                 retention);
}

/* Named after the time at which it was due, so that a repeated attempt creates no second one. */
static int create(struct act_pass *p, const json_t *schedule, int64_t due_ms, struct err *err)
{
	char t[CLOCK_RFC3339_MAX];
	clock_rfc3339(due_ms, t);
	const char *owner = data_text(schedule, "metadata.name");
	autofree char *name = xasprintf("%s-%.10s-%.2s%.2s%.2s", owner, t, t + 11, t + 14, t + 17);
	_cleanup_json_ json_t *backup =
		json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s}}, s:o}", "apiVersion",
	                  OBSERVE_BACKUP_KIND.api, "kind", OBSERVE_BACKUP_KIND.kind, "metadata",
	                  "name", name, "namespace", data_text(schedule, "metadata.namespace"),
	                  "labels", LABEL, owner, "spec", backup_spec(schedule));
	int rc = act_pass_create(p, backup, err);
	return rc == KUBE_EXISTS ? 0 : rc;
}

static bool is_outdated(const json_t *schedule, const json_t *backup)
{
	_cleanup_json_ json_t *spec = backup_spec(schedule);
	return !json_equal(spec, data_get(backup, "spec"));
}

/* A backup that waits for a wrong repository must not block the corrected schedule. */
static int replace_outdated(struct act_pass *p, const json_t *schedule, const json_t *backup,
                            struct err *err)
{
	if (!data_is(backup, "status.phase", "Pending") || !is_outdated(schedule, backup))
		return 0;
	int rc = act_pass_delete(p, backup, err);
	return rc != 0 ? rc : create(p, schedule, clock_real_ms(), err);
}

static const json_t *troubled(const struct history *h)
{
	if (data_is(h->unfinished, "status.phase", "Pending"))
		return h->unfinished;
	if (h->last_finished != h->last_success)
		return h->last_finished;
	return data_is(h->expired, "status.conditions.0.status", "False") ? h->expired : NULL;
}

static bool is_active(const json_t *schedule)
{
	int64_t due = 0;
	return !data_get_bool(schedule, "spec.suspend", false) &&
	       model_cron_next(str_of(data_text(schedule, "spec.schedule")), clock_real_ms(), &due,
	                       &(struct err)ERR_INIT) == 0;
}

const json_t *act_backup_expired(const struct act_pass *p, const json_t *schedule)
{
	return is_active(schedule) ? review(p, schedule).expired : NULL;
}

static const json_t *last_failure(const struct history *h)
{
	return !h->unfinished && h->last_finished != h->last_success ? h->last_finished : NULL;
}

const json_t *act_backup_to_retry(const struct act_pass *p, const json_t *schedule)
{
	const struct history h = review(p, schedule);
	const json_t *failed = is_active(schedule) ? last_failure(&h) : NULL;
	return failed && !is_outdated(schedule, failed) ? failed : NULL;
}

/* Returns world.backup (operator/plan/step.h) for a resource that is not Ready, or NULL if it only waits for the cluster to start. */
static json_t *fault_of(const json_t *resource, const char *reason, const char *message, bool late)
{
	const bool waits = str_eqs(str_of(reason), "ClusterUnavailable");
	if (waits && !late)
		return NULL;
	const bool overdue = waits || str_eqs(str_of(reason), "Overdue");
	const char *remedy =
		overdue ? "The backup starts when that has changed"
		: data_is(resource, "kind", OBSERVE_BACKUP_KIND.kind)
			? "Correct the cause and take another backup, or delete this one"
			: "Correct the cause or the schedule; the backup is retried";
	autofree char *text =
		xasprintf("%s %s: %s: %s. %s", data_text(resource, "kind"),
	                  data_text(resource, "metadata.name"), reason, message, remedy);
	return json_pack("{s:b, s:o}", "overdue", overdue, "message", data_json_string(text, "?"));
}

/* Reports the schedule as not Ready, and returns fault_of() it. */
static json_t *fail(struct act_pass *p, const json_t *schedule, json_t *status, const char *reason,
                    const char *message, bool late)
{
	act_backup_report(p, schedule, status, false, reason, message);
	return fault_of(schedule, reason, message, late);
}

/* Returns the schedule's fault, or NULL. */
static json_t *run_schedule(struct act_pass *p, const json_t *schedule)
{
	struct err err = ERR_INIT;
	struct history h = review(p, schedule);
	if (h.surplus_failure)
		(void)act_pass_delete(p, h.surplus_failure, &err);
	int64_t created = act_backup_ms(schedule, "metadata.creationTimestamp"),
		last = act_backup_ms(schedule, "status.lastScheduleTime"), now = clock_real_ms(),
		due = 0;
	bool suspended = data_get_bool(schedule, "spec.suspend", false);
	json_t *status = json_pack("{s:O*, s:O*}", "lastSuccessTime",
	                           data_get(h.last_success, "status.completionTime"),
	                           "lastSnapshot", data_get(h.last_success, "status.snapshot"));
	if (model_cron_next(str_of(data_text(schedule, "spec.schedule")), last ? last : created,
	                    &due, &err) < 0) {
		(void)err_wrap(&err, "spec.schedule");
		return fail(p, schedule, status, "InvalidSchedule", err.msg, false);
	}
	due = !last && data_get_bool(schedule, "spec.immediate", false) ? created : due;
	json_object_set_new(status, "nextScheduleTime", act_backup_time(due));
	const int64_t next = due > now ? due : due + OVERDUE_MS;
	act_pass_again(p, next > now && next - now < CLOCK_CHECK_MS ? next - now : CLOCK_CHECK_MS);
	int rc = h.unfinished ? replace_outdated(p, schedule, h.unfinished, &err) : 0;
	if (due <= now && !suspended && !h.unfinished && (rc = create(p, schedule, due, &err)) == 0)
		json_object_set_new(status, "lastScheduleTime", act_backup_time(now));
	else if (due > now && !suspended && last_failure(&h) &&
	         is_outdated(schedule, h.last_finished))
		rc = create(p, schedule, now, &err);
	const bool late = h.unfinished && !suspended && due + OVERDUE_MS <= now;
	const json_t *trouble = data_get(troubled(&h), "status.conditions.0");
	if (!trouble && data_get(schedule, "status.continuous.reason"))
		trouble = data_get(schedule, "status.continuous");
	if (rc != 0)
		return fail(p, schedule, status, "WriteFails", err.msg, late);
	if (trouble)
		return fail(p, schedule, status, data_text(trouble, "reason"),
		            data_text(trouble, "message"),
		            late || (h.unfinished && act_cluster_obstacle(p->cr)));
	if (late) {
		autofree char *message = xasprintf(
			"the next backup is due, but RoostBackup %s has not finished; check its "
			"repository, or lengthen the schedule",
			data_text(h.unfinished, "metadata.name"));
		return fail(p, schedule, status, "Overdue", message, late);
	}
	act_backup_report(p, schedule, status, true, suspended ? "Suspended" : "Scheduled", "");
	return NULL;
}

/* A backup that was taken by hand counts until a newer one exists. */
static json_t *fault_of_newest(const json_t *backups)
{
	const json_t *newest = json_array_get(backups, json_array_size(backups) - 1);
	const json_t *ready = data_get(newest, "status.conditions.0");
	if (json_object_get(data_get(newest, "metadata.labels"), LABEL) ||
	    !data_is(ready, "status", "False") || !data_get(newest, "status.lastFailureTime"))
		return NULL;
	return fault_of(newest, data_text(ready, "reason"), data_text(ready, "message"), false);
}

/* Reopens it for a new cluster, or acknowledges an edit: GitOps tools wait until observedGeneration is current. */
static void review_restore(struct act_pass *p, const json_t *restore)
{
	if (!data_is(restore, "status.phase", "Completed"))
		return;
	if (!act_restore_is_complete(p, restore))
		act_backup_report(p, restore, json_pack("{s:s}", "phase", "Pending"), false,
		                  "ClusterUnavailable", "the cluster was created again");
	else if (act_backup_is_finished(restore) && data_get(restore, "status.request"))
		act_backup_report(p, restore, json_object(), true, "Completed", "");
}

/* The memory holds the figures for act_resources_metrics(), and the first fault for the cluster's condition. */
void act_reconcile_schedules(struct act_pass *p)
{
	const json_t *restores = act_pass_list(p, &OBSERVE_RESTORE_KIND),
		     *schedules = act_pass_list(p, &OBSERVE_SCHEDULE_KIND),
		     *backups = act_pass_list(p, &OBSERVE_BACKUP_KIND);
	json_int_t last = 0, failing = 0;
	_cleanup_json_ json_t *faults = json_array();
	DATA_EACH(restore, restores)
		review_restore(p, restore);
	DATA_EACH(schedule, schedules) {
		json_array_append_new(faults, run_schedule(p, schedule));
		failing += data_is(schedule, "status.conditions.0.status", "False");
	}
	DATA_EACH(backup, backups) {
		int64_t at = act_backup_ms(backup, "status.completionTime") / 1000;
		last = at > last ? at : last;
	}
	json_array_append_new(faults, fault_of_newest(backups));
	json_decref(TAKE_PTR(p->memory));
	if (json_array_size(restores) || json_array_size(schedules) || json_array_size(backups))
		p->memory = json_pack("{s:I, s:I, s:O*}", "last_success_s", last, "failing",
		                      failing, "fault", json_array_get(faults, 0));
}
