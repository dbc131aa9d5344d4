/* Sends the files by Stream Load: all text files as one converted CSV body, Parquet files unchanged and one by one. */
#include <sys/param.h>
#include <unistd.h>

#include <curl/curl.h>

#include "engine/import/import_priv.h"
#include "lib/base/fd.h"
#include "lib/net/http_client.h"

enum {
	TIMEOUT_S = 4 * 3600,
	CONNECT_S = 10,
	REDIRECTS_MAX = 3,
	RESPONSE_MAX = 4 << 20,
	LABEL_BYTES = 12,
	REJECTED_SHOWN = 5
};

#define SHORT_FIRST "^[[:space:]]*[0-9][0-9]?[^0-9]"
#define YEAR_LAST "^ *([0-9][0-9]?)[-./]([0-9][0-9]?)[-./]([0-9]{4}|[0-9]{2})([ T]|$)"

DEFINE_CLEANUP(CURL, curl_easy_cleanup)
DEFINE_CLEANUP(struct curl_slist, curl_slist_free_all)

struct upload {
	struct import *im;
	struct import_input *in, *last;
	struct import_rows *rows;
	struct curl_slist *connect_to;
	struct buf pending, response;
	size_t sent; /* of pending */
	bool started, read_all, complete;
	int rc; /* of reading the files */
	struct err *err;
	char label[2 * LABEL_BYTES + 1];
};

static int fill_text(struct upload *u)
{
	int rc = 0;
	while (rc == 0 && !u->read_all && u->pending.len < IMPORT_CHUNK) {
		if (!u->rows && (rc = import_rows_open(u->im, u->in, &u->rows, u->err)) != 0)
			break;
		rc = import_rows_convert(u->rows, &u->pending, u->err);
		if (rc == IMPORT_END && u->in < u->last) {
			import_rows_close(TAKE_PTR(u->rows));
			u->in++;
			rc = 0;
		}
	}
	u->read_all |= rc == IMPORT_END;
	return rc == IMPORT_END ? 0 : rc;
}

static int fill_parquet(struct upload *u)
{
	ssize_t n = pread(u->in->fd, buf_reserve(&u->pending, IMPORT_CHUNK), IMPORT_CHUNK,
	                  u->in->offset);
	if (n < 0)
		return err_errno(u->err, "could not read %s", u->in->name);
	u->in->offset += n;
	u->pending.len = (size_t)n;
	return 0;
}

/* The body is chunked, so the server rolls back an aborted one. */
static size_t on_read(char *to, size_t size, size_t count, void *arg)
{
	struct upload *u = arg;
	u->started = true;
	if (u->sent == u->pending.len) {
		u->sent = u->pending.len = 0;
		if ((u->rc = u->in->parquet ? fill_parquet(u) : fill_text(u)) != 0)
			return CURL_READFUNC_ABORT;
	}
	size_t n = MIN(size * count, u->pending.len - u->sent);
	memcpy(to, buf_cstr(&u->pending) + u->sent, n);
	u->sent += n;
	u->complete = !n;
	return n;
}

static int on_seek(void *arg, curl_off_t offset, int origin)
{
	(void)offset, (void)origin;
	return ((struct upload *)arg)->started ? CURL_SEEKFUNC_FAIL : CURL_SEEKFUNC_OK;
}

static size_t on_write(char *data, size_t size, size_t count, void *arg)
{
	return buf_add(arg, data, size * count) == 0 ? size * count : 0;
}

/* Once the body is complete the load may commit, so cancelling would only hide the outcome. */
static int on_progress(void *arg, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	struct upload *u = arg;
	(void)a, (void)b, (void)c, (void)d;
	if (u->complete)
		(void)import_progress(u->im, "Committing", u->in, NULL);
	else if (u->rc == 0)
		u->rc = import_progress(u->im, "Loading", u->in, u->err);
	return u->rc != 0;
}

/* A NULL, or an error for a date that would be misread. One check covers all columns, because the size of headers is limited. */
static void add_date_check(const struct import *im, bool ordered, struct buf *out)
{
	(void)buf_addf(
		out,
		"array_max(array_map(v -> if(v REGEXP '%s', CAST(raise_error(concat('the date ''', "
		"v, ''' would be read with the year first; %s')) AS STRING), NULL), ",
		ordered ? SHORT_FIRST "|^ *[0-9]{6}([^0-9]|$)' AND v NOT REGEXP '" YEAR_LAST
			: SHORT_FIRST,
		ordered ? "write dates as in 31.01.2026 or 01/31/2026"
			: "specify --date-order dmy, mdy or ymd");
	for (size_t i = 0, n = 0; i < im->columns.n; i++) {
		if (!im->columns.v[i].text_dates)
			continue;
		(void)buf_addc(out, n++ ? ',' : '[');
		buf_add_quoted(out, im->columns.v[i].name, '`');
	}
	(void)buf_adds(out, "])),");
}

/* Only the server sees the strings of a Parquet file, and it reads the year first. Load expressions move the year there. */
static void add_date_expressions(const struct import *im, struct buf *out)
{
	const unsigned orders = READ_DATE & ~im->job->options.excluded;
	const bool ordered = orders != READ_DATE;
	for (size_t i = 0, n = 0; orders != READ_YMD && i < im->columns.n; i++) {
		if (!im->columns.v[i].text_dates || (n && !ordered))
			continue;
		_cleanup_buf_ struct buf name = BUF_INIT(RESPONSE_MAX);
		buf_add_quoted(&name, im->columns.v[i].name, '`');
		(void)buf_addf(out, ",%s=coalesce(", buf_cstr(&name));
		if (!n++)
			add_date_check(im, ordered, out);
		if (ordered)
			(void)buf_addf(out, "regexp_replace(%s,'" YEAR_LAST "','\\\\3-%s\\\\4'))",
			               buf_cstr(&name),
			               orders == READ_DMY ? "\\\\2-\\\\1" : "\\\\1-\\\\2");
		else
			(void)buf_addf(out, "%s)", buf_cstr(&name));
	}
}

static struct curl_slist *make_headers(const struct upload *u)
{
	_cleanup_buf_ struct buf text = BUF_INIT(RESPONSE_MAX);
	struct curl_slist *list = NULL;
	(void)buf_addf(&text,
	               "Expect: 100-continue\nstrict_mode: true\ntimeout: %d\nlabel: import_%s\n",
	               TIMEOUT_S, u->label);
	if (!u->im->job->options.round)
		(void)buf_adds(&text, "exact_values: true\n");
	if (u->in->parquet)
		(void)buf_adds(&text, "format: parquet");
	else
		(void)buf_addf(&text, "column_separator: \\x%02x\nenclose: \"\nescape: %c",
		               IMPORT_SEPARATOR, IMPORT_ESCAPE);
	if (u->im->target) {
		(void)buf_adds(&text, "\ncolumns: ");
		import_add_names(u->im, &text);
	}
	add_date_expressions(u->im, &text);
	for (char *rest = text.p; rest;)
		list = curl_slist_append(list, strsep(&rest, "\n"));
	return list;
}

static CURL *new_request(const struct upload *u, const char *url, long timeout_s,
                         struct buf *response)
{
	const struct import_job *job = u->im->job;
	CURL *curl = curl_easy_init();
	curl_easy_setopt(curl, CURLOPT_CONNECT_TO, u->connect_to);
	curl_easy_setopt(curl, CURLOPT_URL, url);
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, job->ca_file ? "https" : "http,https");
	curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT, timeout_s);
	curl_easy_setopt(curl, CURLOPT_USERNAME, job->user);
	curl_easy_setopt(curl, CURLOPT_PASSWORD, job->password);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_write);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, response);
	if (job->ca_file)
		curl_easy_setopt(curl, CURLOPT_CAINFO, job->ca_file);
	return curl;
}

static void report_rejected_rows(const struct upload *u, const char *url)
{
	const struct import_job *job = u->im->job;
	_cleanup_buf_ struct buf rows = BUF_INIT(RESPONSE_MAX);
	_cleanup_(curl_easy_cleanupp) CURL *curl = new_request(u, url, CONNECT_S, &rows);
	if (curl_easy_perform(curl) != CURLE_OK)
		return;
	for (size_t i = 0, lines = 0; i < rows.len; i++) {
		if (rows.p[i] == IMPORT_SEPARATOR)
			rows.p[i] = '|';
		if (rows.p[i] == '\n' && ++lines == REJECTED_SHOWN)
			rows.p[i + 1] = 0;
	}
	job->report(job->arg, buf_cstr(&rows));
}

static int unknown_outcome(const struct upload *u, const char *reason)
{
	return err_set(u->err, -EIO,
	               "the outcome of the load is unknown (%s); check SHOW LOAD for the label "
	               "import_%s before retrying",
	               reason, u->label);
}

static int read_response(const struct upload *u, const json_t *response, int64_t *rows)
{
	const struct import_job *job = u->im->job;
	if (data_is(response, "Status", "Publish Timeout"))
		return unknown_outcome(u, "the commit timed out");
	if (!data_is(response, "Status", "Success")) {
		const json_t *losses =
			job->options.round ? NULL : data_get(response, "TruncatedValues");
		size_t at = 0;
		DATA_EACH(loss, losses)
			if (import_column_named(u->im, str_of(data_text(loss, "Column")), &at,
			                        NULL) == 0)
				import_set_misfit(
					u->im, &u->im->columns.v[at],
					xasprintf("'%s' (row %lld)", data_text(loss, "FirstValue"),
				                  (long long)data_get_int(loss, "FirstRow", 0)));
		if (json_array_size(losses))
			return IMPORT_INEXACT;
		if (u->im->target && u->im->sampled && !job->options.round &&
		    data_get_int(response, "NumberFilteredRows", 0))
			return IMPORT_MISFIT; /* the rows beyond the sample may need wider columns */
		if (data_get_str(response, "ErrorURL"))
			report_rejected_rows(u, data_text(response, "ErrorURL"));
		return err_set(u->err, -EIO, "could not load into %s.%s: %s", job->db, job->table,
		               data_text(response, "Message"));
	}
	DATA_EACH(loss, data_get(response, "TruncatedValues"))
		import_say(job,
		           "Warning: %lld values of column '%s' were rounded or truncated, "
		           "first '%s'\n",
		           (long long)data_get_int(loss, "Count", 0), data_text(loss, "Column"),
		           data_text(loss, "FirstValue"));
	*rows += data_get_int(response, "NumberLoadedRows", 0);
	return 0;
}

static int send_body(struct upload *u, const char *url, int64_t *rows)
{
	char reason[CURL_ERROR_SIZE] = "";
	_cleanup_(curl_slist_free_allp) struct curl_slist *headers = make_headers(u);
	_cleanup_(curl_easy_cleanupp) CURL *curl = new_request(u, url, TIMEOUT_S, &u->response);
	_cleanup_json_ json_t *response = NULL;
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, reason);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
	curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, (long)IMPORT_CHUNK * 2);
	curl_easy_setopt(curl, CURLOPT_EXPECT_100_TIMEOUT_MS, TIMEOUT_S * 1000L);
	curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
	curl_easy_setopt(curl, CURLOPT_UNRESTRICTED_AUTH, 1L); /* the FE redirects to a worker */
	curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_read);
	curl_easy_setopt(curl, CURLOPT_READDATA, u);
	curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, on_seek);
	curl_easy_setopt(curl, CURLOPT_SEEKDATA, u);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, u);
	if (curl_easy_perform(curl) == CURLE_OK)
		(void)snprintf(reason, sizeof(reason), "unexpected response: %.200s",
		               buf_cstr(&u->response));
	if (u->rc != 0)
		return u->rc;
	if (data_json_parse(buf_str(&u->response), &response, NULL) == 0 &&
	    data_get(response, "Status"))
		return read_response(u, response, rows);
	return u->complete ? unknown_outcome(u, reason)
	                   : err_set(u->err, -EIO, "could not send the data through %s:%d: %s",
	                             u->im->job->host, u->im->job->port, reason);
}

int import_upload(struct import *im, int64_t *rows, struct err *err)
{
	_cleanup_buf_ struct buf url = BUF_INIT(RESPONSE_MAX);
	struct import_input *last = &im->inputs[im->job->n_files - 1];
	int rc = 0;
	_cleanup_(curl_slist_free_allp) struct curl_slist *connect_to = NULL;
	im->sent = 0;
	for (size_t i = 0; i < im->columns.n; i++) {
		im->columns.v[i].sum = im->columns.v[i].fraction = 0;
		im->columns.v[i].sum_overflows = false;
	}
	if (im->job->server_name) {
		(void)buf_adds(&url, "::");
		(void)http_host_port(im->job->host, im->job->port, &url);
		connect_to = curl_slist_append(NULL, buf_cstr(&url));
		buf_reset(&url);
	}
	(void)buf_adds(&url, im->job->ca_file ? "https://" : "http://");
	(void)http_host_port(connect_to ? im->job->server_name : im->job->host, im->job->port,
	                     &url);
	(void)buf_adds(&url, "/api/");
	(void)http_url_encode(str_of(im->job->db), false, &url);
	(void)buf_addc(&url, '/');
	(void)http_url_encode(str_of(im->table), false, &url);
	(void)buf_adds(&url, "/_stream_load");
	for (struct import_input *in = im->inputs; rc == 0 && in <= last; in++) {
		struct upload u = { .im = im,
			            .in = in,
			            .last = in->parquet ? in : last,
			            .pending = BUF_INIT((size_t)3 * IMPORT_ROW_MAX),
			            .response = BUF_INIT(RESPONSE_MAX),
			            .connect_to = connect_to,
			            .err = err };
		in->offset = 0;
		fd_random_hex(u.label, LABEL_BYTES);
		rc = send_body(&u, buf_cstr(&url), rows);
		in = u.last;
		import_rows_closep(&u.rows);
		buf_free(&u.pending);
		buf_free(&u.response);
	}
	return rc;
}
