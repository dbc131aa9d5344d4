/* Turns the text of a query into a validated tree. */
#include "engine/parser/dialect/lex.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/variables.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/infoschema.h"
#include "lib/data/json.h"

int sql_query_normalise(struct sql_query *q, struct str sql)
{
	q->source = sql;
	q->text = (struct buf)BUF_INIT(SQL_TEXT_MAX);
	return qp_canonical(sql, &q->text, q->err);
}

/* Returns whether the variable is the time zone that the key of each cache includes. */
static bool is_zone_of_key(const struct sql_query_context *cx, const struct sql_token *token)
{
	enum sql_scope scope = SQL_SCOPE_SESSION;
	autofree char *name = sql_token_value(token);
	if (token->kind == SQL_TOK_USERVAR || !cx->dependencies || cx->lookup_depth)
		return false;
	return str_caseeqs(str_of(sql_var_scoped(name, &scope)), "time_zone") &&
	       scope == SQL_SCOPE_SESSION;
}

static int variable(void *arg, const struct sql_token *name, char **ret, struct err *err)
{
	struct sql_query *q = arg;
	if (is_zone_of_key(q->cx, name)) {
		struct buf literal = BUF_INIT(SQL_TEXT_MAX);
		sql_put_text(&literal, str_of(q->cx->zone));
		*ret = buf_take(&literal);
		return 0;
	}
	sql_depend_on_unknown(q, PROFILE_MISS_SESSION);
	return sql_variable_literal(q->cx->session, name, ret, err);
}

static bool reads_metadata(const struct sql_query *q, const char *db, struct str text)
{
	return q->cx->session && sql_infoschema_reads(db, text);
}

/* Validates a parsed query and rewrites it in place. */
static int allow_tree(struct sql_query *q, const char *db, bool metadata, json_t *node)
{
	const struct sql_query_context *cx = q->cx;
	int rc = sql_query_allow(q, db, node);
	if (metadata)
		sql_depend_on_unknown(q, PROFILE_MISS_SOURCE);
	if (rc == 0 && metadata && cx->session->system_tables)
		rc = cx->session->system_tables(cx->session, db, node, q->err);
	return rc;
}

int sql_query_parse_text(struct sql_query *q, const char *db, unsigned modes, struct str text,
                         json_t **ret_ast)
{
	const struct qp_options options = {
		.modes = modes,
		.variable = q->cx->session && !q->stored ? variable : NULL,
		.arg = q,
		.stored = !q->cx->session || q->cx->session->runs_stored ||
		          (text.p != q->text.p && text.p != q->source.p),
		.metadata = reads_metadata(q, db, text)
	};
	_cleanup_json_ json_t *node = NULL;
	int rc = qp_parse(text, &options, &node, q->err);
	if (rc < 0 && text.p == q->text.p &&
	    q->source.p) /* for the position in the user's own text */
		(void)qp_parse(q->source, &options, &node, q->err);
	if (rc < 0)
		return rc;
	rc = allow_tree(q, db, options.metadata, node);
	*ret_ast = rc == 0 ? json_incref(node) : NULL;
	return rc;
}

int sql_query_take_tree(struct sql_query *q, struct str sql, const json_t *tree)
{
	const char *db = q->cx->db ? q->cx->db : "";
	q->source = sql;
	q->text = (struct buf)BUF_INIT(SQL_TEXT_MAX + 1);
	q->ast = json_deep_copy(tree);
	sql_depend_on_unknown(q, PROFILE_MISS_NONE);
	(void)buf_add(&q->text, sql.p, sql.len);
	(void)json_object_del(q->ast, BIND_TARGETS);
	const int rc = allow_tree(q, db, reads_metadata(q, db, sql), q->ast);
	(void)json_object_set(q->ast, BIND_TARGETS, json_object_get(tree, BIND_TARGETS));
	return rc;
}

int sql_query_parse(struct sql_query *q)
{
	const int rc = sql_query_parse_text(q, q->cx->db ? q->cx->db : "", q->cx->modes,
	                                    buf_str(&q->text), &q->ast);
	if (rc == 0 && q->cx->limited && q->sink)
		sql_variables_limit(q->cx->session, q->ast);
	return rc;
}
