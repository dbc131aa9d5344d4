#include "engine/worker/server/inspect.h"

#include <dirent.h>

#include "engine/common/exec/threads.h"
#include "engine/worker/node/running.h"
#include "engine/worker/server/recent_log.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { LOGS_MAX = 200, LOG_BYTES = 32 * 1024 };

static json_t *config_of(const struct node_config *c)
{
	const struct {
		const char *key;
		int64_t value;
	} numbers[] = {
		{ "be_port", c->be_port },
		{ "be_http_port", c->http_port },
		{ "heartbeat_service_port", c->heartbeat_port },
		{ "brpc_port", c->brpc_port },
		{ "mem_limit", c->mem_limit },
		{ "num_cores", c->cores },
		{ "datacache_disk_size", c->cache_bytes },
		{ "streaming_load_max_mb", c->load_max_bytes >> 20 },
		{ "roost_scrub_mb_per_second", c->scrub_mb },
		{ "roost_slots", c->slots },
		{ "roost_spill_limit", c->spill_bytes },
		{ "roost_drain_timeout_s", c->drain_timeout_ms / 1000 },
		{ "roost_drain_accept_ms", c->drain_accept_ms },
	};
	json_t *config =
		json_pack("{s:s*, s:s*, s:s*, s:s*, s:b}", "storage_root_path", c->storage_paths,
	                  "datacache_disk_path", c->cache_path, "roost_bucket_path", c->bucket_path,
	                  "roost_bind_address", c->bind_address, "roost_spot", c->spot);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		json_object_set_new(config, numbers[i].key, json_integer(numbers[i].value));
	return config;
}

/* node_load_keep_error() links each log as TXN-NAME. */
static int has_transaction(const struct dirent *e)
{
	size_t digits = strspn(e->d_name, "0123456789");
	return digits && e->d_name[digits] == '-';
}

static void add_log(json_t *logs, const char *dir, const char *name)
{
	autofree char *path = xasprintf("%s/%s", dir, name),
		      *txn = xstrndup(name, strcspn(name, "-"));
	_cleanup_buf_ struct buf text = BUF_INIT(NODE_ERROR_LOG_MAX);
	if (fd_read_file(path, &text, NULL) < 0)
		return;
	char *cut = text.len > LOG_BYTES ? memrchr(text.p, '\n', LOG_BYTES) : NULL;
	autofree char *shown = xstrndup(buf_cstr(&text), cut ? (size_t)(cut - text.p) : LOG_BYTES);
	if (!json_object_get(logs, txn))
		json_object_set_new(logs, txn, json_array());
	json_array_append_new(json_object_get(logs, txn), node_json_text(shown));
}

static json_t *error_logs_of(const struct node_config *c)
{
	autofree char *dir = xasprintf("%s/error_log", c->storage_path);
	struct dirent **entries = NULL;
	json_t *logs = json_object();
	int n = scandir(dir, &entries, has_transaction, versionsort);
	for (int i = 0; i < n; i++) {
		if (n - i <= LOGS_MAX)
			add_log(logs, dir, entries[i]->d_name);
		free(entries[i]);
	}
	free((void *)entries);
	return logs;
}

void node_rpc_inspect(void *arg, struct http_req *req)
{
	const struct node *n = arg;
	const struct str what = str_of(http_req_query(req, "what"));
	_cleanup_json_ json_t *answer =
		json_pack("{s:i, s:o*, s:o*}", "v", RPC_VERSION, "config",
	                  str_eqs(what, "config") ? config_of(&n->config) : NULL, "error_logs",
	                  str_eqs(what, "error_logs") ? error_logs_of(&n->config) : NULL);
	autofree char *metrics = str_eqs(what, "metrics") ? node_metrics_text(arg) : NULL;
	json_object_set_new(answer, "metrics", json_string(metrics));
	json_object_set_new(answer, what.p,
	                    str_eqs(what, "threads") ? exec_threads()
	                    : str_eqs(what, "log")   ? node_recent_log()
	                    : str_eqs(what, "tasks") ? node_tasks_list(n->tasks)
	                                             : NULL);
	autofree char *text = data_json_text(answer);
	http_answer_json(req, 200, text);
}
