#include "engine/worker/server/recent_log.h"

#include <unistd.h>

#include "engine/worker/node/node_priv.h"
#include "lib/base/log_observer.h"

enum { LINES = 1000 };

static struct line {
	enum log_level level;
	json_int_t ts;
	pid_t tid;
	char *text;
} ring[LINES];
static size_t logged;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void remember(enum log_level level, struct str text)
{
	const struct line line = { level, clock_real_ms() / 1000, gettid(),
		                   strndup(text.p, text.len) };
	pthread_mutex_lock(&lock);
	free(ring[logged % LINES].text);
	ring[logged++ % LINES] = line;
	pthread_mutex_unlock(&lock);
}

void node_recent_log_start(void)
{
	log_observe(remember);
}

json_t *node_recent_log(void)
{
	static const char *const levels[] = { "DEBUG", "INFO", "WARNING", "ERROR" };
	json_t *lines = json_array();
	pthread_mutex_lock(&lock);
	for (size_t i = 0; i < LINES; i++) {
		const struct line *l = &ring[(logged + i) % LINES];
		if (l->text)
			json_array_append_new(lines,
			                      json_pack("{s:s, s:I, s:i, s:o}", "level",
			                                levels[l->level], "ts", l->ts, "tid",
			                                l->tid, "text", node_json_text(l->text)));
	}
	pthread_mutex_unlock(&lock);
	return lines;
}
