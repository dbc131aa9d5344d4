/* SQL for the files of an external table that have no column map. Per-file values are lists, indexed by a file's place in its group. */
#include <errno.h>

#include "engine/common/formats/field_member.h"
#include "engine/executor/input/fallback.h"
#include "engine/executor/input/lake_priv.h"
#include "engine/common/rpc.h"
#include "engine/executor/lake/lake_reader.h"
#include "engine/executor/scan/declined.h"
#include "engine/common/formats/field_merge.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

struct scan {
	struct duck_lake_group group;
	size_t n;
	const struct exec_file *first;
	const json_t *lake, *format;
	bool is_scanned; /* the scan reads the stored columns */
	bool is_refuted; /* DuckDB reads them, and the statistics were seen to be false */
	const struct scan_source *holder; /* for duck_fallback_value() */
	struct duck_row_names names;
	struct buf *sql;
};

static size_t member(const struct scan *s, size_t i)
{
	return (size_t)json_integer_value(json_array_get(s->group.members, i));
}

static const struct exec_file *file_at(const struct scan *s, size_t i)
{
	return i ? &s->group.table->files[member(s, i)] : s->first;
}

static void add_text(struct buf *sql, const char *text)
{
	if (text)
		duck_literal(sql, text);
	else
		(void)buf_adds(sql, "NULL");
}

/* ['a', NULL…]: each file's value of the column, or its path if column is NULL. */
static void add_list(struct buf *sql, const struct scan *s, const char *column)
{
	for (size_t i = 0; i < s->n; i++) {
		const struct exec_file *file = file_at(s, i);
		(void)buf_adds(sql, i ? ", " : "[");
		add_text(sql, column ? json_string_value(json_object_get(file->values, column))
		                     : file->path);
	}
	(void)buf_addc(sql, ']');
}

static char *file_index(const struct scan *s)
{
	return s->n == 1 ? xstrdup("CAST(0 AS BIGINT)")
	                 : xasprintf("CAST(f.%s AS BIGINT)", s->names.index);
}

static bool is_constant(const struct exec_file *file, const json_t *field, const json_t *stored)
{
	return data_get_bool(field, "partition", false) || (file->fields && !stored);
}

const json_t *duck_lake_zone(const json_t *lake, const json_t *field)
{
	return json_object_get(field, "copy_of") ? NULL : json_object_get(lake, "zone");
}

char *duck_lake_constant(const json_t *lake, const struct exec_file *file, const json_t *field)
{
	const struct duck_lake_source source = { .zone = duck_lake_zone(lake, field) };
	const char *column =
		data_text(field, json_object_get(field, "copy_of") ? "copy_of" : "name");
	const json_t *value = json_object_get(file->values, column);
	const json_t *stored = field_match(file->fields, field);
	if (duck_lake_unsupported(field))
		return NULL;
	if (!is_constant(file, field, stored))
		return json_object_get(stored, "untyped") ? duck_lake_cast("CAST", "NULL", field)
		                                          : NULL;
	if (!value)
		return duck_lake_absent(field, source);
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&text, "CAST(");
	add_text(&text, json_string_value(value));
	(void)buf_adds(&text, " AS VARCHAR)");
	return duck_lake_value(field, buf_cstr(&text), source);
}

char *duck_lake_at(const json_t *path, char *whole)
{
	if (!path || !whole)
		return whole;
	autofree char *from = whole;
	return xasprintf("%s%s%s", data_text(path, "before"), from, data_text(path, "after"));
}

/* An ORC column that the table does not name, at the position of one that the file lacks, was renamed. */
static const json_t *stored_field(const struct scan *s, const json_t *field)
{
	const json_t *named = field_match(s->first->fields, field),
		     *names = json_object_get(s->lake, "names");
	if (named || !names || !s->format)
		return named;
	const json_t *there =
		json_array_get(s->first->fields, (size_t)data_get_int(field, "at", -1));
	DATA_EACH(name, names)
		if (str_caseeqs(data_str(name), data_text(there, "name")))
			return NULL;
	return there;
}

static char *column_of(const struct scan *s, const json_t *stored, const char *name)
{
	const json_t *within = s->is_scanned ? NULL : json_object_get(stored, "within");
	struct buf path = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&path, "f.");
	duck_ident(&path, within ? data_text(within, "0") : name);
	for (size_t i = 1; i < json_array_size(within); i++) {
		(void)buf_addc(&path, '[');
		duck_literal(&path, data_str(json_array_get(within, i)).p);
		(void)buf_addc(&path, ']');
	}
	autofree char *column = buf_take(&path);
	if (s->holder && duck_fallback_misreads(stored)) {
		autofree char *index = file_index(s),
			      *position = xasprintf("f.%s", s->names.position);
		return duck_fallback_value(
			stored, column, (struct duck_fallback_row){ s->holder, index, position });
	}
	return s->is_refuted ? duck_lake_opaque(column) : TAKE_PTR(column);
}

/* A wide decimal as the DOUBLE that DuckDB reads, if the scan cannot decode it and `field` would be no more exact; else NULL. */
static json_t *approximation(const struct scan *s, const json_t *field, const json_t *stored)
{
	const enum types_kind wanted = types_kind_of(data_text(field, "type"));
	if (!s->holder || !json_object_get(stored, "wide") ||
	    (wanted != TYPES_DOUBLE && wanted != TYPES_FLOAT && wanted != TYPES_BOOLEAN) ||
	    duck_fallback_decodes(s->holder, stored))
		return NULL;
	json_t *real = field_new(str_of(data_text(stored, "name")), "DOUBLE");
	field_mark(real, "unordered", true);
	json_object_set(real, "within", json_object_get(stored, "within"));
	return real;
}

/* A copy of a nested FIELD that DuckDB reads, whose wide decimals the scan supplies. */
static json_t *with_wide_leaves(const struct scan *s, const json_t *stored)
{
	json_t *copy = json_deep_copy(stored);
	autofree char *index = file_index(s), *position = xasprintf("f.%s", s->names.position);
	(void)duck_fallback_supply(copy, (struct duck_fallback_row){ s->holder, index, position });
	return copy;
}

static char *of_text_file(const struct scan *s, const json_t *field, struct duck_lake_source source)
{
	const char *name = data_text(field, "name");
	source.format = s->format;
	source.json = !data_is(s->format, "kind", "csv");
	source.quoted = source.json && !s->first->records;
	autofree char *from = source.json ? duck_lake_member("f.json", name, s->format)
	                                  : column_of(s, NULL, name);
	return duck_lake_value(field, from, source);
}

static char *converted(const struct scan *s, const json_t *field, const json_t *stored,
                       bool inferred)
{
	struct duck_lake_source source = { .zone = duck_lake_zone(s->lake, field) };
	_cleanup_buf_ struct buf from = BUF_INIT(DUCK_SQL_MAX);
	const char *name = data_text(field, "name");
	if (duck_lake_unsupported(field)) {
		autofree char *why =
			xasprintf(RPC_LAKE_TABLE "%s: column %s has the type %s, which is not "
		                                 "supported; select the other columns by name",
		                  data_text(s->lake, "table"), name, duck_lake_unsupported(field));
		duck_literal(&from, why);
		return xasprintf("error(%s)", buf_cstr(&from));
	}
	if (is_constant(s->first, field, stored)) {
		if (!json_object_get(s->first->values, name))
			return duck_lake_absent(field, source);
		autofree char *one = duck_lake_value(field, "__text", source),
			      *index = file_index(s);
		add_list(&from, s, name);
		return xasprintf("list_transform(CAST(%s AS VARCHAR[]), lambda __text: %s)[%s + 1]",
		                 buf_cstr(&from), one, index);
	}
	if (stored && inferred && !field_holds(field, stored)) {
		autofree char *why = xasprintf(
			RPC_LAKE_TABLE "%s: column %s is %.100s, but %.100s in a file that was not "
				       "sampled; read the folder with FILES() and a \"schema\"",
			data_text(s->lake, "table"), name, data_text(field, "type"),
			data_text(stored, "type"));
		duck_literal(&from, why);
		return xasprintf("error(%s)", buf_cstr(&from));
	}
	_cleanup_json_ json_t *adapted = s->holder && field_kids(stored)
	                                         ? with_wide_leaves(s, stored)
	                                         : approximation(s, field, stored);
	stored = adapted ? adapted : stored;
	source.exact = stored && !json_object_get(s->lake, "files");
	source.stored = stored;
	source.decoded = s->is_scanned;
	if (!stored)
		return of_text_file(s, field, source);
	autofree char *column = column_of(s, stored, data_text(stored, "name"));
	return duck_lake_value(field, column, source);
}

/* The text in a column of a text file that is no value of its type. */
static char *unparsed(const struct scan *s, const char *column)
{
	const json_t *field = field_by_name(field_kids(s->lake), column);
	if (duck_lake_unsupported(field) || is_constant(s->first, field, NULL))
		return xstrdup("NULL::VARCHAR");
	return of_text_file(s, field,
	                    (struct duck_lake_source){ .zone = duck_lake_zone(s->lake, field),
	                                               .unparsed = true });
}

static char *value_of(const struct scan *s, const json_t *field)
{
	if (s->format && !s->first->fields && json_object_get(field, "unparsed"))
		return unparsed(s, data_text(field, "copy_of"));
	return converted(s, field, stored_field(s, field), data_get_bool(field, "inferred", false));
}

static char *row_id(const struct scan *s)
{
	if (s->is_scanned)
		return xstrdup("f." RPC_ROW_ID);
	struct buf sql = BUF_INIT(SIZE_MAX / 4);
	autofree char *index = file_index(s);
	for (size_t i = 0; i < s->n; i++)
		(void)buf_addf(&sql, "%s%lld", i ? ", " : "[",
		               (long long)file_at(s, i)->number << RPC_ROW_ID_SHIFT);
	(void)buf_addf(&sql, "][%s + 1] + CAST(f.%s AS BIGINT)", index, s->names.position);
	return buf_take(&sql);
}

/* Of one of the input's columns. */
static char *column_value(const struct scan *s, const json_t *column)
{
	if (s->first->number && data_is(column, "name", RPC_ROW_ID))
		return row_id(s);
	const json_t *root = field_member_root(field_kids(s->lake), column),
		     *path = json_object_get(column, "path");
	_cleanup_(field_member_release) struct field_member m =
		field_member_find(root, s->format ? NULL : stored_field(s, root), path);
	if (!m.stored || m.field == root)
		return duck_lake_at(path, value_of(s, root));
	autofree char *value =
		converted(s, m.field, m.stored, data_get_bool(root, "inferred", false));
	if (!field_member_key(path))
		return TAKE_PTR(value);
	_cleanup_buf_ struct buf key = BUF_INIT(DUCK_SQL_MAX);
	duck_literal(&key, field_member_key(path));
	return xasprintf("(%s)[%s]", value, buf_cstr(&key));
}

/* A call of one of lake_reader.h; fields is stolen. */
static void add_reader(const struct scan *s, const struct duck_lake_reader *reader, json_t *fields)
{
	_cleanup_json_ json_t *argument =
		json_pack("{s:[], s:o, s:O*}", "files", "fields", fields, "format", s->format);
	for (size_t i = 0; i < s->n; i++) {
		const struct exec_file *file = file_at(s, i);
		json_array_append_new(json_object_get(argument, "files"),
		                      json_pack("{s:s, s:s*, s:I}", "path", file->path, "shown",
		                                file->shown, "rows",
		                                (json_int_t)(file->rows ? file->rows : 1)));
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
	add_reader(s, &duck_text_reader, fields);
}

static void add_json(const struct scan *s)
{
	const bool lower = data_get_bool(s->lake, "lower_keys", false) &&
	                   data_get_bool(s->format, "openx", false) &&
	                   !data_get_bool(s->format, "exact", false);
	(void)buf_addf(s->sql,
	               "(SELECT " DUCK_LAKE_FILE ", CASE WHEN starts_with(line, '{') AND "
	               "json_valid(line) THEN roost_json_quote(%s) ",
	               lower ? "roost_json_with_keys(line, lower(line))" : "line");
	if (!data_get_bool(s->format, "lenient", false)) {
		(void)buf_adds(s->sql, "WHEN line IS NOT NULL THEN error(");
		add_list(s->sql, s, NULL);
		(void)buf_adds(s->sql,
		               "[" DUCK_LAKE_FILE
		               " + 1] || ': line ' || number || ' is not a valid JSON object; the "
		               "SerDe property ignore.malformed.json reads such lines as NULL') ");
	}
	(void)buf_adds(s->sql, "END AS json FROM ");
	add_reader(s, &duck_text_reader,
	           json_pack("[{s:s, s:s, s:i}, o]", "name", "line", "type", "VARCHAR", "at", 0,
	                     field_new(STR_LIT("number"), "VARCHAR")));
	(void)buf_addc(s->sql, ')');
}

static void add_table_function(const struct scan *s)
{
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	if (s->first->records) {
		s->sql->overflow |= data_json_dump(s->first->records, &text) < 0;
		(void)buf_adds(s->sql, "(SELECT unnest(json_extract(");
		duck_literal(s->sql, buf_cstr(&text));
		(void)buf_adds(s->sql, ", '$[*]')) AS json)");
	} else if (data_is(s->format, "kind", "orc")) {
		add_reader(s, &duck_orc_reader, json_deep_copy(s->first->fields));
	} else if (s->format) {
		(data_is(s->format, "kind", "csv") ? add_csv : add_json)(s);
	} else {
		add_list(&text, s, NULL);
		s->sql->overflow |= text.overflow;
		duck_fallback_parquet(s->sql, s->first, buf_cstr(&text));
	}
	(void)buf_adds(s->sql, " f");
}

/* With `numbered`, the scan returns all rows, with the RPC_ROW_ID of file 1. Otherwise it takes over the delete vectors. */
static int add_scan(const struct scan *s, bool numbered, struct err *err)
{
	struct scan_source *source = duck_source_new(s->group.table->task);
	int rc = scan_source_add_column(source, SCAN_VERSION, "BIGINT", err);
	if (rc == 0 && (numbered || s->first->number))
		rc = scan_source_add_column(source, RPC_ROW_ID, "BIGINT", err);
	_cleanup_json_ json_t *read = field_member_columns(s->group.table->input, s->first->fields);
	DATA_EACH(field, read)
		rc = rc < 0 ? rc
		            : duck_source_add_stored(source, s->group.parts[member(s, 0)].file,
		                                     data_text(field, "name"), err);
	for (size_t i = 0; rc == 0 && i < s->n; i++) {
		struct scan_part part = { .version = (int64_t)i,
			                  .number = numbered ? 1 : file_at(s, i)->number };
		if (scan_cache_open(file_at(s, i)->path, &part.file, err) < 0)
			return err->code = -EIO;
		part.deletes = numbered ? NULL : TAKE_PTR(s->group.parts[member(s, i)].deletes);
		rc = scan_source_add_part(source, &part, err);
	}
	autofree char *table = duck_source_table(source);
	(void)buf_addf(s->sql, "%s f", table);
	return rc;
}

static void hide_deleted(const struct scan *s)
{
	struct scan_source *holder = duck_source_new(s->group.table->task);
	for (size_t i = 0; i < s->n; i++) {
		vec_push(&holder->parts, s->group.parts[member(s, i)]);
		s->group.parts[member(s, i)] = (struct scan_part){ 0 };
	}
	(void)buf_addf(s->sql, " WHERE " DUCK_IS_LIVE "('%s', CAST(f.%s AS UBIGINT), f.%s)",
	               holder->token, s->names.index, s->names.position);
}

bool duck_lake_is_pruned(const json_t *stored)
{
	return data_is(stored, "kind", "struct") && !field_has_mark(stored, "masked");
}

/* Whether a nested value with a wide decimal is cast as a whole, which would show the scan's bytes. */
static bool casts_wide_bytes(const json_t *field, const json_t *stored)
{
	if (!field_kids(stored) || !field_has_mark(stored, "wide"))
		return false;
	bool any = !data_is(field, "kind", data_text(stored, "kind"));
	DATA_EACH(kid, field_kids(field))
		any = any ||
		      casts_wide_bytes(kid, data_is(field, "kind", "struct")
		                                    ? field_match(field_kids(stored), kid)
		                                    : json_array_get(field_kids(stored), kid_at));
	return any;
}

static bool is_scannable(const struct duck_table *table, const struct exec_file *file,
                         const struct scan_part *part)
{
	_cleanup_json_ json_t *read = field_member_columns(table->input, file->fields);
	bool all = part->file != NULL, pruned = false, wide = false;
	DATA_EACH(field, read) {
		all = all && duck_part_has(part, data_text(field, "name"));
		pruned |= duck_lake_is_pruned(field);
		wide |= field_kids(field) && field_has_mark(field, "wide");
	}
	DATA_EACH(field, wide ? data_get(table->input, "lake.fields") : NULL)
		all = all && !casts_wide_bytes(field, field_match(file->fields, field));
	return all && (wide || !pruned); /* else wide decimals would be read twice */
}

static bool is_refuted(const struct exec_file *file)
{
	return !file->format && !file->records && scan_is_refuted(file->path);
}

static const struct scan_source *hold_misread(const struct scan *s)
{
	bool any = false;
	DATA_EACH(field, s->first->fields)
		any |= field_has_mark(field, "wide") || field_has_mark(field, "masked");
	struct scan_source *holder = any ? duck_source_new(s->group.table->task) : NULL;
	for (size_t i = 0; holder && i < s->n; i++)
		duck_fallback_hold(holder, file_at(s, i)->path);
	return holder;
}

static struct scan scan_of(const struct duck_lake_group *g, bool may_scan, struct buf *sql)
{
	struct scan s = { *g, json_array_size(g->members),
		          .lake = json_object_get(g->table->input, "lake"), .sql = sql };
	s.first = &g->table->files[member(&s, 0)];
	s.format = s.first->format;
	s.is_scanned = may_scan && is_scannable(g->table, s.first, &g->parts[member(&s, 0)]);
	s.is_refuted = !s.is_scanned && is_refuted(s.first);
	s.holder = s.is_scanned ? NULL : hold_misread(&s);
	s.names = s.is_scanned ? (struct duck_row_names){ SCAN_VERSION, RPC_ROW_ID }
	          : s.format   ? (struct duck_row_names){ DUCK_LAKE_FILE, DUCK_LAKE_ROW }
	                       : duck_fallback_names(s.first);
	return s;
}

void duck_lake_group_add(json_t *groups, const struct duck_table *table,
                         const struct scan_part *parts, size_t file)
{
	const struct exec_file *f = &table->files[file];
	_cleanup_json_ json_t *key =
		json_pack("[O?, O?, O?, b, b, b, o]", f->fields, f->format, f->stored,
	                  parts[file].deletes != NULL, is_scannable(table, f, &parts[file]),
	                  is_refuted(f), data_keys(f->values));
	autofree char *text = data_json_text(key);
	if (!json_object_get(groups, text))
		json_object_set_new(groups, text, json_array());
	json_array_append_new(json_object_get(groups, text), json_integer((json_int_t)file));
}

int duck_lake_group_rows(const struct duck_lake_group *g, struct buf *sql, struct err *err)
{
	const struct scan s = scan_of(g, true, sql);
	const struct duck_columns *columns = g->table->columns;
	(void)buf_adds(sql, sql->len ? " UNION ALL SELECT " : "SELECT ");
	for (size_t i = 0; i < columns->n; i++) {
		autofree char *value = column_value(
			&s, json_array_get(json_object_get(g->table->input, "columns"), i));
		duck_cast(sql, &columns->v[i], value);
		(void)buf_adds(sql, " AS ");
		duck_ident(sql, columns->v[i].name);
		(void)buf_adds(sql, i + 1 < columns->n ? ", " : " FROM ");
	}
	if (s.is_scanned)
		return add_scan(&s, false, err);
	add_table_function(&s);
	if (g->parts[member(&s, 0)].deletes)
		hide_deleted(&s);
	return 0;
}

/* Keys are compared as they are stored, although queries see only microseconds. */
static char *key_of(const struct scan *s, const json_t *field)
{
	const json_t *stored = stored_field(s, field);
	if (!json_object_get(field, "nanos"))
		return value_of(s, field);
	autofree char *column = column_of(s, stored, data_text(stored, "name")),
		      *value = json_object_get(stored, "nanos") ? duck_lake_guarded(stored, column)
	                                                        : value_of(s, field);
	return xasprintf("epoch_ns(%s)", value);
}

int duck_lake_group_keys(const struct duck_lake_group *g, const json_t *fields, struct buf *sql,
                         struct err *err)
{
	bool nanos = false;
	DATA_EACH(field, fields)
		nanos |= json_object_get(field, "nanos") != NULL;
	struct scan s = scan_of(g, !nanos, sql);
	autofree char *index = file_index(&s);
	s.lake = NULL; /* and so no zone */
	(void)buf_addf(sql, "SELECT %s AS member, f.%s - %lld AS pos", index, s.names.position,
	               (long long)s.is_scanned << RPC_ROW_ID_SHIFT);
	DATA_EACH(field, fields) {
		autofree char *value = key_of(&s, field);
		(void)buf_addf(sql, ", %s AS c%zu", value, field_at);
	}
	(void)buf_adds(sql, " FROM ");
	if (s.is_scanned)
		return add_scan(&s, true, err);
	add_table_function(&s);
	return 0;
}

int duck_lake_orc_file(const char *path, const json_t *zone, struct buf *sql, struct err *err)
{
	_cleanup_json_ json_t *json = json_pack("{s:s}", "path", path),
			      *lake = json_pack("{s:O*}", "zone", zone);
	struct exec_file file;
	const struct scan s = { .n = 1, .first = &file, .lake = lake, .sql = sql };
	if (duck_orc_describe(json, err) < 0 || exec_file_decode(json, &file, err) < 0)
		return err->code;
	(void)buf_adds(sql, "(SELECT " DUCK_LAKE_ROW);
	DATA_EACH(field, file.fields) {
		autofree char *value = value_of(&s, field);
		(void)buf_addf(sql, ", %s AS ", value);
		duck_ident(sql, data_text(field, "name"));
	}
	(void)buf_adds(sql, " FROM ");
	add_reader(&s, &duck_orc_reader, json_deep_copy(file.fields));
	(void)buf_adds(sql, " f)");
	return 0;
}
