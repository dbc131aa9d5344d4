#include "engine/catalog/auth/jwks.h"

#include <errno.h>
#include <pthread.h>

#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/net/http_client.h"

enum {
	FRESH_MS = 5 * 60 * 1000,
	USABLE_MS = 24 * 3600 * 1000,
	PAUSE_MS = 1000, /* between fetches, which anybody can cause with an unknown key ID */
	FETCH_MS = 5000,
	IMPATIENT_MS = 1000,
	POLL_MS = 5,
	KEYS_MAX = 100,
	BYTES_MAX = 1024 * 1024,
	STACK_BYTES = 1024 * 1024,
};

struct source { /* never freed; only administrators name URLs */
	char *url;
	json_t *keys;
	int64_t fetched_ms, tried_ms;
	bool fetching, failed, silent; /* silent: the last fetch ran into its deadline */
	struct err err;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map *sources;

bool auth_jwks_is_url(const char *location)
{
	return str_starts(str_of(location), "https://") || str_starts(str_of(location), "http://");
}

static int parse(struct str text, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *set = NULL;
	(void)data_json_parse(text, &set, NULL);
	json_t *keys = json_object_get(set, "keys");
	if (!json_is_array(keys) || json_array_size(keys) > KEYS_MAX)
		return err_set(err, -EBADMSG, "it is not a JWKS of at most %d keys", KEYS_MAX);
	*ret = json_incref(keys);
	return 0;
}

static int download(const char *url, json_t **ret, struct err *err)
{
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	const struct http_call call = {
		.url = url,
		.by = deadline_in(FETCH_MS),
		.body_max = BYTES_MAX,
		.external = true,
		.follow_redirects = true,
	};
	if (http_client_new(NULL, &http, err) < 0 || http_call(http, &call, &reply, err) < 0)
		return err->code;
	return reply.status == 200 ? parse(buf_str(&reply.body), ret, err)
	                           : err_set(err, -EIO, "HTTP status %d", reply.status);
}

static void *fetch(void *arg)
{
	struct source *s = arg;
	struct err err = ERR_INIT;
	json_t *keys = NULL;
	int rc = download(s->url, &keys, &err);
	pthread_mutex_lock(&lock);
	s->fetching = false;
	s->failed = rc < 0;
	s->silent = s->failed && clock_mono_ms() - s->tried_ms >= FETCH_MS - IMPATIENT_MS;
	s->err = err;
	if (rc == 0) {
		json_decref(s->keys);
		s->keys = keys;
		s->fetched_ms = clock_mono_ms();
	}
	pthread_mutex_unlock(&lock);
	return NULL;
}

static struct source *source_of(const char *url)
{
	sources = sources ? sources : map_new(NULL);
	struct source *s = map_get(sources, url);
	if (!s) {
		s = xcalloc(1, sizeof(*s));
		s->url = xstrdup(url);
		map_put(sources, url, s);
	}
	return s;
}

static bool has_key(const struct source *s, const char *kid)
{
	DATA_EACH(key, s->keys)
		if (!kid || data_is(key, "kid", kid))
			return true;
	return false;
}

/* Under the lock, which it releases while it waits. */
static void refresh(struct source *s, const char *kid, bool patient)
{
	int64_t now = clock_mono_ms();
	if (!s->fetching && (!s->tried_ms || now - s->tried_ms >= PAUSE_MS)) {
		s->tried_ms = now;
		s->fetching = thread_detached(fetch, s, STACK_BYTES) == 0;
	}
	const bool needed = !has_key(s, kid) || now - s->fetched_ms >= USABLE_MS;
	if (s->failed && !needed)
		return;
	const int64_t until =
		s->tried_ms + (patient || (needed && !s->silent) ? FETCH_MS : IMPATIENT_MS);
	while (s->fetching && clock_mono_ms() < until) {
		pthread_mutex_unlock(&lock);
		clock_sleep_ms(POLL_MS);
		pthread_mutex_lock(&lock);
	}
}

static int get_cached(const char *url, const char *kid, bool patient, json_t **ret, struct err *err)
{
	int rc = 0;
	pthread_mutex_lock(&lock);
	struct source *s = source_of(url);
	if (!has_key(s, kid) || clock_mono_ms() - s->fetched_ms > FRESH_MS)
		refresh(s, kid, patient);
	if (s->keys && clock_mono_ms() - s->fetched_ms < USABLE_MS &&
	    (has_key(s, kid) || (!s->failed && !s->fetching)))
		*ret = json_deep_copy(s->keys);
	else
		rc = err_set(err, -EBUSY, "%s",
		             s->failed ? s->err.msg : "it has not responded yet");
	pthread_mutex_unlock(&lock);
	return rc;
}

int auth_jwks_get(const char *location, const char *kid, bool patient, json_t **ret,
                  struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(BYTES_MAX);
	int rc = auth_jwks_is_url(location) ? get_cached(location, kid, patient, ret, err)
	         : fd_read_file(location, &text, err) < 0 ? err->code
	                                                  : parse(buf_str(&text), ret, err);
	return rc < 0 ? err_wrap(err, "could not read the JWKS") : 0;
}
