/* An external table's files as one SELECT. Files that are read alike are one scan; what differs among them is a list by file_index. */
#include "engine/executor/runtime/lake.h"

#include <errno.h>

#include "engine/common/formats/field.h"
#include "engine/executor/runtime/segments.h"
#include "lib/data/json.h"

struct scan {
	struct duck_task *task;
	const json_t *lake, *files, *first, *format;
	struct buf *sql;
};

static const char *compression(const json_t *file)
{
	static const char *const ends[][2] = { { ".gz", "gzip" },   { ".zst", "zstd" },
		                               { ".bz2", NULL },    { ".snappy", NULL },
		                               { ".lz4", NULL },    { ".lzo", NULL },
		                               { ".deflate", NULL } };
	for (size_t i = 0; i < ARRAY_LEN(ends); i++)
		if (str_ends(str_of(data_text(file, "shown")), ends[i][0]))
			return ends[i][1];
	return "uncompressed";
}

/* ['a', NULL…]: of each file its member, or with `inside` that one's. */
static void add_list(struct buf *sql, const json_t *files, const char *member, const char *inside)
{
	DATA_EACH(file, files) {
		const json_t *value = json_object_get(file, member);
		value = inside ? json_object_get(value, inside) : value;
		(void)buf_adds(sql, file_at ? ", " : "[");
		if (json_is_string(value))
			duck_literal(sql, json_string_value(value));
		else
			(void)buf_adds(sql, "NULL");
	}
	(void)buf_addc(sql, ']');
}

static const char *this_file(const struct scan *s)
{
	return json_array_size(s->files) > 1 ? "[CAST(f.file_index AS BIGINT) + 1]" : "[1]";
}

static char *value_of(const struct scan *s, const json_t *field)
{
	struct duck_lake_source source = { .zone = json_object_get(s->lake, "zone"),
		                           .stored = field_match(field_kids(s->first), field) };
	_cleanup_buf_ struct buf from = BUF_INIT(DUCK_SQL_MAX);
	const char *name = data_text(field, "name");
	if (data_get_bool(field, "partition", false) || (field_kids(s->first) && !source.stored)) {
		if (!json_object_get(json_object_get(s->first, "values"), name))
			return duck_lake_cast("CAST", "NULL", field);
		autofree char *one = duck_lake_value(
			field, "__text",
			(struct duck_lake_source){ .zone = source.zone, .delimiters = "" });
		add_list(&from, s->files, "values", name);
		return xasprintf("list_transform(CAST(%s AS VARCHAR[]), lambda __text: %s)%s",
		                 buf_cstr(&from), one, this_file(s));
	}
	if (source.stored) {
		(void)buf_adds(&from, "f.");
		duck_ident(&from, data_text(source.stored, "name"));
	} else if (*data_text(s->format, "delimiters")) {
		(void)buf_addf(&from, "f.c%d", (int)data_get_int(field, "at", 0));
		source.delimiters = data_text(s->format, "delimiters") + 1;
	} else {
		autofree char *member = duck_lake_member("f.json", name);
		(void)buf_adds(&from, member);
	}
	return duck_lake_value(field, buf_cstr(&from), source);
}

/* As Hive reads: fields by their place, those that are missing NULL, those too many left out. */
static void csv_options(const struct scan *s)
{
	int64_t last = 0;
	DATA_EACH(field, field_kids(s->lake))
		last = data_get_int(field, "at", 0) > last ? data_get_int(field, "at", 0) : last;
	(void)buf_adds(s->sql, ", columns = {");
	for (int64_t i = 0; i <= last && !s->sql->overflow; i++)
		(void)buf_addf(s->sql, "c%d: 'VARCHAR', ", (int)i);
	autofree char *quote = duck_quoted(data_text(s->format, "quote"), '\''),
		      *escape = duck_quoted(data_text(s->format, "escape"), '\'');
	autofree char *null = duck_quoted(
		data_get_str(s->format, "null") ? data_text(s->format, "null") : "\n", '\'');
	/* With one column alone an empty line would be a row. */
	(void)buf_addf(s->sql,
	               "rest: 'VARCHAR'}, auto_detect = false, header = false, null_padding = "
	               "true, strict_mode = false, parallel = %s, "
	               "delim = chr(%d), skip = %d, quote = %s, escape = %s, nullstr = %s",
	               *data_text(s->format, "quote") ? "false" : "true",
	               *data_text(s->format, "delimiters"), (int)data_get_int(s->format, "skip", 0),
	               quote, escape, null);
}

static int add_source(const struct scan *s, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	bool csv = data_is(s->format, "kind", "csv");
	if (data_get_bool(s->first, "native", false)) {
		struct scan_source *source = NULL;
		int rc = duck_segment_open(s->task, data_text(s->first, "path"), &source, err);
		if (rc < 0)
			return rc;
		autofree char *table = duck_source_table(source);
		(void)buf_adds(s->sql, table);
	} else if (json_object_get(s->first, "rows")) {
		s->sql->overflow |= data_json_dump(json_object_get(s->first, "rows"), &text) < 0;
		(void)buf_adds(s->sql, "(SELECT unnest(json_extract(");
		duck_literal(s->sql, buf_cstr(&text));
		(void)buf_adds(s->sql, ", '$[*]')) AS json)");
	} else if (data_is(s->format, "kind", "orc")) {
		(void)buf_adds(s->sql, "roost_orc(");
		add_list(s->sql, s->files, "path", NULL);
		(void)buf_addc(s->sql, ')');
	} else if (s->format && !compression(s->first)) {
		return err_set(err, -EINVAL,
		               "%s: of packed text files only .gz and .zst are supported",
		               data_text(s->first, "path"));
	} else {
		(void)buf_adds(s->sql, csv         ? "read_csv("
		                       : s->format ? "read_ndjson_objects("
		                                   : "read_parquet(");
		add_list(s->sql, s->files, "path", NULL);
		if (csv)
			csv_options(s);
		if (s->format)
			(void)buf_addf(s->sql, ", compression = '%s'", compression(s->first));
		(void)buf_adds(s->sql, ", hive_partitioning = false)");
	}
	return 0;
}

/* == deletes ================================================================================================= */
static void add_to_group(json_t *groups, json_t *key /* stolen */, json_t *item)
{
	autofree char *text = data_json_text(key);
	json_decref(key);
	if (!json_object_get(groups, text))
		json_object_set_new(groups, text, json_array());
	json_array_append(json_object_get(groups, text), item);
}

static void without_equal(const struct scan *s, const json_t *fields)
{
	_cleanup_json_ json_t *no_zone = json_object();
	struct scan in_utc = *s;
	in_utc.lake = no_zone;
	DATA_EACH(f, fields) {
		autofree char *type = duck_quoted(field_stored(f), '\'');
		(void)buf_addf(s->sql, "%s%d: {name: 'c%zu', type: %s, default_value: NULL}",
		               f_at ? ", " : ", schema = MAP {", (int)data_get_int(f, "id", 0),
		               f_at, type);
	}
	DATA_EACH(f, fields) {
		autofree char *column = xasprintf("d.c%zu", f_at),
			      *gone = duck_lake_cast("CAST", column, f),
			      *here = value_of(&in_utc, f);
		(void)buf_addf(s->sql, "%s %s IS NOT DISTINCT FROM %s", f_at ? " AND" : "}) d ON",
		               gone, here);
	}
}

static void without_deleted(const struct scan *s)
{
	_cleanup_json_ json_t *groups = json_object(), *seen = json_object();
	DATA_EACH(file, s->files) {
		DATA_EACH(gone, json_object_get(file, "gone")) {
			if (!json_object_get(seen, data_text(gone, "path")))
				add_to_group(groups, json_pack("[O?]", field_kids(gone)), gone);
			json_object_set(seen, data_text(gone, "path"), gone);
		}
	}
	for (void *at = json_object_iter(groups); at; at = json_object_iter_next(groups, at)) {
		const json_t *files = json_object_iter_value(at);
		(void)buf_adds(s->sql, " ANTI JOIN read_parquet(");
		add_list(s->sql, files, "path", NULL);
		if (data_get(files, "0.fields")) {
			without_equal(s, data_get(files, "0.fields"));
			continue;
		}
		(void)buf_adds(s->sql, ") d ON d.pos = f.file_row_number AND list_position(");
		add_list(s->sql, s->files, "uri", NULL);
		(void)buf_addf(s->sql, ", d.file_path) - 1 = %s",
		               json_array_size(s->files) > 1 ? "CAST(f.file_index AS BIGINT)"
		                                             : "0");
	}
}

/* == all files =============================================================================================== */
/* Position deletes name their files, so each file may have others. */
static json_t *likeness(const json_t *file, size_t number)
{
	bool alone = data_get_bool(file, "native", false) || data_get_bool(file, "alone", false);
	json_t *values = json_object_get(file, "values");
	json_t *key = json_pack("[O?, O?, s?, i, b]", field_kids(file),
	                        json_object_get(file, "format"), compression(file),
	                        alone ? (int)number : -1, json_object_get(file, "gone") != NULL);
	DATA_EACH(gone, json_object_get(file, "gone"))
		if (field_kids(gone))
			json_array_append(key, json_object_get(gone, "path"));
	for (void *at = json_object_iter(values); at; at = json_object_iter_next(values, at))
		json_array_append_new(key, json_string(json_object_iter_key(at)));
	return key;
}

static int add_scan(struct scan *s, const struct duck_columns *columns, struct err *err)
{
	s->first = json_array_get(s->files, 0);
	s->format = json_object_get(s->first, "format");
	(void)buf_adds(s->sql, s->sql->len ? " UNION ALL SELECT " : "SELECT ");
	for (size_t i = 0; i < columns->n; i++) {
		autofree char *value =
			value_of(s, field_by_name(field_kids(s->lake), columns->v[i].name));
		duck_cast(s->sql, &columns->v[i], value);
		(void)buf_adds(s->sql, " AS ");
		duck_ident(s->sql, columns->v[i].name);
		(void)buf_adds(s->sql, i + 1 < columns->n ? ", " : " FROM ");
	}
	int rc = add_source(s, err);
	(void)buf_adds(s->sql, " f");
	without_deleted(s);
	return rc;
}

int duck_lake_input(struct duck_task *t, const json_t *input, const struct duck_columns *columns,
                    struct buf *sql, struct err *err)
{
	_cleanup_json_ json_t *groups = json_object();
	int rc = 0;
	DATA_EACH(file, json_object_get(input, "files")) {
		json_t *fields = NULL;
		if (data_is(file, "format.kind", "orc") &&
		    duck_orc_fields(data_text(file, "path"), &fields, err) < 0)
			return err->code;
		if (fields)
			json_object_update_new(
				file, json_pack("{s:b, s:o}", "alone",
			                        field_by_name(fields, "file_index") != NULL,
			                        "fields", fields));
		add_to_group(groups, likeness(file, file_at), file);
	}
	for (void *at = json_object_iter(groups); rc == 0 && at;
	     at = json_object_iter_next(groups, at))
		rc = add_scan(&(struct scan){ .task = t,
		                              .lake = json_object_get(input, "lake"),
		                              .files = json_object_iter_value(at),
		                              .sql = sql },
		              columns, err);
	return rc;
}
