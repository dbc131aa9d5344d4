#include "operator/act/grants.h"

#include <ctype.h>
#include <errno.h>

#include "lib/data/json.h"

#define DEFAULT_CATALOG "default_catalog"

enum scope { UNKNOWN, SYSTEM, CATALOG, DATABASE, IN_DATABASE, NAMED };

static enum scope scope_of(const char *type)
{
	static const struct {
		const char *type;
		enum scope scope;
	} types[] = { { "SYSTEM", SYSTEM },        { "CATALOG", CATALOG },
		      { "DATABASE", DATABASE },    { "TABLE", IN_DATABASE },
		      { "VIEW", IN_DATABASE },     { "MATERIALIZED VIEW", IN_DATABASE },
		      { "RESOURCE GROUP", NAMED }, { "STORAGE VOLUME", NAMED } };
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (str_eqs(str_of(type), types[i].type))
			return types[i].scope;
	return UNKNOWN;
}

/* grant: stolen; NULL if a name was not UTF-8. */
static void add(json_t *set, json_t *grant)
{
	autofree char *key = grant ? data_json_text(grant) : NULL;
	if (key)
		json_object_set_new(set, key, grant);
}

static void add_privilege(json_t *set, struct str privilege, const char *type, const char *database,
                          const char *name, bool option)
{
	autofree char *upper = str_dup(privilege);
	for (char *c = upper; *c; c++)
		*c = (char)toupper((unsigned char)*c);
	add(set, json_pack("{s:s, s:s, s:s*, s:s*, s:b}", "privilege", upper, "type", type,
	                   "database", database, "name", name, "option", option));
}

/* Privileges become part of a statement unquoted. */
static bool is_privilege(struct str text)
{
	static const char *const other_words[] = { "ALL", "ON", "TO", "FROM", "" };
	for (size_t i = 0; i < text.len; i++)
		if (!isalpha((unsigned char)text.p[i]) && text.p[i] != ' ')
			return false;
	for (struct str rest = text, word; str_split(&rest, ' ', &word);)
		for (size_t i = 0; i < ARRAY_LEN(other_words); i++)
			if (str_caseeqs(word, other_words[i]))
				return false;
	return text.len > 0;
}

static const char *fault_of(const json_t *grant)
{
	enum scope scope = scope_of(data_text(grant, "objectType"));
	bool database = data_get(grant, "database"), name = data_get(grant, "name");
	DATA_EACH(privilege, data_get(grant, "privileges"))
		if (!is_privilege(data_str(privilege)))
			return "list each privilege by its name in SHOW PRIVILEGES; ALL is not "
			       "supported";
	if (scope == UNKNOWN)
		return "objectType is not supported";
	if (database && scope != IN_DATABASE)
		return "only tables and views have a database; use name";
	if (name && scope == IN_DATABASE && !database)
		return "name requires database";
	if (name && scope == SYSTEM)
		return "SYSTEM has no name";
	return !name && scope == CATALOG ? "CATALOG requires name" : NULL;
}

int act_grants_declared(const json_t *spec, json_t *set, struct err *err)
{
	DATA_EACH(role, data_get(spec, "roles"))
		if (!str_eqs(data_str(role), "public")) /* every account has it */
			add(set, json_pack("{s:O}", "role", role));
	DATA_EACH(grant, data_get(spec, "grants")) {
		const char *fault = fault_of(grant);
		if (fault)
			return err_set(err, -EINVAL, "spec.grants[%zu]: %s", grant_at, fault);
		DATA_EACH(privilege, data_get(grant, "privileges"))
			add_privilege(set, data_str(privilege), data_text(grant, "objectType"),
			              data_get_str(grant, "database"), data_get_str(grant, "name"),
			              data_get_bool(grant, "withGrantOption", false));
	}
	return 0;
}

void act_grants_held(const struct mysqlc_result *rows, const char *grantee, json_t *set)
{
	for (size_t i = 0; i < rows->n_rows; i++) {
		const char *type = mysqlc_cell(rows, i, "OBJECT_TYPE"),
			   *catalog = mysqlc_cell(rows, i, "OBJECT_CATALOG"),
			   *database = mysqlc_cell(rows, i, "OBJECT_DATABASE"),
			   *name = mysqlc_cell(rows, i, "OBJECT_NAME");
		enum scope scope = scope_of(type);
		catalog = catalog ? catalog : DEFAULT_CATALOG;
		if (!str_eqs(str_of(mysqlc_cell(rows, i, "GRANTEE")), grantee) ||
		    scope == UNKNOWN || (scope != CATALOG && strcmp(catalog, DEFAULT_CATALOG) != 0))
			continue;
		if (str_eqs(str_of(database), "?")) /* it is in the recycle bin */
			continue;
		name = scope == CATALOG ? catalog : scope == DATABASE ? database : name;
		for (struct str rest = str_of(mysqlc_cell(rows, i, "PRIVILEGE_TYPE")), privilege;
		     str_split(&rest, ',', &privilege);)
			if (is_privilege(str_trim(privilege)))
				add_privilege(set, str_trim(privilege), type,
				              scope == IN_DATABASE ? database : NULL, name,
				              str_eqs(str_of(mysqlc_cell(rows, i, "IS_GRANTABLE")),
				                      "YES"));
	}
}

void act_roles_held(const struct mysqlc_result *rows, const char *column, const char *grantee,
                    json_t *set)
{
	for (size_t i = 0; i < rows->n_rows; i++) {
		const char *role = mysqlc_cell(rows, i, "FROM_ROLE");
		if (role && strcmp(role, "public") != 0 &&
		    str_eqs(str_of(mysqlc_cell(rows, i, column)), grantee))
			add(set, json_pack("{s:s}", "role", role));
	}
}

static void add_object(const json_t *grant, struct buf *out)
{
	const char *type = data_text(grant, "type"), *database = data_get_str(grant, "database"),
		   *name = data_get_str(grant, "name");
	enum scope scope = scope_of(type);
	(void)buf_addf(out, name || scope == SYSTEM ? "%s" : "ALL %sS", type);
	if (scope == IN_DATABASE && !name)
		(void)buf_adds(out, database ? " IN DATABASE" : " IN ALL DATABASES");
	if (database || name)
		(void)buf_addc(out, ' ');
	if (database)
		(void)mysqlc_quote_id(out, database);
	if (database && name)
		(void)buf_addc(out, '.');
	if (name)
		(void)mysqlc_quote_id(out, name);
}

void act_grant_statement(const json_t *grant, bool revoke, const char *account, struct buf *out)
{
	(void)buf_adds(out, revoke ? "REVOKE " : "GRANT ");
	if (data_get(grant, "role")) {
		(void)mysqlc_quote(out, data_text(grant, "role"));
	} else {
		(void)buf_addf(out, "%s ON ", data_text(grant, "privilege"));
		add_object(grant, out);
	}
	(void)buf_addf(out, " %s %s", revoke ? "FROM" : "TO", account);
	if (!revoke && data_get_bool(grant, "option", false))
		(void)buf_adds(out, " WITH GRANT OPTION");
}
