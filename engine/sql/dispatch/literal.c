/* SELECT without FROM of variables, literals and session functions: what clients send when they connect and to see
 * whether the server lives, so it must not wait for a node. */
#include "engine/catalog/state/access/login.h"
#include "engine/scheduler/profile/profile.h"
#include "engine/sql/dispatch/literal_call.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/query/variables.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/scope_priv.h"
#include "engine/sql/show/show_profile.h"
#include "lib/data/json.h"
#include "lib/base/clock.h"

struct item {
	char *name;
	char *value; /* NULL: SQL NULL */
	struct sql_column column;
};

struct select {
	VEC(struct item) items;
	int64_t limit;
};

static void select_clear(struct select *q)
{
	for (size_t i = 0; i < q->items.n; i++) {
		free(q->items.v[i].name);
		free(q->items.v[i].value);
	}
	vec_free(&q->items);
}
#define _cleanup_select_ __attribute__((cleanup(select_clear)))

/* An integer or a decimal number as it stands; others are the engine's to print. */
static int eval_number(const char *text, struct item *it)
{
	bool minus = *text == '-';
	struct str s = str_of(text + minus);
	const char *dot = memchr(s.p, '.', s.len);
	int64_t v = 0;
	for (size_t i = 0; i < s.len; i++) {
		if ((s.p[i] < '0' || s.p[i] > '9') && s.p[i] != '.')
			return SQL_NOT_MINE;
	}
	if (dot && (s.p[0] == '.' || dot + 1 == s.p + s.len || s.len > 38))
		return SQL_NOT_MINE;
	if ((!dot && str_to_i64(s, &v) < 0) || (s.len > 1 && s.p[0] == '0' && s.p[1] != '.') ||
	    (minus && !strpbrk(text, "123456789")))
		return SQL_NOT_MINE;
	it->value = xasprintf("%s%.*s", minus ? "-" : "", STR_ARG(s));
	it->column.type = dot ? SQL_TYPE_DECIMAL : v <= INT32_MAX ? SQL_TYPE_INT : SQL_TYPE_BIGINT;
	if (dot) {
		it->column.precision = (unsigned)s.len - 1;
		it->column.scale = (unsigned)(s.p + s.len - dot - 1);
	}
	return 0;
}

static char *quoted_user(const struct sql_session *s, bool with_peer)
{
	const char *colon = strrchr(s->peer, ':');
	if (with_peer)
		return xasprintf("'%.*s'@'%.*s'", STR_ARG(meta_user_name(s->user)),
		                 (int)(colon ? (size_t)(colon - s->peer) : strlen(s->peer)),
		                 s->peer);
	return xasprintf(META_USER, META_USER_ARG(s->user));
}

enum function {
	DATABASE,
	VERSION,
	CURRENT_VERSION,
	USER,
	CURRENT_USER,
	CONNECTION,
	CATALOG,
	LAST_QUERY,
	LAST_INSERT,
	ROLE
};

static void eval_function(const struct sql_session *s, enum function f, struct item *it)
{
	it->column.type = SQL_TYPE_VARCHAR;
	switch (f) {
	case DATABASE:
		it->value = *meta_db_name(s->db) ? xstrdup(meta_db_name(s->db)) : NULL;
		break;
	case VERSION:
		it->value = xstrdup(s->server->version);
		break;
	case CURRENT_VERSION: {
		/* "8.0.33-roost-0.1.0": ours is what follows MySQL's. */
		const char *own = strstr(s->server->version, "roost-");
		it->value = xstrdup(own ? own : s->server->version);
		break;
	}
	case USER:
	case CURRENT_USER:
		it->value = quoted_user(s, f == USER);
		break;
	case CONNECTION:
	case LAST_INSERT:
		it->column.type = SQL_TYPE_BIGINT;
		it->value =
			xasprintf("%lld", (long long)(f == CONNECTION ? s->id : s->last_insert_id));
		break;
	case CATALOG:
		it->value = str_dup(meta_catalog_name(s->db));
		break;
	case LAST_QUERY:
		it->value = s->query_id[0] ? xstrdup(s->query_id) : NULL;
		break;
	case ROLE:
		it->value = sql_active_roles(s);
		break;
	}
}

static int eval_session(const struct sql_session *s, const char *name, struct item *it)
{
	static const struct {
		const char *name;
		enum function f;
	} functions[] = {
		{ "DATABASE", DATABASE },
		{ "SCHEMA", DATABASE },
		{ "VERSION", VERSION },
		{ "CURRENT_VERSION", CURRENT_VERSION },
		{ "USER", USER },
		{ "SESSION_USER", USER },
		{ "SYSTEM_USER", USER },
		{ "CURRENT_USER", CURRENT_USER },
		{ "CONNECTION_ID", CONNECTION },
		{ "CATALOG", CATALOG },
		{ "LAST_QUERY_ID", LAST_QUERY },
		{ "LAST_INSERT_ID", LAST_INSERT },
		{ "CURRENT_ROLE", ROLE },
	};
	for (size_t i = 0; i < ARRAY_LEN(functions); i++) {
		if (strcasecmp(name, functions[i].name) == 0) {
			eval_function(s, functions[i].f, it);
			return 0;
		}
	}
	return SQL_NOT_MINE;
}

static int eval(struct sql_session *s, const json_t *e, struct item *it);

static bool eval_integer(struct sql_session *s, const json_t *e, int64_t *ret)
{
	struct item it = { 0 };
	bool known = eval(s, e, &it) == 0 && it.column.type != SQL_TYPE_VARCHAR &&
	             str_to_i64(str_of(it.value), ret) == 0;
	free(it.value);
	return known;
}

/* a > b [OR …], which drivers use in IF. */
static int eval_condition(struct sql_session *s, const json_t *e, struct item *it)
{
	int64_t a = 0, b = 0;
	if (ast_is(e, "COMPARISON") && !(eval_integer(s, json_object_get(e, "left"), &a) &&
	                                 eval_integer(s, json_object_get(e, "right"), &b)))
		return SQL_NOT_MINE;
	bool holds = a > b;
	DATA_EACH(part, json_object_get(e, "children")) {
		if (!eval_integer(s, part, &a))
			return SQL_NOT_MINE;
		holds |= a != 0;
	}
	it->column.type = SQL_TYPE_BOOL;
	it->value = xstrdup(holds ? "1" : "0");
	return 0;
}

static int eval_call(struct sql_session *s, const json_t *e, struct item *it)
{
	char *args[SQL_LITERAL_ARGS] = { NULL };
	const struct str name = str_of(ast_str(e, "function_name"));
	size_t n = ast_arg_count(e), strings = 0, integers = 0;
	bool integer = false;
	if (n == 0 || n > SQL_LITERAL_ARGS || data_get_bool(e, "distinct", false))
		return n ? SQL_NOT_MINE : eval_session(s, name.p, it);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++) {
		struct item argument = { 0 };
		rc = eval(s, ast_argument(e, i), &argument);
		args[i] = argument.value;
		strings += i && argument.column.type == SQL_TYPE_VARCHAR;
		integers += i && argument.column.type == SQL_TYPE_INT;
	}
	bool choice = str_eqs(name, "if");
	if (choice && !strings && integers < 2)
		rc = SQL_NOT_MINE; /* the binder knows the result's type */
	if (rc == 0 && n == 1 && str_eqs(name, "get_query_profile"))
		it->value = args[0] ? sql_visible_profile(s, args[0]) : NULL;
	else if (rc == 0 && !sql_literal_call(name, args, n, &it->value, &integer))
		rc = SQL_NOT_MINE;
	it->column.type = integer              ? SQL_TYPE_BIGINT
	                  : choice && !strings ? SQL_TYPE_INT
	                                       : SQL_TYPE_VARCHAR;
	for (size_t i = 0; i < n; i++)
		free(args[i]);
	return rc;
}

static int eval(struct sql_session *s, const json_t *e, struct item *it)
{
	const struct str kind = str_of(data_text(e, "literal.kind"));
	const char *text = data_text(e, "literal.text");
	if (str_eqs(kind, "INTEGER") || str_eqs(kind, "NUMERIC"))
		return eval_number(text, it);
	if (ast_is(e, "FUNCTION"))
		return eval_call(s, e, it);
	if (data_is(e, "type", "COMPARE_GREATERTHAN") || data_is(e, "type", "CONJUNCTION_OR"))
		return eval_condition(s, e, it);
	if (strcasecmp(data_text(e, "column_names.0"), "current_user") == 0)
		return eval_session(s, "current_user", it);
	if (str_eqs(kind, "STRING"))
		*it = (struct item){ .value = xstrdup(text), .column.type = SQL_TYPE_VARCHAR };
	else if (str_eqs(kind, "BOOLEAN"))
		*it = (struct item){ .value = xstrdup(*text == 't' ? "1" : "0"),
			             .column.type = SQL_TYPE_BOOL };
	else if (str_eqs(kind, "NULL_LITERAL"))
		it->column.type = SQL_TYPE_NULL;
	else
		return SQL_NOT_MINE;
	return 0;
}

/* A statement of only constants, variables and calls names its columns exactly as they are written. */
static bool is_plain(struct str sql)
{
	struct sql_parser p;
	bool operand = true, name = false, minus = false; /* describe the previous token */
	for (sql_parser_init(&p, sql, NULL); p.t.kind != SQL_TOK_END; sql_advance(&p)) {
		const struct str text = p.t.text;
		bool number = p.t.kind == SQL_TOK_NUMBER,
		     condition = sql_at(&p, ">") || sql_at(&p, "OR");
		bool padded = *text.p == '.' ||
		              (*text.p == '0' && text.len > 1 && !memchr(text.p, '.', text.len));
		if ((number ? padded : minus) || (condition && !p.lx.depth) ||
		    (sql_at(&p, "(") && !name) || (p.t.kind == SQL_TOK_STRING && !operand) ||
		    sql_at(&p, "||") || sql_at(&p, "ALL") || *text.p == '$')
			return false;
		operand = condition || strchr(",(", *text.p) || sql_at(&p, "SELECT") ||
		          sql_at(&p, "AS");
		name = !operand && p.t.kind == SQL_TOK_WORD;
		minus = sql_at(&p, "-");
	}
	return true;
}

static int eval_select(struct sql_session *s, struct str sql, const json_t *node, struct select *q)
{
	bool plain = is_plain(sql);
	DATA_EACH(m, json_object_get(node, "modifiers"))
		if (!ast_int(json_object_get(m, "limit"), &q->limit) || q->limit < 0 ||
		    json_is_object(json_object_get(m, "offset")))
			return SQL_NOT_MINE;
	DATA_EACH(e, json_object_get(node, "select_list")) {
		const struct str text = ast_source(e, sql);
		struct item *it = vec_more(&q->items);
		*it = (struct item){ 0 };
		if (q->items.n > META_COLUMNS_MAX || eval(s, e, it))
			return SQL_NOT_MINE;
		it->name = plain && !*ast_str(e, "alias") ? str_dup(text) : qp_column_name(e, sql);
		if (str_starts(text, "@@") && it->column.type == SQL_TYPE_INT)
			it->column.type = SQL_TYPE_BIGINT;
	}
	return json_is_object(json_object_get(node, "where_clause")) ? SQL_NOT_MINE : 0;
}

static int literal_select(struct sql_session *s, struct str sql, const json_t *node,
                          struct sql_sink *sink, struct err *err)
{
	_cleanup_select_ struct select q = { .limit = 1 };
	int rc = eval_select(s, sql, node, &q);
	if (rc)
		return rc;
	autofree struct sql_column *columns = xcalloc(q.items.n, sizeof(*columns));
	autofree struct sql_cell *cells = xcalloc(q.items.n, sizeof(*cells));
	for (size_t i = 0; i < q.items.n; i++) {
		const struct item *it = &q.items.v[i];
		columns[i] = it->column;
		columns[i].name = it->name;
		cells[i] = (struct sql_cell){ it->value, it->value ? strlen(it->value) : 0 };
	}
	rc = sink->columns(sink, columns, q.items.n, err);
	if (rc == 0 && q.limit > 0)
		rc = sink->row(sink, cells, q.items.n, err);
	return rc < 0 ? rc : sink->done(sink, err);
}

/* Spares queries on tables a second parse. */
static bool reads_table(struct str sql)
{
	struct sql_parser p;
	for (sql_parser_init(&p, sql, NULL); p.t.kind != SQL_TOK_END; sql_advance(&p))
		if (sql_at(&p, "FROM"))
			return !sql_at_all(&p, "FROM DUAL");
	return false;
}

int sql_local_select(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	const struct qp_options options = { modes(s), sql_variable_literal, s,
		                            .metadata = sql_infoschema_reads(s->db, sql) };
	_cleanup_json_ json_t *node = NULL;
	if (!options.metadata && reads_table(sql))
		return SQL_NOT_MINE;
	int rc = qp_parse(sql, &options, &node, err);
	if (rc < 0)
		return rc;
	sql_variables_limit(s, node);
	bool literal = data_is(node, "from_table.type", "EMPTY") &&
	               json_is_null(json_object_get(node, "having")) &&
	               json_is_null(json_object_get(node, "qualify")) &&
	               !data_get(node, "group_sets.0") && !data_get(node, "cte_map.map.0");
	rc = literal ? literal_select(s, sql, node, sink, err) : SQL_NOT_MINE;
	return rc == SQL_NOT_MINE && options.metadata
	               ? sql_infoschema_select(s, sql, node, sink, err)
	               : rc;
}
