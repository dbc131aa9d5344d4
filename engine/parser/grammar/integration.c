/* Security integrations and group providers: name, and payload {verb, kind, properties}. */
#include "engine/parser/grammar/integration.h"

#include <ctype.h>

#include "engine/catalog/state/access/account_status.h"
#include "lib/data/json.h"

/* Their names ignore case. */
static void parse_properties(struct sql_parser *p, json_t *properties)
{
	_cleanup_json_ json_t *given = json_object();
	(void)sql_parse_properties(p, given);
	for (void *at = json_object_iter(given); at; at = json_object_iter_next(given, at)) {
		autofree char *name = xstrdup(json_object_iter_key(at));
		for (char *c = name; *c; c++)
			*c = (char)tolower((unsigned char)*c);
		json_object_set(properties, name, json_object_iter_value(at));
	}
}

bool sql_parse_integration(struct sql_parser *p, struct sql_statement *st)
{
	static const struct {
		const char *words, *verb, *kind, *condition, *before_properties;
	} forms[] = {
		{ "CREATE SECURITY INTEGRATION", "create", META_INTEGRATION, "IF NOT EXISTS",
		  "PROPERTIES" },
		{ "ALTER SECURITY INTEGRATION", "alter", META_INTEGRATION, NULL, "SET" },
		{ "DROP SECURITY INTEGRATION", "drop", META_INTEGRATION, "IF EXISTS", NULL },
		{ "CREATE GROUP PROVIDER", "create", META_GROUP_PROVIDER, "IF NOT EXISTS",
		  "PROPERTIES" },
		{ "ALTER GROUP PROVIDER", "alter", META_GROUP_PROVIDER, NULL, "SET" },
		{ "DROP GROUP PROVIDER", "drop", META_GROUP_PROVIDER, "IF EXISTS", NULL },
	};
	for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
		if (!sql_accept(p, forms[i].words))
			continue;
		st->kind = SQL_STATEMENT_INTEGRATION;
		st->payload = json_pack("{s:s, s:s, s:{}}", "verb", forms[i].verb, "kind",
		                        forms[i].kind, "properties");
		st->if_exists = forms[i].condition && sql_accept(p, forms[i].condition);
		(void)sql_expect_name(p, "a name", &st->name);
		if (forms[i].before_properties && sql_expect(p, forms[i].before_properties) == 0)
			parse_properties(p, json_object_get(st->payload, "properties"));
		(void)sql_expect_end(p);
		return true;
	}
	return false;
}
