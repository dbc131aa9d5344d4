/* The result of a query, from the worker that holds it to a reader here: whole before its first row is used. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "engine/scheduler/coord/coord_priv.h"
#include "engine/common/exchange/format.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "lib/base/fd.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

struct spool {
	struct run *r;
	int fd;
	int64_t size, checked /* the size when free space was last checked */;
	bool on_disk;
	bool broken; /* could not be written: our own fault, not the worker's */
};

/* From memory to an unlinked file. */
static int move_to_disk(struct spool *s)
{
	autofree char *path = xasprintf("%s/roost-result-XXXXXX", coord_spool_dir(s->r->c));
	_cleanup_(fd_closep) int fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return err_errno(s->r->err, "spool file %s", path);
	(void)unlink(path);
	char block[16 * 1024];
	if (lseek(s->fd, 0, SEEK_SET) < 0)
		return err_errno(s->r->err, "spool");
	for (;;) {
		ssize_t n = read(s->fd, block, sizeof(block));
		if (n < 0)
			return err_errno(s->r->err, "spool");
		if (n == 0)
			break;
		int rc = fd_write_all(fd, block, (size_t)n, s->r->err);
		if (rc < 0)
			return rc;
	}
	fd_closep(&s->fd);
	s->fd = TAKE_FD(fd);
	s->on_disk = true;
	return 0;
}

/* All results share the catalog's volume, and a catalog that cannot write stops the cluster. */
static int check_space(struct spool *s)
{
	enum { RESERVE_SHARE = 10, RESERVE_MAX = 2000 * 1000 * 1000 };
	struct statvfs volume;
	s->checked = s->size;
	if (fstatvfs(s->fd, &volume) < 0 || volume.f_bavail >= volume.f_blocks / RESERVE_SHARE ||
	    volume.f_bavail * volume.f_frsize >= RESERVE_MAX)
		return 0;
	return err_set(s->r->err, SQL_ERR(1105),
	               "The FE's meta volume has no space for this result; retry later, add a "
	               "LIMIT, or use INSERT INTO FILES()");
}

static int on_body(void *arg, int status, const char *data, size_t len)
{
	struct spool *s = arg;
	if (status != 200)
		return 0;
	s->size += (int64_t)len;
	int rc = 0;
	if (s->size > COORD_RESULT_MAX)
		rc = err_set(s->r->err, SQL_ERR(1105),
		             "The result is larger than %lld bytes: write it to a table instead",
		             (long long)COORD_RESULT_MAX);
	else if (!s->on_disk && s->size > COORD_RESULT_MEMORY)
		rc = move_to_disk(s);
	if (rc == 0 && s->size - s->checked > COORD_RESULT_MEMORY)
		rc = check_space(s);
	if (rc == 0)
		rc = fd_write_all(s->fd, data, len, s->r->err);
	s->broken = rc < 0;
	return rc;
}

/* Why the call for the result goes on no longer. */
enum stop { GO_ON, CANCELLED, SILENT };

static enum stop should_stop(const struct run *r, const struct run_task *t)
{
	if (r->job->cancelled && r->job->cancelled(r->job->arg))
		return CANCELLED;
	return coord_is_silent(r->c, &r->d->nodes[t->node]) ? SILENT : GO_ON;
}

static int run_get(struct run *r, const struct run_task *t, struct spool *s, const char *url,
                   bool *ret_again)
{
	http_reply_free(&r->fetched);
	r->fetched = (struct http_reply)HTTP_REPLY_INIT;
	r->fetch = (struct http_call){ .url = url,
		                       .bearer = r->token.len ? buf_cstr(&r->token) : NULL,
		                       .by = r->job->by,
		                       .on_body = on_body,
		                       .arg = s };
	int rc = http_batch_add(r->batch, &r->fetch, &r->fetched, r, r->err);
	if (rc < 0)
		return rc;
	struct http_done done = { 0 };
	enum stop stop = GO_ON;
	do {
		rc = http_batch_next(r->batch, deadline_in(COORD_TICK_MS), &done, r->err);
		if (rc == HTTP_BATCH_WAIT && stop == GO_ON && (stop = should_stop(r, t)) != GO_ON)
			http_batch_cancel(r->batch, r);
	} while (rc == HTTP_BATCH_WAIT || (rc == 0 && done.tag != r));
	if (rc != 0)
		return rc < 0 ? rc
		              : err_set(r->err, -EIO,
		                        "Could not fetch the result: the request to the worker was "
		                        "lost; retry the query");
	if (stop == CANCELLED)
		return err_set(r->err, SQL_ERR(1317), "Query execution was interrupted");
	if (done.rc == 0 && done.reply->status == 200)
		return 0;
	if (s->broken)
		return r->err->code;
	*ret_again = true;
	if (done.rc < 0)
		return err_set(r->err, done.rc, "Could not fetch the result: %s", done.err.msg);
	return err_set(r->err, -EIO,
	               "Could not fetch the result: the worker returned HTTP status %d",
	               done.reply->status);
}

/* The rows that came in the answer. */
static int from_answer(struct run *r, const char *data, struct xchg_reader **ret)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(RPC_INLINE_MAX);
	int rc = data_base64_decode(str_of(data), &bytes);
	if (rc < 0)
		return err_set(r->err, rc, "The worker returned a corrupt result; retry the query");
	size_t len = bytes.len;
	return xchg_reader_open_taken(buf_take(&bytes), len, ret, r->err);
}

int coord_fetch(struct run *r, const struct run_task *t, struct xchg_reader **ret, bool *ret_again)
{
	*ret_again = false;
	const char *data = data_get_str(t->answer, "data");
	if (data) {
		int bad = from_answer(r, data, ret);
		*ret_again = bad < 0;
		return bad < 0 ? -EBADMSG : 0;
	}
	_cleanup_(fd_closep) int fd = -1;
	autofree char *url = xasprintf("http://%s/rpc/v1/exchange/%s/%zu/%zu/%d?from=0&to=1",
	                               r->d->nodes[t->node].rpc, r->job->query_id, t->stage,
	                               t->task, t->attempts - 1);
	struct spool s = { .r = r, .fd = memfd_create("roost-result", MFD_CLOEXEC) };
	if (s.fd < 0)
		return err_errno(r->err, "memfd_create");
	int rc = run_get(r, t, &s, url, ret_again);
	fd = s.fd;
	if (rc < 0)
		return rc;
	struct xchg_reader *reader = NULL;
	rc = xchg_reader_open_fd(TAKE_FD(fd), &reader, r->err);
	if (rc < 0) { /* cut or damaged on the way */
		*ret_again = true;
		return err_wrap(r->err, "the result of task %zu.%zu", t->stage, t->task);
	}
	*ret = reader;
	return 0;
}
