#include "engine/worker/load/load_cut.h"

#include <string.h>

#include "lib/data/json.h"

enum { OUTSIDE, IN_TEXT, IN_TEXT_ESCAPED };

void node_cut_init(struct node_cut *c, bool json, const json_t *options)
{
	bool list = data_get_bool(options, "strip_outer_array", false);
	*c = (struct node_cut){ .head = "", .tail = "" };
	if (json && data_get_str(options, "json_root")) {
		c->kind = NODE_CUT_NEVER;
	} else if (json && list) {
		c->kind = NODE_CUT_LIST;
		c->head = "[";
		c->tail = "]";
		c->skip = 1;
	} else if (json) {
		c->kind = NODE_CUT_OBJECTS;
	} else {
		csv_dialect_init(&c->csv, options);
		bool plain = c->csv.enclose == CSV_NONE && c->csv.escape == CSV_NONE &&
		             c->csv.delimiter.len == 1;
		c->kind = plain ? NODE_CUT_LINES : NODE_CUT_CSV;
	}
}

static ssize_t next_csv(struct node_cut *c, const char *p, size_t len)
{
	size_t end = 0, n;
	while ((n = csv_scan(&c->csv, &c->scan, (struct str){ p + end, len - end })))
		end += n;
	return end ? (ssize_t)end : -1;
}

/* A byte of JSON outside of texts; whether a row ends here. */
static bool structure(struct node_cut *c, char byte)
{
	if (c->depth == 0 && (byte == '[' || byte == '{'))
		c->in_array = byte == '[';
	bool list = c->kind == NODE_CUT_LIST;
	if (byte == '"')
		c->state = IN_TEXT;
	else if (byte == '{' || byte == '[')
		c->depth++;
	else if (byte == '}' || byte == ']')
		c->depth -= c->depth > 0;
	return list ? byte == ',' && c->depth == 1 && c->in_array : byte == '}' && c->depth == 0;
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
		last = memrchr(p, *c->csv.delimiter.text, len);
		return last ? last + 1 - p : -1;
	case NODE_CUT_CSV:
		return next_csv(c, p, len);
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
