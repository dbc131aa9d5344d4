/* Divides a CSV or JSON document (a file or a Kafka message), or a value of typed.h, into records. Records are views into the document.
 * Thread: one at a time. */
#ifndef ROOST_ENGINE_FORMATS_RECORDS_H
#define ROOST_ENGINE_FORMATS_RECORDS_H

#include "engine/common/formats/csv.h"
#include "lib/base/err.h"

enum { RECORDS_BYTES_MAX = 64 * 1024 * 1024, RECORDS_END = 1 };

/* Precedes each document in a file of Kafka messages. */
struct records_frame {
	int64_t offset;
	int32_t partition;
	uint32_t bytes : 31;
	uint32_t rejected : 1; /* the document is the reason why the message could not be decoded */
};

struct records {
	bool json, typed, strip_array;
	const char *root, *delimiter;
	int64_t skip;
	size_t fields;
	struct csv_dialect csv;

	struct str document, rest;
	struct str items; /* the rest of the JSON array being read; p == NULL outside one */
	int64_t line;     /* of the last CSV record, counting headers and blank lines */
};

/* options (borrowed): those of csv.h, skip_header, strip_outer_array, json_root and typed_rows. fields: expected in a CSV record, or 0. */
void records_init(struct records *r, bool json, const json_t *options, size_t fields);
int records_open(struct records *r, struct str document, struct err *err);
/* Returns RECORDS_END after the last record, and after an error. */
int records_next(struct records *r, struct str *ret, struct err *err);

#endif
