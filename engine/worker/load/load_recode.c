#include "engine/worker/load/load_recode.h"

#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { AHEAD = 64 }; /* more than a separator has */

static struct str said(const json_t *dialect, const char *name, const char *absent)
{
	const char *text = data_text(dialect, name);
	return str_of(*text ? text : absent);
}

struct node_recode *node_recode_new(const json_t *dialect)
{
	struct node_recode *r = xcalloc(1, sizeof(*r));
	*r = (struct node_recode){ said(dialect, "column_separator", "\t"),
		                   said(dialect, "row_delimiter", "\n"),
		                   said(dialect, "enclose", ""), said(dialect, "escape", ""),
		                   .rest = BUF_INIT(SIZE_MAX / 4) };
	return r;
}

void node_recode_free(struct node_recode *r)
{
	if (r)
		buf_free(&r->rest);
	free(r);
}

static bool take(struct str *s, struct str what)
{
	if (!what.len || s->len < what.len || *s->p != *what.p ||
	    memcmp(s->p, what.p, what.len) != 0)
		return false;
	*s = (struct str){ s->p + what.len, s->len - what.len };
	return true;
}

static void add_byte(char byte, struct buf *out)
{
	(void)(byte == '"' ? buf_adds(out, "\"\"") : buf_addc(out, byte));
}

static void copy_byte(struct str *s, struct buf *out)
{
	add_byte(*s->p, out);
	*s = (struct str){ s->p + 1, s->len - 1 };
}

static void step_quoted(struct node_recode *r, struct str *s, struct buf *out)
{
	if (take(s, r->enclose)) {
		r->quoted = take(s, r->enclose);
		if (r->quoted)
			add_byte(*r->enclose.p, out);
		return;
	}
	if (s->len > 1)
		(void)take(s, r->escape);
	copy_byte(s, out);
}

static bool take_row_end(const struct node_recode *r, struct str *s)
{
	struct str ahead = *s;
	if (r->separator.len > r->delimiter.len && take(&ahead, r->separator))
		return false;
	return take(s, r->delimiter) || (str_eqs(r->delimiter, "\n") && take(s, STR_LIT("\r\n")));
}

static void step(struct node_recode *r, struct str *s, struct buf *out)
{
	if (take_row_end(r, s)) {
		(void)buf_adds(out, r->in_row ? "\"\n" : "");
		r->in_row = r->in_field = false;
		return;
	}
	/* What editors add: a mark at the beginning, a line end behind the last delimiter. */
	if (!r->in_row && (take(s, STR_LIT("\xef\xbb\xbf")) ||
	                   ((str_eqs(*s, "\n") || str_eqs(*s, "\r\n")) && take(s, *s))))
		return;
	(void)buf_adds(out, r->in_row ? "" : "\"");
	r->in_row = true;
	if (take(s, r->separator)) {
		(void)buf_adds(out, "\",\"");
		r->in_field = false;
		return;
	}
	r->quoted = !r->in_field && take(s, r->enclose);
	r->in_field = true;
	if (!r->quoted)
		copy_byte(s, out);
}

bool node_recode_add(struct node_recode *r, struct str bytes, bool last, struct buf *out)
{
	(void)buf_add(&r->rest, bytes.p, bytes.len);
	_cleanup_buf_ struct buf all = r->rest;
	struct str s = buf_str(&all);
	while (s.len > (last ? 0 : AHEAD))
		(r->quoted ? step_quoted : step)(r, &s, out);
	r->rest = (struct buf)BUF_INIT(all.max);
	(void)buf_add(&r->rest, s.p, s.len);
	if (last && r->in_row)
		(void)buf_adds(out, "\"\n");
	return !last || !r->quoted;
}
