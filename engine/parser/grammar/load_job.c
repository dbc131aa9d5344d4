/* Broker Load, EXPORT, pipes and Routine Load. db and name identify the job, other is the verb, and payload has the fields of the
 * job (engine/sql/load/job.h). Clauses about rows become the Stream Load headers of the same meaning. */
#include "engine/parser/grammar/files.h"
#include "lib/data/json.h"
#include "lib/data/member.h"

enum { STATEMENT_MAX = 256 * 1024 };

static void parse_sql(struct sql_parser *p, const char *ends, json_t *to, const char *name)
{
	struct str text;
	if (sql_expect_expression(p, ends, &text) == 0 &&
	    json_object_set_new(to, name, json_stringn(text.p, text.len)) < 0)
		(void)sql_unexpected(p, "UTF-8");
}

/* The text in parentheses, on one line and without comments. */
static void parse_list(struct sql_parser *p, json_t *to, const char *name)
{
	_cleanup_buf_ struct buf text = BUF_INIT(STATEMENT_MAX);
	(void)sql_expect(p, "(");
	for (int depth = 0; p->t.kind != SQL_TOK_END && (depth || !sql_at(p, ")"));
	     sql_advance(p)) {
		depth += sql_at(p, "(") - sql_at(p, ")");
		(void)buf_addf(&text, "%s%.*s", text.len && p->t.at > p->last_end ? " " : "",
		               STR_ARG(p->t.text));
	}
	if (sql_expect(p, ")") == 0 && json_object_set_new(to, name, json_string(text.p)) < 0)
		(void)sql_unexpected(p, "a list in UTF-8");
}

static void parse_word(struct sql_parser *p, json_t *to, const char *name)
{
	autofree char *word = NULL;
	if (p->t.kind == SQL_TOK_STRING || p->t.kind == SQL_TOK_NUMBER) {
		word = sql_token_value(&p->t);
		sql_note_role(p, SQL_ROLE_STRING);
		sql_advance(p);
	} else {
		(void)sql_expect_name(p, name, &word);
	}
	json_object_set_new(to, name, json_string(word));
}

static void parse_properties(struct sql_parser *p, const char *word, json_t *job)
{
	if (sql_accept(p, word))
		(void)sql_parse_properties(p, data_member(job, "properties", JSON_OBJECT));
}

static bool parse_row_clause(struct sql_parser *p, json_t *headers)
{
	if (sql_accept(p, "COLUMNS TERMINATED BY"))
		sql_parse_text(p, headers, "column_separator");
	else if (sql_accept(p, "ROWS TERMINATED BY"))
		sql_parse_text(p, headers, "row_delimiter");
	else if (sql_at_all(p, "COLUMNS (") && sql_accept(p, "COLUMNS"))
		parse_list(p, headers, "columns");
	else if (sql_accept(p, "PARTITION") || sql_accept(p, "PARTITIONS"))
		parse_list(p, headers, "partitions");
	else if (sql_accept(p, "TEMPORARY PARTITION") || sql_accept(p, "TEMPORARY PARTITIONS"))
		parse_list(p, headers, "temporary_partitions");
	else if (sql_accept(p, "WHERE"))
		parse_sql(p, ",|PROPERTIES|FROM KAFKA|FROM PULSAR", headers, "where");
	else
		return false;
	return true;
}

static void parse_broker(struct sql_parser *p, json_t *job)
{
	json_t *files = data_member(job, "files", JSON_OBJECT);
	if (sql_at_all(p, "WITH RESOURCE"))
		(void)sql_not_built(p, "Spark Load; use WITH BROKER");
	if (!sql_accept(p, "WITH BROKER"))
		return;
	if (p->t.kind != SQL_TOK_END && p->t.kind != SQL_TOK_OP && !sql_at(p, "PROPERTIES"))
		sql_advance(p); /* workers need no broker process */
	if (sql_at(p, "("))
		(void)sql_parse_properties(p, files);
	sql_files_rename_properties(files);
}

/* (skip_header = 1 enclose = '"') */
static bool parse_format_options(struct sql_parser *p, json_t *headers)
{
	static const char *const names[] = { "skip_header", "trim_space", "enclose", "escape" };
	struct sql_parser ahead = sql_ahead(p);
	ahead = sql_ahead(&ahead);
	if (!sql_at(&ahead, "=") || !sql_accept(p, "("))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(names);) {
		if (!sql_accept(p, names[i++]))
			continue;
		(void)sql_expect(p, "=");
		parse_word(p, headers, names[i - 1]);
		(void)sql_accept(p, ",");
		i = 0;
	}
	return sql_expect(p, ")") == 0;
}

static json_t *parse_data(struct sql_parser *p)
{
	json_t *data = json_object(), *headers = data_member(data, "headers", JSON_OBJECT);
	_cleanup_buf_ struct buf paths = BUF_INIT(STATEMENT_MAX);
	(void)sql_expect(p, "DATA INFILE (");
	do {
		sql_parse_text(p, data, "path");
		(void)buf_addf(&paths, "%s%s", paths.len ? "," : "", data_text(data, "path"));
	} while (sql_accept(p, ","));
	json_object_set_new(data, "path", json_string(buf_cstr(&paths)));
	(void)sql_expect(p, ")");
	if (sql_accept(p, "NEGATIVE"))
		json_object_set_new(headers, "negative", json_string("true"));
	(void)sql_expect(p, "INTO TABLE");
	parse_word(p, data, "table");
	while (p->rc == 0) {
		if (parse_row_clause(p, headers) || parse_format_options(p, headers))
			continue;
		if (sql_accept(p, "FORMAT AS"))
			parse_word(p, headers, "format");
		else if (sql_accept(p, "COLUMNS FROM PATH AS"))
			parse_list(p, data, "from_path");
		else if (sql_accept(p, "SET"))
			parse_list(p, data, "set");
		else if (sql_at(p, "("))
			parse_list(p, headers, "columns");
		else
			break;
	}
	return data;
}

static void parse_name(struct sql_parser *p, struct sql_statement *st)
{
	st->if_exists =
		sql_accept(p, strcmp(st->other, "create") == 0 ? "IF NOT EXISTS" : "IF EXISTS");
	(void)sql_expect_qualified(p, "a name", &st->db, &st->name);
}

static void parse_load(struct sql_parser *p, struct sql_statement *st)
{
	json_t *all = json_array();
	json_object_set_new(st->payload, "data", all);
	parse_name(p, st);
	(void)sql_expect(p, "(");
	do
		json_array_append_new(all, parse_data(p));
	while (sql_accept(p, ","));
	(void)sql_expect(p, ")");
	json_object_set(st->payload, "table", data_get(all, "0.table"));
	parse_broker(p, st->payload);
	parse_properties(p, "PROPERTIES", st->payload);
}

static void parse_export(struct sql_parser *p, struct sql_statement *st)
{
	autofree char *table = NULL;
	(void)sql_expect_qualified(p, "a table", &st->db, &table);
	json_object_set_new(st->payload, "table", json_string(table));
	if (sql_accept(p, "PARTITION") || sql_accept(p, "PARTITIONS"))
		parse_list(p, st->payload, "partitions");
	if (sql_at(p, "("))
		parse_list(p, st->payload, "columns");
	(void)sql_expect(p, "TO");
	sql_parse_file_prefix(p, data_member(st->payload, "files", JSON_OBJECT));
	parse_properties(p, "PROPERTIES", st->payload);
	parse_broker(p, st->payload);
}

static void parse_cancel(struct sql_parser *p, struct sql_statement *st)
{
	if (sql_accept(p, "FROM"))
		(void)sql_expect_database(p, &st->db);
	(void)sql_expect(p, data_is(st->payload, "type", "export") ? "WHERE QUERYID ="
	                                                           : "WHERE LABEL =");
	(void)sql_expect_string(p, "a name in quotes", &st->name);
}

static void parse_pipe(struct sql_parser *p, struct sql_statement *st)
{
	size_t sources = 0;
	parse_name(p, st);
	parse_properties(p, "PROPERTIES", st->payload);
	(void)sql_expect(p, "AS");
	size_t from = p->t.at;
	(void)sql_expect(p, "INSERT INTO");
	while (p->t.kind != SQL_TOK_END && !sql_at(p, ";")) {
		bool files = sql_at_all(p, "FILES (");
		sql_advance(p);
		sources += files && sql_parse_properties(
					    p, data_member(st->payload, "files", JSON_OBJECT)) == 0;
	}
	if (p->rc == 0 &&
	    (sources != 1 ||
	     json_object_set_new(st->payload, "insert",
	                         json_stringn(p->sql.p + from, p->last_end - from)) < 0))
		p->rc = err_set(p->err, SQL_ERR(1064), "A pipe must read exactly one FILES()");
}

static void parse_alter_pipe(struct sql_parser *p, struct sql_statement *st)
{
	parse_name(p, st);
	const char *verb = sql_accept(p, "SUSPEND")  ? "pause"
	                   : sql_accept(p, "RESUME") ? "resume"
	                                             : "alter";
	free(st->other);
	st->other = xstrdup(verb);
	if (strcmp(verb, "alter") != 0)
		(void)sql_accept(p, "IF SUSPENDED");
	else if (sql_accept(p, "RETRY ALL"))
		json_object_set_new(st->payload, "retry", json_true());
	else if (sql_accept(p, "RETRY FILE"))
		sql_parse_text(p, st->payload, "retry");
	else if (sql_at(p, "SET"))
		parse_properties(p, sql_at_all(p, "SET PROPERTY") ? "SET PROPERTY" : "SET",
		                 st->payload);
	else
		(void)sql_unexpected(p, "SUSPEND, RESUME, RETRY or SET");
}

static void parse_routine(struct sql_parser *p, struct sql_statement *st)
{
	parse_name(p, st);
	if (strcmp(st->other, "create") == 0 && sql_expect(p, "ON") == 0)
		parse_word(p, st->payload, "table");
	while (parse_row_clause(p, data_member(st->payload, "headers", JSON_OBJECT)))
		(void)sql_accept(p, ",");
	parse_properties(p, "PROPERTIES", st->payload);
	if (sql_at_all(p, "FROM PULSAR"))
		(void)sql_not_built(p, "Routine Load from Pulsar");
	if (sql_accept(p, "FROM KAFKA"))
		(void)sql_parse_properties(p, data_member(st->payload, "kafka", JSON_OBJECT));
}

static void parse_resume(struct sql_parser *p, struct sql_statement *st)
{
	parse_name(p, st);
	if (sql_accept(p, "SKIP MESSAGE"))
		json_object_set_new(st->payload, "skip", json_true());
}

bool sql_parse_load_job(struct sql_parser *p, struct sql_statement *st)
{
	static const struct {
		const char *words, *type, *verb;
		void (*parse)(struct sql_parser *p, struct sql_statement *st);
	} rules[] = {
		{ "LOAD LABEL", "load", "create", parse_load },
		{ "CANCEL LOAD", "load", "stop", parse_cancel },
		{ "EXPORT TABLE", "export", "create", parse_export },
		{ "CANCEL EXPORT", "export", "stop", parse_cancel },
		{ "CREATE PIPE", "pipe", "create", parse_pipe },
		{ "CREATE OR REPLACE PIPE", "pipe", "replace", parse_pipe },
		{ "ALTER PIPE", "pipe", "alter", parse_alter_pipe },
		{ "DROP PIPE", "pipe", "drop", parse_name },
		{ "CREATE ROUTINE LOAD", "routine load", "create", parse_routine },
		{ "ALTER ROUTINE LOAD FOR", "routine load", "alter", parse_routine },
		{ "PAUSE ROUTINE LOAD FOR", "routine load", "pause", parse_name },
		{ "RESUME ROUTINE LOAD FOR", "routine load", "resume", parse_resume },
		{ "STOP ROUTINE LOAD FOR", "routine load", "stop", parse_name },
	};
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		if (!sql_accept(p, rules[i].words))
			continue;
		st->kind = SQL_STATEMENT_LOAD_JOB;
		st->other = xstrdup(rules[i].verb);
		st->payload = json_pack("{s:s, s:{}}", "type", rules[i].type, "properties");
		rules[i].parse(p, st);
		if (sql_expect_end(p) == 0 && p->sql.len > STATEMENT_MAX)
			p->rc = err_set(p->err, SQL_ERR(1064), "%s is limited to %d bytes",
			                rules[i].words, STATEMENT_MAX);
		return true;
	}
	return false;
}
