#include "engine/common/jdbc/jdbc.h"

#include <ctype.h>
#include <errno.h>

#include "lib/base/fd_bundle.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static bool decode(struct str text, char out[JDBC_NAME_MAX])
{
	size_t n = 0;
	for (size_t i = 0; i < text.len; i++, n++) {
		out[n] = text.p[i];
		if (out[n] == '%' && i + 2 < text.len) {
			out[n] = (char)strtoul((char[]){ text.p[i + 1], text.p[i + 2], 0 }, NULL,
			                       16);
			i += 2;
		}
		if (!out[n] || n + 1 == JDBC_NAME_MAX)
			return false;
	}
	out[n] = '\0';
	return true;
}

static bool parse_server(struct str text, struct jdbc_uri *uri)
{
	const char *colon =
		text.len && !str_ends(text, "]") ? memrchr(text.p, ':', text.len) : NULL;
	struct str host = { text.p, colon ? (size_t)(colon - text.p) : text.len };
	int64_t port = uri->postgres ? 5432 : 3306;
	if (colon && str_to_i64((struct str){ colon + 1, text.len - host.len - 1 }, &port) < 0)
		return false;
	if (str_starts(host, "[") && str_ends(host, "]"))
		host = (struct str){ host.p + 1, host.len - 2 };
	for (size_t i = 0; i < host.len; i++) /* neither a socket's path nor a list */
		if (!isalnum((uint8_t)host.p[i]) && !strchr(".-_:", host.p[i]))
			return false;
	uri->port = (int)port;
	return host.len && port > 0 && port <= UINT16_MAX && decode(host, uri->host);
}

/* As in the JDBC drivers, sslmode overrides the older TLS parameters. Of those, the strictest counts. */
static int parse_parameters(struct str rest, struct jdbc_uri *uri, json_t *ignored, struct err *err)
{
	static const struct {
		const char *text;
		int tls;
	} modes[] = {
		{ "sslmode=disable", JDBC_DISABLE },
		{ "sslMode=DISABLED", JDBC_DISABLE },
		{ "ssl=false", JDBC_DISABLE },
		{ "useSSL=false", JDBC_DISABLE },
		{ "sslmode=allow", JDBC_PREFER },
		{ "sslmode=prefer", JDBC_PREFER },
		{ "sslMode=PREFERRED", JDBC_PREFER },
		{ "verifyServerCertificate=false", JDBC_PREFER },
		{ "sslmode=require", JDBC_REQUIRE },
		{ "sslMode=REQUIRED", JDBC_REQUIRE },
		{ "sslMode=trust", JDBC_REQUIRE },
		{ "useSSL=true", JDBC_REQUIRE },
		{ "requireSSL=true", JDBC_REQUIRE },
		{ "sslmode=verify-ca", JDBC_VERIFY_CA },
		{ "sslMode=VERIFY_CA", JDBC_VERIFY_CA },
		{ "verifyServerCertificate=true", JDBC_VERIFY_CA },
		{ "sslmode=verify-full", JDBC_VERIFY_FULL },
		{ "sslMode=VERIFY_IDENTITY", JDBC_VERIFY_FULL },
		{ "ssl=true", JDBC_VERIFY_FULL },
	};
	static const char *const sensitive[] = { "ssl", "tls", "certificate", "password" };
	int levels[2] = { -1, -1 }; /* by the older parameters, and by sslmode */
	bool has_ca = false;
	for (struct str value, key; str_split(&rest, '&', &value);) {
		bool known = !value.len;
		for (size_t i = 0; !known && i < ARRAY_LEN(modes); i++) {
			int *level = &levels[strncasecmp(modes[i].text, "sslmode", 7) == 0];
			if ((known = str_caseeqs(value, modes[i].text)) && modes[i].tls > *level)
				*level = modes[i].tls;
		}
		(void)str_split(&value, '=', &key);
		has_ca |= !known && str_eqs(key, "sslrootcert");
		if (known || (str_eqs(key, "sslrootcert") && decode(value, uri->ca_file)))
			continue;
		autofree char *name = str_dup(key);
		for (size_t i = 0; i < ARRAY_LEN(sensitive); i++)
			if (strcasestr(name, sensitive[i]))
				return err_set(err, -EINVAL,
				               "the parameter %s of \"jdbc_uri\", or its value, is "
				               "not supported; use sslmode, sslrootcert and the "
				               "property \"password\"",
				               name);
		json_array_append_new(ignored, json_string(name));
	}
	const int tls = levels[levels[1] >= 0];
	if (has_ca && tls < JDBC_VERIFY_CA)
		return err_set(err, -EINVAL, "sslrootcert needs sslmode=verify-ca or verify-full");
	uri->tls = tls < 0 ? JDBC_PREFER : (enum jdbc_tls)tls;
	return 0;
}

int jdbc_uri_parse(struct str text, struct jdbc_uri *ret, json_t *ignored, struct err *err)
{
	struct str path = { 0 }, part = { 0 };
	*ret = (struct jdbc_uri){ .postgres = str_starts(text, "jdbc:postgresql://"),
		                  .ca_file = "/etc/ssl/certs/ca-certificates.crt" };
	const char *trusted = fd_bundle_ca_file();
	if (trusted)
		(void)snprintf(ret->ca_file, sizeof(ret->ca_file), "%s", trusted);
	bool known = ret->postgres || str_starts(text, "jdbc:mysql://") ||
	             str_starts(text, "jdbc:mariadb://");
	(void)str_split(&text, '?', &path);
	for (int i = 0; i < 3; i++)
		(void)str_split(&path, '/', &part);
	/* Parameters after a wrong separator would be stored and shown, with any password. */
	const bool misplaced = path.len && memchr(path.p, '=', path.len);
	if (!known || misplaced || !parse_server(part, ret) || !decode(path, ret->database))
		return err_set(err, -EINVAL,
		               "\"jdbc_uri\" must be jdbc:postgresql://HOST:PORT/DATABASE or "
		               "jdbc:mysql://HOST:PORT");
	return parse_parameters(text, ret, ignored, err);
}

void jdbc_add_literal(struct buf *out, bool postgres, const char *text)
{
	(void)buf_adds(out, postgres ? "E'" : "_utf8mb4 ");
	if (!postgres && *text && !strchr(text, '\\')) {
		buf_add_quoted(out, text, '\'');
		return;
	}
	(void)buf_adds(out, postgres ? "" : "X'");
	for (const char *p = text; *p; p++)
		if (!postgres)
			(void)buf_addf(out, "%02x", (uint8_t)*p);
		else
			(void)buf_add(out, (char[]){ *p, *p }, *p == '\'' || *p == '\\' ? 2 : 1);
	(void)buf_addc(out, '\'');
}

int jdbc_run(const struct jdbc_query *q, struct err *err)
{
	struct jdbc_uri uri;
	int rc = jdbc_uri_parse(str_of(data_text(q->source, "jdbc_uri")), &uri, NULL, err);
	return rc < 0 ? rc : (uri.postgres ? jdbc_run_postgres : jdbc_run_mysql)(q, &uri, err);
}
