/* The tail of an ORC file and the footers of its stripes: orc_proto.proto. */
#include <errno.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/orc_priv.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

enum {
	FOOTER_MAX = 64 * 1024 * 1024,
	BLOCK_MAX = 1 << 23,
	COLUMNS_MAX = 100000,
	BLOCK_DEFAULT = 1 << 18
};

struct member { /* of a protobuf message */
	uint64_t id, number;
	struct str bytes;
};

static bool next_member(struct bytes *in, struct member *m)
{
	if (!bytes_left(in))
		return false;
	uint64_t head = bytes_varint(in), wire = head & 7;
	*m = (struct member){ .id = head >> 3, .bytes = { "", 0 } };
	if (wire == 0)
		m->number = bytes_varint(in);
	else
		m->bytes = bytes_take(in, wire == 2 ? bytes_varint(in) : wire == 1 ? 8 : 4);
	return !in->bad;
}

static bool next_of(struct bytes *in, uint64_t id, struct member *m)
{
	while (next_member(in, m))
		if (m->id == id)
			return true;
	return false;
}

static uint64_t number_of(struct str message, uint64_t id)
{
	struct bytes in = bytes_of(message);
	struct member m;
	return next_of(&in, id, &m) ? m.number : 0;
}

static struct str text_of(struct str message, uint64_t id)
{
	struct bytes in = bytes_of(message);
	struct member m;
	return next_of(&in, id, &m) ? m.bytes : STR_LIT("");
}

int orc_damaged(struct err *err)
{
	return err_set(err, -EBADMSG, "it is not an ORC file, or is damaged or truncated");
}

int orc_unpack(const struct orc *o, struct str packed, struct buf *out, struct err *err)
{
	struct bytes in = bytes_of(packed);
	int rc = 0;
	if (o->codec == BYTES_PLAIN)
		return packed.len ? bytes_unpack(BYTES_PLAIN, packed, packed.len, out, err) : 0;
	while (rc == 0 && bytes_left(&in)) {
		uint64_t head = (uint64_t)bytes_signed(bytes_take(&in, 3), false) & 0xffffff;
		struct str chunk = bytes_take(&in, head >> 1);
		rc = in.bad ? orc_damaged(err)
		            : bytes_unpack(head & 1 ? BYTES_PLAIN : o->codec, chunk, o->block, out,
		                           err);
	}
	return rc;
}

static json_t *plain_field(struct orc_column *c, struct str type)
{
	static const char *const types[ORC_KINDS] = { "BOOLEAN",
		                                      "TINYINT",
		                                      "SMALLINT",
		                                      "INTEGER",
		                                      "BIGINT",
		                                      "FLOAT",
		                                      "DOUBLE",
		                                      "VARCHAR",
		                                      "BLOB",
		                                      "TIMESTAMP",
		                                      [ORC_DATE] = "DATE",
		                                      "VARCHAR",
		                                      "VARCHAR",
		                                      "TIMESTAMP" };
	uint64_t precision = number_of(type, 5), scale = number_of(type, 6);
	if (c->kind != ORC_DECIMAL)
		return types[c->kind] ? field_new(str_of(c->name), types[c->kind]) : NULL;
	if (!precision) { /* Hive 0.11 declared none */
		precision = 38;
		scale = 18;
	}
	c->precision = (uint8_t)precision;
	c->scale = (uint8_t)scale;
	autofree char *decimal = xasprintf("DECIMAL(%d,%d)", c->precision, c->scale);
	return precision && precision <= 38 && scale <= precision
	               ? field_new(str_of(c->name), decimal)
	               : NULL;
}

static json_t *annotated(const struct orc *o, const struct orc_column *c, struct str type,
                         json_t *field)
{
	struct member attribute;
	int64_t id = 0;
	for (struct bytes in = bytes_of(type); next_of(&in, 7, &attribute);)
		if (str_eqs(text_of(attribute.bytes, 1), "iceberg.id") &&
		    str_to_i64(text_of(attribute.bytes, 2), &id) == 0)
			json_object_set_new(field, "id", json_integer(id));
	field_mark(field, "instant", c->kind == ORC_INSTANT);
	field_mark(field, "julian",
	           o->julian && !id &&
	                   (c->kind == ORC_DATE ||
	                    types_kind_of(data_text(field, "type")) == TYPES_DATETIME));
	if (c->kind == ORC_TIMESTAMP && *o->first_zone)
		json_object_set_new(field, "zone", data_json_string(o->first_zone, "?"));
	return field;
}

/* The list may be packed or not. */
static size_t count_subtypes(struct str type)
{
	struct member m;
	size_t n = 0;
	for (struct bytes in = bytes_of(type); next_of(&in, 2, &m); n += !m.bytes.len)
		for (size_t i = 0; i < m.bytes.len; i++)
			n += !(m.bytes.p[i] & 0x80);
	return n;
}

/* Types stand in pre-order. */
static json_t *read_type(struct orc *o, struct bytes *footer, struct str name, int depth)
{
	struct member type, kid = { .bytes = STR_LIT("item") };
	if (depth > FIELD_DEPTH_MAX || o->columns.n == COLUMNS_MAX || !next_of(footer, 4, &type) ||
	    number_of(type.bytes, 1) >= ORC_KINDS)
		return NULL;
	struct orc_column *c = xcalloc(1, sizeof(*c));
	*c = (struct orc_column){ .kind = (enum orc_kind)number_of(type.bytes, 1),
		                  .name = str_dup(name),
		                  .reader = xcalloc(1, sizeof(*c->reader)) };
	vec_push(&o->columns, c);
	if (c->kind < ORC_LIST || c->kind > ORC_UNION)
		return annotated(o, c, type.bytes, plain_field(c, type.bytes));
	size_t subtypes = count_subtypes(type.bytes);
	_cleanup_json_ json_t *fields = json_array();
	struct bytes names = bytes_of(type.bytes);
	while (c->kind == ORC_STRUCT ? next_of(&names, 3, &kid) : c->n_kids < subtypes) {
		size_t at = o->columns.n;
		if (json_array_append_new(fields, read_type(o, footer, kid.bytes, depth + 1)) < 0)
			return NULL;
		c->kids = xreallocarray(c->kids, c->n_kids + 1, sizeof(struct orc_column *));
		c->kids[c->n_kids++] = o->columns.v[at];
	}
	if (!depth && c->kind == ORC_STRUCT) /* an empty file may have no columns */
		o->fields = json_incref(fields);
	const char *kind = c->kind == ORC_LIST ? "list" : c->kind == ORC_MAP ? "map" : "struct";
	return annotated(o, c, type.bytes,
	                 c->kind == ORC_UNION ? field_declared(name, "uniontype")
	                                      : field_new_nested(name, kind, TAKE_PTR(fields)));
}

static int read_tail(struct orc *o, struct err *err)
{
	static const int codecs[] = { BYTES_PLAIN, BYTES_DEFLATE, BYTES_SNAPPY,
		                      -1,          BYTES_LZ4,     BYTES_ZSTD };
	struct str f = o->file;
	if (!str_starts(f, "ORC") || (uint8_t)f.p[f.len - 1] >= f.len)
		return orc_damaged(err);
	size_t end = f.len - 1 - (uint8_t)f.p[f.len - 1];
	struct str script = { f.p + end, f.len - 1 - end };
	uint64_t footer = number_of(script, 1), codec = number_of(script, 2);
	struct bytes version = bytes_of(text_of(script, 4)), rest = bytes_of(script);
	struct member m;
	while (next_member(&rest, &m))
		o->block = m.id == 3 ? m.number : o->block;
	if (rest.bad ||
	    (bytes_left(&version) ? !str_ends(script, "ORC")
	                          : (uint8_t)*script.p != 1 << 3 /* Hive 0.11 wrote no magic */) ||
	    !footer || footer > end || o->block > BLOCK_MAX)
		return orc_damaged(err);
	if (bytes_varint(&version) || number_of(script, 4))
		return err_set(err, -EBADMSG, "only ORC file versions 0.11 and 0.12 are supported");
	if (codec >= ARRAY_LEN(codecs) || codecs[codec] < 0)
		return err_set(err, -EBADMSG, "ORC with LZO or Brotli is not supported");
	o->codec = (enum bytes_codec)codecs[codec];
	return orc_unpack(o, (struct str){ f.p + end - footer, footer }, &o->footer, err);
}

/* Also sets the writer's zone. */
static int read_stripe(struct orc *o, struct str stripe, struct buf *footer,
                       struct str *ret_streams, struct err *err)
{
	struct bytes in = bytes_of(o->file);
	(void)bytes_take(&in, number_of(stripe, 1));
	*ret_streams = bytes_take(&in, number_of(stripe, 2) + number_of(stripe, 3));
	int rc = orc_unpack(o, bytes_take(&in, number_of(stripe, 4)), footer, err);
	struct str zone = text_of(buf_str(footer), 3);
	bool utc = str_ends(zone, "UTC") || str_ends(zone, "GMT");
	(void)snprintf(o->zone, sizeof(o->zone), "%.*s", utc ? 0 : (int)zone.len, zone.p);
	return rc;
}

int orc_open(struct str file, struct orc **ret, struct err *err)
{
	enum { STRIPES = 3, ROWS = 6, WRITER = 9, ENCRYPTION, CALENDAR, JAVA = 0, JULIAN };
	_cleanup_(orc_closep) struct orc *o = xcalloc(1, sizeof(*o));
	_cleanup_buf_ struct buf first = BUF_INIT(FOOTER_MAX);
	*o = (struct orc){ .file = file, .footer = BUF_INIT(FOOTER_MAX), .block = BLOCK_DEFAULT };
	int rc = read_tail(o, err);
	struct str all = buf_str(&o->footer), streams;
	if (rc < 0 || (rc = read_stripe(o, text_of(all, STRIPES), &first, &streams, err)) < 0)
		return rc;
	if (text_of(all, ENCRYPTION).len)
		return err_set(err, -EBADMSG, "encrypted ORC files are not supported");
	memcpy(o->first_zone, o->zone, sizeof(o->zone));
	o->julian = number_of(all, CALENDAR) ? number_of(all, CALENDAR) == JULIAN
	                                     : number_of(all, WRITER) == JAVA;
	o->rows = number_of(all, ROWS);
	struct bytes footer = o->stripes = bytes_of(all);
	_cleanup_json_ json_t *root = read_type(o, &footer, STR_LIT(""), 0);
	if (!o->fields)
		return root ? err_set(err, -EBADMSG,
		                      "the ORC file has no columns: its root type is not a struct")
		            : orc_damaged(err);
	*ret = TAKE_PTR(o);
	return 0;
}

void orc_close(struct orc *o)
{
	if (!o)
		return;
	for (size_t i = 0; i < o->columns.n; i++) {
		struct orc_column *c = o->columns.v[i];
		orc_reader_clear(c->reader);
		free(c->reader);
		free(c->kids);
		free(c->name);
		free(c);
	}
	vec_free(&o->columns);
	buf_free(&o->footer);
	json_decref(o->fields);
	free(o);
}

const struct orc_column *orc_root(const struct orc *o)
{
	return o->columns.v[0];
}

json_t *orc_fields(const struct orc *o)
{
	return o->fields;
}

uint64_t orc_rows(const struct orc *o)
{
	return o->rows;
}

static int place_streams(struct orc *o, struct bytes footer, struct bytes streams, struct err *err)
{
	struct member m;
	size_t encoded = 0;
	while (next_member(&footer, &m)) {
		uint64_t kind = number_of(m.bytes, 1), second = number_of(m.bytes, 2);
		if (m.id == 1) {
			struct str packed = bytes_take(&streams, number_of(m.bytes, 3));
			if (kind < ORC_STREAMS && second < o->columns.n)
				o->columns.v[second]->reader->packed[kind] = packed;
		} else if (m.id == 2 && encoded < o->columns.n) {
			o->columns.v[encoded]->reader->encoding = kind;
			o->columns.v[encoded++]->reader->n_words = second;
		}
	}
	return footer.bad || streams.bad || encoded < o->columns.n ? orc_damaged(err) : 0;
}

int orc_next_stripe(struct orc *o, uint64_t *ret_rows, struct err *err)
{
	_cleanup_buf_ struct buf footer = BUF_INIT(FOOTER_MAX);
	struct member stripe;
	if (!next_of(&o->stripes, 3, &stripe))
		return o->stripes.bad ? orc_damaged(err) : ORC_END;
	for (size_t i = 0; i < o->columns.n; i++)
		orc_reader_clear(o->columns.v[i]->reader);
	struct str streams;
	int rc = read_stripe(o, stripe.bytes, &footer, &streams, err);
	*ret_rows = number_of(stripe.bytes, 5);
	return rc < 0 ? rc : place_streams(o, bytes_of(buf_str(&footer)), bytes_of(streams), err);
}
