#include "engine/local/local.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "engine/local/local_priv.h"
#include "lib/base/fd.h"

enum { READY_MS = 60000, END_MS = 10000 };

struct engine {
	char *dir;
	struct local_part parts[LOCAL_PARTS_MAX];
	size_t n;
};

int local_lock(const char *dir, int *ret, struct err *err)
{
	autofree char *path = xasprintf("%s/run/lock", dir);
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_errno(err, "%s", path);
	while (flock(fd, LOCK_EX) < 0)
		if (errno != EINTR)
			return err_errno(err, "%s", path);
	*ret = TAKE_FD(fd);
	return 0;
}

static void cn_name(int i, char out[8])
{
	(void)snprintf(out, 8, "cn%d", i % 10);
}

static int read_parts(struct engine *e, const struct local_ask *ask, struct err *err)
{
	autofree char *fe = xasprintf("%s/fe.conf", e->dir);
	int there = local_count_cn(e->dir), rc = 0;
	int wanted = ask->compute_nodes >= 0 ? ask->compute_nodes : fd_exists(fe) ? there : 1;
	int port = ask->port ? ask->port : LOCAL_PORT;
	for (int i = -2; rc == 0 && i < (wanted > there ? wanted : there); i++) {
		char name[8];
		cn_name(i < 0 ? 0 : i, name);
		struct local_part *p = &e->parts[e->n];
		rc = local_part_read(e->dir,
		                     i == -2   ? "fe"
		                     : i == -1 ? "be"
		                               : name,
		                     ask, port, p, err);
		p->leaves = i >= wanted;
		e->n += rc == 0;
		/* A CN that is added later follows fe.conf, also without --port. */
		port = local_port_of(&e->parts[0], "query_port");
	}
	if (rc == 0 && ask->port && ask->port != port)
		return err_set(err, -EINVAL,
		               "%s was created with port %d, which cannot be changed; omit --port "
		               "or choose another directory",
		               e->dir, port);
	return rc;
}

static int start_parts(struct engine *e, size_t *ret_started, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < e->n; i++)
		if (!e->parts[i].pid && !e->parts[i].leaves)
			rc = local_ports_free(&e->parts[i], err);
	if (rc == -EADDRINUSE)
		return err_set(
			err, rc,
			"%s; is another engine running? Start a new directory with --port %d",
			err->msg, LOCAL_PORT + 100);
	/* What a crash left of objects that were being written. */
	autofree char *aside = xasprintf("%s/buckets/.aside", e->dir);
	bool none = true;
	for (size_t i = 0; i < e->n; i++)
		none = none && !e->parts[i].pid;
	if (rc == 0 && none)
		rc = fd_rm_rf(aside, err);
	for (size_t i = 0; rc == 0 && i < e->n; i++)
		if (!e->parts[i].pid && !e->parts[i].leaves) {
			rc = local_spawn(e->dir, &e->parts[i], err);
			++*ret_started;
		}
	return rc;
}

/* Workers first: they tell the front end that they leave. */
static void end_new(const struct engine *e)
{
	for (size_t i = e->n; i-- > 0;)
		if (e->parts[i].is_new)
			local_end(e->dir, e->parts[i].name, deadline_in(END_MS));
}

/* Compute nodes keep nothing but copies. */
static int remove_leaving(struct engine *e, struct err *err)
{
	int rc = 0;
	for (; rc == 0 && e->parts[e->n - 1].leaves; e->n--) {
		const char *name = e->parts[e->n - 1].name;
		local_end(e->dir, name, deadline_in(END_MS));
		autofree char *conf = xasprintf("%s/%s.conf", e->dir, name);
		autofree char *data = xasprintf("%s/%s", e->dir, name);
		rc = fd_rm_rf(data, err);
		if (rc == 0)
			rc = fd_rm_rf(conf, err);
	}
	return rc;
}

/* One that was killed a moment ago was still there when it was looked for: it is started like the others. */
static bool forget_ended(struct engine *e)
{
	bool some = false;
	for (size_t i = 0; i < e->n; i++) {
		struct local_part *p = &e->parts[i];
		if (p->is_new || !p->pid || local_running(e->dir, p->name))
			continue;
		p->pid = 0;
		some = true;
	}
	return some;
}

int local_start(const struct local_ask *ask, struct local_up *ret, struct err *err)
{
	struct engine e = { 0 };
	struct local_up up = { 0 };
	_cleanup_(fd_closep) int held = -1;
	int rc = local_open_dir(ask->dir, true, &e.dir, err);
	if (rc == 0)
		rc = local_lock(e.dir, &held, err);
	if (rc == 0)
		rc = read_parts(&e, ask, err);
	bool again = rc == 0;
	while (again) {
		rc = start_parts(&e, &up.started, err);
		if (rc == 0)
			rc = local_join(e.dir, e.parts, e.n, deadline_in(READY_MS), err);
		again = rc == -ECHILD && forget_ended(&e);
	}
	if (rc == 0)
		rc = remove_leaving(&e, err);
	if (rc == 0)
		rc = local_supervisor_start(e.dir, e.parts, e.n, err);
	if (rc < 0) {
		end_new(&e);
		free(e.dir);
		return rc;
	}
	up.dir = e.dir;
	up.sql_port = local_port_of(&e.parts[0], "query_port");
	up.http_port = local_port_of(&e.parts[0], "http_port");
	up.compute_nodes = (int)e.n - 2;
	*ret = up;
	return 0;
}

int local_stop(const char *dir, size_t *ret_ended, struct err *err)
{
	autofree char *path = NULL;
	_cleanup_(fd_closep) int held = -1;
	int rc = local_open_dir(dir, false, &path, err);
	autofree char *run = rc == 0 ? xasprintf("%s/run", path) : NULL;
	if (rc == 0 && !fd_exists(run))
		rc = err_set(err, -ENOENT, "%s: holds no engine", path);
	if (rc == 0)
		rc = local_lock(path, &held, err);
	if (rc < 0)
		return rc;
	local_supervisor_stop(path);
	*ret_ended = 0;
	for (int i = LOCAL_CN_MAX + 1; i >= 0; i--) {
		char cn[8];
		cn_name(i < 2 ? 0 : i - 2, cn);
		const char *name = i == 0 ? "fe" : i == 1 ? "be" : cn;
		*ret_ended += local_running(path, name) != 0;
		local_end(path, name, deadline_in(END_MS));
	}
	return 0;
}
