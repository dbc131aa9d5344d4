#include "lib/data/unpack.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <bzlib.h>
#include <lz4frame.h>
#include <zlib.h>
#include <zstd.h>

#include "lib/base/mem.h"

enum { CHUNK_BYTES = 128 * 1024, BLOCK_STEP_BYTES = 64 * 1024 };
/* bzip2 takes 4 MB for its largest blocks, zstd as much as its frame asks for, up to this. */
enum { ZSTD_WINDOW_LOG = 27 };

struct chunk {
	char *p;
	size_t at, len;
};

/* A step takes from `in` and adds to `out`, and says whether a member is at its end; -1: damaged. */
enum { MORE, MEMBER_END };
struct codec {
	const char *name;
	void *(*open)(void);
	int (*step)(void *state, struct chunk *in, struct chunk *out);
	void (*close)(void *state);
};

/* == gzip and deflate ======================================================================================== */
static void *zlib_open(int bits)
{
	z_stream *z = xcalloc(1, sizeof(*z));
	if (inflateInit2(z, bits) == Z_OK)
		return z;
	free(z);
	return NULL;
}

static void *gzip_open(void)
{
	return zlib_open(MAX_WBITS + 16);
}

static void *deflate_open(void)
{
	return zlib_open(MAX_WBITS);
}

static void *raw_deflate_open(void)
{
	return zlib_open(-MAX_WBITS);
}

static int zlib_step(void *state, struct chunk *in, struct chunk *out)
{
	z_stream *z = state;
	z->next_in = (Bytef *)in->p + in->at;
	z->avail_in = (uInt)(in->len - in->at);
	z->next_out = (Bytef *)out->p + out->at;
	z->avail_out = (uInt)(out->len - out->at);
	int rc = inflate(z, Z_NO_FLUSH);
	in->at = in->len - z->avail_in;
	out->at = out->len - z->avail_out;
	if (rc == Z_STREAM_END)
		return inflateReset(z) == Z_OK ? MEMBER_END : -1;
	return rc == Z_OK || rc == Z_BUF_ERROR ? MORE : -1;
}

static void zlib_close(void *state)
{
	(void)inflateEnd(state);
	free(state);
}

/* == zstd ==================================================================================================== */
static void *zstd_open(void)
{
	ZSTD_DStream *d = ZSTD_createDStream();
	if (d)
		(void)ZSTD_DCtx_setParameter(d, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG);
	return d;
}

static int zstd_step(void *state, struct chunk *in, struct chunk *out)
{
	ZSTD_inBuffer i = { in->p, in->len, in->at };
	ZSTD_outBuffer o = { out->p, out->len, out->at };
	size_t rc = ZSTD_decompressStream(state, &o, &i);
	in->at = i.pos;
	out->at = o.pos;
	return ZSTD_isError(rc) ? -1 : rc == 0 ? MEMBER_END : MORE;
}

static void zstd_close(void *state)
{
	(void)ZSTD_freeDStream(state);
}

/* == LZ4 ===================================================================================================== */
static void *lz4_open(void)
{
	LZ4F_dctx *d = NULL;
	return LZ4F_isError(LZ4F_createDecompressionContext(&d, LZ4F_VERSION)) ? NULL : d;
}

static int lz4_step(void *state, struct chunk *in, struct chunk *out)
{
	size_t taken = in->len - in->at, made = out->len - out->at;
	size_t rc = LZ4F_decompress(state, out->p + out->at, &made, in->p + in->at, &taken, NULL);
	in->at += taken;
	out->at += made;
	return LZ4F_isError(rc) ? -1 : rc == 0 ? MEMBER_END : MORE;
}

static void lz4_close(void *state)
{
	(void)LZ4F_freeDecompressionContext(state);
}

/* == bzip2 =================================================================================================== */
static void *bzip2_open(void)
{
	bz_stream *b = xcalloc(1, sizeof(*b));
	if (BZ2_bzDecompressInit(b, 0, 0) == BZ_OK)
		return b;
	free(b);
	return NULL;
}

static int bzip2_step(void *state, struct chunk *in, struct chunk *out)
{
	bz_stream *b = state;
	b->next_in = in->p + in->at;
	b->avail_in = (unsigned)(in->len - in->at);
	b->next_out = out->p + out->at;
	b->avail_out = (unsigned)(out->len - out->at);
	int rc = BZ2_bzDecompress(b);
	in->at = in->len - b->avail_in;
	out->at = out->len - b->avail_out;
	if (rc != BZ_STREAM_END)
		return rc == BZ_OK ? MORE : -1;
	(void)BZ2_bzDecompressEnd(b);
	memset(b, 0, sizeof(*b));
	return BZ2_bzDecompressInit(b, 0, 0) == BZ_OK ? MEMBER_END : -1;
}

static void bzip2_close(void *state)
{
	(void)BZ2_bzDecompressEnd(state);
	free(state);
}

/* == all of them ============================================================================================= */
static const struct codec codecs[] = {
	[DATA_GZIP] = { "gzip", gzip_open, zlib_step, zlib_close },
	[DATA_DEFLATE] = { "deflate", deflate_open, zlib_step, zlib_close },
	[DATA_ZSTD] = { "zstd", zstd_open, zstd_step, zstd_close },
	[DATA_LZ4] = { "lz4_frame", lz4_open, lz4_step, lz4_close },
	[DATA_BZIP2] = { "bzip2", bzip2_open, bzip2_step, bzip2_close },
	[DATA_RAW_DEFLATE] = { "raw deflate", raw_deflate_open, zlib_step, zlib_close },
};

bool data_unpack_kind_of(const char *name, enum data_unpack *ret)
{
	static const struct {
		const char *name;
		enum data_unpack kind;
	} others[] = { { "gz", DATA_GZIP },
		       { "zst", DATA_ZSTD },
		       { "lz4", DATA_LZ4 },
		       { "bz2", DATA_BZIP2 } };
	for (size_t i = 0; i < DATA_RAW_DEFLATE; i++) {
		if (strcasecmp(name, codecs[i].name) == 0) {
			*ret = (enum data_unpack)i;
			return true;
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(others); i++) {
		if (strcasecmp(name, others[i].name) == 0) {
			*ret = others[i].kind;
			return true;
		}
	}
	return false;
}

struct data_unpacker {
	const struct codec *codec;
	void *state;
	struct chunk out;
	data_unpack_to to;
	void *arg;
	int64_t left;
	bool whole; /* a member has just ended */
	char room[CHUNK_BYTES];
};

struct data_unpacker *data_unpack_new(enum data_unpack kind, int64_t max, data_unpack_to to,
                                      void *arg)
{
	struct data_unpacker *u = xcalloc(1, sizeof(*u));
	u->codec = &codecs[kind];
	u->state = u->codec->open();
	u->out = (struct chunk){ u->room, 0, CHUNK_BYTES };
	u->to = to;
	u->arg = arg;
	u->left = max;
	if (!u->state)
		abort(); /* memory */
	return u;
}

void data_unpack_free(struct data_unpacker *u)
{
	if (!u)
		return;
	u->codec->close(u->state);
	free(u);
}

static int flush(struct data_unpacker *u, struct err *err)
{
	size_t len = u->out.at;
	u->out.at = 0;
	u->left -= (int64_t)len;
	if (u->left < 0)
		return err_set(err, -E2BIG, "the unpacked file is too large");
	return len ? u->to(u->arg, u->out.p, len, err) : 0;
}

int data_unpack_add(struct data_unpacker *u, const char *data, size_t len, struct err *err)
{
	struct chunk in = { (char *)(uintptr_t)data, 0, len };
	while (in.at < in.len || u->out.at == CHUNK_BYTES) {
		int rc = u->out.at == CHUNK_BYTES ? flush(u, err) : 0;
		if (rc < 0)
			return rc;
		if (u->whole && in.at == in.len)
			break;
		size_t at = in.at, made = u->out.at;
		rc = u->codec->step(u->state, &in, &u->out);
		if (rc < 0)
			return err_set(err, -EBADMSG, "the file is damaged, or not packed as %s",
			               u->codec->name);
		if (rc == MORE && at == in.at && made == u->out.at && in.at < in.len)
			return err_set(err, -EBADMSG, "the file is damaged: %s goes no further",
			               u->codec->name);
		u->whole = rc == MEMBER_END;
	}
	return 0;
}

int data_unpack_end(struct data_unpacker *u, struct err *err)
{
	int rc = flush(u, err);
	return rc == 0 && !u->whole
	               ? err_set(err, -EBADMSG, "the file is not whole: its end is missing")
	               : rc;
}

/* == blocks in memory ======================================================================================== */
/* Runs the codec until `out` is full or a member ends. Returns MORE, MEMBER_END or -1. */
static int fill(enum data_unpack kind, void *state, struct chunk *in, struct chunk *out)
{
	for (;;) {
		const size_t before = in->at + out->at;
		const int rc = codecs[kind].step(state, in, out);
		if (rc != MORE)
			return rc;
		if (in->at + out->at == before)
			return out->at == out->len ? MORE : -1;
	}
}

bool data_unpack_block(enum data_unpack kind, struct str block, size_t max, struct buf *out)
{
	struct chunk in = { (char *)(uintptr_t)block.p, 0, block.len };
	void *state = codecs[kind].open();
	const size_t start = out->len;
	int rc = MORE;
	if (!state)
		abort();
	while (rc == MORE && out->len - start <= max) {
		struct chunk room = { buf_reserve(out, BLOCK_STEP_BYTES), 0, BLOCK_STEP_BYTES };
		rc = room.p ? fill(kind, state, &in, &room) : -1;
		out->len += room.at;
		/* Avro's writers leave parts of a checksum after raw deflate. */
		if (rc == MEMBER_END && in.at < in.len && kind != DATA_RAW_DEFLATE)
			rc = MORE;
	}
	codecs[kind].close(state);
	return rc == MEMBER_END && out->len - start <= max;
}

bool data_unpack_exactly(enum data_unpack kind, struct str block, char *to, size_t bytes)
{
	autofree char *scratch = to ? NULL : xmalloc(CHUNK_BYTES);
	struct chunk in = { (char *)(uintptr_t)block.p, 0, block.len };
	void *state = codecs[kind].open();
	int rc = MORE;
	if (!state)
		abort();
	while (rc >= 0 && bytes) {
		struct chunk room = { to ? to : scratch, 0,
			              to || bytes < CHUNK_BYTES ? bytes : CHUNK_BYTES };
		rc = fill(kind, state, &in, &room);
		bytes -= room.at;
		to = to ? to + room.at : NULL;
	}
	codecs[kind].close(state);
	return rc == MEMBER_END && !bytes;
}
