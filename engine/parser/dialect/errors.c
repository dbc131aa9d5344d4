#include "engine/parser/dialect/errors.h"

#include <ctype.h>
#include <string.h>

#include "engine/parser/dialect/lex.h"
#include "engine/common/sqlerr.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

#define ANALYZING "Getting analyzing error. Detail message: "
#define UNGROUPED "' must be an aggregate expression or appear in GROUP BY clause."

/* The kinds of DuckDB's messages. */
static const char *const kinds[][2] = {
	{ "Binder Error: ", ANALYZING },
	{ "Catalog Error: ", ANALYZING },
	{ "Not implemented Error: ", ANALYZING },
	{ "Mismatch Type Error: ", ANALYZING },
	{ "Parser Error: ", "Getting syntax error. Detail message: " },
	{ "Conversion Error: ", "Expr evaluate meet error: " },
	{ "Out of Range Error: ", "Expr evaluate meet error: " },
	{ "Invalid Input Error: ", "" },
};

/* The length of a relation's name of ours at p ("__s12.", quoted or not); 0: none stands there. */
static size_t our_name(const char *p)
{
	const char *from = p;
	p += *p == '"';
	if (strncmp(p, "__insert", 8) == 0)
		p += 8;
	else if (p[0] == '_' && p[1] == '_' && p[2] && strchr("sqcu", p[2]) &&
	         isdigit((unsigned char)p[3]))
		p += 3 + strspn(p + 3, "0123456789");
	else
		return 0;
	p += *p == '"';
	return *p == '.' ? (size_t)(p - from) + 1 : 0;
}

/* What stands between two marks of msg; false: they do not. */
static bool between(const char *msg, const char *before, const char *after, struct str *ret)
{
	const char *from = strstr(msg, before);
	const char *to = from ? strstr(from + strlen(before), after) : NULL;
	if (!to)
		return false;
	from += strlen(before);
	*ret = (struct str){ from, (size_t)(to - from) };
	return true;
}

static void add_signature(struct str message, struct buf *out)
{
	static const char *const words[][2] = { { "roost_", "" },
		                                { "list_", "array_" },
		                                { "_LITERAL", "" },
		                                { "STRING", "VARCHAR" },
		                                { "HUGEINT", "LARGEINT" },
		                                { "BLOB", "VARBINARY" },
		                                { "TIMESTAMP", "DATETIME" },
		                                { "INTEGER", "INT" } };
	while (message.len) {
		size_t i = 0;
		while (i < ARRAY_LEN(words) && !str_starts(message, words[i][0]))
			i++;
		size_t len = i < ARRAY_LEN(words) ? strlen(words[i][0]) : 1;
		(void)(i < ARRAY_LEN(words) ? buf_adds(out, words[i][1])
		                            : buf_addc(out, *message.p));
		message = (struct str){ message.p + len, message.len - len };
	}
}

/* Faults that StarRocks has words of its own for. */
static bool known_fault(const char *msg, struct buf *out)
{
	struct str name;
	if (between(msg, "column \"", "\" must appear in the GROUP BY clause", &name)) {
		(void)buf_addf(out, ANALYZING "'%.*s" UNGROUPED, STR_ARG(name));
		return true;
	}
	if (between(msg, "Could not cast value ", " to DECIMAL(", &name)) {
		(void)buf_addf(out,
		               "Expr evaluate meet error: The type cast from other types to "
		               "decimal overflows: %.*s.",
		               STR_ARG(name));
		return true;
	}
	if (!between(msg, "No function matches the given name and argument types '", "'", &name))
		return false;
	(void)buf_adds(out, ANALYZING "No matching function with signature: ");
	add_signature(name, out);
	(void)buf_addc(out, '.');
	return true;
}

bool sql_error_is_ungrouped(const struct err *err, struct str *ret_name)
{
	return between(err->msg, ANALYZING "'", UNGROUPED, ret_name);
}

void sql_error_name_ungrouped(struct err *err, const char *name)
{
	(void)snprintf(err->msg, sizeof(err->msg), ANALYZING "'%.200s" UNGROUPED, name);
}

void sql_words(struct err *err)
{
	_cleanup_buf_ struct buf clean = BUF_INIT(ERR_MSG_MAX), out = BUF_INIT(ERR_MSG_MAX);
	const char *msg = err->msg, *kind = NULL;
	for (size_t i = 0; i < ARRAY_LEN(kinds) && !kind; i++) {
		if (strncmp(msg, kinds[i][0], strlen(kinds[i][0])) == 0) {
			kind = kinds[i][1];
			msg += strlen(kinds[i][0]);
		}
	}
	if (!kind)
		return;
	/* After the first line comes advice about DuckDB. */
	for (const char *p = msg; *p && *p != '\n';) {
		size_t skip = our_name(p);
		if (!skip)
			(void)buf_addc(&clean, *p++);
		p += skip;
	}
	if (!known_fault(buf_cstr(&clean), &out))
		(void)buf_addf(&out, "%s%.400s", kind, buf_cstr(&clean));
	(void)snprintf(err->msg, sizeof(err->msg), "%s", buf_cstr(&out));
}
