#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "engine/common/s3/local.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Whatever the key: a path that is made of it stays in the bucket. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	autofree char *key = xstrndup((const char *)data, size);
	for (int prefix = 0; prefix < 2; prefix++) {
		_cleanup_buf_ struct buf path = BUF_INIT(PATH_MAX);
		if (s3_local_path("/r", "bucket", key, prefix != 0, &path, NULL) < 0)
			continue;
		autofree char *closed = xasprintf("%s/", buf_cstr(&path));
		if (strncmp(closed, "/r/bucket/", 10) != 0 || strstr(closed, "/../") ||
		    strstr(closed, "/./") || strstr(closed, "//"))
			abort();
	}
	return 0;
}
