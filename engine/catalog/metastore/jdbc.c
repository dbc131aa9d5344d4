#include "engine/catalog/metastore/jdbc.h"

#include "engine/catalog/metastore/metastore_priv.h"
#include "engine/common/formats/field.h"
#include "engine/common/jdbc/jdbc.h"
#include "engine/common/types/names.h"

enum { TEXT_MAX = 64 * 1024, COLUMNS_MAX = 4096, UNKNOWN_ROWS = 100000 };
#define DAY_US 86400000000
#define SIZED_BY_COLUMN "DECIMAL" /* unlike money, which has a fixed precision and scale */
enum { NAME, TYPE, PRECISION, SCALE, COMMENT, ROWS, CHARSET, COLLATION, FACTS };

struct type {
	const char *names, *ours;
	const char *before,
		*after; /* around the column in a query; the result depends on no setting of the session */
};

static const struct dialect {
	char quote;
	const char *databases, *tables,
		*columns;      /* \1 stands for the database, and \2 for the table */
	struct type types[17]; /* the last one, without names, is for all others */
} postgres = {
	'"',
	"SELECT nspname FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> "
	"'information_schema' AND has_schema_privilege(oid, 'USAGE')",
	"SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname "
	"= \1 AND relkind IN ('r', 'v', 'm', 'f', 'p') AND has_any_column_privilege(c.oid, "
	"'SELECT')",
	"SELECT attname, b.typname, (m - 4) >> 16, (m - 4) & 65535, col_description(c.oid, "
	"attnum), reltuples::bigint, NULL, NULL FROM pg_class c JOIN pg_namespace n ON n.oid = "
	"relnamespace "
	"JOIN pg_attribute a ON attrelid = c.oid CROSS JOIN LATERAL (WITH RECURSIVE d(id, m) AS "
	"(SELECT atttypid, atttypmod UNION ALL SELECT typbasetype, greatest(m, typtypmod) FROM d "
	"JOIN pg_type t ON t.oid = id AND typtype = 'd') SELECT * FROM d) domains JOIN pg_type b "
	"ON b.oid = id AND b.typtype <> 'd' "
	"WHERE nspname = \1::text AND relname = \2::text AND attnum > 0 AND NOT attisdropped AND "
	"has_column_privilege(c.oid, attnum, 'SELECT') ORDER BY attnum",
	{
		{ "bool", "BOOLEAN", "", "::int" },
		{ "int2", "SMALLINT", "", "" },
		{ "int4", "INTEGER", "", "" },
		{ "int8", "BIGINT", "", "" },
		{ "float4", "FLOAT", "", "" },
		{ "float8", "DOUBLE", "", "" },
		{ "numeric", SIZED_BY_COLUMN, "", "" },
		{ "money", "DECIMAL(23,4)", "", "::numeric" },
		{ "date", "DATE", "to_json(", ") #>> '{}'" }, /* ISO 8601 in any DateStyle */
		{ "timestamp", "TIMESTAMP", "to_json(", ") #>> '{}'" },
		{ "timestamptz", "TIMESTAMPTZ", "to_json(", " AT TIME ZONE 'UTC') #>> '{}'" },
		{ "time", "TIME", "", "::text" },
		{ "bytea", "BLOB", "replace(encode(", ", 'base64'), chr(10), '')" },
		{ "inet", "VARCHAR", "abbrev(", ")" }, /* a cast would append /32 */
		{ NULL, "VARCHAR", "", "::text" },
	},
};

static const struct dialect mysql = {
	'`',
	"SELECT schema_name FROM information_schema.schemata WHERE schema_name <> "
	"'information_schema'",
	"SELECT table_name FROM information_schema.tables WHERE table_schema = \1",
	"SELECT column_name, concat(if(column_type LIKE '%int%unsigned%' AND numeric_scale = 0, "
	"'u', ''), data_type), numeric_precision, numeric_scale, column_comment, (SELECT "
	"max(table_rows) FROM information_schema.tables WHERE table_schema = \1 AND table_name = "
	"\2), character_set_name, collation_name FROM information_schema.columns WHERE "
	"table_schema = \1 AND table_name = \2 ORDER BY "
	"ordinal_position",
	{
		{ "tinyint", "TINYINT", "", "" },
		{ "utinyint smallint", "SMALLINT", "", "" },
		{ "year", "SMALLINT", "", " + 0" },
		{ "usmallint mediumint umediumint int", "INTEGER", "", "" },
		{ "uint bigint", "BIGINT", "", "" },
		{ "ubigint", "HUGEINT", "", "" },
		{ "bit", "HUGEINT", "CAST(", " AS UNSIGNED)" },
		{ "float", "FLOAT", "", " + 0e0" }, /* a FLOAT is printed with six digits */
		{ "double", "DOUBLE", "", "" },
		{ "decimal", SIZED_BY_COLUMN, "", "" },
		{ "date", "DATE", "", "" },
		{ "datetime", "TIMESTAMP", "", "" },
		{ "timestamp", "TIMESTAMPTZ",
	          "TIMESTAMP '1970-01-01 00:00:00' + INTERVAL NULLIF(UNIX_TIMESTAMP(",
	          "), 0) * 1000000 MICROSECOND" },
		{ "time", "TIME", "TRIM(TRAILING '.' FROM TRIM(TRAILING '0' FROM TIME_FORMAT(",
	          ", '%H:%i:%s.%f')))" },
		{ "binary varbinary tinyblob blob mediumblob longblob geometry point linestring "
	          "polygon multipoint multilinestring multipolygon geometrycollection "
	          "geomcollection",
	          "BLOB", "", "" },
		{ "char varchar tinytext text mediumtext longtext", "VARCHAR", "", "" },
		{ NULL, "VARCHAR", "CAST(", " AS CHAR)" },
	},
};

/* PostgreSQL's numeric without a precision, which is the type of every computed column. Its quotients have 20 places or more. */
static const struct type unbounded = { "numeric", "DECIMAL(38,18)", "round(", ", 18)" };

struct answer {
	struct metastore *m;
	json_t *list;
	int64_t rows;
};

static const struct dialect *dialect_of(const struct metastore *m)
{
	return data_get_bool(m->s3, "postgres", false) ? &postgres : &mysql;
}

static int add_name(void *arg, const struct str *cells, struct err *err)
{
	struct answer *a = arg;
	(void)err;
	if (cells->len < JDBC_NAME_MAX)
		json_array_append_new(a->list, json_string(cells->p));
	return metastore_bound(a->m, a->list);
}

static const struct type *find_type(const struct dialect *d, struct str name)
{
	const struct type *t = d->types;
	for (; t->names; t++)
		for (struct str rest = str_of(t->names), one; str_split(&rest, ' ', &one);)
			if (str_eq(one, name))
				return t;
	return t;
}

/* How conditions compare the column (lake/jdbc.c), if not as it is read. The bare column can use an index. */
static void set_comparison(json_t *field, const struct dialect *d, const struct type *t,
                           const struct str *cells)
{
	_cleanup_buf_ struct buf key = BUF_INIT(TEXT_MAX), collate = BUF_INIT(TEXT_MAX);
	const bool instant = strcmp(t->ours, "TIMESTAMPTZ") == 0,
		   uuid = d == &postgres && str_eqs(cells[TYPE], "uuid");
	const bool time = types_is_time(types_parse(data_text(field, "type")));
	buf_add_quoted(&key, cells[NAME].p, d->quote);
	if (time || uuid || t == &unbounded)
		json_object_set_new(field, "key", json_string(buf_cstr(&key)));
	field_mark(field, "postgres", d == &postgres);
	field_mark(field, "uuid", uuid);
	field_mark(field, "utc", instant && d == &postgres);
	/* MySQL compares in the session's zone, which is unknown but within a day. */
	if (t == &unbounded || (instant && d == &mysql))
		json_object_set_new(field, "margin", json_integer(instant ? DAY_US : 1));
	if (!cells[CHARSET].p || !cells[COLLATION].p || *t->before ||
	    types_kind_of(t->ours) != TYPES_VARCHAR)
		return;
	(void)buf_adds(&collate, " USING ");
	buf_add_quoted(&collate, cells[CHARSET].p, '`');
	(void)buf_adds(&collate, ") COLLATE ");
	buf_add_quoted(&collate, cells[COLLATION].p, '`');
	json_object_set_new(field, "collate", json_string(buf_cstr(&collate)));
}

static int add_field(void *arg, const struct str *cells, struct err *err)
{
	struct answer *a = arg;
	const struct dialect *d = dialect_of(a->m);
	const struct type *t = find_type(d, cells[TYPE]);
	_cleanup_buf_ struct buf read = BUF_INIT(TEXT_MAX);
	autofree char *decimal = NULL;
	int64_t precision = 0, scale = 0;
	if (!cells[NAME].p || field_by_name(a->list, cells[NAME].p) ||
	    json_array_size(a->list) == COLUMNS_MAX)
		return err_set(
			err, -ENOTSUP,
			"it has more than %d columns, or two whose names differ only in case",
			COLUMNS_MAX);
	(void)str_to_i64(cells[ROWS], &a->rows);
	if (strcmp(t->ours, SIZED_BY_COLUMN) == 0) {
		if (str_to_i64(cells[PRECISION], &precision) < 0 || precision <= 0)
			t = &unbounded;
		else if (str_to_i64(cells[SCALE], &scale) == 0 && precision <= 38 &&
		         scale <= precision)
			decimal = xasprintf("DECIMAL(%d,%d)", (int)precision, (int)scale);
		else
			t = find_type(d, STR_LIT(""));
	}
	json_t *field = field_new(cells[NAME], decimal ? decimal : t->ours);
	(void)buf_adds(&read, t->before);
	buf_add_quoted(&read, cells[NAME].p, d->quote);
	(void)buf_adds(&read, t->after);
	json_object_set_new(field, "read", json_string(read.p));
	if (cells[COMMENT].len < TEXT_MAX)
		json_object_set_new(field, "doc", json_string(cells[COMMENT].p));
	set_comparison(field, d, t, cells);
	field_mark(field, "base64",
	           d == &postgres && types_kind_of(data_text(field, "type")) == TYPES_VARBINARY);
	field_mark(field, "zero_dates",
	           d == &mysql && (types_is_time(types_parse(data_text(field, "type")))));
	return json_array_append_new(a->list, field) < 0
	               ? err_set(err, -EBADMSG, "a column's name is not UTF-8")
	               : 0;
}

static int ask(struct answer *a, const char *template, const char *db, const char *table)
{
	const struct metastore *m = a->m;
	_cleanup_buf_ struct buf sql = BUF_INIT(TEXT_MAX);
	for (const char *p = template; *p; p++)
		if (*p > '\2')
			(void)buf_addc(&sql, *p);
		else
			jdbc_add_literal(&sql, dialect_of(m) == &postgres, *p == '\1' ? db : table);
	if (sql.overflow)
		return err_set(m->err, -ENOENT, "the name is too long");
	return jdbc_run(&(struct jdbc_query){ m->s3, sql.p, table ? FACTS : 1,
	                                      table ? add_field : add_name, a, m->wait.by,
	                                      m->wait.should_stop, m->wait.arg },
	                m->err);
}

static int list_databases(struct metastore *m, json_t *names)
{
	return ask(&(struct answer){ m, names, 0 }, dialect_of(m)->databases, NULL, NULL);
}

static int list_tables(struct metastore *m, const char *db, json_t *names, json_t *views)
{
	(void)views;
	return ask(&(struct answer){ m, names, 0 }, dialect_of(m)->tables, db, NULL);
}

static int get_table(struct metastore *m, const char *db, const char *name, json_t **ret)
{
	_cleanup_json_ json_t *fields = json_array();
	_cleanup_buf_ struct buf from = BUF_INIT(TEXT_MAX);
	struct answer a = { m, fields, 0 };
	if (ask(&a, dialect_of(m)->columns, db, name) < 0)
		return m->err->code;
	if (!json_array_size(fields))
		return err_set(m->err, -ENOENT,
		               "the server shows no such table to the catalog's user");
	buf_add_quoted(&from, db, dialect_of(m)->quote);
	(void)buf_addc(&from, '.');
	buf_add_quoted(&from, name, dialect_of(m)->quote);
	json_int_t rows = a.rows <= 0 ? UNKNOWN_ROWS : a.rows < INT32_MAX ? a.rows : INT32_MAX;
	return metastore_finish(m,
	                        json_pack("{s:s, s:s, s:s, s:I, s:O}", "db", db, "name", name,
	                                  "from", from.p, "estimate", rows, "fields", fields),
	                        ret);
}

const struct metastore_kind metastore_jdbc = { .databases = list_databases,
	                                       .tables = list_tables,
	                                       .table = get_table };

int metastore_jdbc_open(struct metastore *m)
{
	struct jdbc_uri uri;
	const char *text = data_text(m->properties, "jdbc_uri"),
		   *user = data_text(m->properties, "user");
	if (jdbc_uri_parse(str_of(text), &uri, NULL, m->err) < 0)
		return m->err->code;
	if (!*user)
		return err_set(m->err, -EINVAL, "\"user\" is missing");
	m->kind = &metastore_jdbc;
	m->s3 = json_pack("{s:s, s:s, s:s, s:b, s:b}", "jdbc_uri", text, "user", user, "password",
	                  data_text(m->properties, "password"), "postgres", uri.postgres, "as_is",
	                  1);
	return 0;
}
