/* Partition values and defaults are SQL, so that the scan and DuckDB's readers cannot disagree on them. */
#include <pthread.h>

#include "engine/executor/db/emit.h"
#include "engine/executor/input/parts.h"
#include "engine/executor/memtable/batch.h"
#include "lib/base/map.h"

enum { KNOWN_BYTES_MAX = 16 << 20 };

struct value {
	bool is_null;
	size_t len;
	char bytes[];
};

static struct {
	pthread_mutex_t lock;
	struct map *values; /* by SQL */
	size_t bytes;
} known = { .lock = PTHREAD_MUTEX_INITIALIZER };

struct evaluation {
	const struct scan_column *column;
	struct value *value;
};

static int take_value(void *arg, duckdb_vector rows, size_t n, struct err *err)
{
	struct evaluation *e = arg;
	const struct segment_column column = { .name = e->column->name };
	const struct memtable_config config = { .columns = &column,
		                                .types = &e->column->type,
		                                .n_columns = 1 };
	struct memtable_batch *batch = NULL;
	int rc = n && !e->value ? memtable_batch_new(&config, rows, 1, &batch, err) : 0;
	if (!batch)
		return rc;
	autofree void *scratch = xmalloc(MEMTABLE_GATHER_BYTES);
	const struct segment_values v =
		memtable_gather(&(struct memtable_rows){ .config = &config, .batches = &batch }, 0,
	                        &(uint32_t){ 0 }, 1, scratch);
	const struct str bytes =
		v.ints ? (struct str){ (const char *)v.ints, sizeof(*v.ints) } : *v.strings;
	e->value = xmalloc(sizeof(*e->value) + bytes.len);
	*e->value = (struct value){ v.nulls && *v.nulls, bytes.len };
	memcpy(e->value->bytes, bytes.p, bytes.len);
	memtable_batch_free(batch, 1);
	return 0;
}

static struct scan_origin origin_of(const struct value *v, const struct scan_column *column)
{
	return scan_origin_constant(column->type.kind, v->is_null
	                                                       ? (struct str){ 0 }
	                                                       : (struct str){ v->bytes, v->len });
}

static void remember(const char *sql, struct value *value)
{
	pthread_mutex_lock(&known.lock);
	if (!known.values || known.bytes > KNOWN_BYTES_MAX) {
		map_freep(&known.values);
		known.values = map_new(free);
		known.bytes = 0;
	}
	known.bytes += strlen(sql) + sizeof(*value) + value->len;
	map_put(known.values, sql, value);
	pthread_mutex_unlock(&known.lock);
}

bool duck_constant(struct duck_task *t, const char *sql, const struct scan_column *column,
                   struct scan_origin *ret)
{
	autofree char *select = xasprintf("SELECT CAST(%s AS %s) AS v", sql, column->type_name);
	pthread_mutex_lock(&known.lock);
	const struct value *found = known.values ? map_get(known.values, select) : NULL;
	if (found)
		*ret = origin_of(found, column);
	pthread_mutex_unlock(&known.lock);
	if (found)
		return true;
	struct evaluation e = { .column = column };
	struct duck_emit emit = { .arg = &e, .take_vector = take_value };
	if (duck_emit(&t->session, select, &emit, &(struct err)ERR_INIT) != 0 || !e.value) {
		free(e.value);
		return false;
	}
	*ret = origin_of(e.value, column);
	remember(select, e.value);
	return true;
}
