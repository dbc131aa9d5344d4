#include "engine/parser/grammar/create_table.h"
#include "engine/common/types/decimal256.h"
#include "lib/base/mem.h"

enum args { NONE, WIDTH /* (n), of no meaning */, LENGTH, DECIMAL, DECIMAL_V2, REAL };
enum { LENGTH_MAX = 1048576, KEY = 1, TEXT = 2 };

/* Ours and StarRocks' other names for them; DuckDB's spelling beside. */
static const struct {
	const char *word, *type, *declared;
	enum args args;
	int flags;
} types[] = {
	{ "BOOLEAN", "BOOLEAN", "boolean", NONE, KEY },
	{ "BOOL", "BOOLEAN", "boolean", NONE, KEY },
	{ "TINYINT", "TINYINT", "tinyint", WIDTH, KEY },
	{ "SMALLINT", "SMALLINT", "smallint", WIDTH, KEY },
	{ "INT", "INTEGER", "int", WIDTH, KEY },
	{ "INTEGER", "INTEGER", "int", WIDTH, KEY },
	{ "BIGINT", "BIGINT", "bigint", WIDTH, KEY },
	{ "INT4", "INTEGER", "int", NONE, KEY },
	{ "INT8", "BIGINT", "bigint", NONE, KEY },
	{ "LARGEINT", "HUGEINT", "largeint", WIDTH, KEY },
	{ "FLOAT", "FLOAT", "float", REAL, 0 },
	{ "DOUBLE", "DOUBLE", "double", REAL, 0 },
	{ "FLOAT8", "DOUBLE", "double", NONE, 0 },
	{ "DECIMAL", "DECIMAL", "decimal", DECIMAL, KEY },
	{ "DECIMALV2", "DECIMAL", "decimal", DECIMAL_V2, KEY },
	{ "DECIMAL32", "DECIMAL", "decimal", DECIMAL, KEY },
	{ "DECIMAL64", "DECIMAL", "decimal", DECIMAL, KEY },
	{ "DECIMAL128", "DECIMAL", "decimal", DECIMAL, KEY },
	{ "DECIMAL256", "DECIMAL", "decimal", DECIMAL, KEY },
	{ "NUMERIC", "DECIMAL", "decimal", DECIMAL, KEY },
	{ "DATE", "DATE", "date", NONE, KEY },
	{ "DATETIME", "TIMESTAMP", "datetime", WIDTH, KEY },
	{ "TIMESTAMP WITHOUT TIME ZONE", "TIMESTAMP", "datetime", NONE, KEY },
	{ "TIMESTAMP", "TIMESTAMP", "datetime", WIDTH, KEY },
	{ "CHAR", "VARCHAR", "char", LENGTH, KEY | TEXT },
	{ "VARCHAR", "VARCHAR", "varchar", LENGTH, KEY | TEXT },
	{ "CHARACTER VARYING", "VARCHAR", "varchar", LENGTH, KEY | TEXT },
	{ "STRING", "VARCHAR", "string", NONE, KEY | TEXT },
	{ "TEXT", "VARCHAR", "string", NONE, KEY | TEXT },
	{ "VARBINARY", "BLOB", "varbinary", LENGTH, 0 },
	{ "BINARY", "BLOB", "varbinary", LENGTH, 0 },
	{ "BLOB", "BLOB", "varbinary", LENGTH, 0 },
	{ "TINYBLOB", "BLOB", "varbinary", NONE, 0 },
	{ "MEDIUMBLOB", "BLOB", "varbinary", NONE, 0 },
	{ "LONGBLOB", "BLOB", "varbinary", NONE, 0 },
	/* In their array form: sql/ddl/sketch_column.h chooses the stored one. */
	{ "BITMAP", "BIGINT[]", "bitmap", NONE, 0 },
	{ "HLL", "BIGINT[]", "hll", NONE, 0 },
	{ "PERCENTILE", "DOUBLE[]", "percentile", NONE, 0 },
	{ "JSON", "VARCHAR", "json", NONE, 0 }, /* text of one form: engine/common/types/json.h */
};
static const char *const not_built[][2] = { { "TIME", "VARCHAR or DATETIME" },
	                                    { "VARIANT", "JSON" } };

static void name_decimal(int precision, int scale, struct sql_type_name *ret)
{
	bool wide = precision > TYPES_DECIMAL_MAX;
	*ret = (struct sql_type_name){ .can_be_key = !wide };
	types_print((wide ? types_decimal256 : types_decimal)(precision, scale), ret->type,
	            sizeof(ret->type));
	(void)snprintf(ret->declared, sizeof(ret->declared), "decimal(%d,%d)", precision, scale);
}

bool sql_type_of(const char *duck, struct sql_type_name *ret)
{
	static const char decimal[] = "DECIMAL";
	size_t len = strcspn(duck, "(");
	const struct types_type type = types_parse(duck);
	if (types_has_decimal256(type)) {
		name_decimal(type.precision, type.scale, ret);
		return !type.nested && type.precision <= TYPES_DECIMAL256_MAX;
	}
	if (sql_nested_type_of(duck, ret))
		return true;
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		if (strlen(types[i].type) != len || strncmp(types[i].type, duck, len) != 0)
			continue;
		*ret = (struct sql_type_name){ .can_be_key = types[i].flags & KEY,
			                       .is_text = types[i].flags & TEXT };
		(void)snprintf(ret->type, sizeof(ret->type), "%s", duck);
		/* Of a text nobody knows how long it will be. */
		(void)snprintf(ret->declared, sizeof(ret->declared), "%s%s",
		               ret->is_text ? "varchar(65533)" : types[i].declared,
		               strncmp(duck, decimal, len) == 0 ? duck + len : "");
		return true;
	}
	return false;
}

static int parse_length(struct sql_parser *p, enum args args, struct sql_type_name *ret)
{
	int64_t n = 0;
	if (!sql_accept(p, "("))
		return 0;
	if (args == LENGTH && sql_accept(p, "*"))
		n = LENGTH_MAX;
	else if (sql_expect_integer(p, args == LENGTH ? "a length" : "a width",
	                            args == LENGTH ? 1 : 0, LENGTH_MAX, &n) < 0)
		return p->rc;
	size_t used = strlen(ret->declared);
	if (args == LENGTH)
		(void)snprintf(ret->declared + used, sizeof(ret->declared) - used, "(%lld)",
		               (long long)n);
	return sql_expect(p, ")");
}

/* The older kind has 27 digits, 9 of them behind the point, unless something else is said. */
static int parse_decimal(struct sql_parser *p, bool older, struct sql_type_name *ret)
{
	int64_t precision = older ? 27 : 10, scale = older ? 9 : 0;
	if (sql_accept(p, "(")) {
		scale = 0;
		(void)sql_expect_integer(p, "a precision", 1, TYPES_DECIMAL256_MAX, &precision);
		if (sql_accept(p, ","))
			(void)sql_expect_integer(p, "a scale", 0, precision, &scale);
		(void)sql_expect(p, ")");
	}
	name_decimal((int)precision, (int)scale, ret);
	return p->rc;
}

/* FLOAT(p) has p bits, as in MySQL. */
static int parse_real(struct sql_parser *p, struct sql_type_name *ret)
{
	enum { FLOAT_BITS = 24, DOUBLE_BITS = 53 };
	int64_t bits = 0;
	if (types_parse(ret->type).kind == TYPES_DOUBLE) {
		(void)sql_accept(p, "PRECISION");
	} else if (sql_accept(p, "(")) {
		(void)sql_expect_integer(p, "a precision", 0, DOUBLE_BITS, &bits);
		(void)sql_expect(p, ")");
	}
	if (bits > FLOAT_BITS)
		(void)sql_type_of("DOUBLE", ret);
	return sql_at(p, "UNSIGNED") ? sql_not_built(p, "UNSIGNED; use a wider signed type")
	                             : p->rc;
}

bool sql_accept_charset(struct sql_parser *p)
{
	struct sql_parser at = *p;
	autofree char *name = NULL;
	(void)sql_accept(&at, "DEFAULT");
	bool collation = sql_accept(&at, "COLLATE");
	if (!collation && !sql_accept(&at, "CHARSET") && !sql_accept(&at, "CHARACTER SET") &&
	    !sql_accept(&at, "CHAR SET"))
		return false;
	*p = at;
	(void)sql_accept(p, "=");
	(void)(p->t.kind == SQL_TOK_STRING ? sql_expect_string : sql_expect_name)(p, "a name",
	                                                                          &name);
	if (name && strncasecmp(name, "utf8", 4) != 0)
		(void)sql_not_built(p, "a character set other than UTF-8");
	if (collation && !str_ends(str_of(name), "_bin"))
		p->ignored = "A non-binary collation";
	return true;
}

int sql_parse_type(struct sql_parser *p, struct sql_type_name *ret)
{
	sql_note_role(p, SQL_ROLE_TYPE);
	int nested = sql_parse_nested_type(p, 0, ret);
	if (nested == 0 && types_has_decimal256(types_parse(ret->type)))
		return sql_not_built(p,
		                     "a DECIMAL of more than 38 digits in an ARRAY, MAP or STRUCT");
	if (nested <= 0)
		return nested;
	for (size_t i = 0; i < ARRAY_LEN(not_built); i++) {
		if (sql_at(p, not_built[i][0])) {
			autofree char *what =
				xasprintf("the type %s; use %s", not_built[i][0], not_built[i][1]);
			return sql_not_built(p, what);
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		if (!sql_accept(p, types[i].word))
			continue;
		*ret = (struct sql_type_name){ .can_be_key = types[i].flags & KEY,
			                       .is_text = types[i].flags & TEXT };
		(void)snprintf(ret->type, sizeof(ret->type), "%s", types[i].type);
		(void)snprintf(ret->declared, sizeof(ret->declared), "%s", types[i].declared);
		if (types[i].args == DECIMAL || types[i].args == DECIMAL_V2)
			return parse_decimal(p, types[i].args == DECIMAL_V2, ret);
		if (types[i].args == REAL)
			return parse_real(p, ret);
		int rc = types[i].args == NONE ? 0 : parse_length(p, types[i].args, ret);
		if (rc == 0 && sql_at(p, "UNSIGNED"))
			return sql_not_built(p, "UNSIGNED; use a wider signed type");
		/* StarRocks' CHAR without a length is CHAR(1), VARCHAR the longest. */
		if (rc == 0 && strcmp(ret->declared, "char") == 0)
			(void)snprintf(ret->declared, sizeof(ret->declared), "char(1)");
		return rc;
	}
	return sql_unexpected(
		p, "a type (INT, BIGINT, DECIMAL(p,s), DATE, DATETIME, VARCHAR(n), ...)");
}
