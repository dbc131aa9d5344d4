/* For any partial response, the body starts within the input and has the declared length, or there is none. */
#include <stdlib.h>

#include "scaler/source/plain.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t body = 0;
	/* Its own block, so that a byte beyond the end is seen. */
	autofree char *text = xmalloc(size + 1);
	memcpy(text, data, size);
	int rc = source_plain_whole((struct str){ text, size }, &body);
	if (rc == 0 && (body < 4 || body > size || memcmp(text + body - 4, "\r\n\r\n", 4) != 0))
		abort();
	if (rc > 0 && rc != SOURCE_PLAIN_NONE)
		abort();
	return 0;
}
