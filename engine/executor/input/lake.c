/* An external table's files as one SELECT. Files with the same layout share a scan; per-file values are lists indexed by
 * file_index. */
#include "engine/executor/lake/lake.h"

#include <errno.h>

#include "engine/common/formats/field.h"
#include "engine/executor/input/segments.h"
#include "engine/common/rpc.h"
#include "engine/executor/lake/lake_reader.h"
#include "engine/common/formats/field_merge.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

struct scan {
	struct duck_task *task;
	const json_t *lake, *files, *first, *format;
	struct buf *sql;
};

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

static const char *file_index(const struct scan *s)
{
	return json_array_size(s->files) == 1             ? "0"
	       : data_get_bool(s->first, "native", false) ? "f." SCAN_VERSION
	       : s->format                                ? "f." DUCK_LAKE_FILE
	                                                  : "CAST(f.file_index AS BIGINT)";
}

static const char *row_index(const struct scan *s)
{
	return s->format ? "f." DUCK_LAKE_ROW : "f.file_row_number";
}

static const char *unsupported_type(const json_t *field)
{
	const char *type = data_get_str(field, "unsupported");
	DATA_EACH(kid, field_kids(field))
		type = type ? type : unsupported_type(kid);
	return type;
}

/* An ORC column that the table does not name, at the position of one that the file lacks, was renamed. */
static const json_t *stored_field(const struct scan *s, const json_t *field)
{
	const json_t *named = field_match(field_kids(s->first), field),
		     *names = json_object_get(s->lake, "names");
	if (named || !names || !s->format)
		return named;
	const json_t *there =
		json_array_get(field_kids(s->first), (size_t)data_get_int(field, "at", -1));
	DATA_EACH(name, names)
		if (str_caseeqs(data_str(name), data_text(there, "name")))
			return NULL;
	return there;
}

static char *value_of(const struct scan *s, const json_t *field)
{
	struct duck_lake_source source = { .zone = json_object_get(s->lake, "zone") };
	_cleanup_buf_ struct buf from = BUF_INIT(DUCK_SQL_MAX);
	const char *name = data_text(field, "name");
	const json_t *stored = stored_field(s, field);
	if (unsupported_type(field)) {
		autofree char *why =
			xasprintf(RPC_LAKE_TABLE "%s: column %s has the type %s, which is not "
		                                 "supported; select the other columns by name",
		                  data_text(s->lake, "table"), name, unsupported_type(field));
		duck_literal(&from, why);
		return xasprintf("error(%s)", buf_cstr(&from));
	}
	if (data_get_bool(field, "partition", false) || (field_kids(s->first) && !stored)) {
		if (!json_object_get(json_object_get(s->first, "values"), name))
			return duck_lake_absent(field, source);
		autofree char *one = duck_lake_value(field, "__text", source);
		add_list(&from, s->files, "values", name);
		return xasprintf("list_transform(CAST(%s AS VARCHAR[]), lambda __text: %s)[%s + 1]",
		                 buf_cstr(&from), one, file_index(s));
	}
	if (stored && data_get_bool(field, "inferred", false) && !field_holds(field, stored)) {
		autofree char *why = xasprintf(
			RPC_LAKE_TABLE "%s: column %s is %.100s, but %.100s in a file that was not "
				       "sampled; read the folder with FILES() and a \"schema\"",
			data_text(s->lake, "table"), name, data_text(field, "type"),
			data_text(stored, "type"));
		duck_literal(&from, why);
		return xasprintf("error(%s)", buf_cstr(&from));
	}
	source.exact = stored && !json_object_get(s->lake, "files");
	source.stored = stored;
	source.format = stored ? NULL : s->format;
	source.json = !stored && !data_is(s->format, "kind", "csv");
	if (source.json) {
		source.quoted = !json_object_get(s->first, "rows");
		autofree char *member = duck_lake_member("f.json", name, s->format);
		return duck_lake_value(field, member, source);
	}
	(void)buf_adds(&from, "f.");
	duck_ident(&from, stored ? data_text(stored, "name") : name);
	return duck_lake_value(field, buf_cstr(&from), source);
}

/* A call of one of lake_reader.h; fields is stolen. */
static void add_reader(const struct scan *s, const struct duck_lake_reader *reader,
                       const json_t *files, json_t *fields)
{
	static const char *const needed[] = { "path", "shown", "estimate", "offset", "of" };
	_cleanup_json_ json_t *argument =
		json_pack("{s:[], s:o, s:O*}", "files", "fields", fields, "format", s->format);
	DATA_EACH(file, files) {
		json_t *one = json_object();
		for (size_t i = 0; i < ARRAY_LEN(needed); i++)
			json_object_set(one, needed[i], json_object_get(file, needed[i]));
		json_array_append_new(json_object_get(argument, "files"), one);
	}
	autofree char *text = data_json_text(argument);
	(void)buf_addf(s->sql, "%s(", reader->name);
	duck_literal(s->sql, text);
	(void)buf_addc(s->sql, ')');
}

static void add_csv(const struct scan *s)
{
	json_t *fields = json_array();
	DATA_EACH(f, field_kids(s->lake))
		json_array_append_new(
			fields, json_pack("{s:s, s:s, s:O*, s:O*}", "name", data_text(f, "name"),
		                          "type", "VARCHAR", "at", json_object_get(f, "at"), "of",
		                          field_kids(f) || types_kind_of(data_text(f, "type")) ==
		                                                   TYPES_VARBINARY
		                                  ? f
		                                  : NULL));
	add_reader(s, &duck_text_reader, s->files, fields);
}

static void add_json(const struct scan *s)
{
	(void)buf_adds(s->sql, "(SELECT " DUCK_LAKE_FILE ", CASE WHEN starts_with(line, '{') AND "
	                       "json_valid(line) THEN roost_json_quote(line) ");
	if (!data_get_bool(s->format, "lenient", false)) {
		(void)buf_adds(s->sql, "WHEN line IS NOT NULL THEN error(");
		add_list(s->sql, s->files, "path", NULL);
		(void)buf_adds(s->sql,
		               "[" DUCK_LAKE_FILE
		               " + 1] || ': line ' || number || ' is not a valid JSON object; the "
		               "SerDe property ignore.malformed.json reads such lines as NULL') ");
	}
	(void)buf_adds(s->sql, "END AS json FROM ");
	add_reader(s, &duck_text_reader, s->files,
	           json_pack("[{s:s, s:s, s:i}, o]", "name", "line", "type", "VARCHAR", "at", 0,
	                     field_new(STR_LIT("number"), "VARCHAR")));
	(void)buf_addc(s->sql, ')');
}

static int add_source(const struct scan *s, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	if (data_get_bool(s->first, "native", false)) {
		struct scan_source *source = NULL;
		int rc = duck_segments_open(s->task, s->files, field_kids(s->first), &source, err);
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
		add_reader(s, &duck_orc_reader, s->files, json_deep_copy(field_kids(s->first)));
	} else if (s->format) {
		(data_is(s->format, "kind", "csv") ? add_csv : add_json)(s);
	} else {
		(void)buf_adds(s->sql, "read_parquet(");
		add_list(s->sql, s->files, "path", NULL);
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

static void without_vectors(const struct scan *s, const json_t *vectors)
{
	(void)buf_adds(s->sql, " ANTI JOIN ");
	add_reader(s, &duck_deletion_reader, vectors,
	           json_pack("[o, o]", field_new(STR_LIT("pos"), "BIGINT"),
	                     field_new(STR_LIT("file"), "BIGINT")));
	(void)buf_addf(s->sql, " d ON d.pos = %s AND d.file = %s", row_index(s), file_index(s));
}

static void without_deleted(const struct scan *s)
{
	_cleanup_json_ json_t *groups = json_object(), *seen = json_object(),
			      *vectors = json_array();
	DATA_EACH(file, s->files) {
		DATA_EACH(gone, json_object_get(file, "gone")) {
			json_object_set_new(gone, "of", json_integer((json_int_t)file_at));
			if (json_object_get(gone, "offset"))
				json_array_append(vectors, gone);
			else if (!json_object_get(seen, data_text(gone, "path")))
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
		(void)buf_addf(s->sql, ") d ON d.pos = %s AND list_position(", row_index(s));
		add_list(s->sql, s->files, "uri", NULL);
		(void)buf_addf(s->sql, ", d.file_path) - 1 = %s", file_index(s));
	}
	if (json_array_size(vectors))
		without_vectors(s, vectors);
}

/* == all files =============================================================================================== */
/* Position deletes name their files, so each file may have others. */
static json_t *likeness(const json_t *file, size_t number)
{
	bool native = data_get_bool(file, "native", false),
	     alone = data_get_bool(file, "alone", false);
	json_t *values = json_object_get(file, "values");
	json_t *key =
		json_pack("[O?, O?, i, b, b]", field_kids(file), json_object_get(file, "format"),
	                  alone ? (int)number : -1, json_object_get(file, "gone") != NULL, native);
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

bool duck_lake_is_plain(const json_t *input, const struct duck_columns *columns)
{
	struct scan s = { .lake = json_object_get(input, "lake") };
	DATA_EACH(file, json_object_get(input, "files")) {
		s.first = file;
		if (!data_get_bool(file, "native", false) || json_object_get(file, "gone") ||
		    json_object_get(file, "format"))
			return false;
		for (size_t i = 0; i < columns->n; i++) {
			const json_t *field = field_by_name(field_kids(s.lake), columns->v[i].name),
				     *stored = field ? stored_field(&s, field) : NULL;
			if (!stored || field_kids(field) || unsupported_type(field) ||
			    data_get_bool(field, "partition", false) ||
			    !data_is(stored, "name", columns->v[i].name) ||
			    !duck_lake_is_same_type(field, stored))
				return false;
		}
	}
	return s.first != NULL;
}

int duck_lake_input(struct duck_task *t, const json_t *input, const struct duck_columns *columns,
                    struct buf *sql, struct err *err)
{
	_cleanup_json_ json_t *groups = json_object();
	int rc = 0;
	DATA_EACH(file, json_object_get(input, "files")) {
		if (data_is(file, "format.kind", "orc") && duck_orc_describe(file, err) < 0)
			return err->code;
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

int duck_lake_orc_file(const char *path, const json_t *zone, struct buf *sql, struct err *err)
{
	_cleanup_json_ json_t *files = json_pack("[{s:s}]", "path", path),
			      *lake = json_pack("{s:O*}", "zone", zone);
	struct scan s = {
		.lake = lake, .files = files, .first = json_array_get(files, 0), .sql = sql
	};
	if (duck_orc_describe(json_array_get(files, 0), err) < 0)
		return err->code;
	(void)buf_adds(sql, "(SELECT " DUCK_LAKE_ROW);
	DATA_EACH(field, field_kids(s.first)) {
		autofree char *value = value_of(&s, field);
		(void)buf_addf(sql, ", %s AS ", value);
		duck_ident(sql, data_text(field, "name"));
	}
	(void)buf_adds(sql, " FROM ");
	add_reader(&s, &duck_orc_reader, files, json_deep_copy(field_kids(s.first)));
	(void)buf_adds(sql, " f)");
	return 0;
}
