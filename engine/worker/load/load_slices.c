#include "engine/worker/load/load_slices.h"

#include <fcntl.h>
#include <string.h>

#include "lib/base/fd.h"

struct node_slices {
	struct node_cut cut;
	char *dir, *name;
	int64_t most;
	node_slice_take take;
	void *arg;
	unsigned n;
	int fd; /* of `now`; -1: none is open */
	struct node_slice now;
};

struct node_slices *node_slices_new(const char *dir, const char *name, const struct node_cut *cut,
                                    int64_t most, node_slice_take take, void *arg)
{
	struct node_slices *s = xcalloc(1, sizeof(*s));
	*s = (struct node_slices){ .cut = *cut,
		                   .dir = xstrdup(dir),
		                   .name = xstrdup(name),
		                   .most = most,
		                   .take = take,
		                   .arg = arg,
		                   .fd = -1 };
	return s;
}

void node_slices_free(struct node_slices *s)
{
	if (!s)
		return;
	fd_closep(&s->fd);
	free(s->now.path);
	free(s->dir);
	free(s->name);
	free(s);
}

static int open_next(struct node_slices *s, struct err *err)
{
	char *path = xasprintf("%s/%s-%u", s->dir, s->name, s->n);
	free(s->now.path); /* of one that could not be opened or ended */
	s->now = (struct node_slice){ .path = path, .first = s->n == 0 };
	s->n++;
	s->fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	return s->fd < 0 ? err_errno(err, "%s", path) : 0;
}

static int add(struct node_slices *s, const char *data, size_t len, struct err *err)
{
	s->now.bytes += (int64_t)len;
	return fd_write_all(s->fd, data, len, err);
}

static int next(struct node_slices *s, struct err *err)
{
	int rc = add(s, s->cut.tail, strlen(s->cut.tail), err);
	fd_closep(&s->fd);
	if (rc < 0)
		return rc;
	struct node_slice full = s->now;
	s->now = (struct node_slice){ .path = NULL };
	rc = s->take(s->arg, full, err);
	if (rc == 0)
		rc = open_next(s, err);
	return rc < 0 ? rc : add(s, s->cut.head, strlen(s->cut.head), err);
}

int node_slices_add(struct node_slices *s, const char *data, size_t len, struct err *err)
{
	int rc = s->fd < 0 ? open_next(s, err) : 0;
	for (size_t n; rc == 0 && len > 0; data += n, len -= n) {
		n = (int64_t)len > s->most ? (size_t)s->most : len;
		ssize_t end = node_cut_next(&s->cut, data, n);
		if (end < 0 || s->now.bytes + end < s->most) {
			rc = add(s, data, n, err);
			continue;
		}
		size_t rest = (size_t)end + s->cut.skip;
		rc = add(s, data, (size_t)end, err);
		if (rc == 0)
			rc = next(s, err);
		if (rc == 0)
			rc = add(s, data + rest, n - rest, err);
	}
	return rc;
}

int node_slices_end(struct node_slices *s, struct node_slice *ret, struct err *err)
{
	int rc = s->fd < 0 ? open_next(s, err) : 0;
	fd_closep(&s->fd);
	if (rc < 0)
		return rc;
	*ret = s->now;
	s->now = (struct node_slice){ .path = NULL };
	return 0;
}
