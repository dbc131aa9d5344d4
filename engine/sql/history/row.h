/* A statement's record as a row of the history: text that a worker loads as CSV. Spools and tables keep these columns across upgrades. */
#pragma once

#include "engine/scheduler/profile/record.h"
#include "lib/base/buf.h"

#define SQL_HISTORY_FIELD_END "\x01"
#define SQL_HISTORY_ROW_END "\x02"

/* In the form of sql_rows_init(). */
#define SQL_HISTORY_COLUMNS                                                                       \
	"TIMESTAMP:t,AUTHORIZED_USER,USER,CLIENT,FE,QUERY_ID,CATALOG,DB,KIND,STATE,ERROR_CODE:l," \
	"TIME_MS:l,RETURN_ROWS:l,RESOURCE_GROUP,WAIT_MS:l,WAIT_REASON,CPU_MS:l,MEM_BYTES:l,"      \
	"SPILL_BYTES:l,SCAN_BYTES:l,REMOTE_BYTES:l,CACHE_HIT,ATTEMPTS:l,COST:d,DIGEST,TABLES_"    \
	"READ,"                                                                                   \
	"STMT_COMMENT,STMT"
/* The stored CACHE_HIT also holds the view's column CACHE_MISS, after this separator. */
#define SQL_HISTORY_MISS_MARK "/"
/* PART is the day since 1970 times SQL_HISTORY_CLASSES, plus the class. */
#define SQL_HISTORY_STORED "BATCH,PART:l,ACCOUNT_ID:l," SQL_HISTORY_COLUMNS
enum {
	SQL_HISTORY_HIDDEN_COLUMNS = 3,
	SQL_HISTORY_FIELDS = 31, /* of SQL_HISTORY_STORED */
	SQL_HISTORY_TEXT = 16 * 1024,
	SQL_HISTORY_DAY_MS = 86400 * 1000
};

/* Each class has its own size limits. */
enum sql_history_class { SQL_HISTORY_ACTIVITY, SQL_HISTORY_DEFINITIONS, SQL_HISTORY_CLASSES };

struct sql_history_row {
	int64_t end_ts, account_id, error, took_ms, rows;
	const char *end; /* end_ts, from clock_sql() */
	const char *account, *client, *fe, *query_id, *db, *state;
	struct str user, catalog, comment, sql;
	bool query;
	enum sql_history_class class;
	uint64_t digest;
	const struct profile_record *record;
};

/* Appends what follows the value of BATCH, as valid UTF-8. */
void sql_history_encode(const struct sql_history_row *row, struct buf *out);
/* Takes the next intact row off text, skipping what a power failure or a bad disk has damaged. ret_row includes its terminator. */
bool sql_history_next(struct str *text, struct str *ret_row, struct str cells[SQL_HISTORY_FIELDS]);
/* Rows for a message between nodes: zstd in base64. */
json_t *sql_history_pack(struct str rows);
bool sql_history_unpack(const json_t *packed, struct buf *out);
