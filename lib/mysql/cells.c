#include "lib/mysql/cells.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/str.h"

int64_t mysqlc_int(const struct mysqlc_result *r, size_t row, const char *column, int64_t absent)
{
	int64_t n = 0;
	const char *text = mysqlc_cell(r, row, column);
	return text && str_to_i64(str_of(text), &n) == 0 ? n : absent;
}

int64_t mysqlc_time_ms(const struct mysqlc_result *r, size_t row, const char *column,
                       int64_t absent)
{
	char rfc[32];
	int64_t ms = 0;
	const char *text = mysqlc_cell(r, row, column);
	if (!text || strlen(text) < 19 || text[10] != ' ')
		return absent;
	(void)snprintf(rfc, sizeof(rfc), "%.10sT%.8sZ", text, text + 11);
	return clock_from_rfc3339(rfc, &ms) == 0 ? ms : absent;
}
