/* Finds the frequent paths in a sample of a row group's values, and cuts them out of all values. */
#include "engine/common/segment/field.h"

#include "engine/common/types/types.h"
#include "engine/common/types/names.h"

enum {
	SAMPLE_ROWS = 128, /* also the fewest that are split */
	FREQUENT = SAMPLE_ROWS / 20,
	NODES_MAX = 2048,
	SLOTS = 2 * NODES_MAX,
	DEPTH_MAX = 8,
	KEY_MAX = 128,
	ELEMENTS_MAX = 16, /* a longer array stays one value */
	AVERAGE_BYTES_MAX =
		8 << 10,           /* the scan recognizes longer values by the size of their page */
	VALUE_BYTES_MAX = 1 << 23, /* a filler's offset has 24 bits */
};

struct occurrence {
	uint32_t row, offset, len;
};

struct node {
	struct node *parent;
	struct node *first,
		*next; /* the child and the sibling that came last time, which saves most lookups */
	const struct segment_layout *layout;
	enum { RARE, INNER, FIELD } role;
	uint32_t visit, depth, field;
	uint32_t values, containers; /* in the sample */
	bool has_frequent, is_long;
	VEC(struct occurrence) found;
	size_t key_len;
	char key[];
};

struct segment_split {
	struct segment_values values;
	uint32_t rows, row, visit;
	struct segment_layout *layout;
	VEC(struct node *) nodes, fields; /* parents come first */
	struct buf key, skeletons;
	size_t *offsets;    /* into skeletons, by row */
	const char *copied; /* the current value is in its skeleton up to here */
	size_t n_holes;
	uint32_t holes[SEGMENT_FIELDS_MAX];
	uint16_t slots[SLOTS]; /* hash table of nodes */
	struct str *strings;
	int64_t *ints;
	bool *nulls;
};

void segment_split_free(struct segment_split *s)
{
	for (size_t i = 0; i < s->nodes.n; i++) {
		vec_free(&s->nodes.v[i]->found);
		free(s->nodes.v[i]);
	}
	vec_free(&s->nodes);
	vec_free(&s->fields);
	segment_layout_freep(&s->layout);
	buf_free(&s->key);
	free(s->skeletons.p);
	free(s->offsets);
	free(s->strings);
	free(s->ints);
	free(s->nulls);
	free(s);
}

static uint16_t add_node(struct segment_split *s, struct node *parent, struct str key,
                         const struct segment_layout *layout)
{
	struct node *n = xcalloc(1, sizeof(*n) + key.len + 1);
	n->parent = parent;
	n->layout = layout;
	n->depth = parent ? parent->depth + 1 : 0;
	n->key_len = key.len;
	memcpy(n->key, key.p, key.len);
	vec_push(&s->nodes, n);
	return (uint16_t)(s->nodes.n - 1);
}

static bool has_key(const struct node *n, struct str key)
{
	return n && n->key_len == key.len && memcmp(n->key, key.p, key.len) == 0;
}

static struct node *child_of(struct segment_split *s, struct node *parent,
                             const struct segment_members *m, bool adds)
{
	size_t at = segment_hash_bytes(m->key) + segment_hash_int((intptr_t)parent);
	for (; s->slots[at %= SLOTS]; at++) {
		struct node *n = s->nodes.v[s->slots[at]];
		if (n->parent == parent && has_key(n, m->key))
			return n;
	}
	if (!adds || s->nodes.n == NODES_MAX || m->key.len > KEY_MAX ||
	    memchr(m->key.p, '\0', m->key.len))
		return NULL;
	s->slots[at] = add_node(s, parent, m->key, m->member);
	return s->nodes.v[s->slots[at]];
}

/* Of duplicate keys, a path finds the first. */
static bool is_first_visit(const struct segment_split *s, struct node *n)
{
	if (!n || n->visit == s->visit)
		return false;
	n->visit = s->visit;
	return true;
}

static bool is_json_null(const struct node *n, struct str value)
{
	return !n->layout && value.len && *value.p == 'n';
}

static bool count_value(struct segment_split *s, struct node *n, struct str *rest)
{
	struct segment_members m;
	struct str inside = *rest;
	int rc;
	if (!is_json_null(n, *rest) && ++n->values >= FREQUENT && n->parent)
		n->parent->has_frequent = true;
	if (n->depth == DEPTH_MAX || !segment_members_open(&m, n->layout, &inside))
		return segment_skip_value(n->layout, rest);
	n->is_long |= n->layout && n->layout->kind == SEGMENT_ARRAY && m.n > ELEMENTS_MAX;
	if (n->is_long)
		return segment_skip_value(n->layout, rest);
	n->containers++;
	*rest = inside;
	while ((rc = segment_members_next(&m, rest, &s->key)) > 0) {
		struct node *child = child_of(s, n, &m, true);
		if (!(is_first_visit(s, child) && !m.is_null ? count_value(s, child, rest)
		                                             : segment_skip_member(&m, rest)))
			return false;
	}
	return rc == 0;
}

static void choose_fields(struct segment_split *s, uint32_t frequency)
{
	for (size_t i = 0; i < s->nodes.n && s->fields.n < SEGMENT_FIELDS_MAX; i++) {
		struct node *n = s->nodes.v[i];
		if (n->role != RARE || n->values < frequency ||
		    (n->parent && n->parent->role != INNER))
			continue;
		if (n->has_frequent && !n->is_long && 2 * n->containers > n->values) {
			n->role = INNER;
		} else if (n->parent && !(n->layout && n->layout->kind == SEGMENT_STRUCT)) {
			n->role = FIELD;
			n->field = (uint32_t)s->fields.n;
			vec_push(&s->fields, n);
		}
	}
}

/* A valid value, so that a skeleton can be searched for the other paths. */
static struct str filler_of(const struct node *n)
{
	static const char zeros[sizeof(__int128)];
	return n->layout ? (struct str){ zeros,
		                         n->layout->width ? n->layout->width : sizeof(uint32_t) }
	                 : STR_LIT("0");
}

static bool cut_field(struct segment_split *s, struct node *n, struct str *rest)
{
	const struct str filler = filler_of(n);
	const char *value = rest->p;
	if (!segment_skip_value(n->layout, rest))
		return false;
	char *to =
		mempcpy(s->skeletons.p + s->skeletons.len, s->copied, (size_t)(value - s->copied));
	size_t at = (size_t)(to - s->skeletons.p);
	for (size_t i = 0; i < filler.len; i++)
		to[i] = filler.p[i];
	s->skeletons.len = at + filler.len;
	s->copied = rest->p;
	s->holes[s->n_holes++] = (uint32_t)(at - s->offsets[s->row]) << 8 | n->field;
	vec_push(&n->found,
	         (struct occurrence){ s->row, (uint32_t)(value - s->values.strings[s->row].p),
	                              (uint32_t)(rest->p - value) });
	return true;
}

static bool cut_value(struct segment_split *s, struct node *n, struct str *rest)
{
	struct segment_members m;
	int rc;
	if (n->role == FIELD && !is_json_null(n, *rest))
		return cut_field(s, n, rest);
	if (n->role != INNER || !segment_members_open(&m, n->layout, rest))
		return !n->parent || segment_skip_value(n->layout, rest);
	for (struct node **guess = &n->first; (rc = segment_members_next(&m, rest, &s->key)) > 0;) {
		struct node *child = has_key(*guess, m.key) ? *guess : child_of(s, n, &m, false);
		if (child) {
			*guess = child;
			guess = &child->next;
		}
		if (!(is_first_visit(s, child) && !m.is_null ? cut_value(s, child, rest)
		                                             : segment_skip_member(&m, rest)))
			return false;
	}
	return rc == 0;
}

static bool cut_row(struct segment_split *s, struct str rest)
{
	s->visit++;
	s->n_holes = 0;
	s->copied = rest.p;
	/* No filler is longer than the value that it replaces. */
	if (!buf_reserve(&s->skeletons, rest.len) || !cut_value(s, s->nodes.v[0], &rest))
		return false;
	(void)buf_add(&s->skeletons, s->copied, (size_t)(rest.p - s->copied) + rest.len);
	(void)buf_add(&s->skeletons, s->holes, s->n_holes * sizeof(*s->holes));
	return buf_addc(&s->skeletons, (char)s->n_holes) == 0;
}

/* Empty for NULL. The rows are not evenly spaced, because data is often periodic. */
static struct str sample_of(struct segment_values v, uint32_t rows, size_t i)
{
	size_t row = i * rows / SAMPLE_ROWS + segment_hash_int((int64_t)i) % (rows / SAMPLE_ROWS);
	return v.nulls && v.nulls[row] ? STR_LIT("") : v.strings[row];
}

static bool is_candidate(bool text, struct segment_values v, uint32_t rows)
{
	size_t objects = 0, bytes = 0, n = 0;
	for (size_t i = 0; text && i < SAMPLE_ROWS; i++)
		objects += segment_path_starts(sample_of(v, rows, i), STR_LIT("{"));
	if (text && objects < FREQUENT)
		return false;
	for (size_t i = 0; i < rows; i++) {
		if (v.nulls && v.nulls[i])
			continue;
		if (v.strings[i].len > VALUE_BYTES_MAX)
			return false;
		bytes += v.strings[i].len;
		n++;
	}
	return bytes < n * AVERAGE_BYTES_MAX;
}

struct segment_split *segment_split_new(const char *type, struct segment_values values,
                                        uint32_t rows)
{
	const bool text = types_kind_of(type) == TYPES_VARCHAR;
	if (rows < SAMPLE_ROWS || !is_candidate(text, values, rows) ||
	    types_parse(type).kind == TYPES_DECIMAL256)
		return NULL;
	_cleanup_(segment_split_freep) struct segment_split *s = xcalloc(1, sizeof(*s));
	s->values = values;
	s->rows = rows;
	s->key.max = s->skeletons.max = SEGMENT_PAGE_MAX;
	s->layout = text ? NULL : segment_layout_new(type);
	if (!text && !s->layout)
		return NULL;
	(void)add_node(s, NULL, STR_LIT(""), s->layout);
	for (size_t i = 0; i < SAMPLE_ROWS; i++) {
		struct str rest = sample_of(values, rows, i);
		s->visit++;
		if (rest.len)
			(void)count_value(s, s->nodes.v[0], &rest);
	}
	choose_fields(s, SAMPLE_ROWS / 2);
	choose_fields(s, FREQUENT);
	if (!s->fields.n)
		return NULL;
	s->offsets = xcalloc(rows + 1U, sizeof(*s->offsets));
	for (; s->row < rows; s->offsets[++s->row] = s->skeletons.len)
		if (!(values.nulls && values.nulls[s->row]) && !cut_row(s, values.strings[s->row]))
			return NULL;
	s->strings = xcalloc(rows, sizeof(*s->strings));
	s->ints = xcalloc(rows, sizeof(*s->ints));
	s->nulls = xcalloc(rows, sizeof(*s->nulls));
	return TAKE_PTR(s);
}

size_t segment_split_count(const struct segment_split *s)
{
	return s->fields.n;
}

struct segment_values segment_split_skeletons(struct segment_split *s)
{
	for (size_t i = 0; i < s->rows; i++)
		s->strings[i] = (struct str){ s->skeletons.p + s->offsets[i],
			                      s->offsets[i + 1] - s->offsets[i] };
	return (struct segment_values){ .nulls = s->values.nulls, .strings = s->strings };
}

static void add_path(const struct node *n, struct buf *out)
{
	if (!n->parent)
		return;
	add_path(n->parent, out);
	(void)buf_add(out, n->key, n->key_len + 1);
}

struct segment_values segment_split_field(struct segment_split *s, size_t i,
                                          struct segment_field *ret)
{
	const struct node *n = s->fields.v[i];
	struct buf path = BUF_INIT(UINT16_MAX);
	add_path(n, &path);
	*ret = (struct segment_field){ .filler = (uint8_t)filler_of(n).len,
		                       .path = buf_str(&path) };
	memset(s->nulls, true, s->rows);
	for (size_t k = 0; k < n->found.n; k++) {
		const struct occurrence o = n->found.v[k];
		s->nulls[o.row] = false;
		s->strings[o.row] = (struct str){ s->values.strings[o.row].p + o.offset, o.len };
	}
	segment_field_convert(ret, n->layout, s->nulls, s->strings, s->ints, s->rows);
	return (struct segment_values){ n->found.n < s->rows ? s->nulls : NULL, s->ints,
		                        s->strings };
}
