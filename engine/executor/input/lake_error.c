/* DuckDB names no file when a page or a cast fails. The files are then read one by one until the same error recurs. */
#include <errno.h>

#include "engine/common/exec/shared_files.h"
#include "engine/common/formats/field.h"
#include "engine/executor/input/lake_priv.h"
#include "engine/common/rpc.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { SEARCH_MS = 5000 };

struct search {
	struct duck_task *task;
	const struct err *failure;
	struct deadline by;
};

static bool recurs(const struct search *s, const char *select)
{
	struct err err = ERR_INIT;
	autofree char *sql = xasprintf("SELECT max(hash(*COLUMNS(*)))::VARCHAR FROM (%s)", select),
		      *value = NULL;
	return !deadline_passed(s->by) && duck_value(&s->task->session, sql, &value, &err) < 0 &&
	       strncmp(err.msg, s->failure->msg, strcspn(s->failure->msg, "\n")) == 0;
}

/* From 1; 0: unknown. */
static size_t find_row_group(const struct search *s, const char *path, const char *select)
{
	struct err err = ERR_INIT;
	autofree char *text = NULL;
	_cleanup_json_ json_t *sizes = NULL;
	unsigned long long end = 0;
	if (duck_call(&s->task->session,
	              "SELECT list(row_group_num_rows ORDER BY row_group_id)::VARCHAR FROM "
	              "parquet_metadata(?) WHERE column_id = 0",
	              path, &text, &err) == 0)
		(void)data_json_parse(str_of(text), &sizes, &err);
	DATA_EACH(size, sizes) {
		unsigned long long first = end;
		end += (unsigned long long)json_integer_value(size);
		autofree char *part =
			xasprintf("%s WHERE f.file_row_number >= %llu AND f.file_row_number < %llu",
		                  select, first, end);
		if (recurs(s, part))
			return size_at + 1;
	}
	return 0;
}

static bool probe_file(const struct search *s, json_t *input, json_t *file, struct err *err)
{
	struct err ignored = ERR_INIT;
	_cleanup_json_ json_t *members = json_pack("[i]", 0);
	struct exec_file about;
	_cleanup_buf_ struct buf select = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_columns_ struct duck_columns columns = { 0 };
	const char *path = data_text(file, "path");
	const struct duck_table table = { s->task, input, &columns, &about, .n_files = 1 };
	const struct duck_lake_group alone = { &table, &(struct scan_part){ 0 }, members };
	if (duck_columns_parse(data_get(input, "columns"), &columns, &ignored) < 0 ||
	    exec_file_decode(file, &about, &ignored) < 0 ||
	    duck_lake_group_rows(&alone, &select, &ignored) < 0 || !recurs(s, buf_cstr(&select)))
		return false;
	size_t group = find_row_group(s, path, buf_cstr(&select));
	if (group)
		(void)err_wrap(err, "row group %zu", group);
	(void)err_set(err, -EINVAL, "%s: %s", path, err->msg);
	return true;
}

void duck_lake_blame(struct duck_task *t, const json_t *inputs, struct err *err)
{
	const struct search s = { t, err, deadline_in(SEARCH_MS) };
	/* Errors that a query's own functions raise are not worth a second scan. */
	bool raised =
		str_starts(str_of(err->msg), "Invalid Input") && !strcasestr(err->msg, "parquet");
	if ((err->code != -EINVAL && err->code != -EIO) ||
	    rpc_general_cause((enum rpc_cause)err->cause) || raised || !t->session.con)
		return;
	DATA_EACH(input, inputs) {
		const json_t *files =
			data_is(input, "kind", "lake") ? json_object_get(input, "files") : NULL;
		DATA_EACH(file, files)
			if (data_get(file, "path") && strstr(err->msg, data_text(file, "path")))
				return;
		json_t *fields = NULL;
		DATA_EACH(file, files) {
			_cleanup_json_ json_t *whole = json_copy(file);
			fields = json_object_get(file, EXEC_SERIAL)
			                 ? fields
			                 : json_object_get(file, "fields");
			if (json_object_set(whole, "fields", fields) == 0 &&
			    probe_file(&s, input, whole, err))
				return;
		}
	}
}
