#include "engine/local/mistake.h"

#include "engine/local/output.h"

#define SYNTAX "Getting syntax error"

enum { BEFORE_MAX = 60, AFTER_MAX = 40 };

static bool take(const char **p, const char *words)
{
	const bool found = str_starts(str_of(*p), words);
	*p += found ? strlen(words) : 0;
	return found;
}

static bool take_number(const char **p, uint64_t *ret)
{
	const struct str digits = { *p, strspn(*p, "0123456789") };
	*p += digits.len;
	return str_to_u64(digits, ret) == 0;
}

/* The first start of a character from `at` on, or the end. */
static size_t boundary(struct str text, size_t at)
{
	while (at < text.len && (text.p[at] & 0xc0) == 0x80)
		at++;
	return at < text.len ? at : text.len;
}

bool local_mistake_find(const char *message, struct str sql, struct local_mistake *ret)
{
	const bool syntax = str_starts(str_of(message), SYNTAX " at ");
	const char *last = strrchr(message, '(');
	if (!syntax && (!last || last == message))
		return false;
	const char *p = syntax ? message + strlen(SYNTAX) : last - 1;
	uint64_t line = 0, column = 0;
	if (!take(&p, syntax ? " at line " : " (line ") || !take_number(&p, &line) || !line ||
	    !take(&p, ", column ") || !take_number(&p, &column) ||
	    (!syntax && (!take(&p, ")") || *p)))
		return false;
	struct local_mistake m = { .line = line };
	while (line--)
		if (!str_split(&sql, '\n', &m.text))
			return false;
	if (column > m.text.len)
		return false;
	m.offset = syntax ? column : 0;
	for (size_t i = 1; !syntax && i < column; i++)
		m.offset = boundary(m.text, m.offset + 1);
	/* A syntax error may count in another text, such as that of PREPARE. */
	if (syntax &&
	    (!take(&p, ", near '") || *p != (m.offset < m.text.len ? m.text.p[m.offset] : '\'')))
		return false;
	*ret = m;
	return true;
}

void local_mistake_print(const struct local_mistake *m, size_t first_line, FILE *to)
{
	const size_t from = m->offset > BEFORE_MAX ? boundary(m->text, m->offset - BEFORE_MAX) : 0;
	const size_t end = boundary(m->text, m->offset + AFTER_MAX);
	autofree char *text = str_dup((struct str){ m->text.p + from, end - from });
	for (char *c = text; (c = strpbrk(c, "\t\r"));)
		*c = ' ';
	const size_t width = local_print_text((struct str){ text, strnlen(text, m->offset - from) },
	                                      false, NULL);
	const int margin = fprintf(to, "  %zu | ", first_line + m->line - 1);
	(void)local_print_text(str_of(text), false, to);
	(void)fprintf(to, "\n%*s^\n", margin + (int)width, "");
}
