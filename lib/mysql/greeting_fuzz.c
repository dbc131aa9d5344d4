#include "lib/mysql/greeting.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	(void)mysqlc_greeting_of((struct str){ (const char *)data, size });
	return 0;
}
