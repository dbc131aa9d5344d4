/* Arrays, maps and structs, which are DuckDB's text of them: "INTEGER[]", "MAP(VARCHAR, DATE)", "STRUCT(\"a\" BIGINT)". */
#include <string.h>

#include "engine/common/types/types.h"
#include "engine/common/types/decimal256.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

enum { TYPE_TEXT = 64 * 1024 };

static bool starts(struct str *s, const char *what)
{
	if (!str_starts(*s, what))
		return false;
	*s = (struct str){ s->p + strlen(what), s->len - strlen(what) };
	return true;
}

static bool show(struct str *s, types_leaf leaf, struct buf *out);

static bool show_fields(struct str *s, types_leaf leaf, struct buf *out)
{
	do {
		if (!starts(s, "\""))
			return false;
		while (s->len) {
			bool quote = starts(s, "\"\"");
			if (!quote && starts(s, "\""))
				break;
			(void)buf_addc(out, (char)(quote ? '"' : *s->p));
			*s = (struct str){ s->p + !quote, s->len - !quote };
		}
		(void)buf_addc(out, ' ');
		if (!starts(s, " ") || !show(s, leaf, out))
			return false;
		(void)buf_adds(out, str_starts(*s, ", ") ? ", " : "");
	} while (starts(s, ", "));
	return starts(s, ")");
}

static bool show_plain(struct str *s, types_leaf leaf, struct buf *out)
{
	size_t n = 0;
	while (n < s->len && !strchr("([,)", s->p[n]))
		n++;
	if (n < s->len && s->p[n] == '(') { /* DECIMAL(10,2) */
		const char *end = memchr(s->p + n, ')', s->len - n);
		n = end ? (size_t)(end - s->p) + 1 : s->len;
	}
	autofree char *name = xstrndup(s->p, n);
	*s = (struct str){ s->p + n, s->len - n };
	return n > 0 && leaf(name, out);
}

static bool show(struct str *s, types_leaf leaf, struct buf *out)
{
	_cleanup_buf_ struct buf own = BUF_INIT(TYPE_TEXT);
	bool good;
	if (starts(s, "MAP(")) {
		(void)buf_adds(&own, "map<");
		good = show(s, leaf, &own) && starts(s, ", ") && buf_addc(&own, ',') == 0 &&
		       show(s, leaf, &own) && starts(s, ")") && buf_addc(&own, '>') == 0;
	} else if (!types_decimal256_parse(*s, &(struct types_type){ 0 }) && starts(s, "STRUCT(")) {
		(void)buf_adds(&own, "struct<");
		good = show_fields(s, leaf, &own) && buf_addc(&own, '>') == 0;
	} else {
		good = show_plain(s, leaf, &own);
	}
	int arrays = 0;
	for (; good && starts(s, "[]"); arrays++)
		(void)buf_adds(out, "array<");
	(void)buf_adds(out, buf_cstr(&own));
	for (; arrays > 0; arrays--)
		(void)buf_addc(out, '>');
	return good && !out->overflow;
}

bool types_is_nested(const char *duck)
{
	return strchr(duck, '[') || strncmp(duck, "MAP(", 4) == 0 ||
	       (strncmp(duck, "STRUCT(", 7) == 0 &&
	        !types_decimal256_parse(str_of(duck), &(struct types_type){ 0 }));
}

bool types_show_nested(const char *duck, types_leaf leaf, struct buf *out)
{
	struct str s = str_of(duck);
	return show(&s, leaf, out) && s.len == 0;
}
