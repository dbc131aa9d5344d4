/* Reconciles RoostDatabase, RoostRole and RoostUser: when one is edited, and periodically for changed Secrets and drift. */
#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/act/resources_priv.h"
#include "operator/act/sql_session.h"

#define FINALIZER "roost.io/drop"

enum { RETRY_MS = 10000, RESYNC_MS = 30000 };

struct session {
	struct act_pass *pass;
	struct act_sql *sql; /* NULL: `unavailable` is the reason */
	struct err unavailable;
	bool restoring;
};

struct item {
	const json_t *resource;
	struct act_sql_result result;
	bool owns;  /* no other resource, and not the operator, manages the same object */
	bool stale; /* it has changed since it was cached, and waits for the next pass */
};

static bool may_write(void *pass)
{
	return !act_pass_should_stop(pass);
}

static bool is_deleted(const json_t *object)
{
	return data_get(object, "metadata.deletionTimestamp") != NULL;
}

static void refuse(struct item *item, const char *reason, const char *message)
{
	item->result.reason = reason;
	(void)err_set(&item->result.err, -1, "%s", message);
}

/* The resourceVersion keeps it from overwriting another controller's finalizer. */
static int set_finalizer(struct act_pass *p, const json_t *resource, bool wanted)
{
	const json_t *before = data_get(resource, "metadata.finalizers");
	if (data_has(before, FINALIZER) == wanted)
		return 0;
	json_t *after = wanted ? json_pack("[s]", FINALIZER) : json_array();
	DATA_EACH(name, before)
		if (!str_eqs(data_str(name), FINALIZER))
			json_array_append(after, name);
	_cleanup_json_ json_t *patch =
		json_pack("{s:{s:s, s:o}}", "metadata", "resourceVersion",
	                  data_text(resource, "metadata.resourceVersion"), "finalizers", after);
	return act_pass_patch(p, resource, NULL, patch, &(struct err)ERR_INIT);
}

static bool is_reserved(const struct act_pass *p, const json_t *resource)
{
	const char *own = kube_login_user(p->cr);
	return data_is(resource, "kind", OBSERVE_USER_KIND.kind) &&
	       (data_is(resource, "spec.name", "root") ||
	        (own && data_is(resource, "spec.name", own)));
}

/* The oldest resource owns an object, but one that is being deleted yields to any other, so renaming a resource drops nothing. */
static void choose_owners(const struct act_pass *p, struct item *items, size_t n)
{
	_cleanup_json_ json_t *owners = json_object();
	for (size_t turn = 0; turn < 2 * n; turn++) {
		struct item *item = &items[turn < n ? turn : turn - n];
		const json_t *r = item->resource;
		if (is_deleted(r) != (turn >= n))
			continue;
		autofree char *key =
			xasprintf("%s %s %s", data_text(r, "kind"), data_text(r, "spec.host"),
		                  data_text(r, "spec.name"));
		const json_t *owner = json_object_get(owners, key);
		autofree char *conflict = xasprintf("%s %s already manages this object",
		                                    data_text(r, "kind"), data_str(owner).p);
		if (is_reserved(p, r))
			refuse(item, "Reserved",
			       "root and the operator's user are managed by the StarRocksCluster");
		else if (owner)
			refuse(item, "Duplicate", conflict);
		else
			item->owns =
				json_object_set(owners, key, data_get(r, "metadata.name")) == 0;
	}
}

/* Without a cluster there is nothing to change, and the finalizer must not hold up the deletion of a namespace. */
static void finalize(struct session *s, struct item *item)
{
	const json_t *cr = s->pass->cr, *r = item->resource;
	bool drops = data_is(r, "spec.reclaimPolicy", "delete");
	bool closes = data_is(r, "spec.reclaimPolicy", "retain") &&
	              !data_is(r, "kind", OBSERVE_DATABASE_KIND.kind);
	bool acts = (drops || closes) && item->owns && cr && !is_deleted(cr) &&
	            data_has(data_get(r, "metadata.finalizers"), FINALIZER);
	item->result.reason = NULL;
	if (acts && !s->sql)
		refuse(item, "ClusterUnavailable", s->unavailable.msg);
	else if (acts)
		(drops ? act_sql_drop : act_sql_end_access)(s->sql, r, &item->result);
	if (!item->result.reason)
		(void)set_finalizer(s->pass, item->resource, false);
}

static void create(struct session *s, struct item *item)
{
	const json_t *r = item->resource;
	/* Whatever the policy: it may change a moment before the deletion. */
	bool guarded = data_has(data_get(r, "metadata.finalizers"), FINALIZER);
	int rc = set_finalizer(s->pass, r, item->owns && (s->sql || guarded));
	/* The resource may be gone already, and nothing would drop its object. */
	item->stale = rc == KUBE_CONFLICT || rc == KUBE_NOT_FOUND;
	if (!item->owns || item->stale)
		return;
	if (!s->sql)
		refuse(item, "ClusterUnavailable", s->unavailable.msg);
	else if (data_is(r, "kind", OBSERVE_DATABASE_KIND.kind) && s->restoring &&
	         act_sql_is_empty(s->sql))
		refuse(item, "ClusterUnavailable",
		       "a RoostRestore has not completed, and it needs a cluster without "
		       "databases");
	else
		act_sql_create(s->sql, r, &item->result);
}

static void report(struct act_pass *p, struct item *item)
{
	const char *reason = item->result.reason;
	if (reason)
		act_pass_again(p, RETRY_MS);
	if (reason || !is_deleted(item->resource))
		act_backup_report(p, item->resource, json_incref(item->result.status), !reason,
		                  reason ? reason : "Applied", reason ? item->result.err.msg : "");
}

/* Grants come last, so that they can name any database or role of the same pass. */
static void reconcile_items(struct session *s, struct item *items, size_t n)
{
	choose_owners(s->pass, items, n);
	for (size_t i = 0; i < n; i++)
		(is_deleted(items[i].resource) ? finalize : create)(s, &items[i]);
	for (size_t i = 0; i < n; i++) {
		if (items[i].stale)
			continue;
		if (s->sql && items[i].owns && !is_deleted(items[i].resource))
			act_sql_grant(s->sql, items[i].resource, &items[i].result);
		if (may_write(s->pass))
			report(s->pass, &items[i]);
	}
}

struct act_sql *act_pass_open_sql(struct act_pass *p, struct act_fe_config *config, struct err *err)
{
	struct act_sql *sql = NULL;
	const char *why = act_pass_obstacle(p);
	*config = (struct act_fe_config){ .may_write = may_write, .arg = p };
	if (!why && !data_get_bool(p->answer, "ok", false))
		why = "the FE does not respond";
	if (why)
		(void)err_set(err, -1, "%s", why);
	else
		(void)act_sql_open(p->kube, p->target, config, &sql, err);
	return sql;
}

void act_reconcile_sql_objects(struct act_pass *p)
{
	struct act_fe_config config;
	struct session s = { .pass = p };
	_cleanup_json_ json_t *resources = json_array();
	json_array_extend(resources, act_pass_list(p, &OBSERVE_DATABASE_KIND));
	json_array_extend(resources, act_pass_list(p, &OBSERVE_ROLE_KIND));
	json_array_extend(resources, act_pass_list(p, &OBSERVE_USER_KIND));
	size_t n = json_array_size(resources);
	autofree struct item *items = xcalloc(n + 1, sizeof(*items));
	DATA_EACH(resource, resources)
		items[resource_at] = (struct item){ resource, .result.status = json_object() };
	s.sql = act_pass_open_sql(p, &config, &s.unavailable);
	DATA_EACH(restore, act_pass_list(p, &OBSERVE_RESTORE_KIND))
		s.restoring |= act_restore_is_outstanding(p, restore);
	reconcile_items(&s, items, n);
	for (size_t i = 0; i < n; i++)
		json_decref(items[i].result.status);
	act_sql_close(s.sql);
	act_pass_again(p, RESYNC_MS);
}
