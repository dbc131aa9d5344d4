/* Values that the columns of an existing table would change: the load stops, or widens the columns. */
#include "engine/import/import_priv.h"
#include "engine/common/types/types.h"

enum { TYPE_MAX = 64, VARCHAR_MAX = 1048576 };

/* SHOW COLUMNS has "int(11)" and "decimal(18, 2)", and Parquet files "DECIMAL(9,2)". */
int import_stored_scale(const char *type)
{
	const struct str name = { type, strcspn(type, "(0123456789") };
	const char *comma = strchr(type, ',');
	if (!import_is_one_of(name, IMPORT_WORDS("tinyint", "smallint", "int", "bigint", "largeint",
	                                         "decimal")))
		return -1;
	return comma ? (int)strtol(comma + 1, NULL, 10) : 0;
}

static long size_in(const char *type)
{
	const char *open = strchr(type, '(');
	return open ? strtol(open + 1, NULL, 10) : 0;
}

/* Whether the file has a value that is too long or too large for the type; then out is one with room. */
static bool overflows(const char *old, const struct import_column *c, char out[TYPE_MAX])
{
	static const char *const integers[] = { "tinyint", "smallint", "int", "bigint" };
	const struct str name = { old, strcspn(old, "(0123456789") };
	const int scale = import_stored_scale(old);
	if (str_eqs(name, "varchar") || str_eqs(name, "char")) {
		(void)snprintf(out, TYPE_MAX, "%s", c->sql_type);
		return size_in(old) && (size_t)size_in(old) < MIN(c->longest, VARCHAR_MAX);
	}
	if (c->type != IMPORT_EXACT || scale < 0)
		return false;
	int places = MAX(scale, c->shape.scale);
	bool decimal = str_eqs(name, "decimal");
	if (decimal || places || c->shape.bits > 64)
		(void)snprintf(out, TYPE_MAX, "DECIMAL(%d, %d)", TYPES_DECIMAL_MAX, places);
	else
		(void)snprintf(out, TYPE_MAX, "BIGINT");
	for (size_t i = 0; i < ARRAY_LEN(integers); i++)
		if (str_eqs(name, integers[i]))
			return c->shape.bits > 8 << i;
	return decimal && c->shape.bits > 1 && c->digits > size_in(old) - scale &&
	       c->digits + places <= TYPES_DECIMAL_MAX;
}

/* The type that holds both the table's values and the file's; false: there is none. */
static bool wider_type(const char *old, const struct import_column *c, char out[TYPE_MAX])
{
	const int have = c->stored_scale, want = import_stored_scale(c->sql_type);
	if (c->retyped)
		(void)snprintf(out, TYPE_MAX, "DECIMAL(%d, 2)", TYPES_DECIMAL_MAX);
	else if (c->type == IMPORT_STRING && c->outlier && c->stored_as_number)
		(void)snprintf(out, TYPE_MAX, "STRING");
	else if (strcmp(old, "date") == 0 && strcmp(c->sql_type, "DATETIME") == 0)
		(void)snprintf(out, TYPE_MAX, "DATETIME");
	else if (have >= 0 && want > have)
		(void)snprintf(out, TYPE_MAX, "DECIMAL(%d, %d)", TYPES_DECIMAL_MAX, want);
	else
		return false;
	return true;
}

/* Text that is not converted here is read by the server, with the year first and a decimal point. */
static int check_unconverted(const struct import *im, const struct import_column *c,
                             struct err *err)
{
	bool text = c->type == IMPORT_STRING && c->outlier;
	if (text && c->local_dates && c->stored_as_date)
		return err_set(err, -EINVAL,
		               "column '%s': %s is not a date in the format of the others", c->name,
		               c->outlier);
	if (c->short_date)
		return err_set(err, -EINVAL,
		               "column '%s': %s would be read with the year first; write dates as "
		               "in 31.01.2026, or specify --date-order ymd if that is right",
		               c->name, c->short_date);
	if (text && c->decimal_comma && !(im->target && im->job->options.widen))
		return err_set(
			err, -EINVAL,
			"column '%s': %s is not a number in the format of the others; correct it%s",
			c->name, c->outlier,
			im->job->n_files > 1 ? ", or load the files separately" : "");
	return 0;
}

void import_set_misfit(struct import *im, struct import_column *c, char *example)
{
	free(c->misfit);
	c->misfit = example;
	im->misfits = true;
}

enum contents { HOLDS_TEXT, HOLDS_NUMBERS, HOLDS_NULLS };

/* Samples a string column of the table. It is meant for text, unless it can stem from an empty column: a STRING with NULLs. */
static enum contents stored_contents(const struct import *im, const struct import_column *c)
{
	_cleanup_json_ json_t *values = NULL, *rows = NULL;
	const char *select =
		"SELECT /*+ SET_VAR(query_queue_pending_timeout_second = 5, query_timeout = 15) */";
	const long size = size_in(data_text(import_target(im, str_of(c->name)), "1"));
	if ((size && size < IMPORT_STRING_MAX) ||
	    import_sql(im->job, &values, NULL,
	               "%s left(%s, 80) FROM %s WHERE %s IS NOT NULL LIMIT 1000", select, c->quoted,
	               im->quoted, c->quoted) < 0)
		return HOLDS_TEXT;
	DATA_EACH(row, values)
		if (str_to_double(str_trim(str_of(data_text(row, "0"))), &(double){ 0 }) < 0)
			return HOLDS_TEXT;
	(void)import_sql(im->job, &rows, NULL, "%s 1 FROM %s WHERE %s IS NULL LIMIT 1", select,
	                 im->quoted, c->quoted);
	if (!json_array_size(rows))
		return HOLDS_TEXT;
	return json_array_size(values) ? HOLDS_NUMBERS : HOLDS_NULLS;
}

/* Nothing shows that 10,12 is an amount rather than two numbers. */
static bool may_have_lists(const struct import_column *c)
{
	return !c->unlike_list && !c->named.amount && !c->named.additive;
}

/* A column that was empty in the first file is a string. The load stops if it would make that column's sum wrong. */
static void check_text_amounts(struct import *im, struct import_column *c)
{
	const struct import_options *o = &im->job->options;
	const enum contents contents =
		c->formatted || o->widen ? stored_contents(im, c) : HOLDS_TEXT;
	const char *example = c->formatted ? c->formatted : c->amount;
	const bool convertible = contents == HOLDS_NULLS && !c->untyped;
	c->retyped = convertible && (o->widen || o->replace);
	if (c->retyped)
		import_set_misfit(im, c, xstrdup(example));
	else if (c->formatted && contents != HOLDS_TEXT &&
	         (contents == HOLDS_NULLS || !may_have_lists(c)) &&
	         (c->typed >= c->untyped || c->named.amount))
		import_problem(im, convertible ? "--widen" : NULL,
		               "column '%s' is a string, so sum() would miss the amount %s; %s to "
		               "change it to DECIMAL, or specify --strings '%s' to store text",
		               c->name, example,
		               convertible ? "specify --widen" : "use ALTER TABLE", c->name);
	else if (c->formatted || c->named.amount || c->named.additive) /* 2026.10 may be a period */
		import_problem(im, NULL,
		               "column '%s' is a string, so amounts such as %s would be stored "
		               "as text; change it to DECIMAL, or specify --strings '%s'",
		               c->name, example, c->name);
}

/* Sizes do not count, because a value that does not fit stops the load anyway. */
static const char *kind_of_type(const char *type)
{
	static const char *const kinds[] = { "float", "double", "date", "datetime", "json" };
	const struct str name = { type, strcspn(type, "( ") };
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (str_caseeqs(name, kinds[i]))
			return kinds[i];
	if (import_is_one_of(name, IMPORT_WORDS("varchar", "char", "string", "text")))
		return "string";
	return "exact";
}

void import_check_declared(struct import *im, const struct import_column *c, struct str declared)
{
	const char *stored = data_get_str(import_target(im, str_of(c->name)), "1");
	autofree char *type = str_dup(declared);
	if (stored && strcmp(kind_of_type(stored), kind_of_type(type)) != 0)
		import_problem(im, NULL,
		               "column '%s' is %s, and --types cannot make it %s in an existing "
		               "table; use ALTER TABLE, or remove it from --types",
		               c->name, stored, type);
}

void import_find_misfits(struct import *im)
{
	for (size_t i = 0; i < im->columns.n; i++) {
		struct import_column *c = &im->columns.v[i];
		const json_t *target = import_target(im, str_of(c->name));
		struct err why;
		if (check_unconverted(im, c, &why) < 0) {
			import_problem(im, NULL, "%s", why.msg);
			continue;
		}
		if (target && !c->outlier && !c->stored_as_number && import_has_text_amounts(c))
			check_text_amounts(im, c);
		if (im->job->options.round)
			continue;
		if ((c->type == IMPORT_EXACT || c->type == IMPORT_DATE) && c->rounded)
			import_set_misfit(im, c, xstrdup(c->rounded));
		char type[TYPE_MAX];
		if (overflows(data_text(target, "1"), c, type))
			import_set_misfit(im, c,
			                  c->type == IMPORT_EXACT
			                          ? xasprintf("a number of %d digits", c->digits)
			                          : xasprintf("a text of %zu bytes", c->longest));
		/* The server would accept 01067 as a number. */
		if (c->type == IMPORT_STRING && c->outlier && !c->declared && c->stored_as_number)
			import_set_misfit(im, c, xstrdup(c->outlier));
	}
}

static void add_change(const json_t *target, const char *type, struct buf *out)
{
	(void)buf_adds(out, out->len ? ", MODIFY COLUMN " : " MODIFY COLUMN ");
	buf_add_quoted(out, data_text(target, "0"), '`');
	(void)buf_addf(out, " %s%s", type, data_is(target, "2", "NO") ? " NOT NULL" : "");
	if (!data_get_str(target, "4"))
		return;
	(void)buf_adds(out, " DEFAULT ");
	buf_add_quoted(out, data_text(target, "4"), '\'');
}

static void plan_column(struct import *im, const struct import_column *c, struct buf *changes)
{
	const struct import_options *o = &im->job->options;
	const json_t *target = import_target(im, str_of(c->name));
	const char *old = target ? data_text(target, "1") : c->sql_type;
	char type[TYPE_MAX];
	const bool large = target && !c->retyped && overflows(old, c, type);
	const bool possible = large || (target && !c->declared && wider_type(old, c, type));
	/* One mistyped amount must not turn a column into text unasked. */
	const bool allowed =
		o->widen || c->retyped || (o->replace && (large || c->type != IMPORT_STRING));
	const bool roundable =
		!large && (c->type != IMPORT_STRING || !c->outlier ||
	                   c->outlier[1 + strspn(c->outlier + 1, "0123456789.+-")] == '\'');
	if (!possible || !allowed) {
		import_problem(im, possible ? "--widen" : NULL,
		               "column '%s' is %s and cannot hold %s%s; %s%s%s", c->name, old,
		               c->misfit, roundable ? " exactly" : "",
		               possible ? "specify --widen to change it to " : "change its type",
		               possible ? type : "",
		               roundable ? ", or specify --round to round or truncate it" : "");
	} else if (changes) {
		add_change(target, type, changes);
		import_say(im->job, "Widening column '%s' from %s to %s because of %s\n", c->name,
		           old, type, c->misfit);
	}
}

void import_plan_widening(struct import *im, struct buf *changes)
{
	for (size_t i = 0; i < im->columns.n; i++)
		if (im->columns.v[i].misfit)
			plan_column(im, &im->columns.v[i], changes);
}
