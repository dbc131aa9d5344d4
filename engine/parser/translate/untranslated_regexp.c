#include "engine/parser/translate/untranslated_regexp.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { MACRO_MAX = 4096 };

#define UP_TO_CLASS_MEMBER "(?s)^(\\\\.|[^\\\\])*\\[\\^?\\]?(\\\\.|\\[:\\^?[a-z]+:\\]|[^\\]\\\\])*"

static bool calls(const json_t *e, const char *name)
{
	return data_is(e, "function_name", name);
}

static bool replaces(const json_t *e)
{
	return calls(e, "regexp_replace") || calls(e, "duck_regexp_replace");
}

static bool has_pattern(const json_t *e)
{
	return ast_arg_count(e) >= 2 &&
	       (replaces(e) || calls(e, "regexp_matches") || calls(e, "regexp_position") ||
	        calls(e, "duck_regexp_extract_all"));
}

/* Returns the operand that holds the call in the translations of trino/functions.c. */
static json_t *inner_of(const json_t *e)
{
	if (ast_is(e, "FUNCTION"))
		return ast_argument(e, calls(e, "if") ? 2 : 0);
	return data_get(e, ast_is(e, "CAST") ? "child" : "children.0");
}

json_t *sql_untranslated_regexp(const json_t *e)
{
	if (!calls(e, "trino_like") || !data_is(ast_argument(e, 1), "literal.text", "regexp"))
		return NULL;
	json_t *call = inner_of(e);
	while (call && !has_pattern(call))
		call = inner_of(call);
	return call;
}

static void add_match(struct buf *sql, const char *before, const char *text, const char *pattern)
{
	(void)buf_addf(sql, "%sregexp_matches(%s, '", before, text);
	for (; *pattern; pattern++)
		(void)buf_add(sql, (char[]){ *pattern, *pattern }, *pattern == '\\' ? 2 : 1);
	(void)buf_adds(sql, "')");
}

/* Appends a condition that is true if RE2 could give another result than Joni for the subject s, the pattern p and the replacement r. */
static void add_may_differ(struct buf *sql, bool has_replacement)
{
	static const struct {
		const char *pattern, *subject;
	} differences[] = {
		/* These are nested classes, intersections, ranges from a class, and two classes with other members. */
		{ UP_TO_CLASS_MEMBER "(\\[[^:]|&&|\\\\[dsw]-[^\\]]|\\[:\\^?punct)", "" },
		{ "(?s)\\(\\?[a-z]*i.*\\[:\\^?(upp|low)er", "" },
		{ "\\$|\\(\\?[a-z]*m", "\\n\\z" },
		{ "\\\\[sS]", "\\v" },
		{ "\\\\[bB]|\\[:", "[^\\x00-\\x7F]" },
	};
	for (size_t i = 0; i < ARRAY_LEN(differences); i++) {
		add_match(sql, i ? " OR " : "", "p", differences[i].pattern);
		add_match(sql, " AND ", "s", differences[i].subject);
	}
	if (!has_replacement)
		return;
	add_match(sql, " OR ", "r", "\\$([0-9][0-9]|\\{)");
	/* RE2 skips an empty match directly after another, so it would replace fewer matches than there are. */
	(void)buf_adds(sql, " OR r <> '' AND len(regexp_extract_all(s, p, 0)) <> "
	                    "length(regexp_replace(s, p, '\\\\0x', 'g')) - length(s)");
}

static json_t *text_of(const json_t *e)
{
	return e ? ast_new_cast(json_deep_copy(e), "VARCHAR") : ast_new_string("");
}

void sql_check_untranslated_regexp(json_t *call)
{
	const json_t *replacement = replaces(call) ? ast_argument(call, 2) : NULL;
	if (calls(replacement, "roost_trino_replacement"))
		replacement = ast_argument(replacement, 0);
	_cleanup_buf_ struct buf sql = BUF_INIT(MACRO_MAX);
	(void)buf_adds(&sql, "(s, p, r) -> CASE WHEN ");
	add_may_differ(&sql, replacement);
	(void)buf_adds(&sql,
	               " THEN error('Cannot evaluate the regular expression /' || p || '/ as Trino "
	               "does for a value; write it as a literal, without word boundaries, class "
	               "operations or optional matches') ELSE s END");
	json_t *operands = json_pack("[o,o,o]", text_of(ast_argument(call, 0)),
	                             json_deep_copy(ast_argument(call, 1)), text_of(replacement));
	json_object_set_new(data_get(call, "arguments.0"), "expression",
	                    ast_new_cast(sql_macro(buf_cstr(&sql), operands), "VARCHAR"));
}
