/* The functions of regular expressions. A pattern that cannot be rewritten for RE2 runs as it is, with a mark for which
 * translate/untranslated_regexp.c adds a check. */
#include <ctype.h>

#include "engine/parser/trino/pattern.h"
#include "engine/parser/trino/trino_priv.h"

/* Noncharacters. Three mark a match, the end of its text and the end of its replacement. */
#define MATCH "duck_chr(64976)"
#define MATCH_END "duck_chr(64977)"
#define REPLACEMENT_END "duck_chr(64978)"
#define SEPARATOR "duck_chr(1114111)"

enum { ARGS_MAX = 4 };

struct regexp {
	struct trino *p;
	struct trino_call call;
	const char *args[ARGS_MAX];
	struct trino_pattern pattern;
};

/* Returns the value of a translated string literal, or NULL for any other expression. */
static const char *unquoted(struct trino *p, const char *e)
{
	TRINO_LIST(b);
	if (*e++ != '\'')
		return NULL;
	for (; *e && (*e != '\'' || e[1] == '\''); e++) {
		e += strchr("'\\", *e) && e[1];
		(void)buf_addc(&b, *e);
	}
	return *e && !e[1] ? trino_text(p, "%s", buf_cstr(&b)) : NULL;
}

static const char *quoted(struct trino *p, const char *text)
{
	TRINO_LIST(b);
	for (; *text; text++)
		(void)buf_add(&b, (char[]){ *text, *text }, strchr("'\\", *text) ? 2 : 1);
	return trino_text(p, "'%s'", buf_cstr(&b));
}

/* == replacements ============================================================================================ */
/* Reads the group name in braces or the longest group number after a $. Returns SIZE_MAX if there is no such group. */
static size_t take_group(const struct trino_pattern *pattern, const char **text)
{
	const char *end = **text == '{' ? strchr(*text, '}') : NULL;
	for (size_t i = 1; end && i <= TRINO_GROUPS_MAX; i++) {
		if (!pattern->names[i].len ||
		    !str_eq(pattern->names[i],
		            (struct str){ *text + 1, (size_t)(end - *text) - 1 }))
			continue;
		*text = end + 1;
		return i;
	}
	const char *start = *text;
	size_t group = 0;
	while (isdigit((unsigned char)**text) &&
	       group * 10 + (size_t)(**text - '0') <= pattern->groups)
		group = group * 10 + (size_t)(*(*text)++ - '0');
	return *text == start ? SIZE_MAX : group;
}

/* Rewrites each group reference with one digit, and sets *ret_for_empty to the replacement of an empty match. Returns false if RE2
 * cannot express the replacement. */
static bool resolve_groups(struct regexp *r, const char *text, const char **ret_for_empty)
{
	TRINO_LIST(whole);
	TRINO_LIST(bare);
	while (*text) {
		if (*text == '$') {
			text++;
			const size_t group = take_group(&r->pattern, &text);
			if (group > TRINO_GROUPS_MAX)
				return false;
			(void)buf_addf(&whole, "$%zu", group);
			continue;
		}
		const size_t n = *text == '\\' ? 2 : 1;
		if (n == 2 && !text[1])
			return false;
		(void)buf_add(&whole, text, n);
		(void)buf_add(&bare, text, n);
		text += n;
	}
	r->args[2] = quoted(r->p, buf_cstr(&whole));
	*ret_for_empty = bare.len ? quoted(r->p, buf_cstr(&bare)) : NULL;
	return true;
}

static const char *replaced(struct regexp *r, const char *text, const char *pattern,
                            const char *replacement)
{
	return trino_listed_function(
		r->p, &(struct trino_call){ .at = r->call.at,
	                                    .name = "regexp_replace",
	                                    .args = (const char *[]){ text, pattern, replacement },
	                                    .n = 3 });
}

/* RE2 skips an empty match directly after another match. If the pattern matches everywhere, there is one wherever no other
 * match starts. */
static const char *with_empty_matches(struct regexp *r, const char *replacement,
                                      const char *for_empty)
{
	struct trino *p = r->p;
	const char *text = replaced(
		r, r->args[0], r->args[1],
		trino_text(p, "concat(" MATCH ", '$0', " MATCH_END ", %s, " REPLACEMENT_END ")",
	                   replacement));
	text = replaced(
		r, text,
		quoted(p,
	               "(\\x{FDD0}[^\\x{FDD1}]+\\x{FDD1}[^\\x{FDD2}]*\\x{FDD2})($|[^\\x{FDD0}])"),
		trino_text(p, "concat('$1', %s, '$2')", for_empty));
	return replaced(r, text, quoted(p, "\\x{FDD0}[^\\x{FDD1}]*\\x{FDD1}|\\x{FDD2}"), "''");
}

static bool may_skip_matches(const struct trino_pattern *pattern)
{
	return pattern->consumes && pattern->empty >= TRINO_EMPTY_SOMEWHERE;
}

/* replace() and split() return NULL if RE2 could give another result. */
static const char *replace(struct regexp *r)
{
	const char *literal = unquoted(r->p, r->args[2]), *for_empty = NULL;
	if (literal ? !resolve_groups(r, literal, &for_empty)
	            : may_skip_matches(&r->pattern) || r->pattern.has_names ||
	                      r->pattern.groups > TRINO_GROUPS_MAX)
		return NULL;
	if (!for_empty || !may_skip_matches(&r->pattern))
		return trino_listed_function(r->p, &r->call);
	return r->pattern.empty == TRINO_EMPTY_EVERYWHERE
	               ? with_empty_matches(r, r->args[2], for_empty)
	               : NULL;
}

static const char *split(struct regexp *r)
{
	if (!may_skip_matches(&r->pattern))
		return trino_listed_function(r->p, &r->call);
	return r->pattern.empty == TRINO_EMPTY_EVERYWHERE
	               ? trino_text(r->p, "split(%s, " SEPARATOR ")",
	                            with_empty_matches(r, SEPARATOR, SEPARATOR))
	               : NULL;
}

/* == calls =================================================================================================== */
static const char *hide_newlines(struct trino *p, const char *e)
{
	return trino_text(
		p, "duck_regexp_replace(replace(%s, '\\n', duck_chr(%d)), '\\\\x{%X}$', '\\n')", e,
		TRINO_INNER_NEWLINE, (unsigned)TRINO_INNER_NEWLINE);
}

static const char *restore_newlines(struct trino *p, const char *e)
{
	return trino_text(p, "replace(%s, duck_chr(%d), '\\n')", e, TRINO_INNER_NEWLINE);
}

static const char *exactly(struct trino *p, const struct trino_call *c)
{
	TRINO_LIST(re2);
	struct regexp r = { .p = p, .call = *c };
	const char *joni = unquoted(p, c->args[1]);
	if (!joni || !trino_pattern_rewrite(str_of(joni), trino_is_called(c, "REGEXP_LIKE"), &re2,
	                                    &r.pattern))
		return NULL;
	for (size_t i = 0; i < c->n; i++)
		r.args[i] = c->args[i];
	r.call.args = r.args;
	r.args[1] = quoted(p, buf_cstr(&re2));
	if (r.pattern.hides_newlines)
		r.args[0] = hide_newlines(p, r.args[0]);
	const char *e = trino_is_called(c, "REGEXP_REPLACE") && c->n == 3 ? replace(&r)
	                : trino_is_called(c, "REGEXP_SPLIT") && c->n == 2
	                        ? split(&r)
	                        : trino_listed_function(p, &r.call);
	if (!e || !r.pattern.hides_newlines ||
	    trino_is_called(c, "REGEXP_LIKE REGEXP_COUNT REGEXP_POSITION"))
		return e;
	return trino_is_called(c, "REGEXP_SPLIT REGEXP_EXTRACT_ALL")
	               ? trino_text(p, "duck_list_transform(%s, _x -> (%s))", e,
	                            restore_newlines(p, "_x"))
	               : restore_newlines(p, e);
}

const char *trino_regexp(struct trino *p, const struct trino_call *c)
{
	/* With more arguments, they are StarRocks' functions. */
	const size_t most = trino_is_called(c, "REGEXP_POSITION") ? ARGS_MAX
	                    : trino_is_called(c, "REGEXP_EXTRACT REGEXP_EXTRACT_ALL REGEXP_REPLACE")
	                            ? 3
	                    : trino_is_called(c, "REGEXP_COUNT REGEXP_LIKE REGEXP_SPLIT") ? 2
	                                                                                  : 0;
	if (c->n < 2 || c->n > most)
		return NULL;
	const char *e = exactly(p, c);
	return e ? e : trino_text(p, TRINO_DIFFERS("%s", "regexp"), trino_listed_function(p, c));
}
