#include "lib/data/base64.h"

#include <errno.h>

#include <openssl/evp.h>

#include "lib/base/mem.h"

/* Negative: not a digit. Without branches, which random text would mispredict. */
static int digit(char c)
{
	return ((unsigned)(c - 'A') < 26) * (c - 'A' + 1) +
	       ((unsigned)(c - 'a') < 26) * (c - 'a' + 27) +
	       ((unsigned)(c - '0') < 10) * (c - '0' + 53) + (c == '+') * 63 + (c == '/') * 64 - 1;
}

enum { RUN = 256 };

static int decode_run(const char *text, size_t len, struct buf *out)
{
	signed char digits[RUN], all = 0;
	unsigned char bytes[RUN];
	memcpy(memset(digits, 'A', RUN), text, len);
	for (size_t i = 0; i < RUN; i++)
		all |= digits[i] = (signed char)digit((char)digits[i]);
	if (all < 0)
		return -EINVAL;
	for (size_t i = 0, at = 0; i < len; i += 4) {
		bytes[at++] = (unsigned char)(digits[i] << 2 | digits[i + 1] >> 4);
		bytes[at++] = (unsigned char)(digits[i + 1] << 4 | digits[i + 2] >> 2);
		bytes[at++] = (unsigned char)(digits[i + 2] << 6 | digits[i + 3]);
	}
	return buf_add(out, bytes, len * 3 / 4);
}

int data_base64_decode(struct str text, struct buf *out)
{
	for (int padding = 0; padding < 2 && text.len && text.p[text.len - 1] == '='; padding++)
		text.len--;
	int rc = text.len % 4 == 1 ? -EINVAL : 0;
	for (size_t i = 0; rc == 0 && i < text.len; i += RUN)
		rc = decode_run(text.p + i, text.len - i < RUN ? text.len - i : RUN, out);
	return rc;
}

char *data_base64_encode(struct str bytes)
{
	char *text = xmalloc(4 * (bytes.len / 3 + 1) + 1);
	(void)EVP_EncodeBlock((unsigned char *)text, (const unsigned char *)bytes.p,
	                      (int)bytes.len);
	return text;
}
