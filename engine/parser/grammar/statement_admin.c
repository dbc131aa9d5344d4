#include "engine/parser/grammar/statement.h"

#include "lib/base/mem.h"

/* A name or an address that a resolver could take: not "user@host", not a path. */
static bool is_host(struct str host, bool bracketed)
{
	for (size_t i = 0; i < host.len; i++) {
		char c = host.p[i];
		bool alnum =
			(c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
		if (!alnum && !strchr(bracketed ? ":.%-_" : ".-_", c))
			return false;
		if (!c)
			return false;
	}
	return host.len > 0 && host.p[0] != '-';
}

int sql_parse_address(struct str text, struct sql_address *ret, struct err *err)
{
	const char *colon = text.len ? memrchr(text.p, ':', text.len) : NULL;
	struct str host = { text.p, colon ? (size_t)(colon - text.p) : 0 };
	struct str port = { colon ? colon + 1 : "", colon ? text.len - host.len - 1 : 0 };
	int64_t n = 0;
	bool bracketed = host.len > 2 && host.p[0] == '[' && host.p[host.len - 1] == ']';
	if (bracketed)
		host = (struct str){ host.p + 1, host.len - 2 };
	bool bare_v6 = !bracketed && host.len && memchr(host.p, ':', host.len);
	if (!is_host(host, bracketed) || bare_v6 || str_to_i64(port, &n) < 0 || n < 1 || n > 65535)
		return err_set(
			err, SQL_ERR(1064),
			"Invalid host port: '%.*s' (wanted: \"host:port\" or \"[IPv6]:port\")",
			text.len > 200 ? 200 : (int)text.len, text.p);
	*ret = (struct sql_address){ .host = str_dup(host), .port = (int)n };
	return 0;
}

static int parse_addresses(struct sql_parser *p, struct sql_statement *st)
{
	do {
		autofree char *text = NULL;
		struct sql_address a;
		if (sql_expect_string(p, "\"host:port\"", &text) < 0)
			return p->rc;
		p->rc = sql_parse_address(str_of(text), &a, p->err);
		if (p->rc < 0)
			return p->rc;
		vec_push(&st->nodes, a);
	} while (sql_accept(p, ","));
	return 0;
}

static void parse_warehouse(struct sql_parser *p, struct sql_statement *st)
{
	if (!st->warehouse && (sql_accept(p, "FROM WAREHOUSE") || sql_accept(p, "INTO WAREHOUSE") ||
	                       sql_accept(p, "TO WAREHOUSE")))
		(void)sql_expect_name(p, "a warehouse", &st->warehouse);
}

static int parse_transfer(struct sql_parser *p, struct sql_statement *st)
{
	st->alter = SQL_ALTER_TRANSFER;
	st->member = SQL_MEMBER_FOLLOWER;
	if (parse_addresses(p, st) == 0 && st->nodes.n > 1)
		return sql_unexpected(p, "one address");
	return sql_expect_end(p);
}

int sql_parse_alter(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_ALTER_SYSTEM;
	sql_advance(p);
	if (sql_at(p, "TABLE"))
		return sql_parse_alter_table(p, st);
	if (sql_at(p, "MATERIALIZED"))
		return sql_parse_alter_materialized(p, st);
	if (sql_at(p, "VIEW"))
		return sql_parse_alter_view(p, st);
	if (!sql_accept(p, "SYSTEM")) {
		static const char *const words[] = { "DATABASE", "WAREHOUSE", "RESOURCE",
			                             "CATALOG",  "ROLE",      "STORAGE" };
		for (size_t i = 0; i < ARRAY_LEN(words); i++) {
			if (sql_at(p, words[i])) {
				autofree char *what = xasprintf("ALTER %s", words[i]);
				return sql_not_built(p, what);
			}
		}
		return sql_unexpected(p, "SYSTEM, TABLE or VIEW");
	}
	if (sql_accept(p, "TRANSFER LEADER TO"))
		return parse_transfer(p, st);
	if (sql_accept(p, "MODIFY BACKEND")) {
		st->alter = SQL_ALTER_MODIFY;
		if (sql_at(p, "HOST"))
			return sql_not_built(p, "MODIFY BACKEND HOST");
		(void)parse_addresses(p, st);
		(void)sql_expect(p, "SET");
		(void)sql_parse_properties(p, st->payload = json_object());
		return sql_expect_end(p);
	}
	bool decommission = sql_accept(p, "DECOMMISSION");
	bool drop = !decommission && sql_accept(p, "DROP");
	if (!decommission && !drop && !sql_at(p, "ADD"))
		return sql_unexpected(
			p, "ADD, DROP, DECOMMISSION, MODIFY BACKEND or TRANSFER LEADER TO");
	if (!decommission && !drop)
		sql_advance(p);
	st->alter = decommission ? SQL_ALTER_DECOMMISSION : drop ? SQL_ALTER_DROP : SQL_ALTER_ADD;
	if (!decommission && (sql_at(p, "FOLLOWER") || sql_at(p, "OBSERVER"))) {
		st->member = sql_at(p, "FOLLOWER") ? SQL_MEMBER_FOLLOWER : SQL_MEMBER_OBSERVER;
		sql_advance(p);
		(void)parse_addresses(p, st);
		return sql_expect_end(p);
	}
	if (sql_at(p, "BROKER"))
		return sql_not_built(p, "BROKER");
	if (sql_accept(p, "COMPUTE NODE"))
		st->role = META_CN;
	else if (sql_expect(p, "BACKEND") < 0)
		return p->rc;
	if (decommission && st->role == META_CN)
		return sql_not_built(
			p, "DECOMMISSION of a compute node (it holds no tablets: DROP it)");
	(void)parse_addresses(p, st);
	parse_warehouse(p, st);
	if (drop)
		st->force = sql_accept(p, "FORCE");
	parse_warehouse(p, st);
	return sql_expect_end(p);
}

int sql_parse_cancel(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_ALTER_SYSTEM;
	st->alter = SQL_ALTER_CANCEL;
	sql_advance(p);
	if (!sql_accept(p, "DECOMMISSION BACKEND"))
		return sql_not_built(p, "CANCEL of anything but DECOMMISSION BACKEND");
	(void)parse_addresses(p, st);
	return sql_expect_end(p);
}

bool sql_parse_blacklist(struct sql_parser *p, struct sql_statement *st)
{
	enum { IDS_MAX = 10000 };
	bool adds = sql_at(p, "ADD");
	if (sql_accept(p, adds ? "ADD BACKEND BLACKLIST" : "DELETE BACKEND BLACKLIST"))
		st->role = META_BE;
	else if (sql_accept(p,
	                    adds ? "ADD COMPUTE NODE BLACKLIST" : "DELETE COMPUTE NODE BLACKLIST"))
		st->role = META_CN;
	else
		return false;
	st->kind = SQL_STATEMENT_BLACKLIST;
	st->alter = adds ? SQL_ALTER_ADD : SQL_ALTER_DROP;
	st->payload = json_array();
	do {
		int64_t id = 0;
		(void)sql_expect_integer(p, "a node's id", 1, INT64_MAX, &id);
		json_array_append_new(st->payload, json_integer(id));
	} while (p->rc == 0 && json_array_size(st->payload) < IDS_MAX && sql_accept(p, ","));
	(void)sql_expect_end(p);
	return true;
}

int sql_parse_kill(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_KILL;
	sql_advance(p);
	if (sql_accept(p, "TRANSACTION")) {
		st->kind = SQL_STATEMENT_KILL_TRANSACTION;
		(void)sql_expect_integer(p, "a transaction id", 1, INT64_MAX, &st->number);
		return sql_expect_end(p);
	}
	st->kill_query = sql_accept(p, "QUERY");
	if (!st->kill_query)
		(void)sql_accept(p, "CONNECTION");
	if (st->kill_query && p->t.kind == SQL_TOK_STRING)
		(void)sql_expect_string(p, "a query id", &st->name);
	else
		(void)sql_expect_integer(p, "a connection id", 0, UINT32_MAX, &st->number);
	return sql_expect_end(p);
}

/* PROPERTIES ("name" = "value", …): how much StarRocks samples, and the like; here workers decide. */
static int skip_properties(struct sql_parser *p)
{
	if (!sql_accept(p, "PROPERTIES"))
		return 0;
	p->ignored = "A property of ANALYZE";
	(void)sql_expect(p, "(");
	do {
		autofree char *name = NULL, *value = NULL;
		(void)sql_expect_string(p, "a property in quotes", &name);
		(void)sql_expect(p, "=");
		(void)sql_expect_string(p, "a value in quotes", &value);
	} while (p->rc == 0 && sql_accept(p, ","));
	return sql_expect(p, ")");
}

/* ANALYZE [FULL|SAMPLE] TABLE t [(column, …)] [WITH SYNC|ASYNC MODE] [PROPERTIES (…)] */
int sql_parse_analyze(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_ANALYZE;
	sql_advance(p);
	if (sql_accept(p, "PROFILE")) {
		st->kind = SQL_STATEMENT_PROFILE;
		(void)sql_expect(p, "FROM");
		(void)sql_expect_string(p, "a query's id in quotes", &st->name);
		if (sql_at(p, ","))
			return sql_not_built(p, "ANALYZE PROFILE of single nodes of the plan");
		return sql_expect_end(p);
	}
	if (!sql_accept(p, "FULL"))
		(void)sql_accept(p, "SAMPLE");
	(void)sql_expect(p, "TABLE");
	(void)sql_expect_qualified(p, "a table", &st->db, &st->name);
	if (sql_at(p, "UPDATE") || sql_at(p, "DROP"))
		return sql_not_built(p, "a histogram");
	if (sql_at(p, "PARTITION") || sql_at(p, "PARTITIONS"))
		return sql_not_built(p, "ANALYZE of a partition");
	if (!sql_accept(p, "ALL COLUMNS") && !sql_accept(p, "PREDICATE COLUMNS") &&
	    sql_accept(p, "(")) {
		do {
			char *name = NULL;
			(void)sql_expect_name(p, "a column", &name);
			if (name)
				vec_push(&st->names, name);
		} while (p->rc == 0 && sql_accept(p, ","));
		(void)sql_expect(p, ")");
	}
	st->async = sql_accept(p, "WITH ASYNC MODE");
	if (!st->async)
		(void)sql_accept(p, "WITH SYNC MODE");
	(void)skip_properties(p);
	return sql_expect_end(p);
}

/* The right side of an assignment. */
static int parse_value(struct sql_parser *p, struct sql_value *ret)
{
	ret->kind = SQL_VALUE_TEXT;
	bool minus = sql_accept(p, "-");
	if (minus && p->t.kind != SQL_TOK_NUMBER)
		return sql_unexpected(p, "a number");
	autofree char *text = sql_token_value(&p->t);
	switch (p->t.kind) {
	case SQL_TOK_WORD:
		if (sql_at(p, "NULL"))
			ret->kind = SQL_VALUE_NULL;
		if (sql_at(p, "DEFAULT"))
			ret->kind = SQL_VALUE_DEFAULT;
		break;
	case SQL_TOK_SYSVAR:
		ret->kind = SQL_VALUE_SYSVAR;
		break;
	case SQL_TOK_USERVAR:
		ret->kind = SQL_VALUE_USERVAR;
		break;
	case SQL_TOK_STRING:
	case SQL_TOK_QUOTED:
	case SQL_TOK_NUMBER:
		break;
	default:
		return sql_unexpected(p, "a value");
	}
	sql_advance(p);
	ret->text = minus ? xasprintf("-%s", text) : TAKE_PTR(text);
	return p->rc;
}

/* A value alone is taken as it is written (ON, utf8mb4); anything longer, and what a user's variable gets, is an expression. */
static int parse_right_side(struct sql_parser *p, bool user_variable, struct sql_value *ret)
{
	struct sql_parser ahead = *p;
	size_t from = p->t.at;
	ahead.err = NULL;
	bool word = p->t.kind == SQL_TOK_WORD && !sql_at(p, "TRUE") && !sql_at(p, "FALSE");
	if (parse_value(&ahead, ret) == 0 && (word || !user_variable) &&
	    (ahead.t.kind == SQL_TOK_END || sql_at(&ahead, ","))) {
		sql_note_role(p, SQL_ROLE_STRING);
		ahead.err = p->err;
		*p = ahead;
		return 0;
	}
	free(ret->text);
	*ret = (struct sql_value){ .kind = SQL_VALUE_EXPRESSION };
	while (p->t.kind != SQL_TOK_END && (p->lx.depth || !sql_at(p, ",")))
		sql_advance(p);
	if (p->rc == 0 && p->last_end <= from)
		return sql_unexpected(p, "a value");
	ret->text = xstrndup(p->sql.p + from, p->last_end > from ? p->last_end - from : 0);
	return p->rc;
}

/* Takes "global." and the like off a variable's name. */
static void take_scope(char *name, enum sql_scope *scope)
{
	static const struct {
		const char *word;
		enum sql_scope scope;
	} scopes[] = { { "global.", SQL_SCOPE_GLOBAL },
		       { "persist.", SQL_SCOPE_GLOBAL },
		       { "session.", SQL_SCOPE_SESSION },
		       { "local.", SQL_SCOPE_SESSION } };
	for (size_t i = 0; i < ARRAY_LEN(scopes); i++) {
		size_t n = strlen(scopes[i].word);
		if (strncasecmp(name, scopes[i].word, n) == 0) {
			*scope = scopes[i].scope;
			memmove(name, name + n, strlen(name + n) + 1);
			return;
		}
	}
}

/* PASSWORD [FOR user[@host]] = PASSWORD('x') | 'hash' */
static int parse_password(struct sql_parser *p, struct sql_assignment *a)
{
	a->kind = SQL_SET_PASSWORD;
	if (sql_accept(p, "FOR")) {
		(void)sql_parse_user(p, &a->name);
	}
	(void)sql_expect(p, "=");
	a->hashed = !sql_accept(p, "PASSWORD (");
	(void)sql_expect_string(p, "PASSWORD('text') or a hash in quotes", &a->value.text);
	return a->hashed ? p->rc : sql_expect(p, ")");
}

static int parse_names(struct sql_parser *p, struct sql_assignment *a)
{
	a->kind = SQL_SET_NAMES;
	int rc = parse_value(p, &a->value);
	if (rc == 0 && sql_accept(p, "COLLATE")) {
		struct sql_value collation = { 0 };
		rc = parse_value(p, &collation);
		free(collation.text);
	}
	return rc;
}

static int parse_assignment(struct sql_parser *p, struct sql_assignment *a)
{
	if (sql_accept(p, "GLOBAL") || sql_accept(p, "PERSIST"))
		a->scope = SQL_SCOPE_GLOBAL;
	else if (sql_accept(p, "SESSION") || sql_accept(p, "LOCAL"))
		a->scope = SQL_SCOPE_SESSION;
	if (p->t.kind == SQL_TOK_USERVAR || p->t.kind == SQL_TOK_SYSVAR) {
		a->kind = p->t.kind == SQL_TOK_USERVAR ? SQL_SET_USER_VARIABLE : SQL_SET_VARIABLE;
		a->name = sql_token_value(&p->t);
		sql_advance(p);
	} else {
		(void)sql_expect_name(p, "a variable", &a->name);
	}
	if (p->rc < 0)
		return p->rc;
	if (a->kind == SQL_SET_VARIABLE)
		take_scope(a->name, &a->scope);
	if (!sql_accept(p, "=") && !sql_accept(p, ":="))
		return sql_unexpected(p, "=");
	return parse_right_side(p, a->kind == SQL_SET_USER_VARIABLE, &a->value);
}

static int parse_set_item(struct sql_parser *p, struct sql_statement *st)
{
	struct sql_assignment *a = vec_more(&st->sets);
	*a = (struct sql_assignment){ .scope = SQL_SCOPE_SESSION };
	if (sql_accept(p, "NAMES") || sql_accept(p, "CHARACTER SET") || sql_accept(p, "CHARSET"))
		return parse_names(p, a);
	if (sql_at_all(p, "PASSWORD =") || sql_at_all(p, "PASSWORD FOR")) {
		sql_advance(p);
		return parse_password(p, a);
	}
	return parse_assignment(p, a);
}

/* Without a scope it holds for the next transaction; with one it sets the variable. */
static int parse_set_transaction(struct sql_parser *p, struct sql_statement *st)
{
	bool global = sql_accept(p, "GLOBAL"), scoped = global || sql_accept(p, "SESSION");
	sql_advance(p);
	while (p->t.kind == SQL_TOK_WORD || sql_at(p, ",")) {
		if (sql_accept(p, "READ ONLY")) {
			st->access = SQL_READ_ONLY;
		} else if (sql_accept(p, "READ WRITE")) {
			st->access = SQL_READ_WRITE;
		} else if (sql_at(p, "SERIALIZABLE")) {
			return sql_not_built(p,
			                     "SERIALIZABLE; transactions have snapshot isolation "
			                     "(REPEATABLE READ)");
		} else if (!sql_accept(p, ",") &&
		           !sql_accept(p, "ISOLATION LEVEL REPEATABLE READ")) {
			p->ignored = "An isolation level other than REPEATABLE READ";
			sql_advance(p);
		}
	}
	if (scoped && st->access) {
		vec_push(&st->sets,
		         (struct sql_assignment){
				 .scope = global ? SQL_SCOPE_GLOBAL : SQL_SCOPE_SESSION,
				 .name = xstrdup("transaction_read_only"),
				 .value.text =
					 xstrdup(st->access == SQL_READ_ONLY ? "true" : "false") });
		st->access = SQL_ACCESS_DEFAULT;
	}
	return sql_expect_end(p);
}

int sql_parse_set(struct sql_parser *p, struct sql_statement *st)
{
	st->kind = SQL_STATEMENT_SET;
	sql_advance(p);
	if (sql_at(p, "PROPERTY"))
		return sql_not_built(p, "SET PROPERTY");
	if (sql_at(p, "TRANSACTION") || sql_at_all(p, "SESSION TRANSACTION") ||
	    sql_at_all(p, "GLOBAL TRANSACTION"))
		return parse_set_transaction(p, st);
	if (!sql_at_all(p, "WAREHOUSE =") && sql_accept(p, "WAREHOUSE")) {
		struct sql_assignment a = { .name = xstrdup("warehouse") };
		(void)(p->t.kind == SQL_TOK_STRING ? sql_expect_string : sql_expect_name)(
			p, "a warehouse", &a.value.text);
		vec_push(&st->sets, a);
		return sql_expect_end(p);
	}
	if (sql_accept(p, "CATALOG")) {
		st->kind = SQL_STATEMENT_USE;
		(void)sql_accept(p, "=");
		(void)sql_expect_catalog(p, &st->db);
		return sql_expect_end(p);
	}
	do {
		if (parse_set_item(p, st) < 0)
			return p->rc;
	} while (sql_accept(p, ","));
	return sql_expect_end(p);
}
