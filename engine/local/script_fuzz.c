#include "engine/local/script.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct local_script s = { .statement = BUF_INIT(size + 1), .literal_backslash = size % 2 };
	struct str rest = { (const char *)data, size }, line;
	while (str_split(&rest, '\n', &line))
		for (; local_script_feed(&s, &line); buf_reset(&s.statement))
			if (s.inside || s.statement.overflow)
				abort();
	buf_free(&s.statement);
	return 0;
}
