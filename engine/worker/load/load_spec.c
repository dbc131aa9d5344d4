#include "engine/worker/load/load_spec.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/common/formats/csv.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { COLUMNS_MAX = 4096, SKIP_MAX = 1000000, MERGE_MS = 1000, MERGE_MAX_MS = 600000 };

struct from {
	const char *(*header)(void *arg, const char *name);
	void *arg;
	json_t *seen;
};

static const char *get(const struct from *f, const char *name)
{
	const char *text = f->header(f->arg, name);
	if (!text || !*text)
		return NULL;
	json_object_set_new(f->seen, name, data_json_string(text, "?"));
	return text;
}

static int text_option(const struct from *f, struct node_load_spec *s, const char *name, size_t max,
                       struct err *err)
{
	const char *text = get(f, name);
	_cleanup_buf_ struct buf bytes = BUF_INIT(CSV_MARK_MAX);
	if (!text)
		return 0;
	if (!csv_mark_decode(text, &bytes) || bytes.len > max)
		return err_set(err, -EINVAL,
		               "%s: must be 1 to %zu bytes; \\xHH, \\t, \\n, \\r and \\\\ are read",
		               name, max);
	json_t *value = json_stringn(bytes.p, bytes.len);
	if (!value)
		return err_set(err, -EINVAL, "%s: must be UTF-8 text", name);
	return json_object_set_new(s->options, name, value);
}

static int csv_options(const struct from *f, struct node_load_spec *s, struct err *err)
{
	if (text_option(f, s, "column_separator", CSV_MARK_MAX, err) < 0 ||
	    text_option(f, s, "row_delimiter", CSV_MARK_MAX, err) < 0 ||
	    text_option(f, s, "enclose", 1, err) < 0 || text_option(f, s, "escape", 1, err) < 0)
		return -EINVAL;
	const char *delimiter = data_get_str(s->options, "row_delimiter");
	if (strstr(data_text(s->options, "column_separator"), delimiter ? delimiter : "\n"))
		return err_set(err, -EINVAL, "column_separator: must not contain row_delimiter");
	return 0;
}

static void warn_ignored(const struct from *f, struct node_load_spec *s)
{
	static const struct {
		const char *format; /* that obeys them; "": none */
		const char *names;
	} groups[] = {
		{ "csv", "column_separator row_delimiter enclose escape trim_space skip_header" },
		{ "json", "jsonpaths json_root strip_outer_array" },
		{ "", "load_mem_limit exec_mem_limit load_dop log_rejected_record_num "
		      "transmission_compression_type enable_replicated_storage "
		      "merge_commit_async merge_commit_parallel line_delimiter" },
	};
	for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
		struct str rest = str_of(groups[i].names), word;
		while (strcmp(groups[i].format, s->format) != 0 && str_split(&rest, ' ', &word)) {
			autofree char *name = str_dup(word);
			if (get(f, name))
				json_array_append_new(
					s->warnings,
					json_sprintf("%s is ignored: it %s%s", name,
				                     *groups[i].format
				                             ? "applies only to the format "
				                             : "is not supported",
				                     groups[i].format));
		}
	}
}

static int bool_option(const struct from *f, struct node_load_spec *s, const char *name,
                       const char *option, struct err *err)
{
	const char *text = get(f, name);
	bool yes = text && strcasecmp(text, "true") == 0;
	if (!text)
		return 0;
	if (!yes && strcasecmp(text, "false") != 0)
		return err_set(err, -EINVAL, "%s: must be true or false", name);
	return json_object_set_new(s->options, option, json_boolean(yes));
}

static int number_options(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *skip = get(f, "skip_header"), *ratio = get(f, "max_filter_ratio");
	const char *timeout = get(f, "timeout");
	int64_t n = NODE_LOAD_DEFAULT_S;
	double share = 0;
	if (timeout && (str_to_i64(str_of(timeout), &n) < 0 || n < 1 || n > NODE_LOAD_MAX_S))
		return err_set(err, -EINVAL, "timeout: must be 1 to %d seconds", NODE_LOAD_MAX_S);
	s->timeout_ms = n * 1000;
	if (ratio && (str_to_double(str_of(ratio), &share) < 0 || share < 0 || share > 1))
		return err_set(err, -EINVAL, "max_filter_ratio: must be 0 to 1");
	(void)json_object_set_new(s->options, "max_filter_ratio", json_real(share));
	if (!skip)
		return 0;
	if (str_to_i64(str_of(skip), &n) < 0 || n < 0 || n > SKIP_MAX)
		return err_set(err, -EINVAL, "skip_header: must be 0 to %d lines", SKIP_MAX);
	return json_object_set_new(s->options, "skip_header", json_integer(n));
}

/* __op = 'delete', or with its number: the same for all rows. */
static int read_op(struct node_load_spec *s, struct str value, struct err *err)
{
	value = str_trim(value);
	if (value.len > 2 && strchr("'\"", value.p[0]) && value.p[value.len - 1] == value.p[0])
		value = (struct str){ value.p + 1, value.len - 2 };
	bool upsert = str_caseeqs(value, "upsert") || str_eqs(value, "0");
	if (!upsert && !str_caseeqs(value, "delete") && !str_eqs(value, "1"))
		return err_set(err, -EINVAL, "columns: __op must be 'upsert' (0) or 'delete' (1)");
	s->op = upsert ? NODE_OP_UPSERT : NODE_OP_DELETE;
	return 0;
}

static struct str unquoted(struct str name)
{
	name = str_trim(name);
	if (name.len > 2 && name.p[0] == '`' && name.p[name.len - 1] == '`')
		return (struct str){ name.p + 1, name.len - 2 };
	return name;
}

/* What it says is the front end's to read. */
static int add_expression(struct node_load_spec *s, struct str name, struct str sql,
                          struct err *err)
{
	name = unquoted(name);
	sql = str_trim(sql);
	json_t *n = json_stringn(name.p, name.len), *e = json_stringn(sql.p, sql.len);
	json_t *both =
		n && e && name.len && sql.len ? json_pack("{s:O, s:O}", "name", n, "sql", e) : NULL;
	json_decref(n);
	json_decref(e);
	if (!both || json_array_size(s->expressions) >= COLUMNS_MAX)
		return err_set(err, -EINVAL, "columns: expected a name, = and an expression");
	return json_array_append_new(s->expressions, both);
}

/* Up to a comma outside of brackets and quotes. */
static bool next_column(struct str *rest, struct str *ret)
{
	int deep = 0;
	char quote = '\0';
	size_t i = 0;
	if (!rest->p)
		return false;
	for (; i < rest->len && (quote || deep > 0 || rest->p[i] != ','); i++) {
		char c = rest->p[i];
		if (quote && c == '\\' && i + 1 < rest->len)
			i++;
		else if (quote)
			quote = c == quote ? '\0' : quote;
		else if (c == '\'' || c == '"' || c == '`')
			quote = c;
		else
			deep += (c == '(' || c == '[' || c == '{') -
			        (c == ')' || c == ']' || c == '}');
	}
	*ret = (struct str){ rest->p, i };
	*rest = i < rest->len ? (struct str){ rest->p + i + 1, rest->len - i - 1 }
	                      : (struct str){ NULL, 0 };
	return true;
}

static bool is_constant(struct str sql)
{
	int64_t number;
	return str_to_i64(sql, &number) == 0 || str_caseeqs(sql, "upsert") ||
	       str_caseeqs(sql, "delete") ||
	       (sql.len > 1 && strchr("'\"", *sql.p) &&
	        memchr(sql.p + 1, *sql.p, sql.len - 1) == sql.p + sql.len - 1);
}

static int add_column(struct node_load_spec *s, struct str name, struct err *err)
{
	name = str_trim(name);
	const char *equals = name.len ? memchr(name.p, '=', name.len) : NULL;
	struct str before = { name.p, equals ? (size_t)(equals - name.p) : name.len };
	struct str sql = equals ? str_trim((struct str){ equals + 1, name.len - before.len - 1 })
	                        : STR_LIT("");
	name = unquoted(before);
	if (str_caseeqs(name, "__op")) {
		s->op = equals ? NODE_OP_EXPRESSION : NODE_OP_FIELD;
		if (is_constant(sql))
			return read_op(s, sql, err);
	}
	if (equals)
		return add_expression(s, before, sql, err);
	for (size_t k = 0; name.len == before.len && k < name.len; k++)
		if (strchr("()+*`'\"", name.p[k]))
			return err_set(err, -EINVAL,
			               "columns: must be names of fields, and columns with their "
			               "expressions, as in a, b, c = upper(b)");
	size_t i;
	json_t *other;
	json_array_foreach(s->columns, i, other)
	{
		if (str_caseeqs(name, json_string_value(other)))
			return err_set(err, -EINVAL, "columns: %.*s is named twice",
			               name.len > 64 ? 64 : (int)name.len, name.p);
	}
	json_t *value = name.len ? json_stringn(name.p, name.len) : NULL;
	if (!value || json_array_size(s->columns) == COLUMNS_MAX) {
		json_decref(value);
		return err_set(err, -EINVAL, "columns: must be 1 to %d names with commas between",
		               COLUMNS_MAX);
	}
	return json_array_append_new(s->columns, value);
}

static int columns(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *text = get(f, "columns");
	struct str rest = str_of(text), name;
	int rc = 0;
	while (text && rc == 0 && next_column(&rest, &name))
		rc = add_column(s, name, err);
	if (rc == 0 && json_array_size(s->columns))
		rc = json_object_set(s->options, "columns", s->columns);
	return rc;
}

static int jsonpaths(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *text = get(f, "jsonpaths");
	_cleanup_json_ json_t *paths = NULL;
	size_t i;
	json_t *item;
	if (!text)
		return 0;
	if (data_json_parse(str_of(text), &paths, NULL) < 0 || !json_is_array(paths))
		return err_set(
			err, -EINVAL,
			"jsonpaths: must be a JSON array of strings, as in [\"$.a\",\"$.b\"]");
	json_array_foreach(paths, i, item) if (!json_is_string(item)) return err_set(
		err, -EINVAL, "jsonpaths[%zu]: must be text", i);
	size_t n = json_array_size(s->columns);
	bool op_last = str_caseeqs(data_str(json_array_get(s->columns, n - 1)), "__op");
	if (n && n != json_array_size(paths) && n - op_last != json_array_size(paths))
		return err_set(err, -EINVAL, "jsonpaths: must be as many as columns (%zu)",
		               json_array_size(s->columns));
	return json_object_set(s->options, "jsonpaths", paths);
}

/* "p1, `p 2`" */
static int partitions(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *text = get(f, "partitions");
	struct str rest = str_of(text), name;
	if (get(f, "temporary_partitions"))
		return err_set(err, -EINVAL,
		               "temporary_partitions: not supported; use INSERT INTO ... TEMPORARY "
		               "PARTITION");
	s->partitions = text ? json_array() : NULL;
	while (text && next_column(&rest, &name)) {
		name = unquoted(name);
		json_t *one = name.len ? json_stringn(name.p, name.len) : NULL;
		if (!one)
			return err_set(err, -EINVAL,
			               "partitions: must be a comma-separated list of names");
		json_array_append_new(s->partitions, one);
	}
	return 0;
}

/* What becomes of rows that are there. */
static int update(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *condition = get(f, "merge_condition"), *mode = get(f, "partial_update_mode");
	int rc = bool_option(f, s, "negative", "negative", err);
	s->negative = data_get_bool(s->options, "negative", false);
	(void)json_object_del(s->options, "negative");
	if (rc == 0)
		rc = bool_option(f, s, "partial_update", "partial_update", err);
	s->partial = data_get_bool(s->options, "partial_update", false);
	(void)json_object_del(s->options, "partial_update");
	s->condition = condition ? str_dup(unquoted(str_of(condition))) : NULL;
	if (mode && strcasecmp(mode, "row") != 0 && strcasecmp(mode, "column") != 0 &&
	    strcasecmp(mode, "auto") != 0)
		return err_set(err, -EINVAL, "partial_update_mode: must be row, column or auto");
	return rc;
}

/* A load with a label of its own is a transaction of its own. The other headers of merge commits ask for less than what is done. */
static int merge_commit(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *interval = get(f, "merge_commit_interval_ms");
	int64_t ms = MERGE_MS;
	int rc = bool_option(f, s, "enable_merge_commit", "merge", err);
	if (rc < 0)
		return rc;
	if (interval && (str_to_i64(str_of(interval), &ms) < 0 || ms < 1 || ms > MERGE_MAX_MS))
		return err_set(err, -EINVAL, "merge_commit_interval_ms: must be 1 to %d",
		               MERGE_MAX_MS);
	s->merge_ms = data_get_bool(s->options, "merge", false) && !s->label[0] ? ms : 0;
	(void)json_object_del(s->options, "merge");
	return 0;
}

/* The path to the rows in a file that has more around them. */
static int json_root(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *text = get(f, "json_root");
	if (!text)
		return 0;
	json_t *path = text[0] == '$' ? json_string(text) : NULL;
	if (!path)
		return err_set(err, -EINVAL, "json_root: must be a path, as in $.data");
	return json_object_set_new(s->options, "json_root", path);
}

static int compression(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *text = get(f, "compression");
	if (!text && get(f, "Content-Encoding") &&
	    data_unpack_kind_of(get(f, "Content-Encoding"), &s->compression))
		text = get(f, "Content-Encoding");
	s->packed = text && strcasecmp(text, "none") != 0;
	if (s->packed && !data_unpack_kind_of(text, &s->compression))
		return err_set(err, -EINVAL,
		               "compression: must be gzip, bzip2, zstd, lz4_frame or deflate");
	return 0;
}

static int label_and_format(const struct from *f, struct node_load_spec *s, struct err *err)
{
	const char *label = get(f, "label"), *format = get(f, "format");
	if (label && (strlen(label) > NODE_LABEL_MAX ||
	              label[strspn(label, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	                                  "0123456789-_")]))
		return err_set(err, -EINVAL, "label: must be 1 to %d letters, digits, '-' and '_'",
		               NODE_LABEL_MAX);
	(void)snprintf(s->label, sizeof(s->label), "%s", label ? label : "");
	s->format = "csv";
	if (format && strcasecmp(format, "json") == 0)
		s->format = "json";
	else if (format && strcasecmp(format, "parquet") == 0)
		s->format = "parquet";
	else if (format && strcasecmp(format, "orc") == 0)
		s->format = "orc";
	else if (format && strcasecmp(format, "csv") != 0)
		return err_set(err, -EINVAL, "format: must be csv, json, parquet or orc");
	s->columnar = strcmp(s->format, "csv") != 0 && strcmp(s->format, "json") != 0;
	return 0;
}

int node_load_spec(const char *(*header)(void *arg, const char *name), void *arg,
                   struct node_load_spec *ret, struct err *err)
{
	const struct from f = { header, arg, json_object() };
	struct node_load_spec s = { .columns = json_array(),
		                    .expressions = json_array(),
		                    .headers = f.seen,
		                    .warnings = json_array(),
		                    .options = json_object() };
	const char *where = get(&f, "where");
	s.where = where ? xstrdup(where) : NULL;
	int rc = partitions(&f, &s, err);
	if (rc == 0)
		rc = label_and_format(&f, &s, err);
	if (rc == 0)
		rc = number_options(&f, &s, err);
	if (rc == 0)
		rc = columns(&f, &s, err);
	if (rc == 0)
		rc = csv_options(&f, &s, err);
	if (rc == 0)
		rc = bool_option(&f, &s, "trim_space", "trim_space", err);
	if (rc == 0)
		rc = bool_option(&f, &s, "strict_mode", "strict", err);
	if (rc == 0)
		rc = bool_option(&f, &s, "exact_values", "exact_values", err);
	if (rc == 0)
		rc = bool_option(&f, &s, "unique_keys", "unique_keys", err);
	if (rc == 0)
		rc = bool_option(&f, &s, "strip_outer_array", "strip_outer_array", err);
	if (rc == 0)
		rc = jsonpaths(&f, &s, err);
	if (rc == 0)
		rc = json_root(&f, &s, err);
	if (rc == 0)
		rc = compression(&f, &s, err);
	if (rc == 0)
		rc = update(&f, &s, err);
	if (rc == 0)
		rc = merge_commit(&f, &s, err);
	if (rc < 0) {
		node_load_spec_free(&s);
		return rc;
	}
	warn_ignored(&f, &s);
	(void)get(&f, "timezone"); /* the FE checks it */
	json_object_del(s.headers, "label");
	json_object_del(s.headers, "timeout");
	*ret = s;
	return 0;
}

void node_load_spec_free(struct node_load_spec *s)
{
	json_decref(s->columns);
	json_decref(s->expressions);
	free(s->where);
	free(s->condition);
	json_decref(s->partitions);
	json_decref(s->options);
	json_decref(s->headers);
	json_decref(s->warnings);
	*s = (struct node_load_spec){ .format = NULL };
}
