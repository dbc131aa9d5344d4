/* CREATE, ALTER and DROP of resource groups and warehouses: each is one command of the catalog, which checks the values. */
#include <ctype.h>
#include <string.h>

#include "engine/parser/grammar/statement.h"
#include "lib/data/json.h"

static void lower(char *text)
{
	for (; *text; text++)
		*text = (char)tolower((unsigned char)*text);
}

/* In order and each once, so that equal conditions are equal JSON. */
static void add_sorted(json_t *list, struct str texts)
{
	for (struct str one; str_split(&texts, ',', &one);) {
		autofree char *text = str_dup(str_trim(one));
		size_t at = 0;
		while (at < json_array_size(list) &&
		       strcmp(json_string_value(json_array_get(list, at)), text) < 0)
			at++;
		if (!data_has(list, text))
			json_array_insert_new(list, at, data_json_string(text, ""));
	}
}

/* key = 'text', or key IN ('text', …) */
static int parse_condition(struct sql_parser *p, json_t *classifier)
{
	enum { TEXT_MAX = 4096 };
	autofree char *key = NULL;
	_cleanup_buf_ struct buf texts = BUF_INIT(TEXT_MAX);
	if ((p->t.kind == SQL_TOK_STRING ? sql_expect_string : sql_expect_name)(p, "a condition",
	                                                                        &key) < 0)
		return p->rc;
	lower(key);
	bool types = strcmp(key, "query_type") == 0, list = types || strcmp(key, "db") == 0;
	bool in = list && sql_accept(p, "IN");
	(void)sql_expect(p, in ? "(" : "=");
	do {
		autofree char *text = NULL;
		if (sql_expect_string(p, "a value in quotes", &text) < 0)
			return p->rc;
		if (types)
			lower(text);
		(void)buf_addf(&texts, "%s%s", texts.len ? "," : "", text);
	} while (in && sql_accept(p, ","));
	if (texts.overflow || json_object_get(classifier, key))
		return p->rc = err_set(p->err, SQL_ERR(1064),
		                       "A classifier can have '%.64s' once, with at most %d bytes: "
		                       "all its conditions must hold",
		                       key, TEXT_MAX);
	json_t *value = list ? json_array() : data_json_string(buf_cstr(&texts), "");
	if (list)
		add_sorted(value, str_of(buf_cstr(&texts)));
	json_object_set_new(classifier, key, value);
	return in ? sql_expect(p, ")") : 0;
}

static json_t *member(json_t *payload, const char *key, json_t *empty)
{
	json_object_set_new(payload, key, empty);
	return empty;
}

static void parse_classifiers(struct sql_parser *p, json_t *payload)
{
	json_t *list = member(payload, "classifiers", json_array());
	do {
		json_t *classifier = json_object();
		json_array_append_new(list, classifier);
		(void)sql_expect(p, "(");
		while (parse_condition(p, classifier) == 0 && sql_accept(p, ","))
			;
		(void)sql_expect(p, ")");
	} while (sql_accept(p, ","));
}

static void parse_alter(struct sql_parser *p, json_t *payload)
{
	if (sql_accept(p, "ADD")) {
		parse_classifiers(p, payload);
	} else if (sql_accept(p, "DROP ALL")) {
		json_object_set_new(payload, "drop_all", json_true());
	} else if (sql_accept(p, "DROP (")) {
		json_t *ids = member(payload, "drop", json_array());
		do {
			int64_t id = 0;
			(void)sql_expect_integer(p, "the id of a classifier", 0, INT64_MAX, &id);
			json_array_append_new(ids, json_integer(id));
		} while (sql_accept(p, ","));
		(void)sql_expect(p, ")");
	} else if (sql_accept(p, "WITH")) {
		(void)sql_parse_properties(p, member(payload, "properties", json_object()));
	} else {
		(void)sql_unexpected(p,
		                     "ADD (classifier), DROP (id), DROP ALL or WITH (properties)");
	}
}

static const struct rule {
	const char *words;
	enum meta_command command;
	const char *unless, *flag;
} rules[] = {
	{ "CREATE RESOURCE GROUP", META_CREATE_GROUP, "IF NOT EXISTS", "if_not_exists" },
	{ "ALTER RESOURCE GROUP", META_ALTER_GROUP, NULL, NULL },
	{ "DROP RESOURCE GROUP", META_DROP_GROUP, "IF EXISTS", "if_exists" },
	{ "CREATE WAREHOUSE", META_CREATE_WAREHOUSE, "IF NOT EXISTS", "if_not_exists" },
	{ "DROP WAREHOUSE", META_DROP_WAREHOUSE, "IF EXISTS", "if_exists" },
};

bool sql_parse_workload(struct sql_parser *p, struct sql_statement *st)
{
	const struct rule *r = rules;
	while (!sql_accept(p, r->words))
		if (++r == rules + ARRAY_LEN(rules))
			return false;
	st->kind = SQL_STATEMENT_WORKLOAD;
	st->command = r->command;
	st->payload = json_object();
	if (r->unless && sql_accept(p, r->unless))
		json_object_set_new(st->payload, r->flag, json_true());
	if (r->command == META_CREATE_GROUP && sql_accept(p, "OR REPLACE"))
		json_object_set_new(st->payload, "or_replace", json_true());
	if (sql_expect_name(p, "a name", &st->name) == 0)
		json_object_set_new(st->payload, "name", data_json_string(st->name, ""));
	if (r->command == META_ALTER_GROUP)
		parse_alter(p, st->payload);
	if (r->command == META_CREATE_GROUP && sql_accept(p, "TO"))
		parse_classifiers(p, st->payload);
	if (r->command == META_CREATE_GROUP && sql_expect(p, "WITH") == 0)
		(void)sql_parse_properties(p, member(st->payload, "properties", json_object()));
	(void)sql_expect_end(p);
	return true;
}
