/* A task's rows as one native file: what compute nodes keep of Parquet objects. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/executor/runtime/output.h"
#include "engine/executor/types/types.h"
#include "lib/data/json.h"

/* Numbers that are not packed are scanned without a copy: TPC-H takes a ninth less time, and three times the memory. */
static int create_plain(struct duck_task *t, const char *name, const struct duck_columns *c,
                        int64_t room, bool *ret_made, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	autofree char *count = xasprintf("SELECT count(*) FROM (%s\n)", t->fragment);
	int64_t rows = 0, width = 0;
	(void)buf_addf(&sql, "CREATE TABLE %s.main.t (", name);
	for (size_t i = 0; i < c->n; i++) {
		duck_ident(&sql, c->v[i].name);
		(void)buf_addc(&sql, ' ');
		(void)xchg_type_name(&c->v[i], &sql);
		(void)buf_addf(&sql, "%s%s",
		               xchg_width(&c->v[i]) ? " USING COMPRESSION uncompressed" : "",
		               i + 1 < c->n ? ", " : ")");
		width += (int64_t)xchg_width(&c->v[i]);
	}
	int rc = duck_number(&t->session, count, &rows, err);
	*ret_made = rc == 0 && rows * width <= room;
	return *ret_made ? duck_run(&t->session, buf_cstr(&sql), err) : rc;
}

static int write_table(struct duck_task *t, const char *name, bool made, struct err *err)
{
	autofree char *create =
		xasprintf(made ? "INSERT INTO %s.main.t %s" : "CREATE TABLE %s.main.t AS %s", name,
	                  t->fragment);
	autofree char *checkpoint = xasprintf("CHECKPOINT %s", name);
	int rc = duck_run(&t->session, create, err);
	return rc < 0 ? rc : duck_run(&t->session, checkpoint, err);
}

static void detach(struct duck_task *t, const char *name)
{
	autofree char *sql = xasprintf("DETACH %s", name);
	duckdb_result result; /* not duck_run(): a cancelled task detaches, too */
	(void)duckdb_query(t->session.con, sql, &result);
	duckdb_destroy_result(&result);
}

int duck_output_native(struct duck_task *t, const json_t *output, json_t *reply, struct err *err)
{
	static atomic_ulong counter;
	const char *path = data_get_str(output, "path");
	if (!path)
		return err_set(err, -EINVAL, "output: path is needed");
	/* The fragment stands inside our statement: it must be one whole SELECT. */
	duckdb_prepared_statement statement = NULL;
	int rc = duck_task_prepare(t, &statement, err);
	__attribute__((cleanup(duck_columns_clear))) struct duck_columns columns = { 0 };
	int64_t room = rc == 0 && duck_columns_of(statement, &columns)
	                       ? data_get_int(output, "plain_bytes", 0)
	                       : 0;
	bool plain = false;
	duckdb_destroy_prepare(&statement);
	if (rc < 0)
		return rc;
	autofree char *name = xasprintf("native%lu", atomic_fetch_add(&counter, 1));
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "ATTACH ");
	duck_literal(&sql, path);
	(void)buf_addf(&sql, " AS %s (TYPE duckdb)", name);
	rc = duck_run(&t->session, buf_cstr(&sql), err);
	if (rc < 0)
		return rc;
	if (room > 0)
		rc = create_plain(t, name, &columns, room, &plain, err);
	if (rc == 0)
		rc = write_table(t, name, plain, err);
	detach(t, name);
	struct stat st;
	if (rc == 0 && stat(path, &st) < 0)
		rc = err_errno(err, "%s", path);
	if (rc < 0) {
		(void)unlink(path);
		return rc;
	}
	(void)json_object_set_new(reply, "bytes", json_integer((json_int_t)st.st_size));
	return 0;
}
