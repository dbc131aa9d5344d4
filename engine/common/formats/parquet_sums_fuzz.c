#include <stdlib.h>
#include <sys/mman.h>

#include "engine/common/formats/parquet.h"
#include "engine/common/formats/parquet_sums.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(fd_closep) int fd = memfd_create("object", MFD_CLOEXEC);
	struct parquet_sums s;
	int64_t bytes = (int64_t)size, footer;
	if (fd_write_all(fd, data, size, NULL) < 0 ||
	    parquet_footer_bytes(fd, bytes, &footer, NULL) < 0 ||
	    parquet_sums_find(fd, bytes - footer, &s, NULL) != 0)
		return 0;
	if (s.tail_at < 0 || s.tail_at > s.table_at || s.table_at > s.trailer_at ||
	    s.trailer_at >= bytes)
		abort();
	(void)parquet_sums_verify_tail(fd, bytes, &s, NULL);
	return 0;
}
