#include "engine/catalog/auth/ldap.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/socket.h>

#include <ldap.h>
#include <openldap.h>

#include "engine/common/background/pool.h"
#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/fd_bundle.h"
#include "lib/data/json.h"
#include "lib/net/resolve.h"

enum { WATCH_MS = 100, RESULT_MAX = 64 * 1024 * 1024, VALUE_OVERHEAD = 64 };
enum { PAGE_ENTRIES = 500, PAGE_SHRINK = 5, PAGES_MAX = 100000 };

struct auth_ldap {
	LDAP *ld;
	int fd;           /* the library has a duplicate */
	int page_entries; /* The page size, or 0 if the server rejects paging. */
	int64_t read_ms;
	struct deadline by;
	_Atomic int64_t call_ends_ms; /* 0 between calls */
	atomic_bool timed_out;
	struct background_group watchdog;
};

DEFINE_CLEANUP(LDAPURLDesc, ldap_free_urldesc)
DEFINE_CLEANUP(LDAPMessage, ldap_msgfree)
DEFINE_CLEANUP(LDAPControl, ldap_control_free)

/* The library's own timeouts cover neither a TLS handshake nor half a message. */
static int64_t watch(void *arg)
{
	struct auth_ldap *c = arg;
	const int64_t end = c->call_ends_ms;
	if (end && clock_mono_ms() >= end) {
		c->timed_out = true;
		(void)shutdown(c->fd, SHUT_RDWR);
	}
	return WATCH_MS;
}

static void begin_call(struct auth_ldap *c)
{
	c->call_ends_ms = deadline_min(c->by, deadline_in(c->read_ms)).at_ms;
}

static int end_call(struct auth_ldap *c, int code, const char *what, struct err *err)
{
	c->call_ends_ms = 0;
	if (code == LDAP_SUCCESS)
		return 0;
	const bool refused = !LDAP_API_ERROR(code) && code != LDAP_BUSY &&
	                     code != LDAP_UNAVAILABLE && code != LDAP_OTHER;
	return c->timed_out ? err_set(err, -ETIMEDOUT, "the LDAP server did not respond in time")
	                    : err_set(err, refused ? -EPROTO : -EIO, "%s: %s", what,
	                              ldap_err2string(code));
}

static void initialize(void)
{
	(void)ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &(int){ 0 });
}

static LDAPURLDesc *parse_url(const char *text)
{
	static pthread_once_t once =
		PTHREAD_ONCE_INIT; /* the library's first call is not thread-safe */
	_cleanup_(ldap_free_urldescp) LDAPURLDesc *url = NULL;
	(void)pthread_once(&once, initialize);
	return !strpbrk(text, ", ") && ldap_url_parse(text, &url) == LDAP_URL_SUCCESS &&
	                       (strcmp(url->lud_scheme, "ldap") == 0 ||
	                        strcmp(url->lud_scheme, "ldaps") == 0) &&
	                       str_of(url->lud_host).len && !str_of(url->lud_dn).len &&
	                       url->lud_port > 0 && url->lud_port <= UINT16_MAX
	               ? TAKE_PTR(url)
	               : NULL;
}

bool auth_ldap_is_url(const char *url)
{
	_cleanup_(ldap_free_urldescp) LDAPURLDesc *parsed = parse_url(url);
	return parsed != NULL;
}

/* A socket, or a negative errno. */
static int connect_address(const char *address, int port, int64_t ms)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST };
	const struct timeval limit = { ms / 1000, ms % 1000 * 1000 + 1 };
	autofree char *service = xasprintf("%d", port);
	struct addrinfo *a = NULL;
	if (getaddrinfo(address, service, &hints, &a) != 0)
		return -EINVAL;
	_cleanup_(fd_closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	const bool good = fd >= 0 &&
	                  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
	                  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) == 0 &&
	                  connect(fd, a->ai_addr, a->ai_addrlen) == 0;
	const int rc = good ? TAKE_FD(fd) : errno == EINPROGRESS ? -ETIMEDOUT : -errno;
	freeaddrinfo(a);
	return rc;
}

static int connect_host(struct auth_ldap *c, const LDAPURLDesc *url, struct deadline by,
                        struct err *err)
{
	struct http_addresses all;
	if (http_resolve(url->lud_host, by, NULL, NULL, &all, err) < 0)
		return err->code;
	int fd = -ENOENT;
	for (size_t i = 0; fd < 0 && i < all.n; i++)
		fd = connect_address(all.text[i], url->lud_port,
		                     deadline_left_ms(by) / (int64_t)(all.n - i));
	if (fd < 0)
		return err_set(err, fd, "could not connect to the LDAP server: %s", strerror(-fd));
	c->fd = fd;
	return 0;
}

static int attach(struct auth_ldap *c, const char *url, struct err *err)
{
	Sockbuf *socket = NULL;
	const int fd = fcntl(c->fd, F_DUPFD_CLOEXEC, 0);
	if (fd < 0 || ldap_init_fd(fd, LDAP_PROTO_TCP, url, &c->ld) != LDAP_SUCCESS ||
	    ldap_set_option(c->ld, LDAP_OPT_PROTOCOL_VERSION, &(int){ LDAP_VERSION3 }) ||
	    ldap_set_option(c->ld, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) ||
	    ldap_set_option(c->ld, LDAP_OPT_RESTART, LDAP_OPT_ON) ||
	    ldap_get_option(c->ld, LDAP_OPT_SOCKBUF, (void *)&socket))
		return err_set(err, -EIO, "could not initialize the LDAP client");
	(void)ber_sockbuf_ctrl(socket, LBER_SB_OPT_SET_MAX_INCOMING, &(ber_len_t){ RESULT_MAX });
	return 0;
}

/* A context of its own, so that neither ldap.conf nor the environment can weaken the verification. */
static int start_tls(struct auth_ldap *c, const char *ca_file, bool ldaps, struct err *err)
{
	if (!*ca_file)
		ca_file = fd_bundle_ca_file() ? fd_bundle_ca_file()
		                              : "/etc/ssl/certs/ca-certificates.crt";
	if (ldap_set_option(c->ld, LDAP_OPT_X_TLS_REQUIRE_CERT, &(int){ LDAP_OPT_X_TLS_HARD }) ||
	    ldap_set_option(c->ld, LDAP_OPT_X_TLS_REQUIRE_SAN, &(int){ LDAP_OPT_X_TLS_TRY }) ||
	    ldap_set_option(c->ld, LDAP_OPT_X_TLS_CACERTFILE, ca_file) ||
	    ldap_set_option(c->ld, LDAP_OPT_X_TLS_NEWCTX, &(int){ 0 }))
		return err_set(err, -EIO,
		               "could not read the trust store, which must be a PEM file");
	begin_call(c);
	return end_call(c, ldaps ? ldap_install_tls(c->ld) : ldap_start_tls_s(c->ld, NULL, NULL),
	                "could not start TLS with the LDAP server (check its certificate, its name "
	                "and the trust store)",
	                err);
}

int auth_ldap_open(const char *url, const struct auth_ldap_config *config, struct auth_ldap **ret,
                   struct err *err)
{
	_cleanup_(ldap_free_urldescp) LDAPURLDesc *parsed = parse_url(url);
	if (!parsed)
		return err_set(err, -EINVAL, "the LDAP URL is invalid");
	_cleanup_(auth_ldap_closep) struct auth_ldap *c = xmalloc(sizeof(*c));
	*c = (struct auth_ldap){
		.fd = -1, .page_entries = PAGE_ENTRIES, .read_ms = config->read_ms, .by = config->by
	};
	const bool ldaps = strcmp(parsed->lud_scheme, "ldaps") == 0;
	if (connect_host(c, parsed, deadline_min(c->by, deadline_in(config->connect_ms)), err) <
	            0 ||
	    attach(c, url, err) < 0)
		return err->code;
	background_timer(&c->watchdog, WATCH_MS, watch, c);
	int rc = ldaps || !config->insecure ? start_tls(c, config->ca_file, ldaps, err) : 0;
	if (rc == 0 && *config->dn)
		rc = auth_ldap_bind(c, config->dn, config->password, err);
	if (rc == AUTH_LDAP_REJECTED)
		return err_set(err, -EPROTO,
		               "the LDAP server rejected bind_root_dn or its password");
	if (rc == 0)
		*ret = TAKE_PTR(c);
	return rc;
}

void auth_ldap_close(struct auth_ldap *c)
{
	if (!c)
		return;
	begin_call(c);
	if (c->ld)
		(void)ldap_unbind_ext(c->ld, NULL, NULL);
	background_stop(&c->watchdog);
	fd_closep(&c->fd);
	free(c);
}

int auth_ldap_bind(struct auth_ldap *c, const char *dn, const char *password, struct err *err)
{
	/* A server may accept these as an anonymous bind (RFC 4513, section 5.1.2). */
	if (!*dn || !*password)
		return AUTH_LDAP_REJECTED;
	struct berval secret = { strlen(password), (char *)(uintptr_t)password };
	begin_call(c);
	const int code = ldap_sasl_bind_s(c->ld, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
	const int rc = end_call(c, code, "the LDAP bind failed", err);
	return code == LDAP_INVALID_CREDENTIALS || code == LDAP_INAPPROPRIATE_AUTH ||
	                       code == LDAP_CONSTRAINT_VIOLATION
	               ? AUTH_LDAP_REJECTED
	               : rc;
}

static json_t *text_of(const struct berval *v, size_t *bytes)
{
	_cleanup_buf_ struct buf hex = BUF_INIT(RESULT_MAX);
	json_t *text = v->bv_len && !memchr(v->bv_val, 0, v->bv_len)
	                       ? json_stringn(v->bv_val, v->bv_len)
	                       : NULL;
	*bytes += v->bv_len + VALUE_OVERHEAD;
	for (size_t i = 0; !text && i < v->bv_len; i++)
		(void)buf_addf(&hex, "%02x", (unsigned char)v->bv_val[i]);
	return text ? text : json_string(buf_cstr(&hex));
}

/* Active Directory returns only a range of the members of a large group. */
static bool is_partial(LDAP *ld, LDAPMessage *entry)
{
	BerElement *at = NULL;
	bool partial = false;
	for (char *name = ldap_first_attribute(ld, entry, &at); name;
	     name = ldap_next_attribute(ld, entry, at)) {
		partial |= strcasestr(name, ";range=") != NULL;
		ldap_memfree(name);
	}
	ber_free(at, 0);
	return partial;
}

static int add_entry(LDAP *ld, LDAPMessage *entry, const char *const *attributes, json_t *entries,
                     size_t *bytes)
{
	json_t *all = json_array();
	for (; *attributes; attributes++) {
		struct berval **values = ldap_get_values_len(ld, entry, *attributes);
		json_t *texts = json_array();
		for (size_t i = 0; values && values[i] && *bytes <= RESULT_MAX; i++)
			json_array_append_new(texts, text_of(values[i], bytes));
		ldap_value_free_len(values);
		json_array_append_new(all, texts);
	}
	char *dn = ldap_get_dn(ld, entry);
	json_array_append_new(entries,
	                      json_pack("{s:o, s:o}", "dn",
	                                text_of(&(struct berval){ str_of(dn).len, dn }, bytes),
	                                "values", all));
	ldap_memfree(dn);
	return *bytes > RESULT_MAX || is_partial(ld, entry) ? LDAP_SIZELIMIT_EXCEEDED
	                                                    : LDAP_SUCCESS;
}

struct pages {
	json_t *entries;
	size_t bytes;
	/* The paging cookie, which is empty before the first page and after the last. */
	struct berval cookie;
};

static void pages_release(struct pages *p)
{
	json_decref(p->entries);
	ber_memfree(p->cookie.bv_val);
}

static int end_page(LDAP *ld, LDAPMessage *result, struct pages *p)
{
	LDAPControl **controls = NULL;
	int code = LDAP_SUCCESS;
	ber_memfree(p->cookie.bv_val);
	p->cookie = (struct berval){ 0 };
	if (ldap_parse_result(ld, result, &code, NULL, NULL, NULL, &controls, 0))
		return LDAP_DECODING_ERROR;
	LDAPControl *paged = ldap_control_find(LDAP_CONTROL_PAGEDRESULTS, controls, NULL);
	if (code == LDAP_SUCCESS && paged)
		code = ldap_parse_pageresponse_control(ld, paged, &(ber_int_t){ 0 }, &p->cookie);
	ldap_controls_free(controls);
	return code;
}

/* Returns an LDAP result code. The control is not critical, so a server without paging ignores it. */
static int read_page(struct auth_ldap *c, const struct auth_ldap_search *q, struct pages *p)
{
	_cleanup_(ldap_control_freep) LDAPControl *paged = NULL;
	if (c->page_entries &&
	    ldap_create_page_control(c->ld, c->page_entries, &p->cookie, 0, &paged))
		return LDAP_ENCODING_ERROR;
	LDAPControl *controls[] = { paged, NULL };
	int id = 0;
	begin_call(c);
	int code = ldap_search_ext(
		c->ld, q->base, q->only_base ? LDAP_SCOPE_BASE : LDAP_SCOPE_SUBTREE, q->filter,
		(char **)(uintptr_t)q->attributes, 0, controls, NULL, NULL, LDAP_NO_LIMIT, &id);
	for (int type = 0; code == LDAP_SUCCESS && type != LDAP_RES_SEARCH_RESULT;) {
		_cleanup_(ldap_msgfreep) LDAPMessage *message = NULL;
		type = ldap_result(c->ld, id, LDAP_MSG_ONE, NULL, &message);
		if (type <= 0)
			code = LDAP_SERVER_DOWN;
		else if (type == LDAP_RES_SEARCH_ENTRY)
			code = add_entry(c->ld, message, q->attributes, p->entries, &p->bytes);
		else if (type == LDAP_RES_SEARCH_RESULT)
			code = end_page(c->ld, message, p);
	}
	return code;
}

int auth_ldap_search(struct auth_ldap *c, const struct auth_ldap_search *q, json_t *entries,
                     struct err *err)
{
	_cleanup_(pages_release) struct pages p = { .entries = json_array() };
	int code = read_page(c, q, &p);
	/* A server can limit the size of pages, or forbid paging to this account. */
	while ((code == LDAP_ADMINLIMIT_EXCEEDED || code == LDAP_INSUFFICIENT_ACCESS ||
	        code == LDAP_UNWILLING_TO_PERFORM) &&
	       c->page_entries && !p.bytes) {
		c->page_entries /= PAGE_SHRINK;
		code = read_page(c, q, &p);
	}
	for (int pages = 1; code == LDAP_SUCCESS && p.cookie.bv_len; pages++)
		code = pages < PAGES_MAX ? read_page(c, q, &p) : LDAP_SIZELIMIT_EXCEEDED;
	if (code == LDAP_SUCCESS)
		json_array_extend(entries, p.entries);
	return end_call(c, q->only_base && code == LDAP_NO_SUCH_OBJECT ? LDAP_SUCCESS : code,
	                "the LDAP search failed", err);
}

char *auth_ldap_equals(const char *attribute, const char *value)
{
	struct buf filter = BUF_INIT(strlen(attribute) + 3 * strlen(value) + sizeof("(=)"));
	(void)buf_addf(&filter, "(%s=", attribute);
	for (; *value; value++)
		(void)buf_addf(&filter, "\\%02x", (unsigned char)*value);
	(void)buf_addc(&filter, ')');
	return buf_take(&filter);
}
