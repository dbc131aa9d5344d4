#include "engine/catalog/auth/integration.h"

#include "engine/catalog/auth/jwt.h"
#include "engine/catalog/auth/ldap.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/external.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
#define NESTED "roost_nested_groups"

enum { SERVERS_MAX = 16 };
enum { USERS = 1, TOKENS = 2, GROUPS = 4, VALUE_MAX = 16384, PATTERN_MAX = 256, NAME_LIMIT = 64 };
enum format {
	TEXT,
	BOOLEAN,
	POSITIVE,
	NUMBER,
	ATTRIBUTE,
	PATTERN,
	FILTER,
	NO_KEYSTORE,
	NO_DIRECT_BIND
};

static const struct property {
	const char *name;
	unsigned of;
	enum format format;
	const char *fallback;
} known[] = {
	{ "type", USERS | TOKENS | GROUPS, TEXT, "" },
	{ "comment", USERS | TOKENS | GROUPS, TEXT, "" },
	{ "group_provider", USERS | TOKENS, TEXT, "" },
	{ "permitted_groups", USERS | TOKENS, TEXT, "" },
	{ AUTH_LDAP_USERS "server_host", USERS, TEXT, "127.0.0.1" },
	{ AUTH_LDAP_USERS "server_port", USERS, POSITIVE, "" },
	{ AUTH_LDAP_USERS "bind_base_dn", USERS, TEXT, "" },
	{ AUTH_LDAP_USERS "bind_root_dn", USERS, TEXT, "" },
	{ AUTH_LDAP_USERS "bind_root_pwd", USERS, TEXT, "" },
	{ AUTH_LDAP_USERS "bind_dn_pattern", USERS, NO_DIRECT_BIND, "" },
	{ AUTH_LDAP_USERS "user_search_attr", USERS, ATTRIBUTE, "uid" },
	{ AUTH_LDAP_USERS "ssl_conn_allow_insecure", USERS, BOOLEAN, "" },
	{ AUTH_LDAP_USERS "ssl_conn_trust_store_path", USERS, TEXT, "" },
	{ AUTH_LDAP_USERS "ssl_conn_trust_store_pwd", USERS, NO_KEYSTORE, "" },
	{ "roost_allow_insecure_clients", USERS, BOOLEAN, "" },
	{ "jwks_url", TOKENS, TEXT, "" },
	{ "principal_field", TOKENS, TEXT, "" },
	{ "required_issuer", TOKENS, TEXT, "" },
	{ "required_audience", TOKENS, TEXT, "" },
	{ "groups_field", TOKENS, TEXT, "" },
	{ "roost_token_grace_second", TOKENS, NUMBER, "86400" },
	{ "ldap_conn_url", GROUPS, TEXT, "" },
	{ "ldap_bind_base_dn", GROUPS, TEXT, "" },
	{ "ldap_bind_root_dn", GROUPS, TEXT, "" },
	{ "ldap_bind_root_pwd", GROUPS, TEXT, "" },
	{ "ldap_ssl_conn_allow_insecure", GROUPS, BOOLEAN, "" },
	{ "ldap_ssl_conn_trust_store_path", GROUPS, TEXT, "" },
	{ "ldap_ssl_conn_trust_store_pwd", GROUPS, NO_KEYSTORE, "" },
	{ "ldap_group_dn", GROUPS, TEXT, "" },
	{ "ldap_group_filter", GROUPS, FILTER, "" },
	{ "ldap_group_identifier_attr", GROUPS, ATTRIBUTE, "cn" },
	{ "ldap_group_member_attr", GROUPS, ATTRIBUTE, "member" },
	{ "ldap_user_search_attr", GROUPS, PATTERN, "" },
	{ NESTED, GROUPS, BOOLEAN, "" },
	{ "ldap_conn_timeout", USERS | GROUPS, POSITIVE, "3000" },
	{ "ldap_conn_read_timeout", USERS | GROUPS, POSITIVE, "3000" },
	{ "ldap_cache_refresh_interval", USERS | GROUPS, POSITIVE, "300" },
	{ "ldap_cache_max_stale_time", USERS | GROUPS, NUMBER, "3600" },
};

static const char *configured_chain;

void auth_chain_configure(const char *chain)
{
	configured_chain = chain;
}

char *auth_chain_text(struct meta *m)
{
	meta_rdlock(m);
	const char *set = meta_variable(m, AUTH_CHAIN_VARIABLE);
	char *text = xstrdup(set && *set ? set : configured_chain ? configured_chain : "native");
	meta_rdunlock(m);
	return text;
}

json_t *auth_integration_list(const char *text, char separator)
{
	json_t *items = json_array();
	for (struct str rest = str_of(text), one; str_split(&rest, separator, &one);) {
		one = str_trim(one);
		if (one.len)
			json_array_append_new(items, json_stringn(one.p, one.len));
	}
	return items;
}

json_t *auth_chain(struct meta *m)
{
	autofree char *text = auth_chain_text(m);
	_cleanup_json_ json_t *names = auth_integration_list(text, ',');
	json_t *chain = json_array();
	DATA_EACH(name, names)
		json_array_append_new(chain, meta_definition(m, META_INTEGRATION, data_str(name)));
	return chain;
}

static const struct property *find(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (strcmp(known[i].name, name) == 0)
			return &known[i];
	return NULL;
}

const char *auth_integration_text(const json_t *properties, const char *prefix, const char *name)
{
	autofree char *key = xasprintf("%s%s", prefix, name);
	const struct property *p = find(key);
	return *data_text(properties, key) || !p ? data_text(properties, key) : p->fallback;
}

int64_t auth_integration_int(const json_t *properties, const char *name)
{
	int64_t value = 0;
	(void)str_to_i64(str_of(auth_integration_text(properties, "", name)), &value);
	return value;
}

static char *url_of(const json_t *properties, const char *host)
{
	enum { PLAIN = 389, TLS = 636, GLOBAL_PLAIN = 3268, GLOBAL_TLS = 3269 };
	const int port = (int)auth_integration_int(properties, AUTH_LDAP_USERS "server_port");
	const bool ldaps =
		strcasecmp(data_text(properties, AUTH_LDAP_USERS "ssl_conn_allow_insecure"),
	                   "true") == 0
			? port == TLS || port == GLOBAL_TLS
			: port && port != PLAIN && port != GLOBAL_PLAIN;
	const char *scheme = strstr(host, "://") ? "" : ldaps ? "ldaps://" : "ldap://";
	return port ? xasprintf("%s%s:%d", scheme, host, port) : xasprintf("%s%s", scheme, host);
}

json_t *auth_integration_urls(const json_t *properties)
{
	const bool hosts = data_is(properties, "type", META_INTEGRATION_LDAP);
	autofree char *text =
		xstrdup(hosts ? auth_integration_text(properties, AUTH_LDAP_USERS, "server_host")
	                      : data_text(properties, "ldap_conn_url"));
	for (char *space = text; (space = strchr(space, ' '));)
		*space = ',';
	json_t *urls = auth_integration_list(text, ',');
	DATA_EACH(host, hosts ? urls : NULL) {
		autofree char *url = url_of(properties, data_str(host).p);
		json_string_set(host, url);
	}
	return urls;
}

bool auth_integration_is_nested(const json_t *properties)
{
	return strcasecmp(data_text(properties, NESTED), "true") == 0;
}

int auth_integration_jwt(const json_t *properties, json_t **ret, struct err *err)
{
	static const char *const names[] = { "jwks_url", "principal_field", "required_issuer",
		                             "required_audience", "groups_field" };
	_cleanup_json_ json_t *given = json_object();
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (*data_text(properties, names[i]))
			json_object_set(given, names[i], json_object_get(properties, names[i]));
	autofree char *text = data_json_text(given);
	return auth_jwt_settings(str_of(text), ret, err);
}

static bool is_name(const char *text)
{
	return *text && !text[strspn(text, NAME_CHARACTERS)];
}

bool auth_integration_pattern(const char *text, regex_t *ret)
{
	autofree char *pattern =
		is_name(text) ? xasprintf("^%s=(([^,\\]|\\\\.)+)", text) : xstrdup(text);
	/* Nested repetition counts would make regcomp() exhaust the memory. */
	if (strlen(text) > PATTERN_MAX || strchr(text, '{') ||
	    regcomp(ret, pattern, REG_EXTENDED | REG_ICASE) != 0)
		return false;
	if (is_name(text) || ret->re_nsub == 1)
		return true;
	regfree(ret);
	return false;
}

/* NULL if the value is valid. */
static const char *objection(enum format format, struct str value)
{
	int64_t n = 0;
	regex_t pattern;
	const bool number = str_to_i64(value, &n) == 0 && n >= 0 && n <= INT32_MAX;
	switch (format) {
	case TEXT:
		break;
	case BOOLEAN:
		return str_caseeqs(value, "true") || str_caseeqs(value, "false")
		               ? NULL
		               : "must be true or false";
	case POSITIVE:
		return number && n ? NULL : "must be a positive integer";
	case NUMBER:
		return number ? NULL : "must be a non-negative integer";
	case ATTRIBUTE:
		return is_name(value.p) ? NULL : "must be the name of an attribute";
	case FILTER:
		return str_starts(value, "(") && str_ends(value, ")")
		               ? NULL
		               : "must be an LDAP filter in parentheses";
	case PATTERN:
		if (!auth_integration_pattern(value.p, &pattern))
			return "must be an attribute, or a short regular expression with one group "
			       "and no braces";
		regfree(&pattern);
		break;
	case NO_KEYSTORE:
		return "is not supported; use a PEM file as the trust store";
	case NO_DIRECT_BIND:
		return "is not supported, because detecting removed users needs a search; "
		       "set " AUTH_LDAP_USERS "bind_base_dn";
	}
	return NULL;
}

static int check_servers(const json_t *p, const char *property, struct err *err)
{
	_cleanup_json_ json_t *urls = auth_integration_urls(p);
	bool valid = json_array_size(urls) && json_array_size(urls) <= SERVERS_MAX;
	DATA_EACH(url, urls)
		valid = valid && auth_ldap_is_url(data_str(url).p);
	if (!valid)
		return err_set(err, SQL_ERR(1064),
		               "Property '%s' must name 1 to %d servers, as in ldaps://HOST:PORT, "
		               "separated by commas",
		               property, SERVERS_MAX);
	return 0;
}

static int check_nested(const json_t *p, struct err *err)
{
	if (!auth_integration_is_nested(p))
		return 0;
	if (strcasecmp(data_text(p, "ldap_group_member_attr"), "memberUid") == 0)
		return err_set(err, SQL_ERR(1064),
		               "Property '" NESTED
		               "' cannot be used with memberUid, which lists no groups");
	return *data_text(p, "ldap_bind_base_dn")
	               ? 0
	               : err_set(err, SQL_ERR(1064),
	                         "Property '" NESTED "' requires 'ldap_bind_base_dn'");
}

static int check_ldap(const json_t *p, unsigned type, struct err *err)
{
	const char *prefix = type == USERS ? AUTH_LDAP_USERS : AUTH_LDAP_GROUPS,
		   *servers = type == USERS ? AUTH_LDAP_USERS "server_host" : "ldap_conn_url";
	if (check_servers(p, servers, err) < 0 || check_nested(p, err) < 0)
		return err->code;
	if (!*auth_integration_text(p, prefix, "bind_base_dn") && !*data_text(p, "ldap_group_dn"))
		return err_set(err, SQL_ERR(1064), "Property '%sbind_base_dn' is required", prefix);
	if (!*auth_integration_text(p, prefix, "bind_root_dn") !=
	    !*auth_integration_text(p, prefix, "bind_root_pwd"))
		return err_set(
			err, SQL_ERR(1064),
			"Properties '%sbind_root_dn' and '%sbind_root_pwd' must be set together",
			prefix, prefix);
	if (type == GROUPS &&
	    !*data_text(p, "ldap_group_dn") == !*data_text(p, "ldap_group_filter"))
		return err_set(
			err, SQL_ERR(1064),
			"Exactly one of 'ldap_group_dn' and 'ldap_group_filter' is required");
	if (*data_text(p, "permitted_groups") && !*data_text(p, "group_provider"))
		return err_set(err, SQL_ERR(1064),
		               "Property 'permitted_groups' requires 'group_provider'");
	return 0;
}

static int check_jwt(const json_t *p, struct err *err)
{
	_cleanup_json_ json_t *settings = NULL;
	if (*data_text(p, "group_provider") && *data_text(p, "groups_field"))
		return err_set(
			err, SQL_ERR(1064),
			"Properties 'groups_field' and 'group_provider' cannot be set together");
	return auth_integration_jwt(p, &settings, err) < 0 ||
	                       auth_jwt_check_scoped(settings, err) < 0
	               ? err_set(err, SQL_ERR(1064), "Invalid authentication_jwt: %s", err->msg)
	               : 0;
}

int auth_integration_check(const char *kind, const char *name, json_t *properties, struct err *err)
{
	const bool provider = strcmp(kind, META_GROUP_PROVIDER) == 0;
	const unsigned type = provider                                            ? GROUPS
	                      : data_is(properties, "type", META_INTEGRATION_JWT) ? TOKENS
	                                                                          : USERS;
	if (!is_name(name) || strlen(name) > NAME_LIMIT || strcasecmp(name, "native") == 0)
		return err_set(err, SQL_ERR(1064),
		               "The name of a %s has at most %d letters, digits, '-' and '_', and "
		               "cannot be 'native'",
		               kind, NAME_LIMIT);
	if (type != TOKENS &&
	    !data_is(properties, "type", provider ? "ldap" : META_INTEGRATION_LDAP))
		return err_set(err, SQL_ERR(1235),
		               "A %s of type '%.64s' is not supported; set 'type' to %s", kind,
		               data_text(properties, "type"),
		               provider ? "ldap"
		                        : META_INTEGRATION_LDAP " or " META_INTEGRATION_JWT);
	for (void *at = json_object_iter(properties); at;
	     at = json_object_iter_next(properties, at)) {
		const struct property *p = find(json_object_iter_key(at));
		const struct str value = data_str(json_object_iter_value(at));
		const char *why = !p || !(p->of & type)   ? "is unknown for this type"
		                  : value.len > VALUE_MAX ? "is too long"
		                  : value.len             ? objection(p->format, value)
		                                          : NULL;
		if (why)
			return err_set(err, SQL_ERR(1064), "Property '%.100s' %s",
			               json_object_iter_key(at), why);
	}
	return type == TOKENS ? check_jwt(properties, err) : check_ldap(properties, type, err);
}

char *auth_integration_user(struct str name)
{
	_cleanup_json_ json_t *utf8 = json_stringn(name.p, name.len);
	if (!utf8 || !name.len || name.len >= META_USER_MAX || memchr(name.p, 0, name.len))
		return NULL;
	autofree char *user = str_dup(name);
	for (char *c = user; *c; c++) {
		if ((unsigned char)*c < ' ')
			return NULL;
		*c = (char)(*c >= 'A' && *c <= 'Z' ? *c | ' ' : *c);
	}
	return strstr(user, META_AT) || strcmp(user, "root") == 0 ? NULL : TAKE_PTR(user);
}
