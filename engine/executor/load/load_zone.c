/* UTC offsets of a load's time zone. The sandbox hides the system's zone files, so they come from DuckDB, a week at a time. */
#include "engine/executor/load/load_value.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum { WEEK_S = 7 * 86400, STEP_S = 900 };

struct week { /* has at most one transition */
	int64_t before, after, transition;
};

struct duck_zone {
	const json_t *zone;
	pthread_mutex_t lock;
	struct duck_session session;
	struct map *weeks;
};

struct duck_zone *duck_zone_new(struct duck *d, const json_t *zone)
{
	struct duck_zone *z = xmalloc(sizeof(*z));
	*z = (struct duck_zone){
		zone, PTHREAD_MUTEX_INITIALIZER, { .duck = d, .optimizers = "" }, map_new(free)
	};
	return z;
}

void duck_zone_free(struct duck_zone *z)
{
	duck_session_close(&z->session);
	map_free(z->weeks);
	free(z);
}

static const struct week *week_of(struct duck_zone *z, const char *start)
{
	struct week *w = map_get(z->weeks, start);
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	duckdb_result result;
	struct err err = ERR_INIT;
	if (w)
		return w;
	(void)buf_adds(&sql, "SELECT CAST(epoch(timezone(");
	duck_literal(&sql, json_string_value(z->zone));
	(void)buf_addf(&sql,
	               ", to_timestamp(t))) AS BIGINT) - t, min(t) FROM range(%s, %s::BIGINT + %d, "
	               "%d) r(t) GROUP BY 1 ORDER BY 2",
	               start, start, WEEK_S, STEP_S);
	if (duck_select(&z->session, buf_cstr(&sql), &result, &err) < 0)
		return NULL;
	idx_t last = duckdb_row_count(&result) - 1;
	w = xmalloc(sizeof(*w));
	*w = (struct week){ duckdb_value_int64(&result, 0, 0), duckdb_value_int64(&result, 0, last),
		            duckdb_value_int64(&result, 1, last) };
	duckdb_destroy_result(&result);
	map_put(z->weeks, start, w);
	return w;
}

bool duck_zone_localize(struct duck_zone *z, int64_t *micros)
{
	if (!json_is_string(z->zone)) {
		*micros += json_integer_value(z->zone) * 1000000;
		return true;
	}
	char start[24];
	long long second = *micros / 1000000 - (*micros % 1000000 < 0);
	(void)snprintf(start, sizeof(start), "%lld", second - (second % WEEK_S + WEEK_S) % WEEK_S);
	(void)pthread_mutex_lock(&z->lock);
	const struct week *w = week_of(z, start);
	(void)pthread_mutex_unlock(&z->lock);
	if (w)
		*micros += (second < w->transition ? w->before : w->after) * 1000000;
	return w != NULL;
}
