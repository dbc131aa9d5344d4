/* The conversion layer of all loads: writes a text, JSON or typed value into a vector of the column's type and reports any loss.
 * Thread: targets are shared; each thread has its own duck_conversion. */
#ifndef ROOST_ENGINE_EXECUTOR_LOAD_LOAD_VALUE_H
#define ROOST_ENGINE_EXECUTOR_LOAD_LOAD_VALUE_H

#include "engine/common/types/fit.h"
#include "engine/common/types/parts.h"
#include "lib/data/zone.h"
#include "engine/executor/db/db.h"
#include "engine/executor/types/types.h"

struct duck_target {
	enum xchg_type type;
	int scale;
	int wide_precision; /* of a DECIMAL above 38 digits; else 0 */
	size_t width;
	__int128 min, max;
	bool json;
	enum types_kind sketch;
	bool escapes; /* of a string, set by the caller: typed bytes that are not UTF-8 get \xHH */
	size_t max_bytes; /* of a string, set by the caller; 0: unlimited */
	duckdb_logical_type logical;
	struct types_parts parts;
	struct duck_target *children; /* one for each part */
};
/* declared may be NULL. Release the target after a failure too. */
int duck_target_init(struct duck_target *t, const char *type, const char *declared,
                     struct err *err);
void duck_target_release(struct duck_target *t);

enum duck_encoding {
	DUCK_TEXT,
	DUCK_CSV,     /* text in which binary data is hexadecimal */
	DUCK_LITERAL, /* formats/literal.h */
	DUCK_TYPED,   /* formats/typed.h */
	DUCK_BYTES,   /* text without escapes for binary data */
	DUCK_NATIVE,  /* a fixed-width value of the target's type */
};

struct duck_slot {
	duckdb_vector vector;
	char *data;
	idx_t row;
};

struct duck_conversion {
	struct data_zone zone;
	bool epoch_numbers; /* an integer counts from 1970: days for a DATE, and an unknown unit for a DATETIME */
	bool instants; /* a time with an offset is one in the load's zone, also for a DATE */
	struct buf text, json;
	/* The outcome, which accumulates until the caller clears it: */
	enum types_fit fit;
	size_t exceeded; /* the max_bytes of a string that is too long */
	bool not_utf8, bad_sketch, decimal_overflow;
};

/* value.p == NULL is NULL. Returns false if the slot is NULL afterwards. */
bool duck_load_put(struct duck_conversion *c, const struct duck_target *t,
                   const struct duck_slot *slot, struct str value, enum duck_encoding encoding);
/* Zero, or an empty string or container. */
void duck_load_put_zero(struct duck_conversion *c, const struct duck_target *t,
                        const struct duck_slot *slot);
void duck_load_set_valid(const struct duck_target *t, duckdb_vector vector, idx_t row, bool valid);
bool duck_is_utf8(struct str text);

#endif
