/* The users of a cluster's annotation roost.io/users, which is the chart's cluster.users. Each entry is applied once, so that an administrator's
 * later DROP USER or REVOKE stays. They are not RoostUsers, because the earlier operator, which still runs during `helm upgrade`, would revoke
 * their other grants. */
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/resources_priv.h"
#include "operator/act/sql_session.h"
#include "operator/plan/step.h"

enum { RETRY_MS = 10000 };

struct session {
	struct act_pass *pass;
	struct act_fe_config config;
	struct act_sql *sql; /* If it is NULL although `opened`, `unavailable` has the reason. */
	struct err unavailable;
	bool opened;
};

static bool is_entry(const json_t *entry)
{
	DATA_EACH(grant, data_get(entry, "grants"))
		if (!json_is_string(grant))
			return false;
	return data_get_str(entry, "name") && data_get_str(entry, "host") &&
	       data_get_str(entry, "passwordSecret.name") &&
	       data_get_str(entry, "passwordSecret.key");
}

/* Returns NULL if the annotation is invalid. */
static json_t *entries_of(const json_t *cr)
{
	const char *text = data_get_str(cr, ACT_USERS);
	_cleanup_json_ json_t *entries = NULL;
	if (data_json_parse(str_of(text ? text : "[]"), &entries, NULL) < 0 ||
	    !json_is_array(entries))
		return NULL;
	DATA_EACH(entry, entries)
		if (!is_entry(entry))
			return NULL;
	return TAKE_PTR(entries);
}

static json_t *failure(const char *name, const char *reason, const char *message)
{
	return json_pack("{s:s, s:s, s:o}", "name", name, "reason", reason, "message",
	                 data_json_string(message, "?"));
}

/* Returns the entry's item of status.users. */
static json_t *add_user(struct session *s, json_t *entry)
{
	const json_t *cr = s->pass->cr;
	const char *name = data_text(entry, "name");
	char digest[17];
	step_digest(entry, digest);
	DATA_EACH(done, data_get(cr, "status.users"))
		if (data_is(done, "digest", digest))
			return json_deep_copy(done);
	if (!s->opened)
		s->sql = act_pass_open_sql(s->pass, &s->config, &s->unavailable);
	s->opened = true;
	_cleanup_json_ json_t *unused = json_object(),
			      *user = json_pack("{s:s, s:{s:s}, s:O}", "kind",
	                                        OBSERVE_USER_KIND.kind, "metadata", "namespace",
	                                        data_text(cr, "metadata.namespace"), "spec", entry);
	struct act_sql_result result = { .status = unused };
	if (s->sql)
		act_sql_add_user(s->sql, user, &result);
	else
		result = (struct act_sql_result){ "ClusterUnavailable", s->unavailable, unused };
	if (!result.reason)
		return json_pack("{s:s, s:s}", "name", name, "digest", digest);
	act_pass_again(s->pass, RETRY_MS);
	return failure(name, result.reason, result.err.msg);
}

/* Writes status.users, or removes it if `users` is NULL. */
static void report(struct act_pass *p, json_t *users)
{
	const json_t *before = data_get(p->cr, "status.users");
	if (before == users || json_equal(before, users) || act_pass_should_stop(p))
		return;
	const struct kube_ref ref = { &KUBE_CLUSTER, data_text(p->cr, "metadata.namespace"),
		                      data_text(p->cr, "metadata.name"), "status" };
	_cleanup_json_ json_t *patch =
		json_pack("{s:{s:s}, s:{s:O?}}", "metadata", "uid",
	                  data_text(p->cr, "metadata.uid"), "status", "users", users);
	struct err err = ERR_INIT;
	if (kube_merge_patch(p->kube, &ref, patch, NULL, &err) == 0)
		return;
	log_warn("cluster=%s could not write status.users: %s", p->cluster, err.msg);
	act_pass_again(p, RETRY_MS);
}

void act_reconcile_users(struct act_pass *p)
{
	if (act_cluster_obstacle(p->cr) || data_get(p->cr, "metadata.deletionTimestamp"))
		return;
	struct session s = { .pass = p };
	_cleanup_json_ json_t *entries = entries_of(p->cr), *users = json_array();
	if (!entries)
		json_array_append_new(
			users, failure("", "InvalidSpec",
		                       "the annotation roost.io/users must be a JSON list of "
		                       "{name, host, passwordSecret: {name, key}, grants}"));
	DATA_EACH(entry, entries)
		json_array_append_new(users, add_user(&s, entry));
	act_sql_close(s.sql);
	report(p, json_array_size(users) > 0 ? users : NULL);
}
