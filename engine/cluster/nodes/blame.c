#include "engine/cluster/nodes/blame.h"

#include <string.h>

#include "engine/common/rpc.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

struct trial {
	struct cluster_witness *all;
	size_t n;
	json_t *places; /* {rpc: index} */
	int *faults;    /* failed probes less good ones, from and to each worker */
	json_t *probes;
	const json_t *volumes;
};

static size_t place_of(const struct trial *t, const char *rpc)
{
	const json_t *at = json_object_get(t->places, rpc);
	return at ? (size_t)json_integer_value(at) : t->n;
}

static void ask(struct trial *t, const char *address)
{
	/* The other half is for the workers' own stalls. */
	if (json_array_size(t->probes) < RPC_PROBES_MAX / 2 && !data_has(t->probes, address))
		json_array_append_new(t->probes, json_string(address));
}

static void count_faults(struct trial *t, size_t from)
{
	const char *address = NULL;
	json_t *result = NULL;
	json_object_foreach(t->all[from].reach, address, result)
	{
		size_t to = place_of(t, address);
		int fault = data_get_bool(result, "ok", false) ? -1 : 1;
		if (to == t->n || to == from)
			continue;
		t->faults[from] += fault;
		t->faults[to] += fault;
	}
}

/* The address may have a bucket before the endpoint's host. */
static bool is_of_a_volume(const struct trial *t, const char *address)
{
	DATA_EACH(volume, t->volumes) {
		struct str endpoint = data_str(volume);
		bool https = str_starts(endpoint, "https://");
		const char *host = strstr(endpoint.p, "://");
		host = host ? host + 3 : endpoint.p;
		int len = (int)strcspn(host, "/");
		autofree char *as_is = xasprintf(".%.*s", len, host),
			      *with_port = xasprintf("%s:%d", as_is, https ? 443 : 80),
			      *name = xasprintf(".%s", address);
		if (str_ends(str_of(name), as_is) || str_ends(str_of(name), with_port))
			return true;
	}
	return false;
}

static void judge_storage(struct trial *t, size_t from, const char *address, int64_t stalled_ms)
{
	bool reached = false;
	if (stalled_ms >= RPC_STALL_RECENT_MS && !is_of_a_volume(t, address))
		return;
	for (size_t i = 0; i < t->n && !reached; i++)
		reached = data_get_bool(json_object_get(t->all[i].reach, address), "ok", false);
	if (reached || stalled_ms < RPC_STALL_RECENT_MS)
		ask(t, address);
	if (reached) {
		t->all[from].misses = address;
		t->all[from].storage = true;
	}
}

static void judge_link(struct trial *t, size_t from, size_t to)
{
	if (to == t->n || to == from || t->all[from].misses || t->all[to].misses)
		return;
	ask(t, t->all[from].rpc);
	ask(t, t->all[to].rpc);
	bool sender =
		t->faults[from] == t->faults[to] ? from > to : t->faults[from] > t->faults[to];
	if (t->all[from].needed != t->all[to].needed)
		sender = t->all[to].needed;
	t->all[sender ? from : to].misses = t->all[sender ? to : from].rpc;
}

static void judge(struct trial *t, size_t from, bool storage)
{
	const char *address = NULL;
	json_t *result = NULL;
	json_object_foreach(t->all[from].reach, address, result)
	{
		int64_t stalled_ms = data_get_int(result, "stalled_ms", -1);
		if (stalled_ms < 0 || data_get_bool(result, "storage", false) != storage)
			continue;
		if (storage)
			judge_storage(t, from, address, stalled_ms);
		else
			judge_link(t, from, place_of(t, address));
	}
}

json_t *cluster_blame(struct cluster_witness *all, size_t n, const json_t *volumes)
{
	_cleanup_json_ json_t *places = json_object();
	autofree int *faults = xcalloc(n + 1, sizeof(*faults));
	struct trial t = { all, n, places, faults, json_array(), volumes };
	for (size_t i = 0; i < n; i++) {
		json_object_set_new(places, all[i].rpc, json_integer((json_int_t)i));
		all[i].misses = NULL;
		all[i].storage = false;
	}
	for (size_t i = 0; i < n; i++) {
		count_faults(&t, i);
		judge(&t, i, true);
	}
	for (size_t i = 0; i < n; i++)
		judge(&t, i, false);
	return t.probes;
}
