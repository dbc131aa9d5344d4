#include "engine/local/script.h"

#include <ctype.h>

/* The length of the next token. Sets *comment if it is white space or part of a comment. */
static size_t scan(struct local_script *s, struct str rest, bool *comment)
{
	char c = *rest.p;
	*comment = true;
	if (s->inside == '*' ? str_starts(rest, "*/") : !s->inside && str_starts(rest, "/*")) {
		*comment = !str_starts(rest, "/*!"); /* MySQL executes these */
		s->inside = s->inside ? 0 : '*';
		return 2;
	}
	if (!s->inside && (c == '#' || str_starts(rest, "--")))
		return rest.len;
	if (s->inside == '*' || isspace((uint8_t)c))
		return 1;
	*comment = false;
	if (s->inside && s->inside != '`' && c == '\\' && !s->literal_backslash && rest.len > 1)
		return 2;
	if (c == s->inside)
		s->inside = 0;
	else if (!s->inside && strchr("'\"`", c))
		s->inside = c;
	return 1;
}

bool local_script_feed(struct local_script *s, struct str *line)
{
	while (line->len) {
		s->vertical = str_starts(*line, "\\G");
		bool ends = !s->inside && (*line->p == ';' || s->vertical), comment = false;
		size_t n = ends ? 1U + s->vertical : scan(s, *line, &comment);
		if (!ends && (s->statement.len || !comment))
			(void)buf_add(&s->statement, line->p, n);
		*line = (struct str){ line->p + n, line->len - n };
		if (ends && s->statement.len)
			return true;
	}
	return false;
}
