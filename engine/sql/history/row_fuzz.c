/* The input is a buffer file, and also the text of a statement, whose row must be intact. */
#include "engine/sql/history/row.h"
#include "lib/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str input = { (const char *)data, size };
	struct str rest = input, row, cells[SQL_HISTORY_FIELDS];
	while (sql_history_next(&rest, &row, cells))
		if (cells[SQL_HISTORY_FIELDS - 1].p + cells[SQL_HISTORY_FIELDS - 1].len + 1 !=
		    rest.p)
			abort();
	const struct profile_record record = { 0 };
	_cleanup_buf_ struct buf text = BUF_INIT((size_t)4 * SQL_HISTORY_TEXT);
	(void)buf_adds(&text, "0");
	sql_history_encode(&(struct sql_history_row){ .sql = input, .record = &record }, &text);
	rest = buf_str(&text);
	if (!sql_history_next(&rest, &row, cells) || row.len != text.len)
		abort();
	return 0;
}
