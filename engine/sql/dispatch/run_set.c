#include "engine/parser/dialect/syntax.h"
#include "engine/sql/dml/transactions.h"
#include "engine/sql/session/driver.h"
#include "engine/sql/session/run.h"
#include "engine/sql/query/variables.h"

/* The value of the right side: malloc'd; NULL for DEFAULT. */
static int value_of(struct sql_session *s, const struct sql_assignment *a, char **ret,
                    struct err *err)
{
	const struct sql_value *v = &a->value;
	*ret = NULL;
	if (v->kind == SQL_VALUE_DEFAULT)
		return 0;
	if (v->kind == SQL_VALUE_SYSVAR) {
		enum sql_scope scope = a->scope;
		const char *name = sql_var_scoped(v->text, &scope);
		return sql_var_get(s, name, scope, ret, NULL, err);
	}
	autofree char *text = NULL, *literal = NULL, *variable = NULL;
	int rc = 0;
	if (v->kind == SQL_VALUE_USERVAR) {
		struct buf quoted = BUF_INIT((size_t)2 * SQL_TEXT_MAX);
		sql_add_name(&quoted, "@", v->text);
		variable = buf_take(&quoted);
	}
	if (variable || v->kind == SQL_VALUE_EXPRESSION)
		rc = sql_variables_eval(s, variable ? variable : v->text, &text, &literal, err);
	else if (v->kind == SQL_VALUE_TEXT)
		text = xstrdup(v->text);
	if (rc == 0)
		*ret = text ? TAKE_PTR(text) : xstrdup("");
	return rc;
}

static int set_password(struct sql_session *s, const struct sql_assignment *a, struct err *err)
{
	char hash[SQL_PASSWORD_HASH_MAX];
	const char *user = a->name ? a->name : s->user;
	if (a->hashed) {
		if (strlen(a->value.text) >= sizeof(hash) ||
		    (*a->value.text && *a->value.text != '*'))
			return err_set(err, SQL_ERR(1372),
			               "Password hash should be a 41-digit hexadecimal number");
		(void)snprintf(hash, sizeof(hash), "%s", a->value.text);
	} else {
		if (sql_password_check(s->server, user, a->value.text, err) < 0)
			return err->code;
		sql_password_hash(a->value.text, hash);
	}
	return sql_session_submit(s, META_SET_PASSWORD,
	                          json_pack("{s:s, s:s}", "user", user, "hash", hash), err);
}

static int set_names(struct sql_session *s, const struct sql_assignment *a, struct err *err)
{
	static const char *const names[] = { "character_set_client", "character_set_connection",
		                             "character_set_results" };
	const char *value = a->value.kind == SQL_VALUE_DEFAULT ? "utf8mb4" : a->value.text;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(names); i++)
		rc = sql_var_set(s, names[i], SQL_SCOPE_SESSION, value, err);
	return rc;
}

static int set_user_variable(struct sql_session *s, const struct sql_assignment *a, struct err *err)
{
	enum { USER_VARIABLES_MAX = 1000, BYTES_MAX = 64 * 1024 * 1024 };
	autofree char *text = NULL, *literal = NULL;
	int rc = 0;
	if (a->value.kind == SQL_VALUE_EXPRESSION) {
		rc = sql_variables_eval(s, a->value.text, &text, &literal, err);
	} else if (a->value.kind == SQL_VALUE_TEXT) { /* a bare word */
		struct buf quoted = BUF_INIT(SQL_TEXT_MAX);
		sql_put_text(&quoted, str_of(a->value.text));
		literal = buf_take(&quoted);
	}
	if (rc < 0)
		return rc;
	size_t bytes = str_of(literal).len, at = 0;
	const char *name;
	for (void *value; map_next(s->user_variables, &at, &name, &value);)
		bytes += strcmp(name, a->name) != 0 ? str_of(value).len : 0;
	if (bytes > BYTES_MAX || str_of(literal).len > SQL_TEXT_MAX / 4)
		return err_set(err, SQL_ERR(1231), "@%s: at most %d bytes, and %d in all variables",
		               a->name, SQL_TEXT_MAX / 4, BYTES_MAX);
	if (!map_get(s->user_variables, a->name) &&
	    map_count(s->user_variables) >= USER_VARIABLES_MAX)
		return err_set(err, SQL_ERR(1231),
		               "Cannot set the variable: a session has at most %d user variables",
		               USER_VARIABLES_MAX);
	map_put(s->user_variables, a->name, literal ? TAKE_PTR(literal) : xstrdup("NULL"));
	return 0;
}

static int set_one(struct sql_session *s, const struct sql_assignment *a, struct err *err)
{
	if (a->kind == SQL_SET_PASSWORD)
		return set_password(s, a, err);
	if (a->kind == SQL_SET_NAMES)
		return set_names(s, a, err);
	if (a->kind == SQL_SET_USER_VARIABLE)
		return set_user_variable(s, a, err);
	autofree char *value = NULL;
	int rc = value_of(s, a, &value, err);
	if (rc < 0)
		return rc;
	/* One setting under two names. */
	static const char *const names[] = { "transaction_read_only", "tx_read_only" };
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(names); i++)
		if (strcasecmp(a->name, names[i]) == 0)
			rc = sql_var_set(s, names[1 - i], a->scope, value, err);
	return rc < 0 ? rc : sql_var_set(s, a->name, a->scope, value, err);
}

/* The client will send no COMMIT after such a change. */
static bool ends_transaction(enum sql_driver_mode before, enum sql_driver_mode after)
{
	return before != after &&
	       (before == SQL_DRIVER_TRANSACTIONS || after == SQL_DRIVER_AUTOCOMMIT);
}

int sql_run_set(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                struct err *err)
{
	if (st->access && s->txn.open && (s->txn.view || s->txn.parts.n))
		return err_set(
			err, SQL_ERR(1568),
			"Transaction characteristics can't be changed while a transaction is "
			"in progress");
	if (st->access && s->txn.open)
		s->txn.read_only = st->access == SQL_READ_ONLY;
	else if (st->access)
		s->next_access = (int)st->access;
	for (size_t i = 0; i < st->sets.n; i++) {
		const enum sql_driver_mode before = sql_driver_mode(s);
		int rc = set_one(s, &st->sets.v[i], err);
		if (rc == 0 && ends_transaction(before, sql_driver_mode(s)))
			rc = sql_transaction_commit(s, err);
		if (rc < 0)
			return rc;
	}
	return sink->ok(sink, 0, NULL, err);
}
