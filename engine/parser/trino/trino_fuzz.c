#include "engine/parser/trino/quoting.h"
#include "engine/parser/trino/trino.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf out = BUF_INIT(SQL_TEXT_MAX);
	struct str rest = in, first;
	(void)trino_check_quoting(in, size % 2, &err);
	(void)trino_split(&rest, &first);
	const struct trino_options options = { .athena = size % 2 };
	(void)trino_translate(in, &options, &out, &err);
	return 0;
}
