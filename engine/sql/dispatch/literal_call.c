/* Evaluates the functions of drivers' first statements on the FE, so that a login needs no worker. */
#include <string.h>

#include "engine/parser/dialect/lex.h"
#include "engine/sql/dispatch/literal_call.h"
#include "lib/base/mem.h"

static char *number(size_t n)
{
	return xasprintf("%zu", n);
}

static char *concat(char *const *args, size_t n)
{
	struct buf all = BUF_INIT(SQL_TEXT_MAX);
	for (size_t i = 0; i < n; i++)
		(void)buf_adds(&all, args[i]);
	return buf_take(&all);
}

static char *find_in_set(char *const *args, size_t n)
{
	struct str rest = str_of(args[1]), one;
	(void)n;
	for (size_t i = 1; str_split(&rest, ',', &one); i++) {
		if (str_eqs(one, args[0]))
			return number(i);
	}
	return number(0);
}

static char *locate(char *const *args, size_t n)
{
	const char *at = strstr(args[1], args[0]);
	(void)n;
	return number(at ? (size_t)(at - args[1]) + 1 : 0);
}

static char *lower(char *const *args, size_t n)
{
	char *text = xstrdup(args[0]);
	(void)n;
	for (char *c = text; *c; c++)
		*c = *c >= 'A' && *c <= 'Z' ? (char)(*c + 32) : *c;
	return text;
}

static char *replace(char *const *args, size_t n)
{
	struct buf out = BUF_INIT(SQL_TEXT_MAX);
	const char *rest = args[0];
	size_t len = strlen(args[1]);
	(void)n;
	for (const char *at; len && (at = strstr(rest, args[1])); rest = at + len) {
		(void)buf_add(&out, rest, (size_t)(at - rest));
		(void)buf_adds(&out, args[2]);
	}
	(void)buf_adds(&out, rest);
	return buf_take(&out);
}

static const struct {
	const char *name;
	size_t min, max;
	bool integer;
	char *(*call)(char *const *args, size_t n);
} functions[] = {
	{ "CONCAT", 1, SQL_LITERAL_ARGS, false, concat },
	{ "FIND_IN_SET", 2, 2, true, find_in_set },
	{ "LOCATE", 2, 2, true, locate },
	{ "LOWER", 1, 1, false, lower },
	{ "REPLACE", 3, 3, false, replace },
};

bool sql_literal_call(struct str name, char *const *args, size_t n, char **ret, bool *ret_integer)
{
	bool null = false;
	*ret_integer = false;
	if (str_caseeqs(name, "IF") && n == 3) {
		int64_t yes = 0;
		if (args[0] && str_to_i64(str_of(args[0]), &yes) < 0)
			return false;
		const char *chosen = yes ? args[1] : args[2];
		*ret = chosen ? xstrdup(chosen) : NULL;
		return true;
	}
	for (size_t i = 0; i < n; i++) {
		null = null || !args[i];
		for (const char *c = args[i]; c && *c; c++) {
			if (*c & 0x80) /* places and letters are of characters, not bytes */
				return false;
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(functions); i++) {
		if (!str_caseeqs(name, functions[i].name) || n < functions[i].min ||
		    n > functions[i].max)
			continue;
		*ret = null ? NULL : functions[i].call(args, n);
		*ret_integer = functions[i].integer;
		return true;
	}
	return false;
}
