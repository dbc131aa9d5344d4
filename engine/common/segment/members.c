#include "engine/common/segment/members.h"

#include "engine/common/exchange/format.h"
#include "engine/common/types/json.h"
#include "engine/common/types/parts.h"
#include "lib/data/json.h"

void segment_layout_free(struct segment_layout *l)
{
	for (size_t i = 0; i < l->children.n; i++)
		segment_layout_free(l->children.v[i]);
	vec_free(&l->children);
	free(l);
}

struct segment_layout *segment_layout_new(const char *type)
{
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	_cleanup_(segment_layout_freep) struct segment_layout *l = xcalloc(1, sizeof(*l));
	if (parts.shape == TYPES_LEAF) {
		struct xchg_column leaf = { 0 };
		if (xchg_type_parse(type, &leaf, NULL) < 0 || leaf.type > XCHG_BLOB)
			return NULL;
		l->width = xchg_width(&leaf);
		l->kind = l->width ? SEGMENT_SCALAR : SEGMENT_TEXT;
		return TAKE_PTR(l);
	}
	l->kind = parts.shape == TYPES_ARRAY ? SEGMENT_ARRAY
	          : parts.shape == TYPES_MAP ? SEGMENT_MAP
	                                     : SEGMENT_STRUCT;
	for (size_t i = 0; i < parts.of.n; i++) {
		struct segment_layout *child = segment_layout_new(parts.of.v[i].type);
		if (!child)
			return NULL;
		vec_push(&l->children, child);
	}
	return l->children.n > (l->kind == SEGMENT_MAP) ? TAKE_PTR(l) : NULL;
}

/* The start of a run of one value. */
static bool take_validity(struct str *rest, uint8_t *ret)
{
	uint8_t nulls = 0;
	*ret = 1;
	return segment_take(rest, &nulls, 1) && (!nulls || segment_take(rest, ret, 1));
}

static bool enter(struct segment_members *m, const struct segment_layout *l, struct str *rest)
{
	*m = (struct segment_members){ .layout = l, .n = (uint32_t)l->children.n };
	return l->kind == SEGMENT_STRUCT || (segment_take(rest, &m->n, sizeof(m->n)) &&
	                                     (!m->n || segment_take(rest, &m->nulls, 1)));
}

static bool take_key(struct segment_members *m, struct str *rest)
{
	uint8_t valid = 0;
	if (!take_validity(rest, &valid) || !valid)
		return false;
	m->key = *rest;
	if (!segment_skip_value(m->layout->children.v[0], rest))
		return false;
	m->key.len -= rest->len;
	return true;
}

static int advance(struct segment_members *m, struct str *rest)
{
	const struct segment_layout *l = m->layout;
	while (m->at < m->n) {
		uint8_t valid = 1;
		m->member = l->children.v[l->kind == SEGMENT_STRUCT ? m->at : l->children.n - 1];
		m->at++;
		if (m->nulls && !segment_take(rest, &valid, 1))
			return -1;
		if (!valid)
			continue;
		if ((l->kind == SEGMENT_MAP && !take_key(m, rest)) ||
		    (l->kind != SEGMENT_ARRAY && !take_validity(rest, &valid)))
			return -1;
		m->is_null = !valid;
		if (valid || l->kind == SEGMENT_MAP)
			return 1;
	}
	return 0;
}

bool segment_skip_value(const struct segment_layout *l, struct str *rest)
{
	struct segment_members m;
	uint32_t len = 0;
	int rc;
	if (!l)
		return types_json_skip(rest);
	if (l->kind == SEGMENT_SCALAR)
		return segment_take(rest, NULL, l->width);
	if (l->kind == SEGMENT_TEXT)
		return segment_take(rest, &len, sizeof(len)) && segment_take(rest, NULL, len);
	if (!enter(&m, l, rest))
		return false;
	if (l->kind == SEGMENT_ARRAY && !m.nulls && l->children.v[0]->width)
		return segment_take(rest, NULL, m.n * l->children.v[0]->width);
	while ((rc = advance(&m, rest)) > 0)
		if (!segment_skip_member(&m, rest))
			return false;
	return rc == 0;
}

bool segment_skip_member(const struct segment_members *m, struct str *rest)
{
	return m->is_null || segment_skip_value(m->member, rest);
}

bool segment_members_open(struct segment_members *m, const struct segment_layout *l,
                          struct str *rest)
{
	struct str inside = *rest;
	if (!l) {
		*m = (struct segment_members){ 0 };
		return types_json_enter(rest);
	}
	if (!l->children.n || (l->kind == SEGMENT_MAP && l->children.v[0]->kind != SEGMENT_TEXT) ||
	    !enter(m, l, &inside))
		return false;
	*rest = inside;
	return true;
}

int segment_members_next(struct segment_members *m, struct str *rest, struct buf *scratch)
{
	if (!m->layout)
		return types_json_next_key(rest, m->at++ == 0, scratch, &m->key);
	int rc = advance(m, rest);
	if (rc > 0 && m->layout->kind == SEGMENT_MAP) {
		(void)segment_take(&m->key, NULL, sizeof(uint32_t));
	} else if (rc > 0) {
		buf_reset(scratch);
		data_json_add_int(scratch, m->at);
		m->key = buf_str(scratch);
	}
	return rc;
}
