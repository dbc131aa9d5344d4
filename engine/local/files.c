#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/conf/conf.h"
#include "engine/local/local_priv.h"
#include "lib/base/buf.h"
#include "lib/base/fd.h"

enum { TOKEN_BYTES = 32, CN_APART = 100, CN_FROM = 10000 };

#define HEAD                              \
	"# The configuration of the %s. " \
	"Changes apply at the next start.\n"

static int make_rest(const char *dir, struct err *err)
{
	static const char *const directories[] = { "log", "run", "buckets/roost" };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(directories); i++) {
		autofree char *path = xasprintf("%s/%s", dir, directories[i]);
		rc = fd_mkdir_p(path, 0700, err);
	}
	static const char *const secrets[] = { "token", "catalog.key" };
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(secrets); i++) {
		autofree char *path = xasprintf("%s/%s", dir, secrets[i]);
		char text[2 * TOKEN_BYTES + 2];
		fd_random_hex(text, TOKEN_BYTES);
		memcpy(text + (size_t)2 * TOKEN_BYTES, "\n", 2);
		rc = fd_exists(path) ? 0 : fd_write_file(path, text, strlen(text), 0600, err);
	}
	return rc;
}

static int check_path(const char *path, struct err *err)
{
	return strpbrk(path, ",;\n")
	               ? err_set(err, -EINVAL,
	                         "Cannot use %s: storage_root_path does not allow a comma, a "
	                         "semicolon or a newline; choose another directory",
	                         path)
	               : 0;
}

int local_open_dir(const char *dir, bool make, char **ret, struct err *err)
{
	char path[PATH_MAX];
	int rc = check_path(dir, err);
	if (rc == 0 && make)
		rc = fd_mkdir_p(dir, 0700, err);
	if (rc == 0 && !realpath(dir, path))
		rc = err_errno(err, "%s", dir);
	if (rc == 0)
		rc = check_path(path, err);
	if (rc < 0)
		return rc;
	autofree char *key = xasprintf("%s/catalog.key", path);
	if (setenv(LOCAL_ENV, path, 1) < 0 || setenv("ROOST_CATALOG_KEY_FILE", key, 1) < 0)
		return err_errno(err, "%s", path);
	rc = make ? make_rest(path, err) : 0;
	if (rc == 0)
		*ret = xstrdup(path);
	return rc;
}

int local_count_cn(const char *dir)
{
	for (int i = 0; i < LOCAL_CN_MAX; i++) {
		autofree char *path = xasprintf("%s/cn%d.conf", dir, i);
		if (!fd_exists(path))
			return i;
	}
	return LOCAL_CN_MAX;
}

/* What is left of 80% of the memory when all workers have the same; a tenth of the disk for copies of what lies beside them. */
static void write_worker(const char *name, int port, int workers, struct buf *out)
{
	bool cn = name[0] == 'c';
	int shift = port - LOCAL_PORT;
	/* CNs are 100 apart, and so are engines: the hundreds digit of the port separates their CNs. */
	if (cn)
		shift += CN_FROM + CN_APART * (name[2] - '0') + port / CN_APART % 10;
	(void)buf_addf(out, HEAD, cn ? "compute node" : "backend");
	(void)buf_addf(
		out,
		"be_port = %d\nbe_http_port = %d\nheartbeat_service_port = %d\nbrpc_port = %d\n"
		"storage_root_path = ${" LOCAL_ENV "}/%s\n"
		"mem_limit = %d%%\ndatacache_disk_size = 10%%\n",
		9060 + shift, 8040 + shift, 9050 + shift, 8060 + shift, name, 80 / workers);
}

static void write_fe(int shift, struct buf *out)
{
	(void)buf_addf(out, HEAD, "frontend");
	(void)buf_addf(out,
	               "http_port = %d\nrpc_port = %d\nquery_port = %d\nedit_log_port = %d\n"
	               "meta_dir = ${" LOCAL_ENV
	               "}/fe\nroost_fe_host = 127.0.0.1\n# Shared-data tables are stored in this "
	               "subdirectory of roost_bucket_path.\naws_s3_path = roost\n",
	               8030 + shift, 9020 + shift, LOCAL_PORT + shift, 9010 + shift);
}

static int write_conf(const char *path, const char *name, const struct local_ask *ask, int port,
                      struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(8192);
	if (name[0] == 'f')
		write_fe(port - LOCAL_PORT, &text);
	else
		write_worker(name, port, 1 + (ask->compute_nodes > 0 ? ask->compute_nodes : 1),
		             &text);
	(void)buf_adds(&text, "roost_bucket_path = ${" LOCAL_ENV "}/buckets\n"
	                      "roost_bind_address = 127.0.0.1\n"
	                      "roost_token_file = ${" LOCAL_ENV "}/token\n");
	return fd_write_file(path, text.p, text.len, 0600, err);
}

/* The ports that a part opens, under all names that they have in StarRocks' files. */
static const struct {
	char kind;
	const char *key, *other;
	int fallback;
} known_ports[] = {
	{ 'f', "query_port", NULL, 9030 },
	{ 'f', "http_port", NULL, 8030 },
	{ 'f', "rpc_port", NULL, 9020 },
	{ 'w', "heartbeat_service_port", "heartbeat_port", 9050 },
	{ 'w', "be_http_port", "webserver_port", 8040 },
	{ 'w', "brpc_port", NULL, 8060 },
};

int local_part_read(const char *dir, const char *name, const struct local_ask *ask, int sql_port,
                    struct local_part *ret, struct err *err)
{
	_cleanup_(conf_freep) struct conf *c = NULL;
	struct local_part p = { .pid = local_running(dir, name) };
	autofree char *path = xasprintf("%s/%s.conf", dir, name);
	(void)snprintf(p.name, sizeof(p.name), "%s", name);
	/* Before the first start nobody knows the ports yet. */
	autofree char *catalog = xasprintf("%s/fe", dir);
	bool again = ask->port && !fd_exists(catalog);
	/* An edited fe.conf may have a port that leaves no room for the others. */
	int base =
		sql_port >= LOCAL_PORT_LEAST && sql_port <= LOCAL_PORT_MOST ? sql_port : LOCAL_PORT;
	int rc = fd_exists(path) && !again ? 0 : write_conf(path, name, ask, base, err);
	if (rc == 0)
		rc = conf_load(path, &c, err);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(known_ports); i++) {
		const char *key = known_ports[i].key, *other = known_ports[i].other;
		int64_t port = 0;
		if ((known_ports[i].kind == 'f') != (name[0] == 'f'))
			continue;
		rc = conf_int(c, other && !conf_has(c, key) ? other : key, known_ports[i].fallback,
		              1, 65535, &port, err);
		p.ports[p.n_ports++] = (struct local_port){ key, (int)port };
	}
	if (rc == 0)
		*ret = p;
	return rc;
}

int local_port_of(const struct local_part *p, const char *key)
{
	for (size_t i = 0; i < p->n_ports; i++)
		if (strcmp(p->ports[i].key, key) == 0)
			return p->ports[i].value;
	return 0;
}
