#include "engine/worker/load/load_cut.h"

#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"

enum { FIELD_START, PLAIN, QUOTED, ESCAPED, QUOTE_SEEN };
enum { OUTSIDE, IN_TEXT, IN_TEXT_ESCAPED };

void node_cut_init(struct node_cut *c, bool json, const json_t *options)
{
	const char *enclose = data_get_str(options, "enclose");
	const char *escape = data_get_str(options, "escape");
	const char *separator = data_get_str(options, "column_separator");
	bool list = data_get_bool(options, "strip_outer_array", false);
	*c = (struct node_cut){ .head = "", .tail = "" };
	if (data_get_str(options, "json_root")) {
		c->kind = NODE_CUT_NEVER;
	} else if (json && list) {
		c->kind = NODE_CUT_LIST;
		c->head = "[";
		c->tail = "]";
		c->skip = 1;
	} else if (json) {
		c->kind = NODE_CUT_OBJECTS;
	} else {
		c->kind = enclose && *enclose ? NODE_CUT_QUOTED : NODE_CUT_LINES;
		c->enclose = enclose ? *enclose : '\0';
		c->escape = escape && *escape ? *escape : c->enclose;
		(void)snprintf(c->separator, sizeof(c->separator), "%s",
		               separator ? separator : "\t");
		c->separator_len = strlen(c->separator);
	}
}

/* A byte outside of quotes. */
static void plain(struct node_cut *c, char byte)
{
	c->matched = byte == c->separator[c->matched] ? c->matched + 1 : byte == c->separator[0];
	c->state = PLAIN;
	if (c->matched == c->separator_len || byte == '\n') {
		c->matched = 0;
		c->state = FIELD_START;
	}
}

static void quoted(struct node_cut *c, char byte)
{
	if (c->state == ESCAPED)
		c->state = QUOTED;
	else if (byte == c->escape && c->escape != c->enclose)
		c->state = ESCAPED;
	else if (byte == c->enclose)
		c->state = QUOTE_SEEN;
}

static ssize_t next_quoted(struct node_cut *c, const char *p, size_t len)
{
	ssize_t end = -1;
	for (size_t i = 0; i < len; i++) {
		bool inside = c->state == QUOTED || c->state == ESCAPED;
		if (inside)
			quoted(c, p[i]);
		else if (p[i] == c->enclose && (c->state == FIELD_START || c->state == QUOTE_SEEN))
			c->state = QUOTED;
		else if (p[i] != ' ' || c->state != FIELD_START || c->separator[0] == ' ')
			plain(c, p[i]);
		if (!inside && p[i] == '\n')
			end = (ssize_t)i + 1;
	}
	return end;
}

/* A byte of JSON outside of texts; whether a row ends here. */
static bool structure(struct node_cut *c, char byte)
{
	bool list = c->kind == NODE_CUT_LIST;
	if (byte == '"')
		c->state = IN_TEXT;
	else if (byte == '{' || byte == '[')
		c->depth++;
	else if (byte == '}' || byte == ']')
		c->depth -= c->depth > 0;
	return list ? byte == ',' && c->depth == 1 : byte == '}' && c->depth == 0;
}

static ssize_t next_json(struct node_cut *c, const char *p, size_t len)
{
	ssize_t end = -1;
	for (size_t i = 0; i < len; i++) {
		if (c->state == IN_TEXT_ESCAPED)
			c->state = IN_TEXT;
		else if (c->state == IN_TEXT)
			c->state = p[i] == '\\' ? IN_TEXT_ESCAPED : p[i] == '"' ? OUTSIDE : IN_TEXT;
		else if (structure(c, p[i]))
			end = (ssize_t)(i + 1 - c->skip);
	}
	return end;
}

ssize_t node_cut_next(struct node_cut *c, const char *p, size_t len)
{
	const char *last;
	switch (c->kind) {
	case NODE_CUT_LINES:
		last = memrchr(p, '\n', len);
		return last ? last + 1 - p : -1;
	case NODE_CUT_QUOTED:
		return next_quoted(c, p, len);
	case NODE_CUT_OBJECTS:
	case NODE_CUT_LIST:
		return next_json(c, p, len);
	case NODE_CUT_ANYWHERE:
		return (ssize_t)len;
	case NODE_CUT_NEVER:
		break;
	}
	return -1;
}
