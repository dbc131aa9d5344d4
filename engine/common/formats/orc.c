/* The tail of an ORC file and the footers of its stripes: orc_proto.proto. */
#include <errno.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/orc_priv.h"
#include "lib/data/json.h"

enum { FOOTER_MAX = 64 * 1024 * 1024, BLOCK_MAX = 1 << 23, COLUMNS_MAX = 100000 };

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

int orc_damaged(struct err *err)
{
	return err_set(err, -EBADMSG, "it is no ORC file, or damaged or cut");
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
	c->precision = (uint8_t)precision;
	c->scale = (uint8_t)scale;
	autofree char *decimal = xasprintf("DECIMAL(%d,%d)", c->precision, c->scale);
	return precision && precision <= 38 && scale <= precision
	               ? field_new(str_of(c->name), decimal)
	               : NULL;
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
	if (c->kind < ORC_LIST || c->kind > ORC_STRUCT)
		return plain_field(c, type.bytes);
	_cleanup_json_ json_t *fields = json_array();
	struct bytes names = bytes_of(type.bytes);
	while (c->kind == ORC_STRUCT ? next_of(&names, 3, &kid)
	                             : c->n_kids < (c->kind == ORC_MAP ? 2 : 1)) {
		size_t at = o->columns.n;
		if (json_array_append_new(fields, read_type(o, footer, kid.bytes, depth + 1)) < 0)
			return NULL;
		c->kids = xreallocarray(c->kids, c->n_kids + 1, sizeof(struct orc_column *));
		c->kids[c->n_kids++] = o->columns.v[at];
	}
	return field_new_nested(name,
	                        c->kind == ORC_LIST  ? "list"
	                        : c->kind == ORC_MAP ? "map"
	                                             : "struct",
	                        TAKE_PTR(fields));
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
	o->block = number_of(script, 3);
	if (!str_ends(script, "ORC") || footer > end || o->block > BLOCK_MAX)
		return orc_damaged(err);
	if (codec >= ARRAY_LEN(codecs) || codecs[codec] < 0)
		return err_set(err, -EBADMSG, "ORC with LZO or Brotli is not supported");
	o->codec = (enum bytes_codec)codecs[codec];
	return orc_unpack(o, (struct str){ f.p + end - footer, footer }, &o->footer, err);
}

int orc_open(struct str file, struct orc **ret, struct err *err)
{
	_cleanup_(orc_closep) struct orc *o = xcalloc(1, sizeof(*o));
	*o = (struct orc){ .file = file, .footer = BUF_INIT(FOOTER_MAX) };
	int rc = read_tail(o, err);
	if (rc < 0)
		return rc;
	struct bytes footer = o->stripes = bytes_of(buf_str(&o->footer));
	struct member encryption;
	_cleanup_json_ json_t *root = read_type(o, &footer, STR_LIT(""), 0);
	if (!data_is(root, "kind", "struct") || next_of(&footer, 10, &encryption))
		return err_set(err, -EBADMSG,
		               "the ORC file is damaged, encrypted, or has a union or no columns");
	o->fields = json_incref(json_object_get(root, "fields"));
	o->rows = number_of(buf_str(&o->footer), 6);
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
		} else if (m.id == 3) {
			(void)snprintf(o->zone, sizeof(o->zone), "%.*s", STR_ARG(m.bytes));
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
	struct bytes in = bytes_of(o->file);
	(void)bytes_take(&in, number_of(stripe.bytes, 1));
	struct str streams =
		bytes_take(&in, number_of(stripe.bytes, 2) + number_of(stripe.bytes, 3));
	int rc = orc_unpack(o, bytes_take(&in, number_of(stripe.bytes, 4)), &footer, err);
	*ret_rows = number_of(stripe.bytes, 5);
	return rc < 0 ? rc : place_streams(o, bytes_of(buf_str(&footer)), bytes_of(streams), err);
}
