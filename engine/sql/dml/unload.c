/* INSERT INTO FILES(): a query's rows as CSV or Parquet files in object storage. */
#include <string.h>

#include "engine/cluster/backup/bucket.h"
#include "engine/common/rpc.h"
#include "engine/common/formats/field.h"
#include "engine/sql/dml/unload_decimals.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/session/binding.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/query/insert_mode.h"
#include "lib/data/json.h"

enum { FILE_BYTES = 1 << 30, CLEANUP_MS = 5000 };

int sql_query_cast(struct plan_query *q, void *arg, struct err *err)
{
	const json_t *columns = arg;
	size_t n = json_array_size(columns);
	autofree struct plan_target *targets = xcalloc(n + 1, sizeof(*targets));
	(void)err;
	for (size_t i = 0; i < n; i++)
		targets[i] = (struct plan_target){
			.name = data_get_str(json_array_get(columns, i), "name"),
			.type = data_get_str(json_array_get(columns, i), "type"),
			.declared = data_get_str(json_array_get(columns, i), "declared"),
			.from = (int)i,
		};
	plan_cast_columns(q, targets, n, false);
	return 0;
}

static struct types_type type_of(const json_t *column)
{
	return types_parse(data_text(column, "type"));
}

struct strays {
	const char *query_id;
	json_t *keys;
};

static int note_own(void *arg, const struct s3_xml_entry *e)
{
	struct strays *s = arg;
	if (strstr(e->key, s->query_id))
		json_object_set_new(s->keys, e->key, json_true());
	return 0;
}

enum cleanup { CLEANED, NOT_LISTED, NOT_DELETED };

/* Deletes the files of a failed statement or of retried tasks, as far as the credentials allow. */
static enum cleanup delete_strays(const struct sql_query_context *cx, const json_t *output,
                                  const json_t *kept)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *keys = json_object();
	autofree char *id = xstrndup(cx->query_id, RPC_ID_LEN / 2); /* common to all of its runs */
	bool flat = !data_get(output, "unload.partition_by.0");
	autofree char *s3 = data_json_text(json_object_get(output, "s3"));
	autofree char *prefix =
		xasprintf("%s%s%s", data_text(output, "prefix"),
	                  flat ? data_text(output, "unload.name") : "", flat ? id : "");
	struct s3_wait wait = { .by = deadline_in(CLEANUP_MS) };
	struct err err = ERR_INIT;
	if (backup_bucket_open(&(struct backup_place){ .s3_json = s3,
	                                               .folder = cx->server->bucket_folder,
	                                               .dir = "" },
	                       &b, &err) < 0)
		return NOT_LISTED;
	const int listed = s3_list(b.client, &b.target, prefix, &wait, note_own,
	                           &(struct strays){ id, keys }, &err);
	DATA_EACH(object, kept)
		json_object_del(keys, data_text(object, "key"));
	for (void *at = json_object_iter(keys); at; at = json_object_iter_next(keys, at)) {
		wait.by = deadline_in(CLEANUP_MS);
		if (s3_delete(b.client, &b.target, json_object_iter_key(at), &wait, &err) < 0)
			return NOT_DELETED;
	}
	return listed < 0 ? NOT_LISTED : CLEANED;
}

static bool was_retried(const struct sql_query *q, const json_t *kept)
{
	bool retried = json_array_size(kept) && !strstr(data_text(kept, "0.key"), q->cx->query_id);
	DATA_EACH(stage, q->took)
		retried |= data_get_int(stage, "retries", 0) > 0;
	return retried;
}

/* The files of an interrupted attempt repeat rows of the result. Returns the statement's outcome. */
static int clean_up(const struct sql_query *q, int rc, const json_t *kept)
{
	const enum cleanup cleanup = delete_strays(q->cx, q->output, kept);
	if (cleanup == CLEANED || !q->took)
		return rc;
	struct sql_binding *binding = q->cx->session->binding;
	const bool overflows =
		rc < 0 && rpc_general_cause((enum rpc_cause)q->err->cause) == RPC_CAUSE_OVERFLOW;
	const bool restarts = rc < 0 && binding && binding->stale;
	if (restarts) /* the new statement would not know of these files */
		binding->stale = false;
	if (restarts && cleanup == NOT_LISTED)
		return err_set(
			q->err, SQL_ERR(1105),
			"A table changed during the unload, and files with duplicate rows may "
			"remain; delete all files with '%.*s' in their names and retry",
			RPC_ID_LEN / 2, q->cx->query_id);
	if ((rc == 0 || overflows || restarts) && cleanup == NOT_DELETED)
		return err_set(q->err, SQL_ERR(1105),
		               "The files of an interrupted attempt could not be deleted; delete "
		               "all files with '%.*s' in their names and retry",
		               RPC_ID_LEN / 2, q->cx->query_id);
	if (overflows || (rc == 0 && was_retried(q, kept)))
		return err_set(
			q->err, SQL_ERR(1105),
			"The unload was retried and its directory could not be listed, so files "
			"with duplicate rows may remain; delete all files with '%.*s' in their "
			"names and retry",
			RPC_ID_LEN / 2, q->cx->query_id);
	return rc;
}

static bool is_cancelled(void *arg)
{
	struct sql_sink *client = arg;
	return client && client->cancelled && client->cancelled(client);
}

static int run(const struct sql_query_context *cx, struct str query,
               struct sql_unload_decimals *wide, json_t *output, uint64_t *ret_rows,
               struct err *err)
{
	__attribute__((cleanup(sql_query_free))) struct sql_query q = { .cx = cx, .err = err };
	_cleanup_json_ json_t *answer = NULL;
	q.shape = wide ? sql_unload_narrow : sql_query_cast;
	q.shape_arg = wide ? (void *)wide : json_object_get(output, "columns");
	q.output = output;
	q.cancelled = is_cancelled;
	q.cancelled_arg = cx->session->client;
	int rc = sql_query_normalise(&q, query);
	if (rc < 0)
		return rc;
	sql_query_watch(&q, query, "FILES");
	rc = sql_query_execute(&q, query, cx->query_id, &answer);
	rc = clean_up(&q, rc, json_object_get(answer, "objects"));
	if (rc < 0 && !(cx->overflow & BIND_WIDENS_DECIMALS) &&
	    (err->cause == RPC_CAUSE_DECIMAL_OVERFLOW || err->cause == RPC_CAUSE_OVERFLOW)) {
		sql_query_adapt(&q, RPC_CAUSE_OVERFLOW);
		rc = sql_query_find_fitting(&q) < 0 ? err->code : rc;
	}
	*ret_rows = rc == 0 ? (uint64_t)data_get_int(answer, "rows", 0) : 0;
	return sql_query_watched(&q, rc);
}

/* output.unload, for executor/load/files_write.c */
static int write_options(const json_t *options, const json_t *columns, json_t **ret,
                         struct err *err)
{
	bool csv = strcmp(sql_files_format(options), "csv") == 0,
	     single = sql_files_flag(options, "single", false);
	const char *compression = data_get_str(options, "compression"),
		   *name = data_get_str(options, "file_name_prefix");
	struct str codec = str_of(compression ? compression : csv ? "uncompressed" : "zstd");
	const char *extension = !csv                                 ? "parquet"
	                        : str_caseeqs(codec, "gzip")         ? "csv.gz"
	                        : str_caseeqs(codec, "zstd")         ? "csv.zst"
	                        : str_caseeqs(codec, "uncompressed") ? "csv"
	                                                             : NULL;
	_cleanup_json_ json_t *by = sql_files_names(options, "partition_by");
	if (!extension)
		return err_set(err, SQL_ERR(1235),
		               "CSV files can be compressed only with gzip or zstd");
	if (single && json_array_size(by))
		return err_set(err, SQL_ERR(1064),
		               "cannot use partition_by and single simultaneously");
	DATA_EACH(column, by)
		if (json_array_set(by, column_at,
		                   json_object_get(field_by_name(columns, data_str(column).p),
		                                   "name")) < 0)
			return err_set(err, SQL_ERR(1054),
			               "Unknown column '%.200s' in 'partition_by'",
			               data_str(column).p);
	*ret = json_pack("{s:o*, s:b, s:s, s:s, s:s, s:O, s:I}", "csv",
	                 csv ? sql_files_csv(options) : NULL, "header",
	                 sql_files_flag(options, "csv.include_header", false), "compression",
	                 codec.p, "extension", extension, "name", name ? name : "data_",
	                 "partition_by", by, "file_bytes",
	                 (json_int_t)(single ? 0
	                                     : sql_files_number(options, "target_max_file_size",
	                                                        FILE_BYTES)));
	return 0;
}

static void warn_of_wide(struct sql_session *s, const json_t *declared, const json_t *written)
{
	DATA_EACH(column, written) {
		const struct types_type type = type_of(column);
		autofree char *rounded = xasprintf("rounded to %d places", type.scale);
		if (type.kind == TYPES_DECIMAL256 ||
		    type.scale < type_of(json_array_get(declared, column_at)).scale)
			sql_warn(s, 1105,
			         "Column '%.200s' has more than 38 digits and was %s; CAST it to "
			         "choose its type",
			         data_text(column, "name"),
			         type.kind == TYPES_DECIMAL256 ? "exported as a string" : rounded);
	}
}

static int attempt(const struct sql_query_context *cx, struct str query, json_t *output,
                   uint64_t *ret_rows, struct err *err)
{
	json_t *columns = json_object_get(output, "columns");
	_cleanup_json_ json_t *declared = json_deep_copy(columns), *extents = NULL;
	bool wide = false;
	DATA_EACH(column, columns)
		wide |= type_of(column).kind == TYPES_DECIMAL256;
	if (!wide || data_get(output, "unload.csv"))
		return run(cx, query, NULL, output, ret_rows, err);
	if (cx->overflow & BIND_WIDENS_DECIMALS && sql_unload_measure(cx, query, &extents, err) < 0)
		return err->code;
	const int rc = run(cx, query, &(struct sql_unload_decimals){ columns, extents }, output,
	                   ret_rows, err);
	if (rc == 0)
		warn_of_wide(cx->session, declared, columns);
	return rc;
}

static int run_until_fits(struct sql_query_context cx, struct str query, json_t *output,
                          uint64_t *ret_rows, struct err *err)
{
	struct sql_retry retry = { .scope = SQL_RETRY_UNLOAD,
		                   .history = cx.binding ? &cx.binding->history : NULL };
	char id[SQL_QUERY_ID];
	for (;;) {
		const int rc = attempt(&cx, query, output, ret_rows, err);
		enum rpc_cause cause = sql_retry_cause(rc, cx.binding, err);
		if (cx.fitting.any && rpc_general_cause(cause) == RPC_CAUSE_OVERFLOW &&
		    !sql_retry_allows(&retry, cause))
			cause = RPC_CAUSE_PARTLY_WIDENED;
		if (!sql_retry_again(&retry, cause))
			return rc;
		cx.fitting = retry.history && !retry.spent[RPC_CAUSE_PARTLY_WIDENED]
		                     ? retry.history->fitting
		                     : (struct bind_fitting){ 0 };
		cx = sql_query_sibling(&cx, id);
		cx.overflow = retry.overflow;
		json_t *columns = NULL;
		if (sql_query_describe(&cx, query, NULL, NULL, &columns, NULL, err) < 0)
			return err->code;
		json_object_set_new(output, "columns", columns);
	}
}

int sql_unload(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
               struct err *err)
{
	struct sql_query_context cx = sql_session_write_context(s);
	_cleanup_json_ json_t *s3 = NULL, *columns = NULL, *unload = NULL;
	const char *key = NULL;
	uint64_t rows = 0;
	int rc = sql_files_check(st->files, true, err);
	if (rc == 0)
		rc = sql_files_target(&cx, st->files, &s3, &key, err);
	if (rc == 0 && strpbrk(key, "*?["))
		rc = err_set(err, SQL_ERR(1064),
		             "The path of INSERT INTO FILES() must be a directory: %.200s", key);
	if (rc == 0)
		rc = sql_query_describe(&cx, st->query, NULL, NULL, &columns, NULL, err);
	if (rc < 0 || (rc = write_options(st->files, columns, &unload, err)) < 0)
		return rc;
	autofree char *prefix =
		xasprintf("%s%s", key, !*key || str_ends(str_of(key), "/") ? "" : "/");
	_cleanup_json_ json_t *output =
		json_pack("{s:s, s:I, s:O, s:[], s:O, s:s, s:i, s:O}", "kind", "objects", "table",
	                  (json_int_t)0, "columns", columns, "distribution", "s3", s3, "prefix",
	                  prefix, "rows_per_object", META_OBJECT_ROWS, "unload", unload);
	cx.modes |= sql_strict_mode(s);
	rc = run_until_fits(cx, st->query, output, &rows, err);
	return rc < 0 ? rc : sink->ok(sink, rows, NULL, err);
}
