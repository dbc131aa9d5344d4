/* Statistics of rowsets and objects (engine/common/colstats): made by the executor when they are first asked for, then kept in
 * storage_path/stats. What they tell of never changes, so they never go stale, and one that is damaged is made again.
 * Those of a table's objects are in the directory oTABLE, which holds only what the last request named. */
#include "engine/worker/node/stats.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/worker/node/stream.h"
#include "engine/common/rowset/list.h"
#include "engine/common/colstats/colstats.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { FILES_MAX = 10000, OBJECT_AGE_S = 24 * 3600, NAME_LEN_MAX = 80 };
enum {
	COSTLY_BYTES = 512 * 1024, /* of a file whose statistics would slow down a statement */
	YIELD_MS = 2000,           /* how long a request lets tasks go first */
	QUIET_MS = 250, /* a shorter pause may be that between two stages or statements */
	POLL_MS = 5,
};

static char *dir_of(const struct node *n)
{
	return xasprintf("%s/stats", n->config.storage_path);
}

/* "TABLET-ROWSET"; an object by a hash of what names its bytes, after "o". */
static void rowset_name(int64_t tablet, const char *rowset, char out[NAME_LEN_MAX])
{
	(void)snprintf(out, NAME_LEN_MAX, "%" PRId64 "-%s", tablet, rowset);
}

static void object_name(const json_t *input, const json_t *object, char out[NAME_LEN_MAX])
{
	const char *etag = data_get_str(object, "etag");
	const json_t *lake = json_object_get(object, "lake"); /* its bucket, format and partition */
	autofree char *place = lake ? data_json_text(lake) : xstrdup(data_text(input, "s3.bucket"));
	autofree char *name = xasprintf("%s\n%s\n%s\n%s", data_text(input, "s3.endpoint"), place,
	                                data_get_str(object, "key"), etag ? etag : "");
	(void)snprintf(out, NAME_LEN_MAX, "o%016" PRIx64 "%016" PRIx64, str_hash(str_of(name), 1),
	               str_hash(str_of(name), 2));
}

/* == one piece ================================================================================================ */
struct data_file {
	json_t *input; /* the INPUT of this rowset or object alone */
	char name[NAME_LEN_MAX];
	const char *dir;
	int64_t bytes;
};

static bool load(const struct data_file *p, struct colstats **ret)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(COLSTATS_BYTES_MAX);
	_cleanup_(colstats_freep) struct colstats *t = NULL;
	struct err err = ERR_INIT;
	autofree char *path = xasprintf("%s/%s", p->dir, p->name);
	if (!fd_exists(path) || fd_read_file(path, &bytes, &err) < 0)
		return false;
	if (colstats_decode((struct str){ bytes.p, bytes.len }, &t, &err) < 0) {
		log_warn("file=%s %s: made anew", path, err.msg);
		return false;
	}
	if (!colstats_is_of(t, json_object_get(p->input, "columns")))
		return false;
	*ret = TAKE_PTR(t);
	return true;
}

/* The file is not synced: one that a crash has damaged fails its checksum, and is made again. */
static int write_unsynced(const char *path, const struct buf *bytes, struct err *err)
{
	autofree char *temporary = xasprintf("%s.tmp", path);
	_cleanup_(fd_closep) int fd =
		open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return err_errno(err, "could not create %s", temporary);
	int rc = fd_write_all(fd, bytes->p, bytes->len, err);
	if (rc == 0 && rename(temporary, path) < 0)
		rc = err_errno(err, "could not rename %s", temporary);
	if (rc < 0)
		(void)unlink(temporary);
	return rc;
}

/* Without it the next one who asks waits longer: no reason to fail. */
static void keep(const struct data_file *p, const struct colstats *t)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(COLSTATS_BYTES_MAX);
	struct err err = ERR_INIT;
	autofree char *path = xasprintf("%s/%s", p->dir, p->name);
	int rc = colstats_encode(t, &bytes);
	if (rc == 0)
		rc = fd_mkdir_p(p->dir, 0700, &err);
	if (rc == 0)
		rc = write_unsynced(path, &bytes, &err);
	if (rc < 0)
		log_warn("file=%s cannot be kept: %s", path, err.msg);
}

static int make_with(struct node_ctx *c, json_t *inputs /* stolen */, struct colstats **ret)
{
	_cleanup_json_ json_t *reply = NULL;
	_cleanup_(colstats_freep) struct colstats *t = NULL;
	struct err err = ERR_INIT;
	autofree char *path = xasprintf("%s/sample.rx", c->scratch);
	json_t *request = json_pack("{s:s, s:o, s:{s:s, s:s, s:s}}", "op", "run", "inputs", inputs,
	                            "output", "kind", "stats", "path", path, "codec", "lz4");
	(void)json_object_set_new(request, "stream", node_stream_start(c->stream));
	if (node_run_exec(c, request, &reply) < 0 || node_ctx_failed(c))
		return -1;
	if (colstats_from_json(reply, &t, &err) < 0)
		return node_ctx_fail(c, RPC_E_INTERNAL, true, "the executor's statistics: %s",
		                     err.msg);
	if (t->rows && fd_read_file(path, &t->sample, &err) < 0)
		return node_ctx_fail_err(c, &err);
	*ret = TAKE_PTR(t);
	return 0;
}

/* Streams an object, since only a few of its row groups are read. A stream needs a directory of its own. */
static int make(struct node_ctx *request, const struct data_file *p, struct colstats **ret)
{
	autofree char *scratch = xasprintf("%s/%s", request->scratch, p->name);
	struct node_ctx own = *request, *c = &own;
	struct err err = ERR_INIT;
	if (fd_mkdir_p(scratch, 0700, &err) < 0)
		return node_ctx_fail_err(c, &err);
	c->scratch = scratch;
	c->stream = node_stream_new(c, NODE_STREAM_ONCE);
	struct node_inputs *held = NULL;
	json_t *inputs = NULL;
	_cleanup_json_ json_t *list = json_pack("[O]", p->input);
	int rc = node_fetch(c, list, &inputs, &held);
	if (rc == 0)
		rc = make_with(c, inputs, ret);
	node_stream_free(TAKE_PTR(c->stream));
	node_inputs_free(c, held);
	(void)fd_rm_rf(scratch, &err);
	if (rc == 0)
		keep(p, *ret);
	return rc;
}

/* == a request ================================================================================================ */
typedef VEC(struct data_file) data_files;

/* Statistics of columns as they were are none of the columns as they are. */
static void add_form(const json_t *input, const json_t *data_file, char name[NAME_LEN_MAX])
{
	char key[24];
	(void)snprintf(key, sizeof(key), "%" PRId64, data_get_int(data_file, "schema", 0));
	const json_t *form = json_object_get(json_object_get(input, "forms"), key);
	autofree char *text = form ? data_json_text(form) : NULL;
	size_t len = strlen(name);
	if (text)
		(void)snprintf(name + len, NAME_LEN_MAX - len, ".%016" PRIx64,
		               str_hash(str_of(text), 1));
}

static void add_file(data_files *all, const json_t *input, const char *key, int64_t bytes,
                     json_t *item /* stolen */)
{
	struct data_file *p = vec_more(all);
	p->bytes = bytes;
	p->input = json_copy((json_t *)(uintptr_t)input);
	(void)json_object_set_new(p->input, key, json_pack("[o]", item));
}

static void list_files(const json_t *input, data_files *all)
{
	size_t i;
	json_t *tablet, *object;
	struct rowset_ref ref;
	json_array_foreach(json_object_get(input, "tablets"), i, tablet)
	{
		int64_t id = data_get_int(tablet, "id", 0);
		for (size_t at = 0; rowset_next(json_object_get(tablet, "rowsets"), &at, &ref);) {
			_cleanup_json_ json_t *rowset = rowset_json(&ref);
			add_file(
				all, input, "tablets", ref.bytes,
				json_pack("{s:I, s:[O]}", "id", (json_int_t)id, "rowsets", rowset));
			rowset_name(id, data_get_str(rowset, "id"), all->v[all->n - 1].name);
			add_form(input, rowset, all->v[all->n - 1].name);
		}
	}
	json_array_foreach(json_object_get(input, "objects"), i, object)
	{
		add_file(all, input, "objects", data_get_int(object, "bytes", 0),
		         json_incref(object));
		object_name(input, object, all->v[all->n - 1].name);
		add_form(input, object, all->v[all->n - 1].name);
	}
}

static int answer(struct node_ctx *c, const struct node_ask *a, struct colstats *const *parts,
                  size_t n)
{
	_cleanup_(colstats_freep) struct colstats *merged = NULL;
	_cleanup_buf_ struct buf bytes = BUF_INIT(COLSTATS_BYTES_MAX);
	struct err err = ERR_INIT;
	if (n == 0)
		return node_ctx_fail(c, RPC_E_INTERNAL, false,
		                     "input: no rowset and no object is named");
	int rc = colstats_merge(parts, n, data_get_bool(a->message, "part", false),
	                        data_get_int(a->message, "sample", 0), &merged, &err);
	if (rc == 0)
		rc = colstats_encode(merged, &bytes);
	if (rc < 0)
		return node_ctx_fail_err(c, &err);
	http_answer(a->req, 200, "application/octet-stream", (struct str){ bytes.p, bytes.len });
	return 0;
}

/* The other objects were compacted or deleted, or are another node's now. */
static void keep_only(const char *dir, const data_files *all)
{
	_cleanup_json_ json_t *names = json_object();
	DIR *d = opendir(dir);
	if (!d)
		return;
	for (size_t i = 0; i < all->n; i++)
		json_object_set_new(names, all->v[i].name, json_true());
	for (const struct dirent *e; (e = readdir(d));)
		if (e->d_name[0] != '.' && !json_object_get(names, e->d_name))
			(void)unlinkat(dirfd(d), e->d_name, 0);
	(void)futimens(dirfd(d), NULL);
	(void)closedir(d);
}

struct pause {
	struct deadline quiet, by;
};

/* The statement after a load tends to use the same table, and would share the CPUs with its statistics. */
static void await_pause(struct node_ctx *c, struct pause *p)
{
	for (; !deadline_passed(p->by) && !node_ask_should_stop(c->arg); clock_sleep_ms(POLL_MS)) {
		if (node_tasks_running(c->node->tasks))
			p->quiet = deadline_in(QUIET_MS);
		else if (deadline_passed(p->quiet))
			return;
	}
}

static int serve(struct node_ctx *c, const struct node_ask *a)
{
	data_files all = { 0 };
	list_files(json_object_get(a->message, "input"), &all);
	/* Older FEs name no table. */
	int64_t table =
		data_get(a->message, "input.objects") ? data_get_int(a->message, "table", 0) : 0;
	autofree char *root = dir_of(c->node),
		      *dir = table > 0 ? xasprintf("%s/o%" PRId64, root, table) : xstrdup(root);
	for (size_t i = 0; i < all.n; i++)
		all.v[i].dir = dir;
	if (table > 0)
		keep_only(dir, &all);
	struct colstats **parts = xcalloc(all.n + 1, sizeof(struct colstats *));
	struct pause pause = { deadline_in(QUIET_MS), deadline_in(YIELD_MS) };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < all.n; i++) {
		bool stored = load(&all.v[i], &parts[i]);
		if (!stored && all.v[i].bytes >= COSTLY_BYTES)
			await_pause(c, &pause);
		if (node_ask_should_stop(c->arg))
			rc = node_ctx_fail(c, RPC_E_CANCELLED, false, "cancelled");
		else if (!stored)
			rc = make(c, &all.v[i], &parts[i]);
		if (parts[i])
			parts[i]->weight = json_integer_value(
				json_array_get(json_object_get(a->message, "weights"), i));
	}
	if (rc == 0)
		rc = answer(c, a, parts, all.n);
	for (size_t i = 0; i < all.n; i++) {
		json_decref(all.v[i].input);
		colstats_free(parts[i]);
	}
	free(parts);
	vec_free(&all);
	return rc;
}

void node_rpc_stats(void *arg, struct http_req *req)
{
	struct node *n = arg;
	struct node_fail fail = { .code = NULL };
	struct err err = ERR_INIT;
	json_t *message = node_message(req);
	if (!message)
		return;
	int64_t timeout_ms = 0;
	if (node_refuses(n))
		(void)node_fail(&fail, RPC_E_DRAINING, true, "this node is leaving");
	else if (node_stats_check(message, &timeout_ms, &err) < 0)
		(void)node_fail(&fail, RPC_E_INTERNAL, false, "%s", err.msg);
	if (fail.code) {
		json_decref(message);
		node_fail_answer(&fail, req);
		return;
	}
	node_ask_run(n->stats_pool,
	             &(struct node_ask){ n, req, message, deadline_in(timeout_ms), serve });
}

/* == what goes ================================================================================================ */
void node_stats_remove(struct node *n, const struct store_rowset *rowset)
{
	char name[NAME_LEN_MAX];
	rowset_name(rowset->tablet, rowset->id, name);
	autofree char *dir = dir_of(n), *path = xasprintf("%s/%s", dir, name);
	(void)unlink(path);
}

void node_stats_sweep(struct node *n, const struct map *names)
{
	autofree char *dir = dir_of(n);
	time_t before = time(NULL) - OBJECT_AGE_S;
	const struct dirent *e;
	DIR *d = opendir(dir);
	while (d && (e = readdir(d)) != NULL) {
		autofree char *path = xasprintf("%s/%s", dir, e->d_name);
		autofree char *key = xstrdup(e->d_name);
		char *dash = strchr(key, '-');
		struct stat st;
		if (dash)
			*dash = '/';
		key[strcspn(key, ".")] = '\0'; /* the form */
		bool goes = e->d_name[0] == 'o'
		                    ? lstat(path, &st) == 0 && st.st_mtime < before
		                    : names && e->d_name[0] != '.' && !map_get(names, key);
		if (goes)
			(void)fd_rm_rf(path, &(struct err)ERR_INIT);
	}
	if (d)
		(void)closedir(d);
}
