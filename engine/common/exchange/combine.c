#include "engine/common/exchange/combine.h"

#include <errno.h>
#include <sys/stat.h>

#include "engine/common/exchange/block.h"

static int read_fd(void *arg, uint64_t offset, void *to, size_t len, struct err *err)
{
	return xchg_pread_exact(*(int *)arg, offset, to, len, err);
}

static int read_header(struct xchg_run run, uint32_t count, const struct xchg_header *like,
                       struct xchg_header *ret, struct err *err)
{
	struct stat st;
	if (fstat(run.fd, &st) < 0)
		return err_errno(err, "cannot read exchange file");
	const struct xchg_source source = { read_fd, &run.fd, (uint64_t)st.st_size };
	int rc = xchg_header_read(&source, ret, err);
	if (rc == 0 &&
	    ((uint64_t)run.first + count > ret->n_partitions || ret->n_columns != like->n_columns))
		return err_set(err, -EBADMSG, "exchange files of other partitions or columns");
	return rc;
}

static int copy_partition(struct xchg_writer *w, uint32_t as, int fd, const struct xchg_header *h,
                          uint32_t i, struct err *err)
{
	uint64_t at = i ? h->partitions[i - 1].end : 0;
	return xchg_writer_stored(w, as, fd, h->len + at, h->partitions[i].end - at,
	                          h->partitions[i].rows, err);
}

int xchg_combine(const struct xchg_run *runs, size_t n, uint32_t from, uint32_t to,
                 uint32_t partitions, int fd, struct xchg_writer **ret, struct err *err)
{
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	autofree struct xchg_header *h = xcalloc(n + 1, sizeof(*h));
	int rc = from <= to && to <= partitions
	                 ? 0
	                 : err_set(err, -EINVAL, "partitions %u to %u of %u", from, to, partitions);
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = read_header(runs[i], to - from, &h[0], &h[i], err);
	if (rc == 0)
		rc = xchg_writer_new(fd, h->columns, h->n_columns, XCHG_RAW, partitions, &w, err);
	for (uint32_t p = from; rc == 0 && p < to; p++)
		for (size_t i = 0; rc == 0 && i < n; i++)
			rc = copy_partition(w, p, runs[i].fd, &h[i], runs[i].first + p - from, err);
	for (size_t i = 0; i < n; i++)
		xchg_header_clear(&h[i]);
	if (rc == 0)
		*ret = TAKE_PTR(w);
	return rc;
}
