#include "engine/executor/scan/stream.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/exec/blocks.h"
#include "engine/common/exec/stream.h"
#include "engine/executor/scan/object.h"
#include "engine/executor/scan/stub_index.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { ORPHAN_MS = 1000 }; /* a cancelled task that runs on for so long may own a stalled read */

struct scan_stream {
	const json_t *json;
	const char *dir;
	const atomic_bool *cancelled;
	atomic_bool ended; /* a lane may hold the rest of an abandoned reply */
	_Atomic uint64_t uploads;
	struct scan_stream *next;

	pthread_mutex_t lock; /* for what follows */
	pthread_cond_t changed;
	bool prepared; /* on first use: a task that finds all in memory makes no system call */
	struct scan_stub_index stubs;
	int calls;
	uint64_t busy; /* a bit for each lane */
	unsigned users;
};

/* A stream that stays open until route_release(), and one of its objects. */
struct route {
	struct scan_stream *stream;
	const struct scan_stub *stub;
};

/* Reads share this lock; only the start and the end of a task take it exclusively. */
static pthread_rwlock_t streams_lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
static struct scan_stream *streams;
static atomic_bool has_streamed;
static _Thread_local struct scan_stream *own;

struct scan_stream *scan_stream_open(const json_t *request, const atomic_bool *cancelled)
{
	const json_t *json = json_object_get(request, "stream");
	if (!json)
		return NULL;
	own = xmalloc(sizeof(*own));
	*own = (struct scan_stream){ .json = json,
		                     .dir = data_get_str(json, "dir"),
		                     .cancelled = cancelled,
		                     .lock = PTHREAD_MUTEX_INITIALIZER,
		                     .changed = PTHREAD_COND_INITIALIZER,
		                     .stubs.stream = json,
		                     .calls = -1 };
	pthread_rwlock_wrlock(&streams_lock);
	own->next = streams;
	streams = own;
	has_streamed = true;
	pthread_rwlock_unlock(&streams_lock);
	return own;
}

void scan_stream_close(struct scan_stream *s)
{
	if (!s)
		return;
	own = NULL;
	s->ended = true;
	pthread_rwlock_wrlock(&streams_lock);
	struct scan_stream **at = &streams;
	while (*at != s)
		at = &(*at)->next;
	*at = s->next;
	pthread_rwlock_unlock(&streams_lock);
	pthread_mutex_lock(&s->lock);
	while (s->users)
		pthread_cond_wait(&s->changed, &s->lock);
	pthread_mutex_unlock(&s->lock);
	pthread_cond_destroy(&s->changed);
	pthread_mutex_destroy(&s->lock);
	fd_closep(&s->calls);
	scan_stub_index_release(&s->stubs);
	free(s);
}

/* == finding an object's stream ============================================================================== */
static void prepare(struct scan_stream *s)
{
	if (s->prepared)
		return;
	s->prepared = true;
	autofree char *fifo = s->dir ? xasprintf(EXEC_CALL_FIFO, s->dir) : NULL;
	s->calls = fifo ? open(fifo, EXEC_FIFO_FLAGS) : -1;
}

static struct route route_through(struct scan_stream *s, const struct scan_stub *key)
{
	pthread_mutex_lock(&s->lock);
	prepare(s);
	const struct scan_stub *found = scan_stub_find(&s->stubs, key);
	s->users += found != NULL;
	pthread_mutex_unlock(&s->lock);
	return (struct route){ found ? s : NULL, found };
}

static void route_release(struct route *r)
{
	if (!r->stream)
		return;
	pthread_mutex_lock(&r->stream->lock);
	r->stream->users--;
	pthread_cond_broadcast(&r->stream->changed);
	pthread_mutex_unlock(&r->stream->lock);
}

static bool is_serving(const struct scan_stream *s)
{
	return s->dir && !s->ended && !*s->cancelled;
}

static bool is_cancelled(const struct scan_stream *s)
{
	return *s->cancelled;
}

static struct route route_among(const struct scan_stub *key,
                                bool (*fits)(const struct scan_stream *s))
{
	struct route r = { 0 };
	pthread_rwlock_rdlock(&streams_lock);
	for (struct scan_stream *s = streams; s && !r.stream; s = s->next)
		if (fits(s))
			r = route_through(s, key);
	pthread_rwlock_unlock(&streams_lock);
	return r;
}

static struct route route_to(const struct stat *st)
{
	const struct scan_stub key = { .device = st->st_dev, .inode = st->st_ino };
	const struct route r = own ? route_through(own, &key) : (struct route){ 0 };
	return r.stream ? r : route_among(&key, is_serving);
}

static bool is_stub(const char *path)
{
	return str_ends(str_of(path), EXEC_STUB_SUFFIX);
}

static struct route route_to_path(const char *path)
{
	struct stat st;
	return is_stub(path) && stat(path, &st) == 0 ? route_to(&st) : (struct route){ 0 };
}

/* == calls =================================================================================================== */
static bool worker_listens(const struct scan_stream *s)
{
	struct stat st;
	return is_serving(s) && fstat(s->calls, &st) == 0 && st.st_nlink;
}

static bool send_call(const struct route *r, struct exec_call call)
{
	const struct scan_stream *s = r->stream;
	if (!s || s->calls < 0)
		return false;
	call.object = r->stub ? r->stub->number : 0;
	while (write(s->calls, &call, sizeof(call)) < 0) {
		if (errno != EAGAIN || !worker_listens(s))
			return false;
		(void)poll(&(struct pollfd){ s->calls, POLLOUT, 0 }, 1, EXEC_POLL_MS);
	}
	return true;
}

static int open_lane(const struct scan_stream *s, unsigned lane)
{
	autofree char *path = xasprintf(EXEC_LANE_FIFO, s->dir, lane);
	int fd;
	while ((fd = open(path, EXEC_FIFO_FLAGS)) < 0 && errno == ENOENT && worker_listens(s))
		(void)nanosleep(&(struct timespec){ .tv_nsec = 200000 }, NULL);
	return fd;
}

static bool may_be_orphan(const struct route *r)
{
	if (!r->stub || r->stream == own)
		return false;
	_cleanup_(route_release) struct route other = route_among(r->stub, is_cancelled);
	return other.stream != NULL;
}

static enum exec_reply receive(const struct route *r, int lane, char *to, int64_t len)
{
	for (int64_t done = 0, orphan_ms = 0; done < len;) {
		const bool idle = poll(&(struct pollfd){ lane, POLLIN, 0 }, 1, EXEC_POLL_MS) <= 0;
		const ssize_t n = idle ? 0 : read(lane, to + done, (size_t)(len - done));
		if (n < 0 || (idle && !worker_listens(r->stream)))
			return EXEC_REPLY_ENDED;
		orphan_ms = idle && may_be_orphan(r) ? orphan_ms + EXEC_POLL_MS : 0;
		if (orphan_ms > ORPHAN_MS)
			return EXEC_REPLY_FAILED;
		done += n;
	}
	return EXEC_REPLY_DONE;
}

static uint16_t take_lane(struct scan_stream *s)
{
	uint16_t lane;
	pthread_mutex_lock(&s->lock);
	while ((lane = (uint16_t)__builtin_ctzll(~s->busy)) >= EXEC_LANES)
		pthread_cond_wait(&s->changed, &s->lock);
	s->busy |= 1ULL << lane;
	pthread_mutex_unlock(&s->lock);
	return lane;
}

static void give_lane(struct scan_stream *s, unsigned lane, bool clean)
{
	pthread_mutex_lock(&s->lock);
	if (!INVARIANT_HOLDS(s->busy >> lane & 1) || !clean)
		s->ended = true;
	s->busy &= ~(1ULL << lane);
	pthread_cond_broadcast(&s->changed);
	pthread_mutex_unlock(&s->lock);
}

static enum exec_reply ask(const struct route *r, struct exec_call call, char *to)
{
	char reply = EXEC_REPLY_ENDED;
	call.lane = take_lane(r->stream);
	_cleanup_(fd_closep) int lane =
		is_serving(r->stream) && send_call(r, call) ? open_lane(r->stream, call.lane) : -1;
	enum exec_reply transfer = lane < 0 ? EXEC_REPLY_ENDED : receive(r, lane, &reply, 1);
	if (transfer == EXEC_REPLY_DONE && reply == EXEC_REPLY_DONE && to)
		transfer = receive(r, lane, to, call.end - call.at);
	give_lane(r->stream, call.lane, transfer == EXEC_REPLY_DONE && reply != EXEC_REPLY_ENDED);
	return transfer == EXEC_REPLY_DONE ? (enum exec_reply)reply : transfer;
}

/* == reads =================================================================================================== */
static bool read_cached(const struct route *r, int64_t size, struct s3_range range, char *to)
{
	_cleanup_(exec_blocks_close) struct exec_blocks blocks = EXEC_BLOCKS_INIT;
	if (exec_blocks_open(r->stub->path, size, false, &blocks, NULL) < 0 ||
	    exec_blocks_read(&blocks, range, to) != EXEC_INTACT)
		return false;
	(void)send_call(r, (struct exec_call){ EXEC_HAS_READ, .at = range.at, .end = range.end });
	return true;
}

/* end: of the whole read, which the range begins. */
static bool read_range(const struct stat *st, struct s3_range range, int64_t end, char *to)
{
	for (;;) {
		_cleanup_(route_release) struct route r = route_to(st);
		if (!r.stream || read_cached(&r, st->st_size, range, to))
			return r.stream != NULL;
		if (end > range.end)
			(void)send_call(&r, (struct exec_call){ EXEC_WILL_READ, .at = range.at,
			                                        .end = end });
		const enum exec_reply reply = ask(
			&r, (struct exec_call){ EXEC_READ, .at = range.at, .end = range.end }, to);
		if (reply != EXEC_REPLY_ENDED || r.stream == own)
			return reply == EXEC_REPLY_DONE;
	}
}

/* pread64() is the same function of libc under a name that is not replaced. */
ssize_t scan_stream_pread(int fd, void *to, size_t len, off_t at)
{
	struct stat st;
	if (!has_streamed || !len)
		return pread64(fd, to, len, at);
	if (fstat(fd, &st) < 0)
		return -1;
	if ((st.st_mode & ALLPERMS) != EXEC_STUB_MODE || at < 0 || at >= st.st_size)
		return pread64(fd, to, len, at);
	const int64_t end = at + (int64_t)MIN(len, (size_t)(st.st_size - at));
	for (int64_t from = at; from < end; from += EXEC_READ_MAX) {
		const struct s3_range range = { from, MIN(from + EXEC_READ_MAX, end) };
		if (read_range(&st, range, end, (char *)to + (from - at)))
			continue;
		if (lseek(fd, 0, SEEK_DATA) == 0) /* an ordinary file that is read-only */
			return pread64(fd, to, len, at);
		errno = EIO;
		return -1;
	}
	return end - at;
}

void scan_object_prefetch(const char *path, int64_t at, int64_t end)
{
	_cleanup_(route_release) struct route r = route_to_path(path);
	(void)send_call(&r, (struct exec_call){ EXEC_WILL_READ, .at = at, .end = end });
}

/* == cached columns ========================================================================================== */
static struct exec_piece name_of(const struct scan_piece *p)
{
	return (struct exec_piece){ exec_column_hash(p->column), p->id };
}

int scan_piece_open(const struct scan_piece *p)
{
	autofree char *path = is_stub(p->path) ? exec_piece_file(p->path, name_of(p)) : NULL;
	return path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
}

void scan_piece_discard(const struct scan_piece *p)
{
	_cleanup_(route_release) struct route r = route_to_path(p->path);
	(void)send_call(&r, (struct exec_call){ EXEC_DISCARD_PIECE, .piece = name_of(p) });
}

char *scan_piece_begin(const struct scan_piece *p)
{
	_cleanup_(route_release) struct route r = route_to_path(p->path);
	if (!r.stream || (r.stub->uncached && *p->column) ||
	    (p->speculative && data_get_bool(r.stream->json, "crowded", false)))
		return NULL;
	const char *making = data_get_str(r.stream->json, "making");
	uint32_t draft;
	return making && getrandom(&draft, sizeof(draft), 0) == (ssize_t)sizeof(draft)
	               ? xasprintf(EXEC_DRAFT_FILE, making, (uint64_t)getpid() << 32 | draft)
	               : NULL;
}

void scan_piece_end(const struct scan_piece *p, const char *written, bool complete)
{
	_cleanup_(route_release) struct route r = route_to_path(p->path);
	const struct exec_call call = { p->replaces ? EXEC_REPLACE_PIECE : EXEC_ADD_PIECE,
		                        .piece = name_of(p),
		                        .file = strtoull(strrchr(written, '-') + 1, NULL, 16) };
	if (!complete || !send_call(&r, call))
		(void)unlink(written);
}

/* == uploads ================================================================================================= */
int scan_stream_upload(const atomic_bool *cancelled, const char *path, struct str directory,
                       int64_t *ret, struct err *err)
{
	pthread_rwlock_rdlock(&streams_lock);
	struct scan_stream *s = streams;
	while (s && s->cancelled != cancelled)
		s = s->next;
	pthread_rwlock_unlock(&streams_lock);
	if (!s || !data_get_bool(s->json, "uploads", false))
		return SCAN_STREAM_KEPT;
	pthread_mutex_lock(&s->lock);
	prepare(s);
	pthread_mutex_unlock(&s->lock);
	const struct exec_call call = { EXEC_UPLOAD, .file = s->uploads++ };
	autofree char *to = xasprintf(EXEC_UPLOAD_FILE, s->dir, call.file);
	autofree char *note = xasprintf(EXEC_UPLOAD_DIRECTORY, s->dir, call.file);
	if (directory.len && fd_write_file(note, directory.p, directory.len, 0600, err) < 0)
		return err->code;
	if (rename(path, to) < 0)
		return err_errno(err, "could not move an object to %s", to);
	if (ask(&(struct route){ .stream = s }, call, NULL) != EXEC_REPLY_DONE)
		return err_set(err, *cancelled ? -ECANCELED : -EIO, "could not upload an object");
	*ret = (int64_t)call.file;
	return 0;
}
