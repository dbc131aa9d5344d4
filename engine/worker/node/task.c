#include "engine/worker/node/task.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/exchange/format.h"
#include "engine/common/rowset/list.h"
#include "engine/common/s3/s3.h"
#include "engine/common/colstats/colstats.h"
#include "engine/common/exchange/wide_type.h"
#include "engine/common/exec/delete_lists.h"
#include "engine/common/exec/chunks.h"
#include "engine/worker/node/chunks.h"
#include "lib/data/json.h"

static int want_int(const json_t *from, const char *key, int64_t min, int64_t max, int64_t *ret,
                    struct err *err)
{
	const json_t *j = json_object_get(from, key);
	if (!json_is_integer(j) || json_integer_value(j) < min || json_integer_value(j) > max)
		return err_set(err, -EINVAL, "%s: must be an integer from %" PRId64 " to %" PRId64,
		               key, min, max);
	*ret = json_integer_value(j);
	return 0;
}

static int want_text(const json_t *from, const char *key, const char **ret, struct err *err)
{
	const json_t *j = json_object_get(from, key);
	const char *text = json_string_value(j);
	int most = strcmp(key, "type") == 0 ? XCHG_TYPE_MAX : NODE_NAME_MAX;
	if (!text || !*text || json_string_length(j) > (size_t)most)
		return err_set(err, -EINVAL, "%s: must be text of 1 to %d bytes", key, most);
	*ret = text;
	return 0;
}

static int want_array(const json_t *from, const char *key, size_t max, const json_t **ret,
                      struct err *err)
{
	const json_t *j = json_object_get(from, key);
	if (!json_is_array(j) || json_array_size(j) > max)
		return err_set(err, -EINVAL, "%s: must be a list of at most %zu", key, max);
	*ret = j;
	return 0;
}

typedef int (*check_fn)(const json_t *item, void *arg, struct err *err);

/* Every item of a list; the message says which one is wrong. */
static int each(const json_t *list, const char *key, check_fn fn, void *arg, struct err *err)
{
	size_t i;
	json_t *item;
	json_array_foreach(list, i, item)
	{
		int rc = fn(item, arg, err);
		if (rc < 0) {
			(void)err_wrap(err, "%s[%zu]", key, i);
			return rc;
		}
	}
	return 0;
}

static int want_each(const json_t *from, const char *key, size_t max, check_fn fn, void *arg,
                     struct err *err)
{
	const json_t *list = NULL;
	int rc = want_array(from, key, max, &list, err);
	return rc < 0 ? rc : each(list, key, fn, arg, err);
}

static int check_column(const json_t *item, void *arg, struct err *err)
{
	const char *text;
	(void)arg;
	int rc = want_text(item, "name", &text, err);
	return rc < 0 ? rc : want_text(item, "type", &text, err);
}

static int check_name(const json_t *item, void *arg, struct err *err)
{
	(void)arg;
	if (!json_is_string(item) || json_string_length(item) > NODE_NAME_MAX)
		return err_set(err, -EINVAL, "must be text of at most %d bytes", NODE_NAME_MAX);
	return 0;
}

bool node_address_valid(const char *text)
{
	const char *colon = strrchr(text, ':');
	int64_t port;
	if (!colon || colon == text || colon - text > 253 ||
	    str_to_i64(str_of(colon + 1), &port) < 0 || port < 1 || port > 65535)
		return false;
	struct str host = { text, (size_t)(colon - text) };
	bool bracketed = host.p[0] == '[';
	if (bracketed && (host.len < 4 || host.p[host.len - 1] != ']'))
		return false;
	for (size_t i = bracketed; i < host.len - bracketed; i++) {
		char c = host.p[i];
		bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
		             (c >= '0' && c <= '9') || c == '.' || (!bracketed && strchr("-_", c));
		if (!plain && !(bracketed && c == ':'))
			return false;
	}
	return true;
}

int node_rowset_decode(const json_t *from, int64_t tablet, struct store_rowset *ret,
                       struct err *err)
{
	const char *id, *crc;
	struct store_rowset r = { .tablet = tablet };
	int rc = want_text(from, "id", &id, err);
	if (rc == 0)
		rc = want_int(from, "bytes", 0, INT64_MAX, &r.bytes, err);
	if (rc == 0)
		rc = want_text(from, "crc", &crc, err);
	if (rc < 0)
		return rc;
	if (!store_id_valid(id))
		return err_set(err, -EINVAL, "id: must be %d hexadecimal digits", RPC_ID_LEN);
	if (store_crc_parse(crc, &r.crc) < 0)
		return err_set(err, -EINVAL, "crc: must be 8 hexadecimal digits");
	memcpy(r.id, id, sizeof(r.id));
	*ret = r;
	return 0;
}

static int check_rowset(const json_t *item, void *arg, struct err *err)
{
	struct store_rowset ignored;
	return node_rowset_decode(item, *(int64_t *)arg, &ignored, err);
}

static int check_peer(const json_t *item, void *arg, struct err *err)
{
	const char *text = json_string_value(item);
	(void)arg;
	if (!text || !node_address_valid(text))
		return err_set(err, -EINVAL, "must be host:port");
	return 0;
}

static int check_packed(const json_t *list, struct err *err)
{
	struct rowset_ref ignored;
	size_t at = 0, n = 0;
	while (n < NODE_FILES_MAX && rowset_next(list, &at, &ignored))
		n++;
	return at == json_string_length(list)
	               ? 0
	               : err_set(err, -EINVAL, "rowsets[%zu]: malformed, or more than %d", n,
	                         NODE_FILES_MAX);
}

static int check_tablet(const json_t *item, void *arg, struct err *err)
{
	int64_t id;
	(void)arg;
	int rc = want_int(item, "id", 1, INT64_MAX, &id, err);
	if (rc == 0 && json_object_get(item, "from"))
		rc = want_each(item, "from", NODE_PEERS_MAX, check_peer, NULL, err);
	if (rc == 0 && data_get_str(item, "rowsets"))
		return check_packed(json_object_get(item, "rowsets"), err);
	return rc < 0 ? rc : want_each(item, "rowsets", NODE_FILES_MAX, check_rowset, &id, err);
}

static int check_object(const json_t *item, void *arg, struct err *err)
{
	const char *key;
	int64_t bytes;
	(void)arg;
	int rc = want_text(item, "key", &key, err);
	if (rc == 0)
		rc = want_int(item, "bytes", 0, S3_OBJECT_MAX, &bytes, err);
	if (rc == 0 && json_string_length(json_object_get(item, "etag")) >= S3_ETAG_MAX)
		rc = err_set(err, -EINVAL, "etag: at most %d bytes", S3_ETAG_MAX - 1);
	return rc;
}

static int check_data_object(const json_t *item, void *arg, struct err *err)
{
	int rc = check_object(item, arg, err);
	return rc < 0 || !json_object_get(item, "vectors")
	               ? rc
	               : want_each(item, "vectors", NODE_FILES_MAX, check_object, NULL, err);
}

static int check_s3(const json_t *from, struct err *err)
{
	_cleanup_s3_target_ struct s3_target t = { .endpoint = NULL };
	return s3_target_decode(json_object_get(from, "s3"), &t, err);
}

static int check_stored(const json_t *part, struct err *err)
{
	int64_t header = 0, at = 0, end = 0, size = data_get_int(part, "stored.0.bytes", -1);
	int rc = want_each(part, "stored", RPC_KEYS_MAX, check_object, NULL, err);
	if (rc == 0)
		rc = want_int(part, "header", 1, size, &header, err);
	if (rc == 0)
		rc = want_int(part, "at", header, size, &at, err);
	return rc < 0 ? rc : want_int(part, "end", at, size, &end, err);
}

static int check_part(const json_t *item, void *arg, struct err *err)
{
	const char *addr;
	int64_t n, from, to;
	(void)arg;
	if (data_get_str(item, "data"))
		return 0;
	int rc = want_text(item, "addr", &addr, err);
	if (rc == 0 && !node_address_valid(addr))
		rc = err_set(err, -EINVAL, "addr: must be host:port");
	if (rc == 0)
		rc = want_int(item, "stage", 0, RPC_STAGES_MAX - 1, &n, err);
	if (rc == 0)
		rc = want_int(item, "task", 0, RPC_TASKS_MAX - 1, &n, err);
	if (rc == 0)
		rc = want_int(item, "attempt", 0, RPC_ATTEMPTS_MAX - 1, &n, err);
	if (rc == 0)
		rc = want_int(item, "from", 0, RPC_PARTITIONS_MAX, &from, err);
	if (rc == 0)
		rc = want_int(item, "to", 0, RPC_PARTITIONS_MAX, &to, err);
	if (rc == 0 && from > to)
		rc = err_set(err, -EINVAL, "from: must not be after to");
	return rc == 0 && json_object_get(item, "stored") ? check_stored(item, err) : rc;
}

static int check_form(const json_t *item, void *arg, struct err *err)
{
	const json_t *name = json_object_get(item, "name"), *fill = json_object_get(item, "fill");
	int rc = want_each(item, "types", NODE_FILES_MAX, check_name, NULL, err);
	(void)arg;
	if (rc == 0 && name && (rc = check_name(name, NULL, err)) == 0 &&
	    json_array_size(json_object_get(item, "types")) == 0)
		rc = err_set(err, -EINVAL, "types: must not be empty");
	if (rc == 0 && json_object_get(item, "of"))
		rc = each(json_object_get(item, "of"), "of", check_form, NULL, err);
	return rc == 0 && fill && !json_is_string(fill)
	               ? err_set(err, -EINVAL, "fill: must be text")
	               : rc;
}

static int check_forms(const json_t *input, struct err *err)
{
	const char *key;
	json_t *form, *forms = json_object_get(input, "forms");
	if (forms && !json_is_object(forms))
		return err_set(err, -EINVAL, "forms: must be an object");
	json_object_foreach(forms, key, form)
	{
		if (json_array_size(form) != json_array_size(json_object_get(input, "columns")))
			return err_set(err, -EINVAL, "forms: must have as many columns");
		int rc = each(form, "forms", check_form, NULL, err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int check_text(const json_t *item, void *arg, struct err *err)
{
	(void)arg;
	return json_is_string(item) ? 0 : err_set(err, -EINVAL, "must be text");
}

static int check_needles(const json_t *input, struct err *err)
{
	const json_t *needles = json_object_get(input, "needles");
	const char *column;
	int rc = needles ? want_text(needles, "column", &column, err) : 0;
	if (needles && rc == 0)
		rc = want_each(needles, "texts", RPC_NEEDLES_MAX, check_text, NULL, err);
	return rc;
}

static int check_lake_object(const json_t *item, void *lists, struct err *err)
{
	int rc = check_object(item, NULL, err);
	return rc < 0 ? rc : exec_deletes_check(lists, json_object_get(item, "lake"), err);
}

/* Delete lists differ between tasks, so references to them are checked when a chunk is used. */
static int check_chunk(const json_t *item, void *arg, struct err *err)
{
	int64_t bytes = 0;
	const json_t *id = json_is_string(item) ? item : json_object_get(item, "id");
	if (json_string_length(id) != EXEC_CHUNK_ID_LEN)
		return err_set(err, -EINVAL, "id: must be text of %d bytes", EXEC_CHUNK_ID_LEN);
	if (id == item)
		return 0;
	int rc = want_int(item, "bytes", 1, RPC_BODY_MAX, &bytes, err);
	return rc < 0 ? rc
	              : want_each(item, "objects", NODE_FILES_MAX, check_data_object, arg, err);
}

static int check_objects(const json_t *input, const char *key, check_fn fn, void *arg,
                         struct err *err)
{
	return json_object_get(input, EXEC_CHUNKS) && !json_object_get(input, key)
	               ? 0
	               : want_each(input, key, NODE_FILES_MAX, fn, arg, err);
}

static int check_lake(const json_t *input, struct err *err)
{
	json_t *lists = json_object_get(input, EXEC_DELETE_LISTS);
	int rc = check_objects(input, exec_objects_key(input), check_lake_object, lists, err);
	for (void *at = json_object_iter(lists); rc == 0 && at;
	     at = json_object_iter_next(lists, at))
		rc = want_each(json_object_iter_value(at), "files", NODE_FILES_MAX, check_object,
		               NULL, err);
	return rc;
}

static int check_input(const json_t *item, void *arg, struct err *err)
{
	const char *name, *kind;
	(void)arg;
	int rc = want_text(item, "name", &name, err);
	if (rc == 0)
		rc = want_text(item, "kind", &kind, err);
	if (rc == 0)
		rc = want_each(item, "columns", XCHG_COLUMNS_MAX, check_column, NULL, err);
	if (rc == 0)
		rc = check_forms(item, err);
	if (rc == 0)
		rc = check_needles(item, err);
	if (rc == 0 && json_object_get(item, EXEC_CHUNKS))
		rc = want_each(item, EXEC_CHUNKS, NODE_FILES_MAX, check_chunk, NULL, err);
	if (rc < 0)
		return rc;
	if (strcmp(kind, "tablets") == 0)
		return want_each(item, "tablets", NODE_FILES_MAX, check_tablet, NULL, err);
	if (strcmp(kind, "exchange") == 0)
		return want_each(item, "parts", NODE_FILES_MAX, check_part, NULL, err);
	if (strcmp(kind, "lake") == 0)
		return check_lake(item, err);
	if (strcmp(kind, "objects") == 0) {
		rc = check_s3(item, err);
		return rc < 0 ? rc : check_objects(item, "objects", check_data_object, NULL, err);
	}
	return err_set(err, -EINVAL, "kind: must be tablets, objects or exchange");
}

static int check_target(const json_t *item, void *arg, struct err *err)
{
	int64_t id, bucket, count = *(int64_t *)arg;
	int rc = want_int(item, "id", 1, INT64_MAX, &id, err);
	if (rc == 0)
		rc = want_int(item, "bucket", 0, count - 1, &bucket, err);
	return rc < 0 ? rc : want_each(item, "replicas", NODE_PEERS_MAX, check_peer, NULL, err);
}

static int check_exchange_output(const json_t *o, struct err *err)
{
	int64_t partitions;
	const char *codec;
	int rc = want_int(o, "partitions", 1, RPC_PARTITIONS_MAX, &partitions, err);
	if (rc == 0 && json_object_get(o, "keys"))
		rc = want_each(o, "keys", XCHG_COLUMNS_MAX, check_name, NULL, err);
	if (rc == 0)
		rc = want_text(o, "codec", &codec, err);
	if (rc == 0 && strcmp(codec, "raw") != 0 && strcmp(codec, "lz4") != 0 &&
	    strcmp(codec, "zstd") != 0)
		rc = err_set(err, -EINVAL, "codec: must be raw, lz4 or zstd");
	return rc;
}

static int check_tablets_output(const json_t *o, struct err *err)
{
	const json_t *tablets = NULL;
	int rc = want_each(o, "columns", XCHG_COLUMNS_MAX, check_column, NULL, err);
	if (rc == 0)
		rc = want_each(o, "distribution", XCHG_COLUMNS_MAX, check_name, NULL, err);
	if (rc == 0 && json_object_get(o, "sort"))
		rc = want_each(o, "sort", XCHG_COLUMNS_MAX, check_name, NULL, err);
	if (rc == 0 && json_object_get(o, "index"))
		rc = want_each(o, "index", XCHG_COLUMNS_MAX, check_name, NULL, err);
	if (rc == 0)
		rc = want_array(o, "tablets", RPC_PARTITIONS_MAX, &tablets, err);
	if (rc < 0)
		return rc;
	int64_t count = (int64_t)json_array_size(tablets);
	if (count == 0)
		return err_set(err, -EINVAL, "tablets: must not be empty");
	return each(tablets, "tablets", check_target, &count, err);
}

int node_output_check(const json_t *o, struct err *err)
{
	const char *kind, *prefix = "";
	int64_t rows;
	int rc = want_text(o, "kind", &kind, err);
	if (rc < 0)
		return rc;
	if (strcmp(kind, "exchange") == 0)
		return check_exchange_output(o, err);
	if (strcmp(kind, "tablets") == 0)
		return check_tablets_output(o, err);
	if (strcmp(kind, "objects") != 0)
		return err_set(err, -EINVAL, "kind: must be exchange, tablets or objects");
	rc = check_s3(o, err);
	if (rc == 0)
		rc = want_each(o, "columns", XCHG_COLUMNS_MAX, check_column, NULL, err);
	if (rc == 0 && !data_is(o, "prefix", "")) /* an unload may go to the root */
		rc = want_text(o, "prefix", &prefix, err);
	if (rc == 0 && strlen(prefix) > S3_KEY_MAX / 2)
		rc = err_set(err, -EINVAL, "prefix: at most %d bytes", S3_KEY_MAX / 2);
	return rc < 0 ? rc : want_int(o, "rows_per_object", 1, INT32_MAX, &rows, err);
}

static int decode_id(const json_t *m, struct store_attempt *ret, struct err *err)
{
	const char *query;
	int64_t stage, task, attempt;
	int rc = want_text(m, "query", &query, err);
	if (rc == 0 && !store_id_valid(query))
		rc = err_set(err, -EINVAL, "query: must be %d hexadecimal digits", RPC_ID_LEN);
	if (rc == 0)
		rc = want_int(m, "stage", 0, RPC_STAGES_MAX - 1, &stage, err);
	if (rc == 0)
		rc = want_int(m, "task", 0, RPC_TASKS_MAX - 1, &task, err);
	if (rc == 0)
		rc = want_int(m, "attempt", 0, RPC_ATTEMPTS_MAX - 1, &attempt, err);
	if (rc < 0)
		return rc;
	memcpy(ret->query, query, sizeof(ret->query));
	ret->stage = (int)stage;
	ret->task = (int)task;
	ret->attempt = (int)attempt;
	return 0;
}

static int check_combine(const json_t *m, const json_t *run, struct err *err)
{
	int64_t from = 0, to = 0;
	if (!str_eqs(str_of(data_get_str(m, "inputs.0.kind")), "exchange") ||
	    !str_eqs(str_of(data_get_str(m, "output.kind")), "exchange"))
		return err_set(err, -EINVAL, "combine: input and output must be of kind exchange");
	int rc = want_int(run, "from", 0, RPC_PARTITIONS_MAX, &from, err);
	return rc < 0 ? rc : want_int(run, "to", from, RPC_PARTITIONS_MAX, &to, err);
}

/* What it says is the executor's to judge, which takes nothing but one SELECT. */
static int check_fragment(const json_t *m, struct err *err)
{
	const json_t *sql = json_object_get(m, "sql"), *ast = json_object_get(m, "ast");
	if (json_object_get(m, "combine"))
		return check_combine(m, json_object_get(m, "combine"), err);
	if (sql && ast)
		return err_set(err, -EINVAL, "sql, ast: must not both be there");
	if (sql && json_string_length(sql) == 0)
		return err_set(err, -EINVAL, "sql: must be text");
	if (!sql && !json_is_object(ast))
		return err_set(err, -EINVAL, "ast: must be an object");
	const json_t *kept = json_object_get(m, "kept");
	if (kept && (!sql || !json_is_string(json_object_get(kept, "sql")) ||
	             !json_is_array(json_object_get(kept, "values"))))
		return err_set(err, -EINVAL, "kept: must have sql and values, beside sql");
	return 0;
}

static int check_cpu(const json_t *cpu, struct err *err)
{
	static const int64_t most = 1000LL * INT32_MAX;
	int64_t ms = 0;
	int rc = cpu ? want_int(cpu, "limit_ms", 1, most, &ms, err) : 0;
	return cpu && rc == 0 ? want_int(cpu, "used_ms", 0, most, &ms, err) : rc;
}

int node_task_decode(json_t *m, struct node_task *ret, struct err *err)
{
	struct node_task t = { .ahead = data_get_bool(m, "ahead", false) };
	const json_t *output = json_object_get(m, "output");
	int rc = decode_id(m, &t.id, err);
	if (rc == 0)
		rc = want_int(m, "timeout_ms", 1, NODE_TASK_MS_MAX, &t.timeout_ms, err);
	if (rc == 0)
		rc = check_fragment(m, err);
	if (rc == 0)
		rc = node_limits_decode(m, &t.limits, err);
	if (rc == 0)
		rc = check_cpu(json_object_get(m, "cpu"), err);
	if (rc == 0 && data_get(m, "bucket.keys"))
		rc = want_each(data_get(m, "bucket"), "keys", RPC_KEYS_MAX, check_name, NULL, err);
	if (rc == 0)
		rc = want_each(m, "inputs", NODE_INPUTS_MAX, check_input, NULL, err);
	if (rc < 0)
		return rc;
	rc = node_output_check(output, err);
	if (rc < 0) {
		(void)err_wrap(err, "output");
		return rc;
	}
	t.body = json_incref(m);
	t.inputs = json_object_get(t.body, "inputs");
	t.output = json_object_get(t.body, "output");
	*ret = t;
	return 0;
}

int node_stats_check(const json_t *m, int64_t *ret_timeout_ms, struct err *err)
{
	const json_t *input = json_object_get(m, "input");
	int64_t sample;
	int rc = want_int(m, "timeout_ms", 1, NODE_TASK_MS_MAX, ret_timeout_ms, err);
	if (rc == 0)
		rc = want_int(m, "sample", 0, COLSTATS_SAMPLE_ROWS, &sample, err);
	if (rc == 0)
		rc = check_input(input, NULL, err);
	if (rc == 0 && json_object_get(input, "parts"))
		rc = err_set(err, -EINVAL, "kind: must be tablets or objects");
	return rc < 0 ? err_wrap(err, "input") : 0;
}

void node_task_free(struct node_task *t)
{
	json_decref(t->body);
	node_task_chunks_free(t->chunks);
	*t = (struct node_task){ .timeout_ms = 0 };
}

int node_attempt_parse(struct str path, struct store_attempt *ret, struct err *err)
{
	static const int64_t max[] = { RPC_STAGES_MAX - 1, RPC_TASKS_MAX - 1,
		                       RPC_ATTEMPTS_MAX - 1 };
	struct store_attempt a = { .stage = 0 };
	int *const to[] = { &a.stage, &a.task, &a.attempt };
	struct str part;
	if (!str_split(&path, '/', &part) || part.len != RPC_ID_LEN)
		return err_set(err, -EINVAL, "path: must be query/stage/task/attempt");
	memcpy(a.query, part.p, RPC_ID_LEN);
	if (!store_id_valid(a.query))
		return err_set(err, -EINVAL, "query: must be %d hexadecimal digits", RPC_ID_LEN);
	for (size_t i = 0; i < ARRAY_LEN(to); i++) {
		int64_t n;
		if (!str_split(&path, '/', &part) || str_to_i64(part, &n) < 0 || n < 0 ||
		    n > max[i])
			return err_set(err, -EINVAL, "path: must be query/stage/task/attempt");
		*to[i] = (int)n;
	}
	if (path.p)
		return err_set(err, -EINVAL, "path: must be query/stage/task/attempt");
	*ret = a;
	return 0;
}

int node_hello_decode(const json_t *m, struct node_hello *ret, struct err *err)
{
	struct node_hello hello = { 0 };
	int rc = want_int(m, "cluster_id", 1, INT64_MAX, &hello.cluster, err);
	if (rc == 0)
		rc = want_int(m, "node_id", 1, INT64_MAX, &hello.node, err);
	if (rc == 0 && json_object_get(m, "generation"))
		rc = want_int(m, "generation", 0, INT32_MAX, &hello.generation, err);
	if (rc == 0)
		rc = want_text(m, "fe", &hello.fe, err);
	if (rc == 0 && !node_address_valid(hello.fe))
		rc = err_set(err, -EINVAL, "fe: must be host:port");
	if (rc < 0)
		return rc;
	*ret = hello;
	return 0;
}
