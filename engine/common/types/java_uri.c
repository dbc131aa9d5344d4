/* java.net.URI (RFC 2396), URLEncoder and URLDecoder. */
#include <ctype.h>
#include <stdlib.h>

#include "engine/common/types/java_text.h"

/* Takes the text before the first of these characters. */
static struct str take_until(struct str *rest, const char *stops)
{
	struct str part = { rest->p, 0 };
	while (part.len < rest->len && !strchr(stops, part.p[part.len]))
		part.len++;
	*rest = (struct str){ rest->p + part.len, rest->len - part.len };
	return part;
}

static bool take(struct str *rest, const char *prefix)
{
	const size_t n = str_starts(*rest, prefix) ? strlen(prefix) : 0;
	*rest = (struct str){ rest->p + n, rest->len - n };
	return n > 0;
}

static bool is_alphanumeric(struct str s, const char *also)
{
	for (size_t i = 0; i < s.len; i++)
		if (!isalnum((unsigned char)s.p[i]) && !strchr(also, s.p[i]))
			return false;
	return true;
}

static bool is_escape(struct str s, size_t at)
{
	return at + 2 < s.len && isxdigit((unsigned char)s.p[at + 1]) &&
	       isxdigit((unsigned char)s.p[at + 2]);
}

static bool is_legal(struct str s, const char *forbidden)
{
	for (size_t i = 0; i < s.len; i++)
		if (iscntrl((unsigned char)s.p[i]) || strchr(" \"#<>\\^`{|}", s.p[i]) ||
		    strchr(forbidden, s.p[i]) || (s.p[i] == '%' && !is_escape(s, i)))
			return false;
	return true;
}

/* Returns true for a name whose last label starts with a letter, or an IPv4 address. */
static bool is_host(struct str host)
{
	size_t labels = 0, numbers = 0;
	struct str label = { 0 };
	host.len -= host.len > 1 && str_ends(host, ".");
	for (struct str rest = host; str_split(&rest, '.', &label); labels++) {
		uint64_t n = 0;
		if (!label.len || !is_alphanumeric(label, "-") || str_starts(label, "-") ||
		    str_ends(label, "-"))
			return false;
		numbers += str_to_u64(label, &n) == 0 && n <= UINT8_MAX;
	}
	return labels == 1 || (labels == 4 && numbers == 4) ||
	       (label.len && isalpha((unsigned char)*label.p));
}

/* An authority that is no server's is legal, but has no host. */
static bool parse_authority(struct str authority, struct types_java_uri *ret)
{
	const char *at = memchr(authority.p, '@', authority.len);
	struct str rest =
		at ? (struct str){ at + 1, (size_t)(authority.p + authority.len - at - 1) }
		   : authority;
	const bool bracketed = str_starts(rest, "[");
	struct str host = take_until(&rest, bracketed ? "]" : ":");
	host.len += take(&rest, "]");
	uint64_t port = 0;
	const bool has_port = take(&rest, ":") && rest.len;
	const bool is_server =
		(bracketed ? str_ends(host, "]") : is_host(host)) &&
		(has_port ? str_to_u64(rest, &port) == 0 && port <= INT32_MAX : !rest.len);
	if (is_server)
		ret->host = host;
	if (is_server && has_port)
		ret->port = rest;
	return is_legal(authority, is_server ? "" : "[]");
}

bool types_java_uri_of(struct str text, struct types_java_uri *ret)
{
	*ret = (struct types_java_uri){ 0 };
	struct str rest = take_until(&text, "#"), after = rest;
	if (take(&text, "#"))
		ret->fragment = text;
	const struct str scheme = take_until(&after, ":/?");
	if (!is_legal(text, "") || !is_legal(rest, "") || (text.len && !ret->fragment.p))
		return false;
	if (take(&after, ":")) {
		if (!scheme.len || !isalpha((unsigned char)*scheme.p) ||
		    !is_alphanumeric(scheme, "+-.") || !after.len)
			return false;
		ret->scheme = scheme;
		rest = after;
		if (!str_starts(rest, "/")) /* opaque, as in mailto:a@example.com */
			return true;
	}
	if (take(&rest, "//") && (!rest.len || !parse_authority(take_until(&rest, "/?"), ret)))
		return false;
	ret->path = take_until(&rest, "?");
	if (take(&rest, "?"))
		ret->query = rest;
	return is_legal(ret->path, "[]");
}

bool types_java_uri_decode(struct str text, bool form, struct buf *out)
{
	enum { HEXADECIMAL = 16 };
	for (size_t i = 0; i < text.len; i++) {
		char c = (char)(form && text.p[i] == '+' ? ' ' : text.p[i]);
		if (c == '%' && !is_escape(text, i))
			return false;
		if (c == '%') {
			c = (char)strtol((char[]){ text.p[i + 1], text.p[i + 2], '\0' }, NULL,
			                 HEXADECIMAL);
			i += 2;
		}
		(void)buf_addc(out, c);
	}
	return true;
}

void types_java_uri_encode(struct str text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		const unsigned char c = (unsigned char)text.p[i];
		if (isalnum(c) || (c && strchr(" *-._", c)))
			(void)buf_addc(out, (char)(c == ' ' ? '+' : c));
		else
			(void)buf_addf(out, "%%%02X", c);
	}
}
