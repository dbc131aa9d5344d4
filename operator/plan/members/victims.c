/* Which compute nodes leave, and when: those whose loss costs least, after the FE has stopped giving them work.
 *
 * What runs there counts first, then what its cache holds; the ReplicaSet follows by pod-deletion-cost. Roost's own FE
 * takes a mark for each of them (docs/node-maintenance.md), and replicas fall only when nothing runs there any more, or after
 * drainSeconds. An FE of StarRocks' own knows no such mark: there the grace period of the pod is all. */
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum {
	DRAIN_S = 110, /* when the CR gives no drainSeconds; what a node itself gives its tasks */
	AUTOSCALED_DRAIN_S = 14400, /* the same with roostAutoscaling: INSERT's default timeout */
	MARK_S = 60,  /* renewed each second; a mark that is forgotten is over after so long */
	SETTLE_S = 2, /* tasks that were on their way are counted after so long at the latest */
	AGAIN_MS = 1000,
	RUNNING_MAX = 999,
	CACHED_MAX = 999999, /* MiB: below one thing that runs */
	LEAVING = 1000000000 /* a victim is cheaper than whoever stays, whatever it holds */
};

struct candidate {
	const json_t *pod;
	const char *name, *ip;
	const json_t *row; /* of the FE; NULL: it does not know it */
	bool serves, chosen_before;
	bool retiring, needless; /* in a planned disruption */
	bool noticed;            /* it serves through a notice */
	int64_t cost;
};

/* ---- what the FE says of a node ---- */
static bool is_at(const char *address, const char *ip)
{
	size_t len = strlen(ip);
	/* "10.0.0.7:9050" or the address alone; IPv6 in brackets. */
	if (address && *address == '[')
		address++;
	return address && strncmp(address, ip, len) == 0 &&
	       (address[len] == ':' || address[len] == ']' || !address[len]);
}

static const json_t *row_at(const json_t *fe, const char *ip)
{
	size_t i;
	const json_t *n;
	json_array_foreach(data_get(fe, "load.nodes"), i, n)
	{
		if (is_at(data_get_str(n, "address"), ip))
			return n;
	}
	json_array_foreach(json_object_get(fe, "nodes"), i, n)
	{
		const char *host = data_get_str(n, "host");
		if (host && strcmp(host, ip) == 0)
			return n;
	}
	return NULL;
}

int64_t step_running_on(const json_t *fe, const char *ip)
{
	return data_get_int(row_at(fe, ip), "running", 0);
}

bool step_takes_work(const json_t *fe, const char *ip)
{
	return !data_get_bool(row_at(fe, ip), "draining", true);
}

static int64_t cost_of(const struct candidate *c)
{
	int64_t running = data_get_int(c->row, "running", 0);
	int64_t cached = data_get_int(c->row, "cached_bytes", 0) / (1024 * 1024);
	if (!c->ip)
		return -1;
	running = running > RUNNING_MAX ? RUNNING_MAX : running;
	cached = cached > CACHED_MAX ? CACHED_MAX : cached < 0 ? 0 : cached;
	return running * (CACHED_MAX + 1) + cached;
}

static bool is_blacklisted(const struct candidate *c)
{
	return data_get_bool(c->row, "blacklisted", false);
}

/* ---- who leaves ---- */
/* A chosen CN yields only to one that runs at most half as much. Otherwise busy CNs would take turns, and none would empty. */
static int64_t rank_by_work(const struct candidate *c)
{
	int64_t running = data_get_int(c->row, "running", 0);
	running = running > RUNNING_MAX ? RUNNING_MAX : running;
	if (c->chosen_before)
		return 2 * running;
	return running > 0 ? 4 * running - 1 : 1;
}

/* As a ReplicaSet chooses: what does not serve goes before what does, then by cost. */
static int cheapest_first(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;
	if (x->serves != y->serves)
		return x->serves ? 1 : -1;
	if (is_blacklisted(x) != is_blacklisted(y))
		return is_blacklisted(x) ? -1 : 1;
	if (x->retiring != y->retiring)
		return x->retiring ? -1 : 1;
	if (x->needless != y->needless)
		return x->needless ? -1 : 1;
	if (rank_by_work(x) != rank_by_work(y))
		return rank_by_work(x) < rank_by_work(y) ? -1 : 1;
	if (x->cost != y->cost)
		return x->cost < y->cost ? -1 : 1;
	return strcmp(x->name, y->name);
}

static const json_t *chosen_before(const struct step *s)
{
	return data_get(s->m->cr, "status.starRocksCnStatus.drain.pods");
}

#define DETACHED "detached"

static bool is_detached(const json_t *pod)
{
	return data_is(pod, "metadata.labels.pod-template-hash", DETACHED);
}

enum scope { IN_REPLICA_SET, WITH_DETACHED };

/* Those that are there and not on their way out, the cheapest first. */
static struct candidate *candidates(const struct step *s, const json_t *fe, enum scope scope,
                                    size_t *ret_n)
{
	const json_t *pods = json_object_get(s->world, "pods"), *pod;
	struct candidate *c = xcalloc(json_array_size(pods) + 1, sizeof(*c));
	size_t i, n = 0;
	json_array_foreach(pods, i, pod)
	{
		const char *name = data_get_str(pod, "metadata.name");
		const char *ip = data_get_str(pod, "status.podIP");
		if (!name || step_pod_role(s, pod) != MODEL_CN ||
		    data_get_str(pod, "metadata.deletionTimestamp") ||
		    (scope == IN_REPLICA_SET && is_detached(pod)))
			continue;
		c[n] = (struct candidate){ .pod = pod,
			                   .name = name,
			                   .ip = ip,
			                   .row = ip ? row_at(fe, ip) : NULL,
			                   .serves = step_pod_ready(pod),
			                   .retiring = step_is_retiring(s, pod),
			                   .needless = step_is_needless_replacement(s, pod),
			                   .noticed = step_notice_left_ms(s, pod) > 0,
			                   .chosen_before = data_has(chosen_before(s), name) };
		c[n].cost = cost_of(&c[n]);
		n++;
	}
	qsort(c, n, sizeof(*c), cheapest_first);
	*ret_n = n;
	return c;
}

static bool has_joined(const struct candidate *c, const json_t *fe)
{
	return c->serves && (!fe || (c->row && data_get_bool(c->row, "alive", true)));
}

static void await_replacements(struct step *s, int64_t retiring)
{
	step_wait(s,
	          "a Node is about to be removed: %lld of the CNs serve until their replacements "
	          "are ready",
	          (long long)retiring);
	step_ask(s, AGAIN_MS);
}

/* The surge ends at once for all, because a ReplicaSet that shrinks removes its starting pods first. */
int64_t step_surge(struct step *s, int64_t want)
{
	const json_t *fe = step_fe(s);
	int64_t retiring = 0, staying = 0;
	size_t n = 0;
	if (json_object_size(json_object_get(s->world, "nodes")) == 0)
		return 0;
	autofree struct candidate *c = candidates(s, fe, IN_REPLICA_SET, &n);
	/* A CN with a notice is replaced by detaching it. A surge that has begun goes on until then. */
	bool surging = step_live_replicas(s, MODEL_CN, want) > want;
	for (size_t i = 0; i < n; i++) {
		retiring += c[i].serves && c[i].retiring && (surging || !c[i].noticed);
		staying += !c[i].retiring && has_joined(&c[i], fe);
	}
	/* With more than `want`, a scale-in comes first: replacements may never get a machine. */
	if (retiring == 0 || retiring > want || staying >= want)
		return 0;
	await_replacements(s, retiring);
	return retiring;
}

/* The Deployment becomes its owner, so that it is collected with the pool. */
static void detach(struct step *s, const struct candidate *c, const json_t *deployment)
{
	json_t *metadata =
		json_pack("{s:s, s:{s:s}, s:[{s:s, s:s, s:s, s:s}]}", "uid",
	                  data_text(c->pod, "metadata.uid"), "labels", "pod-template-hash",
	                  DETACHED, "ownerReferences", "apiVersion", "apps/v1", "kind",
	                  "Deployment", "name", data_text(deployment, "metadata.name"), "uid",
	                  data_text(deployment, "metadata.uid"));
	json_array_append_new(s->writes, json_pack("{s:s, s:s, s:s, s:o}", "verb", "detach", "kind",
	                                           "Pod", "name", c->name, "metadata", metadata));
}

static void delete_detached(struct step *s, const struct candidate *c)
{
	json_array_append_new(
		s->writes,
		json_pack("{s:s, s:s, s:s, s:s, s:I, s:s}", "verb", "drain", "kind", "Pod", "name",
	                  c->name, "uid", data_text(c->pod, "metadata.uid"), "grace_s",
	                  (json_int_t)data_get_int(c->pod, "spec.terminationGracePeriodSeconds",
	                                           DRAIN_S),
	                  "why", "the pool is complete without it"));
}

static bool has_detached_or_noticed(const struct step *s)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (is_detached(pod) || step_notice_left_ms(s, pod) > 0)
			return true;
	return false;
}

void step_replace_detached(struct step *s)
{
	bool may_detach = s->everyday.autoscaler.scales_deployment;
	if (!may_detach && !has_detached_or_noticed(s))
		return;
	autofree char *name = xasprintf("%s-cn", s->m->name);
	const json_t *fe = step_fe(s), *deployment = step_live_kind(s, "Deployment", name);
	int64_t missing = data_get_int(deployment, "spec.replicas", 0), kept = 0;
	size_t n = 0;
	autofree struct candidate *c = candidates(s, fe, WITH_DETACHED, &n);
	for (size_t i = 0; i < n; i++) {
		if (is_detached(c[i].pod))
			continue;
		missing -= has_joined(&c[i], fe);
		if (deployment && (c[i].noticed || (may_detach && c[i].serves && c[i].retiring)))
			detach(s, &c[i], deployment);
	}
	for (size_t i = n; i-- > 0;) { /* the busiest stay longest */
		if (!is_detached(c[i].pod))
			continue;
		if (kept < missing)
			kept++;
		else
			delete_detached(s, &c[i]);
	}
	if (kept > 0)
		await_replacements(s, kept);
}

/* Written only now, just before fewer are asked for. */
static void write_costs(struct step *s, const struct candidate *c, size_t n, size_t victims)
{
	for (size_t i = 0; i < n; i++) {
		const char *was = data_get_str(c[i].pod, "metadata.annotations.controller"
		                                         "\\.kubernetes\\.io/pod-deletion-cost");
		autofree char *cost = xasprintf(
			"%lld", (long long)(i < victims ? c[i].cost - LEAVING : c[i].cost));
		if (was && strcmp(was, cost) == 0)
			continue;
		json_array_append_new(
			s->writes, json_pack("{s:s, s:s, s:s, s:s*, s:s}", "verb", "cost", "kind",
		                             "Pod", "name", c[i].name, "uid",
		                             data_get_str(c[i].pod, "metadata.uid"), "cost", cost));
	}
}

/* ---- marks ---- */
/* Each FE keeps marks of its own. */
static json_t *fe_hosts(const struct step *s)
{
	json_t *hosts = json_array();
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const char *ip = data_get_str(pod, "status.podIP");
		if (ip && step_pod_role(s, pod) == MODEL_FE && step_pod_ready(pod))
			json_array_append_new(hosts, json_string(ip));
	}
	return hosts;
}

static void mark(struct step *s, json_t *nodes /* taken over */, int64_t seconds)
{
	if (json_array_size(nodes) == 0) {
		json_decref(nodes);
		return;
	}
	json_array_append_new(s->intents,
	                      json_pack("{s:s, s:o, s:I, s:o, s:I}", "do", "drain", "nodes", nodes,
	                                "seconds", (json_int_t)seconds, "fes", fe_hosts(s),
	                                "generation", (json_int_t)s->m->generation));
	step_ask(s, AGAIN_MS);
}

static void remember(struct step *s, json_t *names /* taken over */, int64_t since)
{
	if (json_array_size(names) == 0) {
		json_decref(names);
		return;
	}
	s->members.drain = json_pack("{s:I, s:o}", "since", (json_int_t)since, "pods", names);
	step_requeue(s, AGAIN_MS);
}

/* Nodes that were chosen and are not any more serve again. They stay in names until the FE says so: an intent alone may
 * be overtaken by the next step's. sure: the FE's answer is fresh, and says who is marked; one who was forgotten while a
 * mark was on its way is among them. */
static void unmark(struct step *s, const struct candidate *c, size_t n, size_t victims, bool sure,
                   json_t *names)
{
	json_t *nodes = json_array();
	for (size_t i = victims; i < n; i++) {
		if (!c[i].ip || is_blacklisted(&c[i]) ||
		    !(sure ? data_get_bool(c[i].row, "draining", false) : c[i].chosen_before))
			continue;
		json_array_append_new(nodes, json_string(c[i].ip));
		json_array_append_new(names, json_string(c[i].name));
	}
	mark(s, nodes, 0);
}

/* Nothing runs there, and nothing will: the FE says so of a node that it has marked. One that it did not list is
 * empty unless it serves: then it has joined since. */
static bool is_empty(const struct candidate *c, bool settled)
{
	if (!c->row)
		return !c->serves;
	return settled && c->chosen_before && data_get_bool(c->row, "draining", false) &&
	       data_get_int(c->row, "running", 1) == 0;
}

static int64_t drain_since(const struct step *s)
{
	return data_get_int(s->m->cr, "status.starRocksCnStatus.drain.since", s->now_ms / 1000);
}

/* The scaler also removes busy CNs, and nobody watches it do so. An idle CN does not wait that long for the FE to confirm its mark. */
static int64_t drain_limit_s(const struct step *s, const struct candidate *c)
{
	if (s->m->part[MODEL_CN].drain_s >= 0)
		return s->m->part[MODEL_CN].drain_s;
	bool busy = data_get_int(c->row, "running", 0) > 0;
	return s->m->scaling.enabled && busy ? AUTOSCALED_DRAIN_S : DRAIN_S;
}

/* A busy CN that is chosen during another's drain gets the whole time. */
static int64_t limit_since(const struct step *s, const struct candidate *c, size_t victims)
{
	for (size_t i = 0; i < victims; i++)
		if (!c[i].chosen_before && data_get_int(c[i].row, "running", 0) > 0)
			return s->now_ms / 1000;
	return drain_since(s);
}

/* How many of the victims may go now; those before come first. */
static size_t drained(struct step *s, const struct candidate *c, size_t n, size_t victims)
{
	int64_t now = s->now_ms / 1000, since = limit_since(s, c, victims);
	bool settled = now - drain_since(s) >= SETTLE_S;
	json_t *nodes = json_array(), *names = json_array();
	size_t empty = 0;
	unmark(s, c, n, victims, true, names);
	for (size_t i = 0; i < victims; i++) {
		empty += now - since >= drain_limit_s(s, &c[i]) || is_empty(&c[i], settled);
		if (c[i].row)
			json_array_append_new(nodes, json_string(c[i].ip));
	}
	mark(s, nodes, MARK_S);
	if (empty < victims) {
		for (size_t i = 0; i < victims; i++)
			json_array_append_new(names, json_string(c[i].name));
		step_wait(s,
		          "%zu compute nodes are to leave and get no more work: %zu still run "
		          "some",
		          victims, victims - empty);
	}
	remember(s, names, since);
	return empty;
}

/* A busy FE can miss the load document's deadline. SHOW COMPUTE NODES then reports the tasks, though not the marks. */
static bool drains_first(const struct step *s, const json_t *fe, const struct candidate *c,
                         size_t victims)
{
	if (!s->m->engine || s->m->warehouse || !fe)
		return false;
	for (size_t i = 0; i < victims; i++)
		if (c[i].chosen_before || data_get_int(c[i].row, "running", 0) > 0)
			return true;
	return json_is_array(data_get(fe, "load.nodes"));
}

int64_t step_leave(struct step *s, const json_t *fe, int64_t want, int64_t have)
{
	size_t n = 0;
	autofree struct candidate *c = candidates(s, fe, IN_REPLICA_SET, &n);
	size_t victims = (int64_t)n > want ? n - (size_t)want : 0, may = victims;
	if (drains_first(s, fe, c, victims))
		may = drained(s, c, n, victims);
	int64_t shall = (int64_t)(n - may) > want ? (int64_t)(n - may) : want;
	if (shall >= have)
		return have;
	write_costs(s, c, n, victims);
	return shall;
}

void step_stay(struct step *s, int64_t want, bool sure)
{
	const json_t *fe = json_object_get(s->world, "fe");
	size_t n = 0;
	if (json_array_size(chosen_before(s)) == 0 || !data_get_bool(fe, "ok", false))
		return; /* marks that nobody renews end */
	autofree struct candidate *c = candidates(s, fe, IN_REPLICA_SET, &n);
	json_t *names = json_array();
	if ((int64_t)n <= want)
		unmark(s, c, n, 0, sure, names);
	else /* fewer are asked for already: the ReplicaSet is about to take them */
		json_array_extend(names, (json_t *)(uintptr_t)chosen_before(s));
	remember(s, names, drain_since(s));
}
