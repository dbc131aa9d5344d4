/* The state is {place: {columns:{name:day}, keys:{name:day}, table?, day, files:{path:true}?}}, and is saved as it is.
 * A place is the directory of a tablet, whose files are listed, or a table in object storage, whose `files` are stubs. */
#include "engine/worker/node/warm.h"

#include <dirent.h>
#include <sys/stat.h>

#include "engine/common/exec/stream.h"
#include "engine/common/segment/segment.h"
#include "engine/worker/node/work.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/data/member.h"

enum {
	PLACES_MAX = 1024,
	FILES_MAX = 4096, /* of a place */
	STATE_BYTES_MAX = 64 << 20,
	BACKLOGS_MAX = 64,
	LEAST_ROWS = 200000,
	RECENT_DAYS = 7,
	DAY_MS = 24 * 60 * 60 * 1000,
	TICK_MS = 1000,
	BACKLOG_MS = 20, /* Summaries also use the short gaps between tasks. */
	REQUEST_MS = 60 * 1000,
};

struct node_warmer {
	struct node *node;
	char *path; /* of the state */
	pthread_t thread;
	bool started;
	/* The thread's: {place: {files:{path:true}, columns, keys, version}}, as they were last warmed. */
	json_t *done;
	uint64_t crashes;

	pthread_mutex_t lock; /* for what follows */
	pthread_cond_t wake;
	json_t *places;
	json_int_t changes, saved;
	struct node_limits backlogs
		[BACKLOGS_MAX]; /* the resource groups whose executors have summaries to finish */
	size_t n_backlogs;
	atomic_bool stop;
};

static json_int_t today(void)
{
	return clock_real_ms() / DAY_MS;
}

/* ---- what queries read ---- */

static void set_number(struct node_warmer *w, json_t *place, json_t *object, const char *name,
                       json_int_t n)
{
	if (json_integer_value(json_object_get(object, name)) == n)
		return;
	json_object_set_new(object, name, json_integer(n));
	json_object_set_new(place, "change", json_integer(++w->changes));
}

/* NULL also while the list is full; places leave it when they expire or vanish. */
static json_t *place_of(struct node_warmer *w, struct str file, bool creates)
{
	const char *slash = memrchr(file.p, '/', file.len);
	const struct str directory = { file.p, slash ? (size_t)(slash - file.p) : 0 };
	if (creates && json_object_size(w->places) < PLACES_MAX &&
	    !json_object_getn(w->places, directory.p, directory.len))
		json_object_setn_new(w->places, directory.p, directory.len, json_object());
	return json_object_getn(w->places, directory.p, directory.len);
}

static void add_file(struct node_warmer *w, json_t *place, const char *path)
{
	json_t *files = data_member(place, "files", JSON_OBJECT);
	if (json_object_get(files, path))
		return;
	if (json_object_size(files) >= FILES_MAX)
		json_object_del(files, json_object_iter_key(json_object_iter(files)));
	json_object_set_new(files, path, json_true());
	json_object_set_new(place, "change", json_integer(++w->changes));
}

static bool is_key(const json_t *scan, const char *column)
{
	static const char *const lists[] = { "keys", "measures" };
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		DATA_EACH(item, json_object_get(scan, lists[i]))
			if (data_is(item, "column", column))
				return true;
	return false;
}

/* scan: the SCAN of preagg.h that aggregated the input, or NULL. */
static void add_columns(struct node_warmer *w, json_t *place, const json_t *input,
                        const json_t *scan)
{
	const json_t *select = json_object_get(input, "select");
	const json_int_t day = today();
	DATA_EACH(column, select ? select : json_object_get(input, "columns")) {
		const char *name = data_text(column, "name");
		if (!json_object_get(column, "path"))
			set_number(w, place,
			           data_member(place, is_key(scan, name) ? "keys" : "columns",
			                       JSON_OBJECT),
			           name, day);
	}
	if (scan)
		set_number(w, place, place, "table", data_get_int(scan, "table", 0));
	set_number(w, place, place, "day", day);
}

static void add_input(struct node_warmer *w, const json_t *input, const json_t *files,
                      const json_t *scan)
{
	autofree char *lake = data_is(input, "kind", "lake")
	                              ? xasprintf("lake %s/", data_text(input, "lake.table"))
	                              : NULL;
	const char *object = lake ? lake : data_get_str(input, "objects.0.key");
	json_t *last = object ? place_of(w, str_of(object), true) : NULL;
	if (last)
		add_columns(w, last, input, scan);
	DATA_EACH(file, files) {
		const struct str path =
			data_str(json_is_object(file) ? json_object_get(file, "path") : file);
		const bool cached = json_is_true(json_object_get(file, "native"));
		if (object && last && str_ends(path, EXEC_STUB_SUFFIX))
			add_file(w, last, path.p);
		json_t *place = object || cached ? NULL : place_of(w, path, true);
		if (place && place != last)
			add_columns(w, last = place, input, scan);
	}
}

void node_warmer_note(struct node_warmer *w, const json_t *inputs, const json_t *fetched,
                      const json_t *answer)
{
	const json_t *scans = NULL;
	if (data_get_int(answer, "stats.scan.rows", 0) < LEAST_ROWS)
		return;
	DATA_EACH(input, data_get(answer, "stats.preagg.rows") ? inputs : NULL)
		scans = scans ? scans : data_get(input, "hints.preagg.scans");
	pthread_mutex_lock(&w->lock);
	DATA_EACH(input, inputs) {
		const json_t *scan = NULL;
		DATA_EACH(one, scans)
			scan = data_is(one, "input", data_text(input, "name")) ? one : scan;
		if (!data_is(input, "kind", "exchange"))
			add_input(w, input,
			          json_object_get(json_array_get(fetched, input_at), "files"),
			          scan);
	}
	pthread_mutex_unlock(&w->lock);
}

void node_warmer_add(struct node_warmer *w, const char *key, const char *path)
{
	pthread_mutex_lock(&w->lock);
	json_t *place = place_of(w, str_of(key), false);
	if (place)
		add_file(w, place, path);
	pthread_mutex_unlock(&w->lock);
}

static void adopt(struct node_warmer *w, struct str path, int64_t table)
{
	const char *name;
	json_t *sibling, *newest = NULL;
	json_object_foreach(w->places, name, sibling)
	{
		if (*name == '/' && data_get_int(sibling, "table", 0) == table &&
		    data_get_int(sibling, "day", 0) >= data_get_int(newest, "day", 0))
			newest = sibling;
	}
	json_t *place = newest ? place_of(w, path, true) : NULL;
	if (!place)
		return;
	json_object_update_new(place, json_deep_copy(newest));
	json_object_set_new(place, "change", json_integer(++w->changes));
}

void node_warmer_add_rowset(struct node_warmer *w, int64_t table, const struct store_rowset *rowset)
{
	autofree char *path = NULL;
	struct store_entry *pinned = table > 0 ? store_pin(w->node->store, rowset, &path) : NULL;
	if (!pinned)
		return;
	store_unpin(w->node->store, pinned);
	pthread_mutex_lock(&w->lock);
	if (json_object_size(w->places) < PLACES_MAX && !place_of(w, str_of(path), false))
		adopt(w, str_of(path), table);
	pthread_mutex_unlock(&w->lock);
}

/* ---- warming ---- */

static bool is_busy(void *arg)
{
	const struct node_warmer *w = arg;
	return w->stop || w->node->state != NODE_RUNNING || w->node->loads ||
	       node_tasks_running(w->node->tasks);
}

static json_t *recent_names(json_t *days)
{
	json_t *names = json_array(), *day;
	const char *name;
	json_object_foreach(days, name, day)
	{
		if (json_integer_value(day) >= today() - RECENT_DAYS)
			json_array_append_new(names, json_string(name));
	}
	return names;
}

static json_t *list_segments(const char *directory)
{
	json_t *files = json_object();
	DIR *d = opendir(directory);
	for (const struct dirent *e;
	     d && json_object_size(files) < FILES_MAX && (e = readdir(d));) {
		autofree char *path = xasprintf("%s/%s", directory, e->d_name);
		if (str_ends(str_of(path), SEGMENT_SUFFIX))
			json_object_set_new(files, path, json_true());
	}
	if (d)
		(void)closedir(d);
	return files;
}

/* What is to be in the cache, in the form of `done`; NULL if it is there. */
static json_t *wanted(struct node_warmer *w, const char *name)
{
	struct stat st = { 0 };
	const bool dropped = *name == '/' && stat(name, &st) < 0;
	pthread_mutex_lock(&w->lock);
	if (dropped)
		json_object_del(w->places, name);
	const json_t *place = json_object_get(w->places, name);
	json_t *version = json_pack("[I, I, I]", (json_int_t)data_get_int(place, "change", 0),
	                            (json_int_t)st.st_mtim.tv_sec, (json_int_t)st.st_mtim.tv_nsec),
	       *now = NULL;
	if (place &&
	    !json_equal(version, json_object_get(json_object_get(w->done, name), "version")))
		now = json_pack("{s:O, s:o, s:o, s:I, s:o*}", "version", version, "columns",
		                recent_names(json_object_get(place, "columns")), "keys",
		                recent_names(json_object_get(place, "keys")), "table",
		                (json_int_t)data_get_int(place, "table", 0), "files",
		                json_copy(json_object_get(place, "files")));
	pthread_mutex_unlock(&w->lock);
	json_decref(version);
	if (now && st.st_nlink)
		json_object_set_new(now, "files", list_segments(name));
	return now;
}

/* The scaler does not count this time as work. Returns false if the request has yielded and must be repeated. Other failures are not
 * retried. */
static bool run_idle(struct node_warmer *w, const struct node_limits *limits, json_t *request,
                     json_t **ret_reply)
{
	node_work_begin(NODE_WORK_WARMING);
	(void)node_executors_run(w->node->executors, limits, request, deadline_in(REQUEST_MS),
	                         is_busy, w, ret_reply, &(struct err)ERR_INIT);
	node_work_end(NODE_WORK_WARMING);
	return !data_get_bool(*ret_reply, "cancelled", false) &&
	       !data_is(*ret_reply, "error.code", RPC_E_CANCELLED);
}

/* Returns the pages that it read. */
static int64_t warm_place(struct node_warmer *w, const char *name)
{
	_cleanup_json_ json_t *now = wanted(w, name), *files = json_array(), *reply = NULL;
	const json_t *before = json_object_get(w->done, name);
	const bool same = json_equal(data_get(now, "columns"), data_get(before, "columns")) &&
	                  json_equal(data_get(now, "keys"), data_get(before, "keys"));
	const char *path;
	json_t *ignored;
	json_object_foreach(json_object_get(now, "files"), path, ignored)
	{
		if (!same || !json_object_get(json_object_get(before, "files"), path))
			json_array_append_new(files, json_string(path));
	}
	bool ended = true;
	if (json_array_size(files))
		ended = run_idle(
			w, NULL,
			json_pack("{s:s, s:o*, s:{s:s, s:O, s:O, s:O, s:O}}", "op", "run", "stream",
		                  *name == '/' ? NULL : json_pack("{s:O}", "objects", files),
		                  "output", "kind", "warm", "files", files, "columns",
		                  data_get(now, "columns"), "keys", data_get(now, "keys"), "table",
		                  data_get(now, "table")),
			&reply);
	if (now && ended)
		json_object_set(w->done, name, now);
	return data_get_int(reply, "pages", 0);
}

static bool executor_has_ended(struct node_warmer *w)
{
	struct exec_stats executors;
	node_executors_stats(w->node->executors, &executors);
	const uint64_t before = w->crashes;
	w->crashes = executors.crashes + executors.kills;
	return w->crashes != before;
}

static void warm_all(struct node_warmer *w)
{
	int64_t pages = 0;
	const char *known;
	json_t *place;
	void *next;
	if (executor_has_ended(w)) /* and its cache with it */
		json_object_clear(w->done);
	pthread_mutex_lock(&w->lock);
	json_object_foreach_safe(w->places, next, known, place)
	{
		if (data_get_int(place, "day", 0) < today() - RECENT_DAYS)
			json_object_del(w->places, known);
	}
	json_object_foreach_safe(w->done, next, known, place)
	{
		if (!json_object_get(w->places, known))
			json_object_del(w->done, known);
	}
	_cleanup_json_ json_t *names = data_keys(w->places);
	pthread_mutex_unlock(&w->lock);
	DATA_EACH(name, names)
		pages += is_busy(w) ? 0 : warm_place(w, data_str(name).p);
	(void)executor_has_ended(w); /* if warming ended it, a repetition would too */
	w->node->count.warmed_pages += (uint64_t)pages;
}

/* ---- summaries ---- */

static void add_backlog(struct node_warmer *w, const struct node_limits *limits)
{
	pthread_mutex_lock(&w->lock);
	if (!w->n_backlogs)
		pthread_cond_signal(&w->wake);
	size_t at = 0;
	while (at < w->n_backlogs && strcmp(w->backlogs[at].group, limits->group) != 0)
		at++;
	if (at < BACKLOGS_MAX) {
		w->backlogs[at] = *limits;
		w->n_backlogs += at == w->n_backlogs;
	}
	pthread_mutex_unlock(&w->lock);
}

void node_warmer_note_backlog(struct node_warmer *w, const struct node_limits *limits,
                              const json_t *reply)
{
	const json_t *backlog = json_object_get(reply, "backlog");
	if (!backlog)
		return;
	w->node->count.summary_query_rows += (uint64_t)data_get_int(backlog, "rows", 0);
	/* With a limit of its own, a task has any of several executors. */
	if (limits && !limits->mem_limit && data_get_bool(backlog, "idle_work", false))
		add_backlog(w, limits);
}

static bool take_backlog(struct node_warmer *w, struct node_limits *ret)
{
	pthread_mutex_lock(&w->lock);
	const bool any = w->n_backlogs > 0;
	if (any)
		*ret = w->backlogs[--w->n_backlogs];
	pthread_mutex_unlock(&w->lock);
	return any;
}

static void finish_summaries(struct node_warmer *w)
{
	for (struct node_limits limits; !is_busy(w) && take_backlog(w, &limits);) {
		_cleanup_json_ json_t *reply = NULL;
		json_t *request = json_pack("{s:s, s:{s:s, s:b}}", "op", "run", "output", "kind",
		                            "warm", "summaries", 1);
		const bool ended = run_idle(w, &limits, request, &reply);
		const int64_t rows = data_get_int(reply, "rows", 0);
		w->node->count.summary_idle_rows += (uint64_t)rows;
		if (!ended || rows)
			add_backlog(w, &limits);
		if (!ended)
			return;
	}
}

/* ---- the thread ---- */

/* Losing it costs only time. */
static void save(struct node_warmer *w)
{
	struct err err = ERR_INIT;
	pthread_mutex_lock(&w->lock);
	autofree char *text = w->saved == w->changes ? NULL : data_json_text(w->places);
	w->saved = w->changes;
	pthread_mutex_unlock(&w->lock);
	if (text && fd_write_file(w->path, text, strlen(text), 0600, &err) < 0)
		log_debug("recent columns are not saved: %s", err.msg);
}

/* Returns false if the warmer was woken or stopped. */
static bool rest(struct node_warmer *w, int64_t until_ms)
{
	pthread_mutex_lock(&w->lock);
	const struct timespec at =
		clock_timespec(w->n_backlogs ? clock_mono_ms() + BACKLOG_MS : until_ms);
	const bool has_rested =
		!w->stop && pthread_cond_clockwait(&w->wake, &w->lock, CLOCK_MONOTONIC, &at) != 0;
	pthread_mutex_unlock(&w->lock);
	return has_rested;
}

static void *run(void *arg)
{
	enum { TICKS_PER_SAVE = 5 };
	struct node_warmer *w = arg;
	for (unsigned tick = 1; !w->stop; tick++) {
		warm_all(w);
		const int64_t until_ms = clock_mono_ms() + TICK_MS;
		while (!w->stop && clock_mono_ms() < until_ms)
			if (rest(w, until_ms))
				finish_summaries(w);
		if (tick % TICKS_PER_SAVE == 0)
			save(w);
	}
	save(w);
	return NULL;
}

struct node_warmer *node_warmer_new(struct node *n)
{
	struct node_warmer *w = xcalloc(1, sizeof(*w));
	_cleanup_buf_ struct buf text = BUF_INIT(STATE_BYTES_MAX);
	struct err ignored = ERR_INIT;
	w->node = n;
	w->path = xasprintf("%s/recent_columns.json", n->config.storage_path);
	w->done = json_object();
	if (fd_read_file(w->path, &text, &ignored) < 0 ||
	    data_json_parse(buf_str(&text), &w->places, &ignored) < 0 ||
	    !json_is_object(w->places)) {
		json_decref(w->places);
		w->places = json_object();
	}
	const char *name;
	json_t *place;
	json_object_foreach(w->places, name, place) json_object_del(place, "change");
	pthread_mutex_init(&w->lock, NULL);
	pthread_cond_init(&w->wake, NULL);
	return w;
}

void node_warmer_start(struct node_warmer *w)
{
	w->started = pthread_create(&w->thread, NULL, run, w) == 0;
}

void node_warmer_free(struct node_warmer *w)
{
	pthread_mutex_lock(&w->lock);
	w->stop = true;
	pthread_cond_signal(&w->wake);
	pthread_mutex_unlock(&w->lock);
	if (w->started)
		pthread_join(w->thread, NULL);
	pthread_cond_destroy(&w->wake);
	pthread_mutex_destroy(&w->lock);
	json_decref(w->places);
	json_decref(w->done);
	free(w->path);
	free(w);
}
