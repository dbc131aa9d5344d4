/* The values of an ORC column, from its streams. */
#include <errno.h>

#include "engine/common/formats/orc_priv.h"

enum { DICTIONARY = 1, VERSION_2 = 2 }; /* bits of an encoding */
enum { YEAR_2015 = 1420070400, ITEMS_MAX = 1 << 24 };

void orc_reader_clear(struct orc_reader *r)
{
	for (size_t i = 0; r->streams && i < ORC_STREAMS; i++)
		buf_free(&r->streams[i].unpacked);
	free(r->streams);
	vec_free(&r->words);
	*r = (struct orc_reader){ 0 };
}

static int begin(const struct orc *o, const struct orc_column *c, struct err *err)
{
	struct orc_reader *r = c->reader;
	struct orc_stream *s = r->streams = xcalloc(ORC_STREAMS, sizeof(*s));
	if (c->kind == ORC_UNION)
		return err_set(err, -EBADMSG, "column %s is a union, which is not supported",
		               c->name);
	if (c->kind == ORC_TIMESTAMP && strcmp(o->zone, o->first_zone) != 0)
		return err_set(
			err, -EBADMSG,
			"stripes that were written in different time zones are not supported");
	for (size_t i = 0; i < ORC_STREAMS; i++) {
		s[i].unpacked.max = ORC_STREAM_MAX;
		int rc = orc_unpack(o, r->packed[i], &s[i].unpacked, err);
		if (rc < 0)
			return rc;
		s[i].in = bytes_of(buf_str(&s[i].unpacked));
		s[i].v2 = r->encoding & VERSION_2;
	}
	s[ORC_DATA].is_signed = !(r->encoding & DICTIONARY);
	s[ORC_SECONDARY].is_signed = c->kind == ORC_DECIMAL;
	if (!(r->encoding & DICTIONARY))
		return 0;
	if (r->n_words > s[ORC_DICTIONARY].unpacked.len + 1)
		return orc_damaged(err);
	while (r->words.n < r->n_words)
		vec_push(&r->words,
		         bytes_take(&s[ORC_DICTIONARY].in, orc_stream_number(&s[ORC_LENGTH])));
	return s[ORC_DICTIONARY].in.bad ? orc_damaged(err) : 0;
}

static struct str text(const struct orc_reader *r)
{
	struct orc_stream *data = &r->streams[ORC_DATA];
	if (!(r->encoding & DICTIONARY))
		return bytes_take(&data->in, orc_stream_number(&r->streams[ORC_LENGTH]));
	uint64_t i = orc_stream_number(data);
	return i < r->words.n ? r->words.v[i] : (struct str){ "", bytes_fail(&data->in) };
}

static __int128 decimal(struct orc_stream *s, int wanted)
{
	unsigned __int128 zigzag = 0;
	for (unsigned shift = 0, byte = 0x80; byte & 0x80 && shift < 128; shift += 7) {
		byte = bytes_one(&s[ORC_DATA].in);
		zigzag |= (unsigned __int128)(byte & 0x7f) << shift;
	}
	__int128 n = (__int128)(zigzag >> 1) ^ -(__int128)(zigzag & 1);
	int scale = (int16_t)orc_stream_number(&s[ORC_SECONDARY]);
	for (; n && scale > wanted; scale--)
		n /= 10;
	for (; n && scale < wanted; scale++)
		if (__builtin_mul_overflow(n, 10, &n))
			n = bytes_fail(&s[ORC_DATA].in);
	return n;
}

static __int128 timestamp(struct orc_stream *s, bool utc)
{
	__int128 seconds = (__int128)(int64_t)orc_stream_number(&s[ORC_DATA]) + YEAR_2015;
	int64_t packed = (int64_t)orc_stream_number(&s[ORC_SECONDARY]);
	__int128 nanos = packed >> 3;
	for (int64_t zeros = packed & 7 ? (packed & 7) + 1 : 0; zeros; zeros--)
		nanos *= 10;
	seconds -=
		utc && seconds < 0 && nanos > 999999; /* writers round milliseconds towards zero */
	return seconds * 1000000 + nanos / 1000;
}

static void read_value(const struct orc *o, const struct orc_column *c, struct orc_stream *s,
                       struct orc_value *v)
{
	switch (c->kind) {
	case ORC_BOOLEAN:
		v->number = orc_stream_bit(&s[ORC_DATA]);
		break;
	case ORC_BYTE:
		v->number = (orc_stream_byte(&s[ORC_DATA]) ^ 0x80) - 0x80;
		break;
	case ORC_FLOAT:
	case ORC_DOUBLE:
		v->bytes = bytes_take(&s[ORC_DATA].in, c->kind == ORC_FLOAT ? 4 : 8);
		break;
	case ORC_STRING:
	case ORC_BINARY:
	case ORC_VARCHAR:
	case ORC_CHAR:
		v->bytes = text(c->reader);
		while (c->kind == ORC_CHAR && str_ends(v->bytes, " "))
			v->bytes.len--;
		break;
	case ORC_TIMESTAMP:
	case ORC_INSTANT:
		v->number = timestamp(s, c->kind == ORC_INSTANT || !*o->zone);
		break;
	case ORC_DECIMAL:
		v->number = decimal(s, c->scale);
		break;
	case ORC_LIST:
	case ORC_MAP:
		v->number = orc_stream_number(&s[ORC_LENGTH]);
		s[ORC_LENGTH].in.bad |= v->number > ITEMS_MAX;
		break;
	case ORC_STRUCT:
		break;
	default:
		v->number = (int64_t)orc_stream_number(&s[ORC_DATA]);
	}
}

int orc_next(struct orc *o, const struct orc_column *c, struct orc_value *ret, struct err *err)
{
	int rc = c->reader->streams ? 0 : begin(o, c, err);
	if (rc < 0)
		return rc;
	struct orc_stream *s = c->reader->streams;
	*ret = (struct orc_value){ .null = s[ORC_PRESENT].unpacked.len &&
		                           !orc_stream_bit(&s[ORC_PRESENT]) };
	if (!ret->null)
		read_value(o, c, s, ret);
	bool bad = s[ORC_PRESENT].in.bad || s[ORC_DATA].in.bad || s[ORC_LENGTH].in.bad ||
	           s[ORC_SECONDARY].in.bad;
	return bad ? orc_damaged(err) : 0;
}
