/* EXPORT: INSERT INTO FILES() in the background. */
#include "engine/parser/grammar/files.h"
#include "engine/sql/load/job.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/session/audit.h"
#include "lib/data/json.h"

enum { TIMEOUT_S = 7200 };

/* The EXPORT privilege stands in for SELECT. */
static struct str query_of(struct sql_job *j, struct buf *sql)
{
	j->session->changes_db = j->db;
	j->session->changes_table = j->table;
	(void)buf_addf(sql, "SELECT %s FROM ",
	               data_get(j->is, "columns") ? data_text(j->is, "columns") : "*");
	buf_add_quoted(sql, j->db, '`');
	(void)buf_addc(sql, '.');
	buf_add_quoted(sql, j->table, '`');
	if (data_get(j->is, "partitions"))
		(void)buf_addf(sql, " PARTITION (%s)", data_text(j->is, "partitions"));
	return buf_str(sql);
}

static int check(struct sql_job *j, const json_t *changes, struct err *err)
{
	static const char *const passed[] = { "column_separator", "line_delimiter", "with_header",
		                              "csv.enclose", "csv.escape" };
	const struct sql_query_context cx = { .server = j->session->server,
		                              .session = j->session,
		                              .user = j->session->user };
	json_t *files = json_object_get(j->is, "files");
	_cleanup_json_ json_t *s3 = NULL;
	const char *key;
	for (size_t i = 0; i < ARRAY_LEN(passed); i++)
		json_object_set(files, passed[i],
		                json_object_get(json_object_get(changes, "properties"), passed[i]));
	sql_files_rename_properties(files);
	if (sql_job_check_properties(
		    j, "timeout",
		    "column_separator line_delimiter with_header csv.enclose csv.escape",
		    "load_mem_limit include_query_id", err) < 0 ||
	    sql_files_check(files, true, err) < 0)
		return err->code;
	return sql_files_target(&cx, files, &s3, &key, err);
}

static int unload(struct sql_job *j, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(SQL_TEXT_MAX);
	const struct sql_statement st = { .files = json_object_get(j->is, "files"),
		                          .query = query_of(j, &sql) };
	int rc = sql_unload(j->session, &st, &j->sink, err);
	sql_audit_work(j->session->server,
	               &(struct sql_audit_work){ j->session->user, "export", j->db,
	                                         j->session->query_id, j->rows, rc, j->session },
	               "/* EXPORT */ %s", st.query.p);
	return rc;
}

static int run(struct sql_job *j, struct err *err)
{
	if (data_get(j->is, "started"))
		return err_set(err, SQL_ERR(1317),
		               "The export was interrupted by a restart or failover; delete its "
		               "files and submit it again");
	if (sql_job_authorize(j, META_MAY(EXPORT), err) < 0 ||
	    sql_job_update(j, NULL,
	                   json_pack("{s:s, s:I}", "state", "EXPORTING", "started",
	                             (json_int_t)clock_real_ms()),
	                   err) < 0)
		return err->code;
	map_put(j->session->variables, "insert_timeout",
	        xasprintf("%d", (int)sql_job_number(j, "timeout", TIMEOUT_S)));
	int rc = sql_job_run_bound(j, META_MAY(EXPORT), unload, err);
	return rc < 0 ? rc : sql_job_end(j, "FINISHED", "", err);
}

const struct sql_job_type sql_export = { .name = "export",
	                                 .reported_as = BACKGROUND_EXPORT,
	                                 .first = "PENDING",
	                                 .stopped = "CANCELLED",
	                                 .privilege = META_MAY(EXPORT),
	                                 .check = check,
	                                 .run = run };
