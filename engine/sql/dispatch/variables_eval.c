/* Evaluates the expression that a variable is set to. */
#include "engine/parser/dialect/lex.h"
#include "engine/sql/session/run.h"
#include "engine/sql/query/variables.h"

/* The one cell of a query. */
struct taken {
	struct sql_sink sink;
	enum sql_type type;
	bool nested;
	size_t rows, len;
	char *text;
};

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	if (n != 1)
		return err_set(err, SQL_ERR(1241), "Operand should contain 1 column(s)");
	((struct taken *)sink)->type = columns[0].type;
	((struct taken *)sink)->nested = columns[0].nested;
	return 0;
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct taken *t = (struct taken *)sink;
	(void)n;
	if (t->rows++)
		return err_set(err, SQL_ERR(1242), "Subquery returns more than 1 row");
	t->len = cells[0].len;
	t->text = cells[0].p ? memcpy(xcalloc(t->len + 1, 1), cells[0].p, t->len) : NULL;
	return 0;
}

static int on_done(struct sql_sink *sink, struct err *err)
{
	(void)sink;
	(void)err;
	return 0;
}

/* One that the text of a statement may hold (expr_children_limit). */
static bool is_short_array(const struct taken *t)
{
	size_t commas = 0;
	bool array = t->nested && t->text && *t->text == '[';
	for (const char *c = array ? t->text : ""; *c; c++)
		commas += *c == ',';
	return array && commas < SQL_ITEMS_MAX;
}

static char *literal_of(enum sql_type type, const char *text, size_t len)
{
	if (!text)
		return xstrdup("NULL");
	bool real = type == SQL_TYPE_FLOAT || type == SQL_TYPE_DOUBLE;
	if (real && strpbrk(text, "iIaA")) /* inf and nan have no literal */
		return xstrdup("NULL");
	if (real) /* with fewer digits it would be a DECIMAL */
		return xasprintf("%.16e", strtod(text, NULL));
	if (type >= SQL_TYPE_BOOL && type <= SQL_TYPE_DECIMAL)
		return xstrdup(text);
	struct buf out = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_adds(&out, type == SQL_TYPE_VARBINARY ? "_binary" : "");
	sql_put_text(&out, (struct str){ text, len });
	return buf_take(&out);
}

int sql_variables_eval(struct sql_session *s, const char *expression, char **ret_text,
                       char **ret_literal, struct err *err)
{
	autofree char *sql =
		xasprintf("SELECT %s%s", expression,
	                  sql_session_int(s, "sql_select_limit", 1) ? "" : "\nLIMIT 1");
	struct taken t = { .sink = { .columns = on_columns, .row = on_row, .done = on_done } };
	const struct sql_statement st = { .kind = SQL_STATEMENT_QUERY, .query = str_of(sql) };
	int rc = sql_run_query(s, &st, &t.sink, err);
	if (rc == 0)
		*ret_literal =
			is_short_array(&t) ? xstrdup(t.text) : literal_of(t.type, t.text, t.len);
	if (rc == 0)
		*ret_text = t.text;
	else
		free(t.text);
	return rc;
}
