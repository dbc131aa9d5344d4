#include "engine/common/formats/parquet.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "engine/common/formats/compact.h"
#include "engine/common/formats/field_member.h"
#include "engine/common/formats/parquet_trust.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/names.h"
#include "lib/base/mem.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

/* Writers before parquet-mr 1.2.9 leave the dictionary's header out of a chunk's size: every reader reads on. */
enum { SLACK = 128, DEPTH_MAX = 32 };

/* == the footer ============================================================================================== */
struct wanted {
	const char *const *columns;
	size_t n;
	bool *found;
	int64_t file_bytes;
	bool all; /* it cannot be told */
	VEC(struct parquet_range) ranges;
};

struct chunk {
	struct bytes path; /* the list of its names */
	int64_t at, bytes;
	int64_t more[3][2]; /* bloom filter, offset index, column index: from, length */
	bool unreadable;
};

static void add(struct wanted *w, int64_t at, int64_t bytes)
{
	if (at < 0 || bytes < 0 || at > w->file_bytes || bytes > w->file_bytes - at) {
		w->all = true;
		return;
	}
	int64_t end = (at + bytes + PARQUET_ALIGN - 1) / PARQUET_ALIGN * PARQUET_ALIGN;
	vec_push(&w->ranges, ((struct parquet_range){ at / PARQUET_ALIGN * PARQUET_ALIGN,
	                                              end < w->file_bytes ? end : w->file_bytes }));
}

/* Whether the leaf with this path belongs to the column, which may be a member of a struct. */
static bool is_within(struct bytes path, const char *column)
{
	int type;
	for (uint64_t n = compact_list(&path, &type); n && type == COMPACT_BINARY; n--) {
		const struct str name = compact_text(&path);
		if (path.bad || strlen(column) < name.len ||
		    strncasecmp(column, name.p, name.len) != 0)
			return false;
		column += name.len;
		if (!str_starts(str_of(column), FIELD_MEMBER_SEPARATOR))
			return !*column;
		column += strlen(FIELD_MEMBER_SEPARATOR);
	}
	return false;
}

static void column_meta(struct bytes *in, struct chunk *c)
{
	int type;
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		bool is_number = type == COMPACT_I64 || type == COMPACT_I32;
		if (id == 3 && type == COMPACT_LIST) {
			c->path = *in;
			compact_skip(in, type);
		} else if (id == 7 && is_number) {
			c->bytes = bytes_zigzag(in);
		} else if ((id == 9 || id == 10 || id == 11) && is_number) {
			int64_t at = bytes_zigzag(in); /* pages begin with the first of these */
			if (at >= 4 && (!c->at || at < c->at))
				c->at = at;
		} else if ((id == 14 || id == 15) && is_number) {
			c->more[0][id - 14] = bytes_zigzag(in);
		} else {
			compact_skip(in, type);
		}
	}
}

static void column_chunk(struct bytes *in, struct wanted *w)
{
	struct chunk c = { .path = bytes_of(STR_LIT("")) };
	int type;
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		if (id == 3 && type == COMPACT_STRUCT) {
			column_meta(in, &c);
		} else if (id >= 4 && id <= 7 && (type == COMPACT_I64 || type == COMPACT_I32)) {
			c.more[1 + (id - 4) / 2][id % 2] = bytes_zigzag(in);
		} else { /* 1: another file; 8, 9: encrypted */
			c.unreadable = c.unreadable || id == 1 || id == 8 || id == 9;
			compact_skip(in, type);
		}
	}
	for (size_t i = 0; i < w->n; i++) {
		if (!is_within(c.path, w->columns[i]))
			continue;
		w->found[i] = true;
		w->all = w->all || c.unreadable || !c.at;
		add(w, c.at, c.bytes + SLACK < w->file_bytes - c.at ? c.bytes + SLACK : c.bytes);
		for (size_t k = 0; k < ARRAY_LEN(c.more); k++) {
			if (c.more[k][0])
				add(w, c.more[k][0], c.more[k][1]);
			w->all = w->all || (c.more[k][0] && !c.more[k][1]);
		}
	}
}

static void row_group(struct bytes *in, struct wanted *w)
{
	int type;
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		if (id != 1 || type != COMPACT_LIST) {
			compact_skip(in, type);
			continue;
		}
		uint64_t n = compact_list(in, &type);
		for (uint64_t i = 0; i < n && !in->bad; i++)
			column_chunk(in, w);
	}
}

static void file_meta(struct bytes *in, struct wanted *w)
{
	int type;
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		if (id != 4 || type != COMPACT_LIST) {
			compact_skip(in, type);
			continue;
		}
		uint64_t n = compact_list(in, &type);
		for (uint64_t i = 0; i < n && !in->bad; i++)
			row_group(in, w);
	}
}

static int by_place(const void *a, const void *b)
{
	const struct parquet_range *x = a, *y = b;
	return x->at < y->at ? -1 : x->at > y->at;
}

static size_t merge(struct parquet_range *r, size_t n)
{
	size_t kept = 0;
	if (n)
		qsort(r, n, sizeof(*r), by_place);
	for (size_t i = 0; i < n; i++) {
		if (kept && r[i].at <= r[kept - 1].end + PARQUET_NEAR)
			r[kept - 1].end = r[i].end > r[kept - 1].end ? r[i].end : r[kept - 1].end;
		else
			r[kept++] = r[i];
	}
	return kept;
}

int parquet_footer(const char tail[PARQUET_TAIL], int64_t file_bytes, int64_t *ret, struct err *err)
{
	const uint8_t *b = (const uint8_t *)tail;
	int64_t n = PARQUET_TAIL + (int64_t)(b[0] | (uint32_t)b[1] << 8 | (uint32_t)b[2] << 16 |
	                                     (uint32_t)b[3] << 24);
	if (memcmp(tail + 4, "PAR1", 4) != 0 || n > file_bytes || n > PARQUET_FOOTER_MAX)
		return err_set(err, -EBADMSG,
		               "it is not a Parquet file, or is truncated or encrypted");
	*ret = n;
	return 0;
}

int parquet_ranges(struct str footer, int64_t file_bytes, const char *const *columns, size_t n,
                   struct parquet_range **ret, size_t *ret_n, struct err *err)
{
	struct bytes in = bytes_of(footer);
	autofree bool *found = xcalloc(n + 1, sizeof(*found));
	struct wanted w = { .columns = columns, .n = n, .found = found, .file_bytes = file_bytes };
	file_meta(&in, &w);
	for (size_t i = 0; i < n; i++)
		w.all = w.all || !found[i];
	int rc = in.bad                                             ? -EBADMSG
	         : w.all || w.ranges.n > (size_t)PARQUET_RANGES_MAX ? PARQUET_ALL
	                                                            : 0;
	if (rc != 0) {
		vec_free(&w.ranges);
		return rc < 0 ? err_set(err, rc, "the footer of a Parquet file is broken") : rc;
	}
	*ret_n = merge(w.ranges.v, w.ranges.n);
	*ret = w.ranges.v;
	return 0;
}

/* == the schema ============================================================================================== */
enum {
	PHYSICAL = 1,
	LENGTH,
	REPETITION,
	NAME,
	CHILDREN,
	CONVERTED,
	SCALE,
	PRECISION,
	FIELD_ID,
	LOGICAL,
	MEMBERS
};
enum {
	REPEATED = 2,
	CONVERTED_MAP = 1,
	CONVERTED_PAIR,
	CONVERTED_LIST,
	CONVERTED_DECIMAL = 5,
	LOGICAL_MAP = 2,
	LOGICAL_LIST,
	LOGICAL_TIMESTAMP = 8,
	LOGICAL_UNKNOWN = 11,
	LOGICAL_FLOAT16 = 15,
	PHYSICAL_INT96 = 3,
	PHYSICAL_FLOAT,
	PHYSICAL_DOUBLE,
	PHYSICAL_BYTES,
	CONVERTED_UINT_32 = 13,
	CONVERTED_UINT_64
};

struct writer { /* what the rest of the footer implies for all columns */
	bool julian, julian_int96, pandas;
};

struct schema {
	struct writer writer;
	bool detailed;  /* for parquet_schema() */
	json_t *leaves; /* in the order of their chunks */
	VEC(struct parquet_trust) trust;
};

struct element {
	struct str name;
	int64_t of[MEMBERS];       /* -1: absent */
	bool local, millis, nanos; /* of a timestamp */
};

static void read_logical(struct bytes in, struct element *e)
{
	enum { ADJUSTED = 1, UNIT };
	enum { MILLIS = 1, NANOS = 3 };
	int type;
	e->of[LOGICAL] = 0;
	if (!compact_field(&in, &e->of[LOGICAL], &type) || e->of[LOGICAL] != LOGICAL_TIMESTAMP)
		return;
	for (int64_t id = 0; compact_field(&in, &id, &type); compact_skip(&in, type)) {
		e->local |= id == ADJUSTED && type == COMPACT_FALSE;
		e->millis |= id == UNIT && bytes_left(&in) && *in.p >> 4 == MILLIS;
		e->nanos |= id == UNIT && bytes_left(&in) && *in.p >> 4 == NANOS;
	}
}

static void read_property(struct bytes *in, struct writer *w)
{
	struct str pair[2] = { { "", 0 }, { "", 0 } };
	int type;
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		if (type == COMPACT_BINARY)
			pair[id != 1] = compact_text(in);
		else
			compact_skip(in, type);
	}
	bool spark = str_eqs(pair[0], "org.apache.spark.version");
	bool both = (spark && str_starts(pair[1], "2.")) ||
	            (str_eqs(pair[0], "writer.date.proleptic") && str_eqs(pair[1], "false"));
	w->pandas |= str_eqs(pair[0], "pandas");
	w->julian |= both || str_eqs(pair[0], "org.apache.spark.legacyDateTime");
	w->julian_int96 |= (spark && (both || str_starts(pair[1], "3.0."))) ||
	                   str_eqs(pair[0], "org.apache.spark.legacyINT96");
}

static struct writer writer_of(struct bytes in)
{
	enum { PROPERTIES = 5 };
	struct writer w = { 0 };
	int type;
	for (int64_t id = 0; compact_field(&in, &id, &type);) {
		if (id == PROPERTIES && type == COMPACT_LIST)
			for (uint64_t n = compact_list(&in, &type); n && !in.bad; n--)
				read_property(&in, &w);
		else
			compact_skip(&in, type);
	}
	return w;
}

static struct element read_element(struct bytes *in)
{
	struct element e = { .name = { "", 0 } };
	int type;
	memset(e.of, -1, sizeof(e.of));
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		if (id == LOGICAL)
			read_logical(*in, &e);
		if (id == NAME && type == COMPACT_BINARY)
			e.name = compact_text(in);
		else if (id > 0 && id < LOGICAL && type == COMPACT_I32)
			e.of[id] = bytes_zigzag(in);
		else
			compact_skip(in, type);
	}
	return e;
}

#define NAME_OF(names, i) ((uint64_t)(i) < ARRAY_LEN(names) ? (names)[i] : NULL)

static bool is_wide_decimal(const struct element *e)
{
	return e->of[CONVERTED] == CONVERTED_DECIMAL && e->of[PRECISION] > TYPES_DECIMAL_MAX &&
	       e->of[PHYSICAL] >= PHYSICAL_BYTES;
}

/* Beyond the widest DECIMAL, only a string has all digits. */
static json_t *wide_decimal(const struct element *e)
{
	char type[64] = "VARCHAR";
	const int64_t scale = e->of[SCALE] < 0 ? 0 : e->of[SCALE];
	if (e->of[PRECISION] <= TYPES_DECIMAL256_MAX && scale <= e->of[PRECISION])
		types_print(types_decimal256((int)e->of[PRECISION], (int)scale), type,
		            sizeof(type));
	json_t *f = field_new(e->name, type);
	json_object_set_new(f, "wide", json_integer(scale));
	return f;
}

static json_t *leaf(const struct element *e, struct writer w)
{
	static const char *const physical[] = { "BOOLEAN", "INTEGER", "BIGINT", "TIMESTAMP",
		                                "FLOAT",   "DOUBLE",  "BLOB",   "BLOB" };
	static const char *const converted[] = { "VARCHAR",   [4] = "VARCHAR", [6] = "DATE",
		                                 "TIME",      "TIME",          "TIMESTAMP",
		                                 "TIMESTAMP", "SMALLINT",      "INTEGER",
		                                 "BIGINT",    "HUGEINT",       "TINYINT",
		                                 "SMALLINT",  [19] = "VARCHAR" };
	static const char *const logical[] = { [1] = "VARCHAR", [6] = "DATE",  "TIME",
		                               "TIMESTAMP",     [14] = "UUID", "FLOAT" };
	if (is_wide_decimal(e))
		return wide_decimal(e);
	char decimal[40];
	(void)snprintf(decimal, sizeof(decimal), "DECIMAL(%d,%d)", (int)e->of[PRECISION],
	               e->of[SCALE] < 0 ? 0 : (int)e->of[SCALE]);
	const char *type = e->of[CONVERTED] == CONVERTED_DECIMAL
	                           ? decimal
	                           : NAME_OF(converted, e->of[CONVERTED]);
	type = type ? type : NAME_OF(logical, e->of[LOGICAL]);
	type = type ? type : NAME_OF(physical, e->of[PHYSICAL]);
	json_t *f = type ? field_new(e->name, type) : NULL;
	bool time = types_kind_of(data_text(f, "type")) == TYPES_DATETIME;
	field_mark(f, "instant", time && !e->local);
	field_mark(f, "nanos", e->nanos);
	field_mark(f, "julian",
	           e->of[PHYSICAL] == PHYSICAL_INT96
	                   ? w.julian_int96
	                   : w.julian &&
	                             (time || types_kind_of(data_text(f, "type")) == TYPES_DATE));
	field_mark(f, "int96", e->of[PHYSICAL] == PHYSICAL_INT96);
	field_mark(f, "untyped", e->of[LOGICAL] == LOGICAL_UNKNOWN);
	return f;
}

static enum parquet_order order_of(const struct element *e)
{
	const int64_t physical = e->of[PHYSICAL], converted = e->of[CONVERTED];
	if (physical == PHYSICAL_INT96 || is_wide_decimal(e))
		return PARQUET_ORDER_NONE;
	if (physical == PHYSICAL_FLOAT || physical == PHYSICAL_DOUBLE ||
	    e->of[LOGICAL] == LOGICAL_FLOAT16)
		return PARQUET_ORDER_FLOAT;
	if (physical >= PHYSICAL_BYTES)
		return converted == CONVERTED_DECIMAL ? PARQUET_ORDER_DECIMAL : PARQUET_ORDER_BYTES;
	return converted == CONVERTED_UINT_32 || converted == CONVERTED_UINT_64
	               ? PARQUET_ORDER_UNSIGNED
	               : PARQUET_ORDER_SIGNED;
}

static struct parquet_trust trust_of(const struct element *e)
{
	const int64_t second = e->millis ? 1000 : e->nanos ? 1000000000 : 1000000;
	return (struct parquet_trust){ .order = order_of(e),
		                       .second = e->of[LOGICAL] == LOGICAL_TIMESTAMP ? second : 0 };
}

static void add_trust(struct schema *s, struct str footer)
{
	parquet_trust(footer, s->trust.v, s->trust.n);
	DATA_EACH(f, s->leaves) {
		const struct parquet_trust *t = &s->trust.v[f_at];
		field_mark(f, "unordered", !t->ordered);
		field_mark(f, "uncounted", !t->counted);
		field_mark(f, "masked", t->masked && !json_object_get(f, "stored"));
		/* pandas gives these types to a column in which it found no value. */
		field_mark(f, "empty",
		           t->empty && !t->masked && s->writer.pandas &&
		                   (data_is(f, "type", "DOUBLE") || data_is(f, "type", "BLOB")));
	}
}

/* "Lists" and "Maps" of LogicalTypes.md, with the forms of older writers. A repeated kid has come as a list. */
static json_t *group(const struct element *e, json_t *kids)
{
	json_t *item = data_get(kids, "0.fields.0"), *inside = json_object_get(item, "fields");
	bool wraps = json_array_size(kids) == 1 && data_is(kids, "0.kind", "list");
	struct str name = str_of(data_text(item, "name"));
	if (wraps && (e->of[CONVERTED] == CONVERTED_MAP || e->of[CONVERTED] == CONVERTED_PAIR ||
	              e->of[LOGICAL] == LOGICAL_MAP))
		return field_new_nested(
			e->name, json_array_size(inside) == 1 ? "list" /* keys alone */ : "map",
			json_incref(inside));
	if (!wraps || (e->of[CONVERTED] != CONVERTED_LIST && e->of[LOGICAL] != LOGICAL_LIST))
		return field_new_nested(e->name, "struct", json_incref(kids));
	bool three_levels = data_is(item, "kind", "struct") && json_array_size(inside) == 1 &&
	                    !str_eqs(name, "array") && !str_ends(name, "_tuple");
	return field_new_nested(e->name, "list",
	                        three_levels ? json_incref(inside) : json_pack("[O]", item));
}

static void add_details(json_t *f, const struct element *e, int level)
{
	json_object_update_new(f, json_pack("{s:i, s:I, s:I, s:I, s:I, s:b}", "level", level,
	                                    "physical", (json_int_t)e->of[PHYSICAL], "bytes",
	                                    (json_int_t)e->of[LENGTH], "converted",
	                                    (json_int_t)e->of[CONVERTED], "logical",
	                                    (json_int_t)e->of[LOGICAL], "millis", e->millis));
}

static json_t *read_fields(struct bytes *in, struct schema *s, int64_t n, int depth, int level)
{
	json_t *fields = json_array();
	if (depth == DEPTH_MAX)
		(void)bytes_fail(in);
	for (; n > 0 && !in->bad; n--) {
		struct element e = read_element(in);
		const int own = level + (e.of[REPETITION] > 0);
		_cleanup_json_ json_t *kids =
			e.of[CHILDREN] > 0 ? read_fields(in, s, e.of[CHILDREN], depth + 1, own)
					   : NULL;
		json_t *f = kids ? group(&e, kids) : leaf(&e, s->writer);
		if (!kids && json_array_append(s->leaves, f) == 0)
			vec_push(&s->trust, trust_of(&e));
		if (s->detailed)
			add_details(f, &e, own);
		if (e.of[REPETITION] == REPEATED)
			f = field_new_nested(e.name, "list", json_pack("[o]", f));
		if (e.of[REPETITION] == REPEATED && s->detailed)
			json_object_set_new(f, "level", json_integer(level));
		if (e.of[FIELD_ID] >= 0)
			json_object_set_new(f, "id", json_integer(e.of[FIELD_ID]));
		if (json_array_append_new(fields, f) < 0)
			(void)bytes_fail(in);
	}
	return fields;
}

static int read_schema(struct str footer, bool detailed, json_t **ret, struct err *err)
{
	struct bytes in = bytes_of(footer);
	_cleanup_json_ json_t *leaves = json_array();
	struct schema s = { .writer = writer_of(in), .detailed = detailed, .leaves = leaves };
	int type;
	int64_t id = 0;
	while (compact_field(&in, &id, &type) && id != 2)
		compact_skip(&in, type);
	(void)compact_list(&in, &type);
	_cleanup_json_ json_t *fields = read_fields(&in, &s, read_element(&in).of[CHILDREN], 0, 0);
	add_trust(&s, footer);
	vec_free(&s.trust);
	if (in.bad || id != 2 || !json_array_size(fields))
		return err_set(err, -EBADMSG, "the footer of a Parquet file is broken");
	*ret = TAKE_PTR(fields);
	return 0;
}

int parquet_fields(struct str footer, json_t **ret, struct err *err)
{
	return read_schema(footer, false, ret, err);
}

int parquet_schema(struct str footer, json_t **ret, struct err *err)
{
	return read_schema(footer, true, ret, err);
}

static bool read_end(int fd, int64_t size, int64_t n, char *to)
{
	return n <= size && pread(fd, to, (size_t)n, size - n) == n;
}

int parquet_footer_bytes(int fd, int64_t size, int64_t *ret, struct err *err)
{
	char tail[PARQUET_TAIL] = { 0 };
	(void)read_end(fd, size, PARQUET_TAIL, tail);
	return parquet_footer(tail, size, ret, err);
}

int parquet_footer_read(int fd, int64_t size, struct buf *out, struct err *err)
{
	int64_t n = 0;
	int rc = parquet_footer_bytes(fd, size, &n, err);
	if (rc < 0)
		return rc;
	*out = (struct buf)BUF_INIT(PARQUET_FOOTER_MAX);
	if (!read_end(fd, size, n, buf_reserve(out, (size_t)n)))
		return err_errno(err, "the footer of a Parquet file");
	out->len = (size_t)n - PARQUET_TAIL;
	return 0;
}
