#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "engine/common/conf/conf.h"
#include "engine/common/conf/log.h"
#include "engine/common/conf/tls.h"
#include "engine/common/conf/machine.h"
#include "engine/common/conf/sizes.h"
#include "engine/worker/node/node.h"
#include "engine/common/rpc.h"
#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/net/node_tls.h"

enum {
	MB = 1024 * 1024,
	LOAD_MAX_MB = 102400,
	SLICE_SHARE = 16,
	SLICE_MAX_MB = 256,
	DRAIN_S = 110,
	DRAIN_ACCEPT_MS = 2000
};

/* A port under the name of BE's configuration or CN's; the first that is set counts. */
static int port(const struct conf *c, const char *key, const char *other, int fallback, int *ret,
                struct err *err)
{
	int64_t n;
	int rc = conf_int(c, conf_has(c, key) || !conf_has(c, other) ? key : other, fallback, 1,
	                  65535, &n, err);
	if (rc == 0)
		*ret = (int)n;
	return rc;
}

static int ports(const struct conf *c, struct node_config *to, struct err *err)
{
	bool cn = to->role == NODE_CN;
	int rc = port(c, cn ? "thrift_port" : "be_port", cn ? "be_port" : "thrift_port", 9060,
	              &to->be_port, err);
	if (rc == 0)
		rc = port(c, cn ? "webserver_port" : "be_http_port",
		          cn ? "be_http_port" : "webserver_port", 8040, &to->http_port, err);
	if (rc == 0)
		rc = port(c, "heartbeat_service_port", "heartbeat_port", 9050, &to->heartbeat_port,
		          err);
	if (rc == 0)
		rc = port(c, "brpc_port", "brpc_port", 8060, &to->brpc_port, err);
	if (rc == 0 && (to->http_port == to->heartbeat_port || to->http_port == to->brpc_port ||
	                to->heartbeat_port == to->brpc_port))
		rc = err_set(err, -EINVAL,
		             "be_http_port %d, heartbeat_service_port %d and brpc_port %d must "
		             "differ",
		             to->http_port, to->heartbeat_port, to->brpc_port);
	return rc;
}

/* "path[,medium:ssd][,capacity:…][;path…]" */
static int storage(const struct conf *c, struct node_config *to, struct err *err)
{
	_cleanup_buf_ struct buf all = BUF_INIT(CONF_LINE_MAX);
	struct str rest = str_of(conf_str(c, "storage_root_path", "")), path, attributes;
	while (str_split(&rest, ';', &attributes)) {
		(void)str_split(&attributes, ',', &path);
		path = str_trim(path);
		if (!path.len && all.len)
			continue;
		if (!str_starts(path, "/"))
			return err_set(err, -EINVAL, "storage_root_path: must be an absolute path");
		(void)buf_addf(&all, "%s%.*s", all.len ? ";" : "", STR_ARG(path));
	}
	to->storage_paths = buf_take(&all);
	to->storage_path = xstrndup(to->storage_paths, strcspn(to->storage_paths, ";"));
	return fd_mkdir_p(to->storage_path, 0700, err) < 0 ? err_wrap(err, "storage_root_path") : 0;
}

static int cache(const struct conf *c, struct node_config *to, struct err *err)
{
	const char *path = conf_str(c, "datacache_disk_path", NULL);
	struct statvfs fs;
	uint64_t bytes;
	if (path && path[0] != '/')
		return err_set(err, -EINVAL, "datacache_disk_path: must be an absolute path");
	to->cache_path = path ? xstrdup(path) : xasprintf("%s/datacache", to->storage_path);
	int rc = fd_mkdir_p(to->cache_path, 0700, err);
	if (rc < 0)
		return err_wrap(err, "datacache_disk_path");
	if (statvfs(to->cache_path, &fs) < 0)
		return err_errno(err, "datacache_disk_path: %s", to->cache_path);
	const uint64_t volume = (uint64_t)fs.f_blocks * fs.f_frsize;
	rc = conf_bytes(c, "datacache_disk_size", "80%", volume, &bytes, err);
	if (rc < 0)
		return rc;
	to->cache_bytes = (int64_t)bytes;
	/* Only a percentage depends on the volume. */
	rc = conf_bytes(c, "datacache_disk_size", "80%", 0, &bytes, err);
	to->cache_share = bytes || !volume ? 0 : (double)to->cache_bytes / (double)volume;
	return rc;
}

static int buckets(const struct conf *c, struct node_config *to, struct err *err)
{
	const char *path = conf_str(c, "roost_bucket_path", NULL);
	if (path && path[0] != '/')
		return err_set(err, -EINVAL, "roost_bucket_path: must be an absolute path");
	to->bucket_path = path ? xstrdup(path) : NULL;
	return 0;
}

static int memory(const struct conf *c, struct node_config *to, struct err *err)
{
	enum { LEAST_MB = 256 };
	uint64_t bytes;
	int rc = conf_bytes(c, "mem_limit", "90%", (uint64_t)conf_machine_memory(), &bytes, err);
	if (rc < 0)
		return rc;
	if (bytes < (uint64_t)LEAST_MB * MB || bytes > INT64_MAX)
		return err_set(err, -EINVAL,
		               "mem_limit: %" PRIu64 " bytes; at least %dM are needed", bytes,
		               LEAST_MB);
	to->mem_limit = (int64_t)bytes;
	/* Read, sorted and written, a slice takes several times its size. */
	to->load_slice_bytes = to->mem_limit / SLICE_SHARE > SLICE_MAX_MB * MB
	                               ? SLICE_MAX_MB * MB
	                               : to->mem_limit / SLICE_SHARE;
	return 0;
}

static int token(const struct conf *c, struct node_config *to, struct err *err)
{
	const char *path = conf_str(c, "roost_token_file", getenv(RPC_TOKEN_ENV));
	_cleanup_buf_ struct buf text = BUF_INIT(64 * 1024);
	if (!path || !*path)
		return err_set(err, -EINVAL,
		               "roost_token_file: must name a file with the node-to-node token (or "
		               "set " RPC_TOKEN_ENV ")");
	if (fd_read_file(path, &text, err) < 0) {
		err->code = -EINVAL;
		return err_wrap(err, "roost_token_file");
	}
	size_t n = str_trim(str_of(buf_cstr(&text))).len;
	if (text.p)
		explicit_bzero(text.p, text.len);
	if (!n)
		return err_set(err, -EINVAL, "roost_token_file: %s is empty", path);
	to->token_file = xstrdup(path);
	return 0;
}

static int numbers(const struct conf *c, struct node_config *to, struct err *err)
{
	int64_t megabytes, seconds;
	int rc = conf_int(c, "streaming_load_max_mb", LOAD_MAX_MB, 1, 1024 * 1024, &megabytes, err);
	if (rc == 0)
		rc = conf_int(c, "roost_drain_timeout_s", DRAIN_S, 0, 86400, &seconds, err);
	if (rc == 0)
		rc = conf_int(c, "roost_drain_accept_ms", DRAIN_ACCEPT_MS, 0, 60000,
		              &to->drain_accept_ms, err);
	if (rc == 0)
		rc = conf_bool(c, "roost_spot", false, &to->spot, err);
	if (rc < 0)
		return rc;
	to->load_max_bytes = megabytes * MB;
	to->drain_timeout_ms = seconds * 1000;
	to->bind_address = xstrdup(conf_str(c, "roost_bind_address", "::"));
	return 0;
}

/* After memory() and storage(). */
static int sizes(const struct conf *c, struct node_config *to, struct err *err)
{
	struct statvfs fs;
	int64_t cores = 0, slots = 0;
	uint64_t spill = 0;
	if (statvfs(to->storage_path, &fs) < 0)
		return err_errno(err, "storage_root_path: %s", to->storage_path);
	uint64_t volume = (uint64_t)fs.f_blocks * fs.f_frsize;
	autofree char *derived =
		xasprintf("%" PRId64, conf_spill_for(to->mem_limit, (int64_t)volume));
	int rc = conf_int(c, "num_cores", 0, 0, CONF_CORES_MAX, &cores, err);
	to->cores = cores ? (int)cores : conf_machine_cores();
	if (rc == 0)
		rc = conf_int(c, "roost_slots", conf_sizes_for(to->cores, to->mem_limit).threads, 1,
		              1024, &slots, err);
	if (rc == 0)
		rc = conf_bytes(c, "roost_spill_limit", derived, volume, &spill, err);
	if (rc == 0 && (spill < MB || spill > INT64_MAX))
		rc = err_set(err, -EINVAL, "roost_spill_limit: must be a size of at least 1M");
	if (rc == 0)
		rc = conf_int(c, "roost_scrub_mb_per_second", 4, 0, 1000, &to->scrub_mb, err);
	to->slots = (int)slots;
	to->spill_bytes = (int64_t)spill;
	return rc;
}

int node_config_load(const char *path, enum node_role role, struct node_config *ret,
                     struct err *err)
{
	_cleanup_(conf_freep) struct conf *c = NULL;
	struct node_config to = { .role = role };
	int rc = conf_load(path, &c, err);
	if (rc == 0)
		rc = ports(c, &to, err);
	if (rc == 0)
		rc = conf_tls_load(c, &http_node_settings, err);
	if (rc == 0)
		rc = numbers(c, &to, err);
	if (rc == 0)
		rc = token(c, &to, err);
	if (rc == 0)
		rc = memory(c, &to, err);
	if (rc == 0)
		rc = storage(c, &to, err);
	if (rc == 0)
		rc = sizes(c, &to, err);
	if (rc == 0)
		rc = cache(c, &to, err);
	if (rc == 0)
		rc = buckets(c, &to, err);
	if (rc < 0) {
		node_config_free(&to);
		return rc;
	}
	conf_log_rotation(c);
	conf_log_unknown(c);
	*ret = to;
	return 0;
}

void node_config_free(struct node_config *c)
{
	free(c->bind_address);
	free(c->storage_path);
	free(c->storage_paths);
	free(c->cache_path);
	free(c->bucket_path);
	free(c->token_file);
	free(c->duck);
	*c = (struct node_config){ .bind_address = NULL };
}
