#include "engine/sql/ddl/bounds.h"

#include "engine/catalog/state/meta.h"
#include "engine/common/sqlerr.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/types.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static struct types_type type_of(const json_t *definition, const json_t *by)
{
	const char *type = data_get_str(by, "expression.type");
	DATA_EACH(c, type ? NULL : json_object_get(definition, "columns"))
		if (str_caseeqs(str_of(data_text(c, "name")), data_text(by, "name")))
			type = data_text(c, "type");
	return type ? types_parse(type) : types_of(TYPES_UNKNOWN);
}

static int convert(struct types_type type, json_t *value, struct err *err)
{
	struct types_timestamp time = { 0 };
	char text[TYPES_TIME_TEXT];
	__int128 number = 0;
	bool truth = false;
	if (!json_is_string(value))
		return 0;
	if (types_is_time(type)) {
		if (types_fit_timestamp(data_str(value), &time) != TYPES_EXACT || time.zoned)
			return err_set(
				err, SQL_ERR(1064),
				"Invalid partition value '%.64s': it is not a date, or has a "
				"time zone",
				json_string_value(value));
		types_time_text(time.micros, false, text);
	} else if (type.kind == TYPES_BOOLEAN &&
	           types_fit_bool(data_str(value), &truth) == TYPES_EXACT) {
		(void)snprintf(text, sizeof(text), "%s", truth ? "1" : "0");
	} else if (types_is_integer(type) &&
	           types_fit_scaled(data_str(value), 0, false, &number) == TYPES_EXACT &&
	           number == (int64_t)number) {
		(void)snprintf(text, sizeof(text), "%lld", (long long)number);
	} else {
		return 0;
	}
	return json_string_set(value, text);
}

/* StarRocks prints a range without a lower bound, which also takes NULL, as one that starts at the type's least value. */
static bool is_least(struct types_type type, struct str value)
{
	static const char *const least[] = {
		[TYPES_TINYINT] = "-128",    [TYPES_SMALLINT] = "-32768",
		[TYPES_INT] = "-2147483648", [TYPES_BIGINT] = "-9223372036854775808",
		[TYPES_DATE] = "0000-01-01", [TYPES_DATETIME] = "0000-01-01 00:00:00",
	};
	char normal[META_VALUE_MAX];
	autofree char *name = types_text(type);
	return value.p && type.kind < ARRAY_LEN(least) && least[type.kind] &&
	       meta_value_normal(name, value.p, normal) && strcmp(normal, least[type.kind]) == 0;
}

void sql_bounds_admit_booleans(const json_t *definition)
{
	DATA_EACH(column, data_get(definition, "partitions.by.columns"))
		if (type_of(definition, column).kind == TYPES_BOOLEAN)
			json_object_set_new(data_get(definition, "partitions.by"), "booleans",
			                    json_true());
}

int sql_bounds_convert(const json_t *definition, json_t *list, struct err *err)
{
	const json_t *by = data_get(definition, "partitions.by.columns");
	DATA_EACH(column, by) {
		const struct types_type type = type_of(definition, column);
		DATA_EACH(partition, list) {
			if (!column_at &&
			    (convert(type, data_get(partition, "values.from"), err) < 0 ||
			     convert(type, data_get(partition, "values.to"), err) < 0))
				return err->code;
			if (!column_at &&
			    is_least(type, data_str(data_get(partition, "values.from"))))
				json_object_del(json_object_get(partition, "values"), "from");
			DATA_EACH(tuple, data_get(partition, "values.in"))
				if (convert(type, json_array_get(tuple, column_at), err) < 0)
					return err->code;
		}
	}
	return 0;
}
