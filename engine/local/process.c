#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/local/local_priv.h"
#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/fd_bundle.h"
#include "lib/base/log_file.h"
#include "lib/base/str.h"

enum { STAT_STARTED = 22, POLL_MS = 20, LOG_TAIL = 4096, TEXT_MAX = 64 * 1024 * 1024 };

/* When the process began, in ticks since the machine did: with its number it is unique. 0: there is none, or it has ended and
 * nobody has taken note. */
static int64_t started(pid_t pid)
{
	_cleanup_buf_ struct buf text = BUF_INIT(4096);
	autofree char *path = xasprintf("/proc/%d/stat", (int)pid);
	int64_t ticks = 0;
	if (fd_read_file(path, &text, NULL) < 0)
		return 0;
	const char *after = strrchr(buf_cstr(&text), ')'); /* a program's name may hold anything */
	struct str rest = str_of(after ? after + 2 : ""), field = { "", 0 };
	for (int i = 3; i <= STAT_STARTED && str_split(&rest, ' ', &field); i++)
		if (i == 3 && str_eqs(field, "Z"))
			return 0;
	return str_to_i64(field, &ticks) == 0 ? ticks : 0;
}

char *local_pid_file(const char *dir, const char *name)
{
	return xasprintf("%s/run/%s.pid", dir, name);
}

pid_t local_running(const char *dir, const char *name)
{
	_cleanup_buf_ struct buf text = BUF_INIT(128);
	autofree char *path = local_pid_file(dir, name);
	struct str rest, pid;
	int64_t number = 0, ticks = 0;
	if (fd_read_file(path, &text, NULL) < 0)
		return 0;
	rest = str_trim(str_of(buf_cstr(&text)));
	if (!str_split(&rest, ' ', &pid) || str_to_i64(pid, &number) < 0 ||
	    str_to_i64(rest, &ticks) < 0 || number < 2 || number > INT_MAX)
		return 0;
	return ticks && started((pid_t)number) == ticks ? (pid_t)number : 0;
}

int local_ports_free(const struct local_part *p, struct err *err)
{
	for (size_t i = 0; i < p->n_ports; i++) {
		_cleanup_(fd_closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		const struct sockaddr_in a = { .sin_family = AF_INET,
			                       .sin_port = htons((uint16_t)p->ports[i].value),
			                       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
		int yes = 1;
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
		if (fd < 0 || bind(fd, (const struct sockaddr *)&a, sizeof(a)) < 0)
			return err_errno(err, "port %d (%s in %s.conf)", p->ports[i].value,
			                 p->ports[i].key, p->name);
	}
	return 0;
}

/* The programs lie beside this one. */
static int program(const char *name, char **ret, struct err *err)
{
	autofree char *path = fd_beside_program(name);
	if (!path)
		return err_errno(err, "/proc/self/exe");
	if (access(path, X_OK) < 0)
		return err_errno(err, "%s", path);
	*ret = TAKE_PTR(path);
	return 0;
}

static int spawn(const char *path, char *const argv[], const char *log, pid_t *ret, struct err *err)
{
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attributes;
	(void)posix_spawn_file_actions_init(&files);
	(void)posix_spawnattr_init(&attributes);
	(void)posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
	(void)posix_spawn_file_actions_addopen(&files, 1, log, O_WRONLY | O_CREAT | O_APPEND, 0600);
	(void)posix_spawn_file_actions_adddup2(&files, 1, 2);
	/* It outlives the terminal, and Ctrl-C there is not for it. */
	(void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
	errno = posix_spawn(ret, path, &files, &attributes, argv, environ);
	int rc = errno ? err_errno(err, "%s", path) : 0;
	(void)posix_spawn_file_actions_destroy(&files);
	(void)posix_spawnattr_destroy(&attributes);
	return rc;
}

int local_spawn(const char *dir, struct local_part *p, struct err *err)
{
	bool fe = p->name[0] == 'f';
	autofree char *path = NULL;
	int rc = program(fe ? "roost-fe" : "roost-be", &path, err);
	if (rc < 0)
		return rc;
	autofree char *conf = xasprintf("%s/%s.conf", dir, p->name);
	autofree char *log = xasprintf("%s/log/%s.log", dir, p->name);
	char role[] = { p->name[0], p->name[1], '\0' }, role_flag[] = "--role",
	     conf_flag[] = "--conf";
	char *const argv[] = { path, conf_flag, conf, fe ? NULL : role_flag, role, NULL };
	(void)setenv(LOG_FILE_ENV, log, 1); /* so that the program rotates it */
	rc = spawn(path, argv, log, &p->pid, err);
	(void)unsetenv(LOG_FILE_ENV);
	if (rc < 0)
		return rc;
	p->is_new = true;
	return local_write_pid(dir, p->name, p->pid, err);
}

int local_write_pid(const char *dir, const char *name, pid_t pid, struct err *err)
{
	autofree char *file = local_pid_file(dir, name);
	autofree char *text = xasprintf("%d %lld\n", (int)pid, (long long)started(pid));
	int rc = fd_write_file(file, text, strlen(text), 0600, err);
	if (rc < 0) /* nobody would find it again */
		(void)kill(pid, SIGKILL);
	return rc;
}

/* The last line of a log, without its time stamp. */
static void last_line(const char *path, char *out, size_t size)
{
	char tail[LOG_TAIL + 1] = "";
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	off_t end = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
	ssize_t n = end <= 0 ? 0 : pread(fd, tail, LOG_TAIL, end > LOG_TAIL ? end - LOG_TAIL : 0);
	struct str text = str_trim((struct str){ tail, n > 0 ? (size_t)n : 0 });
	const char *line = text.len ? memrchr(text.p, '\n', text.len) : NULL;
	if (line)
		text = (struct str){ line + 1, text.len - (size_t)(line + 1 - text.p) };
	(void)snprintf(out, size, "%.*s", STR_ARG(text));
}

int local_still_runs(const char *dir, const struct local_part *p, struct err *err)
{
	char line[300];
	if (started(p->pid))
		return 0;
	autofree char *log = xasprintf("%s/log/%s.log", dir, p->name);
	last_line(log, line, sizeof(line));
	return err_set(err, -ECHILD, "%s ended: %s (full log: %s)", p->name, line, log);
}

void local_end(const char *dir, const char *name, struct deadline by)
{
	pid_t pid = local_running(dir, name);
	autofree char *file = local_pid_file(dir, name);
	int64_t since = started(pid);
	if (pid)
		(void)kill(pid, SIGINT);
	while (pid && since && started(pid) == since) {
		if (deadline_passed(by))
			(void)kill(pid, SIGKILL);
		clock_sleep_ms(POLL_MS);
	}
	(void)waitpid(pid, NULL, WNOHANG); /* of this call's own children */
	(void)unlink(file);
}
