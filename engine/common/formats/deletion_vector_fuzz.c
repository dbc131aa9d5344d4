#include "engine/common/formats/deletion_vector.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct deletion_vector v;
	/* Continues after a wrong checksum, which a fuzzer would never get past. */
	(void)deletion_vector_open((struct str){ (const char *)data, size }, &v, NULL);
	while (deletion_vector_next(&v, NULL) == 0)
		if (!v.n || v.n > DELETION_VECTOR_BATCH)
			abort();
	return 0;
}
