#include "engine/parser/grammar/procedure.h"

#include "engine/parser/grammar/statement.h"
#include "lib/data/json.h"

static const struct sql_procedure procedures[] = {
#define X(name, ...) { SQL_PROCEDURE_##name, #name, __VA_ARGS__ },
	SQL_PROCEDURES(X)
#undef X
};

void sql_procedure_init(struct sql_statement *st, enum sql_procedure_id id)
{
	st->kind = SQL_STATEMENT_PROCEDURE;
	st->procedure = &procedures[id];
	st->payload = json_object();
}

static int parse_name(struct sql_parser *p, struct sql_statement *st)
{
	_cleanup_buf_ struct buf known = BUF_INIT(ERR_MSG_MAX);
	for (size_t i = 0; i < ARRAY_LEN(procedures); i++) {
		if (procedures[i].syntax)
			continue;
		if (str_caseeqs(p->t.text, procedures[i].name)) {
			sql_procedure_init(st, procedures[i].id);
			sql_advance(p);
			return p->rc;
		}
		(void)buf_addf(&known, "%s%s", known.len ? ", " : "", procedures[i].name);
	}
	return sql_unexpected(p, buf_cstr(&known));
}

/* Parses `name =` or `name =>`; the name may be quoted. *ret stays NULL before a positional argument. */
static void parse_argument_name(struct sql_parser *p, char **ret)
{
	const struct sql_parser next = sql_ahead(p);
	if (!sql_at(&next, "=") && !sql_at(&next, "=>"))
		return;
	(void)(p->t.kind == SQL_TOK_STRING ? sql_expect_string : sql_expect_name)(p, "an argument",
	                                                                          ret);
	sql_advance(p);
	(void)sql_accept(p, ">");
}

static int parse_expression(struct sql_parser *p, const char *ends, json_t *payload,
                            const char *key)
{
	struct str text;
	if (sql_expect_expression(p, ends, &text) == 0)
		json_object_set_new(payload, key, json_stringn_nocheck(text.p, text.len));
	return p->rc;
}

static int parse_argument(struct sql_parser *p, struct sql_statement *st)
{
	const char *const *names = st->procedure->arguments;
	_cleanup_buf_ struct buf known = BUF_INIT(ERR_MSG_MAX);
	autofree char *name = NULL;
	parse_argument_name(p, &name);
	for (size_t i = 0; i < SQL_PROCEDURE_ARGUMENTS_MAX && names[i]; i++) {
		const bool meant =
			name ? strcasecmp(name, names[i]) == 0 : i == json_object_size(st->payload);
		if (meant && !json_object_get(st->payload, names[i]))
			return parse_expression(p, ",", st->payload, names[i]);
		(void)buf_addf(&known, "%s%s", i ? ", " : "only ", names[i]);
	}
	(void)buf_adds(&known, known.len ? ", each at most once" : "no argument");
	return sql_unexpected(p, buf_cstr(&known));
}

static int parse_condition(struct sql_parser *p, struct sql_statement *st)
{
	if (p->rc == 0 && st->procedure->takes_where && sql_accept(p, "WHERE"))
		(void)parse_expression(p, NULL, st->payload, "where");
	return sql_expect_end(p);
}

int sql_parse_optimize(struct sql_parser *p, struct sql_statement *st)
{
	sql_procedure_init(st, SQL_PROCEDURE_rewrite_data_files);
	sql_advance(p);
	(void)sql_expect_qualified(p, "a table", &st->db, &st->name);
	(void)sql_expect(p, "REWRITE DATA USING BIN_PACK");
	return parse_condition(p, st);
}

int sql_parse_procedure(struct sql_parser *p, struct sql_statement *st)
{
	if (parse_name(p, st) < 0 || sql_expect(p, "(") < 0)
		return p->rc;
	for (bool more = !sql_at(p, ")"); more; more = sql_accept(p, ","))
		if (parse_argument(p, st) < 0)
			return p->rc;
	(void)sql_expect(p, ")");
	return parse_condition(p, st);
}
