#include "engine/parser/ast/date_literal.h"

#include <ctype.h>
#include <string.h>

#include "engine/common/types/value.h"
#include "engine/parser/ast/convert.h"

bool ast_starts_with_year(const char *text)
{
	const size_t digits = strspn(text, "0123456789");
	return digits == strlen("yyyy") || digits == strlen("yyyymmdd");
}

const char *ast_date_literal(const json_t *e)
{
	const char *text = plan_constant(e, "STRING");
	size_t digits = 0;
	for (const char *at = text; at && *at; at++)
		digits += *at >= '0' && *at <= '9';
	return text && (ast_starts_with_year(text) || digits >= strlen("yymmdd")) ? text : NULL;
}

const char *ast_invalid_date(const json_t *e)
{
	const char *text = ast_date_literal(e);
	return text && !types_time_of(str_of(text), &(int64_t){ 0 }) ? text : NULL;
}

bool ast_is_meant_as_date(const char *text)
{
	return strlen(text) >= strlen("yy-mm-dd") && text[strspn(text, "0123456789")] &&
	       strpbrk(text, "12345678");
}

bool ast_has_same_format(const char *a, const char *b)
{
	while (*a && (*a == *b || (isdigit((unsigned char)*a) && isdigit((unsigned char)*b)))) {
		a++;
		b++;
	}
	return !*a && !*b;
}
