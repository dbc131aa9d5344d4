/* Finds values in JSON text without building a tree. */
#include "engine/common/types/json_path.h"

#include "engine/common/types/json_priv.h"

/* Over one value, which is looked at no closer than its end needs. */
static bool skip(struct reader *r)
{
	size_t open = 0;
	struct str plain;
	do {
		char c = look(r);
		if (!c)
			return false;
		if (c == '"') {
			if (!plain_string(r, &plain) && !types_json_read_string(r, NULL))
				return false;
		} else if (c == '{' || c == '[') {
			open++;
			r->p++;
			continue;
		} else if (c == '}' || c == ']') {
			if (open-- == 0)
				return false;
			r->p++;
		} else if (c == ',' || c == ':') {
			if (open == 0)
				return false;
			r->p++;
			continue;
		} else if (!types_json_read_scalar(r, &plain)) {
			return false;
		}
	} while (open > 0);
	return true;
}

static bool advance(const struct reader *r, struct str *rest)
{
	*rest = (struct str){ r->p, (size_t)(r->end - r->p) };
	return true;
}

bool types_json_skip(struct str *rest)
{
	struct reader r = { rest->p, rest->p + rest->len, 0 };
	return skip(&r) && advance(&r, rest);
}

bool types_json_enter(struct str *rest)
{
	struct reader r = { rest->p, rest->p + rest->len, 0 };
	return accept(&r, '{') && advance(&r, rest);
}

int types_json_next_key(struct str *rest, bool first, struct buf *scratch, struct str *ret_key)
{
	struct reader r = { rest->p, rest->p + rest->len, 0 };
	if (!first)
		(void)accept(&r, ',');
	if (look(&r) != '"')
		return accept(&r, '}') && advance(&r, rest) ? 0 : -1;
	if (!plain_string(&r, ret_key)) {
		buf_reset(scratch);
		if (!types_json_read_string(&r, scratch))
			return -1;
		*ret_key = buf_str(scratch);
	}
	return accept(&r, ':') && look(&r) && advance(&r, rest) ? 1 : -1;
}

bool types_json_is_named(struct str key, struct str name)
{
	size_t at = 0;
	for (size_t i = 0; i < name.len; i++, at++) {
		at += at + 1 < key.len && key.p[at] == '\\' && key.p[at + 1] == '.' &&
		      name.p[i] == '.';
		if (at == key.len || key.p[at] != name.p[i])
			return false;
	}
	return at == key.len;
}

static bool match_key(struct reader *r, struct str key, bool *ret_equal)
{
	struct str name;
	if (plain_string(r, &name)) {
		*ret_equal = name.len <= key.len && types_json_is_named(key, name);
		return true;
	}
	_cleanup_buf_ struct buf decoded = BUF_INIT(TEXT_MAX);
	bool good = types_json_read_string(r, &decoded);
	*ret_equal = types_json_is_named(key, buf_str(&decoded));
	return good;
}

/* To the value of a key, or to item n; false: it is not there. */
static bool step_into(struct reader *r, const struct str *key, uint64_t n)
{
	if (!accept(r, key ? '{' : '['))
		return false;
	for (uint64_t i = 0; !accept(r, key ? '}' : ']'); i++) {
		bool found = !key && i == n;
		if (key && (look(r) != '"' || !match_key(r, *key, &found) || !accept(r, ':')))
			return false;
		if (found)
			return true;
		if (!skip(r))
			return false;
		(void)accept(r, ',');
	}
	return false;
}

bool types_json_next_step(struct str *path, bool bare, struct str *key, uint64_t *n, bool *is_key)
{
	const char *end;
	size_t len;
	*is_key = path->p[0] != '[';
	if (!*is_key) {
		end = memchr(path->p, ']', path->len);
		if (!end || str_to_u64((struct str){ path->p + 1, (size_t)(end - path->p) - 1 }, n))
			return false;
		len = (size_t)(end - path->p) + 1;
	} else if (bare || (path->p[0] == '.' && path->len > 1)) {
		*path = (struct str){ path->p + !bare, path->len - !bare };
		bool quoted = path->p[0] == '"';
		const char *from = path->p + quoted;
		size_t left = path->len - quoted;
		for (len = 0; len < left &&
		              (quoted ? from[len] != '"' : from[len] != '.' && from[len] != '[');
		     len++)
			len += from[len] == '\\' && len + 1 < left && from[len + 1] == '.';
		if (len == 0 || (quoted && len == left))
			return false;
		*key = (struct str){ from, len };
		len += 2 * (size_t)quoted;
	} else {
		return false;
	}
	*path = (struct str){ path->p + len, path->len - len };
	return true;
}

bool types_json_strip_root(struct str *path)
{
	struct str s = *path = str_trim(*path);
	if (!s.len || s.p[0] != '$')
		return true;
	size_t root = s.len > 1 && s.p[1] == '.' && (s.len == 2 || s.p[2] == '[') ? 2 : 1;
	*path = (struct str){ s.p + root, s.len - root };
	return false;
}

bool types_json_steps(struct str path, json_t *steps)
{
	for (bool bare = types_json_strip_root(&path); path.len; bare = false) {
		struct str key = STR_LIT("");
		uint64_t n = 0;
		bool is_key;
		if (!types_json_next_step(&path, bare, &key, &n, &is_key) || n > INT32_MAX)
			return false;
		for (size_t i = 0; i < key.len; i++)
			if (strchr("\"\\[", key.p[i]))
				return false;
		if (json_array_append_new(steps, is_key ? json_stringn(key.p, key.len)
		                                        : json_integer((json_int_t)n)) < 0)
			return false;
	}
	return true;
}

bool types_json_locate(struct str text, struct str path, struct str *ret)
{
	struct reader r = { text.p, text.p + text.len, 0 };
	for (bool bare = types_json_strip_root(&path); path.len; bare = false) {
		struct str key;
		uint64_t n = 0;
		bool is_key;
		if (!types_json_next_step(&path, bare, &key, &n, &is_key) ||
		    !step_into(&r, is_key ? &key : NULL, n))
			return false;
	}
	(void)look(&r);
	const char *from = r.p;
	if (!skip(&r))
		return false;
	*ret = (struct str){ from, (size_t)(r.p - from) };
	return true;
}

bool types_json_find(struct str text, struct str path, struct str *ret)
{
	return types_json_locate(text, path, ret) && *ret->p != 'n';
}

struct str types_json_find_slice(struct str path, uint64_t *from, uint64_t *to)
{
	struct str part, inside, first;
	for ((void)str_split(&path, '[', &part); str_split(&path, '[', &part);) {
		if (!str_split(&part, ']', &inside) || !part.p)
			continue;
		const struct str whole = { inside.p - 1, inside.len + 2 };
		*from = 0;
		*to = UINT64_MAX;
		if (str_eqs(inside, "*") ||
		    (str_split(&inside, ':', &first) && inside.p &&
		     !str_to_u64(str_trim(first), from) && !str_to_u64(str_trim(inside), to)))
			return whole;
	}
	return (struct str){ 0 };
}

static bool find_each(struct str text, struct str path, int level, struct buf *out)
{
	uint64_t first = 0, end = 0;
	const struct str slice = types_json_find_slice(path, &first, &end);
	const char *each = slice.p;
	struct str head = { path.p, each ? (size_t)(each - path.p) : path.len }, value;
	if ((!each && level == 0) || level > TYPES_JSON_LEVELS ||
	    !types_json_find(text, head, &value))
		return false;
	if (!each)
		return buf_add(out, value.p, value.len) == 0;
	struct reader r = { value.p, value.p + value.len, 0 };
	_cleanup_buf_ struct buf rest = BUF_INIT(TEXT_MAX), item = BUF_INIT(TEXT_MAX);
	const char *comma = "";
	(void)buf_addc(&rest, '$');
	(void)buf_add(&rest, each + slice.len, path.len - head.len - slice.len);
	if (!accept(&r, '['))
		return false;
	(void)buf_addc(out, '[');
	for (uint64_t i = 0; !accept(&r, ']'); i++) {
		const char *from = r.p;
		if (!skip(&r))
			return false;
		buf_reset(&item);
		if (i >= first && i < end &&
		    find_each((struct str){ from, (size_t)(r.p - from) },
		              (struct str){ rest.p, rest.len }, level + 1, &item)) {
			(void)buf_addf(out, "%s%s", comma, buf_cstr(&item));
			comma = ", ";
		}
		(void)accept(&r, ',');
	}
	return buf_addc(out, ']') == 0 && !out->overflow;
}

bool types_json_find_each(struct str text, struct str path, struct buf *out)
{
	return find_each(text, path, 0, out);
}

/* == of a value ============================================================================================== */
bool types_json_text(struct str value, struct buf *out)
{
	struct reader r = { value.p, value.p + value.len, 0 };
	if (look(&r) == '"')
		return types_json_read_string(&r, out) && !out->overflow;
	return types_json_normal(value, out);
}

int64_t types_json_length(struct str value)
{
	struct reader r = { value.p, value.p + value.len, 0 };
	char c = look(&r);
	if (c != '{' && c != '[')
		return r.p < r.end;
	char end = (char)(c == '{' ? '}' : ']');
	int64_t n = 0;
	r.p++;
	while (r.p < r.end && !accept(&r, end)) {
		if (!skip(&r) || (c == '{' && (!accept(&r, ':') || !skip(&r))))
			return 0;
		(void)accept(&r, ',');
		n++;
	}
	return n;
}

bool types_json_keys(struct str value, struct buf *out)
{
	struct reader r = { value.p, value.p + value.len, 0 };
	if (!accept(&r, '{'))
		return false;
	(void)buf_addc(out, '[');
	for (bool first = true; !accept(&r, '}'); first = false) {
		(void)buf_adds(out, first ? "" : ", ");
		if (!types_json_read_key(&r, out) || !skip(&r))
			return false;
		(void)accept(&r, ',');
	}
	return buf_addc(out, ']') == 0;
}
