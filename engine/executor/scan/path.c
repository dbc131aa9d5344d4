#include "engine/executor/scan/path.h"

#include <errno.h>
#include <math.h>

#include "engine/common/segment/field.h"
#include "engine/common/types/json.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

enum { PATH_BYTES = 4096, VALUE_BYTES = 16 << 20 /* as in the JSON functions */ };

struct step {
	size_t key, text;                    /* where it starts in each form of the path */
	const struct segment_layout *layout; /* of the value that it enters */
};

struct scan_path {
	struct scan_type type;
	bool unquoted;
	struct segment_layout *layout; /* NULL: JSON */
	struct buf keys;        /* as a field's path, up to the first index into a JSON array */
	struct buf text;        /* as a JSON path, without the $ */
	VEC(struct step) steps; /* and one for the end */
};

void scan_path_free(struct scan_path *p)
{
	segment_layout_freep(&p->layout);
	buf_free(&p->keys);
	buf_free(&p->text);
	vec_free(&p->steps);
	free(p);
}

static bool add_steps(struct scan_path *p, const json_t *steps)
{
	const struct segment_layout *l = p->layout;
	bool keyed = true;
	DATA_EACH(step, steps) {
		const char *key = json_string_value(step);
		json_int_t index = json_integer_value(step);
		vec_push(&p->steps, (struct step){ p->keys.len, p->text.len, l });
		(void)(key ? buf_addf(&p->text, ".\"%s\"", key)
		           : buf_addf(&p->text, "[%lld]", index));
		keyed &= key || l;
		if (keyed)
			(void)(key ? buf_addf(&p->keys, "%s%c", key, 0)
			           : buf_addf(&p->keys, "%lld%c", index, 0));
		if (!l)
			continue;
		size_t child = (l->kind == SEGMENT_STRUCT ? (size_t)index : l->children.n) - 1;
		if (child >= l->children.n)
			return false;
		l = l->children.v[child];
	}
	vec_push(&p->steps, (struct step){ p->keys.len, p->text.len, l });
	if (l)
		return l->width == p->type.width &&
		       (l->children.n > 0) == (p->type.id == XCHG_NESTED);
	return p->type.id == XCHG_VARCHAR || p->type.id == XCHG_BIGINT || p->type.id == XCHG_DOUBLE;
}

struct scan_path *scan_path_new(const json_t *definition, const char *from,
                                const struct scan_type *to)
{
	const bool json = types_kind_of(from) == TYPES_VARCHAR;
	_cleanup_(scan_path_freep) struct scan_path *p = xmalloc(sizeof(*p));
	*p = (struct scan_path){ .type = *to,
		                 .unquoted = data_get_bool(definition, "unquoted", false),
		                 .layout = json ? NULL : segment_layout_new(from),
		                 .keys = BUF_INIT(PATH_BYTES),
		                 .text = BUF_INIT(PATH_BYTES) };
	bool valid = (json || p->layout) && add_steps(p, json_object_get(definition, "steps"));
	return valid && p->steps.n > 1 && !p->text.overflow ? TAKE_PTR(p) : NULL;
}

struct access {
	enum { COMPUTED, STORED, TO_DOUBLE } how;
	const struct segment_field *field; /* that contains the path, or NULL */
	size_t step;                       /* the first that remains */
};

static int64_t stored_double(double value)
{
	return scan_stored_int(sizeof(value), true, &value, 0);
}

static bool has_stored_form(const struct scan_path *p, const struct segment_field *f)
{
	if (segment_field_kind(f) != p->type.kind)
		return false;
	if (!p->layout)
		return f->form == SEGMENT_QUOTED
		               ? p->unquoted && !f->parameter
		               : f->form == SEGMENT_INTEGER && p->type.id == XCHG_BIGINT;
	/* The bits of a positive float are its stored integer. */
	int64_t infinity = p->type.id == XCHG_FLOAT
	                           ? scan_stored_int(sizeof(float), true, &(float){ INFINITY }, 0)
	                           : stored_double(INFINITY);
	return !scan_is_float(&p->type) || (f->info.min >= 0 && f->info.max <= infinity);
}

static struct access access_of(const struct scan_path *p, const struct segment *s, uint32_t column,
                               uint32_t group)
{
	struct access a = { .how = COMPUTED };
	size_t n = 0;
	const struct segment_field *fields = segment_fields(s, column, group, &n);
	for (size_t i = 0; !a.field && i < n; i++)
		if (segment_path_starts(buf_str(&p->keys), fields[i].path))
			a.field = &fields[i];
	while (a.field && p->steps.v[a.step].key < a.field->path.len)
		a.step++;
	if (!a.field || a.step + 1 < p->steps.n)
		return a;
	if (has_stored_form(p, a.field))
		a.how = STORED;
	else if (a.field->form >= SEGMENT_INTEGER && p->type.id == XCHG_DOUBLE)
		a.how = TO_DOUBLE;
	return a;
}

struct segment_page_info scan_path_zone(const struct scan_path *p, const struct segment *s,
                                        uint32_t column, uint32_t group)
{
	const struct access a = access_of(p, s, column, group);
	if (a.how == COMPUTED)
		return (struct segment_page_info){ .min = INT64_MIN,
			                           .max = INT64_MAX,
			                           .unknown = true };
	struct segment_page_info z = a.field->info;
	if (a.how == TO_DOUBLE) {
		z.min = stored_double(segment_field_double(a.field, z.min));
		z.max = stored_double(segment_field_double(a.field, z.max));
	}
	return z;
}

struct computation {
	const struct scan_path *path;
	struct access access;
	struct buf rest; /* the JSON path that remains */
	struct buf restored, scratch;
	struct buf bytes; /* of all results that are strings */
};

static void computation_clear(struct computation *c)
{
	buf_free(&c->rest);
	buf_free(&c->restored);
	buf_free(&c->scratch);
	buf_free(&c->bytes);
}

/* These append a string to c->bytes, or return a number. False: the result is NULL. */
static bool compute_json(struct computation *c, struct str value, int64_t *ret)
{
	double real = 0;
	if (!types_json_find(value, buf_str(&c->rest), &value))
		return false;
	buf_reset(&c->scratch);
	if (c->path->type.id == XCHG_BIGINT)
		return types_json_bigint(value, &c->scratch, ret);
	if (c->path->type.id == XCHG_VARCHAR)
		return (c->path->unquoted ? types_json_text : types_json_normal)(value,
		                                                                 &c->scratch) &&
		       buf_add(&c->bytes, c->scratch.p, c->scratch.len) == 0;
	bool valid = types_json_double(value, &c->scratch, &real);
	*ret = stored_double(real);
	return valid;
}

static bool find_member(const struct segment_layout *l, const char *key, struct str *rest,
                        struct buf *scratch)
{
	struct segment_members m;
	for (bool valid = segment_members_open(&m, l, rest);
	     valid && segment_members_next(&m, rest, scratch) > 0;
	     valid = segment_skip_member(&m, rest))
		if (str_eqs(m.key, key))
			return !m.is_null;
	return false;
}

static bool compute_nested(struct computation *c, struct str value, int64_t *ret)
{
	const struct scan_path *p = c->path;
	const struct step *step = p->steps.v + c->access.step;
	for (; step + 1 < p->steps.v + p->steps.n; step++)
		if (!find_member(step->layout, p->keys.p + step->key, &value, &c->scratch))
			return false;
	struct str rest = value;
	if (!segment_skip_value(step->layout, &rest))
		return false;
	if (step->layout->kind == SEGMENT_TEXT)
		(void)segment_take(&value, NULL, sizeof(uint32_t));
	if (p->type.kind != SEGMENT_INT)
		return buf_add(&c->bytes, value.p, value.len - rest.len) == 0;
	*ret = SEGMENT_BY_WIDTH(p->type.width, scan_stored_int, scan_is_float(&p->type), value.p,
	                        0);
	return true;
}

static bool compute_row(struct computation *c, const struct segment_page *from, size_t row,
                        int64_t *ret)
{
	const struct segment_field *f = c->access.field;
	if (c->access.how == TO_DOUBLE) {
		*ret = stored_double(segment_field_double(f, segment_int(from, row)));
		return true;
	}
	buf_reset(&c->restored);
	if (f)
		segment_field_restore(f, from, row, &c->restored);
	return (c->path->layout ? compute_nested : compute_json)(
		c, f ? buf_str(&c->restored) : segment_string(from, row), ret);
}

static struct segment_page *compute_page(const struct scan_path *p, struct access a,
                                         const struct segment_page *from)
{
	_cleanup_(computation_clear) struct computation c = { p,
		                                              a,
		                                              BUF_INIT(PATH_BYTES + 1),
		                                              BUF_INIT(SEGMENT_PAGE_MAX),
		                                              BUF_INIT(VALUE_BYTES),
		                                              BUF_INIT(SEGMENT_PAGE_MAX) };
	autofree bool *nulls = xcalloc(from->rows, sizeof(*nulls));
	autofree int64_t *ints = xcalloc(from->rows, sizeof(*ints));
	autofree struct str *strings = xcalloc(from->rows, sizeof(*strings));
	(void)buf_addf(&c.rest, "$%s", p->text.p + p->steps.v[a.step].text);
	for (size_t row = 0; row < from->rows; row++) {
		size_t before = c.bytes.len;
		nulls[row] = segment_is_null(from, row) || !compute_row(&c, from, row, &ints[row]);
		strings[row].len = c.bytes.len - before;
	}
	const char *at = buf_cstr(&c.bytes);
	for (size_t row = 0; row < from->rows; at += strings[row++].len)
		strings[row].p = at;
	return c.bytes.overflow ? NULL
	                        : segment_page_of(p->type.kind,
	                                          (struct segment_values){ nulls, ints, strings },
	                                          from->rows);
}

static int deliver(struct segment_page *page, const char *column, struct segment_page **ret,
                   struct err *err)
{
	if (!page)
		return err_set(err, -E2BIG, "the values at a path in column '%s' exceed %d bytes",
		               column, SEGMENT_PAGE_MAX);
	*ret = page;
	return 0;
}

int scan_path_compute(const struct scan_path *p, const char *column,
                      const struct segment_page *values, struct segment_page **ret, struct err *err)
{
	return deliver(compute_page(p, (struct access){ .how = COMPUTED }, values), column, ret,
	               err);
}

int scan_path_read(const struct scan_path *p, const struct segment *s, int fd, uint32_t column,
                   uint32_t group, struct segment_page **ret, struct err *err)
{
	const struct access a = access_of(p, s, column, group);
	_cleanup_(segment_page_freep) struct segment_page *from = NULL;
	int rc = a.field ? segment_read_field(s, fd, a.field, &from, err)
	                 : segment_read_below(s, fd, column, group, buf_str(&p->keys), &from, err);
	if (rc < 0)
		return rc;
	return deliver(a.how == STORED ? TAKE_PTR(from) : compute_page(p, a, from),
	               s->columns[column].name, ret, err);
}
