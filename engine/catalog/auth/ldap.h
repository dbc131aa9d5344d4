/* A connection to an LDAP server (RFC 4511), over OpenLDAP's client library. Referrals are not followed.
 *
 * Every call ends at its timeout with -ETIMEDOUT. -EPROTO means that a working server has refused the request.
 * After a failure, the connection can only be closed. Thread: one owner. */
#pragma once

#include <jansson.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"

struct auth_ldap_config {
	bool insecure;             /* ldap:// stays in clear text */
	const char *ca_file;       /* "": the system's CAs */
	const char *dn, *password; /* "": anonymous */
	int64_t connect_ms, read_ms;
	struct deadline by; /* of all calls */
};
struct auth_ldap;

bool auth_ldap_is_url(const char *url);
/* Connects to an ldaps:// URL, or to an ldap:// URL with StartTLS. */
int auth_ldap_open(const char *url, const struct auth_ldap_config *config, struct auth_ldap **ret,
                   struct err *err);
void auth_ldap_close(struct auth_ldap *c);
DEFINE_CLEANUP(struct auth_ldap, auth_ldap_close)

/* Returns AUTH_LDAP_REJECTED for a wrong or empty password. */
enum { AUTH_LDAP_REJECTED = 1 };
int auth_ldap_bind(struct auth_ldap *c, const char *dn, const char *password, struct err *err);

struct auth_ldap_search {
	const char *base, *filter;
	bool only_base;                /* which need not exist */
	const char *const *attributes; /* ends with NULL */
};
/* Appends {dn, values:[[text…] for each attribute]} for each entry. Binary values are in hexadecimal.
 * The search is paged (RFC 2696) where the server allows it. A partial result is a failure, which appends nothing. */
int auth_ldap_search(struct auth_ldap *c, const struct auth_ldap_search *q, json_t *entries,
                     struct err *err);
/* The filter (attribute=value), with the value escaped; malloc'd. */
char *auth_ldap_equals(const char *attribute, const char *value);
