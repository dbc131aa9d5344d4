#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#include "engine/executor/lake/lake.h"
#include "engine/executor/output/output.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/output/objects.h"
#include "engine/executor/output/sorted.h"
#include "engine/executor/output/unsorted.h"
#include "lib/data/json.h"

void duck_output_total(json_t *reply, const char *name, json_t *list /* stolen */)
{
	int64_t rows = 0, bytes = 0;
	size_t i = 0;
	json_t *item = NULL;
	json_array_foreach(list, i, item)
	{
		rows += data_get_int(item, "rows", 0);
		bytes += data_get_int(item, "bytes", 0);
	}
	(void)json_object_set_new(reply, "rows", json_integer((json_int_t)rows));
	(void)json_object_set_new(reply, "bytes", json_integer((json_int_t)bytes));
	(void)json_object_set_new(reply, name, list);
}

static int needs_dir(const json_t *output, struct err *err)
{
	if (!data_get_str(output, "dir") || !data_get_str(output, "prefix"))
		return err_set(err, -EINVAL, "output: dir and prefix are needed");
	return 0;
}

int duck_check_fragment(struct duck_task *t, struct err *err)
{
	if (t->is_query)
		return 0;
	duckdb_prepared_statement statement = NULL;
	int rc = duck_task_prepare(t, &statement, err);
	duckdb_destroy_prepare(&statement);
	return rc;
}

int duck_output_tablets(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	int64_t buckets = data_get_int(output, "buckets", 0);
	if (buckets < 1 || buckets > UINT32_MAX)
		return err_set(err, -EINVAL, "output.buckets: %" PRId64 ", at least 1", buckets);
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int rc = needs_dir(output, err);
	if (rc == 0)
		rc = duck_columns_parse(data_get(output, "columns"), &columns, err);
	if (rc == 0)
		rc = duck_check_fragment(t, err);
	const struct duck_stage stage = { .t = t, .output = output, .columns = &columns };
	json_t *list = NULL;
	if (rc == 0)
		rc = duck_segments_write(&stage, buckets, &list, err);
	if (rc == 0)
		duck_output_total(reply, "rowsets", list);
	return rc;
}

int64_t duck_row_group_bytes(const struct duck_task *t)
{
	enum { LEAST = 24 << 20, MOST = 256 << 20, MEMORY_SHARE = 8 };
	int64_t bytes = t->session.duck->memory_limit / MEMORY_SHARE / t->session.duck->threads;
	return bytes < LEAST ? LEAST : bytes > MOST ? MOST : bytes;
}

static int copy_objects(const struct duck_stage *s, json_t *list, struct err *err)
{
	_cleanup_buf_ struct buf rows = BUF_INIT(DUCK_SQL_MAX);
	duck_stage_rows(s, &rows);
	const struct duck_copy copy = { s, &s->t->session, buf_cstr(&rows),
		                        .group_rows = DUCK_GROUP_ROWS };
	return rows.overflow ? err_set(err, -E2BIG, "the statement is too large")
	                     : duck_objects_copy(&copy, list, err);
}

static int write_objects(const struct duck_stage *s, json_t *list, struct err *err)
{
	enum { SMALL_LOAD_BYTES = 1 << 20 };
	const bool partitioned = json_object_get(s->output, "partitions") ||
	                         data_get(s->output, "lake.partitions.0");
	int64_t buckets = data_get_int(s->output, "buckets", 0);
	if (json_object_get(s->output, "buckets") && (buckets < 1 || buckets > UINT16_MAX))
		return err_set(err, -EINVAL, "output.buckets: must be 1 to %d", UINT16_MAX);
	/* Buckets cost a small load more than they gain. Compaction splits its object if that has many rows. */
	if (!partitioned && s->t->loads && s->t->input_bytes < SMALL_LOAD_BYTES)
		buckets = 0;
	if (partitioned || buckets || data_get(s->output, "sort.0"))
		return duck_sorted_objects(s, buckets, list, err);
	const size_t rows = (size_t)duck_rows_per_object(s->output);
	const struct duck_file_limits limits = { rows, howmany(rows, DUCK_GROUP_ROWS), SIZE_MAX };
	return duck_objects_are_flat(s) ? duck_unsorted_objects(s, limits, list, err)
	                                : copy_objects(s, list, err);
}

bool duck_output_takes_parameters(const json_t *output)
{
	_cleanup_columns_ struct duck_columns columns = { 0 };
	if (!data_is(output, "kind", "objects"))
		return data_is(output, "kind", "tablets");
	return duck_columns_parse(data_get(output, "columns"), &columns, &(struct err)ERR_INIT) ==
	               0 &&
	       duck_objects_are_flat(&(struct duck_stage){ .output = output, .columns = &columns });
}

int duck_output_objects(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	_cleanup_columns_ struct duck_columns columns = { 0 };
	int rc = needs_dir(output, err);
	if (rc == 0)
		rc = duck_columns_parse(data_get(output, "columns"), &columns, err);
	if (rc == 0)
		rc = duck_check_fragment(t, err);
	if (rc < 0)
		return rc;
	const struct duck_stage stage = { .t = t, .output = output, .columns = &columns };
	json_t *list = json_array();
	rc = write_objects(&stage, list, err);
	if (rc < 0) {
		DATA_EACH(object, list)
			(void)unlink(data_text(object, "path"));
		json_decref(list);
		return rc;
	}
	duck_output_total(reply, "objects", list);
	return 0;
}
