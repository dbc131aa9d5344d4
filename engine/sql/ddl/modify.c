#include "engine/sql/ddl/modify.h"

#include <regex.h>

#include "engine/catalog/meta/txn.h"
#include "engine/common/exchange/format.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/grammar/create_table.h"
#include "engine/sql/ddl/definition.h"
#include "engine/sql/ddl/sketch_column.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/session/session_priv.h"
#include "engine/common/types/names.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { SCALAR_TEXT_MAX = 41 };

struct modify {
	struct sql_session *s;
	const struct meta_column *old;
	json_t *step, *column;
	const char *type, *declared; /* the new ones */
	const char *name;            /* quoted */
	struct buf misfit;           /* the condition of a check */
	struct err *err;
};

/* == types =================================================================================================== */
static int integer_digits(const char *type)
{
	static const struct {
		const char *type;
		int digits;
	} known[] = { { "BOOLEAN", 1 },  { "TINYINT", 3 }, { "SMALLINT", 5 },
		      { "INTEGER", 10 }, { "BIGINT", 19 }, { "HUGEINT", 39 } };
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(known[i].type, type) == 0)
			return known[i].digits;
	}
	return 0;
}

/* Whether every value of one type is one of the other. */
static bool holds(const struct xchg_column *from, const char *from_name,
                  const struct xchg_column *to, const char *to_name)
{
	int digits = integer_digits(from_name), room = integer_digits(to_name);
	if (to->type == XCHG_VARCHAR)
		return from->type != XCHG_BLOB;
	if (to->type == XCHG_DOUBLE)
		return digits || from->type == XCHG_FLOAT || from->type == XCHG_DECIMAL;
	if (to->type == XCHG_FLOAT)
		return digits && digits <= 5;
	if (to->type == XCHG_DECIMAL && from->type == XCHG_DECIMAL)
		return to->scale >= from->scale &&
		       to->precision - to->scale >= from->precision - from->scale;
	if (to->type == XCHG_DECIMAL)
		return digits && digits <= (int)to->precision - (int)to->scale;
	if (to->type == XCHG_TIMESTAMP || to->type == XCHG_DATE)
		return from->type == XCHG_DATE || from->type == XCHG_TIMESTAMP;
	return digits && digits <= room;
}

#define BLANKS "[ ]*"
#define DAY "[0-9]{4}[-/][0-9]{1,2}[-/][0-9]{1,2}"
#define PACKED_DAY "[0-9]{8}"
#define ISO_DAY "[0-9]{4}-[0-9]{2}-[0-9]{2}"
#define TIME "[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,6})?"

/* The strings that convert without losing a digit, malloc'd; NULL: none do. Without an expression, the executor's cast must read
 * them as Roost's CAST does. */
static char *pattern_of(struct types_type to, bool by_expression)
{
	if (to.kind == TYPES_DATE)
		return xstrdup(by_expression ? "(" DAY ")( 00:00:00)?|" PACKED_DAY : ISO_DAY);
	if (to.kind == TYPES_DATETIME)
		return xstrdup(by_expression ? "(" DAY ")([ T]" TIME ")?|" PACKED_DAY
		                             : ISO_DAY "( " TIME ")?");
	if (to.kind == TYPES_DOUBLE || to.kind == TYPES_FLOAT)
		return xstrdup("[+-]?([0-9]+[.]?[0-9]*|[.][0-9]+)([eE][+-]?[0-9]{1,3})?");
	if (types_is_decimal(to))
		return xasprintf("[+-]?[0-9]*([.][0-9]{0,%d}0*)?", (int)to.scale);
	return types_is_integer(to) && to.kind != TYPES_BOOLEAN ? xstrdup("[+-]?[0-9]{1,39}")
	                                                        : NULL;
}

static int refuse(const struct modify *m)
{
	return err_set(m->err, SQL_ERR(1064), "Can not change %.200s to %.200s in column '%.200s'",
	               m->old->declared, m->declared, m->old->name);
}

static int check_cast(struct modify *m)
{
	(void)buf_addf(&m->misfit, "%sTRY_CAST(%s AS %s) IS NULL", m->misfit.len ? " OR " : "",
	               m->name, m->declared);
	return 0;
}

/* Where the executor's cast differs, older files are read through Roost's CAST (catalog/state/column_history.c). */
static int change_by_expression(struct modify *m)
{
	if (types_sketch_named(m->old->declared))
		return refuse(m);
	bool from_json = types_kind_declared(m->old->declared) == TYPES_JSON; /* read as its text */
	_cleanup_json_ json_t *expression = json_pack("{s:s}", "text", m->name),
			      *columns = json_pack("[{s:s, s:s, s:s}]", "name", m->old->name,
	                                           "type", m->old->type, "declared",
	                                           from_json ? "string" : m->old->declared);
	if (sql_expression_compile(m->s, columns, m->declared, expression, m->err) < 0)
		return refuse(m);
	json_object_set(m->step, "using", json_object_get(expression, "sql"));
	return check_cast(m);
}

static void check_length(struct modify *m, int64_t most)
{
	(void)buf_addf(&m->misfit, "length(CAST(%s AS STRING)) > %lld", m->name, (long long)most);
}

/* A default that the column keeps is held to the pattern of its rows. Earlier releases accepted it for all types but DECIMAL. */
static int check_kept_default(const struct modify *m, const char *pattern)
{
	const char *text = data_get_str(m->column, "default");
	if (!text || data_get_bool(m->step, "names_default", false) ||
	    strcmp(text, "CURRENT_TIMESTAMP") == 0)
		return 0;
	regex_t exact;
	int rc = regcomp(&exact, pattern, REG_EXTENDED | REG_NOSUB);
	INVARIANT(rc == 0, m->err);
	rc = regexec(&exact, text, 0, NULL, 0);
	regfree(&exact);
	if (rc == 0)
		return 0;
	if (types_is_decimal(types_parse(m->type)))
		return err_set(m->err, SQL_ERR(1067),
		               "Invalid default value for '%.200s': '%.100s' does not fit %.100s; "
		               "specify another default, or DEFAULT NULL",
		               m->old->name, text, m->declared);
	sql_warn(m->s, 1265,
	         "The default '%.100s' of column '%.200s' may not convert exactly to %.100s", text,
	         m->old->name, m->declared);
	return 0;
}

static int change_from_text(struct modify *m)
{
	const struct types_type to = types_parse(m->type);
	bool by_expression = types_is_decimal(to) || types_is_time(to);
	autofree char *pattern = pattern_of(to, by_expression);
	if (!pattern)
		return refuse(m);
	if (to.kind == TYPES_FLOAT)
		sql_warn(m->s, 1265,
		         "Column '%.200s' keeps only about 7 digits as FLOAT; DECIMAL is exact",
		         m->old->name);
	autofree char *whole = xasprintf("^" BLANKS "(%s)" BLANKS "$", pattern);
	if (check_kept_default(m, whole) < 0)
		return m->err->code;
	(void)buf_addf(&m->misfit, "NOT %s REGEXP '%s'", m->name, whole);
	return by_expression ? change_by_expression(m) : check_cast(m);
}

/* From or to a DECIMAL of more than 38 digits. */
static int change_wide_decimal(struct modify *m, struct types_type from, struct types_type to)
{
	if (xchg_text_max(m->declared))
		check_length(m, xchg_text_max(m->declared));
	bool widens = types_is_decimal(from) && types_is_decimal(to) && to.scale >= from.scale &&
	              to.precision - to.scale >= from.precision - from.scale;
	return widens || to.kind == TYPES_VARCHAR ? change_by_expression(m) : refuse(m);
}

static int change_type(struct modify *m)
{
	const struct meta_column *old = m->old;
	struct xchg_column from = { 0 }, to = { 0 };
	int64_t most = xchg_text_max(m->declared);
	if (xchg_type_parse(old->type, &from, m->err) < 0 ||
	    xchg_type_parse(m->type, &to, m->err) < 0)
		return m->err->code = SQL_ERR(1064);
	if (old->aggregate && !strstr(old->aggregate, "REPLACE") &&
	    (from.type == XCHG_VARCHAR || to.type == XCHG_VARCHAR))
		return err_set(m->err, SQL_ERR(1064), "Can not change %s to %s in a %s column",
		               old->declared, m->declared, old->aggregate);
	const struct types_type have = types_parse(old->type), want = types_parse(m->type);
	if (types_kind_declared(m->declared) == TYPES_JSON)
		return change_by_expression(m);
	if (have.kind == TYPES_VARCHAR)
		return change_from_text(m);
	if (have.kind == TYPES_INT && want.kind == TYPES_DATE &&
	    (!old->aggregate || strstr(old->aggregate, "REPLACE"))) {
		(void)buf_addf(&m->misfit, "%s < 10000101", m->name); /* a two-digit year */
		return change_by_expression(m);
	}
	if (have.kind == TYPES_DECIMAL256 || want.kind == TYPES_DECIMAL256)
		return change_wide_decimal(m, have, want);
	if (to.type == XCHG_VARCHAR && most && (from.type == XCHG_NESTED || most < SCALAR_TEXT_MAX))
		check_length(m, most);
	if (holds(&from, old->type, &to, m->type))
		return 0;
	/* At the greatest precision, more places leave fewer digits before the point. */
	if ((str_eqs(str_of(old->aggregate), "SUM") || to.precision == TYPES_DECIMAL_MAX) &&
	    from.type == XCHG_DECIMAL && to.type == XCHG_DECIMAL && to.scale >= from.scale)
		return check_cast(m);
	return refuse(m);
}

/* Both types are stored alike, but the new one may allow fewer values. */
static int change_declared(struct modify *m)
{
	int64_t before = xchg_text_max(m->old->declared), now = xchg_text_max(m->declared);
	autofree char *from = types_marked(m->type, m->old->declared),
		      *to = types_marked(m->type, m->declared);
	if (now && types_kind_declared(m->old->declared) == TYPES_JSON) {
		check_length(m, now);
		return change_by_expression(m);
	}
	if (now && (!before || now < before))
		return err_set(m->err, SQL_ERR(1064),
		               "Cannot shorten string length: %s to %s in column '%.200s'",
		               m->old->declared, m->declared, m->old->name);
	bool adds_json = strcmp(from, to) != 0 && strcmp(to, m->type) != 0;
	bool other_sketch =
		types_sketch_named(m->declared) && strcmp(m->declared, m->old->declared) != 0;
	return adds_json || other_sketch ? refuse(m) : 0;
}

/* == the step ================================================================================================ */
/* What the statement does not name stays as it is. */
static int inherit(const struct meta_table *t, const struct meta_column *old, json_t *step,
                   struct err *err)
{
	json_t *column = json_object_get(step, "column");
	json_object_set_new(column, "key", json_boolean(old->key));
	if (old->comment && !json_object_get(column, "comment"))
		json_object_set_new(column, "comment", json_string(old->comment));
	if (old->default_text && !data_get_bool(step, "names_default", false))
		json_object_set_new(column, "default", json_string(old->default_text));
	if (!data_get_bool(step, "names_null", false) ||
	    (old->key && t->keys_type == META_KEYS_PRIMARY))
		json_object_set_new(column, "nullable", json_boolean(old->nullable));
	if (!old->aggregate || data_is(column, "aggregate", old->aggregate))
		return 0;
	if (json_object_get(column, "aggregate"))
		return err_set(err, SQL_ERR(1064),
		               "Can not change aggregation type of column '%.200s'", old->name);
	struct sql_type_name widest;
	json_object_set_new(column, "aggregate", json_string(old->aggregate));
	if (sql_type_of_sum(old->aggregate, data_text(column, "type"), &widest))
		json_object_update_new(column, json_pack("{s:s, s:s}", "type", widest.type,
		                                         "declared", widest.declared));
	return 0;
}

/* For a step that names only a default. */
static int inherit_type(const struct meta_column *old, json_t *column, struct err *err)
{
	if (old->generated || meta_column_is_auto(old))
		return err_set(err, SQL_ERR(1067),
		               "The generated or AUTO_INCREMENT column '%.200s' has no default",
		               old->name);
	return json_object_update_new(
		column, json_pack("{s:s, s:s}", "type", old->type, "declared", old->declared));
}

static int check_default(const struct modify *m)
{
	const char *text = data_get_str(m->column, "default");
	bool inherited = !data_get_bool(m->step, "names_default", false);
	if (inherited && meta_column_is_auto(m->old) && !meta_is_auto(m->type, text))
		return err_set(m->err, SQL_ERR(1064), "The AUTO_INCREMENT column must be BIGINT");
	if (inherited && strcmp(m->declared, m->old->declared) == 0)
		return 0;
	if (sql_definition_check_default(m->s->server, m->column, m->err) == 0)
		return 0;
	autofree char *why = xstrdup(m->err->msg);
	return err_set(m->err, SQL_ERR(1067), "%s%s", why,
	               inherited ? "; specify another default, or DEFAULT NULL" : "");
}

static int convert(struct modify *m, const struct meta_table *t)
{
	bool to_json = types_kind_declared(m->declared) == TYPES_JSON &&
	               types_kind_declared(m->old->declared) != TYPES_JSON;
	if (m->old->nullable && !data_get_bool(m->column, "nullable", true))
		return err_set(m->err, SQL_ERR(1064),
		               "Can not change from nullable to non-nullable column: '%.200s'",
		               m->old->name);
	if (strcmp(m->old->type, m->type) == 0 && !to_json)
		return change_declared(m);
	for (size_t i = 0; i < t->n_distribution; i++)
		if (strcmp(t->distribution[i], m->old->name) == 0)
			return err_set(m->err, SQL_ERR(1064),
			               "Can not modify distribution column[%s]", m->old->name);
	return change_type(m);
}

int sql_modify_complete(struct sql_session *s, const struct meta_table *t, json_t *step,
                        json_t *checks, struct err *err)
{
	json_t *column = json_object_get(step, "column");
	const struct meta_column *stored = meta_table_column(t, data_text(column, "name"));
	if (!stored)
		return err_set(err, SQL_ERR(1091), "Column does not exists: %.200s",
		               data_text(column, "name"));
	struct meta_column old = *stored;
	json_object_set_new(step, "was", json_string(old.type));
	if (!json_object_get(column, "type") && inherit_type(&old, column, err) < 0)
		return err->code;
	if (sql_sketch_column_modify(&old, step, err) < 0 || inherit(t, &old, step, err) < 0)
		return err->code;
	if (old.generated || json_object_get(column, "generated"))
		return 0;
	_cleanup_buf_ struct buf name = BUF_INIT(SQL_TEXT_MAX);
	buf_add_quoted(&name, old.name, '`');
	struct modify m = { s,
		            &old,
		            step,
		            column,
		            data_text(column, "type"),
		            data_text(column, "declared"),
		            buf_cstr(&name),
		            BUF_INIT(SQL_TEXT_MAX),
		            err };
	int rc = convert(&m, t);
	if (rc == 0 && m.misfit.len)
		json_array_append_new(checks, json_pack("{s:s, s:s, s:o}", "column", old.name,
		                                        "type", m.declared, "condition",
		                                        json_sprintf("%s IS NOT NULL AND (%s)",
		                                                     m.name, buf_cstr(&m.misfit))));
	buf_free(&m.misfit);
	return rc < 0 ? rc : check_default(&m);
}
