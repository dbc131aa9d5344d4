/* Decompresses pages (Compression.md). A size that the input cannot have is refused before it is allocated. */
#include <brotli/decode.h>
#include <lz4.h>
#include <snappy-c.h>
#include <zstd.h>

#include "engine/common/parquet/file_priv.h"
#include "lib/data/unpack.h"

/* Beyond this size and ratio, a claim that only decompression can check is first checked without keeping the output. */
enum { TRUSTED_BYTES = 32 << 20, TRUSTED_RATIO = 32, TRIAL_BYTES = 128 << 10 };
enum { SNAPPY_RATIO_MAX = 22, LZ4_RATIO_MAX = 255 };

static pthread_key_t zstd_key;

static void zstd_free(void *context)
{
	(void)ZSTD_freeDCtx(context);
}

static void zstd_create_key(void)
{
	if (pthread_key_create(&zstd_key, zstd_free) != 0)
		abort();
}

static bool unzstd(struct str in, char *to, size_t bytes)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, zstd_create_key);
	ZSTD_DCtx *z = pthread_getspecific(zstd_key);
	if (!z && (!(z = ZSTD_createDCtx()) || pthread_setspecific(zstd_key, z) != 0))
		abort();
	return ZSTD_decompressDCtx(z, to, bytes, in.p, in.len) == bytes;
}

/* to NULL: only checks the size. Some writers use zlib's header. */
static bool gunzip(struct str in, void *to, size_t bytes)
{
	return data_unpack_exactly(str_starts(in, "\x1f\x8b") ? DATA_GZIP : DATA_DEFLATE, in, to,
	                           bytes);
}

/* to NULL: only checks the size. */
static bool unbrotli(struct str in, void *to, size_t bytes)
{
	autofree uint8_t *scratch = to ? NULL : xmalloc(TRIAL_BYTES);
	BrotliDecoderState *b = BrotliDecoderCreateInstance(NULL, NULL, NULL);
	if (!b)
		abort();
	const uint8_t *from = (const uint8_t *)in.p;
	BrotliDecoderResult rc = BROTLI_DECODER_RESULT_ERROR;
	size_t total = 0;
	do {
		uint8_t *next = to ? to : scratch;
		size_t space = to ? bytes : TRIAL_BYTES;
		rc = BrotliDecoderDecompressStream(b, &in.len, &from, &space, &next, &total);
	} while (!to && rc == BROTLI_DECODER_RESULT_NEEDS_MORE_OUTPUT && total <= bytes);
	BrotliDecoderDestroyInstance(b);
	return rc == BROTLI_DECODER_RESULT_SUCCESS && total == bytes;
}

static bool is_plausible(enum parquet_codec codec, struct str in, size_t bytes)
{
	const bool usual = bytes <= TRUSTED_BYTES || bytes <= in.len * TRUSTED_RATIO;
	size_t claimed = 0;
	switch (codec) {
	case PARQUET_SNAPPY:
		return snappy_uncompressed_length(in.p, in.len, &claimed) == SNAPPY_OK &&
		       claimed == bytes && bytes <= in.len * SNAPPY_RATIO_MAX;
	case PARQUET_GZIP:
		return usual || gunzip(in, NULL, bytes);
	case PARQUET_BROTLI:
		return usual || unbrotli(in, NULL, bytes);
	case PARQUET_ZSTD:
		return usual || data_unpack_exactly(DATA_ZSTD, in, NULL, bytes);
	case PARQUET_LZ4_RAW:
		return bytes <= in.len * LZ4_RATIO_MAX;
	default:
		return bytes == in.len;
	}
}

static bool decompress(enum parquet_codec codec, struct str in, char *to, size_t bytes)
{
	switch (codec) {
	case PARQUET_SNAPPY:
		return snappy_uncompress(in.p, in.len, to, &bytes) == SNAPPY_OK;
	case PARQUET_GZIP:
		return gunzip(in, to, bytes);
	case PARQUET_BROTLI:
		return unbrotli(in, to, bytes);
	case PARQUET_ZSTD:
		return unzstd(in, to, bytes);
	case PARQUET_LZ4_RAW:
		return LZ4_decompress_safe(in.p, to, (int)in.len, (int)bytes) == (int)bytes;
	default:
		memcpy(to, in.p, bytes);
		return true;
	}
}

char *parquet_decompress(enum parquet_codec codec, struct str in, size_t bytes)
{
	if (bytes && !is_plausible(codec, in, bytes))
		return NULL;
	autofree char *to = xmalloc(bytes + SEGMENT_PADDING);
	memset(to + bytes, 0, SEGMENT_PADDING);
	return !bytes || decompress(codec, in, to, bytes) ? TAKE_PTR(to) : NULL;
}
