/* Arrays, maps and structs taken apart, one level at a time, and put together. */
#include "engine/common/types/parts.h"
#include "engine/common/types/names.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/str.h"

enum { TYPE_TEXT = 64 * 1024 };

/* The type that begins at s, in either spelling, up to a comma or the end of what is around it. */
static char *take_type(const char **s)
{
	const char *from = *s, *at = from;
	bool quoted = false;
	for (int deep = 0; *at && (deep > 0 || quoted || !strchr(",)>", *at)); at++) {
		quoted ^= *at == '"';
		deep += !quoted && strchr("(<", *at);
		deep -= !quoted && strchr(")>", *at);
	}
	*s = at + (*at == ',' ? strspn(at, ", ") : strlen(at));
	return xstrndup(from, (size_t)(at - from));
}

/* "a ""b""" and the blank behind it. */
static char *take_name(const char **s)
{
	char *name = xcalloc(strlen(*s) + 1, 1), *to = name;
	const char *at = *s + 1;
	for (; *at && (*at != '"' || at[1] == '"'); at++)
		*to++ = *(at += *at == '"');
	*s = at + strnlen(at, 2);
	return name;
}

struct types_parts types_split(const char *duck, const char *declared)
{
	struct types_parts p = { 0 };
	const struct str text = str_of(duck);
	p.shape = text.len > 2 && str_ends(text, "[]")                     ? TYPES_ARRAY
	          : str_starts(text, "MAP(")                               ? TYPES_MAP
	          : str_starts(text, "STRUCT(\"") && types_is_nested(duck) ? TYPES_STRUCT
	                                                                   : TYPES_LEAF;
	const char *arguments = declared ? strchr(declared, '<') : NULL;
	arguments = arguments ? arguments + 1 : NULL;
	if (p.shape == TYPES_ARRAY)
		vec_push(&p.of, (struct types_part){ .type = xstrndup(duck, text.len - 2),
		                                     .declared = arguments ? take_type(&arguments)
		                                                           : NULL });
	for (const char *at = p.shape >= TYPES_MAP ? strchr(duck, '(') + 1 : ""; *at;) {
		struct types_part one = { .name = p.shape == TYPES_STRUCT ? take_name(&at) : NULL };
		one.type = take_type(&at);
		if (arguments && one.name)
			arguments += strnlen(arguments, strlen(one.name) + 1);
		one.declared = arguments ? take_type(&arguments) : NULL;
		vec_push(&p.of, one);
	}
	return p;
}

void types_part_clear(struct types_part *p)
{
	free(p->name);
	free(p->type);
	free(p->declared);
}

void types_parts_clear(struct types_parts *p)
{
	for (size_t i = 0; i < p->of.n; i++)
		types_part_clear(&p->of.v[i]);
	vec_free(&p->of);
}

void types_part_set(struct types_part *p, char *type)
{
	free(p->type);
	p->type = type;
}

char *types_join(const struct types_parts *p)
{
	_cleanup_buf_ struct buf out = BUF_INIT(TYPE_TEXT);
	(void)buf_adds(&out, p->shape == TYPES_MAP      ? "MAP("
	                     : p->shape == TYPES_STRUCT ? "STRUCT("
	                                                : "");
	for (size_t i = 0; i < p->of.n; i++) {
		(void)buf_adds(&out, i ? ", " : "");
		if (p->of.v[i].name)
			buf_add_quoted(&out, p->of.v[i].name, '"');
		(void)buf_addf(&out, "%s%s", p->of.v[i].name ? " " : "", p->of.v[i].type);
	}
	(void)buf_adds(&out, p->shape == TYPES_ARRAY ? "[]" : ")");
	return xstrdup(out.overflow ? "" : buf_cstr(&out));
}

char *types_join_declared(const struct types_parts *p)
{
	_cleanup_buf_ struct buf out = BUF_INIT(TYPE_TEXT);
	(void)buf_adds(&out, p->shape == TYPES_MAP      ? "map<"
	                     : p->shape == TYPES_STRUCT ? "struct<"
	                                                : "array<");
	for (size_t i = 0; i < p->of.n; i++) {
		const struct types_part *one = &p->of.v[i];
		(void)buf_addf(&out, "%s%s%s%s",
		               !i          ? ""
		               : one->name ? ", "
		                           : ",",
		               one->name ? one->name : "", one->name ? " " : "", one->declared);
	}
	(void)buf_addc(&out, '>');
	return xstrdup(out.overflow ? "" : buf_cstr(&out));
}

static void copy_text(const char **from, size_t n, struct buf *out)
{
	n = strnlen(*from, n);
	(void)buf_add(out, *from, n);
	*from += n;
}

static bool is_plain_name(const char *name)
{
	for (const char *c = name; *c; c++)
		if (*c != '_' && !(c == name ? isalpha : isalnum)((unsigned char)*c))
			return false;
	return true;
}

/* Only duck tells where a name in declared ends. */
static void quote_fields(const char *duck, const char **declared, struct buf *out)
{
	copy_text(declared, strcspn(*declared, "<(,>"), out);
	if (**declared == '(')
		copy_text(declared, strcspn(*declared, ")") + 1, out);
	if (**declared != '<')
		return;
	_cleanup_types_parts_ struct types_parts p = types_split(duck, NULL);
	for (size_t i = 0; i < p.of.n; i++) {
		const char *name = p.of.v[i].name;
		copy_text(declared, i && name ? strlen(", ") : 1, out);
		if (name && !is_plain_name(name)) {
			buf_add_quoted(out, name, '`');
			*declared += strnlen(*declared, strlen(name));
		}
		quote_fields(p.of.v[i].type, declared, out);
	}
	copy_text(declared, 1, out);
}

char *types_declared_sql(const char *duck, const char *declared)
{
	_cleanup_buf_ struct buf out = BUF_INIT(TYPE_TEXT);
	quote_fields(duck, &declared, &out);
	return xasprintf("%s%s", buf_cstr(&out), declared);
}

size_t types_find(const struct types_parts *p, const char *name)
{
	size_t i = 0;
	while (i < p->of.n && !(p->of.v[i].name && str_caseeqs(str_of(p->of.v[i].name), name)))
		i++;
	return i;
}

bool types_pair(const struct types_parts *a, const struct types_parts *b, size_t i, size_t *ret)
{
	bool by_name = a->shape == TYPES_STRUCT;
	if (a->shape == TYPES_LEAF || a->shape != b->shape || a->of.n != b->of.n)
		return false;
	for (size_t k = 0; by_name && k < b->of.n; k++)
		by_name = types_find(a, b->of.v[k].name) < a->of.n;
	*ret = by_name ? types_find(a, b->of.v[i].name) : i;
	return true;
}

char *types_text(struct types_type t)
{
	char name[32];
	types_print(t, name, sizeof(name));
	return xstrdup(t.nested               ? t.nested
	               : t.kind == TYPES_JSON ? TYPES_JSON_LEAF
	               : t.kind == TYPES_TIME ? TYPES_TIME_LEAF
	               : t.kind == TYPES_NULL ? TYPES_NULL_LEAF
	                                      : name);
}

char *types_marked(const char *duck, const char *declared)
{
	_cleanup_types_parts_ struct types_parts p = types_split(duck, declared);
	if (p.shape == TYPES_LEAF)
		return xstrdup(types_kind_declared(declared) == TYPES_JSON ? TYPES_JSON_LEAF
		                                                           : duck);
	for (size_t i = 0; i < p.of.n; i++)
		types_part_set(&p.of.v[i], types_marked(p.of.v[i].type, p.of.v[i].declared));
	return types_join(&p);
}

char *types_with_leaves(const char *duck, const char *json, const char *other)
{
	_cleanup_types_parts_ struct types_parts p = types_split(duck, NULL);
	if (p.shape == TYPES_LEAF)
		return xstrdup(strcmp(duck, TYPES_JSON_LEAF) == 0   ? json
		               : other                              ? other
		               : strcmp(duck, TYPES_TIME_LEAF) == 0 ? "BIGINT"
		                                                    : duck);
	for (size_t i = 0; i < p.of.n; i++)
		types_part_set(&p.of.v[i],
		               p.shape == TYPES_MAP && i == 0 && other
		                       ? xstrdup("VARCHAR")
		                       : types_with_leaves(p.of.v[i].type, json, other));
	return types_join(&p);
}

bool types_has_time(struct types_type t)
{
	return t.kind == TYPES_TIME ||
	       (t.nested && strstr(t.nested, TYPES_TIME_LEAF) && types_holds(t.nested, TYPES_TIME));
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the nesting of types */
char *types_without_time(const char *duck)
{
	_cleanup_types_parts_ struct types_parts p = types_split(duck, NULL);
	if (p.shape == TYPES_LEAF)
		return xstrdup(strcmp(duck, TYPES_TIME_LEAF) == 0 ? "VARCHAR" : duck);
	for (size_t i = 0; i < p.of.n; i++)
		types_part_set(&p.of.v[i], types_without_time(p.of.v[i].type));
	return types_join(&p);
}

/* Of row(1, 2), which has no names of its own. */
static bool is_numbered(const struct types_parts *p)
{
	return p->of.n && p->of.v[0].name && strcmp(p->of.v[0].name, "col1") == 0;
}

char *types_narrowed(const char *duck)
{
	const struct types_type t = types_parse(duck);
	if (t.kind == TYPES_DECIMAL256)
		return types_text(types_sum(types_decimal(TYPES_DECIMAL_MAX, t.scale)));
	if (!t.nested)
		return xstrdup(duck);
	_cleanup_types_parts_ struct types_parts p = types_split(duck, NULL);
	for (size_t i = 0; i < p.of.n; i++)
		types_part_set(&p.of.v[i], types_narrowed(p.of.v[i].type));
	return types_join(&p);
}

char *types_unify_nested(const char *a, const char *b)
{
	struct types_type x = types_parse(a), y = types_parse(b), met;
	if (x.kind == TYPES_NULL || y.kind == TYPES_NULL || strcmp(a, b) == 0)
		return xstrdup(x.kind == TYPES_NULL ? b : a);
	if (!x.nested || !y.nested)
		return types_unify(TYPES_ONE_COLUMN, x, y, &met) && met.kind != TYPES_UNKNOWN
		               ? types_text(met)
		               : NULL;
	_cleanup_types_parts_ struct types_parts first = types_split(a, NULL),
						 second = types_split(b, NULL);
	struct types_parts *named = is_numbered(&first) ? &second : &first,
			   *other = named == &first ? &second : &first;
	for (size_t i = 0, at = 0; i < named->of.n; i++) {
		char *one = types_pair(other, named, i, &at)
		                    ? types_unify_nested(named->of.v[i].type, other->of.v[at].type)
		                    : NULL;
		if (!one)
			return NULL;
		types_part_set(&named->of.v[i], one);
	}
	return types_join(named);
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the nesting of types */
bool types_holds(const char *duck, enum types_kind kind)
{
	if (!types_is_nested(duck))
		return types_kind_of(duck) == kind;
	_cleanup_types_parts_ struct types_parts p = types_split(duck, NULL);
	bool holds = false;
	for (size_t i = 0; !holds && i < p.of.n; i++)
		holds = types_holds(p.of.v[i].type, kind);
	return holds;
}
