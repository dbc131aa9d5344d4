#include "engine/common/formats/serde_json.h"

/* Nothing is copied until the first replacement. */
struct scan {
	struct str text;
	size_t at, copied;
	struct buf *out;
};

static void replace(struct scan *s, const char *with)
{
	(void)buf_add(s->out, s->text.p + s->copied, s->at - s->copied);
	(void)buf_adds(s->out, with);
	s->copied = s->at + 1;
}

static void standardize(struct scan *s)
{
	const unsigned char c = (unsigned char)s->text.p[s->at];
	char escape[sizeof("\\u0000")];
	(void)snprintf(escape, sizeof(escape), "\\u%04x", c);
	replace(s, escape);
}

/* Moves from the opening quote to the closing one. */
static void pass_string(struct scan *s)
{
	const char quote = s->text.p[s->at];
	if (quote == '\'')
		replace(s, "\"");
	for (s->at++; s->at < s->text.len && s->text.p[s->at] != quote; s->at++) {
		const unsigned char c = (unsigned char)s->text.p[s->at];
		if (c == '\\' && s->at + 1 < s->text.len) {
			if (s->out && s->text.p[s->at + 1] == '\'')
				replace(s, "");
			s->at++;
		} else if (s->out && (c < ' ' || c == '"')) {
			standardize(s);
		}
	}
	if (quote == '\'' && s->at < s->text.len)
		replace(s, "\"");
}

static struct str next_object(struct str text)
{
	while (text.len && ((unsigned char)*text.p <= ' ' || *text.p == ','))
		text = (struct str){ text.p + 1, text.len - 1 };
	return str_starts(text, "{") ? text : STR_LIT("");
}

struct str serde_json_take(struct str *rest, struct buf *scratch)
{
	struct scan s = { .text = *rest, .out = scratch };
	if (scratch)
		buf_reset(scratch);
	for (size_t depth = 0; s.at < s.text.len; s.at++) {
		const char c = s.text.p[s.at];
		if (c == '"' || (scratch && c == '\''))
			pass_string(&s);
		depth += c == '{' || c == '[';
		if ((c == '}' || c == ']') && --depth == 0)
			break;
	}
	const size_t end = s.at < s.text.len ? s.at + 1 : s.text.len;
	*rest = next_object((struct str){ s.text.p + end, s.text.len - end });
	if (!s.copied)
		return (struct str){ s.text.p, end };
	(void)buf_add(scratch, s.text.p + s.copied, end - s.copied);
	return buf_str(scratch);
}
