/* Constants of Arrow's Schema.fbs and Message.fbs. */
#ifndef ROOST_ENGINE_ARROW_FORMAT_PRIV_H
#define ROOST_ENGINE_ARROW_FORMAT_PRIV_H

enum kind {
	NONE = 1,
	INT,
	FLOAT,
	BINARY,
	UTF8,
	BOOL,
	DECIMAL,
	DATE,
	TIMESTAMP = 10,
	LIST = 12,
	STRUCT,
	UNION,
	MAP = 17,
	DURATION,
	LARGE_BINARY,
	LARGE_UTF8
};
enum { SCHEMA = 1, RECORD_BATCH = 3, VERSION_5 = 4 };
enum { DAYS = 0, MICROSECONDS = 2, DENSE = 1 };

#endif
