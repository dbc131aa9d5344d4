#include "engine/common/formats/logical.h"

#include <ctype.h>
#include <inttypes.h>

#include "engine/common/formats/typed.h"
#include "engine/common/types/names.h"
#include "lib/base/mem.h"

enum { DIGITS_MAX = 38, DIGITS_UNKNOWN = 64 /* as Confluent's converter writes it */ };
enum { MILLI = 1000, MICRO = 1000000, NANO = 1000000000 };

struct logical_time {
	const char *name;
	enum typed_kind kind;
	int per_second;
};

const struct logical_time *logical_time_named(const char *name)
{
	static const struct logical_time types[] = {
		{ "date", TYPED_DATE, 1 },
		{ "time-millis", TYPED_TIME, MILLI },
		{ "time-micros", TYPED_TIME, MICRO },
		{ "timestamp-millis", TYPED_INSTANT, MILLI },
		{ "timestamp-micros", TYPED_INSTANT, MICRO },
		{ "timestamp-nanos", TYPED_INSTANT, NANO },
		{ "local-timestamp-millis", TYPED_LOCAL, MILLI },
		{ "local-timestamp-micros", TYPED_LOCAL, MICRO },
		{ "local-timestamp-nanos", TYPED_LOCAL, NANO },
		{ "io.debezium.time.Date", TYPED_DATE, 1 },
		{ "io.debezium.time.Time", TYPED_TIME, MILLI },
		{ "io.debezium.time.MicroTime", TYPED_TIME, MICRO },
		{ "io.debezium.time.NanoTime", TYPED_TIME, NANO },
		{ "io.debezium.time.Timestamp", TYPED_LOCAL, MILLI },
		{ "io.debezium.time.MicroTimestamp", TYPED_LOCAL, MICRO },
		{ "io.debezium.time.NanoTimestamp", TYPED_LOCAL, NANO },
		{ "org.apache.kafka.connect.data.Date", TYPED_DATE, 1 },
		{ "org.apache.kafka.connect.data.Time", TYPED_TIME, MILLI },
		{ "org.apache.kafka.connect.data.Timestamp", TYPED_LOCAL, MILLI },
	};
	for (size_t i = 0; *name && i < ARRAY_LEN(types); i++)
		if (strcmp(name, types[i].name) == 0)
			return &types[i];
	return NULL;
}

void logical_add_time(struct buf *out, const struct logical_time *type, int64_t value)
{
	typed_add_count(out, type->kind, value, type->per_second);
}

const char *logical_time_type(const struct logical_time *type)
{
	return type->kind == TYPED_DATE   ? "DATE"
	       : type->kind == TYPED_TIME ? "VARCHAR"
	                                  : "TIMESTAMP";
}

/* Negative for other types. */
static long scale_of(const char *type)
{
	const char *comma = strchr(type, ',');
	return comma ? strtol(comma + 1, NULL, 10) : -1;
}

static char *lowered(const char *path)
{
	char *key = xstrdup(path);
	for (char *p = key; *p; p++)
		*p = (char)tolower((uint8_t)*p);
	return key;
}

void logical_note_type(json_t *types, const char *path, const char *type)
{
	autofree char *key = lowered(path);
	const char *old = json_string_value(json_object_get(types, key));
	json_t *common = NULL;
	if (!old || strcmp(old, type) == 0)
		common = json_string(type);
	else if (scale_of(old) >= 0 && scale_of(type) >= 0)
		common = json_sprintf("DECIMAL(%d,%ld)", DIGITS_MAX,
		                      scale_of(scale_of(old) > scale_of(type) ? old : type));
	else if ((types_kind_of(old) == TYPES_BIGINT && types_kind_of(type) == TYPES_DOUBLE) ||
	         (types_kind_of(old) == TYPES_DOUBLE && types_kind_of(type) == TYPES_BIGINT))
		common = json_string("DOUBLE"); /* as Avro promotes integers */
	else                                    /* Avro promotes strings to bytes and back */
		common = json_string(types_kind_of(old) == TYPES_VARBINARY ||
		                                     types_kind_of(type) == TYPES_VARBINARY
		                             ? "BLOB"
		                             : "VARCHAR");
	json_object_set_new(types, key, common);
}

const char *logical_type_at(const json_t *types, const char *path)
{
	autofree char *key = lowered(path);
	return json_string_value(json_object_get(types, key));
}

void logical_note_decimal(json_t *types, const char *path, int64_t precision, int64_t scale)
{
	precision = precision <= 0 || precision == DIGITS_UNKNOWN ? DIGITS_MAX : precision;
	autofree char *type = xasprintf("DECIMAL(%" PRId64 ",%" PRId64 ")", precision, scale);
	logical_note_type(types, path,
	                  precision <= DIGITS_MAX && scale >= 0 && scale <= precision ? type
	                                                                              : "VARCHAR");
}

void logical_merge_types(json_t *types, json_t *more)
{
	for (void *at = json_object_iter(more); at; at = json_object_iter_next(more, at))
		logical_note_type(types, json_object_iter_key(at),
		                  str_of(json_string_value(json_object_iter_value(at))).p);
}
