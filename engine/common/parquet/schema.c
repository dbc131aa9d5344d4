/* Decides how each column's physical values become those of its SQL type. What is not listed here is left to DuckDB. */
#include "engine/common/exchange/format.h"
#include "engine/common/formats/field_member.h"
#include "engine/common/parquet/file_priv.h"
#include "lib/data/json.h"

enum { CONVERTED_MILLIS = 9, CONVERTED_UINT_8 = 11, CONVERTED_UINT_64 = 14, CONVERTED_JSON = 19 };
enum { LOGICAL_ENUM = 4, LOGICAL_DECIMAL, LOGICAL_INTEGER = 10, LOGICAL_JSON = 12 };

static bool has_known_annotation(const json_t *field)
{
	const int64_t converted = data_get_int(field, "converted", -1),
		      logical = data_get_int(field, "logical", -1);
	const bool needs_converted = logical == LOGICAL_ENUM || logical == LOGICAL_DECIMAL ||
	                             logical == LOGICAL_INTEGER || logical == LOGICAL_JSON;
	return converted <= CONVERTED_JSON && logical <= LOGICAL_JSON &&
	       (converted >= 0 || !needs_converted) && !json_object_get(field, "stored");
}

static enum parquet_conversion time_conversion(const json_t *field)
{
	const bool millis = data_get_int(field, "logical", -1) < 0
	                            ? data_get_int(field, "converted", -1) == CONVERTED_MILLIS
	                            : data_get_bool(field, "millis", false);
	return json_object_get(field, "nanos") ? PARQUET_NANOS
	       : millis                        ? PARQUET_MILLIS
	                                       : PARQUET_SIGNED;
}

static bool choose_conversion(struct parquet_leaf *l, enum xchg_type type, const json_t *field)
{
	const int64_t converted = data_get_int(field, "converted", -1);
	const bool integer = l->physical == PARQUET_INT32 || l->physical == PARQUET_INT64,
		   bytes = l->physical >= PARQUET_BYTES;
	switch (type) {
	case XCHG_BOOLEAN:
		return l->physical == PARQUET_BOOLEAN;
	case XCHG_TINYINT ... XCHG_HUGEINT:
		if (converted >= CONVERTED_UINT_8 && converted <= CONVERTED_UINT_64)
			l->conversion = PARQUET_UNSIGNED;
		return integer;
	case XCHG_FLOAT:
	case XCHG_DOUBLE:
		l->conversion = PARQUET_REAL;
		return l->physical == (type == XCHG_FLOAT ? PARQUET_FLOAT : PARQUET_DOUBLE);
	case XCHG_DECIMAL:
		l->conversion = bytes ? PARQUET_BIG_ENDIAN : PARQUET_SIGNED;
		return integer || bytes;
	case XCHG_DATE:
		return l->physical == PARQUET_INT32;
	case XCHG_TIMESTAMP:
		l->conversion = l->physical == PARQUET_INT96 ? PARQUET_DAY_AND_NANOS
		                                             : time_conversion(field);
		return l->physical == PARQUET_INT64 || l->physical == PARQUET_INT96;
	case XCHG_VARCHAR:
	case XCHG_BLOB:
		l->conversion = type == XCHG_VARCHAR ? PARQUET_TEXT : PARQUET_BINARY;
		return bytes;
	default:
		return false;
	}
}

static const char *decoded_type(const json_t *field)
{
	return json_object_get(field, "wide") ? "BLOB" : data_text(field, "type");
}

/* A new FIELD with the decoded type of a nested one that contains a wide decimal; else NULL. */
static json_t *with_wide_as_bytes(const json_t *field)
{
	_cleanup_json_ json_t *kids = NULL;
	DATA_EACH(kid, field_kids(field)) {
		json_t *decoded =
			json_object_get(kid, "wide")
				? field_new(str_of(data_text(kid, "name")), decoded_type(kid))
				: with_wide_as_bytes(kid);
		if (!decoded)
			continue;
		kids = kids ? kids : json_copy(json_object_get(field, "fields"));
		json_array_set_new(kids, kid_at, decoded);
	}
	return kids ? field_new_nested(str_of(data_text(field, "name")), data_text(field, "kind"),
	                               TAKE_PTR(kids))
	            : NULL;
}

static bool describe_leaf(struct parquet_leaf *l, const json_t *field)
{
	static const uint8_t sizes[] = { 0, 4, 8, 12, 4, 8, 0 };
	const int64_t physical = data_get_int(field, "physical", -1),
		      bytes = data_get_int(field, "bytes", -1);
	struct xchg_column type = { 0 };
	if (physical < 0 || physical > PARQUET_FIXED ||
	    (physical == PARQUET_FIXED && (bytes < 1 || bytes > SEGMENT_PAGE_MAX)) ||
	    xchg_type_parse(decoded_type(field), &type, NULL) < 0)
		return false;
	l->physical = (enum parquet_physical)physical;
	l->bytes = physical == PARQUET_FIXED ? (size_t)bytes : sizes[physical];
	l->width = (unsigned)xchg_width(&type);
	l->kind = !l->width                    ? SEGMENT_BYTES
	          : l->width > sizeof(int64_t) ? SEGMENT_WIDE
	                                       : SEGMENT_INT;
	if (!choose_conversion(l, type.type, field))
		return false;
	l->ordered = !json_object_get(field, "unordered");
	l->counts_nulls = !json_object_get(field, "uncounted");
	return true;
}

/* Returns whether the field can be decoded. parquet_schema() limits the depth. */
static bool add_node(struct parquet_file *f, const json_t *field, unsigned repetition,
                     bool is_entry)
{
	const size_t at = f->nodes.n;
	const bool list = field_kids(field) && !is_entry && !data_is(field, "kind", "struct");
	const struct parquet_node node = { .shape = list                ? PARQUET_LIST
		                                    : field_kids(field) ? PARQUET_STRUCT
		                                                        : PARQUET_LEAF,
		                           .definition = (unsigned)data_get_int(field, "level", 0) +
		                                         is_entry,
		                           .repetition = repetition,
		                           .first_leaf = f->leaves.n,
		                           .wide = json_object_get(field, "wide") != NULL };
	bool supported = has_known_annotation(field);
	vec_push(&f->nodes, node);
	if (node.shape == PARQUET_LEAF) {
		struct parquet_leaf leaf = { .definition = node.definition,
			                     .repetition = repetition };
		supported &= describe_leaf(&leaf, field);
		vec_push(&f->leaves, leaf);
	} else if (list && data_is(field, "kind", "map")) {
		supported &= add_node(f, field, repetition + 1, true);
	} else {
		DATA_EACH(kid, field_kids(field))
			supported &= add_node(f, kid, repetition + list, false);
	}
	f->nodes.v[at].size = f->nodes.n - at;
	f->nodes.v[at].n_leaves = f->leaves.n - node.first_leaf;
	return f->nodes.v[at].supported = supported;
}

static void add_column(struct parquet_file *f, const json_t *field, const char *name, size_t node)
{
	struct parquet_column c = { .name = xstrdup(name),
		                    .nested = field_kids(field) != NULL,
		                    .node = node,
		                    .first_leaf = f->nodes.v[node].first_leaf,
		                    .n_leaves = f->nodes.v[node].n_leaves };
	bool supported = f->nodes.v[node].supported;
	for (size_t i = c.first_leaf; i < c.first_leaf + c.n_leaves; i++)
		supported &= !c.nested || f->leaves.v[i].physical != PARQUET_INT96;
	c.kind = c.nested ? SEGMENT_BYTES : f->leaves.v[c.first_leaf].kind;
	_cleanup_json_ json_t *decoded = with_wide_as_bytes(field);
	c.type = xstrdup(supported ? decoded_type(decoded ? decoded : field) : "");
	f->memory += strlen(c.name) + strlen(c.type);
	vec_push(&f->columns, c);
}

struct wide_leaves {
	const char *name; /* of the nested column */
	size_t n;
	VEC(struct parquet_node) path; /* the lists around a leaf, and the leaf */
};

/* Its nodes omit the structs, so it can be decoded whatever types their other members have. */
static void add_wide_leaf(struct parquet_file *f, struct wide_leaves *w)
{
	const struct parquet_node leaf = w->path.v[w->path.n - 1];
	autofree char *name = field_member_wide_name(w->name, w->n++);
	if (!name)
		return;
	_cleanup_json_ json_t *field = field_new(STR_LIT("item"), "BLOB");
	for (size_t i = 0; i < w->path.n; i++) {
		struct parquet_node node = w->path.v[i];
		node.size = w->path.n - i;
		node.first_leaf = leaf.first_leaf;
		node.n_leaves = 1;
		node.supported = leaf.supported;
		vec_push(&f->nodes, node);
		if (node.shape == PARQUET_LIST)
			field = field_new_nested(STR_LIT("item"), "list", json_pack("[o]", field));
	}
	f->leaves.v[leaf.first_leaf].counts_nulls = false;
	add_column(f, field, name, f->nodes.n - w->path.n);
}

static void add_wide_leaves(struct parquet_file *f, struct wide_leaves *w, size_t at)
{
	const struct parquet_node node = f->nodes.v[at];
	const size_t depth = w->path.n;
	if (node.shape != PARQUET_STRUCT)
		vec_push(&w->path, node);
	if (node.wide)
		add_wide_leaf(f, w);
	for (size_t kid = at + 1; kid < at + node.size; kid += f->nodes.v[kid].size)
		add_wide_leaves(f, w, kid);
	w->path.n = depth;
}

static void add_members(struct parquet_file *f, const json_t *field, const char *name, size_t node)
{
	const bool wide = field_kids(field) && field_has_mark(field, "wide");
	if (wide) {
		struct wide_leaves w = { .name = name };
		add_wide_leaves(f, &w, node);
		vec_free(&w.path);
	}
	if (f->nodes.v[node].shape != PARQUET_STRUCT || !(wide || has_known_annotation(field)))
		return;
	size_t at = node + 1;
	DATA_EACH(kid, field_kids(field)) {
		autofree char *member = field_member_name(name, field, kid);
		/* Writers disagree on whether a NULL struct counts as a NULL of its members. */
		if (f->nodes.v[node].definition)
			f->leaves.v[f->nodes.v[at].first_leaf].counts_nulls = false;
		if (member) {
			add_column(f, kid, member, at);
			add_members(f, kid, member, at);
		}
		at += f->nodes.v[at].size;
	}
}

void parquet_add_columns(struct parquet_file *f, const json_t *fields)
{
	DATA_EACH(field, fields) {
		const size_t node = f->nodes.n;
		(void)add_node(f, field, 0, false);
		add_column(f, field, data_text(field, "name"), node);
	}
	f->n_top = f->columns.n;
	DATA_EACH(field, fields)
		add_members(f, field, data_text(field, "name"), f->columns.v[field_at].node);
	/* A column with such a name could be taken for a member. */
	for (size_t i = 0; f->columns.n > f->n_top && i < f->n_top; i++)
		if (strstr(f->columns.v[i].name, FIELD_MEMBER_SEPARATOR))
			*f->columns.v[i].type = '\0';
}
