#include "engine/parser/dialect/seal.h"

#include "engine/catalog/state/access/secret.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/redact.h"
#include "engine/parser/dialect/syntax.h"
#include "lib/data/json.h"

bool sql_mentions_files(struct str sql)
{
	for (size_t i = 0; i + strlen("files") < sql.len; i++)
		if ((sql.p[i] | ' ') == 'f' &&
		    strncasecmp(sql.p + i, "files", strlen("files")) == 0)
			return true;
	return false;
}

/* NULL if the value stays. A path is never a credential, whatever its directories are called. */
static char *sealed_value(const char *name, const char *value)
{
	if (strcmp(name, "path") == 0 || !sql_is_secret_property(str_of(name), str_of(value)))
		return NULL;
	autofree char *sealed = meta_secret_seal(value);
	return strcmp(sealed, value) != 0 ? TAKE_PTR(sealed) : NULL;
}

static struct str gap_between(struct str sql, const struct sql_token *last,
                              const struct sql_token *t)
{
	size_t from = last->at + last->text.len;
	return (struct str){ sql.p + from, t->at - from };
}

static const char *find_hint(struct str gap)
{
	return memmem(gap.p, gap.len, "/*+", strlen("/*+"));
}

bool sql_seal_files(struct str sql, struct buf *out)
{
	struct sql_lexer lx;
	struct sql_token t, last = { 0 }, before = { 0 };
	size_t copied = 0;
	bool inside = false;
	if (!sql_mentions_files(sql))
		return false;
	sql_lex_init(&lx, sql);
	for (bool more = true; more && sql_lex_next(&lx, &t, NULL) == 0; before = last, last = t) {
		const struct str gap = gap_between(sql, &last, &t);
		more = t.kind != SQL_TOK_END;
		if (!find_hint(gap) && sql_comment_has_secret(gap)) {
			(void)buf_add(out, sql.p + copied, t.at - gap.len - copied);
			(void)buf_adds(out, " /* " SQL_REDACTED " */ ");
			copied = t.at;
		}
		if (str_eqs(t.text, "(") || str_eqs(t.text, ")"))
			inside = *t.text.p == '(' && str_caseeqs(last.text, "files");
		if (!inside || t.kind != SQL_TOK_STRING || before.kind != SQL_TOK_STRING ||
		    !str_eqs(last.text, "="))
			continue;
		autofree char *name = sql_token_value(&before), *value = sql_token_value(&t),
			      *sealed = sealed_value(name, value);
		if (!sealed)
			continue;
		(void)buf_add(out, sql.p + copied, t.at - copied);
		(void)buf_addf(out, "'%s'", sealed);
		copied = t.at + t.text.len;
	}
	if (copied)
		(void)buf_add(out, sql.p + copied, sql.len - copied);
	return copied != 0;
}

static void seal_properties(json_t *all)
{
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		autofree char *sealed = sealed_value(json_object_iter_key(at),
		                                     data_str(json_object_iter_value(at)).p);
		if (sealed)
			json_object_iter_set_new(all, at, json_string(sealed));
	}
}

static json_t *sealed_statement(json_t *text)
{
	_cleanup_buf_ struct buf out = BUF_INIT((size_t)2 * SQL_TEXT_MAX);
	return sql_seal_files(data_str(text), &out) && !out.overflow ? json_stringn(out.p, out.len)
	                                                             : json_incref(text);
}

void sql_seal_definition(json_t *is)
{
	static const char *const lists[] = { "properties", "files", "kafka" };
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		seal_properties(json_object_get(is, lists[i]));
	if (json_object_get(is, "insert"))
		json_object_set_new(is, "insert", sealed_statement(json_object_get(is, "insert")));
	json_t *steps = json_object_get(is, "steps");
	for (size_t i = 0; i < json_array_size(steps); i++)
		json_array_set_new(steps, i, sealed_statement(json_array_get(steps, i)));
	_cleanup_json_ json_t *s3 = json_loads(data_text(is, "s3"), 0, NULL);
	if (!s3)
		return;
	seal_properties(s3);
	seal_properties(json_object_get(s3, "identity"));
	autofree char *text = data_json_text(s3);
	json_object_set_new(is, "s3", json_string(text));
}

int sql_reject_sealed(struct str sql, struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t;
	sql_lex_init(&lx, sql);
	for (bool assigned = false; sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END;
	     assigned = str_eqs(t.text, "=")) {
		autofree char *value = assigned ? sql_token_value(&t) : NULL;
		if (meta_secret_is_sealed(str_of(value)))
			return err_set(err, SQL_ERR(1064),
			               "An encrypted secret is not allowed in a statement; specify "
			               "the secret itself");
	}
	return 0;
}

int sql_check_hints(struct str sql, struct err *err)
{
	struct sql_lexer lx;
	struct sql_token t, last = { .kind = SQL_TOK_OP };
	sql_lex_init(&lx, sql);
	for (; last.kind != SQL_TOK_END && sql_lex_next(&lx, &t, NULL) == 0; last = t) {
		const struct str gap = gap_between(sql, &last, &t);
		if (!find_hint(gap) || !sql_mentions_files(gap))
			continue;
		/* On one line, since a hint's property can span several. */
		autofree char *line = str_dup(gap);
		for (char *c = line; (c = strchr(c, '\n'));)
			*c = ' ';
		if (sql_comment_has_secret(gap) || sql_comment_has_secret(str_of(line)))
			return err_set(
				err, SQL_ERR(1064),
				"Credentials in a hint of a stored statement cannot be encrypted; "
				"move the FILES() into the query");
	}
	return 0;
}

int sql_check_files(struct str sql, struct err *err)
{
	struct sql_parser p;
	for (sql_parser_init(&p, sql, err); p.t.kind != SQL_TOK_END;) {
		if (!sql_accept(&p, "FILES (")) {
			sql_advance(&p);
			continue;
		}
		if (p.t.kind != SQL_TOK_STRING) /* a table of that name */
			continue;
		do {
			autofree char *name = NULL, *value = NULL;
			(void)sql_expect_string(&p, "a property in quotes", &name);
			(void)sql_expect(&p, "=");
			(void)sql_expect_string(&p, "a value in quotes", &value);
		} while (sql_accept(&p, ","));
		(void)sql_expect(&p, ")");
	}
	return p.rc;
}

static bool ends_in_any(const char *name, const char *const *endings)
{
	const size_t len = strlen(name);
	for (; *endings; endings++)
		if (len >= strlen(*endings) &&
		    strcasecmp(name + len - strlen(*endings), *endings) == 0)
			return true;
	return false;
}

/* A type decides which property is the address, a region is part of a host name, and without TLS anybody on the path is a recipient. */
static bool is_address(const char *name)
{
	static const char *const endings[] = { "uri",
		                               "uris",
		                               "url",
		                               "endpoint",
		                               "region",
		                               "type",
		                               "broker_list",
		                               "broker.list",
		                               "servers",
		                               "enable_ssl",
		                               "security.protocol",
		                               "server_host",
		                               "server_port",
		                               "conn_allow_insecure",
		                               "trust_store_path",
		                               NULL };
	return ends_in_any(name, endings);
}

/* A URL with credentials is sent only to itself. */
static bool is_portable_secret(const char *name, struct str value)
{
	static const char *const public_names[] = { "client.id", "scope", NULL };
	return value.len && !is_address(name) && !ends_in_any(name, public_names) &&
	       sql_is_secret_property(str_of(name), value);
}

int sql_check_new_address(json_t *stored, json_t *given, struct err *err)
{
	_cleanup_json_ json_t *names = data_keys(given), *kept = data_keys(stored);
	_cleanup_buf_ struct buf missing = BUF_INIT(ERR_MSG_MAX);
	const char *address = NULL;
	DATA_EACH(one, names) {
		const char *name = data_str(one).p;
		if (is_address(name) &&
		    !json_equal(json_object_get(given, name), json_object_get(stored, name)))
			address = name;
	}
	DATA_EACH(one, address ? kept : NULL) {
		const char *name = data_str(one).p;
		if (!json_object_get(given, name) &&
		    is_portable_secret(name, data_str(json_object_get(stored, name))))
			(void)buf_addf(&missing, "%s'%s'", missing.len ? ", " : "", name);
	}
	return missing.len ? err_set(err, SQL_ERR(1064),
	                             "Cannot change '%s' without the credentials for the new "
	                             "address; also set %s",
	                             address, buf_cstr(&missing))
	                   : 0;
}
