/* PUT /api/roost/import?db=…&table=…: stores the body in a temporary file and loads it as `roost load` does. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/import/import.h"
#include "engine/server/http/await.h"
#include "engine/server/http/workbench.h"
#include "lib/base/fd.h"
#include "lib/base/thread.h"
#include "lib/net/node_tls.h"
#include "lib/net/http_login.h"

/* The temporary files share a volume with the catalog. */
enum {
	IMPORTS_MAX = 2,
	UPLOAD_MAX = 100 << 20,
	UNPACKED_MAX = 256 << 20,
	ROW_MAX = 8 << 20,
	REPORT_MAX = 4 << 20
};

struct upload {
	struct front *front;
	struct http_req *req;
	struct import_job job;
	struct import_file file;
	char *account, *user, *password;
	json_t *groups, *sheets, *preview;
	size_t bytes;
	struct buf report;
	atomic_int owners; /* the request and the loading thread */
};

static void on_free(void *arg, void *state)
{
	struct upload *u = state;
	if (!u || --u->owners)
		return;
	((struct front *)arg)->imports--;
	fd_closep(&u->file.fd);
	free(u->account);
	json_decref(u->groups);
	json_decref(u->sheets);
	json_decref(u->preview);
	free(u->user);
	mem_free_secret(u->password);
	buf_free(&u->report);
	free(u);
}

static int run_sql(void *arg, const char *statement, json_t **ret_rows, struct err *err)
{
	const struct upload *u = arg;
	_cleanup_buf_ struct buf out = BUF_INIT(FRONT_RESULT_MAX);
	_cleanup_json_ json_t *request =
				      json_pack("{s:s, s:b}", "query", statement, "script", true),
			      *rows = json_array();
	const struct front_sql q = { .user = u->account,
		                     .groups = u->groups,
		                     .peer = http_req_peer(u->req),
		                     .db = "",
		                     .request = request };
	char query_id[33];
	if (u->front->config.sql(u->front->config.arg, &q, &out, query_id, err) < 0)
		return err->code;
	for (struct str rest = buf_str(&out), line; str_split(&rest, '\n', &line);) {
		_cleanup_json_ json_t *parsed = NULL;
		if (data_json_parse(line, &parsed, NULL) == 0 && data_get(parsed, "data"))
			json_array_append(rows, data_get(parsed, "data"));
	}
	*ret_rows = TAKE_PTR(rows);
	return 0;
}

static void report(void *arg, const char *text)
{
	(void)buf_adds(&((struct upload *)arg)->report, text);
}

static bool proceed(void *arg, const char *phase, int64_t bytes, int64_t total)
{
	const struct upload *u = arg;
	(void)phase, (void)bytes, (void)total;
	return !u->front->stopping && !http_req_gone(u->req);
}

static bool is_gone(void *req)
{
	return http_req_gone(req);
}

static int load(struct upload *u, int64_t *rows, struct err *err)
{
	struct front_wait wait = { u->front, u->user, .by = front_wait_deadline(u->front, u->req),
		                   .gone = is_gone, .arg = u->req };
	struct import_job job = u->job;
	const struct http_tls *tls = http_node_tls();
	if (front_await_worker(&wait, err) < 0)
		return err_set(err, -EAGAIN, "could not import the file: no BE or CN is alive");
	job.host = wait.worker.host;
	job.port = wait.worker.http_port;
	job.ca_file = tls ? tls->ca_file : NULL;
	job.server_name = tls ? tls->server_name : NULL;
	(void)lseek(u->file.fd, 0, SEEK_SET);
	return import_run(&job, rows, err);
}

static void *run(void *arg)
{
	struct upload *u = arg;
	struct front *f = u->front;
	struct err err = ERR_INIT;
	int64_t rows = 0;
	int rc = load(u, &rows, &err);
	front_answer(u->req, rc < 0 ? 400 : 200,
	             json_pack("{s:I, s:O, s:O, s:o, s:o}", "rows", (json_int_t)rows, "sheets",
	                       u->sheets, "preview", u->preview, "report",
	                       data_json_string(buf_cstr(&u->report), ""), "msg",
	                       data_json_string(rc < 0 ? err.msg : "OK", "the import failed")));
	on_free(f, u);
	f->statements--;
	return NULL;
}

static int prepare(struct upload *u, struct err *err)
{
	struct http_req *r = u->req;
	(void)http_req_login(r, &u->user, &u->password);
	u->file.name = http_req_query(r, "name") ? http_req_query(r, "name") : "upload";
	u->job = (struct import_job){ .files = &u->file,
		                      .n_files = 1,
		                      .sheets = u->sheets,
		                      .preview = u->preview,
		                      .db = http_req_query(r, "db"),
		                      .table = http_req_query(r, "table"),
		                      .temp_dir = u->front->config.spool_dir,
		                      .temp_max = UNPACKED_MAX,
		                      .row_max = ROW_MAX,
		                      .dry_run =
		                              str_eqs(str_of(http_req_query(r, "dry-run")), "true"),
		                      .user = u->user,
		                      .password = u->password,
		                      .sql = run_sql,
		                      .report = report,
		                      .progress = proceed,
		                      .arg = u };
	if (!str_of(u->job.db).len || !str_of(u->job.table).len)
		return err_set(err, -EINVAL, "the parameters db and table are required");
	for (size_t i = 0; i < IMPORT_OPTIONS; i++) {
		const char *value = http_req_query(r, import_option_names[i]);
		if (value && *value &&
		    import_option_set(&u->job.options, import_option_names[i], value, err) < 0)
			return err->code;
	}
	u->file.fd = fd_temp_file(u->job.temp_dir, err);
	return u->file.fd < 0 ? err->code : 0;
}

static void on_head(void *arg, struct http_req *r, void **state)
{
	struct front *f = arg;
	struct err err = ERR_INIT;
	char *account = NULL;
	json_t *groups = NULL;
	if (front_rejects_site(r))
		return;
	int denied = front_login_online(f, r, &account, &groups, &err);
	if (denied) {
		http_answer_error(r, denied, "%s", err.msg);
		return;
	}
	struct upload *u = xcalloc(1, sizeof(*u));
	*u = (struct upload){ .front = f,
		              .req = r,
		              .account = account,
		              .groups = groups,
		              .sheets = json_array(),
		              .preview = json_array(),
		              .file.fd = -1,
		              .report = BUF_INIT(REPORT_MAX),
		              .owners = 1 };
	if (++f->imports > IMPORTS_MAX)
		http_answer_error(r, 503, "%d imports are already running; try again later",
		                  IMPORTS_MAX);
	else if (prepare(u, &err) < 0)
		http_answer_error(r, 400, "%s", err.msg);
	else
		*state = TAKE_PTR(u);
	on_free(f, u);
}

static int on_piece(void *arg, struct http_req *r, void *state, const char *data, size_t len)
{
	struct upload *u = state;
	struct err err = ERR_INIT;
	(void)arg;
	if ((u->bytes += len) > UPLOAD_MAX)
		http_answer_error(r, 413, "the file exceeds %d MiB; load it with 'roost load'",
		                  UPLOAD_MAX >> 20);
	else if (fd_write_all(u->file.fd, data, len, &err) < 0)
		http_answer_error(r, 507, "could not store the file: %s", err.msg);
	else
		return 0;
	return -1;
}

static void on_end(void *arg, struct http_req *r, void *state)
{
	struct front *f = arg;
	struct upload *u = state;
	u->owners++;
	f->statements++;
	http_hold(r);
	if (!f->stopping && thread_detached(run, u, 0) == 0)
		return;
	u->owners--;
	f->statements--;
	http_answer_error(r, 503, "could not start the import; try again later");
}

const struct http_stream front_import = { on_head, on_piece, on_end, on_free };
