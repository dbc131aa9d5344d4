/* A background process that restarts each part that has a pid file but does not run. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/local/local_priv.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"

#define SUPERVISOR "supervisor/main" /* apart from the parts' pid files */

enum { POLL_MS = 500, DELAY_MS = 1000, DELAY_MAX_MS = 60 * 1000, END_MS = 1000 };

struct watched {
	struct local_part part;
	int64_t seen_ms, started_ms, delay_ms;
};

static void look_at(const char *dir, struct watched *w)
{
	struct err err = ERR_INIT;
	int64_t now = clock_mono_ms();
	autofree char *file = local_pid_file(dir, w->part.name);
	if (!fd_exists(file) || local_running(dir, w->part.name)) {
		w->seen_ms = now;
		if (now - w->started_ms > DELAY_MAX_MS)
			w->delay_ms = DELAY_MS;
		return;
	}
	if (now - w->seen_ms < w->delay_ms)
		return;
	if (local_spawn(dir, &w->part, &err) < 0)
		log_error("%s has ended and could not be restarted: %s", w->part.name, err.msg);
	else
		log_warn("%s has ended and was restarted as pid=%d", w->part.name,
		         (int)w->part.pid);
	w->seen_ms = w->started_ms = now;
	w->delay_ms = w->delay_ms < DELAY_MAX_MS / 2 ? 2 * w->delay_ms : DELAY_MAX_MS;
}

/* It keeps neither the caller's pipes nor its lock open. */
static void detach(const char *dir)
{
	autofree char *log = xasprintf("%s/log/supervisor.log", dir);
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	int fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (null < 0 || fd < 0)
		_exit(EXIT_FAILURE);
	(void)setsid();
	(void)signal(SIGINT, SIG_DFL);
	(void)dup2(null, STDIN_FILENO);
	(void)dup2(fd, STDOUT_FILENO);
	(void)dup2(fd, STDERR_FILENO);
	closefrom(STDERR_FILENO + 1);
	log_init("roost-local");
}

static void supervise(const char *dir, const struct local_part *parts, size_t n)
{
	struct watched all[LOCAL_PARTS_MAX] = { 0 };
	for (size_t i = 0; i < n; i++)
		all[i] = (struct watched){ .part = parts[i],
			                   .seen_ms = clock_mono_ms(),
			                   .delay_ms = DELAY_MS };
	for (;;) {
		_cleanup_(fd_closep) int held = -1;
		clock_sleep_ms(POLL_MS);
		(void)waitpid(-1, NULL, WNOHANG);
		/* The directory was moved or deleted. */
		if (local_lock(dir, &held, NULL) < 0 || local_running(dir, SUPERVISOR) != getpid())
			return;
		for (size_t i = 0; i < n; i++)
			look_at(dir, &all[i]);
	}
}

int local_supervisor_start(const char *dir, const struct local_part *parts, size_t n,
                           struct err *err)
{
	autofree char *directory = xasprintf("%s/run/supervisor", dir);
	local_supervisor_stop(dir);
	int rc = fd_mkdir_p(directory, 0700, err);
	if (rc < 0)
		return rc;
	pid_t pid = fork();
	if (pid == 0) {
		detach(dir);
		supervise(dir, parts, n);
		_exit(0);
	}
	return pid < 0 ? err_errno(err, "could not start the supervisor")
	               : local_write_pid(dir, SUPERVISOR, pid, err);
}

void local_supervisor_stop(const char *dir)
{
	local_end(dir, SUPERVISOR, deadline_in(END_MS));
}
