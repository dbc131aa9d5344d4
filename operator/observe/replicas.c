/* Replica counts from StarRocks' information_schema.
 *
 * Its views silently omit the tables on which the user has no privilege. The operator's own user has none, except through the
 * role `public`, so every query that must cover all tables runs as root. */
#include <errno.h>

#include "lib/data/json.h"
#include "lib/mysql/cells.h"
#include "operator/observe/ask.h"

enum { NAMES_MAX = 5 };

#define PARTITIONS "information_schema.partitions_meta"
#define TABLETS \
	"information_schema.be_tablets t JOIN " PARTITIONS " p ON t.PARTITION_ID = p.PARTITION_ID"
/* The FE lowers the replication_num of its own tables when BEs leave. */
#define LARGEST \
	"SELECT MAX(REPLICATION_NUM) AS n FROM " PARTITIONS " WHERE DB_NAME <> '_statistics_'"
#define SMALLEST                                                                       \
	"SELECT DB_NAME, TABLE_NAME, PARTITION_NAME, REPLICATION_NUM FROM " PARTITIONS \
	" ORDER BY REPLICATION_NUM, DB_NAME, TABLE_NAME, PARTITION_NAME LIMIT 1"

/* Uses sql if that is root's connection. With NULL, a timeout leaves the rest of the answer valid. */
static int query_as_root(const struct ask *a, struct mysqlc *sql, const char *text,
                         struct mysqlc_result *ret, struct err *err)
{
	if (sql && !json_object_get(a->target, "sql_user"))
		return mysqlc_query(sql, text, a->by, ret, err);
	_cleanup_(mysqlc_closep) struct mysqlc *root = NULL;
	_cleanup_json_ json_t *scratch = json_object();
	struct ask aside = *a;
	aside.answer = scratch;
	int rc = observe_open_root(&aside, &root, err);
	if (rc == -EACCES)
		err_wrap(err,
		         "reading " PARTITIONS " needs a privilege on every table, such as SELECT, "
		         "which sqlUser lacks, and root cannot log in (set "
		         "spec.rootPasswordSecret)");
	return rc == 0 ? mysqlc_query(root, text, a->by, ret, err) : rc;
}

static const char *cell_text(const struct mysqlc_result *r, size_t row, const char *column)
{
	const char *text = mysqlc_cell(r, row, column);
	return text ? text : "";
}

json_t *observe_least_replicated(const struct ask *a, struct mysqlc *sql)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	struct err err = ERR_INIT;
	if (query_as_root(a, sql, SMALLEST, &r, &err) != 0)
		return json_pack("{s:o}", "error", data_json_string(err.msg, "(not UTF-8)"));
	return json_pack("{s:I, s:o*}", "replicas",
	                 (json_int_t)mysqlc_int(&r, 0, "REPLICATION_NUM", 0), "name",
	                 json_sprintf("partition %s of %s.%s", cell_text(&r, 0, "PARTITION_NAME"),
	                              cell_text(&r, 0, "DB_NAME"), cell_text(&r, 0, "TABLE_NAME")));
}

int observe_replication(struct ask *a, struct mysqlc *sql, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	bool below = data_get_bool(a->target, "want.below", false);
	/* A partial view is enough before DECOMMISSION: the FE checks every partition itself. */
	int rc = below ? query_as_root(a, sql, LARGEST, &r, err)
	               : mysqlc_query(sql, LARGEST, a->by, &r, err);
	if (rc < 0 && rc != -EACCES)
		return rc;
	if (rc != 0) {
		json_object_set_new(a->answer, "replication_error",
		                    data_json_string(err->msg, "(not UTF-8)"));
		return 0;
	}
	json_object_set_new(a->answer, "replication", json_integer(mysqlc_int(&r, 0, "n", 0)));
	if (below)
		json_object_set_new(a->answer, "least_replicated",
		                    observe_least_replicated(a, sql));
	return 0;
}

int observe_unrepairable(const struct ask *a, struct mysqlc *sql, int64_t *ret, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	size_t backends = json_array_size(json_object_get(a->answer, "backends"));
	autofree char *text =
		xasprintf("SELECT COUNT(*) AS n FROM (SELECT t.TABLET_ID FROM " TABLETS
	                  " WHERE p.REPLICATION_NUM > %zu AND t.STATE = 'RUNNING' AND "
	                  "t.MAX_VERSION >= p.VISIBLE_VERSION"
	                  " GROUP BY t.TABLET_ID HAVING COUNT(*) = %zu) tablets",
	                  backends, backends);
	int rc = query_as_root(a, sql, text, &r, err);
	if (rc == 0)
		*ret = mysqlc_int(&r, 0, "n", 0);
	return rc == -EACCES ? MYSQLC_REFUSED : rc;
}

/* The view exists from StarRocks 4.0 on; older versions cannot list the recycle bin. */
static json_t *recycle_bin(const struct ask *a)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	struct err err = ERR_INIT;
	json_t *names = json_array();
	autofree char *text = xasprintf(
		"SELECT NAME FROM information_schema.recyclebin_catalogs ORDER BY NAME LIMIT %d",
		NAMES_MAX);
	int rc = query_as_root(a, NULL, text, &r, &err);
	for (size_t i = 0; rc == 0 && i < r.n_rows; i++)
		json_array_append_new(names, json_string(cell_text(&r, i, "NAME")));
	return names;
}

json_t *observe_tables_on(const struct ask *a, int64_t backend_id)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	struct err err = ERR_INIT;
	autofree char *text = xasprintf(
		"SELECT p.DB_NAME, p.TABLE_NAME, COUNT(*) AS n FROM " TABLETS
		" WHERE t.BE_ID = %lld GROUP BY p.DB_NAME, p.TABLE_NAME ORDER BY 3 DESC, 1, 2",
		(long long)backend_id);
	if (query_as_root(a, NULL, text, &r, &err) != 0)
		return json_pack("{s:o}", "error", data_json_string(err.msg, "(not UTF-8)"));
	json_t *tables = json_array();
	int64_t tablets = 0;
	for (size_t i = 0; i < r.n_rows; i++) {
		int64_t n = mysqlc_int(&r, i, "n", 0);
		tablets += n > 0 && n <= INT32_MAX ? n : 0;
		if (i < NAMES_MAX)
			json_array_append_new(
				tables, json_sprintf("%s.%s (%lld)", cell_text(&r, i, "DB_NAME"),
			                             cell_text(&r, i, "TABLE_NAME"), (long long)n));
	}
	return json_pack("{s:o, s:I, s:o}", "tables", tables, "tablets", (json_int_t)tablets,
	                 "recycled", recycle_bin(a));
}
