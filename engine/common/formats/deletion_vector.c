#include "engine/common/formats/deletion_vector.h"

#include <errno.h>

#include <zlib.h>

enum { WITHOUT_RUNS = 12346, WITH_RUNS = 12347, OFFSETS_FROM = 4, ARRAY_MAX = 4096 };

static uint64_t number(struct bytes *in, unsigned bytes)
{
	return (uint64_t)bytes_signed(bytes_take(in, bytes), false) &
	       UINT64_MAX >> (64 - 8 * bytes);
}

static int damaged(struct err *err)
{
	return err_set(err, -EBADMSG, "the deletion vector is damaged or truncated");
}

int deletion_vector_open(struct str blob, struct deletion_vector *v, struct err *err)
{
	struct bytes in = bytes_of(blob);
	struct str body = bytes_take(&in, (uint32_t)bytes_signed(bytes_take(&in, 4), true));
	uint32_t checksum = (uint32_t)bytes_signed(bytes_take(&in, 4), true);
	v->in = bytes_of(body);
	v->headers = bytes_of(STR_LIT(""));
	v->n = 0;
	bool magic = str_eqs(bytes_take(&v->in, 4), "\xd1\xd3\x39\x64");
	v->bitmaps = number(&v->in, 8);
	return magic && !in.bad && crc32_z(0, (const Bytef *)body.p, body.len) == checksum
	               ? 0
	               : damaged(err);
}

static void enter_bitmap(struct deletion_vector *v)
{
	v->high = number(&v->in, 4);
	uint64_t cookie = number(&v->in, 4);
	bool runs = (cookie & 0xffff) == WITH_RUNS;
	uint64_t n = runs                     ? (cookie >> 16) + 1
	             : cookie == WITHOUT_RUNS ? number(&v->in, 4)
	                                      : bytes_fail(&v->in);
	v->run_flags = bytes_take(&v->in, runs ? (n + 7) / 8 : 0);
	v->headers = bytes_of(bytes_take(&v->in, 4 * n));
	(void)bytes_take(&v->in, !runs || n >= OFFSETS_FROM ? 4 * n : 0);
	v->container = 0;
}

static void read_runs(struct deletion_vector *v)
{
	for (uint64_t runs = number(&v->in, 2); runs && !v->in.bad; runs--) {
		uint64_t first = number(&v->in, 2), n = number(&v->in, 2) + 1;
		if (first + n > DELETION_VECTOR_BATCH || v->n + n > DELETION_VECTOR_BATCH)
			n = bytes_fail(&v->in);
		while (n--)
			v->low[v->n++] = (uint16_t)first++;
	}
}

int deletion_vector_next(struct deletion_vector *v, struct err *err)
{
	v->n = 0;
	for (; !bytes_left(&v->headers) && v->bitmaps && !v->in.bad; v->bitmaps--)
		enter_bitmap(v);
	if (!bytes_left(&v->headers))
		return v->in.bad ? damaged(err) : DELETION_VECTOR_END;
	v->base = (int64_t)(v->high << 32 | number(&v->headers, 2) << 16);
	uint64_t count = number(&v->headers, 2) + 1, i = v->container++;
	if (v->run_flags.len && (uint8_t)v->run_flags.p[i / 8] >> i % 8 & 1)
		read_runs(v);
	else if (count <= ARRAY_MAX)
		while (v->n < count)
			v->low[v->n++] = (uint16_t)number(&v->in, 2);
	else
		for (int at = 0; at < DELETION_VECTOR_BATCH; at += 64)
			for (uint64_t word = number(&v->in, 8); word; word &= word - 1)
				v->low[v->n++] = (uint16_t)(at + __builtin_ctzll(word));
	return v->in.bad || v->n != count ? damaged(err) : 0;
}
