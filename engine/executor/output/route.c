/* The shuffle of a distributed write: the producer computes each row's bucket and partition exactly as its writer will. */
#include <errno.h>
#include <inttypes.h>

#include "engine/executor/output/output.h"
#include "engine/executor/output/stage.h"
#include "lib/data/json.h"

/* The slices of a table partition are adjacent, so that a range of exchange partitions splits few of them. */
static void add_route(const json_t *route, int64_t buckets, int64_t partitions, struct buf *sql)
{
	DATA_EACH(writer, json_object_get(route, "writers"))
		(void)buf_addf(sql, "%s%lld", writer_at ? "," : "[", json_integer_value(writer));
	if (data_get(route, "writers.0")) {
		(void)buf_adds(sql, "][bucket + 1]");
		return;
	}
	(void)buf_addf(sql, "hash(part) %% %" PRId64 " * %" PRId64 " + ", partitions / buckets,
	               buckets);
	if (json_object_get(route, "distribution"))
		(void)buf_adds(sql, "bucket");
	else
		(void)buf_addf(sql, "floor(random() * %" PRId64 ")", buckets);
}

int duck_route(struct duck_task *t, const json_t *route, int64_t partitions, struct err *err)
{
	int64_t buckets = data_get_int(route, "slices",
	                               (int64_t)json_array_size(json_object_get(route, "writers")));
	if (buckets < 1 || buckets > XCHG_PARTITIONS_MAX)
		return err_set(err, -EINVAL, "output.route: 1 to %d writers or slices are needed",
		               XCHG_PARTITIONS_MAX);
	_cleanup_columns_ struct duck_columns columns = { 0 };
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX), names = BUF_INIT(DUCK_SQL_MAX);
	int rc = duck_columns_parse(json_object_get(route, "columns"), &columns, err);
	if (rc == 0)
		rc = duck_check_fragment(t, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < columns.n; i++)
		(void)buf_addf(&names, "o%zu, ", i);
	(void)buf_addf(&sql, "SELECT %s%sCAST(", buf_cstr(&names),
	               data_get_bool(route, "ordered", false) ? "row_number() OVER () AS ordinal, "
	                                                      : "");
	add_route(route, buckets, partitions, &sql);
	(void)buf_adds(&sql, " AS USMALLINT) AS route FROM (");
	rc = duck_stage_select(&(struct duck_stage){ .t = t, .output = route, .columns = &columns },
	                       buckets, &sql, err);
	if (rc < 0)
		return rc;
	if (buf_addf(&sql, ") AS routed(%sbucket, part)", buf_cstr(&names)) < 0)
		return err_set(err, -E2BIG, "the statement is too large");
	free(t->fragment);
	t->fragment = buf_take(&sql);
	t->is_query = true;
	t->order = DUCK_UNSORTED;
	return 0;
}
