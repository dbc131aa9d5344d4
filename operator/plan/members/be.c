/* Backends leave one by one and empty: DECOMMISSION, no tablets left, DROP, and only then one replica less. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum { ASK_SOON_MS = 1000, SLOW_DRAIN_S = 15, REMAINING_MAX = 4096, LIST_MAX = 100 };

bool step_allows_below(const struct step *s)
{
	return !s->m->engine && data_get_bool(s->m->part[MODEL_BE].spec,
	                                      "decommission.allowBelowReplication", false);
}

/* The backends that would stay: alive and not on their way out. */
static int64_t staying(const json_t *rows, const json_t *but)
{
	size_t i;
	const json_t *r;
	int64_t n = 0;
	json_array_foreach((json_t *)(uintptr_t)rows, i, r)
	{
		if (r != but && data_get_bool(r, "alive", false) &&
		    !data_get_bool(r, "decommissioned", false))
			n++;
	}
	return n;
}

/* Scaling back up while a node drains: the drain is called off. */
static void cancel_decommissions(struct step *s, const json_t *rows, int64_t want)
{
	for (int64_t i = 0; i < want; i++) {
		autofree char *pod = xasprintf("%s-be-%lld", s->m->name, (long long)i);
		const json_t *row = step_row_of(s, rows, pod);
		if (row && data_get_bool(row, "decommissioned", false))
			step_intent(s, "cancel_decommission", row);
	}
}

/* Fewer backends than the copies that tables promise, as the user allowed: no DECOMMISSION can end, so the
 * backend is dropped while every tablet has all its copies, of which it holds one. */
static void drop_below(struct step *s, const char *pod, const json_t *row)
{
	const json_t *fe = step_fe(s), *least = json_object_get(fe, "least_replicated");
	const char *error = data_get_str(least, "error");
	s->change.want_health = true;
	error = error ? error : data_get_str(fe, "health_error");
	if (!least) {
		step_wait(s, "%s is to leave: reading the smallest replication_num", pod);
		return;
	}
	if (error) {
		step_trouble(s, "BeScaleInRefused", "%s is kept: could not check its replicas: %s",
		             pod, error);
		return;
	}
	/* The FE's own guard checks only each table's default, not its partitions. */
	if (data_get_int(least, "replicas", 0) < 2) {
		step_trouble(s, "BeScaleInRefused",
		             "%s is kept: it may hold the only replica of %s; raise that "
		             "replication_num to 2 first",
		             pod, data_text(least, "name"));
		return;
	}
	if (data_get_int(fe, "unhealthy", -1) != 0) {
		step_wait(s, "%s leaves once every tablet has all its copies", pod);
		return;
	}
	step_wait(s, "%s is to be dropped: tables keep fewer copies, as allowed", pod);
	json_object_set_new(step_intent(s, "drop_backend", row), "below", json_true());
}

/* Whether what stays can hold the copies that tables promise. Roost's own FE judges by itself. */
static bool enough_stay(struct step *s, const char *pod, const json_t *rows, const json_t *row)
{
	const json_t *fe = step_fe(s);
	const char *error = data_get_str(fe, "replication_error");
	bool below = step_allows_below(s);
	int64_t replication = data_get_int(fe, "replication", -1);
	int64_t stay = staying(rows, row);
	if (s->m->engine)
		return true;
	s->members.want_replication = true;
	/* Without the numbers only DECOMMISSION is safe, and the FE has rejected it. */
	if (error && below && data_get_str(fe, "refused"))
		step_trouble(s, "BeScaleInRefused",
		             "%s is kept: could not check its replicas: %s; %s", pod, error,
		             data_get_str(fe, "refused"));
	if (replication < 0 && error && !below) {
		step_trouble(s, "BeScaleInRefused",
		             "%s is kept: the FE does not say which replication_num is in use "
		             "(%s); decommission.allowBelowReplication: true goes on without",
		             pod, error);
		return false;
	}
	if (replication < 0 && !error) {
		step_wait(s, "%s is to leave: asking the FE which replication_num is in use", pod);
		return false;
	}
	if (stay >= replication)
		return true;
	if (below) {
		drop_below(s, pod, row);
		return false;
	}
	step_trouble(s, "BeScaleInRefused",
	             "%s is kept: %lld backends would stay, and there are tables with "
	             "replication_num %lld",
	             pod, (long long)stay, (long long)replication);
	return false;
}

static void add_names(struct buf *out, const char *lead, const json_t *names)
{
	size_t end = out->len + LIST_MAX;
	DATA_EACH(name, names) {
		if (name_at && out->len + json_string_length(name) > end) {
			buf_adds(out, " and more");
			return;
		}
		buf_addf(out, "%s%s", name_at ? ", " : lead, data_str(name).p);
	}
}

/* Tablets that the FE counts but that belong to no existing partition are in the recycle bin. */
static void describe_remaining(const json_t *remaining, int64_t tablets, struct buf *out)
{
	int64_t live = data_get_int(remaining, "tablets", -1);
	if (data_get_str(remaining, "error"))
		buf_addf(out, "; could not list their tables: %s",
		         data_get_str(remaining, "error"));
	add_names(out, ": ", json_object_get(remaining, "tables"));
	if (live < 0 || live >= tablets)
		return;
	buf_addf(out, "; %lld belong to dropped tables or partitions in the recycle bin",
	         (long long)(tablets - live));
	add_names(out, ", which holds ", json_object_get(remaining, "recycled"));
	buf_adds(out,
	         " (RECOVER and DROP ... FORCE them, or wait for catalog_trash_expire_second)");
}

/* When the drain began is in the status, since nobody else remembers it. */
static void draining(struct step *s, const char *pod, const json_t *row, int64_t tablets)
{
	_cleanup_buf_ struct buf tables = BUF_INIT(REMAINING_MAX);
	const json_t *was = data_get(s->m->cr, "status.starRocksBeStatus.decommission");
	const char *who = data_get_str(was, "pod");
	int64_t since = who && strcmp(who, pod) == 0 ? data_get_int(was, "since", 0) : 0;
	int64_t limit = data_get_int(s->m->part[MODEL_BE].spec, "decommission.timeoutSeconds", 0);
	since = since > 0 ? since : s->now_ms / 1000;
	s->members.decommission =
		json_pack("{s:s, s:I, s:I}", "pod", pod, "since", (json_int_t)since, "tablets",
	                  (json_int_t)(tablets < 0 ? 0 : tablets));
	bool late = limit > 0 && s->now_ms / 1000 - since >= limit;
	if (!s->m->engine && tablets > 0 && (late || s->now_ms / 1000 - since >= SLOW_DRAIN_S)) {
		s->members.want_tables_on = data_get_int(row, "id", 0);
		describe_remaining(json_object_get(step_fe(s), "remaining"), tablets, &tables);
	}
	if (late)
		step_trouble(s, "DecommissionTimeout",
		             "%s has been decommissioned for more than %lld s and still holds "
		             "%lld tablets%s",
		             pod, (long long)limit, (long long)tablets, buf_cstr(&tables));
	if (tablets != 0)
		step_wait(s, "%s is being decommissioned, %lld tablets are left%s", pod,
		          (long long)tablets, buf_cstr(&tables));
}

/* A decommission would take a live replica from tablets that already lack one. A dead BE has none to take. */
static bool tablets_allow(struct step *s, const char *pod, const json_t *row)
{
	const int64_t n = data_get_int(step_fe(s), "under_replicated", 0);
	if (n <= 0 || !data_get_bool(row, "alive", false))
		return true;
	step_wait(s, "%s is decommissioned once %lld under-replicated tablets are repaired", pod,
	          (long long)n);
	return false;
}

/* What the last one must go through; true: it may leave. */
static bool may_leave(struct step *s, const json_t *rows, const char *pod)
{
	const json_t *row = step_row_of(s, rows, pod);
	const char *stranger = step_stranger(s, rows);
	if (!row && stranger) {
		step_wait(s, "the backend %s belongs to no pod that is known: it may be %s",
		          stranger, pod);
		return false;
	}
	if (!row) {
		if (staying(rows, NULL) > 0)
			return step_answer_covers(s, pod);
		step_wait(s, "the FE lists no live backend: it is not known whether %s holds data",
		          pod);
		return false;
	}
	int64_t tablets = data_get_int(row, "tablets", -1);
	if (!data_get_bool(row, "decommissioned", false)) {
		s->change.want_health = true;
		if (staying(rows, row) == 0) {
			step_trouble(s, "BeScaleInRefused",
			             "%s cannot be decommissioned: no other backend is alive", pod);
		} else if (enough_stay(s, pod, rows, row) && tablets_allow(s, pod, row)) {
			step_wait(s, "%s is to be decommissioned", pod);
			step_intent(s, "decommission", row);
			/* The FE may drop an empty BE before its next answer. */
			s->members.decommission = json_pack("{s:s}", "pod", pod);
		}
		return false;
	}
	draining(s, pod, row, tablets);
	if (tablets == 0) {
		step_wait(s, "%s is empty and is to be dropped", pod);
		step_intent(s, "drop_backend", row);
	}
	return false;
}

int64_t step_stray_backend(const struct step *s)
{
	const int64_t want = s->m->part[MODEL_BE].replicas;
	autofree char *prefix = xasprintf("%s-be-", s->m->name);
	autofree char *domain = xasprintf("%s-be-search.%s.", s->m->name, s->m->ns);
	int64_t highest = -1;
	/* All BEs return from hibernation, also those above a count that was lowered meanwhile. */
	if (s->everyday.resuming)
		return -1;
	DATA_EACH(row, json_object_get(step_fe(s), "backends")) {
		struct str rest = str_of(data_text(row, "host")), label;
		int64_t ordinal = -1;
		if (data_get_bool(row, "alive", true) || !str_split(&rest, '.', &label) ||
		    !str_starts(label, prefix) || !str_starts(rest, domain))
			continue;
		autofree char *pod = str_dup(label);
		if (str_to_i64(str_of(pod + strlen(prefix)), &ordinal) == 0 && ordinal >= want &&
		    ordinal >= step_live_replicas(s, MODEL_BE, want) && ordinal > highest &&
		    !step_pod_named(s, pod))
			highest = ordinal;
	}
	return highest;
}

/* It leaves like any other BE, so it is dropped only when all its tablets have been copied. */
static void retire_stray(struct step *s, const json_t *rows)
{
	const int64_t ordinal = step_stray_backend(s);
	if (ordinal < 0)
		return;
	autofree char *pod = xasprintf("%s-be-%lld", s->m->name, (long long)ordinal);
	(void)may_leave(s, rows, pod);
}

static int64_t approach(struct step *s, int64_t want)
{
	int64_t have = step_live_replicas(s, MODEL_BE, want);
	const json_t *fe = step_fe(s);
	const json_t *rows = json_object_get(fe, "backends");
	const char *refused = data_get_str(fe, "refused");
	if (want >= have) {
		if (rows)
			cancel_decommissions(s, rows, want);
		retire_stray(s, rows);
		return want;
	}
	/* Listing a BE's tables scans the metadata of all tablets, so it is done less often. */
	step_ask(s, json_object_get(fe, "remaining") ? 5 * ASK_SOON_MS : ASK_SOON_MS);
	step_requeue(s, 2 * ASK_SOON_MS);
	if (!rows) {
		autofree char *why = step_silence(s);
		step_wait(s, "%lld BE to leave: waiting for the FE to answer%s",
		          (long long)(have - want), why);
		return have;
	}
	/* A drain that a lower target no longer concerns would go on for nothing. */
	cancel_decommissions(s, rows, want);
	autofree char *pod = xasprintf("%s-be-%lld", s->m->name, (long long)(have - 1));
	bool leaves = may_leave(s, rows, pod);
	if (refused)
		step_trouble(s, "BeScaleInRefused", "%s", refused);
	return leaves ? have - 1 : have;
}

/* A BE registers only when it starts. So the status names a leaving BE until its decommission is cancelled or its pod is deleted,
 * and the pod of a dropped BE is removed even if the count has risen again. */
int64_t step_be_replicas(struct step *s)
{
	const json_t *leaving = data_get(s->m->cr, "status.starRocksBeStatus.decommission");
	const char *name = data_text(leaving, "pod");
	const json_t *pod = step_pod_named(s, name);
	const int64_t want = s->m->part[MODEL_BE].replicas;
	if (!pod || data_get(pod, "metadata.deletionTimestamp"))
		return approach(s, want);
	const json_t *row = step_row_of(s, json_object_get(step_fe(s), "backends"), name);
	const int64_t ordinal = step_ordinal(s, MODEL_BE, pod);
	const bool leaves = !row || data_get_bool(row, "decommissioned", false);
	/* Only the last pod can be removed, so none is added while the FE may still drop this one. */
	const int64_t most = row ? step_live_replicas(s, MODEL_BE, want) : ordinal;
	const int64_t replicas = approach(s, leaves && ordinal >= 0 && most < want ? most : want);
	if (!s->members.decommission && leaves)
		s->members.decommission = json_deep_copy(leaving);
	return replicas;
}

bool step_be_removable(struct step *s)
{
	const json_t *fe = step_fe(s);
	const json_t *rows = json_object_get(fe, "backends");
	size_t i;
	const json_t *r;
	bool empty = json_is_array(rows);
	json_array_foreach((json_t *)(uintptr_t)rows, i, r)
	{
		if (data_get_int(r, "tablets", -1) != 0)
			empty = false;
	}
	if (empty)
		return true;
	step_ask(s, 5000);
	step_trouble(
		s, "BeSpecRemoved",
		"spec.starRocksBeSpec was removed, but the backends hold tablets (or the FE does "
		"not answer); they are kept: drop the tables first, or put the field back");
	return false;
}
