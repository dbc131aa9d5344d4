#include "engine/scheduler/coord/sweep.h"

#include <pthread.h>
#include <string.h>

#include "engine/common/rpc.h"
#include "engine/common/s3/s3.h"
#include "engine/common/background/background.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum {
	KEYS_MAX = 200000 /* more are found again by their age */,
	STEP_MS = 200,
	DELETE_MS = 10000,
	LIST_MS = 120000
};

struct coord_sweep {
	const char *s3_json; /* borrowed */
	const char *decoded; /* its version in target */
	struct s3_target target;
	struct s3_client *client;
	char *prefix;
	int64_t every_ms;
	pthread_t thread;
	bool started;
	atomic_bool stop;
	pthread_mutex_t lock;
	VEC(char *) keys;
};

json_t *coord_sweep_s3(const struct coord_sweep *s)
{
	return json_loads(conf_s3_latest(s->s3_json), 0, NULL);
}

char *coord_sweep_prefix(const struct coord_sweep *s, const char *query_id, struct deadline by)
{
	return xasprintf("%s%s-%lld-", s->prefix, query_id,
	                 (long long)(clock_real_ms() + deadline_left_ms(by)) / 1000 + 1);
}

void coord_sweep_delete(struct coord_sweep *s, const char *key)
{
	pthread_mutex_lock(&s->lock);
	if (s->keys.n < KEYS_MAX)
		vec_push(&s->keys, xstrdup(key));
	pthread_mutex_unlock(&s->lock);
}

static bool should_stop(void *arg)
{
	return ((struct coord_sweep *)arg)->stop;
}

/* What is not named like ours stays. */
static int on_entry(void *arg, const struct s3_xml_entry *entry)
{
	struct coord_sweep *s = arg;
	struct str query, end;
	int64_t seconds = 0;
	if (!str_starts(str_of(entry->key), s->prefix))
		return 0;
	struct str rest = str_of(entry->key + strlen(s->prefix));
	if (str_split(&rest, '-', &query) && query.len == RPC_ID_LEN &&
	    str_split(&rest, '-', &end) && rest.len && str_to_i64(end, &seconds) == 0 &&
	    seconds < (clock_real_ms() - s->every_ms) / 1000)
		coord_sweep_delete(s, entry->key);
	return 0;
}

static void find_expired(struct coord_sweep *s)
{
	struct err err = ERR_INIT;
	const struct s3_wait wait = { .by = deadline_in(LIST_MS),
		                      .should_stop = should_stop,
		                      .arg = s };
	int rc = s3_list(s->client, &s->target, s->prefix, &wait, on_entry, s, &err);
	if (!s->stop)
		background_report(BACKGROUND_GARBAGE, rc < 0 ? &err : NULL, "exchange files");
}

static size_t delete_some(struct coord_sweep *s)
{
	char *some[S3_DELETES];
	size_t n = 0;
	const struct s3_wait wait = { .by = deadline_in(DELETE_MS),
		                      .should_stop = should_stop,
		                      .arg = s };
	pthread_mutex_lock(&s->lock);
	while (n < S3_DELETES && s->keys.n)
		some[n++] = s->keys.v[--s->keys.n];
	pthread_mutex_unlock(&s->lock);
	if (n)
		(void)s3_delete_many(s->client, &s->target, some, n, &wait, &(struct err)ERR_INIT);
	for (size_t i = 0; i < n; i++)
		free(some[i]);
	return n;
}

static int follow_keys(struct coord_sweep *s, struct err *err)
{
	const char *latest = conf_s3_latest(s->s3_json);
	_cleanup_json_ json_t *s3 = NULL;
	struct s3_target target;
	if (latest == s->decoded)
		return 0;
	s->decoded = latest;
	if (data_json_parse(str_of(latest), &s3, err) < 0 || s3_target_decode(s3, &target, err) < 0)
		return err->code;
	s3_target_free(&s->target);
	s->target = target;
	return 0;
}

static void *sweep_main(void *arg)
{
	struct coord_sweep *s = arg;
	for (struct deadline next = deadline_in(s->every_ms); !s->stop;) {
		(void)follow_keys(s, &(struct err)ERR_INIT);
		if (deadline_passed(next)) {
			find_expired(s);
			next = deadline_in(s->every_ms);
		}
		if (!delete_some(s))
			clock_sleep_ms(STEP_MS);
	}
	return NULL;
}

int coord_sweep_start(const struct coord_bucket *bucket, struct coord_sweep **ret, struct err *err)
{
	struct coord_sweep *s = xcalloc(1, sizeof(*s));
	pthread_mutex_init(&s->lock, NULL);
	s->every_ms = bucket->every_ms;
	s->prefix = xasprintf("%s%s_exchange/", bucket->path, *bucket->path ? "/" : "");
	s->s3_json = bucket->s3_json;
	int rc = follow_keys(s, err);
	if (rc == 0)
		rc = s3_client_new(bucket->folder, &s->client, err);
	int failed = rc == 0 ? pthread_create(&s->thread, NULL, sweep_main, s) : 0;
	if (failed)
		rc = err_set(err, -failed, "starting the sweeper's thread: %s", strerror(failed));
	s->started = rc == 0;
	if (rc == 0)
		*ret = s;
	else
		coord_sweep_stop(s);
	return rc;
}

void coord_sweep_stop(struct coord_sweep *s)
{
	if (!s)
		return;
	s->stop = true;
	if (s->started)
		pthread_join(s->thread, NULL);
	for (size_t i = 0; i < s->keys.n; i++)
		free(s->keys.v[i]);
	vec_free(&s->keys);
	pthread_mutex_destroy(&s->lock);
	s3_client_free(s->client);
	s3_target_free(&s->target);
	free(s->prefix);
	free(s);
}
