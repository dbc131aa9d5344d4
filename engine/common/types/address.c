#include "engine/common/types/address.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/mem.h"

static int digit_of(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	return isxdigit((unsigned char)c) ? tolower((unsigned char)c) - 'a' + 10 : 99;
}

static void decode(struct str s, struct buf *out)
{
	for (size_t i = 0; i < s.len; i++) {
		bool code = s.p[i] == '%' && i + 2 < s.len && digit_of(s.p[i + 1]) < 16 &&
		            digit_of(s.p[i + 2]) < 16;
		(void)buf_addc(out, code ? (char)(digit_of(s.p[i + 1]) * 16 + digit_of(s.p[i + 2]))
		                         : s.p[i]);
		i += code ? 2 : 0;
	}
}

bool types_url_parameter(struct str url, struct str name, struct buf *out)
{
	const char *from = memchr(url.p, '?', url.len), *hash = memchr(url.p, '#', url.len);
	struct str item;
	if (!from || memchr(url.p, ' ', url.len) || (hash && hash < from))
		return false;
	struct str rest = { from + 1, (size_t)((hash ? hash : url.p + url.len) - from) - 1 };
	while (str_split(&rest, '&', &item)) {
		const char *equals = memchr(item.p, '=', item.len);
		size_t n = equals ? (size_t)(equals - item.p) : item.len;
		if (!str_eq((struct str){ item.p, n }, name))
			continue;
		if (equals)
			decode((struct str){ equals + 1, item.len - n - 1 }, out);
		return !out->overflow;
	}
	return false;
}

/* What stands before the sign, which goes with it; all of rest when there is none. */
static struct str cut(struct str *rest, const char *sign)
{
	const char *at = memmem(rest->p, rest->len, sign, strlen(sign));
	const struct str before = { rest->p, at ? (size_t)(at - rest->p) : rest->len };
	size_t n = at ? before.len + strlen(sign) : rest->len;
	*rest = (struct str){ rest->p + n, rest->len - n };
	return before;
}

bool types_url_part(struct str url, struct str part, struct str *ret)
{
	enum { PROTOCOL, HOST, PORT, PATH, QUERY, REF, AUTHORITY, USERINFO, FILE_ };
	static const char *const names[] = { "PROTOCOL", "HOST",      "PORT",     "PATH", "QUERY",
		                             "REF",      "AUTHORITY", "USERINFO", "FILE" };
	struct str parts[ARRAY_LEN(names)] = { 0 }, rest = url;
	if (!memmem(url.p, url.len, "://", 3) || memchr(url.p, ' ', url.len))
		return false;
	parts[PROTOCOL] = cut(&rest, "://");
	const struct str whole = cut(&rest, "#");
	parts[REF] = rest;
	rest = whole;
	struct str path = cut(&rest, "?");
	parts[QUERY] = rest;
	const char *slash = memchr(path.p, '/', path.len);
	size_t host = slash ? (size_t)(slash - path.p) : path.len;
	parts[AUTHORITY] = (struct str){ path.p, host };
	parts[PATH] = (struct str){ path.p + host, path.len - host };
	parts[FILE_] = (struct str){ path.p + host, whole.len - host };
	rest = parts[AUTHORITY];
	if (memchr(rest.p, '@', rest.len))
		parts[USERINFO] = cut(&rest, "@");
	parts[HOST] = cut(&rest, ":");
	parts[PORT] = rest;
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (str_caseeqs(part, names[i])) {
			*ret = parts[i];
			return ret->len > 0 || i == PATH || i == FILE_;
		}
	}
	return false;
}

bool types_inet_aton(struct str text, int64_t *ret)
{
	struct str rest = str_trim(text), part;
	uint64_t n;
	int parts = 0;
	for (*ret = 0; rest.len && str_split(&rest, '.', &part); parts++) {
		if (str_to_u64(part, &n) < 0 || n > 255)
			return false;
		*ret = *ret * 256 + (int64_t)n;
	}
	return parts == 4;
}
