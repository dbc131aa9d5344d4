#include "engine/catalog/auth/directory.h"

#include <ctype.h>
#include <errno.h>

#include "engine/catalog/auth/servers.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/catalog/state/external.h"
#include "lib/base/buf.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { NESTED_MAX = 5000, MEMBERS_AT_ONCE = 50, FILTER_MAX = 1024 * 1024 };

/* The provider's groups are known by name. Nesting also leads through any other group under the base DN, which is known by its DN. */
enum groups { PROVIDED, ANY, GROUP_KINDS };

struct source {
	const char *name, *prefix;
	json_t *properties; /* NULL: the provider does not exist */
	struct auth_servers *servers;
	json_t *members
		[GROUP_KINDS]; /* with ldap_user_search_attr: {user in lower case: [group…]} */
};

struct auth_directory {
	struct source users;
	json_t *provider_names;
	VEC(struct source) providers;
	struct deadline by;
};

struct auth_directory *auth_directory_new(struct meta *m, const json_t *properties,
                                          struct deadline by)
{
	struct auth_directory *d = xmalloc(sizeof(*d));
	*d = (struct auth_directory){
		.users = { .prefix = AUTH_LDAP_USERS, .properties = json_deep_copy(properties) },
		.provider_names =
			auth_integration_list(data_text(properties, "group_provider"), ','),
		.by = by,
	};
	DATA_EACH(name, d->provider_names) {
		_cleanup_json_ json_t *provider =
			meta_definition(m, META_GROUP_PROVIDER, data_str(name));
		const struct source s = { .name = data_str(name).p,
			                  .prefix = AUTH_LDAP_GROUPS,
			                  .properties = json_incref(
						  data_get(provider, "is.properties")) };
		vec_push(&d->providers, s);
	}
	return d;
}

static void release(struct source *s)
{
	auth_servers_free(s->servers);
	json_decref(s->properties);
	json_decref(s->members[PROVIDED]);
	json_decref(s->members[ANY]);
}

void auth_directory_free(struct auth_directory *d)
{
	if (!d)
		return;
	release(&d->users);
	for (size_t i = 0; i < d->providers.n; i++)
		release(&d->providers.v[i]);
	vec_free(&d->providers);
	json_decref(d->provider_names);
	free(d);
}

int64_t auth_directory_int(const struct auth_directory *d, const char *name)
{
	const json_t *least = d->users.properties;
	for (size_t i = 0; i < d->providers.n; i++) {
		const json_t *p = d->providers.v[i].properties;
		if (*data_text(p, name) &&
		    (!*data_text(least, name) ||
		     auth_integration_int(p, name) < auth_integration_int(least, name)))
			least = p;
	}
	return auth_integration_int(least, name);
}

static const char *setting(const struct source *s, const char *name)
{
	return auth_integration_text(s->properties, s->prefix, name);
}

static int open_source(struct source *s, struct deadline by, struct err *err)
{
	if (s->servers)
		return 0;
	if (!s->properties)
		return err_set(err, -ENOENT, "it does not exist");
	if (meta_secret_open_all(s->properties, err) < 0)
		return err->code;
	const struct auth_ldap_config config = {
		.insecure = strcasecmp(setting(s, "ssl_conn_allow_insecure"), "true") == 0,
		.ca_file = setting(s, "ssl_conn_trust_store_path"),
		.dn = setting(s, "bind_root_dn"),
		.password = setting(s, "bind_root_pwd"),
		.connect_ms = auth_integration_int(s->properties, "ldap_conn_timeout"),
		.read_ms = auth_integration_int(s->properties, "ldap_conn_read_timeout"),
		.by = by,
	};
	s->servers = auth_servers_new(auth_integration_urls(s->properties), &config);
	return 0;
}

static const json_t *values_of(const json_t *entry, size_t attribute)
{
	return json_array_get(json_object_get(entry, "values"), attribute);
}

static struct str first_of(const json_t *entry, size_t attribute)
{
	return data_str(json_array_get(values_of(entry, attribute), 0));
}

enum { NAME, UUID, AD_GUID, AD_FLAGS, NS_LOCK, POLICY_LOCK, AD_EXPIRY, SHADOW_EXPIRY };

/* Not the temporary lockout after wrong passwords, with which anybody could end another person's sessions. */
static bool is_disabled(const json_t *entry)
{
	enum { ACCOUNTDISABLE = 2 };
	int64_t flags = 0;
	return (str_to_i64(first_of(entry, AD_FLAGS), &flags) == 0 && flags & ACCOUNTDISABLE) ||
	       str_caseeqs(first_of(entry, NS_LOCK), "true") ||
	       str_eqs(first_of(entry, POLICY_LOCK), "000001010000Z");
}

/* Active Directory counts steps of 100 ns since 1601, and RFC 2307 days since 1970. Zero and negative values mean never. */
static bool has_expired(const json_t *entry)
{
	const int64_t now = clock_real_ms() / 1000, steps_per_s = 10000000,
		      s_before_1970 = 11644473600, s_per_day = 86400;
	int64_t steps = 0, days = 0;
	(void)str_to_i64(first_of(entry, AD_EXPIRY), &steps);
	(void)str_to_i64(first_of(entry, SHADOW_EXPIRY), &days);
	return (steps > 0 && steps / steps_per_s - s_before_1970 <= now) ||
	       (days > 0 && days <= now / s_per_day);
}

static int find_user(struct auth_directory *d, const char *name, json_t **ret, struct err *err)
{
	struct source *s = &d->users;
	if (!data_is(s->properties, "type", META_INTEGRATION_LDAP)) {
		*ret = json_pack("{s:s, s:[]}", "name", name, "groups");
		return 0;
	}
	if (open_source(s, d->by, err) < 0)
		return err->code;
	const char *const attributes[] = { [NAME] = setting(s, "user_search_attr"),
		                           [UUID] = "entryUUID",
		                           [AD_GUID] = "objectGUID",
		                           [AD_FLAGS] = "userAccountControl",
		                           [NS_LOCK] = "nsAccountLock",
		                           [POLICY_LOCK] = "pwdAccountLockedTime",
		                           [AD_EXPIRY] = "accountExpires",
		                           [SHADOW_EXPIRY] = "shadowExpire",
		                           NULL };
	autofree char *filter = auth_ldap_equals(attributes[NAME], name);
	const struct auth_ldap_search q = { setting(s, "bind_base_dn"), filter, false, attributes };
	_cleanup_json_ json_t *entries = json_array();
	if (auth_servers_search(s->servers, &q, entries, err) < 0)
		return err->code;
	const json_t *e = json_array_get(entries, 0);
	/* The server also matches aliases and other spellings, which would give a locked person a second account. */
	const char *denied =
		json_array_size(entries) > 1 ? "the directory has several users of this name"
		: !str_caseeqs(first_of(e, NAME), name) ? "the user is not in the directory"
		: is_disabled(e)                        ? "the user is disabled in the directory"
		: has_expired(e)                        ? "the user has expired in the directory"
							: NULL;
	*ret = denied ? json_pack("{s:s, s:b}", "denied", denied, "absent", !e)
	              : json_pack("{s:s, s:s, s:s, s:[]}", "name", first_of(e, NAME).p, "dn",
	                          data_text(e, "dn"), "entry",
	                          first_of(e, first_of(e, UUID).len ? UUID : AD_GUID).p, "groups");
	return 0;
}

/* Appends the groups that meet the condition. With a NULL condition, it appends all groups with their members. */
static int search_groups(struct source *s, enum groups which, const char *condition,
                         json_t *entries, struct err *err)
{
	const char *const attributes[] = { setting(s, "group_identifier_attr"),
		                           condition ? NULL : setting(s, "group_member_attr"),
		                           NULL };
	autofree char *all = xasprintf("(%s=*)", setting(s, "group_member_attr"));
	autofree char *filter = xasprintf("(&%s%s)", which == ANY ? "" : setting(s, "group_filter"),
	                                  condition      ? condition
	                                  : which == ANY ? all
	                                                 : "(objectClass=*)");
	const bool listed = which == PROVIDED && *setting(s, "group_dn");
	_cleanup_json_ json_t *bases = listed ? auth_integration_list(setting(s, "group_dn"), ';')
	                                      : json_pack("[s]", setting(s, "bind_base_dn"));
	DATA_EACH(base, bases) {
		const struct auth_ldap_search q = { data_str(base).p, filter, listed, attributes };
		if (auth_servers_search(s->servers, &q, entries, err) < 0)
			return err->code;
	}
	return 0;
}

static bool lists_names(const struct source *s)
{
	return strcasecmp(setting(s, "group_member_attr"), "memberUid") == 0;
}

/* The account for a value of a DN, which has the escapes of RFC 4514. NULL: none can have that name. */
static char *user_in_dn(struct str value)
{
	autofree char *name = str_dup(value);
	size_t len = 0;
	for (const char *c = name; *c; c++) {
		if (*c != '\\') {
			name[len++] = *c;
		} else if (isxdigit((unsigned char)c[1]) && isxdigit((unsigned char)c[2])) {
			const char digits[] = { c[1], c[2], 0 };
			name[len++] = (char)strtol(digits, NULL, 16);
			c += 2;
		} else if (c[1]) {
			name[len++] = *++c;
		} else {
			return NULL;
		}
	}
	return auth_integration_user((struct str){ name, len });
}

static void add_member(const struct source *s, json_t *members, const regex_t *pattern,
                       struct str member, const char *group)
{
	regmatch_t match[2];
	if (regexec(pattern, member.p, ARRAY_LEN(match), match, 0) == 0 && match[1].rm_so >= 0)
		member = (struct str){ member.p + match[1].rm_so,
			               (size_t)(match[1].rm_eo - match[1].rm_so) };
	else if (!lists_names(s))
		return;
	autofree char *user = lists_names(s) ? auth_integration_user(member) : user_in_dn(member);
	if (!user)
		return;
	if (!json_object_get(members, user))
		json_object_set_new(members, user, json_array());
	json_array_append_new(json_object_get(members, user), json_string(group));
}

static const char *label_of(const json_t *group, enum groups which)
{
	return which == ANY ? data_text(group, "dn") : first_of(group, NAME).p;
}

static int read_members(struct source *s, enum groups which, struct err *err)
{
	_cleanup_json_ json_t *entries = json_array();
	regex_t pattern;
	if (search_groups(s, which, NULL, entries, err) < 0)
		return err->code;
	if (!auth_integration_pattern(setting(s, "user_search_attr"), &pattern))
		return err_set(err, -EINVAL, "ldap_user_search_attr is invalid");
	s->members[which] = json_object();
	DATA_EACH(group, entries)
		DATA_EACH(member, values_of(group, 1))
			add_member(s, s->members[which], &pattern, data_str(member),
			           label_of(group, which));
	regfree(&pattern);
	return 0;
}

/* Appends the groups that have one of these members. */
static int add_parents(struct source *s, enum groups which, const json_t *members, json_t *groups,
                       struct err *err)
{
	for (size_t at = 0; at < json_array_size(members);) {
		_cleanup_buf_ struct buf terms = BUF_INIT(FILTER_MAX);
		for (int n = 0; n < MEMBERS_AT_ONCE && at < json_array_size(members); n++) {
			autofree char *term =
				auth_ldap_equals(setting(s, "group_member_attr"),
			                         data_str(json_array_get(members, at++)).p);
			if (buf_adds(&terms, term) < 0)
				return err_set(err, -E2BIG, "the DN of a member is too long");
		}
		autofree char *condition = xasprintf("(|%s)", buf_cstr(&terms));
		_cleanup_json_ json_t *entries = json_array();
		if (search_groups(s, which, condition, entries, err) < 0)
			return err->code;
		DATA_EACH(group, entries)
			json_array_append_new(groups, json_string(label_of(group, which)));
	}
	return 0;
}

static int add_direct_groups(struct source *s, enum groups which, const json_t *person,
                             json_t *groups, struct err *err)
{
	if (*setting(s, "user_search_attr")) {
		autofree char *user = auth_integration_user(str_of(data_text(person, "name")));
		if (!s->members[which] && read_members(s, which, err) < 0)
			return err->code;
		json_array_extend(groups, json_object_get(s->members[which], user));
		return 0;
	}
	const char *member = data_get_str(person, lists_names(s) ? "name" : "dn");
	if (!member)
		return err_set(err, -EINVAL,
		               "a token has no DN, so ldap_user_search_attr is required");
	_cleanup_json_ json_t *members = json_pack("[s]", member);
	return add_parents(s, which, members, groups, err);
}

/* The search is breadth first and visits each group once, so a cycle ends it. */
static int add_nested_groups(struct source *s, json_t *person, struct err *err)
{
	_cleanup_json_ json_t *seen = json_object(), *found = json_array();
	if (add_direct_groups(s, ANY, person, found, err) < 0)
		return err->code;
	while (json_array_size(found)) {
		_cleanup_json_ json_t *level = json_array();
		DATA_EACH(dn, found) {
			if (!json_object_get(seen, data_str(dn).p))
				json_array_append(level, dn);
			json_object_set_new(seen, data_str(dn).p, json_true());
		}
		/* A failure would count as an outage, and end the refresh of all other accounts. */
		if (json_object_size(seen) > NESTED_MAX) {
			json_object_set_new(
				person, "denied",
				json_sprintf("the user is in more than %d nested groups",
			                     NESTED_MAX));
			return 0;
		}
		json_array_clear(found);
		if (add_parents(s, ANY, level, found, err) < 0)
			return err->code;
	}
	_cleanup_json_ json_t *all = data_keys(seen);
	return add_parents(s, PROVIDED, all, json_object_get(person, "groups"), err);
}

static int add_groups_of(struct source *s, json_t *person, struct err *err)
{
	if (add_direct_groups(s, PROVIDED, person, json_object_get(person, "groups"), err) < 0)
		return err->code;
	return auth_integration_is_nested(s->properties) ? add_nested_groups(s, person, err) : 0;
}

static int add_groups(struct auth_directory *d, json_t *person, struct err *err)
{
	for (size_t i = 0; i < d->providers.n; i++) {
		struct source *s = &d->providers.v[i];
		if (open_source(s, d->by, err) < 0 || add_groups_of(s, person, err) < 0)
			return err_wrap(err, "group provider '%s'", s->name);
	}
	return 0;
}

int auth_directory_find(struct auth_directory *d, const char *name, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *person = NULL;
	if (find_user(d, name, &person, err) < 0 ||
	    (!json_object_get(person, "denied") && add_groups(d, person, err) < 0))
		return err->code;
	*ret = TAKE_PTR(person);
	return 0;
}

int auth_directory_verify(struct auth_directory *d, const json_t *person, const char *password,
                          struct err *err)
{
	return auth_servers_bind(d->users.servers, data_text(person, "dn"), password, err);
}

int auth_directory_probe(struct auth_directory *d, struct err *err)
{
	_cleanup_json_ json_t *found = NULL,
			      *nobody = json_pack("{s:s, s:s, s:[]}", "name", "roost", "dn",
	                                          "cn=roost", "groups");
	return find_user(d, "roost", &found, err) < 0 ? err->code : add_groups(d, nobody, err);
}
