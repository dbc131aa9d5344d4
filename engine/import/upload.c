/* Sends the files by Stream Load: all text files as one converted CSV body, Parquet files unchanged and one by one. */
#include <unistd.h>

#include "engine/import/keys.h"
#include "lib/base/fd.h"
#include "lib/data/base64.h"
#include "lib/net/http_client.h"

enum { TIMEOUT_S = 4 * 3600, REJECTED_MS = 10000, REJECTED_SHOWN = 5 };
enum { RESPONSE_MAX = 4 << 20, LABEL_BYTES = 12, HEADERS_MAX = 16 };

#define SHORT_FIRST "^[[:space:]]*[0-9][0-9]?[^0-9]"
#define YEAR_LAST "^ *([0-9][0-9]?)[-./]([0-9][0-9]?)[-./]([0-9]{4}|[0-9]{2})([ T]|$)"

struct upload {
	struct import *im;
	struct import_input *in, *last;
	struct import_rows *rows;
	struct http_client *client;
	const char *authorization, *connect_to;
	struct buf pending;
	size_t sent; /* of pending */
	bool read_all, complete;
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
		if (rc == IMPORT_END)
			import_repeat_check(u->rows);
		if (rc == IMPORT_END && u->in < u->last) {
			import_rows_close(TAKE_PTR(u->rows));
			u->in++;
			rc = 0;
		}
	}
	if (rc != IMPORT_END)
		return rc;
	u->read_all = true;
	if (u->im->keys)
		import_keys_check(u->im->keys);
	return import_fail_on_problems(u->im, u->err);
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

/* Once the body is complete the load may commit, so cancelling would only hide the outcome. */
static bool should_stop(void *arg)
{
	struct upload *u = arg;
	if (u->complete)
		(void)import_progress(u->im, "Committing", u->in, NULL);
	else if (u->rc == 0)
		u->rc = import_progress(u->im, "Loading", u->in, u->err);
	return u->rc != 0;
}

/* The body is chunked, so the server rolls back an aborted one. */
static int64_t read_body(void *arg, char *to, size_t max)
{
	struct upload *u = arg;
	if (u->sent == u->pending.len) {
		u->sent = u->pending.len = 0;
		u->rc = u->in->parquet ? fill_parquet(u) : fill_text(u);
	}
	if (should_stop(u))
		return -1;
	size_t n = MIN(max, u->pending.len - u->sent);
	memcpy(to, buf_cstr(&u->pending) + u->sent, n);
	u->sent += n;
	u->complete = !n;
	return (int64_t)n;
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
	for (size_t i = 0, n = 0; i < im->columns.n; i++)
		if (im->columns.v[i].text_dates)
			(void)buf_addf(out, "%c%s", n++ ? ',' : '[', im->columns.v[i].quoted);
	(void)buf_adds(out, "])),");
}

/* The server needs four digits for the year, which comes first in the value of `text`. */
static void add_century(const char *text, struct buf *out)
{
	(void)buf_addf(out,
	               "regexp_replace(regexp_replace(%s,'^ *([0-6][0-9][-./])','20\\\\1'),"
	               "'^ *([7-9][0-9][-./])','19\\\\1')",
	               text);
}

/* Only the server converts the strings of a Parquet file, and it reads the year first. Load expressions move the year there. */
static void add_date_expressions(const struct import *im, struct buf *out)
{
	const unsigned orders = READ_DATE & ~im->job->options.excluded;
	const bool ordered = orders != READ_DATE;
	for (size_t i = 0, n = 0; im->target && i < im->columns.n; i++) {
		const struct import_column *c = &im->columns.v[i];
		const bool is_unconverted =
			c->stored_as_date && c->type == IMPORT_STRING && c->outlier;
		if (orders == READ_YMD && (c->text_dates || is_unconverted)) {
			(void)buf_addf(out, ",%s=", c->quoted);
			add_century(c->quoted, out);
			continue;
		}
		if (!c->text_dates || (n && !ordered))
			continue;
		(void)buf_addf(out, ",%s=coalesce(", c->quoted);
		if (!n++)
			add_date_check(im, ordered, out);
		autofree char *moved =
			xasprintf("regexp_replace(%s,'" YEAR_LAST "','\\\\3-%s\\\\4')", c->quoted,
		                  orders == READ_DMY ? "\\\\2-\\\\1" : "\\\\1-\\\\2");
		if (ordered)
			add_century(moved, out);
		else
			(void)buf_adds(out, c->quoted);
		(void)buf_addc(out, ')');
	}
}

static void add_headers(const struct upload *u, struct buf *out)
{
	(void)buf_addf(out, "strict_mode: true\ntimeout: %d\nlabel: import_%s\n%s", TIMEOUT_S,
	               u->label, u->im->job->options.round ? "" : "exact_values: true\n");
	if (u->im->unique_keys && !import_keys_are_final(u->im->keys))
		(void)buf_adds(out, "unique_keys: true\n");
	if (u->in->parquet)
		(void)buf_adds(out, "format: parquet");
	else
		(void)buf_addf(out, "column_separator: \\x%02x\nenclose: \"\nescape: %c",
		               IMPORT_SEPARATOR, IMPORT_ESCAPE);
	if (u->im->target) {
		(void)buf_adds(out, "\ncolumns: ");
		import_add_names(u->im, out);
	}
	add_date_expressions(u->im, out);
}

static void report_rejected_rows(const struct upload *u, const char *url)
{
	_cleanup_http_reply_ struct http_reply rows = HTTP_REPLY_INIT;
	const struct http_call call = { .url = url,
		                        .headers = IMPORT_WORDS(u->authorization),
		                        .connect_to = u->connect_to,
		                        .by = deadline_in(REJECTED_MS),
		                        .body_max = RESPONSE_MAX };
	if ((u->im->job->ca_file && !str_starts(str_of(url), "https:")) ||
	    http_call(u->client, &call, &rows, NULL) < 0)
		return;
	for (size_t i = 0, lines = 0; i < rows.body.len; i++) {
		if (rows.body.p[i] == IMPORT_SEPARATOR)
			rows.body.p[i] = '|';
		if (rows.body.p[i] == '\n' && ++lines == REJECTED_SHOWN)
			rows.body.p[i + 1] = 0;
	}
	import_say(u->im->job, "%s", buf_cstr(&rows.body));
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
	_cleanup_buf_ struct buf text = BUF_INIT(RESPONSE_MAX);
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	_cleanup_json_ json_t *response = NULL;
	const char *headers[HEADERS_MAX + 1] = { u->authorization };
	struct err why = ERR_INIT;
	add_headers(u, &text);
	char *rest = text.p;
	for (size_t i = 1; i < HEADERS_MAX; i++)
		headers[i] = strsep(&rest, "\n");
	const struct http_call call = { .method = "PUT",
		                        .url = url,
		                        .connect_to = u->connect_to,
		                        .headers = headers,
		                        .by = deadline_in(TIMEOUT_S * 1000L),
		                        .body_max = RESPONSE_MAX,
		                        .chunk = IMPORT_CHUNK,
		                        .follow_redirects = true, /* to a worker */
		                        .read_body = read_body,
		                        .read_bytes = -1,
		                        .should_stop = should_stop,
		                        .arg = u };
	if (http_call(u->client, &call, &reply, &why) == 0)
		(void)err_set(&why, -EIO, "unexpected response: %.200s", buf_cstr(&reply.body));
	if (u->rc != 0)
		return u->rc;
	if (data_json_parse(buf_str(&reply.body), &response, NULL) == 0 &&
	    data_get(response, "Status"))
		return read_response(u, response, rows);
	return u->complete ? unknown_outcome(u, why.msg)
	                   : err_set(u->err, -EIO, "could not send the data through %s:%d: %s",
	                             u->im->job->host, u->im->job->port, why.msg);
}

int import_upload(struct import *im, int64_t *rows, struct err *err)
{
	const struct import_job *job = im->job;
	_cleanup_buf_ struct buf url = BUF_INIT(RESPONSE_MAX), address = BUF_INIT(RESPONSE_MAX);
	_cleanup_(http_client_freep) struct http_client *client = NULL;
	autofree char *login = xasprintf("%s:%s", str_of(job->user).p, str_of(job->password).p);
	autofree char *encoded = data_base64_encode(str_of(login));
	autofree char *authorization = xasprintf("Authorization: Basic %s", encoded);
	struct import_input *last = &im->inputs[job->n_files - 1];
	int rc = http_client_new(&(struct http_tls){ .ca_file = job->ca_file }, &client, err);
	_cleanup_(import_keys_freep) struct import_keys *keys = import_keys_new(im);
	im->keys = keys;
	im->checks_repeats = im->target && !im->keyed && !job->options.replace &&
	                     !(job->options.accepted & IMPORT_ACCEPT_REPEATED_FILE);
	im->sent = 0;
	for (size_t i = 0; i < im->columns.n; i++)
		im->columns.v[i].sum = (struct import_sum){ 0 };
	(void)http_host_port(job->host, job->port, &address);
	(void)buf_adds(&url, job->ca_file ? "https://" : "http://");
	(void)http_host_port(job->server_name ? job->server_name : job->host, job->port, &url);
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
			            .client = client,
			            .authorization = authorization,
			            .connect_to = job->server_name ? address.p : NULL,
			            .err = err };
		in->offset = 0;
		fd_random_hex(u.label, LABEL_BYTES);
		rc = send_body(&u, buf_cstr(&url), rows);
		in = u.last;
		import_rows_closep(&u.rows);
		buf_free(&u.pending);
	}
	im->keys = NULL;
	im->checks_repeats = false;
	return rc;
}
