#include "engine/catalog/state/files/origin.h"

#include <pthread.h>
#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { LINEAGES = 1 << 16, INPUTS_MAX = 64 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct lineage {
	uint64_t origin;
	size_t n;
	uint64_t inputs[];
} *lineages[LINEAGES];

uint64_t meta_origin(uint64_t stored, int64_t tablet, const char *name)
{
	if (stored)
		return stored;
	/* Mixed, so that similar names do not have equal sums. */
	uint64_t h = str_hash(str_of(name), 0) + (uint64_t)tablet;
	for (int i = 0; i < 3; i++)
		h = (h ^ h >> 31) * 0x9e3779b97f4a7c15;
	return h;
}

/* [outputs, input…] */
static json_t *files_of(json_t *compaction, int64_t partition)
{
	const char *key = (const char *)&partition;
	if (!json_object_getn(compaction, key, sizeof(partition)))
		json_object_setn_new_nocheck(compaction, key, sizeof(partition),
		                             json_pack("[i]", 0));
	return json_object_getn(compaction, key, sizeof(partition));
}

void meta_origin_add_input(json_t *compaction, int64_t partition, uint64_t origin)
{
	json_array_append_new(files_of(compaction, partition), json_integer((json_int_t)origin));
}

void meta_origin_count_output(json_t *compaction, int64_t partition)
{
	json_t *count = json_array_get(files_of(compaction, partition), 0);
	json_integer_set(count, json_integer_value(count) + 1);
}

uint64_t meta_origin_of_output(json_t *compaction, int64_t partition, bool additive)
{
	const json_t *files = files_of(compaction, partition);
	size_t n = json_array_size(files) - 1;
	if (json_integer_value(json_array_get(files, 0)) != 1)
		return 0;
	autofree struct lineage *l = xcalloc(1, sizeof(*l) + n * sizeof(uint64_t));
	for (; l->n < n; l->n++)
		l->origin += l->inputs[l->n] =
			(uint64_t)json_integer_value(json_array_get(files, l->n + 1));
	uint64_t origin = l->origin;
	if (additive && n > 1 && n <= INPUTS_MAX) {
		pthread_mutex_lock(&lock);
		free(lineages[origin % LINEAGES]);
		lineages[origin % LINEAGES] = TAKE_PTR(l);
		pthread_mutex_unlock(&lock);
	}
	return origin;
}

uint64_t *meta_origin_lineage(uint64_t origin, size_t *ret_n)
{
	pthread_mutex_lock(&lock);
	const struct lineage *l = lineages[origin % LINEAGES];
	size_t n = *ret_n = l && l->origin == origin ? l->n : 0;
	uint64_t *inputs =
		n ? memcpy(xmalloc(n * sizeof(*inputs)), l->inputs, n * sizeof(*inputs)) : NULL;
	pthread_mutex_unlock(&lock);
	return inputs;
}
