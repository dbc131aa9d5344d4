#include "engine/sql/load/metrics.h"

#include <pthread.h>

#include "lib/base/vec.h"
#include "lib/net/prom.h"

static const struct {
	const char *name, *type, *help;
} families[] = {
	{ "roost_fe_routine_load_lag_messages", "gauge",
	  "Kafka messages that a Routine Load job has not loaded yet" },
	{ "starrocks_fe_routine_load_max_lag_of_partition", "gauge",
	  "Largest lag of a Routine Load job in one partition" },
	{ "starrocks_fe_routine_load_rows", "counter", "Rows that a Routine Load job has loaded" },
	{ "starrocks_fe_routine_load_error_rows", "counter",
	  "Rows that a Routine Load job has rejected" },
	{ "roost_fe_routine_load_paused", "gauge", "1 if a Routine Load job is paused" },
};

struct entry {
	int64_t id;
	char *db, *name;
	int64_t values[ARRAY_LEN(families)];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static VEC(struct entry) entries;

static void replace(int64_t id, const struct entry *with)
{
	(void)pthread_mutex_lock(&lock);
	for (size_t i = entries.n; i-- > 0;) {
		if (entries.v[i].id != id)
			continue;
		free(entries.v[i].db);
		free(entries.v[i].name);
		entries.v[i] = entries.v[--entries.n];
	}
	if (with)
		vec_push(&entries, *with);
	(void)pthread_mutex_unlock(&lock);
}

void sql_routine_metrics_set(int64_t id, const char *db, const char *name,
                             const struct sql_routine_sample *sample)
{
	replace(id, &(struct entry){ id,
	                             xstrdup(db),
	                             xstrdup(name),
	                             { sample->lag, sample->max_lag, sample->rows, sample->errors,
	                               sample->paused } });
}

void sql_routine_metrics_remove(int64_t id)
{
	replace(id, NULL);
}

void sql_routine_metrics(struct buf *out)
{
	(void)pthread_mutex_lock(&lock);
	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		prom_family(out, families[f].name, families[f].type, families[f].help);
		for (size_t i = 0; i < entries.n; i++)
			prom_series(out, families[f].name, (double)entries.v[i].values[f], "db",
			            entries.v[i].db, "job_name", entries.v[i].name, NULL);
	}
	(void)pthread_mutex_unlock(&lock);
}
