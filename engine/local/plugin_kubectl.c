/* Runs kubectl. */
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/local/plugin.h"
#include "lib/base/fd.h"
#include "lib/data/base64.h"

enum { PATIENCE_MS = 120000, POLL_MS = 10 };

/* Its standard streams are files in memory, so it never blocks on us. */
struct child {
	pid_t pid;
	int fd[3];
};

static void child_close(struct child *c)
{
	for (size_t i = 0; i < ARRAY_LEN(c->fd); i++)
		fd_closep(&c->fd[i]);
}

static struct child spawn(const struct local_plugin *p, const char *const *args, struct str input)
{
	struct child c;
	VEC(const char *) argv = { 0 };
	vec_push(&argv, "kubectl");
	for (size_t i = 0; i < p->flags.n; i++)
		vec_push(&argv, p->flags.v[i]);
	do
		vec_push(&argv, *args);
	while (*args++);
	for (size_t i = 0; i < ARRAY_LEN(c.fd); i++)
		c.fd[i] = memfd_create("kubectl", MFD_CLOEXEC);
	c.pid = pwrite(c.fd[0], input.p, input.len, 0) == (ssize_t)input.len ? fork() : -1;
	if (c.pid == 0) {
		(void)setsid(); /* Ctrl-C cancels a statement, and must not end the tunnel */
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		for (int i = 0; i < 3; i++)
			(void)dup2(c.fd[i], i);
		execvp("kubectl", (char *const *)(uintptr_t)argv.v);
		perror("could not run kubectl");
		_exit(1);
	}
	vec_free(&argv);
	return c;
}

static int read_stream(int fd, struct buf *out, struct err *err)
{
	autofree char *path = xasprintf("/proc/self/fd/%d", fd);
	buf_reset(out);
	return fd_read_file(path, out, err);
}

static void end(pid_t pid)
{
	(void)kill(pid, SIGKILL);
	(void)waitpid(pid, NULL, 0);
}

/* Waits for its first line, or for its successful end. */
static int await(const struct child *c, bool first_line, struct buf *out, struct err *err)
{
	struct deadline by = deadline_in(PATIENCE_MS);
	int status = 0;
	if (c->pid < 0)
		return err_errno(err, "could not run kubectl");
	while (waitpid(c->pid, &status, WNOHANG) == 0) {
		if (first_line && read_stream(c->fd[1], out, NULL) == 0 &&
		    strchr(buf_cstr(out), '\n'))
			return 0;
		if (deadline_passed(by)) {
			end(c->pid);
			return err_set(err, -ETIMEDOUT, "kubectl did not respond within %d s",
			               PATIENCE_MS / 1000);
		}
		clock_sleep_ms(POLL_MS);
	}
	if (status == 0 && !first_line)
		return read_stream(c->fd[1], out, err);
	(void)read_stream(c->fd[2], out, NULL);
	return err_set(err, -EIO, "%.*s", STR_ARG(str_trim(buf_str(out))));
}

int local_kubectl(const struct local_plugin *p, const char *const *args, const char *input,
                  struct buf *out, struct err *err)
{
	_cleanup_(child_close) struct child c = spawn(p, args, str_of(input));
	return await(&c, false, out, err);
}

int local_kubectl_get(const struct local_plugin *p, const char *kind, const char *name,
                      json_t **ret, struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_INIT(LOCAL_OUTPUT_MAX);
	int rc = local_kubectl(p, LOCAL_ARGS("get", "-o=json", "--", kind, name), NULL, &out, err);
	return rc < 0 ? rc : data_json_parse(buf_str(&out), ret, err);
}

int local_kubectl_forward(struct local_plugin *p, const char *role, const char *port_name, int *ret,
                          struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_INIT(LOCAL_OUTPUT_MAX);
	autofree char *service = xasprintf("service/%s-%s-service", p->name, role),
		      *ports = xasprintf(":%s", port_name);
	_cleanup_(child_close) struct child c = spawn(
		p, LOCAL_ARGS("port-forward", "--address=127.0.0.1", service, ports), STR_LIT(""));
	if (await(&c, true, &out, err) < 0)
		return err_wrap(err, "could not forward a port to %s", service);
	vec_push(&p->forwards, c.pid);
	const char *colon =
		strchr(buf_cstr(&out), ':'); /* Forwarding from 127.0.0.1:41234 -> 9030 */
	autofree char *port = colon ? xstrndup(colon + 1, strcspn(colon + 1, " ")) : xstrdup("");
	return local_parse_port(port, ret, err);
}

int local_plugin_password(const struct local_plugin *p, struct err *err)
{
	_cleanup_json_ json_t *secret = NULL;
	_cleanup_buf_ struct buf password = BUF_INIT(LOCAL_OUTPUT_MAX);
	const json_t *ref = data_get(p->cluster, "spec.rootPasswordSecret");
	if (!ref)
		ref = data_get(p->cluster, "status.rootPasswordSecret");
	DATA_EACH(variable, data_get(p->cluster, "spec.starRocksFeSpec.feEnvVars"))
		if (!ref && data_is(variable, "name", "MYSQL_PWD") &&
		    !(ref = data_get(variable, "valueFrom.secretKeyRef")))
			(void)setenv("MYSQL_PWD", data_text(variable, "value"), 0);
	if (!ref || getenv("MYSQL_PWD"))
		return 0;
	if (local_kubectl_get(p, "secret", data_text(ref, "name"), &secret, err) < 0)
		return err_wrap(err, "could not read the root password; set MYSQL_PWD");
	const char *key = data_get(ref, "key") ? data_text(ref, "key") : "password";
	(void)data_base64_decode(data_str(json_object_get(data_get(secret, "data"), key)),
	                         &password);
	(void)setenv("MYSQL_PWD", buf_cstr(&password), 0);
	return 0;
}

void local_plugin_clear(struct local_plugin *p)
{
	for (size_t i = 0; i < p->forwards.n; i++)
		end(p->forwards.v[i]);
	vec_free(&p->forwards);
	vec_free(&p->flags);
	json_decref(p->cluster);
}
