/* DESC FILES() and SELECT … INTO OUTFILE, which becomes INSERT INTO FILES(). */
#include "engine/parser/grammar/files.h"

#include <strings.h>

#include "lib/data/json.h"

void sql_files_rename_properties(json_t *properties)
{
	static const char *const names[][2] = {
		{ "fs.s3a.access.key", "aws.s3.access_key" },
		{ "fs.s3a.secret.key", "aws.s3.secret_key" },
		{ "fs.s3a.endpoint", "aws.s3.endpoint" },
		{ "fs.s3a.path.style.access", "aws.s3.enable_path_style_access" },
		{ "fs.s3a.connection.ssl.enabled", "aws.s3.enable_ssl" },
		{ "column_separator", "csv.column_separator" },
		{ "line_delimiter", "csv.row_delimiter" },
		{ "with_header", "csv.include_header" },
		{ "max_file_size", "target_max_file_size" },
		{ "compression_type", "compression" },
	};
	json_object_del(properties, "broker.name");
	_cleanup_json_ json_t *given = json_copy(properties);
	json_object_clear(properties);
	for (void *at = json_object_iter(given); at; at = json_object_iter_next(given, at)) {
		const char *name = json_object_iter_key(at);
		name += str_starts(str_of(name), "broker.") ? strlen("broker.") : 0;
		for (size_t i = 0; i < ARRAY_LEN(names); i++)
			name = strcmp(name, names[i][0]) == 0 ? names[i][1] : name;
		json_object_set(properties, name, json_object_iter_value(at));
	}
	int64_t bytes = sql_parse_size(data_text(properties, "target_max_file_size"));
	if (bytes)
		json_object_set_new(properties, "target_max_file_size",
		                    json_sprintf("%lld", (long long)bytes));
}

int64_t sql_parse_size(const char *text)
{
	static const char *const units[] = { "B", "KB", "MB", "GB", "TB" };
	size_t digits = strspn(text, "0123456789");
	int64_t n = 0;
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if ((!text[digits] || strcasecmp(text + digits, units[i]) == 0) &&
		    str_to_i64((struct str){ text, digits }, &n) == 0)
			return n <= INT64_MAX >> 10 * i ? n << 10 * i : 0;
	return 0;
}

void sql_parse_text(struct sql_parser *p, json_t *to, const char *name)
{
	autofree char *text = NULL;
	if (sql_expect_string(p, "a string", &text) == 0 &&
	    json_object_set_new(to, name, json_string(text)) < 0)
		(void)sql_unexpected(p, "UTF-8");
}

void sql_parse_file_prefix(struct sql_parser *p, json_t *options)
{
	autofree char *path = NULL;
	if (sql_expect_string(p, "a path in quotes", &path) < 0)
		return;
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	json_object_set_new(options, "path", json_stringn(path, (size_t)(name - path)));
	json_object_set_new(options, "format", json_string("csv"));
	if (*name)
		json_object_set_new(options, "file_name_prefix", json_string(name));
}

/* Spares ordinary queries a second pass of the lexer. */
static bool mentions_outfile(struct str sql)
{
	for (size_t i = 0; i + 7 < sql.len; i++)
		if ((sql.p[i] | ' ') == 'o' && strncasecmp(sql.p + i, "outfile", 7) == 0)
			return true;
	return false;
}

static bool parse_outfile(struct sql_parser *p, struct sql_statement *st)
{
	struct sql_parser ahead = sql_ahead(p);
	autofree char *format = NULL;
	while (ahead.t.kind != SQL_TOK_END && !sql_at_all(&ahead, "INTO OUTFILE"))
		sql_advance(&ahead);
	if (ahead.t.kind == SQL_TOK_END)
		return false;
	st->kind = SQL_STATEMENT_INSERT;
	st->query = (struct str){ p->sql.p + p->t.at, ahead.last_end - p->t.at };
	st->files = json_object();
	ahead.err = p->err;
	*p = ahead;
	(void)sql_expect(p, "INTO OUTFILE");
	sql_parse_file_prefix(p, st->files);
	if (sql_accept(p, "FORMAT AS"))
		(void)(p->t.kind == SQL_TOK_STRING ? sql_expect_string
		                                   : sql_expect_name)(p, "CSV or PARQUET", &format);
	json_object_set_new(st->files, "format", json_string(format));
	if (sql_accept(p, "PROPERTIES"))
		(void)sql_parse_properties(p, st->files);
	sql_files_rename_properties(st->files);
	(void)sql_expect_end(p);
	return true;
}

bool sql_parse_files(struct sql_parser *p, struct sql_statement *st)
{
	if (sql_at(p, "SELECT") || sql_at(p, "WITH") || sql_at(p, "("))
		return mentions_outfile(p->sql) && parse_outfile(p, st);
	if (!sql_at_all(p, "DESC FILES (") && !sql_at_all(p, "DESCRIBE FILES ("))
		return false;
	sql_advance(p);
	sql_advance(p);
	st->kind = SQL_STATEMENT_DESCRIBE_FILES;
	(void)sql_parse_properties(p, st->payload = json_object());
	(void)sql_expect_end(p);
	return true;
}
