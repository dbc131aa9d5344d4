#include "engine/executor/process/serve.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "engine/executor/db/memory.h"
#include "engine/executor/db/meter.h"
#include "engine/executor/input/warm.h"
#include "engine/executor/task/parse.h"
#include "engine/executor/preagg/preagg.h"
#include "engine/executor/preagg/slots.h"
#include "engine/executor/preagg/spill.h"
#include "engine/executor/process/sandbox.h"
#include "engine/executor/scan/source.h"
#include "engine/executor/scan/stream.h"
#include "engine/executor/task/task.h"
#include "engine/common/exec/exec.h"
#include "engine/common/exec/frame.h"
#include "engine/common/exec/mappings.h"
#include "engine/common/exec/shared_files.h"
#include "engine/common/exec/progress.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/fd_space.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { QUEUE_MAX = 4096, INTERRUPT_MS = 20, PARSE_CPU_S = 20 };
enum { FOLLOW_MS = 100, MAPPINGS_MS = 1000 };

struct job {
	int64_t id;
	json_t *request;
	struct duck_task task;
	bool running;
	bool is_idle_work; /* True if the job yields to any other job. */
	json_t *progress;  /* the request's, or NULL */
	struct job *next;
};

struct server {
	struct duck *duck;
	int fd;
	pthread_mutex_t lock, write_lock;
	pthread_cond_t work;
	struct job *jobs; /* waiting and running, oldest first */
	size_t n_jobs;
	bool closing;
	pthread_t *threads; /* started on demand by the reading thread */
	size_t n_threads, concurrency;
	struct deadline next_report, next_mappings;
	int64_t memory_limit; /* that is still to be set; 0: none. The reading thread's */
	struct exec_received_files *files; /* likewise */
};

static int send_frame(struct server *s, struct buf *frame, struct err *err)
{
	(void)pthread_mutex_lock(&s->write_lock);
	int rc = fd_write_all(s->fd, frame->p, frame->len, err);
	(void)pthread_mutex_unlock(&s->write_lock);
	return rc;
}

static int reply(struct server *s, int64_t id, json_t *j /* stolen */, struct err *err)
{
	(void)json_object_set_new(j, "id", json_integer((json_int_t)id));
	_cleanup_buf_ struct buf frame = BUF_INIT(EXEC_MESSAGE_MAX + 64);
	int rc = exec_frame_add(&frame, j, err);
	if (rc < 0) {
		json_t *refusal = duck_refusal(err);
		(void)json_object_set_new(refusal, "id", json_integer((json_int_t)id));
		buf_reset(&frame);
		rc = exec_frame_add(&frame, refusal, err);
		json_decref(refusal);
	}
	json_decref(j);
	return rc < 0 ? rc : send_frame(s, &frame, err);
}

/* Folders that statements may use: those for reading, those for writing, the one for spilling. */
static json_t *all_dirs(const json_t *open, json_t *write_dirs)
{
	json_t *all = json_deep_copy(write_dirs);
	(void)json_array_extend(all, json_object_get(open, "read_dirs"));
	return all;
}

static int open_duck(const json_t *open, bool parser, bool sandbox, struct duck **ret,
                     int *ret_landlock, struct err *err)
{
	static const int64_t slack = 1024LL * 1024 * 1024;
	const char *temp = data_get_str(open, "temp_dir");
	_cleanup_json_ json_t *write_dirs = json_array();
	(void)json_array_extend(write_dirs, json_object_get(open, "write_dirs"));
	if (temp)
		(void)json_array_append_new(write_dirs, json_string(temp));
	_cleanup_json_ json_t *dirs = all_dirs(open, write_dirs);
	struct duck_config config = {
		.memory_limit = data_get_int(open, "memory_limit", 256 << 20),
		.temp_limit = data_get_int(open, "temp_limit", 0),
		.threads = (int)data_get_int(open, "threads", 1),
		.group = data_get_str(open, "group"),
		.temp_dir = temp,
		.dirs = dirs,
	};
	/* RLIMIT_DATA counts whole stacks, though little of them is ever resident. */
	int helpers = config.threads < 16 ? 4 * config.threads : 64; /* of scans and memtables */
	int64_t stacks = (config.threads + helpers + data_get_int(open, "concurrency", 1)) *
	                 DUCK_STACK_BYTES;
	/* The allocators reserve addresses in growing steps. A refused step would fail a small allocation, and abort the process. */
	int64_t reserved = parser ? 0 : config.memory_limit;
	struct duck_sandbox box = { json_object_get(open, "read_dirs"), write_dirs,
		                    data_get_int(open, "rss_limit", 0) + reserved + stacks + slack,
		                    parser };
	preagg_spill_configure(temp, config.temp_limit);
	preagg_slots_configure(config.memory_limit);
	/* Threads inherit the walls, so these come before DuckDB starts its own. */
	int rc = sandbox ? duck_sandbox_enter(&box, ret_landlock, err) : 0;
	return rc < 0 ? rc : duck_open(&config, ret, err);
}

/* The first message configures. */
static int begin(struct server *s, bool parser, bool sandbox, struct err *err)
{
	_cleanup_json_ json_t *open = NULL;
	int rc = exec_frame_read(s->fd, &open, err);
	if (rc != 0)
		return rc;
	const char *op = data_get_str(open, "op");
	if (!op || strcmp(op, "open") != 0)
		return err_set(err, -EBADMSG, "the first message must be open");
	int64_t concurrency = data_get_int(open, "concurrency", 1);
	if (concurrency < 1 || concurrency > QUEUE_MAX)
		return err_set(err, -EINVAL, "concurrency: 1 to %d", QUEUE_MAX);
	s->concurrency = (size_t)concurrency;
	int abi = 0;
	rc = open_duck(open, parser, sandbox, &s->duck, &abi, err);
	if (rc < 0)
		return rc;
	s->duck->rss_limit = data_get_int(open, "rss_limit", 0);
	return reply(s, data_get_int(open, "id", 0),
	             json_pack("{s:b, s:i}", "ok", 1, "landlock", abi), err);
}

int duck_serve_parser(int fd, bool sandbox, struct err *err)
{
	struct server s = { .fd = fd };
	(void)pthread_mutex_init(&s.write_lock, NULL);
	int rc = begin(&s, true, sandbox, err);
	struct deadline next_follow = { 0 };
	while (rc == 0) {
		_cleanup_json_ json_t *request = NULL;
		rc = exec_frame_read(fd, &request, err);
		if (rc != 0)
			break;
		if (sandbox)
			duck_sandbox_cpu(PARSE_CPU_S);
		if (deadline_passed(next_follow)) {
			duck_memory_follow();
			next_follow = deadline_in(FOLLOW_MS);
		}
		_cleanup_buf_ struct buf text = BUF_INIT(EXEC_MESSAGE_MAX),
					 frame = BUF_INIT(EXEC_MESSAGE_MAX + 64);
		duck_parse(s.duck, request, &text);
		rc = exec_frame_add_text(&frame, buf_cstr(&text), text.len, err);
		if (rc == 0)
			rc = send_frame(&s, &frame, err);
	}
	duck_close(s.duck);
	(void)pthread_mutex_destroy(&s.write_lock);
	return rc == EXEC_FRAME_END ? 0 : rc;
}

static struct job *next_waiting(struct server *s)
{
	struct job *j = s->jobs;
	while (j && j->running)
		j = j->next;
	return j;
}

static void remove_job(struct server *s, struct job *job)
{
	struct job **at = &s->jobs;
	while (*at != job)
		at = &(*at)->next;
	*at = job->next;
	s->n_jobs--;
}

static void add_backlog(json_t *answer)
{
	const struct preagg_backlog b = preagg_backlog_take();
	if (b.has_idle_work || b.query_rows)
		(void)json_object_set_new(answer, "backlog",
		                          json_pack("{s:b, s:I}", "idle_work", (int)b.has_idle_work,
		                                    "rows", (json_int_t)b.query_rows));
}

static void run_job(struct server *s, struct job *job)
{
	struct scan_stream *stream = scan_stream_open(job->request, &job->task.session.cancelled);
	const uint64_t disk_full = err_disk_full_count();
	/* It is no task for the meter, or a query that arrives meanwhile would get fewer threads. */
	json_t *j = job->is_idle_work
	                    ? duck_warm(json_object_get(job->request, "output"),
	                                s->duck->memory_limit, &job->task.session.cancelled)
	                    : duck_task_run(s->duck, &job->task, job->request);
	if (err_disk_full_count() != disk_full)
		(void)json_object_set_new(json_object_get(j, "error"), "disk_full", json_true());
	(void)pthread_mutex_lock(&s->lock);
	remove_job(s, job); /* nobody cancels it from here on */
	const bool counts_mappings = deadline_passed(s->next_mappings);
	if (counts_mappings)
		s->next_mappings = deadline_in(MAPPINGS_MS);
	(void)pthread_mutex_unlock(&s->lock);
	if (counts_mappings)
		(void)json_object_set_new(j, EXEC_MAPPINGS, json_integer(duck_memory_mappings()));
	duck_task_close(&job->task);
	scan_stream_close(stream);
	if (!job->is_idle_work)
		add_backlog(j);
	struct err err = ERR_INIT;
	/* Another statement broke it: without an answer this one runs again in the next executor. */
	bool innocent = atomic_load(&s->duck->broken) &&
	                strstr(data_text(j, "error.message"), "previous fatal error");
	if (!innocent && reply(s, job->id, j, &err) < 0)
		log_warn("reply lost: %s", err.msg);
	json_decref(job->progress);
	json_decref(job->request);
	free(job);
	if (atomic_load(&s->duck->broken)) {
		log_error("DuckDB is beyond use; a new executor will follow");
		_exit(70);
	}
}

static void *worker(void *arg)
{
	struct server *s = arg;
	(void)pthread_mutex_lock(&s->lock);
	for (;;) {
		struct job *job = next_waiting(s);
		if (job) {
			job->running = true;
			(void)pthread_mutex_unlock(&s->lock);
			run_job(s, job);
			(void)pthread_mutex_lock(&s->lock);
		} else if (s->closing) {
			break;
		} else {
			(void)pthread_cond_wait(&s->work, &s->lock);
		}
	}
	(void)pthread_mutex_unlock(&s->lock);
	return NULL;
}

/* Whether one of the jobs is still to be interrupted; interrupts them: an interrupt is lost between statements. */
static bool interrupt_cancelled(struct server *s)
{
	bool any = false;
	(void)pthread_mutex_lock(&s->lock);
	for (struct job *j = s->jobs; j; j = j->next)
		if (atomic_load(&j->task.session.cancelled)) {
			duck_task_cancel(&j->task);
			any = true;
		}
	(void)pthread_mutex_unlock(&s->lock);
	return any;
}

static void cancel(struct server *s, int64_t id)
{
	(void)pthread_mutex_lock(&s->lock);
	for (struct job *j = s->jobs; j; j = j->next)
		if (j->id == id || id < 0)
			duck_task_cancel(&j->task);
	(void)pthread_mutex_unlock(&s->lock);
}

static bool add_thread(struct server *s)
{
	bool added = s->n_threads < s->concurrency &&
	             pthread_create(&s->threads[s->n_threads], NULL, worker, s) == 0;
	s->n_threads += added;
	return added;
}

static int enqueue(struct server *s, int64_t id, json_t *request /* stolen */, struct err *err)
{
	struct job *job = xcalloc(1, sizeof(*job));
	job->id = id;
	job->request = request;
	job->is_idle_work = data_is(request, "output.kind", "warm");
	(void)pthread_mutex_lock(&s->lock);
	struct job **at = &s->jobs;
	for (; *at; at = &(*at)->next)
		if ((*at)->is_idle_work)
			duck_task_cancel(&(*at)->task);
	bool full = s->n_jobs >= QUEUE_MAX;
	if (!full) {
		job->progress = json_deep_copy(json_object_get(request, "progress"));
		*at = job;
		s->n_jobs++;
		if (s->n_jobs > s->n_threads)
			(void)add_thread(s); /* or it waits for a running one */
	}
	(void)pthread_mutex_unlock(&s->lock);
	(void)pthread_cond_signal(&s->work); /* unlocked, or the thread would wake only to block */
	if (!full)
		return 0;
	json_decref(job->request);
	free(job);
	struct err why = ERR_INIT;
	(void)err_set(&why, -EBUSY, "executor has %d tasks waiting", QUEUE_MAX);
	return reply(s, id, duck_refusal(&why), err);
}

static int dispatch(struct server *s, json_t *request /* stolen */, struct err *err)
{
	const char *op = data_get_str(request, "op");
	int64_t id = data_get_int(request, "id", 0);
	struct err why = ERR_INIT;
	if (data_get_bool(request, "shares", false) &&
	    exec_files_restore(s->files, request, err) < 0) {
		json_decref(request);
		return -EBADMSG;
	}
	if (op && strcmp(op, "run") == 0)
		return enqueue(s, id, request, err);
	int rc = 0;
	if (op && strcmp(op, "cancel") == 0) {
		cancel(s, data_get_int(request, "target", 0));
	} else if (op && strcmp(op, "limits") == 0) {
		s->memory_limit = data_get_int(request, "memory_limit", s->memory_limit);
		if (json_object_get(request, "temp_limit"))
			duck_limit_spill(s->duck, data_get_int(request, "temp_limit", 0));
	} else {
		(void)err_set(&why, -EIO, "op is not run, cancel or limits");
		rc = reply(s, id, duck_refusal(&why), err);
	}
	json_decref(request);
	return rc;
}

/* Returns whether another report will be due. An empty report tells the worker that this process still responds. */
static bool report_progress(struct server *s)
{
	_cleanup_json_ json_t *tasks = deadline_passed(s->next_report) ? json_array() : NULL;
	(void)pthread_mutex_lock(&s->lock);
	const bool any = s->jobs != NULL;
	for (const struct job *j = s->jobs; j; j = j->next) {
		uint64_t scanned = 0, rows = 0;
		if (!tasks || !j->progress || !j->running)
			continue;
		scan_progress(&j->task, &scanned, &rows);
		json_t *stats = duck_meter_report(s->duck->meter, &j->task);
		if (rows || stats)
			json_array_append_new(tasks,
			                      json_pack("{s:o, s:I, s:I, s:o*}", "of",
			                                json_deep_copy(j->progress), "scanned",
			                                (json_int_t)scanned, "rows",
			                                (json_int_t)rows, "stats", stats));
	}
	(void)pthread_mutex_unlock(&s->lock);
	if (tasks)
		s->next_report = deadline_in(EXEC_PROGRESS_MS);
	if (tasks && any)
		(void)reply(s, -1, json_pack("{s:O}", "progress", tasks), &(struct err)ERR_INIT);
	return any;
}

static int read_requests(struct server *s, struct err *err)
{
	for (;;) {
		struct err why = ERR_INIT;
		if (s->memory_limit && duck_set_memory(s->duck, s->memory_limit, &why) == 0)
			s->memory_limit = 0;
		bool interrupting = interrupt_cancelled(s), reporting = report_progress(s);
		struct pollfd p = { .fd = s->fd, .events = POLLIN, .revents = 0 };
		int n = poll(&p, 1,
		             interrupting      ? INTERRUPT_MS
		             : s->memory_limit ? DUCK_METER_MS
		             : reporting       ? EXEC_PROGRESS_MS
		                               : -1);
		if (n == 0 || (n < 0 && errno == EINTR))
			continue;
		json_t *request = NULL;
		int rc = exec_frame_read(s->fd, &request, err);
		if (rc == 0)
			rc = dispatch(s, request, err);
		if (rc != 0)
			return rc;
	}
}

/* duck_emit_small() selects no optimizers, so the faulty ones must be off before the first task. */
static int select_optimizers(struct duck *d, struct err *err)
{
	_cleanup_(duck_session_close) struct duck_session session = { .duck = d, .optimizers = "" };
	const int rc = duck_session_connect(&session, err);
	return rc < 0 ? rc : duck_session_ready(&session, err);
}

int duck_serve_executor(int fd, bool sandbox, struct err *err)
{
	struct server s = { .fd = fd };
	(void)pthread_mutex_init(&s.lock, NULL);
	(void)pthread_mutex_init(&s.write_lock, NULL);
	(void)pthread_cond_init(&s.work, NULL);
	int rc = begin(&s, false, sandbox, err);
	if (rc == 0)
		rc = select_optimizers(s.duck, err);
	if (rc == 0)
		rc = duck_meter_start(s.duck, &s.duck->meter, err);
	s.files = xcalloc(1, sizeof(*s.files));
	s.threads = xcalloc(s.concurrency + 1, sizeof(*s.threads));
	if (rc == 0 && !add_thread(&s))
		rc = err_set(err, -EAGAIN, "cannot start threads");
	if (rc == 0)
		rc = read_requests(&s, err);
	(void)pthread_mutex_lock(&s.lock);
	s.closing = true;
	(void)pthread_cond_broadcast(&s.work);
	(void)pthread_mutex_unlock(&s.lock);
	cancel(&s, -1);
	while (interrupt_cancelled(&s))
		clock_sleep_ms(INTERRUPT_MS);
	for (size_t i = 0; i < s.n_threads; i++)
		(void)pthread_join(s.threads[i], NULL);
	free(s.threads);
	exec_received_files_free(s.files);
	duck_meter_stop(s.duck ? s.duck->meter : NULL);
	duck_close(s.duck);
	return rc == EXEC_FRAME_END ? 0 : rc;
}
