#include "engine/executor/process/stream.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/exec/stream.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

struct duck_stream {
	const char *dir, *token;
	const atomic_bool *cancelled;
	atomic_bool broken; /* a lane may hold the rest of an abandoned read */
	pthread_mutex_t lock;
	pthread_cond_t lane_freed;
	uint64_t busy; /* a bit for each lane */
	unsigned readers;
	struct duck_stream *next;
};

/* Reads share this lock; only the start and the end of a task take it exclusively. */
static pthread_rwlock_t streams_lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
static struct duck_stream *streams;
static atomic_int n_streams;

struct duck_stream *duck_stream_open(const json_t *request, const atomic_bool *cancelled)
{
	if (!json_object_get(request, "stream"))
		return NULL;
	struct duck_stream *s = xmalloc(sizeof(*s));
	*s = (struct duck_stream){ .dir = data_text(request, "stream.dir"),
		                   .token = data_text(request, "stream.token"),
		                   .cancelled = cancelled,
		                   .lock = PTHREAD_MUTEX_INITIALIZER,
		                   .lane_freed = PTHREAD_COND_INITIALIZER };
	pthread_rwlock_wrlock(&streams_lock);
	s->next = streams;
	streams = s;
	n_streams++;
	pthread_rwlock_unlock(&streams_lock);
	return s;
}

static void wait_for_readers(struct duck_stream *s)
{
	pthread_mutex_lock(&s->lock);
	while (s->readers)
		pthread_cond_wait(&s->lane_freed, &s->lock);
	pthread_mutex_unlock(&s->lock);
}

void duck_stream_close(struct duck_stream *s)
{
	if (!s)
		return;
	s->broken = true;
	pthread_rwlock_wrlock(&streams_lock);
	struct duck_stream **at = &streams;
	while (*at != s)
		at = &(*at)->next;
	*at = s->next;
	n_streams--;
	pthread_rwlock_unlock(&streams_lock);
	wait_for_readers(s);
	pthread_cond_destroy(&s->lane_freed);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

/* NULL: the file is no stub. */
static struct duck_stream *take_lane(const struct exec_stub *stub, uint32_t *ret_lane)
{
	pthread_rwlock_rdlock(&streams_lock);
	struct duck_stream *s = streams;
	while (s && strncmp(s->token, stub->token, EXEC_TOKEN_LEN) != 0)
		s = s->next;
	if (s)
		pthread_mutex_lock(&s->lock);
	pthread_rwlock_unlock(&streams_lock);
	if (!s)
		return NULL;
	s->readers++;
	while ((*ret_lane = (uint32_t)__builtin_ctzll(~s->busy)) >= EXEC_LANES)
		pthread_cond_wait(&s->lane_freed, &s->lock);
	s->busy |= 1ULL << *ret_lane;
	pthread_mutex_unlock(&s->lock);
	return s;
}

static void give_lane(struct duck_stream *s, uint32_t lane, bool clean)
{
	pthread_mutex_lock(&s->lock);
	if (!INVARIANT_HOLDS(s->busy >> lane & 1) || !clean)
		s->broken = true;
	s->busy &= ~(1ULL << lane);
	s->readers--;
	pthread_cond_broadcast(&s->lane_freed);
	pthread_mutex_unlock(&s->lock);
}

static bool receive(const struct duck_stream *s, const struct exec_read *r, char *to)
{
	autofree char *request_path = xasprintf(EXEC_REQUEST_FIFO, s->dir),
		      *lane_path = xasprintf(EXEC_LANE_FIFO, s->dir, r->lane);
	_cleanup_(fd_closep) int requests = open(request_path, EXEC_FIFO_FLAGS);
	_cleanup_(fd_closep) int lane = open(lane_path, EXEC_FIFO_FLAGS);
	if (s->broken || requests < 0 || lane < 0 || write(requests, r, sizeof(*r)) < 0)
		return false;
	for (const char *end = to + (r->end - r->at); to < end;) {
		bool idle = poll(&(struct pollfd){ lane, POLLIN, 0 }, 1, EXEC_POLL_MS) <= 0;
		if (s->broken || *s->cancelled || (idle && !fd_exists(request_path)))
			return false;
		ssize_t n = idle ? 0 : read(lane, to, (size_t)(end - to));
		if (n < 0)
			return false;
		to += n;
	}
	return true;
}

/* pread64() is the same function of libc under a name that is not replaced. */
ssize_t duck_stream_pread(int fd, void *to, size_t len, off_t at)
{
	struct stat st;
	struct exec_stub stub;
	if (!n_streams || !len)
		return pread64(fd, to, len, at);
	if (fstat(fd, &st) < 0)
		return -1;
	if ((st.st_mode & 0777) != EXEC_STUB_MODE || st.st_size < (off_t)sizeof(stub) || at < 0 ||
	    at >= st.st_size)
		return pread64(fd, to, len, at);
	if (pread64(fd, &stub, sizeof(stub), 0) < 0)
		return -1;
	off_t end = at + (off_t)MIN(len, (size_t)EXEC_READ_MAX);
	struct exec_read r = { .file = stub.file, .at = at, .end = MIN(end, st.st_size) };
	struct duck_stream *s = take_lane(&stub, &r.lane);
	if (!s)
		return pread64(fd, to, len, at);
	bool received = receive(s, &r, to);
	give_lane(s, r.lane, received);
	if (received)
		return r.end - r.at;
	errno = EIO;
	return -1;
}
