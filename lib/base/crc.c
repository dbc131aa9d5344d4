#include "lib/base/crc.h"

#include <pthread.h>
#include <string.h>

static uint32_t table[256];

static void fill_table(void)
{
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t c = i;
		for (int bit = 0; bit < 8; bit++)
			c = (c >> 1) ^ (c & 1 ? 0x82f63b78U : 0);
		table[i] = c;
	}
}

uint32_t crc32c_portable(uint32_t crc, const void *data, size_t len)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, fill_table);
	const unsigned char *p = data;
	uint32_t c = ~crc;
	for (; len; len--)
		c = (c >> 8) ^ table[(c ^ *p++) & 0xff];
	return ~c;
}

#if defined(__x86_64__)
enum { LANE = 512, STRIDE = 3 * LANE };
static uint32_t skipped[4][256]; /* by byte of a state: its part of the state after LANE zeros */

__attribute__((target("sse4.2"))) static void fill_skipped(void)
{
	for (uint32_t i = 0; i < 4 * 256; i++) {
		uint64_t c = i % 256 << i / 256 * 8;
		for (size_t at = 0; at < LANE; at += 8)
			c = __builtin_ia32_crc32di(c, 0);
		skipped[i / 256][i % 256] = (uint32_t)c;
	}
}

static uint64_t skip_lane(uint64_t c)
{
	return skipped[0][c & 0xff] ^ skipped[1][c >> 8 & 0xff] ^ skipped[2][c >> 16 & 0xff] ^
	       skipped[3][c >> 24];
}

/* The instruction has a latency of three cycles, so three sums run side by side. */
__attribute__((target("sse4.2"))) static uint64_t add_stride(uint64_t c, const unsigned char *p)
{
	uint64_t sums[3] = { c, 0, 0 };
#pragma GCC unroll 4
	for (size_t at = 0; at < LANE; at += 8) {
#pragma GCC unroll 3
		for (size_t lane = 0; lane < 3; lane++) {
			uint64_t word = 0;
			memcpy(&word, p + lane * LANE + at, sizeof(word));
			sums[lane] = __builtin_ia32_crc32di(sums[lane], word);
		}
	}
	return skip_lane(skip_lane(sums[0]) ^ sums[1]) ^ sums[2];
}

__attribute__((target("sse4.2"))) static uint32_t crc32c_sse42(uint32_t crc, const void *data,
                                                               size_t len)
{
	const unsigned char *p = data;
	uint64_t c = (uint32_t)~crc;
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	if (len >= STRIDE)
		(void)pthread_once(&once, fill_skipped);
	for (; len >= STRIDE; p += STRIDE, len -= STRIDE)
		c = add_stride(c, p);
	for (; len >= 8; p += 8, len -= 8) {
		uint64_t word = 0;
		memcpy(&word, p, sizeof(word));
		c = __builtin_ia32_crc32di(c, word);
	}
	uint32_t last = (uint32_t)c;
	for (; len; len--)
		last = __builtin_ia32_crc32qi(last, *p++);
	return ~last;
}
#endif

uint32_t crc32c(uint32_t crc, const void *data, size_t len)
{
#if defined(__x86_64__)
	if (__builtin_cpu_supports("sse4.2"))
		return crc32c_sse42(crc, data, len);
#endif
	return crc32c_portable(crc, data, len);
}
