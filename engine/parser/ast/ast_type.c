/* Types in a tree, from DuckDB's names of them: DECIMAL(10,2), INTEGER[], MAP(VARCHAR, DATE), STRUCT("a" BIGINT). */
#include <string.h>
#include <strings.h>

#include "engine/parser/ast/ast.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

static json_t *made(struct str name, json_t *children)
{
	autofree char *text = xstrndup(name.p, name.len);
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:o}", "class", "TYPE", "type", "TYPE",
	                 "alias", "", "catalog", "", "schema", "", "type_name", text, "children",
	                 children);
}

static bool starts(struct str *s, const char *what)
{
	if (!str_starts(*s, what))
		return false;
	*s = str_trim((struct str){ s->p + strlen(what), s->len - strlen(what) });
	return true;
}

/* "a ""b""" and the blank behind it. */
static char *field_name(struct str *s)
{
	char *name = xcalloc(s->len + 1, 1), *to = name;
	for (size_t i = 1; i < s->len; i++) {
		if (s->p[i] == '"' && (i + 1 == s->len || s->p[i + 1] != '"')) {
			*s = str_trim((struct str){ s->p + i + 1, s->len - i - 1 });
			break;
		}
		i += s->p[i] == '"';
		*to++ = s->p[i];
	}
	return name;
}

static json_t *type(struct str *s);

static json_t *parts(struct str *s)
{
	json_t *children = json_array();
	do {
		autofree char *name = s->len && *s->p == '"' ? field_name(s) : NULL;
		json_t *child = type(s);
		json_array_append_new(children, name ? ast_alias(child, name) : child);
	} while (starts(s, ","));
	(void)starts(s, ")");
	return children;
}

static json_t *numbers(struct str *s)
{
	json_t *children = json_array();
	const char *end = memchr(s->p, ')', s->len);
	struct str rest = { s->p, end ? (size_t)(end - s->p) : s->len }, arg;
	int64_t n;
	*s = (struct str){ s->p + rest.len, s->len - rest.len };
	while (str_split(&rest, ',', &arg)) {
		if (str_to_i64(str_trim(arg), &n) == 0)
			json_array_append_new(children, ast_new_int(n));
	}
	(void)starts(s, ")");
	return children;
}

static json_t *type(struct str *s)
{
	size_t n = 0;
	json_t *t;
	while (n < s->len && !strchr("([,)", s->p[n]))
		n++;
	const struct str name = { s->p, n };
	*s = (struct str){ s->p + n, s->len - n };
	if (!starts(s, "("))
		t = made(name, json_array());
	else
		t = made(name,
		         str_eqs(name, "MAP") || str_eqs(name, "STRUCT") ? parts(s) : numbers(s));
	while (starts(s, "[]"))
		t = made(STR_LIT("list"), json_pack("[o]", t));
	return t;
}

json_t *ast_new_type(const char *name)
{
	struct str s = str_of(name);
	return type(&s);
}

int ast_type_text(const json_t *t, struct buf *out)
{
	const json_t *inside = json_object_get(t, "children");
	const char *name = ast_str(t, "type_name");
	size_t i;
	json_t *part;
	int64_t n;
	if (strcasecmp(name, "list") == 0) {
		(void)ast_type_text(json_array_get(inside, 0), out);
		return buf_adds(out, "[]");
	}
	(void)buf_addf(out, "%s%s", name, json_array_size(inside) ? "(" : "");
	json_array_foreach((json_t *)(uintptr_t)inside, i, part)
	{
		bool number = ast_int(part, &n);
		(void)buf_adds(out, i == 0 ? "" : number ? "," : ", ");
		if (number) {
			(void)buf_addf(out, "%d", (int)n);
			continue;
		}
		if (*ast_str(part, "alias")) {
			(void)buf_addc(out, '"');
			for (const char *c = ast_str(part, "alias"); *c; c++)
				(void)buf_addf(out, *c == '"' ? "\"%c" : "%c", *c);
			(void)buf_adds(out, "\" ");
		}
		(void)ast_type_text(part, out);
	}
	return buf_adds(out, json_array_size(inside) ? ")" : "");
}
