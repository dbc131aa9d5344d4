/* Detects statuses that differ only in progress, so that each new pod does not cost a status write. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step.h"

static const char *const roles[] = { "starRocksFeStatus", "starRocksBeStatus",
	                             "starRocksCnStatus" };

/* Takes out what only tells of progress; false: it tells that the cluster is ready, which nobody should learn late. */
static bool strip(json_t *status)
{
	static const char *const moves[] = { "phase", "runningInstances", "creatingInstances" };
	size_t i;
	json_t *c;
	json_object_del(status, "phase");
	json_object_del(status, "summary");
	for (size_t r = 0; r < ARRAY_LEN(roles); r++)
		for (size_t k = 0; k < ARRAY_LEN(moves); k++)
			json_object_del(json_object_get(status, roles[r]), moves[k]);
	json_array_foreach(json_object_get(status, "conditions"), i, c)
	{
		const char *type = data_get_str(c, "type"), *is = data_get_str(c, "status");
		if (!type || !is)
			return false;
		if (strcmp(type, "Ready") == 0 && strcmp(is, "False") != 0)
			return false;
		if (strcmp(type, "Ready") == 0 || strcmp(type, "Progressing") == 0)
			json_object_del(c, "message");
	}
	return true;
}

static bool only_has(const json_t *o, const char *const *keys, size_t n)
{
	size_t known = 0;
	for (size_t i = 0; i < n; i++)
		known += json_object_get(o, keys[i]) != NULL;
	return known == json_object_size(o);
}

/* A new cluster that is not ready yet, and nothing more: no trouble, no switch, no number to be kept, no /scale that somebody
 * reads (compute nodes). */
static bool only_begins(const json_t *status)
{
	static const char *const said[] = { "observedGeneration", "conditions", "starRocksFeStatus",
		                            "starRocksBeStatus", "dataPaths" };
	static const char *const of_role[] = { "serviceName", "resourceNames" };
	size_t i;
	const json_t *c;
	_cleanup_json_ json_t *rest = json_deep_copy(status);
	if (!json_object_get(rest, "conditions") || !strip(rest) ||
	    !only_has(rest, said, ARRAY_LEN(said)))
		return false;
	for (size_t r = 0; r < ARRAY_LEN(roles); r++)
		if (!only_has(json_object_get(rest, roles[r]), of_role, ARRAY_LEN(of_role)))
			return false;
	json_array_foreach(json_object_get(rest, "conditions"), i, c)
	{
		if (strcmp(data_get_str(c, "type"), "Progressing") != 0 &&
		    strcmp(data_get_str(c, "status"), "False") != 0)
			return false;
	}
	return true;
}

bool step_untold(const json_t *status)
{
	return !json_object_get(status, "conditions") &&
	       data_get_int(status, "observedGeneration", 0) == -1;
}

bool step_only_progress(const json_t *before, const json_t *after)
{
	if (step_untold(before))
		return only_begins(after);
	_cleanup_json_ json_t *a = json_deep_copy(before), *b = json_deep_copy(after);
	return json_object_get(a, "conditions") && strip(a) && strip(b) && json_equal(a, b);
}
