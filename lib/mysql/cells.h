/* Typed values from the cells of a result.
 *
 * Thread: plain values. Each function returns `absent` for a missing row or column, for NULL and for text of another type. */
#ifndef ROOST_MYSQL_CELLS_H
#define ROOST_MYSQL_CELLS_H

#include "lib/mysql/client.h"

int64_t mysqlc_int(const struct mysqlc_result *r, size_t row, const char *column, int64_t absent);
/* "2026-11-28 17:00:00" in milliseconds, read as UTC although the server wrote it in its own time zone. */
int64_t mysqlc_time_ms(const struct mysqlc_result *r, size_t row, const char *column,
                       int64_t absent);

#endif
